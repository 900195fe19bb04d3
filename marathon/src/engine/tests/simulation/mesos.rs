//! The simulated Mesos: a master, its agents and their tasks. It speaks the JSON of the real one.

mod outside;

use std::collections::{BTreeMap, VecDeque};

use mesoscloud_marathon_api::id::app_of;
use mesoscloud_marathon_api::time::Timestamp;
use serde_json::{Value, json};

use super::allocator::{Allocation, Allocator};
use super::ledger::Ledger;
use super::process::Process;

/// Two in each of two racks.
pub(super) const AGENTS: usize = 4;
const AGENT_CPUS: f64 = 1000.0;

#[derive(Default)]
struct Agent {
    /// The number in its id.
    number: usize,
    /// Whether the present master knows it. Otherwise the master waits for it.
    is_registered: bool,
    /// Whether the master has given it up.
    is_lost: bool,
    /// The CPUs that other frameworks use.
    foreign_cpus: f64,
    tasks: BTreeMap<String, Process>,
}

impl Agent {
    fn free_cpus(&self) -> f64 {
        let alive = self.tasks.values().filter(|task| task.is_alive());
        AGENT_CPUS - self.foreign_cpus - alive.map(|task| task.cpus).sum::<f64>()
    }
}

pub(super) struct Mesos {
    /// What Marathon has not received yet.
    pub(super) events: VecDeque<Value>,
    framework: Option<String>,
    agents: Vec<Agent>,
    pub(super) allocator: Allocator,
    count: usize,
    /// How many tasks each app has launched.
    launches: BTreeMap<String, usize>,
    pub(super) ledger: Ledger,
}

fn id(value: &Value) -> &str {
    value["value"].as_str().unwrap()
}

fn number_of(about: &Value) -> usize {
    id(&about["agent_id"])[1..].parse().unwrap()
}

/// A status as the master makes it.
fn status(number: usize, task: &str, state: &str) -> Value {
    json!({"task_id": {"value": task}, "agent_id": {"value": format!("S{number}")}, "state": state, "source": "SOURCE_MASTER"})
}

impl Mesos {
    pub(super) fn new(seed: u64) -> Self {
        let agent = |number| Agent {
            number,
            is_registered: true,
            ..Agent::default()
        };
        Self {
            events: VecDeque::new(),
            framework: None,
            agents: (0..AGENTS).map(agent).collect(),
            allocator: Allocator::default(),
            count: 0,
            launches: BTreeMap::new(),
            ledger: Ledger::new(seed),
        }
    }

    fn number(&mut self) -> String {
        self.count += 1;
        self.count.to_string()
    }

    pub(super) fn subscribe(&mut self, framework: Option<&str>, roles: Vec<String>) {
        self.events.clear();
        self.allocator = Allocator::new(roles);
        if self.framework.is_none() || self.framework.as_deref() != framework {
            assert!(self.alive().is_empty(), "the framework was forgotten");
            self.framework = Some(self.number());
        }
        let subscribed = json!({"framework_id": {"value": self.framework}});
        self.events
            .push_back(json!({"type": "SUBSCRIBED", "subscribed": subscribed}));
        (0..AGENTS).for_each(|agent| self.send_updates(agent));
    }

    fn ids_on(&self, agent: usize) -> Vec<String> {
        self.agents[agent].tasks.keys().cloned().collect()
    }

    fn send(&mut self, status: Value) {
        self.events
            .push_back(json!({"type": "UPDATE", "update": {"status": status}}));
    }

    fn send_updates(&mut self, agent: usize) {
        for id in self.ids_on(agent) {
            self.send_update(agent, &id);
        }
    }

    fn send_update(&mut self, agent: usize, id: &str) {
        let about = &self.agents[agent];
        let first = about.tasks.get(id).and_then(|task| task.updates.front());
        if let Some(status) = first.filter(|_| about.is_registered).cloned() {
            self.send(status);
        }
    }

