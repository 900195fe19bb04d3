//! A simulated Mesos master. Like the real one, it allocates once a second, and after each `SUBSCRIBE` and `REVIVE`. Every task runs and is
//! healthy at once. A task with the command `sleep SECONDS` finishes after that time, and the others run until they are killed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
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
use tokio::sync::{mpsc, watch};
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::UnboundedReceiverStream;

use crate::allocator::{ALLOCATION_INTERVAL, Allocation, Allocator, Resources};

pub const RACKS: usize = 5;
const DEFAULT_REFUSE_SECONDS: f64 = 5.0;
/// Only a status with a `uuid` is acknowledged.
const UUID: Option<&str> = Some("AAAAAAAAAAAAAAAAAAAAAA==");
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Default)]
struct Cluster {
    allocator: Allocator,
    /// The offers to which Marathon has not responded, by id.
    offers: HashMap<String, Allocation>,
    has_offers: watch::Sender<bool>,
    offers_made: u32,
    tasks: BTreeMap<String, Allocation>,
    /// The tasks that Marathon has acknowledged as running.
    running: BTreeSet<String>,
    events: Option<mpsc::UnboundedSender<String>>,
    /// For the timers of tasks.
    this: Weak<Mutex<Self>>,
}

pub struct Master {
    pub address: String,
    cluster: Arc<Mutex<Cluster>>,
}

impl Master {
    pub async fn start(agents: Vec<Resources>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let cluster = Arc::new_cyclic(|this| {
            Mutex::new(Cluster {
                this: this.clone(),
                ..Cluster::default()
            })
        });
        cluster.lock().unwrap().allocator.set_agents(agents);
        let router = Router::new()
            .route("/api/v1/scheduler", post(handle_call))
            .layer(DefaultBodyLimit::disable())
            .with_state(Arc::clone(&cluster));
        tokio::spawn(async move { axum::serve(listener, router).await });
        tokio::spawn(allocate(Arc::downgrade(&cluster)));
        Self { address, cluster }
    }

    /// How many tasks Marathon has acknowledged as running.
    pub fn running_tasks(&self) -> usize {
        self.cluster.lock().unwrap().running.len()
    }

    /// One of these tasks, whose id begins with `prefix`.
    pub fn running_task(&self, prefix: &str) -> Option<String> {
        let cluster = self.cluster.lock().unwrap();
        cluster.running.iter().find(|id| id.starts_with(prefix)).cloned()
    }

    pub fn offers_made(&self) -> u32 {
        self.cluster.lock().unwrap().offers_made
    }

    /// Whether Marathon has a role that it has not suppressed.
    pub fn wants_offers(&self) -> bool {
        self.cluster.lock().unwrap().allocator.has_active_role()
    }

    /// Skips the time until all filters have expired: offers the agents with these resources, and waits for Marathon's response. No task
    /// may be running.
    pub async fn offer_again(&self, agents: Vec<Resources>) {
        loop {
            self.wait_for_responses().await;
            let mut cluster = self.cluster.lock().unwrap();
            if cluster.offers.is_empty() {
                cluster.allocator.set_agents(agents);
                cluster.allocator.expire_filters();
                cluster.allocate();
                assert!(!cluster.offers.is_empty(), "Marathon has suppressed all roles");
                break;
            }
        }
        self.wait_for_responses().await;
    }

