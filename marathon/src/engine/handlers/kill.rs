//! The one way to kill a task. Each kill has a reason, which is checked against the guarantees, logged, counted and shown with the app.

use std::time::Duration;

use mesoscloud_marathon_api::id::app_of;
use mesoscloud_marathon_api::time::Timestamp;

use super::announce::Condition;
use crate::engine::effects::Key;
use crate::engine::state::State;
use crate::engine::tasks::kill::{KillReason, TaskKill};
use crate::engine::tasks::task::Task;
use crate::mesos::{Call, TaskRef, TaskState};

/// A kill is repeated if the task has not ended this long after its grace period.
const KILL_RETRY_INTERVAL: Duration = Duration::from_secs(15);

impl State {
    /// Kills tasks of one app, as far as the guarantees allow that for this reason. Returns how many it has killed. What follows is decided
    /// when they have ended.
    pub(super) fn kill(&mut self, victims: &[TaskRef], reason: KillReason, detail: &str) -> usize {
        let unknown = |victim: &TaskRef| Task {
            id: victim.task_id.value.clone(),
            app: app_of(&victim.task_id.value).unwrap_or_default(),
            ..Task::default()
        };
        let tasks = victims.iter().map(|victim| {
            let known = self.tasks.get(&victim.task_id.value);
            known.cloned().unwrap_or_else(|| unknown(victim))
        });
        let tasks: Vec<Task> = tasks.filter(|task| task.killed_at.is_none()).collect();
        let mut admitted: Vec<&Task> = tasks.iter().collect();
        if let Some(app) = tasks.first().and_then(|task| self.apps.get(&task.app)) {
            let kills = self.kills.entry(app.id.clone()).or_default();
            admitted = kills.admit(reason, app, &self.tasks, admitted, self.now);
        }
        for task in &admitted {
            self.record_kill(task, reason, detail);
            if self.tasks.get(&task.id).is_some() {
                self.announce_kill(task);
                self.send_kill(task.reference());
            } else if let Some(victim) = victims.iter().find(|it| it.task_id.value == task.id) {
                self.send_kill(victim.clone());
            }
        }
        admitted.len()
    }

    /// Kills the known tasks with these ids, which belong to one app.
    pub(in crate::engine) fn kill_known(&mut self, ids: &[impl AsRef<str>], reason: KillReason) {
        let tasks = ids.iter().filter_map(|id| self.tasks.get(id.as_ref()));
        let victims: Vec<TaskRef> = tasks.map(Task::reference).collect();
        self.kill(&victims, reason, "");
    }

    /// Kills a task that has no record, or repeats its kill if its grace period is over.
    pub(super) fn kill_unknown(&mut self, victim: TaskRef) {
        let id = victim.task_id.value.clone();
        match self.unknown_tasks.grace_until(&id) {
            Some(until) if self.now < until => return,
            Some(_) => self.send_kill(victim),
            None => _ = self.kill(&[victim], KillReason::UnknownTask, ""),
        }
        let app = app_of(&id).and_then(|app| self.apps.get(&app));
        let seconds = app.and_then(|app| app.task_kill_grace_period_seconds);
        self.unknown_tasks
            .note_kill(&id, self.now + Duration::from_secs(seconds.unwrap_or(0)));
    }

    /// Kills a task for a client.
    pub fn kill_task(&mut self, id: &str) {
        self.repeat_kill(id);
        self.kill_known(&[id], KillReason::Requested);
    }

    /// Kills a task and forgets it at once, so that a new instance takes its place. Its persistent volumes are destroyed, even if it has
    /// ended before.
    pub fn wipe_task(&mut self, id: &str) {
        self.release_task(id);
        self.repeat_kill(id);
        self.kill_known(&[id], KillReason::Wiped);
        if let Some(task) = self.tasks.remove(id) {
            self.unknown_tasks
                .note_kill(id, task.killed_at.unwrap_or(self.now) + task.grace_period());
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
            self.touched.insert(task.app);
        }
    }

    /// Kills the tasks that have not started in time, and repeats the kills that have had no effect.
    pub(super) fn kill_late_tasks(&mut self, registered_at: Timestamp) {
        let is_late = |task: &&Task| match task.killed_at {
            Some(at) => self.now.since(at) >= task.grace_period().saturating_add(KILL_RETRY_INTERVAL),
            None => {
                task.is_staging()
                    && self.now.since(task.staged_at.max(registered_at)) >= self.rules.launch_timeout
            }
        };
        let late = self.tasks.values().filter(is_late);
        for id in late.map(|task| task.id.clone()).collect::<Vec<_>>() {
            self.repeat_kill(&id);
            self.kill_known(&[id], KillReason::LaunchTimeout);
        }
    }

    /// Sends the kill of a task again if it has been killed, unless it is in its grace period.
    pub(super) fn repeat_kill(&mut self, id: &str) {
        let is_due = |task: &&Task| {
            task.killed_at
                .is_some_and(|at| self.now.since(at) >= task.grace_period())
        };
        if let Some(victim) = self.tasks.get(id).filter(is_due).map(Task::reference) {
            self.send_kill(victim);
        }
    }

    fn send_kill(&mut self, kill: TaskRef) {
        if let Some(task) = self.tasks.get_mut(&kill.task_id.value) {
            task.is_kill_lost = self.registered_at.is_none() || task.unreachable_since.is_some();
            // The next leader has to know when the grace period has begun.
            if task.killed_at.replace(self.now).is_none() || !task.grace_period().is_zero() {
                self.effects.changed.insert(Key::Tasks(task.app.clone()));
            }
        }
        self.effects.calls.push(Call::Kill { kill });
    }

    fn announce_kill(&mut self, task: &Task) {
        // The original announces the instance's new goal by repeating its condition.
        self.effects.announce(task, task.state.into());
        if self.rules.announces_killing && task.unreachable_since.is_none() {
            self.effects.announce_status(task, TaskState::Killing, "");
            self.effects.announce(task, Condition::Killing);
        }
    }

    /// Logs and counts a kill, and keeps it to show it with the app.
    pub(super) fn record_kill(&mut self, task: &Task, reason: KillReason, detail: &str) {
        let message = reason.describe(detail);
        tracing::info!(
            "the task {} is killed ({reason:?}), because {}",
            task.id,
            message.escape_debug()
        );
        self.effects.kills.push(reason);
        if self.apps.contains_key(&task.app) {
            self.kills.entry(task.app.clone()).or_default().last = Some(TaskKill {
                task_id: task.id.clone(),
                host: task.host.clone(),
                version: task.version.clone(),
                reason,
                message,
                timestamp: self.now,
            });
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
        }
    }

    /// Why a task of this app was last killed.
    pub fn last_kill(&self, app: &str) -> Option<&TaskKill> {
        self.kills.get(app)?.last.as_ref()
    }
}
