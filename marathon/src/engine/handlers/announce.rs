//! The events that report changes of tasks and their instances.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id::instance_of;
use serde::Serialize;
use serde_json::json;

use crate::engine::effects::Effects;
use crate::engine::tasks::task::Task;
use crate::mesos::TaskState;

/// The condition of an instance, as `instance_changed_event` has it (`Condition.scala`).
#[derive(Debug, Clone, Copy, Serialize)]
pub enum Condition {
    Scheduled,
    Provisioned,
    Staging,
    Starting,
    Running,
    Killing,
    Unreachable,
    UnreachableInactive,
    Finished,
    Failed,
    Killed,
    Error,
    Dropped,
    Gone,
    Unknown,
}

impl From<TaskState> for Condition {
    fn from(state: TaskState) -> Self {
        match state {
            TaskState::Staging => Self::Staging,
            TaskState::Starting => Self::Starting,
            TaskState::Running => Self::Running,
            TaskState::Killing => Self::Killing,
            TaskState::Unreachable => Self::Unreachable,
            TaskState::Finished => Self::Finished,
            TaskState::Failed => Self::Failed,
            TaskState::Killed => Self::Killed,
            TaskState::Error => Self::Error,
            TaskState::Dropped => Self::Dropped,
            TaskState::Lost | TaskState::Gone | TaskState::GoneByOperator => Self::Gone,
            TaskState::Unknown | TaskState::Unrecognized => Self::Unknown,
        }
    }
}

impl Effects {
    /// Publishes a status of a task.
    pub(in crate::engine) fn announce_status(&mut self, task: &Task, state: TaskState, message: &str) {
        let event = json!({
            "slaveId": task.slave, "taskId": task.id, "taskStatus": state, "message": message, "appId": task.app,
            "host": task.host, "ipAddresses": task.ip_addresses, "ports": task.ports, "version": task.version,
        });
        self.publish("status_update_event", event);
    }

    /// Publishes the condition of a task's instance.
    pub(in crate::engine) fn announce(&mut self, task: &Task, condition: Condition) {
        let event = json!({
            "instanceId": task.instance_id(), "condition": condition, "runSpecId": task.app,
            "agentId": task.slave, "host": task.host, "runSpecVersion": task.version,
        });
        self.publish("instance_changed_event", event);
    }

    /// Publishes that an app has a new instance, which waits for an offer.
    pub(in crate::engine) fn announce_scheduled(&mut self, app: &App, task_id: &str) {
        let event = json!({
            "instanceId": instance_of(task_id), "condition": Condition::Scheduled, "runSpecId": app.id,
            "agentId": null, "host": null, "runSpecVersion": app.version,
        });
        self.publish("instance_changed_event", event);
    }
}
