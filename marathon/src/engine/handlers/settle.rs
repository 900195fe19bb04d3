//! Brings the tasks of apps in line with their definitions: after something has happened to them, and as time passes.

use std::time::Duration;

use mesoscloud_marathon_api::app::App;

use crate::engine::scheduling::plan::{self, Outdated, TaskPlan};
use crate::engine::state::State;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::task::Task;

/// How often all apps are looked at, whether or not something has happened to them.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);
/// How long a master may take to report, after the registration, which agents have come back.
const RECONCILIATION_TIME: Duration = Duration::from_secs(5);
/// How many instances of an app are announced while they wait for an offer. Further ones are announced when they are launched.
const MAX_ANNOUNCED: usize = 10;

impl State {
    /// Does what only depends on the time.
    pub fn tick(&mut self) {
        let now = self.now;
        // Without a master, nothing is known of any task.
        if let Some(registered_at) = self.registered_at {
            self.kill_late_tasks(registered_at);
            if now.since(registered_at) >= RECONCILIATION_TIME {
                self.give_up_unreachable();
            }
            self.make_room_without_offers(registered_at);
            self.reconcile_new_agents();
            self.expire_reservations(registered_at);
            self.review_roles();
        }
        if self.reviewed_at.is_none_or(|at| now.since(at) >= REVIEW_INTERVAL) {
            self.reviewed_at = Some(now);
            self.expire_history();
            self.touched.extend(self.apps.keys().cloned());
            self.touched.extend(self.tasks.apps().cloned());
        }
        self.settle();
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
            self.suspend_surplus(&id);
            let plan = self.plan_for(&id);
            let reason = match self.apps.get(&id) {
                None => KillReason::AppDeleted,
                Some(app) if app.instances == 0 => KillReason::ScaleDown,
                Some(_) => KillReason::Upgrade,
            };
            self.kill_known(&plan.replace, reason);
            self.kill_known(&plan.surplus, KillReason::ScaleDown);
            self.review_spares(&id, plan.launch);
            self.schedule(&id, plan.launch);
            self.advance_deployment(&id);
            self.review_fallback(&id);
        }
        self.ask_for_offers();
    }

    fn plan_for(&self, id: &str) -> TaskPlan {
        let Some(app) = self.apps.get(id) else {
            return plan::end_tasks(&self.tasks_of(id));
        };
        let tasks = self.active_tasks_of(id);
        if self.held_by(id).is_some() {
            return plan::keep_tasks(self.present(id).map(|before| &**before), app, &tasks);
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
        let outdated = if self.replaces(id) {
            Outdated::Replace
        } else {
            Outdated::Keep
        };
        plan::plan_tasks(app, &tasks, outdated)
    }

    /// Notes how many tasks of an app wait for an offer.
    fn schedule(&mut self, id: &str, count: usize) {
        let Some(app) = self.present(id).filter(|_| count > 0).cloned() else {
            self.short.remove(id);
            self.scheduled.remove(id);
            self.wants_offers.remove(id);
            if self.missing_tasks(id) > 0 {
                return self.queue.begin(id, self.now);
            }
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
}
