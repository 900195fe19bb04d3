//! The simulated Mesos: a master, its agents and their tasks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde_json::{Value, json};

use super::{AGENTS, World};

pub(super) struct Task {
    state: &'static str,
    /// Updates that Marathon has not acknowledged, with their numbers. Only the first one is sent.
    updates: VecDeque<(String, &'static str)>,
}

impl Task {
    pub(super) fn is_alive(&self) -> bool {
        matches!(self.state, "TASK_STAGING" | "TASK_RUNNING")
    }
}

#[derive(Default)]
pub(super) struct Agent {
    /// Whether the present master knows it. Otherwise the master waits for it.
    pub(super) is_registered: bool,
    /// Whether the master has given it up.
    pub(super) is_lost: bool,
    pub(super) tasks: BTreeMap<String, Task>,
}

impl World {
    pub(super) fn send_updates(&mut self, agent: usize) {
        for id in self.agents[agent].tasks.keys().cloned().collect::<Vec<_>>() {
            self.send_update(agent, &id);
        }
    }

    /// Sends Marathon the state of a task. Only what an agent sends has a number, and is to be acknowledged.
    fn send_status(&mut self, id: &str, agent: usize, state: &str, number: Option<&str>) {
        let source = number.map_or("SOURCE_MASTER", |_| "SOURCE_AGENT");
        let status = json!({
            "task_id": {"value": id}, "agent_id": {"value": format!("S{agent}")}, "state": state, "uuid": number,
            "source": source,
        });
        self.events
            .push_back(json!({"type": "UPDATE", "update": {"status": status}}));
    }

    /// Sends Marathon that a task's agent is unreachable.
    fn send_absence(&mut self, id: &str, agent: usize) {
        self.send_status(id, agent, "TASK_LOST", None);
        if let Some(event) = self.events.back_mut() {
            event["update"]["status"]["unreachable_time"] = json!({"nanoseconds": 1});
        }
    }

    fn send_update(&mut self, agent: usize, id: &str) {
        let about = &self.agents[agent];
        let first = about.tasks.get(id).and_then(|task| task.updates.front());
        if let Some((number, state)) = first.filter(|_| about.is_registered).cloned() {
            self.send_status(id, agent, state, Some(&number));
        }
    }

    pub(super) fn change_task(&mut self, agent: usize, id: &str, state: &'static str) {
        let number = self.number();
        if let Some(task) = self.agents[agent].tasks.get_mut(id) {
            task.state = state;
            task.updates.push_back((number, state));
        }
        self.send_update(agent, id);
    }

    /// The present master gets to know an agent, also one that it had given up.
    pub(super) fn register(&mut self, agent: usize) {
        self.agents[agent].is_registered = true;
        self.agents[agent].is_lost = false;
        self.send_updates(agent);
    }

