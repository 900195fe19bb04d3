//! One task, as Marathon stores it in ZooKeeper and shows it in its API.

use std::time::Duration;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::id::instance_of;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::task::IpAddress;
use mesoscloud_marathon_api::time::Timestamp;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::health::{Health, HealthView, Verdict};
use super::instance::InstanceKey;
use super::place::{Place, REGION, ZONE};
use super::ports::Endpoint;
use super::readiness::Readiness;
use super::volume::{VolumeId, VolumeView};
use crate::mesos::{TaskRef, TaskState};

/// Stands between an app's name and the rest of a task's id.
const INSTANCE: &str = ".instance-";

/// A task whose launch was stored, and that has not ended.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Task {
    /// `shop_web.instance-<uuid>._app.1`.
    pub id: String,
    /// Stored once for all tasks of the app.
    #[serde(default, skip_serializing)]
    pub app: String,
    /// The app's version when the task was launched.
    pub version: String,
    pub slave: String,
    /// The agent's `MESOS_HOSTNAME`.
    pub host: String,
    pub attributes: Shared<Place>,
    /// The role to which its resources are allocated, unless that is `*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Its persistent volumes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<VolumeId>,
    /// Host ports.
    pub ports: Vec<u16>,
    /// Where each declared port is reached, if the container has an address of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Vec<Endpoint>>,
    /// The addresses of its container.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ip_addresses: Vec<IpAddress>,
    /// The last state that Mesos has reported.
    #[serde(default)]
    pub state: TaskState,
    /// The health checks of the app's version. Stored once for all tasks of that version.
    #[serde(default, skip_serializing)]
    pub checks: Shared<Vec<HealthCheck>>,
    pub staged_at: Timestamp,
    /// When TASK_RUNNING was received.
    pub started_at: Option<Timestamp>,
    /// When it was last killed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub killed_at: Option<Timestamp>,
    /// Whether that kill cannot have reached the task, because there was no master, or its agent was unreachable.
    #[serde(skip)]
    pub is_kill_lost: bool,
    /// The `taskKillGracePeriodSeconds` of the app's version, which may be gone when the task is killed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace_period_seconds: Option<u64>,
    /// Since when its agent is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreachable_since: Option<Timestamp>,
    /// Whether another task takes its place meanwhile.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inactive: bool,
    /// The results of each health check. They are stored whenever a verdict changes, so the next leader shows the same health.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub health: Vec<Health>,
    /// Present until the task has passed its readiness check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readiness: Option<Box<Readiness>>,
}

/// How much use a task is to its app, the least first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fitness {
    Unreachable,
    Staging,
    /// It fails a health check, and has never served.
    Unhealthy,
    /// It runs, but has not passed its health checks yet.
    Starting,
    /// It is healthy, but has not passed its readiness check.
    Unready,
    /// It has served, and fails a health check since this time. That may be over with the next check.
    Failing(Timestamp),
    /// A check has no result that would tell whether it serves.
    Unknown,
    /// It runs, and has passed all checks that it has.
    Ready,
}

impl Fitness {
    pub fn may_serve(self) -> bool {
        self > Self::Unready
    }

    /// Whether it cannot be reached, or fails a health check.
    pub fn is_down(self) -> bool {
        matches!(self, Self::Unreachable | Self::Unhealthy | Self::Failing(_))
    }
}

/// How a task of an app has failed last.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TaskFailure {
    pub app_id: String,
    pub task_id: String,
    pub slave_id: String,
    pub host: String,
    pub version: String,
    pub state: TaskState,
    pub message: String,
    pub timestamp: Timestamp,
}

/// A task as the API shows it.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TaskView<'a> {
    pub id: &'a str,
    pub app_id: &'a str,
    pub host: &'a str,
    pub(super) slave_id: &'a str,
    pub(super) state: TaskState,
    pub(super) ip_addresses: &'a [IpAddress],
    pub(super) ports: &'a [u16],
    /// Only `/v2/tasks` shows them.
    pub service_ports: Vec<u16>,
    pub(super) local_volumes: Vec<VolumeView<'a>>,
    pub(super) role: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) region: Option<&'a String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) zone: Option<&'a String>,
    /// This and the version are left out of a task that has ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) staged_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) started_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) version: Option<&'a str>,
    pub(super) health_check_results: Vec<HealthView<'a>>,
}

impl Task {
    /// How long the task may take to exit after its last kill. Mesos' Docker executor sends SIGTERM for each kill, and many programs exit at
    /// once on the second, so the kill is not repeated in this time.
    pub fn grace_period(&self) -> Duration {
        let may_be_signalled = self.started_at.is_some() && !self.is_kill_lost;
        Duration::from_secs(
            self.grace_period_seconds
                .filter(|_| may_be_signalled)
                .unwrap_or(0),
        )
    }

    /// An id for a new task of an app.
    pub fn new_id(app: &App, random: &mut StdRng) -> String {
        let id = uuid::Builder::from_random_bytes(random.random()).into_uuid();
        format!("{}{INSTANCE}{id}._app.1", app.task_prefix())
    }

