//! Reservations: the resources and the persistent volumes that an instance of a resident app keeps on its agent, whether or not it has a
//! task. [`crate::engine::handlers`] has their life cycle.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::ANY_ROLE;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::instance::{InstanceKey, MAX_ORIGINAL_ATTEMPT, attempt_of};
use super::place::{Place, REGION, ZONE};
use super::task::{Task, TaskView};
use super::volume::VolumeId;
use crate::mesos::TaskState;

/// What is known of a reservation's existence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// It has been asked for, but no offer has shown it yet.
    Requested,
    /// No offer has shown it in time, so another one takes its place. It can still appear, and is forgotten at this time.
    Overdue(Timestamp),
    /// It exists.
    Held,
    /// Its app was deleted or its task wiped, so it is destroyed whenever it is offered. It is forgotten at this time.
    Released(Timestamp),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Reservation {
    pub key: InstanceKey,
    pub stage: Stage,
    /// The id of its latest task. Before the first one, it has the number 0.
    pub task: String,
    /// How that task has ended, if it has.
    pub state: TaskState,
    /// Where it was last seen. An agent keeps its reservations when it gets a new id.
    pub slave: String,
    pub host: String,
    pub attributes: Shared<Place>,
    pub role: String,
    pub volumes: Vec<VolumeId>,
    pub created_at: Timestamp,
    /// Since when its app has too few instances to use it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suspended_at: Option<Timestamp>,
    /// Whether it was found without a record, and no task has been launched on it since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_adopted: bool,
    /// Whether Marathon has made it, and has never heard that a task has started on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unused: bool,
    /// Whether this leader has made it. What a stored record says about data may be from a backup, and out of date.
    #[serde(skip)]
    pub is_made_here: bool,
    /// Since when its agent has been offered without its volumes.
    #[serde(skip)]
    pub absent_since: Option<Timestamp>,
    /// Whether its agent was in maintenance when it was last offered.
    #[serde(skip)]
    pub is_in_maintenance: bool,
}

impl Reservation {
    /// The reservation that a task uses, or has used last.
    pub fn of(task: &Task, now: Timestamp) -> Option<Self> {
        Some(Self {
            key: InstanceKey::of(&task.id)?,
            stage: Stage::Held,
            task: task.id.clone(),
            state: if task.state.is_terminal() {
                task.state
            } else {
                TaskState::Unknown
            },
            slave: task.slave.clone(),
            host: task.host.clone(),
            attributes: task.attributes.clone(),
            role: task.role.clone().unwrap_or_else(|| ANY_ROLE.to_owned()),
            volumes: task.volumes.clone(),
            created_at: task.started_at.unwrap_or(now),
            suspended_at: None,
            is_adopted: false,
            is_unused: false,
            is_made_here: false,
            absent_since: None,
            is_in_maintenance: false,
        })
    }

    /// One of which there was no record, and which no offer has shown yet. It is a spare until its app needs another instance.
    pub fn adopted(key: InstanceKey, role: &str, now: Timestamp) -> Self {
        Self {
            task: key.task_id(0),
            key,
            stage: Stage::Requested,
            state: TaskState::Unknown,
            slave: String::new(),
            host: String::new(),
            attributes: Shared::default(),
            role: role.to_owned(),
            volumes: Vec::new(),
            created_at: now,
            suspended_at: Some(Timestamp::EPOCH),
            is_adopted: true,
            is_unused: false,
            is_made_here: false,
            absent_since: None,
            is_in_maintenance: false,
        }
    }

    /// Whether it is one of its app's instances, or can become one.
    pub fn is_usable(&self) -> bool {
        matches!(self.stage, Stage::Requested | Stage::Held)
    }

    /// Whether it is one of its app's instances.
    pub fn is_active(&self) -> bool {
        self.is_usable() && self.suspended_at.is_none()
    }

