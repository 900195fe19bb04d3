//! What a master sends to a framework.

use serde::{Deserialize, Serialize};

use super::offer::Offer;
use super::values::{Id, Nanoseconds};

#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Event {
    Subscribed {
        subscribed: Subscribed,
    },
    Offers {
        offers: Offers,
    },
    Update {
        update: Box<Update>,
    },
    /// The master rejects or ends the subscription.
    Error {
        error: Error,
    },
    /// A heartbeat, for example. A rescinded offer needs nothing either: its launches come back as lost tasks.
    #[serde(other)]
    Other,
}

#[derive(Debug, Deserialize)]
pub struct Subscribed {
    pub framework_id: Id,
}

#[derive(Debug, Deserialize)]
pub struct Offers {
    #[serde(default)]
    pub offers: Vec<Offer>,
}

#[derive(Debug, Deserialize)]
pub struct Update {
    pub status: TaskStatus,
}

#[derive(Debug, Deserialize)]
pub struct Error {
    pub message: String,
}

impl Error {
    /// Whether the master has ended the framework and all its tasks, and will not accept its id again (`master.cpp`).
    pub fn is_removal(&self) -> bool {
        matches!(
            self.message.as_str(),
            "Framework has been removed" | "Completed framework attempted to re-register"
        )
    }
}

#[derive(Debug, Deserialize)]
pub struct TaskStatus {
    pub task_id: Id,
    pub state: TaskState,
    pub agent_id: Option<Id>,
    #[serde(default)]
    pub message: String,
    pub source: Option<Source>,
    /// The result of the health check that the executor makes.
    pub healthy: Option<bool>,
    /// Present if the status is sent again until it is acknowledged.
    pub uuid: Option<String>,
    /// Present if the agent may come back.
    pub unreachable_time: Option<Nanoseconds>,
    container_status: Option<ContainerStatus>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub enum Source {
    #[serde(rename = "SOURCE_MASTER")]
    Master,
    #[serde(other)]
    AgentOrExecutor,
}

#[derive(Debug, Deserialize)]
struct ContainerStatus {
    #[serde(default)]
    network_infos: Vec<NetworkStatus>,
}

#[derive(Debug, Deserialize)]
struct NetworkStatus {
    #[serde(default)]
    ip_addresses: Vec<AddressStatus>,
}

#[derive(Debug, Deserialize)]
struct AddressStatus {
    ip_address: Option<String>,
    protocol: Option<String>,
}

impl TaskStatus {
    /// The addresses of the task's container, each with its protocol.
    pub fn ip_addresses(&self) -> impl Iterator<Item = (&str, &str)> {
        let networks = self
            .container_status
            .iter()
            .flat_map(|status| &status.network_infos);
        let addresses = networks.flat_map(|network| &network.ip_addresses);
        addresses.filter_map(|it| {
            Some((
                it.ip_address.as_deref()?,
                it.protocol.as_deref().unwrap_or("IPv4"),
            ))
        })
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TaskState {
    #[default]
    #[serde(rename = "TASK_STAGING")]
    Staging,
    #[serde(rename = "TASK_STARTING")]
    Starting,
    #[serde(rename = "TASK_RUNNING")]
    Running,
    #[serde(rename = "TASK_KILLING")]
    Killing,
    #[serde(rename = "TASK_UNREACHABLE")]
    Unreachable,
    #[serde(rename = "TASK_FINISHED")]
    Finished,
    #[serde(rename = "TASK_FAILED")]
    Failed,
    #[serde(rename = "TASK_KILLED")]
    Killed,
    #[serde(rename = "TASK_ERROR")]
    Error,
    #[serde(rename = "TASK_LOST")]
    Lost,
    #[serde(rename = "TASK_DROPPED")]
    Dropped,
    #[serde(rename = "TASK_GONE")]
    Gone,
    #[serde(rename = "TASK_GONE_BY_OPERATOR")]
    GoneByOperator,
    #[serde(rename = "TASK_UNKNOWN")]
    Unknown,
    /// A state of a newer Mesos.
    #[serde(other)]
    Unrecognized,
}

impl TaskState {
    /// Whether the task has ended. A state that is not known here does not say so.
    pub fn is_terminal(self) -> bool {
        !matches!(
            self,
            Self::Staging
                | Self::Starting
                | Self::Running
                | Self::Killing
                | Self::Unreachable
                | Self::Unrecognized
        )
    }
}
