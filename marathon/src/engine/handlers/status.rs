//! What Mesos reports of tasks.

use mesoscloud_marathon_api::definition::Absence;
use mesoscloud_marathon_api::task::IpAddress;

use super::announce::Condition;
use crate::engine::effects::Key;
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::state::State;
use crate::engine::tasks::health::Health;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::task::{Task, TaskFailure};
use crate::mesos::{Call, Source, TaskRef, TaskState, TaskStatus};

/// How much is kept of a status' message. It is stored as the app's last failure.
const MAX_MESSAGE_BYTES: usize = 16 << 10;

impl State {
    /// Handles a task's status, which Mesos sends when it changes, or when it was asked for.
    pub(in crate::engine) fn update_task(&mut self, mut status: TaskStatus) {
        status
            .message
            .truncate(status.message.floor_char_boundary(MAX_MESSAGE_BYTES));
        // A framework that is not partition-aware can only tell by the time whether the agent may come back.
        let state = match status.state {
            TaskState::Lost if status.unreachable_time.is_some() => TaskState::Unreachable,
            state => state,
        };
        if let (TaskState::Lost | TaskState::Unreachable, Some(agent)) = (state, &status.agent_id) {
            // The task may still run there when the agent comes back.
            self.agents.remove(&agent.value);
        }
        let reference = || TaskRef {
            task_id: status.task_id.clone(),
            agent_id: status.agent_id.clone(),
        };
        match (self.tasks.get(&status.task_id.value).cloned(), state) {
            (_, TaskState::Unrecognized) => {}
            (Some(task), TaskState::Unreachable) => self.lose_task(task, &status),
            (Some(task), state) if state.is_terminal() => self.end_task(task, &status),
            (Some(task), _) => self.advance_task(task, &status),
            (None, _) if self.is_task_set_aside(&status.task_id.value) => {}
            // Its launch was never stored, or Mesos has said before that it was lost.
            (None, TaskState::Staging | TaskState::Starting | TaskState::Running) => {
                self.kill_unknown(reference());
                self.unknown_tasks.record(&status.task_id.value, true, self.now);
                self.note_unknown_task(&status.task_id.value);
            }
            (None, state) => {
                let is_alive = state == TaskState::Killing;
                self.unknown_tasks
                    .record(&status.task_id.value, is_alive, self.now);
            }
        }
        if let Some(uuid) = &status.uuid {
            self.effects
                .calls
                .push(Call::acknowledge(reference(), uuid.clone()));
        }
    }

    /// Handles the status of a task that has not ended, on an agent that is reachable.
    fn advance_task(&mut self, mut task: Task, status: &TaskStatus) {
        let before = (task.started_at, task.unreachable_since, task.ip_addresses.clone());
        let was_replaced = std::mem::take(&mut task.is_inactive);
        // Statuses can arrive twice, and a response to a reconciliation can overtake them.
        let is_stale = task.is_running() && matches!(status.state, TaskState::Staging | TaskState::Starting);
        let is_news = status.state != task.state && !is_stale;
        if is_news {
            task.state = status.state;
        }
        task.unreachable_since = None;
        if status.state == TaskState::Running {
            task.started_at.get_or_insert(self.now);
            self.note_start(&task);
        }
        note_addresses(&mut task, status);
        if before != (task.started_at, task.unreachable_since, task.ip_addresses.clone()) {
            self.effects.changed.insert(Key::Tasks(task.app.clone()));
        }
        let is_repeated = status.source == Some(Source::Master);
        if is_news || status.healthy.is_some() && !is_repeated {
            self.effects.announce_status(&task, task.state, &status.message);
        }
        if is_news {
            self.effects.announce(&task, task.state.into());
        }
        let id = &status.task_id.value;
        self.touched.insert(task.app.clone());
        self.tasks.insert(task);
        if status.state == TaskState::Running {
            let result = status
                .healthy
                .map(|is_healthy| is_healthy.then_some(()).ok_or(status.message.as_str()));
            self.record_reported_health(id, result, is_repeated);
        }
        if was_replaced {
            self.readmit(id);
        }
    }