    async fn wait_for_responses(&self) {
        let mut has_offers = self.cluster.lock().unwrap().has_offers.subscribe();
        let responded = tokio::time::timeout(RESPONSE_TIMEOUT, has_offers.wait_for(|has_offers| !has_offers));
        assert!(responded.await.is_ok(), "Marathon does not respond to its offers");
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
        "SUBSCRIBE" => return cluster.subscribe(&call["subscribe"]),
        "SUPPRESS" => cluster.allocator.suppress(&strings(&call["suppress"]["roles"])),
        "REVIVE" => {
            cluster.allocator.revive(&strings(&call["revive"]["roles"]));
            cluster.allocate();
        }
        "ACCEPT" => cluster.use_offers(&call["accept"]),
        "DECLINE" => cluster.use_offers(&call["decline"]),
        "KILL" => cluster.end_task(task_id(&call["kill"]), "TASK_KILLED"),
        "ACKNOWLEDGE" => {
            let id = task_id(&call["acknowledge"]);
            if cluster.tasks.contains_key(id) {
                cluster.running.insert(id.to_owned());
            }
        }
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

    fn subscribe(&mut self, call: &Value) -> Response {
        let (events, received) = mpsc::unbounded_channel();
        self.events = Some(events);
        for (_, offer) in self.offers.drain() {
            self.allocator.recover(&offer, Duration::ZERO);
        }
        let roles = strings(&call["framework_info"]["roles"]);
        self.allocator
            .subscribe(if roles.is_empty() { &["*"] } else { &roles });
        if let suppressed @ [_, ..] = strings(&call["suppressed_roles"]).as_slice() {
            self.allocator.suppress(suppressed);
        }
        self.send(&json!({"type": "SUBSCRIBED", "subscribed": {"framework_id": {"value": "framework"}}}));
        // Agents repeat a status until it is acknowledged.
        for id in self.tasks.keys().filter(|id| !self.running.contains(*id)) {
            self.send_status(id, "TASK_RUNNING", UUID);
        }
        self.allocate();
        let events = UnboundedReceiverStream::new(received).map(Ok::<_, Infallible>);
        Body::from_stream(events).into_response()
    }

    fn allocate(&mut self) {
        let mut offers = Vec::new();
        let mut allocations = self.allocator.allocate();
        // In this order the racks fill evenly, so that apps which are spread over them always fit.
        allocations.sort_by_key(|allocation| allocation.agent);
        for allocation in allocations {
            self.offers_made += 1;
            let id = self.offers_made.to_string();
            offers.push(offer(&id, &allocation));
            self.offers.insert(id, allocation);
        }
        self.has_offers.send_replace(!self.offers.is_empty());
        if offers.is_empty() {
            self.send(&json!({"type": "HEARTBEAT"}));
        } else {
            self.send(&json!({"type": "OFFERS", "offers": {"offers": offers}}));
        }
    }

    /// Handles an `ACCEPT` of one offer, or a `DECLINE`, which has no operations.
    fn use_offers(&mut self, call: &Value) {
        let refuse_seconds = call["filters"]["refuse_seconds"].as_f64();
        let refusal = Duration::from_secs_f64(refuse_seconds.unwrap_or(DEFAULT_REFUSE_SECONDS));
        for id in list(&call["offer_ids"]) {
            let mut offer = self.offers.remove(id["value"].as_str().unwrap());
            for task in
                list(&call["operations"]).flat_map(|operation| list(&operation["launch"]["task_infos"]))
            {
                match &mut offer {
                    Some(offer) => self.launch(task, offer),
                    None => self.send_status(task_id(task), "TASK_LOST", None),
                }
            }
            if let Some(rest) = offer {
                self.allocator.recover(&rest, refusal);
            }
        }
        self.has_offers.send_replace(!self.offers.is_empty());
    }

    fn launch(&mut self, task: &Value, offer: &mut Allocation) {
        let id = task_id(task).to_owned();
        let resources = Resources::from_scalars(["cpus", "mem"].map(|name| {
            let resources = list(&task["resources"]).filter(|resource| resource["name"] == name);
            resources
                .map(|resource| resource["scalar"]["value"].as_f64().unwrap())
                .sum()
        }));
        offer.resources -= resources;
        self.tasks.insert(
            id.clone(),
            Allocation {
                resources,
                ..offer.clone()
            },
        );
        self.send_status(&id, "TASK_RUNNING", UUID);
        if let Some(seconds) = task["command"]["value"].as_str().unwrap().strip_prefix("sleep ") {
            let (cluster, duration) = (self.this.clone(), Duration::from_secs(seconds.parse().unwrap()));
            tokio::spawn(async move {
                tokio::time::sleep(duration).await;
                if let Some(cluster) = cluster.upgrade() {
                    cluster.lock().unwrap().end_task(&id, "TASK_FINISHED");
                }
            });
        }
    }

    fn end_task(&mut self, id: &str, state: &str) {
        let Some(task) = self.tasks.get(id) else {
            return self.send_status(id, "TASK_LOST", None);
        };
        self.allocator.recover(task, Duration::ZERO);
        self.send_status(id, state, UUID);
        self.tasks.remove(id);
        self.running.remove(id);
    }

    /// A call without tasks asks about all.
    fn reconcile(&self, call: &Value) {
        let mut ids: Vec<&str> = list(&call["tasks"]).map(task_id).collect();
        if ids.is_empty() {
            ids.extend(self.tasks.keys().map(String::as_str));
        }
        for id in ids {
            let is_known = self.tasks.contains_key(id);
            self.send_status(id, if is_known { "TASK_RUNNING" } else { "TASK_LOST" }, None);
        }
    }

    fn send_status(&self, id: &str, state: &str, uuid: Option<&str>) {
        let mut status = json!({"task_id": {"value": id}, "state": state});
        if let Some(task) = self.tasks.get(id) {
            status["agent_id"] = json!({"value": task.agent.to_string()});
        }
        if state == "TASK_RUNNING" {
            status["healthy"] = json!(true);
        }
        if let Some(uuid) = uuid {
            status["uuid"] = json!(uuid);
        }
        self.send(&json!({"type": "UPDATE", "update": {"status": status}}));
    }
}

/// Disk space and ports are never scarce here, so every offer has the same.
fn offer(id: &str, allocation: &Allocation) -> Value {
    let (agent, info) = (allocation.agent, json!({"role": allocation.role}));
    let [cpus, mem] = allocation.resources.scalars();
    let amount = |name: &str, value: f64| json!({"name": name, "type": "SCALAR", "scalar": {"value": value}, "allocation_info": info});
    let ports = json!({
        "name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 32000}]}, "allocation_info": info,
    });
    json!({
        "id": {"value": id},
        "agent_id": {"value": agent.to_string()},
        "hostname": format!("agent-{agent}"),
        "allocation_info": info,
        "attributes": [{"name": "rack", "type": "TEXT", "text": {"value": format!("rack-{}", agent % RACKS)}}],
        "resources": [amount("cpus", cpus), amount("mem", mem), amount("disk", 100_000.0), ports],
    })
}

fn task_id(value: &Value) -> &str {
    value["task_id"]["value"].as_str().unwrap()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn strings(value: &Value) -> Vec<&str> {
    list(value).map(|item| item.as_str().unwrap()).collect()
}
