//! What a master sends to a framework.

use mesoscloud_marathon_api::task::TaskState;
use serde::Deserialize;

use super::offer::{Domain, Offer};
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
    master_info: Option<MasterInfo>,
}

#[derive(Debug, Deserialize)]
struct MasterInfo {
    domain: Option<Domain>,
}

impl Subscribed {
    /// The master's region. Only then can agents have one.
    pub fn region(&self) -> Option<&str> {
        let (region, _) = self.master_info.as_ref()?.domain.as_ref()?.names()?;
        Some(region)
    }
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
