//! What an app's definition consists of. This is also how the API shows it: most fields are left out while they have their
//! default.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::error::ValidationError;

/// Whether a field can be left out.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

pub type Labels = BTreeMap<String, String>;

/// The network in which an app's tasks listen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NetworkMode {
    #[default]
    Container,
    Host,
    #[serde(rename = "container/bridge")]
    Bridge,
}

/// The protocols of a port. Both orders exist so that an app is shown as it was written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PortProtocol {
    #[default]
    Tcp,
    Udp,
    #[serde(rename = "udp,tcp")]
    UdpTcp,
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

/// The containerizer that runs a task.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ContainerKind {
    #[default]
    Docker,
    Mesos,
}

/// Whether a task can write to a volume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum VolumeMode {
    #[default]
    Rw,
    Ro,
}

/// How a health check is made, and by whom.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum CheckProtocol {
    #[default]
    Http,
    Https,
    Tcp,
    Command,
    MesosTcp,
    MesosHttp,
    MesosHttps,
}

/// The protocol of a readiness check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Scheme {
    #[default]
    Http,
    Https,
}

/// The version of IP that a health check uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum IpProtocol {
    #[default]
    #[serde(rename = "IPv4")]
    V4,
    #[serde(rename = "IPv6")]
    V6,
}

