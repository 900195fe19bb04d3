//! The connection of a leading Marathon to the leading Mesos master, by the scheduler API v1: `POST /api/v1/scheduler` with JSON.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use hyper::{Request, Response, StatusCode};
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, interval_at, sleep, timeout, timeout_at};
use zookeeper_client as zk;

use super::http::{HttpClient, http_client};
use super::leadership::Leader;
use crate::engine::State;
use crate::storage::zookeeper::{self, Ensemble};

/// After a failure, Marathon waits for a random part of this before it subscribes again. The time doubles with each attempt, up to the
/// longest.
const BACKOFF: Duration = Duration::from_millis(500);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// The time until an answer begins.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A master that is silent for five heartbeats is lost.
const PATIENCE: Duration = Duration::from_secs(75);
/// When the master is asked for the state of all tasks. A new one may not know all agents yet.
const RECONCILE_DELAY: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);
/// By this header, calls name the subscription to which they belong.
const STREAM_ID: &str = "mesos-stream-id";

/// A master's node in ZooKeeper and its `ip:port`. A master that was restarted has another node.
type Master = (String, String);

/// Where to find the leading master.
#[derive(Clone)]
pub enum Masters {
    /// They elect it in ZooKeeper.
    Elected(Ensemble),
    /// There is only one, at this `host:port`.
    Single(String),
}

impl Masters {
    /// Reads `zk://host:port,…/path`, or the address of a master.
    pub fn parse(url: &str) -> Result<Self, String> {
        if url.starts_with("zk://") {
            return Ensemble::parse(url).map(Self::Elected);
        }
        let address = url.trim_start_matches("http://").trim_end_matches('/');
        match address.split_once(':') {
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => {
                Ok(Self::Single(address.to_owned()))
            }
            _ => Err("it must have the form zk://host:port,…/path or host:port".to_owned()),
        }
    }
}

/// Keeps the framework subscribed to the leading master.
pub async fn run(leader: Arc<Leader>, masters: Masters, calls: mpsc::UnboundedReceiver<String>) {
    let (sender, mut detected) = watch::channel(None);
    match masters {
        Masters::Single(address) => drop(sender.send_replace(Some((String::new(), address)))),
        Masters::Elected(masters) => {
            let timeout = leader.settings.zk_session_timeout;
            leader.spawn_while_leading(async move {
                loop {
                    let client = masters.connect(timeout).await;
                    let Err(error) = detect(&client, &masters, &sender).await;
                    tracing::warn!("cannot find the leading master: {error}");
                    // ZooKeeper may refuse each attempt at once.
                    sleep(BACKOFF).await;
                }
            });
        }
    }
    let http = http_client(TIMEOUT, 1);
    let mut driver = Driver { leader, calls, http };
    loop {
        let master = detected.borrow_and_update().clone();
        tokio::select! {
            _ = detected.changed() => {}
            () = driver.follow(master.as_ref()) => {}
        }
    }
}

/// Publishes the leading master until the session ends.
async fn detect(
    client: &zk::Client,
    masters: &Ensemble,
    detected: &watch::Sender<Option<Master>>,
) -> Result<Infallible, zk::Error> {
    let path = &masters.path;
    let mode = zk::CreateMode::Persistent.with_acls(masters.acl());
    client.mkdir(path, &mode).await?;
    loop {
        let (nodes, watcher) = client.list_and_watch_children(path).await?;
        let changed = zookeeper::watch(watcher);
        // Every node with a number after its last `_` is a candidate (src/zookeeper/group.cpp @ 0.28.1:743–764).
        let number = |node: &String| node.rsplit('_').next()?.parse::<u64>().ok();
        let candidates = nodes.into_iter().filter(|node| number(node).is_some());
        let master = match candidates.min_by_key(number) {
            Some(node) => match client.get_data(&format!("{path}/{node}")).await {
                Ok((data, _)) => Some((node, read_address(&data))),
                Err(zk::Error::NoNode) => continue,
                Err(error) => return Err(error),
            },
            None => None,
        };
        detected.send_if_modified(|known| {
            let is_new = *known != master;
            *known = master;
            is_new
        });
        let _ = changed.await;
    }
}