    fn change_task(&mut self, agent: usize, id: &str, state: &'static str, healthy: Option<bool>) {
        let mut update = status(self.agents[agent].number, id, state);
        (update["uuid"], update["source"], update["healthy"]) =
            (json!(self.number()), json!("SOURCE_EXECUTOR"), json!(healthy));
        let task = self.agents[agent].tasks.get_mut(id).unwrap();
        (task.state, task.healthy) = (state, healthy);
        task.updates.push_back(update);
        if task.updates.len() == 1 {
            self.send_update(agent, id);
        }
    }

    /// The present master gets to know an agent, also one that it had given up.
    pub(super) fn register(&mut self, agent: usize) {
        (self.agents[agent].is_registered, self.agents[agent].is_lost) = (true, false);
        self.send_updates(agent);
    }

    /// Handles a call. Returns the tasks that it was asked to launch.
    pub(super) fn handle(&mut self, call: &Value, now: Timestamp) -> Vec<String> {
        match call["type"].as_str().unwrap() {
            "ACCEPT" => return self.accept(&call["accept"], now),
            "DECLINE" => {
                for offer in call["decline"]["offer_ids"].as_array().unwrap() {
                    self.allocator
                        .decline(id(offer), &call["decline"]["filters"], now);
                }
            }
            "REVIVE" => {
                self.allocator.revive(&call["revive"]);
                self.offer(now);
            }
            "SUPPRESS" => self.allocator.suppress(&call["suppress"]),
            "KILL" => {
                let (number, id) = (number_of(&call["kill"]), id(&call["kill"]["task_id"]));
                let agent = number % AGENTS;
                let known = self.agents[agent].tasks.get(id).map(Process::is_alive);
                match known
                    .filter(|_| self.agents[agent].is_registered && self.agents[agent].number == number)
                {
                    Some(true) => self.change_task(agent, id, "TASK_KILLED", None),
                    Some(false) => {}
                    None => self.reconcile(number, id),
                }
            }
            "ACKNOWLEDGE" => self.acknowledge(&call["acknowledge"]),
            "RECONCILE" => {
                let asked = call["reconcile"]["tasks"].as_array().unwrap();
                for about in asked {
                    self.reconcile(number_of(about), id(&about["task_id"]));
                }
                for agent in (0..AGENTS).filter(|_| asked.is_empty()) {
                    for id in self.ids_on(agent) {
                        self.reconcile(self.agents[agent].number, &id);
                    }
                }
            }
            other => panic!("Mesos has no call {other}"),
        }
        Vec::new()
    }

    fn accept(&mut self, accept: &Value, now: Timestamp) -> Vec<String> {
        let offer = self.allocator.offers.remove(id(&accept["offer_ids"][0]));
        let offer = offer.filter(|offer| self.agents[offer.agent].is_registered);
        let mut launched = Vec::new();
        for operation in accept["operations"].as_array().unwrap() {
            match (operation["launch"]["task_infos"].as_array(), &offer) {
                (Some(infos), _) => {
                    launched.extend(infos.iter().map(|info| self.launch(offer.as_ref(), info, now)));
                }
                (None, Some(offer)) => self.ledger.apply(offer.agent, operation),
                (None, None) => {}
            }
        }
        launched
    }

    fn launch(&mut self, offer: Option<&Allocation>, info: &Value, now: Timestamp) -> String {
        let id = id(&info["task_id"]).to_owned();
        let Some(Allocation { agent, role, .. }) = offer else {
            self.send(status(number_of(info), &id, "TASK_LOST"));
            return id;
        };
        let task = Process::launch(info, role, now);
        *self.launches.entry(app_of(&id).unwrap()).or_default() += 1;
        self.ledger.written.extend(task.volumes.clone());
        // After a restore, the numbers of an instance's tasks can repeat.
        let before = self.agents[*agent].tasks.insert(id.clone(), task);
        assert!(
            before.is_none_or(|it| !it.is_alive() && !it.volumes.is_empty()),
            "{id} was launched twice"
        );
        id
    }

    fn acknowledge(&mut self, about: &Value) {
        let (agent, id) = (number_of(about) % AGENTS, id(&about["task_id"]));
        let tasks = &mut self.agents[agent].tasks;
        let is_next = |task: &&mut Process| {
            task.updates
                .front()
                .is_some_and(|next| next["uuid"] == about["uuid"])
        };
        if let Some(task) = tasks.get_mut(id).filter(is_next) {
            task.updates.pop_front();
            if task.updates.is_empty() && !task.is_alive() {
                tasks.remove(id);
            }
            self.send_update(agent, id);
        }
    }

