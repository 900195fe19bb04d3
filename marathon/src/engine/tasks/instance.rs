//! Which instance the id of a task or the label of a reservation names.

use std::sync::LazyLock;

use mesoscloud_marathon_api::id::{flatten, unflatten};
use regex::Regex;
use serde::{Deserialize, Serialize};

/// The ids of tasks and the labels of reservations, in the forms of all versions of Marathon (`Task.scala`, `Reservation.scala`).
static ID: LazyLock<Regex> = LazyLock::new(|| {
    let uuid = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
    let pattern = format!(r"^([a-z0-9_.-]+)[._](?:instance-|marathon-)?({uuid})(?:\.[^-]*)?$");
    Regex::new(&pattern).expect("a pattern")
});

/// The original never counts the tasks of an instance this far, and the seconds since 1970 are above it.
pub const MAX_ORIGINAL_ATTEMPT: u64 = 1_000_000_000;

/// What all tasks of an instance and the label of its reservation have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct InstanceKey {
    pub app: String,
    uuid: String,
}

impl InstanceKey {
    /// The instance that the id of a task or the label of a reservation names.
    pub fn of(id: &str) -> Option<Self> {
        let (_, [prefix, uuid]) = ID.captures(id)?.extract();
        Some(Self {
            app: unflatten(prefix),
            uuid: uuid.to_owned(),
        })
    }

    /// A key that is sorted directly before those of an app's instances.
    pub fn before_all(app: &str) -> Self {
        Self {
            app: app.to_owned(),
            uuid: String::new(),
        }
    }

    /// Whether the original Marathon has created the instance. Its UUIDs have version 1, and ours have version 4.
    pub fn is_from_original(&self) -> bool {
        self.uuid
            .split('-')
            .nth(2)
            .is_some_and(|part| part.starts_with('1'))
    }

    /// Whether the original would use this number for a task of the instance, if it led again.
    pub fn is_original_attempt(&self, number: u64) -> bool {
        self.is_from_original() && number <= MAX_ORIGINAL_ATTEMPT
    }

    /// The id of the instance's task with this number.
    pub fn task_id(&self, number: u64) -> String {
        format!("{}.instance-{}._app.{number}", flatten(&self.app), self.uuid)
    }
}

/// The number of a task within its instance, or 0 if its id has none.
pub fn attempt_of(task: &str) -> u64 {
    task.rsplit('.')
        .next()
        .and_then(|number| number.parse().ok())
        .unwrap_or(0)
}
