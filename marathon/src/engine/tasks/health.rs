//! The results of one health check of one task (`HealthCheckActor.scala`).

use std::time::Duration;

use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

/// The longest time from a task's start to its first check.
const FIRST_DELAY: Duration = Duration::from_secs(2);
/// The longest time between two checks until one has succeeded. A new leader spreads its first checks over the same time.
const STARTUP_INTERVAL: Duration = Duration::from_secs(5);
/// How much is kept of the reason for a failure. It is stored with each task.
const MAX_CAUSE_BYTES: usize = 512;

/// What a check says of a task, the worst first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Verdict {
    Failing,
    /// It fails, but has never succeeded, and that does not count yet.
    InGracePeriod,
    /// There has been no result since the task was launched.
    Pending,
    /// There may have been results, but they were not stored.
    #[default]
    Unknown,
    Alive,
}

impl Verdict {
    /// Whether the last result was a success, if there is one.
    pub fn is_alive(self) -> Option<bool> {
        match self {
            Self::Alive => Some(true),
            Self::Failing | Self::InGracePeriod => Some(false),
            Self::Pending | Self::Unknown => None,
        }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Health {
    verdict: Verdict,
    #[serde(flatten)]
    history: History,
    /// Since when it fails, if it has succeeded before, or may have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    failing_since: Option<Timestamp>,
    /// Failures since the last success, or since the last subscription to a master.
    #[serde(skip)]
    consecutive_failures: u32,
    #[serde(skip)]
    schedule: Schedule,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct History {
    #[serde(skip_serializing_if = "Option::is_none")]
    first_success: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_success: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failure_cause: Option<String>,
}

/// When Marathon makes a check itself.
#[derive(Debug, Clone, Default)]
struct Schedule {
    /// When the last check began, or when the first one begins.
    at: Option<Timestamp>,
    phase: Phase,
    /// When the last check began whose failure was counted.
    counted_at: Option<Timestamp>,
    /// When the master last reported the task as running after a failure.
    confirmed_at: Option<Timestamp>,
    /// Whether the task's kill only waits for another failure.
    is_urgent: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    BeforeFirst,
    UnderWay,
    Done,
}

/// What follows from a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consequence {
    /// A success, or a failure that does not count.
    None,
    /// A failure that counts.
    Failure,
    /// The next failure may end the task, so the master should confirm that it and the task's agent are reachable. Otherwise it could be
    /// Marathon that is cut off.
    Confirm,
    Kill,
}

/// The results of a check as the API shows them.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct HealthView<'a> {
    alive: bool,
    consecutive_failures: u32,
    instance_id: String,
    #[serde(flatten)]
    history: &'a History,
}

/// The results of a check as the original's API shows them.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShownHealth {
    pub alive: bool,
    #[serde(flatten)]
    history: History,
}

impl From<&ShownHealth> for Health {
    fn from(shown: &ShownHealth) -> Self {
        Self {
            verdict: if shown.alive {
                Verdict::Alive
            } else {
                Verdict::Failing
            },
            history: shown.history.clone(),
            ..Self::default()
        }
    }
}

impl Health {
    /// The health of a task that is being launched.
    pub fn pending() -> Self {
        Self {
            verdict: Verdict::Pending,
            ..Self::default()
        }
    }

    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// Whether it is certain that the check has never succeeded.
    pub fn has_never_passed(&self) -> bool {
        self.verdict <= Verdict::Pending
            && self.failing_since.is_none()
            && self.history.first_success.is_none()
    }

    /// Since when the check fails, if it does. Earlier releases have not stored the time.
    pub fn failing_since(&self) -> Option<Timestamp> {
        (self.verdict == Verdict::Failing).then(|| self.failing_since.unwrap_or(Timestamp::EPOCH))
    }

