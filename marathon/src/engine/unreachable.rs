//! Tasks whose agents are unreachable. Their apps say when they are replaced and when they are forgotten (`unreachableStrategy`).

use mesoscloud_marathon_api::definition::Absence;

use super::effects::Key;
use super::state::State;
use super::task::Task;

impl State {
    /// The tasks that count as instances of an app.
    pub fn active_tasks_of(&self, app: &str) -> Vec<&Task> {
        self.tasks.of(app).filter(|task| !task.is_inactive).collect()
    }

    /// What becomes of a task if its agent is unreachable.
    pub(super) fn absence(&self, task: &Task) -> Option<Absence> {
        let since = task.unreachable_since?;
        // Nobody waits for a task that was killed, or whose app was deleted.
        let app = self.apps.get(&task.app).filter(|_| task.killed_at.is_none());
        let decided = app.map(|app| app.unreachable_strategy.decide(self.now.since(since)));
        Some(decided.unwrap_or(Absence::Expunged))
    }

    /// Replaces and forgets the tasks whose agents have been unreachable for long enough.
    pub(super) fn give_up_unreachable(&mut self) {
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
        for (absence, mut task) in due {
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
            self.touched.insert(task.app.clone());
            if absence == Absence::Expunged {
                tracing::info!("forgetting the task {}, whose agent is unreachable", task.id);
                self.tasks.remove(&task.id);
            } else {
                task.is_inactive = true;
                self.publish_instance(&task, "UnreachableInactive");
                self.tasks.insert(task);
            }
        }
    }
}
