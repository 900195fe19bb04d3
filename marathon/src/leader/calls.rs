//! The calls that wait for the master, which takes one at a time.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::mesos::Call;

/// How many calls can wait. Kills can take only half of the places, because those that are dropped are repeated anyway.
const CAPACITY: usize = 200_000;
/// With more calls waiting, what is known of the tasks is out of date, because no events are read meanwhile.
const BACKLOG: usize = 1000;
/// How long it takes afterwards to read the events that have piled up.
const RECOVERY: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct CallQueue {
    sender: mpsc::Sender<Call>,
    /// When there was last a backlog.
    backlog_at: Option<Instant>,
}

impl CallQueue {
    pub fn new() -> (Self, mpsc::Receiver<Call>) {
        let (sender, receiver) = mpsc::channel(CAPACITY);
        let backlog_at = None;
        (Self { sender, backlog_at }, receiver)
    }

    fn len(&self) -> usize {
        CAPACITY - self.sender.capacity()
    }

    pub fn extend(&self, calls: Vec<Call>) {
        let mut dropped = 0;
        for call in calls {
            let has_room = self.len() < CAPACITY / 2 || !matches!(call, Call::Kill { .. });
            dropped += usize::from(!has_room || self.sender.try_send(call).is_err());
        }
        if dropped > 0 && !self.sender.is_closed() {
            tracing::warn!(
                "dropping {dropped} calls, because {} are already queued for the master",
                self.len()
            );
        }
    }

    /// Whether the master is so far behind that no timeout means anything. Kills would be repeated faster than it takes them.
    pub fn is_behind(&mut self, now: Instant) -> bool {
        if self.len() > BACKLOG {
            self.backlog_at = Some(now);
        }
        self.backlog_at.is_some_and(|at| now - at < RECOVERY)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tasks::task::Task;

    #[test]
    fn a_slow_master_gets_a_bounded_backlog_and_time_to_catch_up() {
        let ((mut queue, mut receiver), start) = (CallQueue::new(), Instant::now());
        let task = Task::default();
        let kills = |count| {
            (0..count)
                .map(|_| Call::Kill {
                    kill: task.reference(),
                })
                .collect()
        };
        queue.extend(kills(BACKLOG));
        assert!(!queue.is_behind(start));
        queue.extend(kills(CAPACITY / 2));
        queue.extend(vec![Call::revive(None)]);
        assert_eq!(receiver.len(), CAPACITY / 2 + 1);
        assert!(queue.is_behind(start));
        while receiver.try_recv().is_ok() {}
        assert!(queue.is_behind(start + RECOVERY / 2));
        assert!(!queue.is_behind(start + RECOVERY));
    }
}