    /// The id of the task that follows this one when it has ended. An instance of the original is not continued, because the
    /// original would give the same id to a task of its own after the way back.
    pub fn next_id(&self) -> Option<String> {
        if InstanceKey::of(&self.id).is_some_and(|key| key.is_from_original()) {
            return None;
        }
        let (instance, number) = self.id.rsplit_once("._app.")?;
        Some(format!("{instance}._app.{}", number.parse::<u64>().ok()? + 1))
    }

    pub fn instance_id(&self) -> &str {
        instance_of(&self.id)
    }

    /// How calls to Mesos name it.
    pub fn reference(&self) -> TaskRef {
        TaskRef {
            task_id: (&self.id).into(),
            agent_id: Some((&self.slave).into()),
        }
    }

    /// Whether it has not begun to run.
    pub fn is_staging(&self) -> bool {
        self.started_at.is_none() && self.unreachable_since.is_none()
    }

    /// Whether it runs, as far as Mesos knows.
    pub fn is_running(&self) -> bool {
        self.started_at.is_some() && self.unreachable_since.is_none()
    }

    /// Makes room for the results of all checks. A record without them says nothing about the task's health.
    pub(in crate::engine) fn prepare_health(&mut self) {
        self.health.resize_with(self.checks.len(), Health::default);
    }

    /// The worst verdict of its health checks, if it has any.
    fn verdict(&self) -> Option<Verdict> {
        let verdict = |index| self.health.get(index).map_or(Verdict::Unknown, Health::verdict);
        (0..self.checks.len()).map(verdict).min()
    }

    /// Whether the last results of all checks were successes. `None` if there is no failure, but not all checks have a result, and while its
    /// agent is unreachable.
    pub fn healthy(&self) -> Option<bool> {
        self.verdict()
            .filter(|_| self.unreachable_since.is_none())?
            .is_alive()
    }

    /// Whether it is certain that the task has not started yet, or has never passed all its health checks.
    pub fn has_never_been_healthy(&self) -> bool {
        self.is_staging() || self.is_running() && self.health.iter().any(Health::has_never_passed)
    }

    /// Like [`Self::has_never_been_healthy`], but also if it has never passed its readiness check.
    pub fn has_never_served(&self) -> bool {
        self.has_never_been_healthy() || self.fitness() == Fitness::Unready
    }

    pub fn fitness(&self) -> Fitness {
        match (self.verdict(), &self.readiness) {
            _ if self.unreachable_since.is_some() => Fitness::Unreachable,
            _ if self.started_at.is_none() => Fitness::Staging,
            (Some(Verdict::Failing), None) if !self.has_never_been_healthy() => {
                let since = self.health.iter().filter_map(Health::failing_since).min();
                Fitness::Failing(since.unwrap_or(Timestamp::EPOCH))
            }
            (Some(Verdict::Failing), _) => Fitness::Unhealthy,
            (Some(Verdict::InGracePeriod | Verdict::Pending), _) => Fitness::Starting,
            (Some(Verdict::Alive) | None, None) => Fitness::Ready,
            (Some(Verdict::Alive) | None, Some(readiness)) if readiness.has_result() => Fitness::Unready,
            _ => Fitness::Unknown,
        }
    }

    /// The host and the port at which Marathon reaches a declared port.
    pub fn address_of(&self, port_index: usize) -> Option<(&str, u16)> {
        let endpoint = match &self.endpoints {
            Some(endpoints) => *endpoints.get(port_index)?,
            None => Endpoint::Host(*self.ports.get(port_index)?),
        };
        match endpoint {
            Endpoint::Host(port) => Some((&self.host, port)),
            Endpoint::Container(port) => Some((self.own_host()?, port)),
        }
    }

    /// The container's address if it has its own, and otherwise the agent's.
    pub fn own_host(&self) -> Option<&str> {
        match self.endpoints {
            Some(_) => self.ip_addresses.first()?.ip_address.as_deref(),
            None => Some(&self.host),
        }
    }

    pub fn view(&self) -> TaskView<'_> {
        let results = self
            .health
            .iter()
            .filter(|_| self.unreachable_since.is_none())
            .filter_map(|health| health.view(self.instance_id()));
        // From then on, load balancers should send it no requests.
        let is_ending = self.killed_at.is_some() && self.unreachable_since.is_none();
        TaskView {
            id: &self.id,
            app_id: &self.app,
            host: &self.host,
            slave_id: &self.slave,
            state: if is_ending { TaskState::Killing } else { self.state },
            ip_addresses: &self.ip_addresses,
            ports: &self.ports,
            service_ports: Vec::new(),
            local_volumes: self.volumes.iter().map(|it| it.view(&self.app)).collect(),
            role: self.role.as_deref().unwrap_or(ANY_ROLE),
            region: self.attributes.get(REGION),
            zone: self.attributes.get(ZONE),
            staged_at: Some(self.staged_at),
            started_at: self.started_at,
            version: Some(&self.version),
            health_check_results: results.collect(),
        }
    }
}
