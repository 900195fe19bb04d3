//! Follows Marathon's event stream.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::marathon::{Error, Marathon};

/// Pause before a stream that has ended is opened again.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A deployment causes a burst of events. Events within this time after the first one count as one change.
const BURST: Duration = Duration::from_secs(1);
/// Events that report a change of an app. `group_change_failed` is not one: every refused request causes it, and would be retried because
/// of it. Nor is `failed_health_check_event`, which follows every failed check.
const CHANGES: [&[u8]; 8] = [
    b"app_terminated_event",
    b"deployment_failed",
    b"deployment_info",
    b"deployment_success",
    b"group_change_success",
    b"health_status_changed_event",
    b"instance_health_changed_event",
    b"status_update_event",
];
/// Bytes of an unfinished line that are kept. An event's name is shorter; its data can have megabytes.
const LINE_BEGINNING: usize = 64;

/// The event stream of one Marathon, which is followed until this is dropped.
pub struct FollowedEvents {
    /// [`Marathon::identity`].
    pub of: (SocketAddr, u64),
    last_change: watch::Receiver<Instant>,
    _task: JoinSet<()>,
}

impl FollowedEvents {
    /// Calls `on_change` whenever this Marathon reports a change, and when its event stream ends.
    pub fn new(marathon: Marathon, on_change: impl Fn() + Send + Sync + 'static) -> Self {
        let of = marathon.identity();
        let (changes, last_change) = watch::channel(Instant::now());
        let on_change = move || {
            changes.send_replace(Instant::now());
            on_change();
        };
        let mut task = JoinSet::new();
        task.spawn(async move {
            loop {
                if let Err(error) = follow(&marathon, &on_change).await {
                    tracing::debug!(marathon = %of.0, %error, "Marathon's event stream ended");
                }
                on_change();
                sleep(RETRY_INTERVAL).await;
            }
        });
        Self {
            of,
            last_change,
            _task: task,
        }
    }

    /// Whether Marathon has reported a change within this time.
    pub fn has_changed_within(&self, time: Duration) -> bool {
        self.last_change.borrow().elapsed() < time
    }
}

/// Calls `on_change` at first and after every change, until the event stream ends.
async fn follow(marathon: &Marathon, on_change: &impl Fn()) -> Result<(), Error> {
    let mut events = marathon.events().await?;
    on_change();
    let mut stream = EventStream::default();
    let mut burst_ends = None;
    loop {
        let chunk = match burst_ends {
            None => Ok(events.chunk().await),
            Some(end) => timeout_at(end, events.chunk()).await,
        };
        let Ok(chunk) = chunk else {
            burst_ends = None;
            on_change();
            continue;
        };
        let Some(chunk) = chunk? else { return Ok(()) };
        if stream.read(&chunk) > 0 {
            burst_ends.get_or_insert_with(|| Instant::now() + BURST);
        }
    }
}

/// Finds the changes in a stream of events that arrives in pieces.
#[derive(Debug, Default)]
pub struct EventStream {
    /// The beginning of the unfinished line.
    line: Vec<u8>,
}

impl EventStream {
    /// Reads the next piece. Returns the number of changes in the lines that it completes.
    pub fn read(&mut self, piece: &[u8]) -> usize {
        let mut changes = 0;
        for byte in piece {
            if *byte == b'\n' {
                changes += usize::from(names_change(&self.line));
                self.line.clear();
            } else if self.line.len() < LINE_BEGINNING {
                self.line.push(*byte);
            }
        }
        changes
    }
}

fn names_change(line: &[u8]) -> bool {
    let name = line.strip_prefix(b"event:").map(<[u8]>::trim_ascii);
    name.is_some_and(|name| CHANGES.contains(&name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_counts_when_its_line_has_ended() {
        let mut stream = EventStream::default();
        let data = format!("data: {}\r\n", "event: deployment_info".repeat(1000));
        let table = [
            ("event: deployment_", 0),
            ("info", 0),
            ("\r\n", 1),
            (&data, 0),
            ("\r\nevent: group_change_failed\r\n", 0),
            ("event: deployment_info\nevent: status_update_event\n", 2),
        ];
        for (piece, expected) in table {
            assert_eq!(stream.read(piece.as_bytes()), expected, "{piece:.40}");
        }
    }
}
