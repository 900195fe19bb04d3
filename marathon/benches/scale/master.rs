//! A simulated Mesos master. Every task runs and is healthy at once. Like the real one, it makes offers once a second, has at most one
//! offer out for an agent, and does not offer a declined agent again before Marathon revives.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::UnboundedReceiverStream;

const ALLOCATION_INTERVAL: Duration = Duration::from_secs(1);
/// How many tasks of one CPU an agent has room for.
pub const AGENT_CPUS: usize = 64;
pub const RACKS: usize = 5;

#[derive(Default)]
struct Cluster {
    /// The free CPUs of each agent. Its index is its id.
    agents: Vec<usize>,
    /// The agents that the next allocation offers, and those that Marathon has declined.
    available: BTreeSet<usize>,
    declined: BTreeSet<usize>,
    /// The agent of each task.
    tasks: BTreeMap<String, usize>,
    unacknowledged: usize,
    events: Option<mpsc::UnboundedSender<String>>,
    allocations: usize,
}

pub struct Master {
    pub port: u16,
    cluster: Arc<Mutex<Cluster>>,
}

impl Master {
    pub async fn start(agents: usize) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let cluster = Arc::new(Mutex::new(Cluster {
            agents: vec![AGENT_CPUS; agents],
            ..Cluster::default()
        }));
        let router = Router::new()
            .route("/api/v1/scheduler", post(handle_call))
            .layer(DefaultBodyLimit::disable())
            .with_state(Arc::clone(&cluster));
        tokio::spawn(async move { axum::serve(listener, router).await });
        tokio::spawn(allocate(Arc::downgrade(&cluster)));
        Self { port, cluster }
    }

    /// How many tasks Marathon has acknowledged as running.
    pub fn running_tasks(&self) -> usize {
        let cluster = self.cluster.lock().unwrap();
        cluster.tasks.len().saturating_sub(cluster.unacknowledged)
    }
}

async fn allocate(cluster: Weak<Mutex<Cluster>>) {
    while let Some(cluster) = cluster.upgrade() {
        cluster.lock().unwrap().allocate();
        tokio::time::sleep(ALLOCATION_INTERVAL).await;
    }
}

async fn handle_call(State(cluster): State<Arc<Mutex<Cluster>>>, Json(call): Json<Value>) -> Response {
    let mut cluster = cluster.lock().unwrap();
    match call["type"].as_str().unwrap() {
        "SUBSCRIBE" => return cluster.subscribe(),
        "REVIVE" => {
            let declined = std::mem::take(&mut cluster.declined);
            cluster.available.extend(declined);
        }
        "ACCEPT" => cluster.use_offers(&call["accept"]),
        "DECLINE" => cluster.use_offers(&call["decline"]),
        "ACKNOWLEDGE" => cluster.unacknowledged -= 1,
        "RECONCILE" => cluster.reconcile(&call["reconcile"]),
        other => panic!("Marathon has no reason for the call {other}"),
    }
    StatusCode::ACCEPTED.into_response()
}

impl Cluster {
    /// Sends an event as a record of RecordIO.
    fn send(&self, event: &Value) {
        let event = event.to_string();
        if let Some(events) = &self.events {
            let _ = events.send(format!("{}\n{event}", event.len()));
        }
    }

    fn subscribe(&mut self) -> Response {
        let (events, received) = mpsc::unbounded_channel();
        self.events = Some(events);
        self.available = (0..self.agents.len()).collect();
        self.declined.clear();
        self.send(&json!({"type": "SUBSCRIBED", "subscribed": {"framework_id": {"value": "framework"}}}));
        let events = UnboundedReceiverStream::new(received).map(Ok::<_, Infallible>);
        Body::from_stream(events).into_response()
    }

    fn allocate(&mut self) {
        self.allocations += 1;
        let agents = std::mem::take(&mut self.available).into_iter();
        let agents = agents.filter(|agent| self.agents[*agent] > 0);
        let offers: Vec<Value> = agents.map(|agent| self.offer(agent)).collect();
        if offers.is_empty() {
            self.send(&json!({"type": "HEARTBEAT"}));
        } else {
            self.send(&json!({"type": "OFFERS", "offers": {"offers": offers}}));
        }
    }

    fn offer(&self, agent: usize) -> Value {
        let amount =
            |name: &str, value: usize| json!({"name": name, "type": "SCALAR", "scalar": {"value": value}});
        let ports =
            json!({"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 32000}]}});
        let cpus = self.agents[agent];
        json!({
            "id": {"value": format!("{agent}/{}", self.allocations)},
            "agent_id": {"value": agent.to_string()},
            "hostname": format!("agent-{agent}"),
            "attributes": [{"name": "rack", "type": "TEXT", "text": {"value": format!("rack-{}", agent % RACKS)}}],
            "resources": [amount("cpus", cpus), amount("mem", cpus * 1024), amount("disk", 100_000), ports],
        })
    }

    /// Handles an `ACCEPT`, or a `DECLINE`, which is one without operations.
    fn use_offers(&mut self, call: &Value) {
        let is_declined = call["filters"]["refuse_seconds"].as_f64().unwrap_or(5.0) > 0.0;
        for offer in list(&call["offer_ids"]) {
            let (agent, _) = offer["value"].as_str().unwrap().split_once('/').unwrap();
            let agents = if is_declined {
                &mut self.declined
            } else {
                &mut self.available
            };
            agents.insert(agent.parse().unwrap());
        }
        for task in list(&call["operations"]).flat_map(|operation| list(&operation["launch"]["task_infos"])) {
            let id = task["task_id"]["value"].as_str().unwrap();
            let agent: usize = task["agent_id"]["value"].as_str().unwrap().parse().unwrap();
            self.agents[agent] = self.agents[agent].checked_sub(1).unwrap();
            self.tasks.insert(id.to_owned(), agent);
            self.unacknowledged += 1;
            self.send_status(id, Some("AAAAAAAAAAAAAAAAAAAAAA=="));
        }
    }

    /// A call without tasks asks about all.
    fn reconcile(&self, call: &Value) {
        let named = list(&call["tasks"]).map(|task| task["task_id"]["value"].as_str().unwrap());
        let mut ids: Vec<&str> = named.filter(|id| self.tasks.contains_key(*id)).collect();
        if list(&call["tasks"]).next().is_none() {
            ids.extend(self.tasks.keys().map(String::as_str));
        }
        for id in &ids {
            self.send_status(id, None);
        }
    }

    /// Only a status with a `uuid` is acknowledged.
    fn send_status(&self, task: &str, uuid: Option<&str>) {
        let mut status = json!({
            "task_id": {"value": task}, "agent_id": {"value": self.tasks[task].to_string()},
            "state": "TASK_RUNNING", "healthy": true,
        });
        if let Some(uuid) = uuid {
            status["uuid"] = json!(uuid);
        }
        self.send(&json!({"type": "UPDATE", "update": {"status": status}}));
    }
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
