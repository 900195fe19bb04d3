//! The nodes in which the original stores its instances, each with its task and its reservation.

#![allow(
    missing_docs,
    reason = "the fields have the meanings that they have in Marathon's API"
)]

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::original::Layout;
use super::protobuf::Message;
use crate::id::flatten;
use crate::task::{IpAddress, TaskState};
use crate::time::Timestamp;

/// The field of a `MarathonTask` that has its reservation.
const RESERVATION: u64 = 12;

/// An instance that has had an agent.
#[derive(Debug, Default)]
pub struct StoredInstance {
    pub instance: String,
    /// The id of its last task, which may have ended. Up to 1.3, an instance and its task are the same.
    pub task: Option<String>,
    pub version: Option<Timestamp>,
    pub agent: String,
    pub host: String,
    pub region: Option<String>,
    pub zone: Option<String>,
    /// The agent's attributes, as protobuf messages of Mesos.
    pub attributes: Vec<Vec<u8>>,
    pub role: Option<String>,
    pub ports: Vec<u16>,
    pub ip_addresses: Vec<IpAddress>,
    pub state: TaskState,
    /// When it entered that state.
    pub since: Option<Timestamp>,
    pub staged_at: Option<Timestamp>,
    pub started_at: Option<Timestamp>,
    /// Whether Marathon has decided to stop the task.
    pub is_to_stop: bool,
    /// Whether it has been unreachable for long enough to be replaced.
    pub is_inactive: bool,
    pub reservation: Option<ReservationState>,
    /// The ids by which Mesos knows its volumes.
    pub volumes: Vec<String>,
}

/// What the original does with the reservation of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReservationState {
    /// It has asked for it, and it may never have been made.
    Requested,
    InUse,
    /// It keeps it until the app is scaled up again.
    Suspended,
    /// It was about to destroy it.
    Released,
}

impl StoredInstance {
    /// `None` if the node cannot be read, and `Some(None)` for an instance that waits for its first offer.
    pub fn read(layout: Layout, data: &[u8]) -> Option<Option<Self>> {
        match layout {
            Layout::Flat => from_protobuf(&layout.value(data)?).map(Some),
            Layout::Nested => serde_json::from_slice::<Stored>(data).ok()?.into_instance(),
        }
    }
}

/// The ids of the tasks in a node, and whether it has a reservation. This requires no other field, so that the volumes of a pod or of an
/// unusual instance are not overlooked.
pub(super) fn summary(layout: Layout, data: &[u8]) -> Option<(Vec<String>, bool)> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct InstanceOrTask {
        tasks_map: Option<BTreeMap<String, Self>>,
        reservation: Option<IgnoredAny>,
    }
    let value = layout.value(data)?;
    if layout == Layout::Flat {
        let task = Message::parse(&value)?;
        return Some((vec![task.text(1)?], task.slices(RESERVATION).count() > 0));
    }
    let instance: InstanceOrTask = serde_json::from_slice(&value).ok()?;
    let tasks = instance.tasks_map?;
    let is_reserved = instance.reservation.is_some() || tasks.values().any(|it| it.reservation.is_some());
    Some((tasks.into_keys().collect(), is_reserved))
}

/// Reads a `MarathonTask` (`marathon.proto`, `TaskSerializer.scala`).
fn from_protobuf(value: &[u8]) -> Option<StoredInstance> {
    /// Values of Mesos' `TaskState`.
    const LOST: u64 = 5;
    const KILLING: u64 = 8;
    /// The first value of `Reservation.State.Type`.
    const NEW: u64 = 1;
    let stored = Message::parse(value)?;
    let reservation = stored.message(RESERVATION);
    let time =
        |field| Some(Timestamp::EPOCH + Duration::from_millis(stored.number(field).filter(|at| *at > 0)?));
    let (staged_at, started_at) = (time(5), time(6));
    let state = match stored.message(9).and_then(|status| status.number(2)) {
        // Only its reservation is left.
        _ if staged_at.is_none() => TaskState::Killed,
        // It is only kept if its agent may come back.
        Some(LOST) => TaskState::Unreachable,
        Some(KILLING) => TaskState::Killing,
        _ if started_at.is_some() => TaskState::Running,
        _ => TaskState::Staging,
    };
    let ports = stored.numbers(3).map(|port| port.try_into().ok());
    Some(StoredInstance {
        instance: stored.text(1)?,
        version: stored.text(8).and_then(|version| version.parse().ok()),
        agent: stored.message(10)?.text(1)?,
        host: stored.text(2)?,
        attributes: stored.slices(4).map(Vec::from).collect(),
        ports: ports.collect::<Option<_>>()?,
        state,
        staged_at,
        started_at,
        volumes: reservation.iter().flat_map(|it| it.texts(1)).collect(),
        reservation: reservation.map(|it| match it.message(2).and_then(|state| state.number(1)) {
            Some(NEW) if state.is_terminal() => ReservationState::Requested,
            _ => ReservationState::InUse,
        }),
        ..StoredInstance::default()
    })
}