fn read_address(info: &[u8]) -> String {
    let info: Value = serde_json::from_slice(info).unwrap_or_default();
    let address = &info["address"];
    format!(
        "{}:{}",
        address["ip"].as_str().unwrap_or_default(),
        address["port"]
    )
}

struct Driver {
    leader: Arc<Leader>,
    calls: mpsc::UnboundedReceiver<String>,
    http: HttpClient,
}

impl Driver {
    /// Stays subscribed to one master for ever.
    async fn follow(&mut self, master: Option<&Master>) {
        self.leader.handle(State::lose_master).await;
        let Some((_, address)) = master else {
            tracing::warn!("no Mesos master leads");
            return std::future::pending().await;
        };
        let mut backoff = BACKOFF;
        loop {
            let begun = Instant::now();
            // A new subscription ends that of the next leader.
            if !self.leader.stored().await {
                return std::future::pending().await;
            }
            let Err(reason) = self.subscribe(address).await;
            self.leader.handle(State::lose_master).await;
            tracing::warn!("lost the Mesos master {address}: {reason}");
            if begun.elapsed() > MAX_BACKOFF {
                backoff = BACKOFF;
            }
            // A random part, so that not all frameworks come back at the same time.
            sleep(backoff.mul_f64(rand::random())).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
    }

    /// Subscribes, and passes on calls and events until the connection ends. Returns why it did.
    async fn subscribe(&mut self, address: &str) -> Result<Infallible, String> {
        let call = self.subscribe_call().await.to_string();
        let response = self.post(address, None, &call).await?;
        if response.status() != StatusCode::OK {
            return Err(describe(response).await);
        }
        self.leader.master.send_replace(Some(address.to_owned()));
        tracing::info!("subscribed to the Mesos master {address}");
        let stream = response.headers().get(STREAM_ID).cloned();
        let mut body = response.into_body();
        let mut received = Vec::new();
        let mut deadline = Instant::now() + PATIENCE;
        let mut reconciliation = interval_at(Instant::now() + RECONCILE_DELAY, RECONCILE_INTERVAL);
        // These were meant for the subscription before.
        while self.calls.try_recv().is_ok() {}
        loop {
            tokio::select! {
                frame = timeout_at(deadline, body.frame()) => {
                    let frame = frame.map_err(|_| "no heartbeat")?.ok_or("the connection was closed")?;
                    let frame = frame.map_err(|error| error.to_string())?;
                    received.extend(frame.into_data().unwrap_or_default());
                    let events = take_events(&mut received)?;
                    let handle = |state: &mut State| {
                        for event in &events {
                            state.handle_event(event);
                        }
                        // So that no client sees a task running before its deployment is complete.
                        state.settle();
                    };
                    self.leader.handle(handle).await;
                    deadline = Instant::now() + PATIENCE;
                }
                Some(call) = self.calls.recv() => self.call(address, stream.as_ref(), &call).await?,
                _ = reconciliation.tick() => self.leader.handle(State::reconcile).await,
            }
        }
    }

    /// The call that registers the framework. It has no capabilities: so a task on an agent that is gone is `TASK_LOST`.
    async fn subscribe_call(&self) -> Value {
        let settings = &self.leader.settings;
        let framework = self.leader.state.lock().await.framework.clone();
        json!({"type": "SUBSCRIBE", "subscribe": {"framework_info": {
            "id": framework.map(|id| json!({"value": id})),
            "name": settings.framework_name,
            "user": settings.mesos_user,
            "hostname": settings.hostname,
            "webui_url": settings.webui_url(),
            "failover_timeout": settings.failover_timeout,
            "checkpoint": true,
            "principal": settings.mesos_principal,
        }}})
    }

    /// Makes a call. If the master has not answered, it may still get the call later. A new subscription prevents that, because the
    /// master refuses calls that belong to an earlier one.
    async fn call(&self, address: &str, stream: Option<&HeaderValue>, call: &str) -> Result<(), String> {
        let response = self.post(address, stream, call).await?;
        if response.status() != StatusCode::ACCEPTED {
            let call: Value = serde_json::from_str(call).unwrap_or_default();
            let answer = describe(response).await;
            tracing::warn!("the Mesos master refuses the call {}: {answer}", call["type"]);
        }
        Ok(())
    }

    async fn post(
        &self,
        address: &str,
        stream: Option<&HeaderValue>,
        call: &str,
    ) -> Result<Response<Incoming>, String> {
        let settings = &self.leader.settings;
        let framework = self.leader.state.lock().await.framework.clone();
        let call = add_framework(call, framework.as_deref());
        let mut request = Request::post(format!("http://{address}/api/v1/scheduler"))
            .header(CONTENT_TYPE, "application/json");
        if let Some(stream) = stream {
            request = request.header(STREAM_ID, stream);
        }
        if let (Some(principal), Some(secret)) = (&settings.mesos_principal, settings.mesos_secret()?) {
            let credentials = STANDARD.encode(format!("{principal}:{secret}"));
            request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
        }
        let request = request.body(Body::from(call));
        let request = request.map_err(|error| error.to_string())?;
        let answer = timeout(TIMEOUT, self.http.request(request)).await;
        answer
            .map_err(|_| format!("no answer within {TIMEOUT:?}"))?
            .map_err(|error| error.to_string())
    }
}

/// Adds the framework's id to a call, which is the text of a JSON object.
fn add_framework(call: &str, id: Option<&str>) -> String {
    match (id, call.strip_prefix('{')) {
        (Some(id), Some(rest)) => format!("{{\"framework_id\":{},{rest}", json!({"value": id})),
        _ => call.to_owned(),
    }
}

async fn describe(response: Response<Incoming>) -> String {
    let status = response.status();
    let body = timeout(TIMEOUT, response.into_body().collect()).await;
    let body = body
        .ok()
        .and_then(Result::ok)
        .map(http_body_util::Collected::to_bytes);
    format!("{status} {}", String::from_utf8_lossy(&body.unwrap_or_default()))
}

/// Takes the events that are complete out of what was received. Before each stands its length, which is JSON as well.
fn take_events(received: &mut Vec<u8>) -> Result<Vec<Value>, String> {
    let mut values = serde_json::Deserializer::from_slice(received).into_iter::<Value>();
    let mut events = Vec::new();
    let mut end = 0;
    while let Some(value) = values.next() {
        match value {
            Ok(value) => events.push(value),
            Err(error) if error.is_eof() => break,
            Err(error) => return Err(error.to_string()),
        }
        end = values.byte_offset();
    }
    received.drain(..end);
    events.retain(Value::is_object);
    Ok(events)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_names_its_framework() {
        let call = json!({"type": "REVIVE"}).to_string();
        for (id, expected) in [
            (None, json!({"type": "REVIVE"})),
            (
                Some("a\"b"),
                json!({"framework_id": {"value": "a\"b"}, "type": "REVIVE"}),
            ),
        ] {
            let sent: Value = serde_json::from_str(&add_framework(&call, id)).unwrap();
            assert_eq!(sent, expected);
        }
    }

    #[test]
    fn events_are_found_however_they_are_cut() {
        let bytes = b"7\n{\"a\":1}12\n{\"b\":\"}{ \"}";
        for size in 1..=bytes.len() {
            let (mut received, mut events) = (Vec::new(), Vec::new());
            for chunk in bytes.chunks(size) {
                received.extend_from_slice(chunk);
                events.extend(take_events(&mut received).unwrap());
            }
            assert_eq!(events, [json!({"a": 1}), json!({"b": "}{ "})], "{size}");
        }
        assert!(take_events(&mut b"<html>".to_vec()).is_err());
    }
}
