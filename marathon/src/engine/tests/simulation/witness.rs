//! What the clients of the apps see. Marathon learns of it late, so the promises allow for the time in which it cannot know.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::Value;

use super::mesos::Mesos;

/// How long checks need to find that a task serves, while all messages arrive.
const TIME_TO_NOTICE_SERVICE: Duration = Duration::from_secs(8);
/// How long checks and a reconciliation need to find that it has stopped serving.
const TIME_TO_NOTICE_OUTAGE: Duration = Duration::from_secs(20);

#[derive(Default)]
struct Life {
    /// Whether the last status that Marathon has received says that it runs.
    is_reported: bool,
    /// How long it has served without interruption.
    uptime: Duration,
    /// How long it has not served. `None` if it has never served.
    downtime: Option<Duration>,
}

#[derive(Default)]
pub(super) struct Witness(BTreeMap<String, Life>);

impl Witness {
    /// Looks at all tasks. `calm` is the time since the last look in which no message was held up.
    pub fn observe(&mut self, mesos: &Mesos, now: Timestamp, calm: Duration) {
        let is_informed = mesos.knows_all_agents();
        for (id, process, is_heard) in mesos.reachable() {
            if process.serves(now) {
                let life = self.0.entry(id.clone()).or_default();
                let is_checked = process.max_failures.is_none() || process.healthy == Some(true);
                if life.is_reported && is_heard && is_checked {
                    life.uptime += calm;
                }
                life.downtime = Some(Duration::ZERO);
            }
        }
        self.0.retain(|id, life| {
            if !mesos.serves(id, now) {
                life.uptime = Duration::ZERO;
                life.downtime = life.downtime.map(|it| if is_informed { it + calm } else { it });
            }
            mesos.is_alive(id) || life.downtime.is_some_and(|it| it < TIME_TO_NOTICE_OUTAGE)
        });
    }

    /// Notes a status that Marathon receives.
    pub fn note_status(&mut self, status: &Value) {
        let id = status["task_id"]["value"].as_str().unwrap();
        let life = self.0.entry(id.to_owned()).or_default();
        life.is_reported = status["state"] == "TASK_RUNNING";
        if !life.is_reported {
            life.uptime = Duration::ZERO;
        }
    }

    /// A new subscription can lose messages, so Marathon gets its time to notice again.
    pub fn note_subscription(&mut self) {
        for life in self.0.values_mut() {
            if life.uptime < TIME_TO_NOTICE_SERVICE {
                (life.is_reported, life.uptime) = (false, Duration::ZERO);
            }
            if life.downtime.is_some_and(|it| it < TIME_TO_NOTICE_OUTAGE) {
                life.downtime = Some(Duration::ZERO);
            }
        }
    }

    /// Whether a task serves, and has done so for long enough that Marathon must know.
    pub fn surely_serves(&self, task: &str) -> bool {
        self.0
            .get(task)
            .is_some_and(|life| life.uptime >= TIME_TO_NOTICE_SERVICE)
    }

    /// Whether a task serves, or has stopped so recently that Marathon may not know.
    pub fn may_serve(&self, task: &str) -> bool {
        let downtime = self.0.get(task).and_then(|life| life.downtime);
        downtime.is_some_and(|it| it < TIME_TO_NOTICE_OUTAGE)
    }
}

/// What the promise of progress is judged by.
#[derive(Default)]
pub(super) struct Progress {
    /// How many tasks of each app have run, and have been wanted ever since.
    pub achieved: BTreeMap<String, usize>,
    /// For how many seconds each app has lacked a task without a reason, and how many tasks it had launched before.
    pub unexplained: BTreeMap<String, (usize, usize)>,
}

impl Progress {
    /// Something has failed, so the time begins again.
    pub fn interrupt(&mut self) {
        self.unexplained.clear();
    }
}
