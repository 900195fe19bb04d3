//! Networks and ports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Labels by their names.
pub type Labels = BTreeMap<String, String>;

/// A network that an app's tasks join.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Network {
    /// The name of a container network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The kind of network.
    pub mode: NetworkMode,
    /// Labels for the network's plugin.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
}

/// The kind of a network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NetworkMode {
    /// A named network, in which each task has its own address.
    #[default]
    Container,
    /// The network of the agent.
    Host,
    /// A private network on the agent, which is reached through host ports.
    #[serde(rename = "container/bridge")]
    Bridge,
}

/// A port of an app on the host's network.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PortDefinition {
    /// The service port, and with `requirePorts` also the host port. 0 is assigned by Marathon.
    pub port: u16,
    /// Labels for service discovery.
    #[serde(skip_serializing_if = "Labels::is_empty")]
    pub labels: Labels,
    /// The name, which is unique within the app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// TCP, UDP or both.
    pub protocol: PortProtocol,
}

/// A port of a container that has its own network.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PortMapping {
    /// The port inside the container. 0 is the same as the host port.
    pub container_port: u16,
    /// The port on the agent, if there is one. 0 is any that is free.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_port: Option<u16>,
    /// Labels for service discovery.
    pub labels: Labels,
    /// The name, which is unique within the app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// TCP, UDP or both.
    pub protocol: PortProtocol,
    /// The port for load balancers. 0 is assigned by Marathon.
    pub service_port: u16,
    /// The networks to which the mapping applies, or none for all of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub network_names: Vec<String>,
}

/// The protocols of a port. Both orders exist so that an app is shown as it was written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PortProtocol {
    /// Only TCP.
    #[default]
    Tcp,
    /// Only UDP.
    Udp,
    /// UDP and TCP.
    #[serde(rename = "udp,tcp")]
    UdpTcp,
    /// TCP and UDP.
    #[serde(rename = "tcp,udp")]
    TcpUdp,
}

impl PortProtocol {
    /// The name of each protocol.
    pub fn names(self) -> &'static [&'static str] {
        match self {
            Self::Tcp => &["tcp"],
            Self::Udp => &["udp"],
            Self::UdpTcp => &["udp", "tcp"],
            Self::TcpUdp => &["tcp", "udp"],
        }
    }
}
