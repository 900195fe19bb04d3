//! Brings the tasks of apps in line with their definitions: after something has happened to them, and as time passes.

use std::time::Duration;

use mesoscloud_marathon_api::app::App;

use super::announce::Condition;
use crate::engine::effects::Key;
use crate::engine::scheduling::plan::{self, Outdated, TaskPlan};
use crate::engine::state::State;
use crate::engine::tasks::task::Task;
use crate::mesos::{Call, TaskState};

/// A kill is repeated if the task has not ended this long after its grace period.
const KILL_RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// How often all apps are looked at, whether or not something has happened to them.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);
/// How long a master may take to report, after the registration, which agents have come back.
const RECONCILIATION_TIME: Duration = Duration::from_secs(5);
/// How long the new tasks of an upgrade fit nowhere before old ones that serve nobody make room.
const STARVATION: Duration = Duration::from_secs(30);
/// How many instances of an app are announced while they wait for an offer. Further ones are announced when they are launched.
const MAX_ANNOUNCED: usize = 10;

impl State {
    /// Does what only depends on the time.
    pub fn tick(&mut self) {
        let now = self.now;
        // Without a master, nothing is known of any task.
        if let Some(registered_at) = self.registered_at {
            let is_late = |task: &&Task| match task.killed_at {
                Some(at) => now.since(at) >= task.grace_period().saturating_add(KILL_RETRY_INTERVAL),
                None => {
                    task.is_staging()
                        && now.since(task.staged_at.max(registered_at)) >= self.rules.launch_timeout
                }
            };
            let late = self.tasks.values().filter(is_late);
            for id in late.map(|task| task.id.clone()).collect::<Vec<_>>() {
                self.kill_task(&id);
            }
            if now.since(registered_at) >= RECONCILIATION_TIME {
                self.give_up_unreachable();
            }
            self.reconcile_new_agents();
            self.expire_reservations(registered_at);
        }
        if self.reviewed_at.is_none_or(|at| now.since(at) >= REVIEW_INTERVAL) {
            self.reviewed_at = Some(now);
            self.expire_history();
            self.touched.extend(self.apps.keys().cloned());
            self.touched.extend(self.tasks.apps().cloned());
        }
        self.settle();
    }

    /// Asks the master to kill a task, unless it is in its grace period. What follows is decided when it has ended.
    pub fn kill_task(&mut self, id: &str) {
        let Some(task) = self.tasks.get_mut(id) else {
            return;
        };
        if task
            .killed_at
            .is_some_and(|at| self.now.since(at) < task.grace_period())
        {
            return;
        }
        task.is_kill_lost = self.registered_at.is_none() || task.unreachable_since.is_some();
        self.effects.calls.push(Call::Kill {
            kill: task.reference(),
        });
        let is_repeated = task.killed_at.replace(self.now).is_some();
        // The next leader has to know when the grace period has begun.
        if !is_repeated || !task.grace_period().is_zero() {
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
        }
        if is_repeated {
            return;
        }
        // The original announces the instance's new goal by repeating its condition.
        self.effects.announce(task, task.state.into());
        if self.rules.announces_killing && task.unreachable_since.is_none() {
            self.effects.announce_status(task, TaskState::Killing, "");
            self.effects.announce(task, Condition::Killing);
        }
    }

    /// Kills a task and forgets it at once, so that a new instance takes its place. Its persistent volumes are destroyed, also if it has
    /// ended before.
    pub fn wipe_task(&mut self, id: &str) {
        self.release_task(id);
        self.kill_task(id);
        if let Some(task) = self.tasks.remove(id) {
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
            self.touched.insert(task.app);
        }
    }