/// `Instance.scala`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Stored {
    instance_id: InstanceId,
    agent_info: Option<Agent>,
    tasks_map: BTreeMap<String, StoredTask>,
    state: InstanceState,
    reservation: Option<Reservation>,
    role: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct InstanceId {
    id_string: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Agent {
    host: String,
    agent_id: String,
    region: Option<String>,
    zone: Option<String>,
    /// Protobuf in Base64.
    attributes: Vec<String>,
}

#[derive(Deserialize)]
struct InstanceState {
    condition: Condition,
    since: Timestamp,
    /// Since 1.7.
    goal: Option<String>,
}

/// Version 1.4 writes an object, with the name in lower case.
#[derive(Deserialize)]
#[serde(untagged)]
enum Condition {
    Name(String),
    Object { str: String },
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredTask {
    run_spec_version: Option<Timestamp>,
    status: Status,
    /// Up to 1.5, the task has it.
    reservation: Option<Reservation>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    staged_at: Timestamp,
    started_at: Option<Timestamp>,
    condition: Condition,
    network_info: Network,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Network {
    host_ports: Vec<u16>,
    ip_addresses: Vec<IpAddress>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Reservation {
    volume_ids: Vec<Volume>,
    state: Named,
}

#[derive(Deserialize)]
struct Named {
    name: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Volume {
    run_spec_id: String,
    container_path: String,
    uuid: String,
}

impl Condition {
    fn name(&self) -> String {
        let (Self::Name(name) | Self::Object { str: name }) = self;
        name.to_lowercase()
    }

    /// The state of a task in this condition (`Condition.scala`).
    fn state(&self) -> Option<TaskState> {
        Some(match self.name().as_str() {
            "created" | "provisioned" | "staging" => TaskState::Staging,
            "starting" => TaskState::Starting,
            "running" => TaskState::Running,
            "killing" => TaskState::Killing,
            "unreachable" | "unreachableinactive" => TaskState::Unreachable,
            "reserved" | "error" | "failed" | "finished" | "killed" | "gone" | "dropped" | "unknown" => {
                TaskState::Killed
            }
            _ => return None,
        })
    }
}

impl Stored {
    #[allow(clippy::option_option)]
    fn into_instance(mut self) -> Option<Option<StoredInstance>> {
        let Some(agent) = self.agent_info else {
            return self.tasks_map.is_empty().then_some(None);
        };
        let attributes = agent.attributes.iter().map(|text| STANDARD.decode(text).ok());
        let mut instance = StoredInstance {
            instance: self.instance_id.id_string,
            attributes: attributes.collect::<Option<_>>()?,
            agent: agent.agent_id,
            host: agent.host,
            region: agent.region,
            zone: agent.zone,
            state: TaskState::Killed,
            role: self.role,
            ..StoredInstance::default()
        };
        let goal = self.state.goal.as_deref().unwrap_or("Running");
        if let Some((id, task)) = self.tasks_map.pop_first() {
            instance = StoredInstance {
                task: Some(id),
                version: task.run_spec_version,
                ports: task.status.network_info.host_ports,
                ip_addresses: task.status.network_info.ip_addresses,
                state: task.status.condition.state()?,
                since: Some(self.state.since),
                staged_at: Some(task.status.staged_at),
                started_at: task.status.started_at,
                is_to_stop: goal != "Running",
                is_inactive: self.state.condition.name() == "unreachableinactive",
                ..instance
            };
            self.reservation = self.reservation.or(task.reservation);
        }
        let volumes = self.reservation.iter().flat_map(|it| &it.volume_ids);
        let id = |it: &Volume| format!("{}#{}#{}", flatten(&it.run_spec_id), it.container_path, it.uuid);
        instance.volumes = volumes.map(id).collect();
        instance.reservation = self.reservation.map(|it| match (goal, it.state.name.as_str()) {
            ("Decommissioned", _) => ReservationState::Released,
            ("Stopped", _) => ReservationState::Suspended,
            (_, "new") if instance.task.is_none() => ReservationState::Requested,
            _ => ReservationState::InUse,
        });
        Some(Some(instance))
    }
}
