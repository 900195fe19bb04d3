//! The original's tasks, from its nodes. It stores each launch before it makes it, so these are complete at the moment when it stops,
//! which no response of its API can be.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use mesoscloud_marathon_api::time::Timestamp;
use serde::Deserialize;

use super::layout::Layout;
use super::nodes::Nodes;
use super::protobuf::Message;
use crate::engine::tasks::place::{self, Place};
use crate::engine::tasks::task::{IpAddress, Task};
use crate::engine::tasks::volume::VolumeId;
use crate::mesos::{Attribute, Range, Ranges, Scalar, Set, TaskState, Text};

/// An instance that has had an agent.
#[derive(Debug)]
pub struct Instance {
    /// Its last task, which may have ended. It has no checks yet, and no role before 1.9.
    pub task: Task,
    pub reservation: Option<ReservationState>,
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

/// All instances. The error is the path of a node that cannot be read.
pub fn read(layout: Layout, nodes: &Nodes, now: Timestamp) -> Result<Vec<Instance>, String> {
    let mut instances = Vec::new();
    for (path, node) in layout.task_nodes(nodes) {
        let read = layout.value(&node.data).and_then(|value| match layout {
            Layout::Flat => from_protobuf(&value, now).map(Some),
            Layout::Nested => serde_json::from_slice::<Stored>(&value).ok()?.into_instance(now),
        });
        instances.extend(read.ok_or_else(|| path.clone())?);
    }
    Ok(instances)
}

/// Reads a `MarathonTask` (`marathon.proto`, `TaskSerializer.scala`).
fn from_protobuf(value: &[u8], now: Timestamp) -> Option<Instance> {
    /// Values of Mesos' `TaskState`.
    const LOST: u64 = 5;
    const KILLING: u64 = 8;
    /// The first value of `Reservation.State.Type`.
    const NEW: u64 = 1;
    let stored = Message::parse(value)?;
    let reservation = stored.message(12);
    let time =
        |field| Some(Timestamp::EPOCH + Duration::from_millis(stored.number(field).filter(|at| *at > 0)?));
    let (id, host, staged_at, started_at) = (stored.text(1)?, stored.text(2)?, time(5), time(6));
    let state = match stored.message(9).and_then(|status| status.number(2)) {
        // Only its reservation is left.
        _ if staged_at.is_none() => TaskState::Killed,
        // It is only kept if its agent may come back.
        Some(LOST) => TaskState::Unreachable,
        Some(KILLING) => TaskState::Killing,
        _ if started_at.is_some() => TaskState::Running,
        _ => TaskState::Staging,
    };
    let attributes: Vec<Attribute> = stored.slices(4).map(attribute).collect::<Option<_>>()?;
    let version = stored
        .text(8)
        .and_then(|version| version.parse::<Timestamp>().ok());
    let task = Task {
        app: Task::app_of(&id)?,
        id,
        version: version.unwrap_or(Timestamp::EPOCH).to_string(),
        slave: stored.message(10)?.text(1)?,
        attributes: place::of_agent(&host, &attributes, None).into(),
        host,
        ports: stored
            .numbers(3)
            .map(|port| port.try_into().ok())
            .collect::<Option<_>>()?,
        state,
        staged_at: staged_at.unwrap_or(now),
        started_at,
        killed_at: (state == TaskState::Killing).then_some(now),
        unreachable_since: (state == TaskState::Unreachable).then_some(now),
        volumes: reservation
            .iter()
            .flat_map(|it| it.texts(1))
            .map(VolumeId)
            .collect(),
        ..Task::default()
    };
    let reservation = reservation.map(|it| match it.message(2).and_then(|state| state.number(1)) {
        Some(NEW) if state.is_terminal() => ReservationState::Requested,
        _ => ReservationState::InUse,
    });
    Some(Instance { task, reservation })
}

/// Reads an `Attribute` (`mesos.proto`).
fn attribute(bytes: &[u8]) -> Option<Attribute> {
    let stored = Message::parse(bytes)?;
    let range = |bytes| {
        let range = Message::parse(bytes)?;
        Some(Range {
            begin: range.number(1)?,
            end: range.number(2)?,
        })
    };
    Some(Attribute {
        name: stored.text(1)?,
        scalar: stored.message(3).and_then(|it| it.number(1)).map(|bits| Scalar {
            value: f64::from_bits(bits),
        }),
        ranges: stored.message(4).map(|it| Ranges {
            range: it.slices(1).filter_map(range).collect(),
        }),
        text: stored
            .message(5)
            .and_then(|it| it.text(1))
            .map(|value| Text { value }),
        set: stored.message(6).map(|it| Set {
            item: it.texts(1).collect(),
        }),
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

impl Agent {
    fn place(&self) -> Option<Place> {
        let attributes = self.attributes.iter();
        let attributes = attributes.map(|text| attribute(&STANDARD.decode(text).ok()?));
        let domain = self.region.as_deref().zip(self.zone.as_deref());
        Some(place::of_agent(
            &self.host,
            &attributes.collect::<Option<Vec<_>>>()?,
            domain,
        ))
    }
}

impl Stored {
    /// `Some(None)` is an instance that waits for its first offer.
    #[allow(clippy::option_option)]
    fn into_instance(mut self, now: Timestamp) -> Option<Option<Instance>> {
        let Some(agent) = self.agent_info else {
            return self.tasks_map.is_empty().then_some(None);
        };
        let id = self.instance_id.id_string;
        let mut task = Task {
            app: Task::app_of(&id)?,
            id,
            attributes: agent.place()?.into(),
            slave: agent.agent_id,
            host: agent.host,
            state: TaskState::Killed,
            role: self.role,
            ..Task::default()
        };
        let goal = self.state.goal.as_deref().unwrap_or("Running");
        let has_had_task = !self.tasks_map.is_empty();
        if let Some((id, stored)) = self.tasks_map.pop_first() {
            let state = stored.status.condition.state()?;
            task = Task {
                id,
                version: stored.run_spec_version.unwrap_or(Timestamp::EPOCH).to_string(),
                ports: stored.status.network_info.host_ports,
                ip_addresses: stored.status.network_info.ip_addresses,
                state,
                staged_at: stored.status.staged_at,
                started_at: stored.status.started_at,
                killed_at: (goal != "Running" || state == TaskState::Killing).then_some(now),
                unreachable_since: (state == TaskState::Unreachable).then_some(self.state.since),
                is_inactive: self.state.condition.name() == "unreachableinactive",
                ..task
            };
            self.reservation = self.reservation.or(stored.reservation);
        }
        let volumes = self
            .reservation
            .iter()
            .flat_map(|it| &it.volume_ids)
            .map(|volume| {
                let app = volume.run_spec_id.trim_start_matches('/').replace('/', "_");
                VolumeId(format!("{app}#{}#{}", volume.container_path, volume.uuid))
            });
        task.volumes = volumes.collect();
        let reservation = self.reservation.map(|it| match (goal, it.state.name.as_str()) {
            ("Decommissioned", _) => ReservationState::Released,
            ("Stopped", _) => ReservationState::Suspended,
            (_, "new") if !has_had_task => ReservationState::Requested,
            _ => ReservationState::InUse,
        });
        Some(Some(Instance { task, reservation }))
    }
}
