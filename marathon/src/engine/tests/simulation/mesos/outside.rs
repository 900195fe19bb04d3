//! What happens outside Mesos' API: what the tests see of the tasks, and the faults that they cause.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::json;

use super::{AGENTS, Agent, Mesos};
use crate::engine::tests::simulation::process::Process;

impl Mesos {
    fn task_mut(&mut self, id: &str) -> Option<&mut Process> {
        self.agents.iter_mut().find_map(|agent| agent.tasks.get_mut(id))
    }

    /// The tasks that clients can reach, each with whether all that its agent has to say of it has been acknowledged.
    pub fn reachable(&self) -> impl Iterator<Item = (&String, &Process, bool)> {
        let agents = self.agents.iter().filter(|agent| !agent.is_lost);
        agents.flat_map(|agent| {
            let tasks = agent.tasks.iter();
            tasks.map(|(id, task)| (id, task, agent.is_registered && task.updates.is_empty()))
        })
    }

    /// Whether the master waits for no agent.
    pub fn knows_all_agents(&self) -> bool {
        self.agents
            .iter()
            .all(|agent| agent.is_registered || agent.is_lost)
    }

    pub fn serves(&self, id: &str, now: Timestamp) -> bool {
        let mut agents = self.agents.iter().filter(|agent| !agent.is_lost);
        agents.any(|agent| agent.tasks.get(id).is_some_and(|task| task.serves(now)))
    }

    /// Whether a task passes a health check that Marathon makes.
    pub fn check(&mut self, id: &str, is_reachable: bool) -> bool {
        self.agents.iter_mut().any(|agent| {
            let task = agent.tasks.get_mut(id);
            task.is_some_and(|task| task.check(is_reachable && !agent.is_lost))
        })
    }

    pub fn is_alive(&self, id: &str) -> bool {
        self.agents
            .iter()
            .any(|agent| agent.tasks.get(id).is_some_and(Process::is_alive))
    }

    pub fn alive_of(&self, app: &str) -> BTreeSet<String> {
        let prefix = format!("{}.", app[1..].replace('/', "_"));
        let tasks = self
            .tasks()
            .filter(|(id, task)| id.starts_with(&prefix) && task.is_alive());
        tasks.map(|(id, _)| id.clone()).collect()
    }

    pub fn launches_of(&self, app: &str) -> usize {
        self.launches.get(app).copied().unwrap_or_default()
    }

    pub fn alive(&self) -> BTreeSet<String> {
        self.tasks()
            .filter(|(_, task)| task.is_alive())
            .map(|(id, _)| id.clone())
            .collect()
    }

    pub fn used_volumes(&self) -> BTreeSet<String> {
        let tasks = self.agents.iter().flat_map(|agent| agent.tasks.values());
        tasks
            .filter(|task| task.is_alive())
            .flat_map(|task| task.volumes.clone())
            .collect()
    }

    pub fn set_sick(&mut self, id: &str, is_sick: bool) {
        if let Some(task) = self.task_mut(id) {
            task.set_sick(is_sick);
        }
    }

    pub fn glitch(&mut self, id: &str) {
        self.task_mut(id).unwrap().glitch();
    }

    /// A task ends by itself.
    pub fn fail(&mut self, id: &str) {
        let is_there = |agent: &Agent| agent.tasks.get(id).is_some_and(Process::is_alive);
        let agent = self.agents.iter().position(is_there).unwrap();
        self.change_task(agent, id, "TASK_FAILED", None);
    }

    /// The master gives up an agent, whose tasks run on.
    pub fn lose_agent(&mut self, agent: usize) {
        (self.agents[agent].is_registered, self.agents[agent].is_lost) = (false, true);
        self.allocator.remove_agent(agent);
        for id in self.ids_on(agent) {
            self.reconcile(self.agents[agent].number, &id);
        }
    }

    /// An agent comes back with a new id, and with its reservations. The master never hears of its earlier tasks again.
    pub fn replace_agent(&mut self, agent: usize) {
        self.lose_agent(agent);
        self.agents[agent].tasks.clear();
        self.agents[agent].number += AGENTS;
    }

    /// The next master waits for the agents to register again.
    pub fn replace_master(&mut self) {
        for agent in &mut self.agents {
            agent.is_registered = false;
        }
    }

    /// Ends the framework and its tasks. The next event says so.
    pub fn remove_framework(&mut self) {
        self.agents.iter_mut().for_each(|agent| agent.tasks.clear());
        self.framework = None;
        self.events = [json!({"type": "ERROR", "error": {"message": "Framework has been removed"}})].into();
    }
}