    /// The master handles the next call.
    pub(super) fn answer_call(&mut self) {
        let Some(call) = self.calls.pop_front() else {
            return;
        };
        let agent_of = |about: &Value| {
            let id = about["agent_id"]["value"].as_str().unwrap();
            id[1..].parse::<usize>().unwrap()
        };
        match call["type"].as_str().unwrap() {
            "ACCEPT" => {
                let offer = call["accept"]["offer_ids"][0]["value"].as_str().unwrap();
                let agent = self.offers.remove(offer);
                let agent = agent.filter(|agent| self.agents[*agent].is_registered);
                for info in call["accept"]["operations"][0]["launch"]["task_infos"]
                    .as_array()
                    .unwrap()
                {
                    let id = info["task_id"]["value"].as_str().unwrap();
                    assert!(
                        self.restore().tasks.get(id).is_some(),
                        "{id} was not stored before its launch"
                    );
                    if let Some(agent) = agent {
                        let task = Task {
                            state: "TASK_STAGING",
                            updates: VecDeque::new(),
                        };
                        let before = self.agents[agent].tasks.insert(id.to_owned(), task);
                        assert!(before.is_none(), "{id} was launched twice");
                    } else {
                        self.send_status(id, agent_of(info), "TASK_LOST", None);
                    }
                }
            }
            "DECLINE" => {
                for offer in call["decline"]["offer_ids"].as_array().unwrap() {
                    self.offers.remove(offer["value"].as_str().unwrap());
                }
            }
            "KILL" => {
                let (agent, id) = (
                    agent_of(&call["kill"]),
                    call["kill"]["task_id"]["value"].as_str().unwrap(),
                );
                let known = self.agents[agent].tasks.get(id).map(Task::is_alive);
                match known.filter(|_| self.agents[agent].is_registered) {
                    Some(true) => self.change_task(agent, id, "TASK_KILLED"),
                    Some(false) => {}
                    None => self.reconcile(agent, id),
                }
            }
            "ACKNOWLEDGE" => {
                let about = &call["acknowledge"];
                let (agent, id) = (agent_of(about), about["task_id"]["value"].as_str().unwrap());
                let tasks = &mut self.agents[agent].tasks;
                let task = tasks.get_mut(id);
                let is_next = |task: &&mut Task| {
                    let next = task.updates.front();
                    next.is_some_and(|(number, _)| about["uuid"] == *number)
                };
                if let Some(task) = task.filter(is_next) {
                    task.updates.pop_front();
                    if task.updates.is_empty() && !task.is_alive() {
                        tasks.remove(id);
                    }
                    self.send_update(agent, id);
                }
            }
            "RECONCILE" => {
                let asked = call["reconcile"]["tasks"].as_array().unwrap();
                for about in asked {
                    self.reconcile(agent_of(about), about["task_id"]["value"].as_str().unwrap());
                }
                if asked.is_empty() {
                    for agent in 0..AGENTS {
                        for id in self.agents[agent].tasks.keys().cloned().collect::<Vec<_>>() {
                            self.reconcile(agent, &id);
                        }
                    }
                }
            }
            _ => {}
        }
    }

    fn reconcile(&mut self, agent: usize, id: &str) {
        let about = &self.agents[agent];
        let state = about.tasks.get(id).map_or("TASK_LOST", |task| task.state);
        if about.is_registered {
            self.send_status(id, agent, state, None);
        } else if about.is_lost {
            self.send_absence(id, agent);
        }
    }

    pub(super) fn offer(&mut self) {
        let agents = (0..AGENTS).filter(|agent| {
            self.agents[*agent].is_registered && !self.offers.values().any(|other| other == agent)
        });
        let mut offers = Vec::new();
        for agent in agents.collect::<Vec<_>>() {
            let id = self.number();
            let amount = |name: &str| json!({"name": name, "scalar": {"value": 1000}});
            let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31099}]}});
            offers.push(json!({
                "id": {"value": id}, "agent_id": {"value": format!("S{agent}")}, "hostname": format!("h{agent}"),
                "resources": [amount("cpus"), amount("mem"), ports],
            }));
            self.offers.insert(id, agent);
        }
        self.events
            .push_back(json!({"type": "OFFERS", "offers": {"offers": offers}}));
    }

    pub(super) fn start_task(&mut self) {
        let staging = self.tasks().find(|(_, _, task)| task.state == "TASK_STAGING");
        if let Some((agent, id)) = staging.map(|(agent, id, _)| (agent, id.clone())) {
            self.change_task(agent, &id, "TASK_RUNNING");
        }
    }

    fn tasks(&self) -> impl Iterator<Item = (usize, &String, &Task)> {
        let agents = self.agents.iter().enumerate();
        agents.flat_map(|(agent, about)| about.tasks.iter().map(move |(id, task)| (agent, id, task)))
    }

    pub(super) fn alive(&self) -> BTreeSet<String> {
        let alive = self.tasks().filter(|(_, _, task)| task.is_alive());
        alive.map(|(_, id, _)| id.clone()).collect()
    }

    /// The master gives up an agent, whose tasks run on.
    pub(super) fn lose_agent(&mut self, agent: usize) {
        self.agents[agent].is_registered = false;
        self.agents[agent].is_lost = true;
        for id in self.agents[agent].tasks.keys().cloned().collect::<Vec<_>>() {
            self.send_absence(&id, agent);
        }
    }
}
