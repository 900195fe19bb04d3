//! The simulated Mesos: a master, its agents and their tasks. It speaks the JSON of the real one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::{Value, json};

use super::ledger::{Ledger, volume_of};

/// Two in each of two racks.
pub(super) const AGENTS: usize = 4;

struct Task {
    state: &'static str,
    /// Whether it fails its health checks.
    is_sick: bool,
    /// Whether its executor checks it, and the last result.
    is_checked: bool,
    healthy: Option<bool>,
    /// Statuses that Marathon has not acknowledged. Only the first one is sent.
    updates: VecDeque<Value>,
    volumes: Vec<String>,
}

impl Task {
    fn is_alive(&self) -> bool {
        matches!(self.state, "TASK_STAGING" | "TASK_RUNNING")
    }
}

#[derive(Default)]
struct Agent {
    /// The number in its id.
    number: usize,
    /// Whether the present master knows it. Otherwise the master waits for it.
    is_registered: bool,
    /// Whether the master has given it up.
    is_lost: bool,
    declined_until: Timestamp,
    tasks: BTreeMap<String, Task>,
}

pub(super) struct Mesos {
    /// What Marathon has not received yet.
    pub(super) events: VecDeque<Value>,
    framework: Option<String>,
    agents: Vec<Agent>,
    /// Offers that are valid, and their agents.
    offers: BTreeMap<String, usize>,
    count: usize,
    /// The role to which it makes offers.
    role: String,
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
    pub(super) fn new(role: &str, seed: u64) -> Self {
        let agent = |number| Agent {
            number,
            is_registered: true,
            ..Agent::default()
        };
        Self {
            events: VecDeque::new(),
            framework: None,
            agents: (0..AGENTS).map(agent).collect(),
            offers: BTreeMap::new(),
            count: 0,
            role: role.to_owned(),
            ledger: Ledger::new(seed),
        }
    }

    fn number(&mut self) -> String {
        self.count += 1;
        self.count.to_string()
    }

    pub(super) fn subscribe(&mut self, framework: Option<&str>) {
        self.events.clear();
        self.offers.clear();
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
        let (is_first, frees_volumes) = (
            task.updates.len() == 1,
            !task.is_alive() && !task.volumes.is_empty(),
        );
        if is_first {
            self.send_update(agent, id);
        }
        if frees_volumes {
            // Only what was declined is held back.
            self.agents[agent].declined_until = Timestamp::EPOCH;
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
            "ACCEPT" => return self.accept(&call["accept"]),
            "DECLINE" => {
                let duration =
                    Duration::from_secs(call["decline"]["filters"]["refuse_seconds"].as_u64().unwrap());
                for offer in call["decline"]["offer_ids"].as_array().unwrap() {
                    if let Some(agent) = self.offers.remove(id(offer)) {
                        self.agents[agent].declined_until = now + duration;
                    }
                }
            }
            "REVIVE" => self
                .agents
                .iter_mut()
                .for_each(|agent| agent.declined_until = now),
            "KILL" => {
                let (number, id) = (number_of(&call["kill"]), id(&call["kill"]["task_id"]));
                let agent = number % AGENTS;
                let known = self.agents[agent].tasks.get(id).map(Task::is_alive);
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

    fn accept(&mut self, accept: &Value) -> Vec<String> {
        let agent = self.offers.remove(id(&accept["offer_ids"][0]));
        let agent = agent.filter(|agent| self.agents[*agent].is_registered);
        let mut launched = Vec::new();
        for operation in accept["operations"].as_array().unwrap() {
            match (operation["launch"]["task_infos"].as_array(), agent) {
                (Some(infos), _) => launched.extend(infos.iter().map(|info| self.launch(agent, info))),
                (None, Some(agent)) => self.ledger.apply(agent, operation),
                (None, None) => {}
            }
        }
        launched
    }

    fn launch(&mut self, agent: Option<usize>, info: &Value) -> String {
        let id = id(&info["task_id"]).to_owned();
        let Some(agent) = agent else {
            self.send(status(number_of(info), &id, "TASK_LOST"));
            return id;
        };
        let volumes = info["resources"].as_array().unwrap().iter().filter_map(volume_of);
        let task = Task {
            state: "TASK_STAGING",
            is_sick: false,
            is_checked: info["health_check"].is_object(),
            healthy: None,
            updates: VecDeque::new(),
            volumes: volumes.map(str::to_owned).collect(),
        };
        self.ledger.written.extend(task.volumes.clone());
        // After a restore, the numbers of an instance's tasks can repeat.
        let before = self.agents[agent].tasks.insert(id.clone(), task);
        assert!(
            before.is_none_or(|it| !it.is_alive() && !it.volumes.is_empty()),
            "{id} was launched twice"
        );
        id
    }

    fn acknowledge(&mut self, about: &Value) {
        let (agent, id) = (number_of(about) % AGENTS, id(&about["task_id"]));
        let tasks = &mut self.agents[agent].tasks;
        let is_next = |task: &&mut Task| {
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

    /// Offers the agents that are neither offered already nor declined.
    pub(super) fn offer(&mut self, now: Timestamp) {
        let mut offers = Vec::new();
        for agent in 0..AGENTS {
            let about = &self.agents[agent];
            if !about.is_registered
                || about.declined_until > now
                || self.offers.values().any(|other| *other == agent)
            {
                continue;
            }
            let (slave, id) = (format!("S{}", about.number), self.number());
            let amount = |name: &str| json!({"name": name, "scalar": {"value": 100_000}});
            let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31099}]}});
            let mut resources = vec![amount("cpus"), amount("mem"), amount("disk"), ports];
            resources.extend(self.ledger.free(agent, &self.used_volumes()));
            offers.push(json!({
                "id": {"value": id}, "agent_id": {"value": slave}, "hostname": format!("h{agent}"),
                "resources": resources, "allocation_info": {"role": self.role},
                "attributes": [{"name": "rack", "text": {"value": format!("r{}", agent / 2)}}],
            }));
            self.offers.insert(id, agent);
        }
        if !offers.is_empty() {
            self.events
                .push_back(json!({"type": "OFFERS", "offers": {"offers": offers}}));
        }
    }

