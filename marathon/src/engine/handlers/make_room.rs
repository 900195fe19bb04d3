//! An upgrade in a full cluster. Old tasks that have never been healthy serve nobody, so they give up their room, one at a time.
//!
//! This is decided with an offer at hand. It proves that the master is reachable, and shows whether a new task would then fit.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_marathon_api::app::App;

use super::candidate::{Candidate, Index};
use crate::engine::scheduling::matcher::Demand;
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::task::{Fitness, Task};

/// How long a task has for its first health check before it can lose its room.
const START_TIME: Duration = Duration::from_secs(30);

impl State {
    /// Called for an app whose next task has fitted none of the offers.
    pub(super) fn make_room(&mut self, app: &App, candidates: &mut [Candidate], index: &Index) {
        if app.is_resident() || !self.replaces(&app.id) {
            return;
        }
        let mut useless = BTreeMap::<usize, Vec<(&Task, Demand<'_>)>>::new();
        for task in self
            .tasks
            .of(&app.id)
            .filter(|task| is_outdated(app, task) && task.has_never_been_healthy())
        {
            // The resources of the task must be of a kind that the new one accepts.
            let old = self.definition_of(task);
            let old = old.filter(|old| {
                old.role == app.role && old.accepted_resource_roles == app.accepted_resource_roles
            });
            if let Some((old, candidate)) = old.zip(index.of_agent(&app.role, &task.slave)) {
                useless
                    .entry(candidate)
                    .or_default()
                    .push((task, Demand::of(old, self.policy())));
            }
        }
        if useless.is_empty() {
            return;
        }
        // The last one must have made a difference.
        let is_pending = |task: &Task| {
            task.killed_at.is_some() || !is_outdated(app, task) && task.fitness() != Fitness::Ready
        };
        let is_due = !self.active_tasks_of(&app.id).into_iter().any(is_pending);
        let (demand, spread, mut victim) = (Demand::of(app, self.policy()), self.spread(app), None);
        for (candidate, tasks) in useless {
            let candidate = &mut candidates[candidate];
            let freed = tasks.iter().map(|(task, demand)| (demand, task.ports.as_slice()));
            if candidate.rejects(app, &spread).is_none() && candidate.supply.fits_with(&demand, freed) {
                candidate.is_needed_again = true;
                let mut tasks = tasks.iter().map(|(task, _)| *task);
                victim = victim.or(tasks.find(|task| is_due && self.now.since(task.staged_at) >= START_TIME));
            }
        }
        let victim = victim.map(Task::reference);
        self.kill(victim.as_slice(), KillReason::MakeRoom, "");
    }
}