    /// The results, if there are any.
    pub fn view(&self, instance: &str) -> Option<HealthView<'_>> {
        Some(HealthView {
            alive: self.verdict.is_alive()?,
            consecutive_failures: self.consecutive_failures,
            instance_id: format!("instance [{instance}]"),
            history: &self.history,
        })
    }

    /// Begins a check if one is due. Each waits for the result of the one before, so that a task that never responds has one connection,
    /// and not more and more of them. `spread` yields a random number from 0 to 1.
    pub(in crate::engine) fn begin_if_due(
        &mut self,
        check: &HealthCheck,
        started: Timestamp,
        now: Timestamp,
        spread: impl FnOnce() -> f64,
    ) -> bool {
        let (interval, verdict) = (interval(check), self.verdict);
        let short = interval.min(STARTUP_INTERVAL);
        let at = *self.schedule.at.get_or_insert_with(|| match verdict.is_alive() {
            Some(_) => now + short.mul_f64(spread()),
            None => started + interval.min(FIRST_DELAY),
        });
        let is_due = match self.schedule.phase {
            Phase::BeforeFirst => now >= at,
            Phase::UnderWay => false,
            Phase::Done if self.history.first_success.is_none() || self.schedule.is_urgent => {
                now >= at + short
            }
            Phase::Done => now >= at + interval,
        };
        if is_due {
            (self.schedule.at, self.schedule.phase) = (Some(now), Phase::UnderWay);
        }
        is_due
    }

    /// The check that was under way is over, with or without a result.
    pub(in crate::engine) fn finish(&mut self) {
        self.schedule.phase = Phase::Done;
    }

    /// The master has reported the task as running.
    pub(in crate::engine) fn confirm(&mut self, now: Timestamp) {
        if self.consecutive_failures > 0 {
            self.schedule.confirmed_at.get_or_insert(now);
        }
    }

    /// The executor has no result of its check to report.
    pub(in crate::engine) fn note_no_result(&mut self) {
        if self.verdict == Verdict::Unknown {
            self.verdict = Verdict::Pending;
        }
    }

    /// Counts failures anew, because those so far may have been Marathon's own.
    pub(in crate::engine) fn forget_failures(&mut self) {
        self.consecutive_failures = 0;
        (self.schedule.confirmed_at, self.schedule.is_urgent) = (None, false);
    }

    /// Sets whether the check is repeated sooner than its interval says.
    pub(in crate::engine) fn set_urgent(&mut self, is_urgent: bool) {
        self.schedule.is_urgent = is_urgent;
    }

    /// The cause of its failures may be over, so only a check that begins from now on can end the task.
    pub(in crate::engine) fn reconsider(&mut self) {
        self.schedule.is_urgent = self.schedule.confirmed_at.take().is_some();
    }

    /// Records one result. `started` is when the task began to run.
    pub(in crate::engine) fn record(
        &mut self,
        check: &HealthCheck,
        result: Result<(), &str>,
        started: Option<Timestamp>,
        now: Timestamp,
    ) -> Consequence {
        let Err(cause) = result else {
            (self.verdict, self.failing_since) = (Verdict::Alive, None);
            self.history.first_success.get_or_insert(now);
            self.history.last_success = Some(now);
            self.forget_failures();
            return Consequence::None;
        };
        let grace = Duration::from_secs(check.grace_period_seconds);
        if self.history.first_success.is_none() && started.is_none_or(|started| started + grace > now) {
            self.verdict = Verdict::InGracePeriod;
            return Consequence::None;
        }
        if self.verdict >= Verdict::Unknown {
            self.failing_since = Some(now);
        }
        self.verdict = Verdict::Failing;
        self.history.last_failure = Some(now);
        self.history.last_failure_cause =
            Some(cause[..cause.floor_char_boundary(MAX_CAUSE_BYTES)].to_owned());
        let began = self.schedule.at.unwrap_or(now);
        let is_own = check.is_made_by_marathon();
        let max = check.max_consecutive_failures;
        // The frequent checks of a starting task must not end it sooner than its interval says.
        let is_early = self
            .schedule
            .counted_at
            .is_some_and(|at| began < at + interval(check));
        if !is_own || !is_early {
            self.schedule.counted_at = Some(began);
            self.consecutive_failures = self.consecutive_failures.saturating_add(1);
        } else if max == 0 || self.consecutive_failures <= max {
            return Consequence::None;
        }
        // As in the original, a task is killed when *more* than the maximum fail.
        let failures = self.consecutive_failures;
        let is_confirmed = !is_own || self.schedule.confirmed_at.is_some_and(|at| at < began);
        if max == 0 || failures < max {
            self.schedule.confirmed_at = None;
            Consequence::Failure
        } else if failures > max && is_confirmed {
            Consequence::Kill
        } else if is_own {
            if failures == max {
                self.schedule.confirmed_at = None;
            }
            Consequence::Confirm
        } else {
            Consequence::Failure
        }
    }
}

fn interval(check: &HealthCheck) -> Duration {
    Duration::from_secs(check.interval_seconds.max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which a task is checked in its first 200, and at which one is to be killed.
    fn run(
        check: &HealthCheck,
        succeeds: impl Fn(u64) -> bool,
        is_confirmed: bool,
    ) -> (Vec<u64>, Option<u64>) {
        let (mut health, started, mut checked) = (Health::pending(), Timestamp::EPOCH, Vec::new());
        for second in 0..200 {
            let now = started + Duration::from_secs(second);
            if health.begin_if_due(check, started, now, || 0.0) {
                checked.push(second);
                health.finish();
                let result = if succeeds(second) { Ok(()) } else { Err("refused") };
                match health.record(check, result, Some(started), now) {
                    Consequence::Kill => return (checked, Some(second)),
                    Consequence::Confirm if is_confirmed => health.confirm(now),
                    _ => {}
                }
            }
        }
        (checked, None)
    }

    fn check(grace: u64, interval: u64, maximum: u32) -> HealthCheck {
        HealthCheck {
            grace_period_seconds: grace,
            interval_seconds: interval,
            max_consecutive_failures: maximum,
            ..HealthCheck::default()
        }
    }

    #[test]
    fn a_task_is_checked_often_until_its_first_success() {
        let (checked, _) = run(&check(300, 60, 3), |second| second > 10, true);
        assert_eq!(checked, [2, 7, 12, 72, 132, 192]);
    }

    #[test]
    fn a_task_is_killed_when_more_than_the_maximum_fail_at_their_interval() {
        let never = |_| false;
        for (check, expected) in [
            (check(0, 1, 1), Some(2)),
            (check(10, 1, 1), Some(11)),
            (check(0, 60, 3), Some(182)),
            (check(0, 1, 0), None),
        ] {
            assert_eq!(run(&check, never, true).1, expected, "{check:?}");
        }
        assert_eq!(run(&check(0, 1, 1), |second| second % 2 == 0, true).1, None);
        assert_eq!(run(&check(300, 1, 2), |second| second < 5, true).1, Some(7));
    }

    #[test]
    fn no_task_is_killed_while_the_master_is_silent() {
        assert_eq!(run(&check(0, 1, 1), |_| false, false).1, None);
    }
}
