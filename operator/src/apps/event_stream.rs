//! Follows Marathon's event stream.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::time::Duration;

use mesoscloud_common::marathon::{Error, Marathon};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

/// Pause before a stream that has ended is opened again.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// A deployment causes a burst of events. Events within this time after the first one count as one change.
const BURST: Duration = Duration::from_secs(1);
/// Events that report a change of an app. `group_change_failed` is not one: every refused request causes it, and would be retried because
/// of it. Nor is `failed_health_check_event`, which follows every failed check.
const CHANGES: [&str; 8] = [
    "app_terminated_event",
    "deployment_failed",
    "deployment_info",
    "deployment_success",
    "group_change_success",
    "health_status_changed_event",
    "instance_health_changed_event",
    "status_update_event",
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
                let Err(error) = follow(&marathon, &on_change).await;
                tracing::debug!(marathon = %of.0, %error, "Marathon's event stream ended");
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
async fn follow(marathon: &Marathon, on_change: &impl Fn()) -> Result<Infallible, Error> {
    let mut events = marathon.events(&CHANGES, LINE_BEGINNING).await?;
    loop {
        on_change();
        events.next().await?;
        let burst_ends = Instant::now() + BURST;
        while let Ok(more) = timeout_at(burst_ends, events.next()).await {
            more?;
        }
    }
}
