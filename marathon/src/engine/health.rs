//! The results of health checks (`HealthCheckActor.scala`). [`crate::leader::probe`] makes the checks.

use std::time::Duration;

use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::time::Timestamp;
use serde::Serialize;

/// The results of one health check of one task since this Marathon leads, as the API shows them.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Health {
    /// Whether the last result was a success.
    pub alive: bool,
    /// Failures since the last success.
    consecutive_failures: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    first_success: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failure: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failure_cause: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_success: Option<Timestamp>,
    /// When the last check began. The first one is made after a whole interval, also under a new leader.
    #[serde(skip)]
    checked_at: Option<Timestamp>,
    /// Whether a check has no result yet.
    #[serde(skip)]
    pub(super) is_under_way: bool,
}

impl Health {
    /// Whether there was a result yet. Failures before the first success do not count within the grace period.
    pub fn is_known(&self) -> bool {
        self.last_success.is_some() || self.last_failure.is_some()
    }

    pub(super) fn is_due(&mut self, check: &HealthCheck, now: Timestamp) -> bool {
        let last = self.checked_at.get_or_insert(now);
        let interval = Duration::from_secs(check.interval_seconds.max(1));
        let is_due = !self.is_under_way && now.since(*last) >= interval;
        if is_due {
            *last = now;
            self.is_under_way = true;
        }
        is_due
    }

    /// Records one result. `started` is when the task began to run. Returns whether the task must be killed; `None` if the
    /// result does not count.
    pub(super) fn record(
        &mut self,
        check: &HealthCheck,
        result: Result<(), String>,
        started: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<bool> {
        let Err(cause) = result else {
            self.alive = true;
            self.first_success.get_or_insert(now);
            self.last_success = Some(now);
            self.consecutive_failures = 0;
            return Some(false);
        };
        let grace = Duration::from_secs(check.grace_period_seconds);
        if self.first_success.is_none() && started.is_none_or(|started| started + grace > now) {
            return None;
        }
        // The original compares before it counts this failure, so it kills the task when *more* than the maximum fail.
        let max = check.max_consecutive_failures;
        let must_end = max > 0 && self.consecutive_failures >= max;
        self.alive = false;
        self.last_failure = Some(now);
        self.last_failure_cause = Some(cause);
        self.consecutive_failures += 1;
        Some(must_end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_is_killed_when_more_than_the_maximum_fail_in_a_row() {
        let failure = || Err("refused".to_owned());
        let (alive, dead, no) = (Ok(()), Some(true), Some(false));
        // The maximum, the result at each second with a grace period of two, and what follows.
        for (maximum, results, expected) in [
            (
                1,
                vec![failure(), failure(), failure(), failure()],
                vec![None, None, no, dead],
            ),
            (1, vec![alive.clone(), failure(), alive, failure()], vec![no; 4]),
            (0, vec![failure(); 5], vec![None, None, no, no, no]),
        ] {
            let check = HealthCheck {
                grace_period_seconds: 2,
                max_consecutive_failures: maximum,
                ..HealthCheck::default()
            };
            let (mut health, started) = (Health::default(), Timestamp::EPOCH);
            let found = results.into_iter().enumerate().map(|(second, result)| {
                let now = started + Duration::from_secs(second as u64);
                health.record(&check, result, Some(started), now)
            });
            assert_eq!(found.collect::<Vec<_>>(), expected, "{maximum}");
        }
    }
}