    /// Each agent starts one task. Executors report each failed check, and the first success after one.
    pub(super) fn run_executors(&mut self) {
        for agent in 0..AGENTS {
            let mut can_start = true;
            for id in self.ids_on(agent) {
                let task = &self.agents[agent].tasks[&id];
                let has_result = task.is_checked
                    && task.updates.is_empty()
                    && (task.is_sick || task.healthy != Some(true));
                match task.state {
                    "TASK_STAGING" if std::mem::take(&mut can_start) => {
                        self.change_task(agent, &id, "TASK_RUNNING", None);
                    }
                    "TASK_RUNNING" if has_result => {
                        self.change_task(agent, &id, "TASK_RUNNING", Some(!task.is_sick));
                    }
                    _ => {}
                }
            }
        }
    }

    /// Whether a task passes a probe. A sick one is still ready.
    pub(super) fn responds(&self, id: &str, is_about_readiness: bool) -> bool {
        let mut found = self
            .agents
            .iter()
            .filter(|agent| !agent.is_lost)
            .filter_map(|agent| agent.tasks.get(id));
        found.any(|task| task.state == "TASK_RUNNING" && (is_about_readiness || !task.is_sick))
    }

    pub(super) fn alive(&self) -> BTreeSet<String> {
        let tasks = self.agents.iter().flat_map(|agent| &agent.tasks);
        tasks
            .filter(|(_, task)| task.is_alive())
            .map(|(id, _)| id.clone())
            .collect()
    }

    pub(super) fn used_volumes(&self) -> BTreeSet<String> {
        let tasks = self.agents.iter().flat_map(|agent| agent.tasks.values());
        tasks
            .filter(|task| task.is_alive())
            .flat_map(|task| task.volumes.clone())
            .collect()
    }

    pub(super) fn set_sick(&mut self, id: &str, is_sick: bool) {
        for task in self.agents.iter_mut().filter_map(|agent| agent.tasks.get_mut(id)) {
            task.is_sick = is_sick;
        }
    }

    /// A task ends by itself.
    pub(super) fn fail(&mut self, id: &str) {
        let is_there = |agent: &Agent| agent.tasks.get(id).is_some_and(Task::is_alive);
        let agent = self.agents.iter().position(is_there).unwrap();
        self.change_task(agent, id, "TASK_FAILED", None);
    }

    /// The master gives up an agent, whose tasks run on.
    pub(super) fn lose_agent(&mut self, agent: usize) {
        (self.agents[agent].is_registered, self.agents[agent].is_lost) = (false, true);
        self.agents[agent].declined_until = Timestamp::EPOCH;
        for id in self.ids_on(agent) {
            self.reconcile(self.agents[agent].number, &id);
        }
    }

    /// An agent comes back with a new id, and with its reservations. The master never hears of its earlier tasks again.
    pub(super) fn replace_agent(&mut self, agent: usize) {
        self.lose_agent(agent);
        self.offers.retain(|_, other| *other != agent);
        self.agents[agent].tasks.clear();
        self.agents[agent].number += AGENTS;
    }

    /// The next master waits for the agents to register again.
    pub(super) fn replace_master(&mut self) {
        for agent in &mut self.agents {
            (agent.is_registered, agent.declined_until) = (false, Timestamp::EPOCH);
        }
    }

    /// Ends the framework and its tasks. The next event says so.
    pub(super) fn remove_framework(&mut self) {
        self.agents.iter_mut().for_each(|agent| agent.tasks.clear());
        self.framework = None;
        self.events = [json!({"type": "ERROR", "error": {"message": "Framework has been removed"}})].into();
    }
}
