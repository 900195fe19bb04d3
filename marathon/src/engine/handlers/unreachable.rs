//! Tasks whose agents are unreachable. Their apps say when they are replaced and when they are forgotten (`unreachableStrategy`).

use mesoscloud_marathon_api::constraint::Operator;
use mesoscloud_marathon_api::definition::Absence;

use super::announce::Condition;
use crate::engine::effects::Key;
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::scheduling::spread::Spread;
use crate::engine::scheduling::victims;
use crate::engine::state::State;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::task::Task;

impl State {
    /// The tasks that count as instances of an app.
    pub fn active_tasks_of(&self, app: &str) -> Vec<&Task> {
        self.tasks.of(app).filter(|task| !task.is_inactive).collect()
    }

    /// What becomes of a task if its agent is unreachable.
    pub(in crate::engine) fn absence(&self, task: &Task) -> Option<Absence> {
        let since = task.unreachable_since?;
        // Nobody waits for a task that was killed, or whose app was deleted.
        let app = self.apps.get(&task.app).filter(|_| task.killed_at.is_none());
        let decided = app.map(|app| app.unreachable_strategy.decide(self.now.since(since)));
        Some(decided.unwrap_or(Absence::Expunged))
    }

    /// Replaces and forgets the tasks whose agents have been unreachable for long enough.
    pub(in crate::engine) fn give_up_unreachable(&mut self) {
        let absent = self
            .tasks
            .values()
            .filter_map(|task| Some((self.absence(task)?, task)));
        let due = absent.filter(|(absence, task)| match absence {
            Absence::Awaited => false,
            Absence::Replaced => !task.is_inactive,
            Absence::Expunged => true,
        });
        let due: Vec<(Absence, Task)> = due.map(|(absence, task)| (absence, task.clone())).collect();
        for (absence, task) in due {
            self.apply_absence(task, absence);
        }
    }

    /// Waits for a task whose agent is unreachable, replaces it, or forgets it.
    pub(in crate::engine) fn apply_absence(&mut self, mut task: Task, absence: Absence) {
        self.effects.changed.insert(Key::Tasks(task.app.clone()));
        self.touched.insert(task.app.clone());
        if absence != Absence::Awaited && !task.is_inactive {
            task.is_inactive = true;
            self.effects.announce(&task, Condition::UnreachableInactive);
            // Constraints may allow what they did not before.
            self.wants_offers.insert(task.app.clone());
        }
        if absence == Absence::Expunged {
            tracing::info!("expunging the task {}, whose agent is unreachable", task.id);
            self.tasks.remove(&task.id);
        } else {
            self.tasks.insert(task);
        }
    }

    /// Takes back a task that had been replaced. If constraints do not allow it beside those that were placed meanwhile, one of them goes.
    pub(in crate::engine) fn readmit(&mut self, id: &str) {
        let Some((task, app)) = self
            .tasks
            .get(id)
            .and_then(|task| Some((task, self.present(&task.app)?)))
        else {
            return;
        };
        let stays = |task: &&Task| !is_outdated(app, task) && task.killed_at.is_none();
        let mut rivals: Vec<&Task> = self.active_tasks_of(&app.id).into_iter().filter(stays).collect();
        let mut spread = Spread::new(app);
        rivals
            .iter()
            .filter(|other| other.id != id)
            .for_each(|other| spread.add(&other.attributes));
        let violated = spread
            .violated(&task.attributes)
            .filter(|constraint| constraint.operator != Operator::GroupBy);
        let fields: Vec<&String> = violated.map(|constraint| &constraint.field).collect();
        if fields.is_empty() || !stays(&task) {
            return;
        }
        rivals.retain(|other| {
            fields
                .iter()
                .all(|field| other.attributes.get(*field) == task.attributes.get(*field))
        });
        if let Some(victim) = victims::choose(app, rivals, &[], 1)
            .first()
            .map(|victim| victim.id.clone())
        {
            self.kill_known(&[victim], KillReason::Constraint);
        }
    }
}
