//! Everything that a leader knows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use super::backoff::Backoff;
use super::deployment::{Deployment, Deployments};
use super::effects::{Effects, Key};
use super::plan;
use super::queue::Queue;
use super::task::Task;
use super::tasks::Tasks;
use super::tree::{Group, RootGroup};

/// A kill is repeated if the task has not ended after this time.
const KILL_RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// How often all apps are looked at, whether or not something has happened to them.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);
/// How long after a new agent's first offer the master is asked for all tasks. Others may come meanwhile.
const NEW_AGENT_DELAY: Duration = Duration::from_secs(15);
/// How long a master may take to say, after the registration, which agents have come back.
const ANSWER_TIME: Duration = Duration::from_secs(5);
/// How many tasks one call asks for at most.
const TASKS_PER_CALL: usize = 1000;

/// The settings that matter for decisions.
#[derive(Debug, Clone, Copy)]
pub struct Rules {
    /// A task that does not run after this time is killed.
    pub launch_timeout: Duration,
    /// Offers of all agents are asked for at most once in this time.
    pub revive_interval: Duration,
}

/// Everything a leader knows.
#[derive(Debug)]
pub struct State {
    pub(super) rules: Rules,
    /// When the last event happened.
    pub now: Timestamp,
    /// The framework's id, given by the master. A new leader uses it, too.
    pub framework: Option<String>,
    pub apps: BTreeMap<String, Shared<App>>,
    /// Groups by id, with the root.
    pub groups: BTreeMap<String, Group>,
    /// The last versions of each group, the newest first.
    pub(super) group_versions: BTreeMap<String, Vec<String>>,
    pub tasks: Tasks,
    /// Deployments that are not complete yet.
    pub deployments: Deployments,
    /// Apps whose deployment was given up. Their outdated tasks are not replaced.
    pub(super) halted: BTreeSet<String>,
    pub backoff: Backoff,
    /// The last failure of each app.
    pub failures: BTreeMap<String, Value>,
    /// When the present master has registered the framework.
    pub(super) registered_at: Option<Timestamp>,
    pub(super) revived_at: Option<Timestamp>,
    /// The apps for which offers were last asked for, and how many tasks they needed.
    pub(super) asked_for: BTreeMap<String, usize>,
    /// The agents that have made offers since the last time that one of their tasks was lost.
    pub(super) agents: BTreeSet<String>,
    /// Since when there are others, on which tasks may run that were lost before.
    pub(super) new_agents_since: Option<Timestamp>,
    pub(super) reviewed_at: Option<Timestamp>,
    /// Apps to which something has happened.
    pub(super) touched: BTreeSet<String>,
    /// Apps that need more tasks, and how many.
    pub(super) short: BTreeMap<String, usize>,
    /// Why they still need them.
    pub queue: Queue,
    /// The ids of the tasks that follow those that have ended, by app. A new leader does not know them, and begins new instances.
    pub(super) vacant: BTreeMap<String, Vec<String>>,
    pub(super) effects: Effects,
    /// Where the ids of new tasks come from.
    pub(super) random: StdRng,
}

impl State {
    /// The state of a Marathon without apps.
    pub fn new(rules: Rules) -> Self {
        Self {
            rules,
            now: Timestamp::default(),
            framework: None,
            apps: BTreeMap::new(),
            groups: RootGroup::empty().groups,
            group_versions: BTreeMap::new(),
            tasks: Tasks::default(),
            deployments: Deployments::default(),
            halted: BTreeSet::new(),
            backoff: Backoff::default(),
            failures: BTreeMap::new(),
            registered_at: None,
            revived_at: None,
            asked_for: BTreeMap::new(),
            agents: BTreeSet::new(),
            new_agents_since: None,
            reviewed_at: None,
            touched: BTreeSet::new(),
            short: BTreeMap::new(),
            queue: Queue::default(),
            vacant: BTreeMap::new(),
            effects: Effects::default(),
            random: rand::make_rng(),
        }
    }

    pub fn root(&self) -> RootGroup {
        RootGroup {
            groups: self.groups.clone(),
            apps: self.apps.clone(),
        }
    }

    /// The version of the last change, which is that of the root group. No two changes have the same, and each has a newer one.
    pub fn version(&self) -> &str {
        self.groups.get("/").map_or("", |root| root.version.as_str())
    }

