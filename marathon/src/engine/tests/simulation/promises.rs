//! What users rely on. It is stated in their terms, without the functions by which Marathon decides.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Operator;

use super::apps::APPS;
use super::world::World;
use crate::engine::State;
use crate::engine::tasks::task::Task;

/// Whether a load balancer would send requests to a task that is not being killed.
fn is_healthy(task: &Task) -> bool {
    task.is_running() && (task.checks.is_empty() || task.healthy() == Some(true))
}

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
    /// Lets Marathon decide which tasks it kills. It never takes an app's healthy tasks below their minimum, and never kills a healthy
    /// one where it could kill an unhealthy one.
    pub(super) fn watch_kills(&mut self, decide: impl FnOnce(&mut State)) {
        let spared = self
            .marathon
            .tasks
            .values()
            .filter(|task| task.killed_at.is_none());
        let spared: BTreeSet<String> = spared.map(|task| task.id.clone()).collect();
        decide(&mut self.marathon);
        for app in self.marathon.apps.values() {
            let tasks = self.marathon.active_tasks_of(&app.id).into_iter();
            let (killed, kept): (Vec<&Task>, Vec<&Task>) = tasks.partition(|task| task.killed_at.is_some());
            for victim in killed
                .iter()
                .filter(|task| spared.contains(&task.id) && is_healthy(task))
            {
                let (id, healthy) = (&victim.id, kept.iter().filter(|task| is_healthy(task)).count());
                assert!(
                    healthy >= limits(app).0,
                    "{id} was killed, and only {healthy} healthy tasks are left"
                );
                let mut alike = kept
                    .iter()
                    .filter(|task| is_current(app, task) == is_current(app, victim));
                assert!(
                    alike.all(|task| is_healthy(task)),
                    "{id} was killed, and an unhealthy task was kept"
                );
            }
        }
    }

    /// Lets Marathon use offers. It never launches more tasks than an app allows. Others may come back.
    pub(super) fn watch_launches(&mut self, launch: impl FnOnce(&mut State)) {
        let count = |state: &State| APPS.map(|app| state.active_tasks_of(app).len());
        let before = count(&self.marathon);
        self.watch_kills(launch);
        for ((id, before), now) in APPS.iter().zip(before).zip(count(&self.marathon)) {
            let most = self.marathon.apps.get(*id).map_or(0, |app| limits(app).1);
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
