//! The limit on open connections. At the limit, a new connection replaces the one that has waited longest for its client, so idle or
//! slow clients can neither use up the file descriptors nor lock others out.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::error::ApiError;

/// Each connection has buffers, so their number is limited even if file descriptors are plentiful.
const MAX_CONNECTIONS: usize = 4096;
pub const MIN_CONNECTIONS: usize = 16;
/// File descriptors that are left for health checks, ZooKeeper and Mesos.
const RESERVED_DESCRIPTORS: usize = 512;
/// How soon a new connection looks again for one to replace while all are busy.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Raises the limit on file descriptors as far as the system allows, and returns how many connections fit into it.
pub fn raise_limit() -> usize {
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    let current = maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, maximum }) {
        tracing::warn!("cannot raise the limit on open files: {error}");
    }
    let descriptors = getrlimit(Resource::Nofile).current;
    let descriptors = descriptors.and_then(|count| usize::try_from(count).ok());
    limit_for(descriptors.unwrap_or(usize::MAX))
}

fn limit_for(descriptors: usize) -> usize {
    // A standby needs a second descriptor to forward a request.
    (descriptors.saturating_sub(RESERVED_DESCRIPTORS) / 2).clamp(MIN_CONNECTIONS, MAX_CONNECTIONS)
}

/// The open connections of all listeners.
#[derive(Debug)]
pub struct Connections {
    slots: Arc<Semaphore>,
    /// Event streams are never replaced, so they may only take a part of the slots.
    streams: Arc<Semaphore>,
    max_streams: usize,
    idle: Mutex<Idle>,
}

/// The connections that wait for their client: for a request, for its body, or until a response is read.
#[derive(Debug, Default)]
struct Idle {
    /// Their signals to close, by tickets that ascend with time.
    queue: BTreeMap<u64, Arc<Notify>>,
    last_ticket: u64,
}

impl Connections {
    pub fn new(limit: usize) -> Arc<Self> {
        Arc::new(Self {
            slots: Arc::new(Semaphore::new(limit)),
            streams: Arc::new(Semaphore::new(limit / 2)),
            max_streams: limit / 2,
            idle: Mutex::default(),
        })
    }

    /// Waits for a slot for a new connection, and closes another connection if none is free.
    pub async fn admit(self: &Arc<Self>) -> Arc<Connection> {
        let slot = loop {
            if self.slots.available_permits() == 0
                && let Some((_, close)) = self.idle().queue.pop_first()
            {
                close.notify_one();
            }
            if let Ok(Ok(slot)) = timeout(RETRY_INTERVAL, Arc::clone(&self.slots).acquire_owned()).await {
                break slot;
            }
        };
        let connection = Connection {
            all: Arc::clone(self),
            close: Arc::default(),
            ticket: Mutex::default(),
            _slot: slot,
        };
        connection.set_idle(true);
        Arc::new(connection)
    }

    fn idle(&self) -> MutexGuard<'_, Idle> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The slot of one connection.
#[derive(Debug)]
pub struct Connection {
    all: Arc<Connections>,
    close: Arc<Notify>,
    ticket: Mutex<Option<u64>>,
    _slot: OwnedSemaphorePermit,
}

impl Connection {
    /// Notifying this closes the connection.
    pub fn close_signal(&self) -> Arc<Notify> {
        Arc::clone(&self.close)
    }

    /// Protects the connection from being replaced while Marathon works on its request.
    pub fn busy(self: &Arc<Self>) -> Busy {
        self.set_idle(false);
        Busy {
            connection: Arc::clone(self),
            stream: None,
        }
    }

    fn set_idle(&self, is_idle: bool) {
        let mut idle = self.all.idle();
        let mut ticket = self.ticket.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(ticket) = ticket.take() {
            idle.queue.remove(&ticket);
        }
        if is_idle {
            idle.last_ticket += 1;
            let new = *ticket.insert(idle.last_ticket);
            idle.queue.insert(new, self.close_signal());
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.set_idle(false);
    }
}

/// The connection is not replaced while this exists.
#[derive(Debug)]
pub struct Busy {
    connection: Arc<Connection>,
    stream: Option<OwnedSemaphorePermit>,
}

impl Busy {
    /// Counts the connection as an event stream from now on.
    pub fn begin_stream(&mut self) -> Result<(), ApiError> {
        let all = &self.connection.all;
        let permit = Arc::clone(&all.streams).try_acquire_owned().map_err(|_| {
            let message = format!("at most {} event streams can be open at a time", all.max_streams);
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message)
        })?;
        self.stream = Some(permit);
        Ok(())
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.connection.set_idle(true);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn must_close(connection: &Connection) -> bool {
        connection.close_signal().notified().now_or_never().is_some()
    }

    #[test]
    fn descriptors_are_left_for_marathon_itself() {
        for (descriptors, limit) in [(64, 16), (1024, 256), (4096, 1792), (usize::MAX, 4096)] {
            assert_eq!(limit_for(descriptors), limit, "{descriptors}");
        }
    }

    #[tokio::test]
    async fn a_new_connection_replaces_the_one_that_has_been_idle_longest() {
        let all = Connections::new(3);
        let (working, used, unused) = (all.admit().await, all.admit().await, all.admit().await);
        let _busy = working.busy();
        drop(used.busy());
        let mut new = Box::pin(all.admit());
        assert!((&mut new).now_or_never().is_none());
        let closed = [&working, &used, &unused].map(|connection| must_close(connection));
        assert_eq!(closed, [false, false, true]);
        drop(unused);
        let new = new.await;
        drop((new, used));
        assert!(all.idle().queue.is_empty());
    }

    #[tokio::test]
    async fn event_streams_take_at_most_half_of_the_slots() {
        let all = Connections::new(3);
        let (mut first, mut second) = (all.admit().await.busy(), all.admit().await.busy());
        first.begin_stream().unwrap();
        let error = second.begin_stream().unwrap_err();
        assert!(error.body.to_string().contains("at most 1 event streams"));
        drop(first);
        second.begin_stream().unwrap();
    }
}