    /// Whether its volumes can contain anything, as far as is known.
    pub fn has_data(&self) -> bool {
        self.is_adopted || !self.task.ends_with("._app.0")
    }

    /// The id that follows that of its latest task, and that of an `unknown` task with this number.
    ///
    /// An instance of the original skips ahead to the time in seconds. So its ids are neither those that the original uses after the way
    /// back, nor those of an earlier takeover.
    pub fn next_task_id(&self, unknown: Option<u64>, now: Timestamp) -> String {
        let mut last = attempt_of(&self.task).max(unknown.unwrap_or(0));
        if self.key.is_original_attempt(last) {
            last = now.since(Timestamp::EPOCH).as_secs().max(MAX_ORIGINAL_ATTEMPT);
        }
        self.key.task_id(last.saturating_add(1))
    }

    /// Its latest task, as the API shows it after it has ended.
    pub fn view(&self) -> TaskView<'_> {
        TaskView {
            id: &self.task,
            app_id: &self.key.app,
            host: &self.host,
            slave_id: &self.slave,
            state: self.state,
            local_volumes: self.volumes.iter().map(|it| it.view(&self.key.app)).collect(),
            role: &self.role,
            region: self.attributes.get(REGION),
            zone: self.attributes.get(ZONE),
            ..TaskView::default()
        }
    }
}

/// All reservations, in the order of their apps.
#[derive(Debug, Default)]
pub struct Reservations(BTreeMap<InstanceKey, Reservation>);

impl Reservations {
    /// The reservations of one app.
    pub fn of<'a>(&'a self, app: &'a str) -> impl Iterator<Item = &'a Reservation> {
        let first = (!self.0.is_empty()).then(|| InstanceKey::before_all(app));
        let rest = first.into_iter().flat_map(|first| self.0.range(first..));
        rest.map(|(_, it)| it).take_while(move |it| it.key.app == app)
    }

    pub fn values(&self) -> impl Iterator<Item = &Reservation> {
        self.0.values()
    }

    pub fn get(&self, key: &InstanceKey) -> Option<&Reservation> {
        self.0.get(key)
    }

    pub fn get_mut(&mut self, key: &InstanceKey) -> Option<&mut Reservation> {
        self.0.get_mut(key)
    }

    pub fn insert(&mut self, reservation: Reservation) {
        self.0.insert(reservation.key.clone(), reservation);
    }

    pub fn remove(&mut self, key: &InstanceKey) {
        self.0.remove(key);
    }

    pub fn remove_app(&mut self, app: &str) {
        self.0.retain(|key, _| key.app != app);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_and_labels_of_all_versions_name_their_instance() {
        let uuid = "0c46ba08-d5b0-4c28-8a1e-0a6bd3d1b6c8";
        for (id, app, next) in [
            ("shop_db.instance-U._app.7", "/shop/db", 8),
            ("db.v2.marathon-U._app.1", "/db.v2", 2),
            ("db.instance-U._app", "/db", 1),
            ("db.marathon-U.$anon.2", "/db", 3),
            ("db.instance-U", "/db", 1),
            ("db.U.3", "/db", 4),
            ("db.U", "/db", 1),
            ("shop_db_U", "/shop/db", 1),
            ("a_U.instance-U._app.1", "/a/U", 2),
        ] {
            let task = Task {
                id: id.replace('U', uuid),
                ..Task::default()
            };
            let reservation = Reservation::of(&task, Timestamp::EPOCH).unwrap();
            let prefix = app[1..].replace('/', "_");
            let expected = format!("{prefix}.instance-U._app.{next}").replace('U', uuid);
            assert_eq!(reservation.key.app, app.replace('U', uuid), "{id}");
            assert_eq!(reservation.next_task_id(None, Timestamp::EPOCH), expected, "{id}");
        }
        for id in ["", "db", "db.instance-1._app.1", uuid] {
            assert_eq!(InstanceKey::of(id), None, "{id}");
        }
    }
}
