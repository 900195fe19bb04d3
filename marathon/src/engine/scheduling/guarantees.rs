//! Which kills the guarantees of `marathon/README.md` allow, whatever part of the engine asks for them.

use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::plan::capacity;
use crate::engine::tasks::collection::Tasks;
use crate::engine::tasks::kill::{KillReason, TaskKill};
use crate::engine::tasks::task::{Fitness, Task};

/// In this time, at most a tenth of an app's tasks are killed as unhealthy. If all fail at once, the cause is rarely in the tasks, and
/// may be over soon.
const KILL_WINDOW: Duration = Duration::from_secs(5);
const KILL_SHARE: usize = 10;

/// What is remembered of the kills of one app.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Kills {
    pub last: Option<TaskKill>,
    /// How many tasks that had been healthy were killed as unhealthy since any task of the app last passed its checks.
    #[serde(default)]
    unproven: usize,
    /// Since when tasks have been killed as unhealthy, and how many.
    #[serde(skip)]
    window: (Timestamp, usize),
}

impl Kills {
    /// Those of the `victims` that may be killed now, one after the other. They are live tasks of the `app`.
    pub fn admit<'a>(
        &mut self,
        reason: KillReason,
        app: &App,
        tasks: &Tasks,
        mut victims: Vec<&'a Task>,
        now: Timestamp,
    ) -> Vec<&'a Task> {
        let spared = || tasks.of(&app.id).filter(|task| task.killed_at.is_none());
        match reason {
            // The age of its volumes decides which instance stops, because the data are worth more than the capacity.
            KillReason::ScaleDown if app.is_resident() => {}
            KillReason::Upgrade | KillReason::ScaleDown => keep_minimum(app, spared(), &mut victims),
            KillReason::MakeRoom => victims.retain(|task| task.has_never_served()),
            KillReason::LaunchTimeout => victims.retain(|task| task.is_staging()),
            KillReason::Unhealthy => {
                if self.awaits_proof(app) && !expects_new_task(app, spared()) {
                    self.unproven = 0;
                }
                victims.retain(|task| {
                    self.admit_unhealthy(app, task, now, || spared().any(|it| it.healthy() == Some(true)))
                });
            }
            // The task that has returned makes up for this one.
            KillReason::Constraint
            // These are not Marathon's decisions.
            | KillReason::AppDeleted
            | KillReason::Requested
            | KillReason::Wiped
            | KillReason::UnknownTask
            | KillReason::MesosHealthCheck
            | KillReason::Mesos => {}
        }
        victims
    }

    fn admit_unhealthy(
        &mut self,
        app: &App,
        task: &Task,
        now: Timestamp,
        is_any_healthy: impl FnOnce() -> bool,
    ) -> bool {
        if now.since(self.window.0) >= KILL_WINDOW {
            self.window = (now, 0);
        }
        let was_healthy = !task.has_never_been_healthy();
        if self.window.1 >= share(app) || was_healthy && self.awaits_proof(app) {
            return false;
        }
        self.window.1 += 1;
        self.unproven += usize::from(was_healthy && !is_any_healthy());
        true
    }

    /// Whether no more tasks are killed as unhealthy until one passes its checks. The checks may be what is broken, as behind a firewall.
    pub fn awaits_proof(&self, app: &App) -> bool {
        self.unproven >= share(app)
    }

    /// Notes that a task has passed its checks. Returns whether that is the first since all have failed.
    pub fn note_healthy(&mut self) -> bool {
        std::mem::take(&mut self.unproven) > 0
    }
}

/// Whether a task is starting, or is still to be launched, which can show that the checks work.
fn expects_new_task<'a>(app: &App, tasks: impl Iterator<Item = &'a Task>) -> bool {
    let tasks: Vec<&Task> = tasks.filter(|task| !task.is_inactive).collect();
    tasks.len() < usize::try_from(app.instances).unwrap_or(0)
        || tasks.iter().any(|task| task.has_never_been_healthy())
}

fn share(app: &App) -> usize {
    usize::try_from(app.instances)
        .unwrap_or(0)
        .div_ceil(KILL_SHARE)
        .max(1)
}

/// Spares the victims without which fewer tasks would serve than `minimumHealthCapacity` demands.
fn keep_minimum<'a>(app: &App, tasks: impl Iterator<Item = &'a Task>, victims: &mut Vec<&Task>) {
    let (minimum, _) = capacity(app);
    let (mut ready, mut possibly_serving) = (0, 0);
    for fitness in tasks.map(Task::fitness) {
        ready += usize::from(fitness == Fitness::Ready);
        possibly_serving += usize::from(fitness.may_serve());
    }
    victims.retain(|task| {
        let fitness = task.fitness();
        let is_ready = fitness == Fitness::Ready;
        let is_needed = is_ready && ready <= minimum || fitness.may_serve() && possibly_serving <= minimum;
        if !is_needed {
            ready -= usize::from(is_ready);
            possibly_serving -= usize::from(fitness.may_serve());
        }
        !is_needed
    });
}