    /// The tasks of one app.
    pub fn tasks_of(&self, app: &str) -> Vec<&Task> {
        self.tasks.of(app).collect()
    }

    /// The last versions of a group, the newest first.
    pub fn group_versions(&self, id: &str) -> &[String] {
        self.group_versions.get(id).map(Vec::as_slice).unwrap_or_default()
    }

    /// How many tasks of an app are still to be launched.
    pub fn missing_tasks(&self, app: &str) -> usize {
        self.short.get(app).copied().unwrap_or_default()
    }

    /// The deployment in which it is not yet this app's turn.
    pub(super) fn held_by(&self, app: &str) -> Option<&Deployment> {
        self.deployments
            .of(app)
            .filter(|deployment| deployment.holds(app))
    }

    /// The definition by which an app's tasks are launched now.
    pub(super) fn present(&self, app: &str) -> Option<&Shared<App>> {
        let held_by = self.held_by(app);
        held_by.map_or(&self.apps, |it| &it.original.apps).get(app)
    }

    /// Takes what is to be done since the last time.
    pub fn take_effects(&mut self) -> Effects {
        std::mem::take(&mut self.effects)
    }

    /// Handles one event of Mesos' scheduler API. [`Self::settle`] decides what follows from several.
    pub fn handle_event(&mut self, event: &Value) {
        match event["type"].as_str().unwrap_or_default() {
            "SUBSCRIBED" => {
                let id = event["subscribed"]["framework_id"]["value"].as_str();
                self.register(id.map(str::to_owned));
            }
            "OFFERS" => {
                // Otherwise, tasks could be launched that are no longer missing.
                self.settle();
                let offers = event["offers"]["offers"].as_array();
                self.answer_offers(offers.map(Vec::as_slice).unwrap_or_default());
            }
            "UPDATE" => self.update_task(&event["update"]["status"]),
            "ERROR" => {
                let message = event["error"]["message"].as_str().unwrap_or_default();
                // Then the master has ended all tasks, and the next subscription registers another framework.
                if message.contains("removed") || message.contains("completed") {
                    self.framework = None;
                    self.effects.changed.insert(Key::Framework);
                }
            }
            _ => {}
        }
    }

    fn register(&mut self, framework: Option<String>) {
        // Then all tasks have ended with the framework before.
        let is_new = self.framework != framework;
        if is_new {
            self.framework = framework;
            self.effects.changed.insert(Key::Framework);
        }
        self.registered_at = Some(self.now);
        self.revived_at = None;
        self.asked_for.clear();
        self.agents.clear();
        // The leader before may have stored these changes, but not made the calls.
        let open = self
            .tasks
            .values()
            .filter(|task| is_new || !task.is_running() || task.killed_at.is_some());
        let open: Vec<&Task> = open.collect();
        for task in open.iter().filter(|task| task.killed_at.is_some()) {
            self.effects.call(&kill_call(task));
        }
        ask_for_tasks(&mut self.effects, &open);
    }

    /// There is no master at the moment, or none that knows this framework.
    pub fn lose_master(&mut self) {
        self.registered_at = None;
    }

    /// Asks the master for the latest state of the tasks that are known, and then of those that only the master knows.
    pub fn reconcile(&mut self) {
        self.new_agents_since = None;
        let tasks: Vec<&Task> = self.tasks.values().collect();
        ask_for_tasks(&mut self.effects, &tasks);
        self.effects.call(&reconcile_call(&[]));
    }

    /// Does what only depends on the time.
    pub fn tick(&mut self) {
        let now = self.now;
        // Without a master, nothing is known of any task.
        if let Some(registered_at) = self.registered_at {
            let is_late = |task: &&Task| {
                let since = task.staged_at.max(registered_at);
                let is_late = task.is_staging() && now.since(since) >= self.rules.launch_timeout;
                task.killed_at
                    .map_or(is_late, |at| now.since(at) >= KILL_RETRY_INTERVAL)
            };
            let late = self.tasks.values().filter(is_late);
            for id in late.map(|task| task.id.clone()).collect::<Vec<_>>() {
                self.kill_task(&id);
            }
            if now.since(registered_at) >= ANSWER_TIME {
                self.give_up_unreachable();
            }
            if self
                .new_agents_since
                .is_some_and(|since| now.since(since) >= NEW_AGENT_DELAY)
            {
                self.reconcile();
            }
        }
        if self.reviewed_at.is_none_or(|at| now.since(at) >= REVIEW_INTERVAL) {
            self.reviewed_at = Some(now);
            self.touched.extend(self.apps.keys().cloned());
            self.touched.extend(self.tasks.apps().cloned());
        }
        self.settle();
    }