    fn reconcile(&mut self, number: usize, id: &str) {
        let (about, mut status) = (&self.agents[number % AGENTS], status(number, id, "TASK_LOST"));
        match about.tasks.get(id) {
            _ if about.is_lost || about.number != number => {
                status["unreachable_time"] = json!({"nanoseconds": 1});
            }
            _ if !about.is_registered => return,
            Some(task) => (status["state"], status["healthy"]) = (json!(task.state), json!(task.healthy)),
            None => {}
        }
        self.send(status);
    }

    /// Makes one allocation.
    pub(super) fn offer(&mut self, now: Timestamp) {
        let mut shares = BTreeMap::<String, f64>::new();
        for (_, task) in self.tasks().filter(|(_, task)| task.is_alive()) {
            *shares.entry(task.role.clone()).or_default() += task.cpus;
        }
        let (used, mut offers) = (self.used_volumes(), Vec::new());
        for agent in 0..AGENTS {
            if !self.agents[agent].is_registered {
                continue;
            }
            let (cpus, reserved) = (self.agents[agent].free_cpus(), self.ledger.free(agent, &used));
            for allocation in self.allocator.allocate(agent, (cpus, &reserved), &shares, now) {
                let (slave, id) = (format!("S{}", self.agents[agent].number), self.number());
                let amount = |name: &str, value: f64| json!({"name": name, "scalar": {"value": value}});
                let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31099}]}});
                let unreserved = allocation.cpus.map(|cpus| {
                    [
                        amount("cpus", cpus),
                        amount("mem", 1e5),
                        amount("disk", 1e5),
                        ports,
                    ]
                });
                let resources: Vec<&Value> =
                    unreserved.iter().flatten().chain(&allocation.reserved).collect();
                offers.push(json!({
                    "id": {"value": id}, "agent_id": {"value": slave}, "hostname": format!("h{agent}"),
                    "resources": resources, "allocation_info": {"role": allocation.role},
                    "attributes": [{"name": "rack", "text": {"value": format!("r{}", agent / 2)}}],
                }));
                self.allocator.offers.insert(id, allocation);
            }
        }
        if !offers.is_empty() {
            self.events
                .push_back(json!({"type": "OFFERS", "offers": {"offers": offers}}));
        }
    }

    /// Other frameworks take all CPUs that are free now, or give them back.
    pub(super) fn fill_up(&mut self, is_full: bool) {
        for agent in &mut self.agents {
            agent.foreign_cpus = if is_full {
                agent.foreign_cpus + agent.free_cpus()
            } else {
                0.0
            };
        }
    }

    pub(super) fn has_room_for(&self, cpus: f64) -> bool {
        self.agents
            .iter()
            .any(|agent| agent.is_registered && agent.free_cpus() >= cpus)
    }

    /// Each agent starts one task. Executors report each failed check and the first success after one, and kill after too many failures.
    pub(super) fn run_executors(&mut self) {
        for agent in 0..AGENTS {
            let mut can_start = true;
            for id in self.ids_on(agent) {
                let task = self.agents[agent].tasks.get_mut(&id).unwrap();
                match (task.state, task.max_failures) {
                    ("TASK_STAGING", _) if std::mem::take(&mut can_start) => {
                        self.change_task(agent, &id, "TASK_RUNNING", None);
                    }
                    ("TASK_RUNNING", Some(max_failures)) if task.updates.is_empty() => {
                        let is_healthy = task.check(true);
                        task.failures = if is_healthy { 0 } else { task.failures + 1 };
                        if task.failures >= max_failures {
                            self.change_task(agent, &id, "TASK_KILLED", Some(false));
                        } else if !is_healthy || task.healthy != Some(true) {
                            self.change_task(agent, &id, "TASK_RUNNING", Some(is_healthy));
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    fn tasks(&self) -> impl Iterator<Item = (&String, &Process)> {
        self.agents.iter().flat_map(|agent| &agent.tasks)
    }
}
