//! The original's tasks, from its nodes. It stores each launch before it makes it, so these are complete at the moment when it stops,
//! which no response of its API can be.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::id::app_of;
use mesoscloud_marathon_api::stored::instance::{ReservationState, StoredInstance};
use mesoscloud_marathon_api::stored::original::Layout;
use mesoscloud_marathon_api::stored::protobuf::Message;
use mesoscloud_marathon_api::time::Timestamp;

use super::layout::with_data;
use super::nodes::Nodes;
use crate::engine::tasks::place;
use crate::engine::tasks::task::Task;
use crate::engine::tasks::volume::VolumeId;
use crate::mesos::{Attribute, Range, Ranges, Scalar, Set, TaskState, Text};

/// An instance that has had an agent.
#[derive(Debug)]
pub struct Instance {
    /// Its last task, which may have ended. It has no checks yet, and no role before 1.9.
    pub task: Task,
    pub reservation: Option<ReservationState>,
}

impl Instance {
    /// Whether the original counts on its task.
    pub fn is_serving(&self) -> bool {
        !self.task.state.is_terminal() && self.task.killed_at.is_none()
    }
}

/// The paths of the instances that have neither a task nor a reservation, by the ids of their apps.
pub fn waiting(layout: Layout, nodes: &Nodes) -> BTreeMap<String, Vec<String>> {
    let ([.., tasks], mut waiting) = (layout.paths(), BTreeMap::<_, Vec<_>>::new());
    let is_empty = |stored: StoredInstance| stored.state.is_terminal() && stored.reservation.is_none();
    for (path, node) in with_data(nodes, tasks) {
        if StoredInstance::read(layout, &node.data).is_some_and(|stored| stored.is_none_or(is_empty))
            && let Some(app) = path.rsplit(['/', ':']).next().and_then(app_of)
        {
            waiting.entry(app).or_default().push(path.clone());
        }
    }
    waiting
}

/// All instances. The error is the path of a node that cannot be read.
pub fn read(layout: Layout, nodes: &Nodes, now: Timestamp) -> Result<Vec<Instance>, String> {
    let ([.., tasks], mut instances) = (layout.paths(), Vec::new());
    for (path, node) in with_data(nodes, tasks) {
        if let Some(stored) = StoredInstance::read(layout, &node.data).ok_or(path)? {
            instances.push(instance(stored, now).ok_or(path)?);
        }
    }
    Ok(instances)
}

fn instance(stored: StoredInstance, now: Timestamp) -> Option<Instance> {
    let attributes: Option<Vec<_>> = stored.attributes.iter().map(|it| attribute(it)).collect();
    let domain = stored.region.as_deref().zip(stored.zone.as_deref());
    let task = Task {
        app: app_of(&stored.instance)?,
        id: stored.task.unwrap_or(stored.instance),
        version: stored.version.unwrap_or(Timestamp::EPOCH).to_string(),
        attributes: place::of_agent(&stored.host, &attributes?, domain).into(),
        slave: stored.agent,
        host: stored.host,
        role: stored.role,
        ports: stored.ports,
        ip_addresses: stored.ip_addresses,
        state: stored.state,
        staged_at: stored.staged_at.unwrap_or(now),
        started_at: stored.started_at,
        killed_at: (stored.is_to_stop || stored.state == TaskState::Killing).then_some(now),
        unreachable_since: (stored.state == TaskState::Unreachable).then(|| stored.since.unwrap_or(now)),
        is_inactive: stored.is_inactive,
        volumes: stored.volumes.into_iter().map(VolumeId).collect(),
        ..Task::default()
    };
    let reservation = stored.reservation;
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
