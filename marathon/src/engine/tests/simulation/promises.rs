//! What users rely on. It is stated in their terms, and judged by what the tasks really do, not by what Marathon believes.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Operator;

use super::world::World;
use crate::engine::State;
use crate::engine::tasks::task::Task;
use crate::mesos::Call;

fn is_current(app: &App, task: &Task) -> bool {
    task.version >= app.version_info.last_config_change_at
}

/// How many tasks of an app must be healthy, and how many there can be.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // At most eight.
fn limits(app: &App) -> (usize, usize) {
    let share = |share: f64| f64::from(app.instances) * share;
    let minimum = share(app.upgrade_strategy.minimum_health_capacity).ceil() as usize;
    let maximum = share(1.0 + app.upgrade_strategy.maximum_over_capacity) as usize;
    match (minimum == maximum, app.is_resident()) {
        (true, true) => (minimum.saturating_sub(1), maximum),
        (true, false) => (minimum, maximum + 1),
        (false, _) => (minimum, maximum),
    }
}

impl World {
    /// Lets Marathon decide, and checks each kill of a task that serves.
    pub(super) fn watch_kills(&mut self, decide: impl FnOnce(&mut State)) {
        let earlier_calls = self.marathon.effects.calls.len();
        decide(&mut self.marathon);
        let victims = self.marathon.effects.calls[earlier_calls..]
            .iter()
            .filter_map(|call| match call {
                Call::Kill { kill } => Some(kill.task_id.value.as_str()),
                _ => None,
            });
        let victims: Vec<&str> = victims.collect();
        for id in &victims {
            let is_first = self.condemned.insert((*id).to_owned());
            // Behind a firewall, a task that serves cannot be told from one that hangs.
            if is_first && !self.is_firewalled && self.witness.surely_serves(id) {
                self.assert_dispensable(id);
            }
        }
    }

    /// A task that serves is killed only if it is outdated or one too many, if enough others serve, and if no useless one could go instead.
    fn assert_dispensable(&self, id: &str) {
        let victim = self.marathon.tasks.get(id);
        let Some((victim, app)) = victim.and_then(|it| Some((it, self.marathon.apps.get(&it.app)?))) else {
            return;
        };
        let instances = usize::try_from(app.instances).unwrap();
        // Their data decide which instances stay, as `super::volumes` checks.
        if app.is_resident() && self.marathon.task_views(&app.id).count() > instances {
            return;
        }
        let mut kept = self.marathon.active_tasks_of(&app.id);
        kept.retain(|task| task.killed_at.is_none());
        assert!(
            !is_current(app, victim) || kept.len() >= instances,
            "{id} was killed, although it served and was needed"
        );
        let serving = kept
            .iter()
            .filter(|task| self.witness.may_serve(&task.id))
            .count();
        let mut alike = kept
            .iter()
            .filter(|task| is_current(app, task) == is_current(app, victim));
        assert!(
            alike.all(|task| self.witness.may_serve(&task.id)),
            "{id} was killed, although it served, and a useless task was kept"
        );
        assert!(
            serving >= limits(app).0,
            "{id} was killed, although it served, and only {serving} of {instances} tasks serve"
        );
    }

    /// Lets Marathon use offers. It never launches more tasks than an app allows. Others may come back.
    pub(super) fn watch_launches(&mut self, launch: impl FnOnce(&mut State)) {
        let count = |state: &State, app: &str| state.active_tasks_of(app).len();
        let apps = self.marathon.apps.keys();
        let before: Vec<(String, usize)> = apps.map(|id| (id.clone(), count(&self.marathon, id))).collect();
        self.watch_kills(launch);
        for (id, before) in before {
            let (now, most) = (count(&self.marathon, &id), limits(&self.marathon.apps[&id]).1);
            assert!(now <= before.max(most), "{id} has {now} tasks, and allows {most}");
        }
    }

    /// At rest, the tasks of each app are where its constraints allow them. Failures can leave groups uneven, but deployments cannot.
    pub(super) fn assert_constraints(&self, are_groups_even: bool) {
        for app in self.marathon.apps.values() {
            let tasks: Vec<&Task> = self
                .marathon
                .tasks
                .of(&app.id)
                .filter(|task| is_current(app, task))
                .collect();
            for constraint in &app.constraints {
                let mut counts = BTreeMap::<&str, usize>::new();
                for task in &tasks {
                    *counts.entry(&task.attributes[&constraint.field]).or_default() += 1;
                }
                let largest = counts.values().copied().max().unwrap_or(0);
                let holds = match (constraint.operator, constraint.value()) {
                    (Operator::Unique, _) => largest <= 1,
                    (Operator::MaxPer, _) => largest <= 2,
                    (Operator::GroupBy, _) => !are_groups_even || largest <= tasks.len().div_ceil(2),
                    (Operator::Cluster, None) => counts.len() <= 1,
                    (Operator::Cluster, Some(rack)) => counts.keys().all(|other| *other == rack),
                    _ => counts.keys().all(|host| ["h0", "h3"].contains(host)),
                };
                assert!(holds, "{} has {counts:?} despite {constraint:?}", app.id);
            }
        }
    }
}