    /// Looks at the apps to which something has happened: which tasks must be launched or killed now, and whether that completes a
    /// deployment's step.
    pub fn settle(&mut self) {
        self.discard_replaced_records();
        while let Some(id) = self.touched.pop_first() {
            if self.set_aside_because(&id).is_some() {
                continue;
            }
            self.review_halt(&id);
            let plan = self.plan_for(&id);
            for task in &plan.kill {
                self.kill_task(task);
            }
            self.review_reservations(&id, plan.launch);
            self.schedule(&id, plan.launch);
            self.advance_deployment(&id);
        }
        self.ask_for_offers();
    }

    /// An app whose deployment was given up stays halted until it has all its tasks anyway, or until it has its turn in a deployment that
    /// replaces them. Scaling does not resume it.
    fn review_halt(&mut self, id: &str) {
        if !self.halted.contains(id) || self.held_by(id).is_some() {
            return;
        }
        let is_over = self.apps.get(id).is_none_or(|app| {
            let is_complete = i32::try_from(self.tasks.count(id)) == Ok(app.instances)
                && !self.tasks.of(id).any(|task| plan::is_outdated(app, task));
            is_complete
                || self
                    .deployments
                    .of(id)
                    .is_some_and(|deployment| deployment.reconfigures(id))
        });
        if is_over {
            self.halted.remove(id);
            self.effects.changed.insert(Key::App(id.to_owned()));
        }
    }

    fn plan_for(&self, id: &str) -> TaskPlan {
        let Some(app) = self.apps.get(id) else {
            return plan::end_tasks(&self.tasks_of(id));
        };
        let tasks = self.active_tasks_of(id);
        if self.held_by(id).is_some() {
            // A definition whose deployment was given up may never have run.
            let before = self.present(id).filter(|_| !self.halted.contains(id));
            return plan::keep_tasks(before.map(|before| &**before), app, &tasks);
        }
        if self.is_paused(id) {
            return plan::keep_tasks(Some(app), app, &tasks);
        }
        if self.replaces(id)
            && let Some(plan) = self
                .obstacle(app)
                .and_then(|_| plan::postpone_upgrade(app, &tasks))
        {
            return plan;
        }
        let outdated = if !self.replaces(id) {
            Outdated::Keep
        } else if self.is_subscribed() && self.queue.starved_for(id, self.now) >= STARVATION {
            Outdated::MakeRoom
        } else {
            Outdated::Replace
        };
        plan::plan_tasks(app, &tasks, outdated)
    }

    /// Notes how many tasks of an app wait for an offer.
    fn schedule(&mut self, id: &str, count: usize) {
        let Some(app) = self.present(id).filter(|_| count > 0).cloned() else {
            self.short.remove(id);
            self.scheduled.remove(id);
            self.wants_offers.remove(id);
            return self.queue.end(id);
        };
        if self.short.insert(id.to_owned(), count) < Some(count) {
            self.wants_offers.insert(id.to_owned());
        }
        self.queue.begin(id, self.now);
        let mut scheduled = self.scheduled.remove(id).unwrap_or_default();
        let count = self.missing_instances(&app, count);
        scheduled.truncate(count);
        while scheduled.len() < count.min(MAX_ANNOUNCED) {
            scheduled.insert(0, self.new_instance(&app));
        }
        self.scheduled.insert(id.to_owned(), scheduled);
    }

    /// Announces a new instance of an app, and returns the id of its first task.
    pub(in crate::engine) fn new_instance(&mut self, app: &App) -> String {
        let id = Task::new_id(app, &mut self.random);
        self.effects.announce_scheduled(app, &id);
        id
    }

    /// Asks for offers of all agents, also of those that were declined, if an app may fit them now.
    fn ask_for_offers(&mut self) {
        let now = self.now;
        if !self.is_subscribed()
            || self
                .revived_at
                .is_some_and(|at| now.since(at) < self.rules.revive_interval)
        {
            return;
        }
        let before = self.wants_offers.len();
        self.wants_offers.retain(|app| self.backoff.delays(app, now));
        if std::mem::take(&mut self.wants_all_offers) || self.wants_offers.len() < before {
            self.revived_at = Some(now);
            self.effects.calls.push(Call::Revive);
        }
    }
}