    /// Asks for offers of all agents, also of those that were declined, if more tasks must be launched than the last time.
    fn ask_for_offers(&mut self) {
        let (short, backoff, now) = (&self.short, &self.backoff, self.now);
        self.asked_for.retain(|app, count| {
            let missing = short.get(app).filter(|_| !backoff.delays(app, now));
            *count = missing.map_or(0, |missing| *missing.min(count));
            *count > 0
        });
        let ready = short.iter().filter(|(app, _)| !backoff.delays(app, now));
        let is_more = |(app, missing): (&String, &usize)| self.asked_for.get(app) < Some(missing);
        let is_due = |at: Timestamp| now.since(at) >= self.rules.revive_interval;
        if self.registered_at.is_some() && self.revived_at.is_none_or(is_due) && ready.clone().any(is_more) {
            self.asked_for = ready.map(|(app, missing)| (app.clone(), *missing)).collect();
            self.revived_at = Some(now);
            self.effects.call(&json!({"type": "REVIVE"}));
        }
    }

    /// Asks the master to kill a task. What follows is decided when it has ended.
    pub fn kill_task(&mut self, id: &str) {
        let now = self.now;
        if let Some(task) = self.tasks.get_mut(id) {
            task.killed_at = Some(now);
            self.effects.call(&kill_call(task));
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
        }
    }

    /// Kills a task and forgets it at once, so that a new instance replaces it even while its agent is unreachable.
    pub fn wipe_task(&mut self, id: &str) {
        self.kill_task(id);
        if let Some(task) = self.tasks.remove(id) {
            self.touched.insert(task.app);
        }
    }

    /// Publishes an event after everything that was decided before is stored.
    pub fn publish(&mut self, kind: &'static str, fields: Value) {
        self.effects.publish(kind, fields);
    }

    /// Looks at the apps to which something has happened: which tasks must be launched or killed now, and whether that completes a
    /// deployment's step.
    pub fn settle(&mut self) {
        while let Some(id) = self.touched.pop_first() {
            let tasks = self.active_tasks_of(&id);
            let plan = match (self.apps.get(&id), self.held_by(&id)) {
                (Some(app), Some(_)) => plan::keep_tasks(self.present(&id).map(|app| &**app), app, &tasks),
                (Some(app), None) => plan::plan_tasks(app, &tasks, !self.halted.contains(&id)),
                (None, _) => plan::end_tasks(&self.tasks_of(&id)),
            };
            if !self.apps.contains_key(&id) {
                self.vacant.remove(&id);
            }
            for task in &plan.kill {
                self.kill_task(task);
            }
            if plan.launch > 0 {
                self.short.insert(id.clone(), plan.launch);
                self.queue.begin(&id, self.now);
            } else {
                self.short.remove(&id);
                self.queue.end(&id);
            }
            self.advance_deployment(&id);
        }
        self.ask_for_offers();
    }
}

fn kill_call(task: &Task) -> Value {
    json!({"type": "KILL", "kill": {"task_id": {"value": task.id}, "agent_id": {"value": task.slave}}})
}

/// Asks the master for the latest state of these tasks.
fn ask_for_tasks(effects: &mut Effects, tasks: &[&Task]) {
    for some in tasks.chunks(TASKS_PER_CALL) {
        effects.call(&reconcile_call(some));
    }
}

/// Without tasks, it asks for all that the master knows.
fn reconcile_call(tasks: &[&Task]) -> Value {
    let tasks = tasks.iter();
    let tasks = tasks.map(|task| json!({"task_id": {"value": task.id}, "agent_id": {"value": task.slave}}));
    json!({"type": "RECONCILE", "reconcile": {"tasks": tasks.collect::<Vec<_>>()}})
}
