//! Launch back-off (`RateLimiter.scala`). When a task ends by itself, the next launch of its app is delayed by
//! `backoffSeconds`. Each further end multiplies the delay by `backoffFactor`, up to `maxLaunchDelaySeconds`.

use std::collections::HashMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;

/// Until when each app is delayed, and for how long it was. A new leader starts without delays, as in the original.
#[derive(Debug, Default)]
pub struct Backoff(HashMap<String, (Timestamp, Duration)>);

impl Backoff {
    /// How long no task of this app may be launched.
    pub fn delay(&self, app: &str, now: Timestamp) -> Duration {
        let deadline = self.0.get(app).map(|(deadline, _)| *deadline);
        deadline.map_or(Duration::ZERO, |deadline| deadline.since(now))
    }

    pub fn delays(&self, app: &str, now: Timestamp) -> bool {
        !self.delay(app, now).is_zero()
    }

    /// Delays the next launch, because a task has ended by itself.
    pub fn increase(&mut self, app: &App, now: Timestamp) {
        let last = self.0.get(&app.id);
        let longest = Duration::from_secs(app.max_launch_delay_seconds);
        // Tasks that have run for longer than the longest delay begin anew.
        let last = last.filter(|(deadline, _)| now.since(*deadline) <= longest);
        let delay = match last {
            // The factor may be any number.
            Some((_, last)) => Duration::try_from_secs_f64(last.as_secs_f64() * app.backoff_factor),
            None => Ok(Duration::from_secs(app.backoff_seconds)),
        };
        let delay = delay.unwrap_or(longest).min(longest);
        self.0.insert(app.id.clone(), (now + delay, delay));
    }

    /// Forgets the delay of an app, because it was restarted or changed.
    pub fn reset(&mut self, app: &str) {
        self.0.remove(app);
    }
}