/// Which tasks are killed first, if nothing else distinguishes them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum KillSelection {
    #[default]
    YoungestFirst,
    OldestFirst,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct VersionInfo {
    pub last_scaling_at: String,
    pub last_config_change_at: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Network {
    #[serde(skip_serializing_if = "is_default")]
    pub name: Option<String>,
    pub mode: NetworkMode,
    #[serde(skip_serializing_if = "is_default")]
    pub labels: Labels,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PortDefinition {
    pub port: u16,
    #[serde(skip_serializing_if = "is_default")]
    pub labels: Labels,
    #[serde(skip_serializing_if = "is_default")]
    pub name: Option<String>,
    pub protocol: PortProtocol,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PortMapping {
    pub container_port: u16,
    #[serde(skip_serializing_if = "is_default")]
    pub host_port: Option<u16>,
    pub labels: Labels,
    #[serde(skip_serializing_if = "is_default")]
    pub name: Option<String>,
    pub protocol: PortProtocol,
    pub service_port: u16,
    #[serde(skip_serializing_if = "is_default")]
    pub network_names: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Container {
    #[serde(rename = "type")]
    pub kind: ContainerKind,
    #[serde(skip_serializing_if = "is_default")]
    pub docker: Option<Docker>,
    pub volumes: Vec<Volume>,
    #[serde(skip_serializing_if = "is_default")]
    pub port_mappings: Option<Vec<PortMapping>>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Docker {
    pub image: String,
    pub privileged: bool,
    pub parameters: Vec<Parameter>,
    pub force_pull_image: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Parameter {
    pub key: String,
    pub value: String,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Volume {
    pub container_path: String,
    #[serde(skip_serializing_if = "is_default")]
    pub host_path: Option<String>,
    pub mode: VolumeMode,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Fetch {
    pub uri: String,
    pub extract: bool,
    pub executable: bool,
    pub cache: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub dest_path: Option<String>,
}

impl Default for Fetch {
    fn default() -> Self {
        Self {
            uri: String::new(),
            extract: true,
            executable: false,
            cache: false,
            dest_path: None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HealthCheck {
    #[serde(skip_serializing_if = "is_default")]
    pub command: Option<CommandValue>,
    pub grace_period_seconds: u64,
    /// Only HTTP and HTTPS checks of Marathon have it.
    #[serde(skip_serializing_if = "is_default")]
    pub ignore_http1xx: Option<bool>,
    pub interval_seconds: u64,
    pub max_consecutive_failures: u32,
    #[serde(skip_serializing_if = "is_default")]
    pub path: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub port: Option<u16>,
    #[serde(skip_serializing_if = "is_default")]
    pub port_index: Option<usize>,
    pub protocol: CheckProtocol,
    pub ip_protocol: IpProtocol,
    pub timeout_seconds: u64,
    pub delay_seconds: u64,
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self {
            command: None,
            grace_period_seconds: 300,
            ignore_http1xx: None,
            interval_seconds: 60,
            max_consecutive_failures: 3,
            path: None,
            port: None,
            port_index: None,
            protocol: CheckProtocol::default(),
            ip_protocol: IpProtocol::default(),
            timeout_seconds: 20,
            delay_seconds: 15,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct CommandValue {
    pub value: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadinessCheck {
    pub name: String,
    pub protocol: Scheme,
    pub path: String,
    pub port_name: String,
    pub interval_seconds: u64,
    pub timeout_seconds: u64,
    pub http_status_codes_for_ready: Vec<u16>,
    pub preserve_last_response: bool,
}

impl Default for ReadinessCheck {
    fn default() -> Self {
        Self {
            name: "readinessCheck".to_owned(),
            protocol: Scheme::default(),
            path: "/".to_owned(),
            port_name: "http-api".to_owned(),
            interval_seconds: 30,
            timeout_seconds: 10,
            http_status_codes_for_ready: vec![200],
            preserve_last_response: false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UpgradeStrategy {
    pub maximum_over_capacity: f64,
    pub minimum_health_capacity: f64,
}

impl Default for UpgradeStrategy {
    fn default() -> Self {
        Self {
            maximum_over_capacity: 1.0,
            minimum_health_capacity: 1.0,
        }
    }
}

/// When the tasks of an unreachable agent are replaced, and when they are forgotten.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum UnreachableStrategy {
    #[serde(rename_all = "camelCase")]
    After {
        #[serde(default)]
        inactive_after_seconds: u64,
        #[serde(default)]
        expunge_after_seconds: u64,
    },
    /// `disabled`: never.
    Never(String),
}

impl Default for UnreachableStrategy {
    fn default() -> Self {
        Self::After {
            inactive_after_seconds: 0,
            expunge_after_seconds: 0,
        }
    }
}

/// What becomes of a task whose agent is unreachable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    /// It is waited for.
    Awaited,
    /// Another one takes its place, but it can still come back.
    Replaced,
    /// It is forgotten. If it comes back, it is killed.
    Expunged,
}

impl UnreachableStrategy {
    /// What becomes of a task whose agent has been unreachable for this time.
    pub fn decide(&self, time: Duration) -> Absence {
        match self {
            Self::After {
                inactive_after_seconds,
                expunge_after_seconds,
            } if time.as_secs() >= *inactive_after_seconds => {
                if time.as_secs() >= *expunge_after_seconds {
                    Absence::Expunged
                } else {
                    Absence::Replaced
                }
            }
            _ => Absence::Awaited,
        }
    }
}

impl HealthCheck {
    /// Whether Marathon itself makes the check. Others are made by the task's executor.
    pub fn is_made_by_marathon(&self) -> bool {
        matches!(
            self.protocol,
            CheckProtocol::Http | CheckProtocol::Https | CheckProtocol::Tcp
        )
    }

    /// The port to check, for a task with these host ports.
    pub fn target_port(&self, ports: &[u16]) -> Option<u16> {
        self.port
            .or_else(|| ports.get(self.port_index.unwrap_or(0)).copied())
    }
}

/// Reads an object of the API, which was checked before.
pub fn read<T: DeserializeOwned>(object: Value) -> Result<T, ValidationError> {
    serde_json::from_value(object).map_err(|error| ValidationError::invalid_json("/", &error.to_string()))
}

/// Removes the fields that are null, everywhere. They mean the same as fields that are left out.
pub fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let given = fields.into_iter().filter(|(_, value)| !value.is_null());
            given.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        Value::Array(values) => values.into_iter().map(without_nulls).collect(),
        value => value,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_task_is_replaced_and_then_forgotten_while_its_agent_is_unreachable() {
        let after = |inactive: u64, expunge: u64| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
        for (strategy, seconds, expected) in [
            // The default.
            (json!({}), 0, Absence::Expunged),
            (after(0, 60), 0, Absence::Replaced),
            (after(0, 60), 60, Absence::Expunged),
            (after(10, 60), 9, Absence::Awaited),
            (after(10, 60), 10, Absence::Replaced),
            (after(10, 60), 60, Absence::Expunged),
            (after(60, 60), 59, Absence::Awaited),
            (after(60, 60), 60, Absence::Expunged),
            (json!("disabled"), 1_000_000, Absence::Awaited),
        ] {
            let read: UnreachableStrategy = serde_json::from_value(strategy.clone()).unwrap();
            let decided = read.decide(Duration::from_secs(seconds));
            assert_eq!(decided, expected, "{strategy} after {seconds} s");
        }
    }
}
