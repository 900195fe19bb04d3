//! Why a task is killed.

use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum KillReason {
    Upgrade,
    MakeRoom,
    ScaleDown,
    Constraint,
    Unhealthy,
    LaunchTimeout,
    AppDeleted,
    Requested,
    Wiped,
    UnknownTask,
    /// Mesos has killed the task, because a Mesos health check failed.
    MesosHealthCheck,
    /// Mesos has killed the task for another reason.
    Mesos,
}

impl KillReason {
    pub const ALL: [Self; 12] = [
        Self::Upgrade,
        Self::MakeRoom,
        Self::ScaleDown,
        Self::Constraint,
        Self::Unhealthy,
        Self::LaunchTimeout,
        Self::AppDeleted,
        Self::Requested,
        Self::Wiped,
        Self::UnknownTask,
        Self::MesosHealthCheck,
        Self::Mesos,
    ];

    /// The reason in words, followed by the `detail` if there is one.
    pub fn describe(self, detail: &str) -> String {
        let text = match self {
            Self::Upgrade => "a deployment replaces it",
            Self::MakeRoom => "it has never served, and the app's next task only fits in its place",
            Self::ScaleDown => "the app has more tasks than instances",
            Self::Constraint => {
                "an unreachable task has returned, and the app's constraints do not allow both"
            }
            Self::Unhealthy => "its health check failed too often",
            Self::LaunchTimeout => "it did not start within the launch timeout",
            Self::AppDeleted => "its app was deleted",
            Self::Requested => "a client requested it",
            Self::Wiped => "a client wiped it",
            Self::UnknownTask => "Marathon has no record of it",
            Self::MesosHealthCheck => "Mesos found it unhealthy",
            Self::Mesos => "Mesos killed it without a request from Marathon",
        };
        match detail {
            "" => text.to_owned(),
            detail => format!("{text}: {detail}"),
        }
    }
}

/// The last kill of an app's task, as it is stored and as the API shows it.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TaskKill {
    pub task_id: String,
    pub host: String,
    pub version: String,
    pub reason: KillReason,
    pub message: String,
    pub timestamp: Timestamp,
}
