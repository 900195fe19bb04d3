//! The tasks that Mesos has reported, but of which Marathon has no record, as after a restore. Marathon kills them. It must neither reuse
//! their ids, which can crash a Mesos 1.11 agent, nor give their app empty volumes while they may still occupy the real ones.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;

use super::instance::{InstanceKey, attempt_of};

/// How long a task is remembered after its last status.
const RETENTION: Duration = Duration::from_secs(3600);
/// How long a killed task may take to stop, in addition to its app's grace period. Mesos does not report the end of every task.
const STOP_TIMEOUT: Duration = Duration::from_secs(120);
/// How long Mesos may take to offer the volumes of a task that has stopped.
const OFFER_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Debug)]
struct UnknownTask {
    attempt: u64,
    is_alive: bool,
    reported_at: Timestamp,
}

/// They are not stored, because a new leader asks Mesos again.
#[derive(Debug, Default)]
pub struct UnknownTasks {
    /// The latest unknown task of each instance.
    latest: BTreeMap<InstanceKey, UnknownTask>,
    /// When the grace period of each killed task ends.
    killed: BTreeMap<String, Timestamp>,
}

impl UnknownTasks {
    /// Records a status of a task that Marathon has no record of.
    pub fn record(&mut self, id: &str, is_alive: bool, reported_at: Timestamp) {
        let Some(key) = InstanceKey::of(id) else {
            return;
        };
        let attempt = attempt_of(id);
        // Mesos can repeat the end of a task that Marathon did know.
        if self.last_attempt(&key).map_or(is_alive, |last| attempt >= last) {
            self.latest.insert(
                key,
                UnknownTask {
                    attempt,
                    is_alive,
                    reported_at,
                },
            );
        }
    }

    /// The number of this instance's latest unknown task.
    pub fn last_attempt(&self, key: &InstanceKey) -> Option<u64> {
        self.latest.get(key).map(|task| task.attempt)
    }

    /// Whether an unknown task belongs to the same instance as this id.
    pub fn has_instance_of(&self, id: &str) -> bool {
        !self.latest.is_empty() && InstanceKey::of(id).is_some_and(|key| self.latest.contains_key(&key))
    }

    /// The instances of an app whose volumes, if they have any, Mesos may not have been able to offer yet.
    pub fn stopping<'a>(&'a self, app: &'a App, now: Timestamp) -> impl Iterator<Item = &'a InstanceKey> {
        let grace_period = Duration::from_secs(app.task_kill_grace_period_seconds.unwrap_or(0));
        let stopping = self.latest.iter().filter(move |(key, task)| {
            let timeout = if task.is_alive {
                grace_period.saturating_add(STOP_TIMEOUT)
            } else {
                OFFER_TIMEOUT
            };
            key.app == app.id && now.since(task.reported_at) < timeout
        });
        stopping.map(|(key, _)| key)
    }

    /// Notes that a task has been killed, and may take until then to stop.
    pub fn note_kill(&mut self, id: &str, grace_until: Timestamp) {
        self.killed.insert(id.to_owned(), grace_until);
    }

    /// When the grace period of a task ends, if it has been killed.
    pub fn grace_until(&self, id: &str) -> Option<Timestamp> {
        self.killed.get(id).copied()
    }

    pub fn expire(&mut self, now: Timestamp) {
        self.killed.retain(|_, until| now.since(*until) < RETENTION);
        self.latest
            .retain(|_, task| now.since(task.reported_at) < RETENTION);
    }
}