    /// Handles the status of a task whose agent is unreachable. That is not the app's failure, and delays no launch.
    fn lose_task(&mut self, mut task: Task, status: &TaskStatus) {
        if task.unreachable_since.is_some() {
            return;
        }
        (task.state, task.unreachable_since) = (TaskState::Unreachable, Some(self.now));
        task.health.iter_mut().for_each(Health::forget_failures);
        self.effects
            .announce_status(&task, TaskState::Unreachable, &status.message);
        let absence = self.absence(&task).unwrap_or(Absence::Awaited);
        if absence == Absence::Awaited {
            self.effects.announce(&task, Condition::Unreachable);
        }
        self.apply_absence(task, absence);
    }

    /// Forgets a task that has ended. If it has ended by itself, the next launch is delayed, and a failure is kept to show it with the app.
    fn end_task(&mut self, mut task: Task, status: &TaskStatus) {
        self.tasks.remove(&task.id);
        if status.state == TaskState::Finished {
            self.note_start(&task);
        }
        self.note_end(&task, status.state);
        if status.state == TaskState::Killed && task.killed_at.is_none() {
            self.record_kill_by_mesos(&task, status);
        }
        note_addresses(&mut task, status);
        self.effects.announce_status(&task, status.state, &status.message);
        self.effects.announce(&task, status.state.into());
        self.effects.changed.insert(Key::Tasks(task.app.clone()));
        self.touched.insert(task.app.clone());
        // Constraints may allow what they did not before.
        self.wants_offers.insert(task.app.clone());
        let Some(app) = self
            .present(&task.app)
            .filter(|_| self.apps.contains_key(&task.app))
            .cloned()
        else {
            return;
        };
        // Then an offer or an agent is gone, which says nothing about the app. What an agent rejects would fail there again.
        let is_lost = (status.source == Some(Source::Master) || task.started_at.is_some())
            && !matches!(
                status.state,
                TaskState::Error | TaskState::Failed | TaskState::Finished | TaskState::Killed
            );
        if is_lost && task.started_at.is_none() {
            return;
        }
        let was_killed = status.state == TaskState::Killed || task.killed_at.is_some();
        // The failures of an old version must not delay the one that replaces it.
        if !is_outdated(&app, &task) || !self.replaces(&app.id) {
            if !is_lost && !was_killed {
                self.backoff.increase(&app, task.staged_at, self.now);
            }
            if !task.is_inactive && task.volumes.is_empty() {
                self.scheduled
                    .entry(app.id.clone())
                    .or_default()
                    .extend(task.next_id());
            }
        }
        if !matches!(status.state, TaskState::Killed | TaskState::Finished) {
            self.record_failure(&task, status.state, &status.message);
        }
    }

    fn record_kill_by_mesos(&mut self, task: &Task, status: &TaskStatus) {
        if status.healthy != Some(false) {
            return self.record_kill(task, KillReason::Mesos, &status.message);
        }
        self.record_kill(task, KillReason::MesosHealthCheck, &status.message);
        if self.apps.contains_key(&task.app) {
            self.record_health_failure(task, &status.message);
        }
    }

    /// Keeps that a task was killed as unhealthy, in the original's words.
    pub(super) fn record_health_failure(&mut self, task: &Task, cause: &str) {
        let message = format!("Task was killed since health check failed. Reason: {cause}");
        self.record_failure(task, TaskState::Killed, &message);
    }

    /// Keeps how a task failed, to show it with the app.
    fn record_failure(&mut self, task: &Task, state: TaskState, message: &str) {
        let failure = TaskFailure {
            app_id: task.app.clone(),
            task_id: task.id.clone(),
            slave_id: task.slave.clone(),
            host: task.host.clone(),
            version: task.version.clone(),
            state,
            message: message.to_owned(),
            timestamp: self.now,
        };
        self.failures.insert(task.app.clone(), failure);
        self.effects.changed.insert(Key::Tasks(task.app.clone()));
    }
}

/// Not every status repeats the container's addresses.
fn note_addresses(task: &mut Task, status: &TaskStatus) {
    let addresses = status.ip_addresses().map(|(address, protocol)| IpAddress {
        ip_address: Some(address.to_owned()),
        protocol: protocol.to_owned(),
    });
    let addresses: Vec<IpAddress> = addresses.collect();
    if !addresses.is_empty() {
        task.ip_addresses = addresses;
    }
}
