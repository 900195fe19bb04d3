//! The event bus behind `/v2/events`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Bytes;
use futures::{Stream, StreamExt as _, stream};
use mesoscloud_marathon_api::time::Timestamp;
use serde::Serialize;
use serde_json::json;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, Interval, interval_at};

/// How many bytes of events can wait for all clients together. A client that falls further behind is disconnected, so that it notices
/// that it misses some.
const MAX_WAITING_BYTES: usize = 32 << 20;

/// What a client receives every `HEARTBEAT_INTERVAL`.
const HEARTBEAT: Bytes = Bytes::from_static(b"\r\n");
/// A standby waits only ten seconds for the next byte by default (`leader_proxy_read_timeout`), so a stream through it needs the
/// heartbeat.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Passes events on to all clients of `/v2/events`, as the text that they read.
#[derive(Debug, Clone, Default)]
pub struct EventBus(Arc<Mutex<Log>>);

/// The events that a client has yet to read. Each is kept once, so the memory does not grow with the number of clients.
#[derive(Debug, Default)]
struct Log {
    /// Their types and texts, the oldest first.
    events: VecDeque<(&'static str, Bytes)>,
    /// The sequence number of the oldest.
    first: usize,
    bytes: usize,
    subscriptions: BTreeMap<u64, Subscription>,
    last_id: u64,
}

#[derive(Debug)]
struct Subscription {
    /// The types of events that the client wants; all if it names none.
    types: BTreeSet<String>,
    /// The sequence number of the next event that it wants, or that of the next one to be published.
    next: usize,
    wake_up: Arc<Notify>,
    address: IpAddr,
}

impl Subscription {
    fn wants(&self, kind: &str) -> bool {
        self.types.is_empty() || self.types.contains(kind)
    }
}

impl Log {
    fn end(&self) -> usize {
        self.first + self.events.len()
    }

    fn push(&mut self, kind: &'static str, text: Bytes) {
        let number = self.end();
        self.bytes += text.len();
        self.events.push_back((kind, text));
        let mut oldest_wanted = number;
        for subscription in self.subscriptions.values_mut() {
            if subscription.wants(kind) {
                subscription.wake_up.notify_one();
            } else if subscription.next == number {
                subscription.next += 1;
            }
            oldest_wanted = oldest_wanted.min(subscription.next);
        }
        // The new event stays, however large it is.
        while self.first < oldest_wanted || self.first < number && self.bytes > MAX_WAITING_BYTES {
            self.bytes -= self.events.pop_front().map_or(0, |(_, text)| text.len());
            self.first += 1;
        }
        self.subscriptions.retain(|_, subscription| {
            let is_behind = subscription.next < self.first;
            if is_behind {
                tracing::info!(
                    "disconnecting {}, which reads events too slowly",
                    subscription.address
                );
            }
            !is_behind
        });
    }

    /// The next event of a subscription, if there is one yet.
    fn read(&mut self, id: u64) -> Option<Bytes> {
        let subscription = self.subscriptions.get_mut(&id)?;
        let mut unread = self.events.range(subscription.next - self.first..);
        let (_, text) = unread.next()?;
        subscription.next += 1 + unread.take_while(|(kind, _)| !subscription.wants(kind)).count();
        Some(text.clone())
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Event<'a, T> {
    event_type: &'a str,
    timestamp: Timestamp,
    #[serde(flatten)]
    fields: T,
}

impl EventBus {
    /// Publishes an event; `fields` is an object. It is only serialized if a client wants it.
    pub fn publish(&self, kind: &'static str, fields: impl Serialize) {
        let mut log = self.log();
        if !log.subscriptions.values().any(|client| client.wants(kind)) {
            return;
        }
        let event = Event {
            event_type: kind,
            timestamp: Timestamp::now(),
            fields,
        };
        let mut text = format!("event: {kind}\r\ndata: ").into_bytes();
        if let Err(error) = serde_json::to_writer(&mut text, &event) {
            tracing::error!("cannot serialize the event {kind}: {error}");
            return;
        }
        text.extend_from_slice(b"\r\n\r\n");
        text.shrink_to_fit();
        log.push(kind, text.into());
    }

