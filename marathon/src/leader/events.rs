//! The event bus behind `/v2/events`.

use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::{Stream, StreamExt as _, stream};
use mesoscloud_marathon_api::time::Timestamp;
use serde::Serialize;
use serde_json::json;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, Interval, interval_at};

/// How many bytes of events can wait for a client. One that reads too slowly is disconnected, so that it notices that it
/// misses some, and takes no memory from others.
const MAX_WAITING: usize = 16 << 20;

/// What a client receives every `HEARTBEAT_INTERVAL`.
const HEARTBEAT: &str = "\r\n";
/// A standby waits just as long for the next byte by default (`leader_proxy_read_timeout`), so that a stream through it
/// needs the heartbeat.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Passes events on to all clients of `/v2/events`, as the text that they read.
#[derive(Debug, Clone, Default)]
pub struct EventBus(Arc<Mutex<Vec<Subscription>>>);

/// The events on their way to one client. All clients share their text.
#[derive(Debug)]
struct Subscription {
    events: mpsc::UnboundedSender<Arc<str>>,
    /// The types of events that the client wants; all if it names none.
    types: Vec<String>,
    waiting: Arc<AtomicUsize>,
    address: IpAddr,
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
    /// Publishes an event; `fields` is an object.
    pub fn publish(&self, kind: &str, fields: impl Serialize) {
        let timestamp = Timestamp::now();
        let mut subscriptions = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if subscriptions.is_empty() {
            return;
        }
        let event = Event {
            event_type: kind,
            timestamp,
            fields,
        };
        let event = serde_json::to_string(&event).unwrap_or_default();
        let text: Arc<str> = format!("event: {kind}\r\ndata: {event}\r\n\r\n").into();
        subscriptions.retain(|client| {
            if !client.types.is_empty() && !client.types.iter().any(|wanted| wanted == kind) {
                return !client.events.is_closed();
            }
            let waiting = client.waiting.fetch_add(text.len(), Ordering::Relaxed) + text.len();
            if waiting > MAX_WAITING {
                tracing::info!("Disconnecting {}, which reads events too slowly", client.address);
                return false;
            }
            client.events.send(Arc::clone(&text)).is_ok()
        });
    }

    /// What a client at this address reads until `stopped` turns true: events of these types, or all if it names none, and
    /// a heartbeat between them. The first event is that the client is attached.
    pub fn stream_to(
        &self,
        address: IpAddr,
        types: Vec<String>,
        mut stopped: watch::Receiver<bool>,
    ) -> impl Stream<Item = String> + use<> {
        let (sender, events) = mpsc::unbounded_channel();
        let waiting = Arc::new(AtomicUsize::new(0));
        let subscription = Subscription {
            events: sender,
            types,
            waiting: Arc::clone(&waiting),
            address,
        };
        let mut subscriptions = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        subscriptions.push(subscription);
        drop(subscriptions);
        let client = Client {
            events,
            waiting,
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
}

struct Client {
    events: mpsc::UnboundedReceiver<Arc<str>>,
    waiting: Arc<AtomicUsize>,
    heartbeat: Interval,
    bus: EventBus,
    address: IpAddr,
}

impl Client {
    /// What comes next; nothing if the client was too slow.
    async fn next(&mut self) -> Option<String> {
        tokio::select! {
            event = self.events.recv() => {
                let event = event?;
                self.waiting.fetch_sub(event.len(), Ordering::Relaxed);
                Some(event.as_ref().to_owned())
            }
            _ = self.heartbeat.tick() => Some(HEARTBEAT.to_owned()),
        }
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.events.close();
        let about = json!({"remoteAddress": self.address});
        self.bus.publish("event_stream_detached", about);
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[tokio::test]
    async fn a_client_that_does_not_read_is_disconnected_alone() {
        let (bus, (_stop, stopped)) = (EventBus::default(), watch::channel(false));
        let connect = || Box::pin(bus.stream_to(Ipv4Addr::LOCALHOST.into(), Vec::new(), stopped.clone()));
        let (mut slow, mut quick) = (connect(), connect());
        assert!(quick.next().await.unwrap().contains("event_stream_attached"));
        let text = "x".repeat(1 << 20);
        for _ in 0..20 {
            bus.publish("big", json!({"text": text}));
            assert!(quick.next().await.unwrap().starts_with("event: big\r\n"));
        }
        // It gets what has waited for it, and then the end.
        let mut received = 0;
        while slow.next().await.is_some() {
            received += 1;
        }
        assert!((10..20).contains(&received), "{received}");
    }

    #[tokio::test]
    async fn a_client_receives_the_types_of_events_that_it_asks_for() {
        let (bus, (_stop, stopped)) = (EventBus::default(), watch::channel(false));
        let types = vec!["a".to_owned(), "c".to_owned()];
        let mut client = Box::pin(bus.stream_to(Ipv4Addr::LOCALHOST.into(), types, stopped));
        for kind in ["a", "b", "c"] {
            bus.publish(kind, json!({}));
        }
        assert!(client.next().await.unwrap().starts_with("event: a\r\n"));
        assert!(client.next().await.unwrap().starts_with("event: c\r\n"));
        // It is forgotten when it leaves, although no event of these types follows.
        drop(client);
        assert!(bus.0.lock().unwrap().is_empty());
    }
}
