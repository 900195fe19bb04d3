//! The subscription to a master, and what Marathon asks the master because it may have missed something.

use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;

use crate::engine::effects::{Effects, Key};
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;
use crate::engine::tasks::health::Health;
use crate::engine::tasks::task::Task;
use crate::mesos::{Call, Event};

/// How long after a new agent's first offer the master is asked for all tasks. Others may come meanwhile.
const NEW_AGENT_DELAY: Duration = Duration::from_secs(15);
/// How many tasks one call asks for at most.
const TASKS_PER_CALL: usize = 1000;

impl State {
    /// Handles one event of Mesos' scheduler API. [`Self::settle`] decides what follows from several.
    pub fn handle_event(&mut self, event: Event) {
        match event {
            Event::Subscribed { subscribed } => {
                self.home_region = subscribed.region().map(str::to_owned);
                self.register(subscribed.framework_id.value);
            }
            Event::Offers { offers } => self.use_offers(offers.offers),
            Event::Update { update } => self.update_task(update.status),
            Event::Error { error } if error.is_removal() => {
                tracing::warn!(
                    "Mesos has removed the framework and its tasks: registering a new framework, and starting the apps again"
                );
                self.framework = None;
                self.effects.changed.insert(Key::Framework);
            }
            Event::Error { .. } | Event::Other => {}
        }
    }

    fn register(&mut self, framework: String) {
        // Then all tasks have ended with the framework before.
        let is_new = self.framework.as_ref() != Some(&framework);
        if is_new {
            self.framework = Some(framework);
            self.effects.changed.insert(Key::Framework);
        }
        self.registered_at = Some(self.now);
        self.renew_offers();
        // Their upgrades may have waited for a role.
        self.touched.extend(self.short.keys().cloned());
        self.reconciled_at = is_new.then_some(Timestamp::EPOCH);
        self.agents.clear();
        for task in self.tasks.values_mut() {
            task.health.iter_mut().for_each(Health::forget_failures);
            // The original Marathon and earlier releases do not store it with the task.
            if let Some(app) = self.apps.get(&task.app).filter(|app| !is_outdated(app, task)) {
                task.grace_period_seconds = task.grace_period_seconds.or(app.task_kill_grace_period_seconds);
            }
        }
        // The leader before may have stored these changes, but not made the calls. And only the master knows the results of its checks.
        let killed = self.tasks.values().filter(|task| task.killed_at.is_some());
        for id in killed.map(|task| task.id.clone()).collect::<Vec<_>>() {
            self.repeat_kill(&id);
        }
        let is_open = |task: &&Task| {
            let is_checked = task.checks.iter().any(|check| !check.is_made_by_marathon());
            is_new || !task.is_running() || task.killed_at.is_some() || is_checked && task.healthy().is_none()
        };
        let open: Vec<&Task> = self.tasks.values().filter(is_open).collect();
        ask_for_tasks(&mut self.effects, &open);
    }

    /// There is no master at the moment, or none that knows this framework.
    pub fn lose_master(&mut self) {
        self.registered_at = None;
    }

    /// Asks the master for the latest state of the tasks that are known, and then of those that only the master knows.
    pub fn reconcile(&mut self) {
        self.new_agents_since = None;
        self.reconciled_at.get_or_insert(self.now);
        let tasks: Vec<&Task> = self.tasks.values().collect();
        ask_for_tasks(&mut self.effects, &tasks);
        self.effects.calls.push(Call::reconcile(Vec::new()));
    }

    /// Looks for tasks on agents that have come back, if it is time for that.
    pub(in crate::engine) fn reconcile_new_agents(&mut self) {
        if self
            .new_agents_since
            .is_some_and(|since| self.now.since(since) >= NEW_AGENT_DELAY)
        {
            self.reconcile();
        }
    }
}

/// Asks the master for the latest state of these tasks.
fn ask_for_tasks(effects: &mut Effects, tasks: &[&Task]) {
    for some in tasks.chunks(TASKS_PER_CALL) {
        effects.calls.push(Call::reconcile(
            some.iter().map(|task| task.reference()).collect(),
        ));
    }
}