    /// What a client at this address reads until `stopped` turns true: events of these types, or all if it names none, and
    /// a heartbeat between them. The first event is that the client is attached.
    pub fn stream_to(
        &self,
        address: IpAddr,
        types: BTreeSet<String>,
        mut stopped: watch::Receiver<bool>,
    ) -> impl Stream<Item = Bytes> + use<> {
        let (mut log, wake_up) = (self.log(), Arc::new(Notify::new()));
        log.last_id += 1;
        let id = log.last_id;
        let subscription = Subscription {
            types,
            next: log.end(),
            wake_up: Arc::clone(&wake_up),
            address,
        };
        log.subscriptions.insert(id, subscription);
        drop(log);
        let client = Client {
            id,
            wake_up,
            // Events do not put it off.
            heartbeat: interval_at(Instant::now() + HEARTBEAT_INTERVAL, HEARTBEAT_INTERVAL),
            bus: self.clone(),
            address,
        };
        self.publish("event_stream_attached", json!({"remoteAddress": address}));
        let end = async move { drop(stopped.wait_for(|stopped| *stopped).await) };
        stream::unfold(client, |mut client| async move {
            Some((client.next().await?, client))
        })
        .take_until(end)
    }

    fn log(&self) -> MutexGuard<'_, Log> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Client {
    id: u64,
    wake_up: Arc<Notify>,
    heartbeat: Interval,
    bus: EventBus,
    address: IpAddr,
}

impl Client {
    /// What comes next; nothing if the client was too slow.
    async fn next(&mut self) -> Option<Bytes> {
        loop {
            if let Some(event) = self.bus.log().read(self.id) {
                return Some(event);
            }
            if !self.bus.log().subscriptions.contains_key(&self.id) {
                return None;
            }
            tokio::select! {
                () = self.wake_up.notified() => {}
                _ = self.heartbeat.tick() => return Some(HEARTBEAT),
            }
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.bus.log().subscriptions.remove(&self.id);
        let about = json!({"remoteAddress": self.address});
        self.bus.publish("event_stream_detached", about);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    fn subscribe(
        bus: &EventBus,
        stop: &watch::Sender<bool>,
        types: &[&str],
    ) -> impl Stream<Item = Bytes> + Unpin + use<> {
        let types = types.iter().map(|kind| (*kind).to_owned()).collect();
        Box::pin(bus.stream_to(Ipv4Addr::LOCALHOST.into(), types, stop.subscribe()))
    }

    #[tokio::test]
    async fn only_a_client_that_misses_an_event_is_disconnected() {
        let (bus, stop) = (EventBus::default(), watch::Sender::new(false));
        let [mut slow, mut quick, mut other] =
            ["big", "big", "other"].map(|kind| subscribe(&bus, &stop, &[kind]));
        // Each one alone is over the limit.
        let text = Bytes::from(vec![0; MAX_WAITING_BYTES + 1]);
        for _ in 0..3 {
            bus.log().push("big", text.clone());
            assert_eq!(quick.next().await.unwrap().len(), text.len());
            assert_eq!(bus.log().events.len(), 1);
        }
        assert!(slow.next().await.is_none());
        bus.publish("other", json!({}));
        assert!(other.next().await.unwrap().starts_with(b"event: other\r\n"));
    }

    #[tokio::test]
    async fn clients_share_the_events_of_the_types_that_they_ask_for() {
        let (bus, stop) = (EventBus::default(), watch::Sender::new(false));
        let (mut all, mut some) = (subscribe(&bus, &stop, &[]), subscribe(&bus, &stop, &["a", "c"]));
        for kind in ["a", "b", "c", "d"] {
            bus.publish(kind, json!({}));
        }
        let all: Vec<Bytes> = (&mut all).skip(2).take(4).collect().await;
        let received: Vec<Bytes> = (&mut some).take(2).collect().await;
        assert!(received[0].starts_with(b"event: a\r\ndata: {") && received[1].starts_with(b"event: c\r\n"));
        assert_eq!(
            [received[0].as_ptr(), received[1].as_ptr()],
            [all[0].as_ptr(), all[2].as_ptr()]
        );
        // It is forgotten when it leaves, although no event of its types follows.
        drop(some);
        assert_eq!(bus.log().subscriptions.len(), 1);
    }
}
