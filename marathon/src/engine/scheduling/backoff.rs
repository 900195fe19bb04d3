//! Launch back-off (`RateLimiter.scala`). When a task ends by itself, the next launch of its app is delayed by `backoffSeconds`. If a task
//! that was launched after that delay ends too, the delay is multiplied by `backoffFactor`, up to `maxLaunchDelaySeconds`.
//!
//! It counts attempts, where the original counts tasks. So thirty tasks that end together are one failure, and an app whose tasks end
//! steadily still gets new ones.

use std::collections::HashMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;

#[derive(Debug)]
struct Delay {
    length: Duration,
    deadline: Timestamp,
    /// Whether a task has been launched since.
    is_used: bool,
}

/// The last delay of each app. A new leader starts without delays, as in the original.
#[derive(Debug, Default)]
pub struct Backoff(HashMap<String, Delay>);

impl Backoff {
    /// How long no task of this app may be launched.
    pub fn delay(&self, app: &str, now: Timestamp) -> Duration {
        self.0
            .get(app)
            .map_or(Duration::ZERO, |delay| delay.deadline.since(now))
    }

    pub fn delays(&self, app: &str, now: Timestamp) -> bool {
        !self.delay(app, now).is_zero()
    }

    /// Delays the next launch, because a task that was launched at this time has ended by itself.
    pub fn increase(&mut self, app: &App, launched_at: Timestamp, now: Timestamp) {
        let longest = Duration::from_secs(app.max_launch_delay_seconds);
        // Tasks that have run for longer than the longest delay begin anew.
        let last = self
            .0
            .get(&app.id)
            .filter(|last| now.since(last.deadline) <= longest);
        let length = match last {
            Some(last) if !last.is_used => return,
            // The factor may be any number.
            Some(last) if launched_at >= last.deadline => {
                Duration::try_from_secs_f64(last.length.as_secs_f64() * app.backoff_factor).unwrap_or(longest)
            }
            _ => Duration::from_secs(app.backoff_seconds),
        };
        let length = length.min(longest);
        let delay = Delay {
            length,
            deadline: now + length,
            is_used: false,
        };
        self.0.insert(app.id.clone(), delay);
    }

    pub fn note_launch(&mut self, app: &str) {
        if let Some(delay) = self.0.get_mut(app) {
            delay.is_used = true;
        }
    }

    /// Forgets the delay of an app, because it was restarted or changed.
    pub fn reset(&mut self, app: &str) {
        self.0.remove(app);
    }
}
