//! One task, as Marathon stores it in ZooKeeper and shows it in its API.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::health::Health;
use super::matcher::Place;

/// Stands between an app's name and the rest of a task's id.
const INSTANCE: &str = ".instance-";

/// A task whose launch was stored, and that has not ended.
#[derive(Debug, Clone, Serialize, Deserialize)]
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
    /// Host ports.
    pub ports: Vec<u16>,
    /// The addresses of its container, as the API shows them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ip_addresses: Vec<Value>,
    /// The last state that Mesos has told.
    #[serde(default)]
    pub state: String,
    /// The health checks of the app's version. Stored once for all tasks of that version.
    #[serde(default, skip_serializing)]
    pub checks: Shared<Vec<HealthCheck>>,
    pub staged_at: Timestamp,
    /// When TASK_RUNNING was received.
    pub started_at: Option<Timestamp>,
    /// When it was last killed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub killed_at: Option<Timestamp>,
    /// Since when its agent is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unreachable_since: Option<Timestamp>,
    /// Whether another task takes its place meanwhile.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_inactive: bool,
    /// The results of each health check. They are not stored, so the health is unknown after a change of leader.
    #[serde(skip)]
    pub health: Vec<Health>,
}

impl Task {
    /// An id for a new task of an app.
    pub fn new_id(app: &App, random: &mut StdRng) -> String {
        let id = uuid::Builder::from_random_bytes(random.random()).into_uuid();
        format!("{}{INSTANCE}{id}._app.1", app.task_prefix())
    }

    /// The id of the app to which a task with this id belongs. Names of apps contain no `_`.
    pub fn app_of(id: &str) -> Option<String> {
        let (prefix, _) = id.rsplit_once(INSTANCE)?;
        Some(format!("/{}", prefix.replace('_', "/")))
    }

    /// The id of the task that follows this one when it has ended.
    pub fn next_id(&self) -> Option<String> {
        let (instance, number) = self.id.rsplit_once("._app.")?;
        Some(format!("{instance}._app.{}", number.parse::<u64>().ok()? + 1))
    }

    /// The id without the number of the attempt.
    pub fn instance_id(&self) -> &str {
        self.id
            .rsplit_once("._app.")
            .map_or(self.id.as_str(), |(instance, _)| instance)
    }

    /// Whether it has not begun to run.
    pub fn is_staging(&self) -> bool {
        self.started_at.is_none() && self.unreachable_since.is_none()
    }

    /// Whether it runs, as far as Mesos knows.
    pub fn is_running(&self) -> bool {
        self.started_at.is_some() && self.unreachable_since.is_none()
    }

    /// Makes room for the results of all checks, and for no more.
    pub(super) fn prepare_health(&mut self) {
        if self.health.len() != self.checks.len() {
            self.health = vec![Health::default(); self.checks.len()];
        }
    }

    /// Whether the last results of all checks were successes. `None` if there is no failure, but not all checks have a
    /// result.
    pub fn healthy(&self) -> Option<bool> {
        let known = self.health.iter().filter(|health| health.is_known());
        let (mut count, mut is_alive) = (0, true);
        for health in known {
            count += 1;
            is_alive &= health.alive;
        }
        if is_alive {
            (count > 0 && count == self.checks.len()).then_some(true)
        } else {
            Some(false)
        }
    }

    /// Whether a deployment counts the task as ready: it is healthy, or it runs and has no health checks.
    pub fn is_ready(&self) -> bool {
        self.is_running() && (self.checks.is_empty() || self.healthy() == Some(true))
    }

    /// The task as the API shows it.
    pub fn to_json(&self) -> Value {
        let results = self.health.iter().filter(|health| health.is_known());
        let results = results.map(|health| {
            let mut result = json!(health);
            result["instanceId"] = json!(format!("instance [{}]", self.instance_id()));
            result
        });
        let mut value = json!({
            "id": self.id,
            "appId": self.app,
            "host": self.host,
            "slaveId": self.slave,
            "state": self.state,
            "ipAddresses": self.ip_addresses,
            "ports": self.ports,
            "servicePorts": [],
            "localVolumes": [],
            "role": "*",
            "stagedAt": self.staged_at,
            "version": self.version,
            "healthCheckResults": results.collect::<Vec<_>>(),
        });
        if let Some(started) = self.started_at {
            value["startedAt"] = json!(started);
        }
        value
    }
}
