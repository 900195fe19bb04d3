//! The description of a task that is to be launched.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::definition::{ContainerKind, IpProtocol, VolumeMode};
use serde::{Serialize, Serializer};

use super::resource::Portion;
use super::values::{Id, Nanoseconds};

#[derive(Debug, Serialize)]
pub struct TaskInfo {
    pub name: String,
    pub task_id: Id,
    pub agent_id: Id,
    pub resources: Vec<Portion>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<&'static str, Limit>,
    pub command: CommandInfo,
    pub container: Option<ContainerInfo>,
    pub health_check: Option<HealthCheckInfo>,
    pub kill_policy: Option<KillPolicy>,
    pub labels: Labels,
    pub discovery: DiscoveryInfo,
}

/// The most that a task may use of a resource. It can be infinite.
#[derive(Debug, Serialize)]
pub struct Limit {
    #[serde(serialize_with = "number_or_infinity")]
    pub value: f64,
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
fn number_or_infinity<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    if value.is_finite() {
        serializer.serialize_f64(*value)
    } else {
        serializer.serialize_str("Infinity")
    }
}

#[derive(Debug, Serialize)]
pub struct KillPolicy {
    pub grace_period: Nanoseconds,
}

#[derive(Debug, Serialize)]
pub struct Labels {
    labels: Vec<KeyValue>,
}

impl Labels {
    /// The labels, unless there are none.
    pub fn unless_empty(labels: &BTreeMap<String, String>) -> Option<Self> {
        (!labels.is_empty()).then(|| labels.into())
    }
}

impl From<&BTreeMap<String, String>> for Labels {
    fn from(labels: &BTreeMap<String, String>) -> Self {
        let labels = labels
            .clone()
            .into_iter()
            .map(|(key, value)| KeyValue { key, value });
        Self {
            labels: labels.collect(),
        }
    }
}

#[derive(Debug, Serialize)]
pub struct KeyValue {
    pub key: String,
    pub value: String,
}

#[derive(Debug, Serialize)]
pub struct CommandInfo {
    pub shell: bool,
    pub value: Option<String>,
    pub arguments: Vec<String>,
    pub user: Option<String>,
    pub environment: Environment,
    pub uris: Vec<Uri>,
}

#[derive(Debug, Serialize)]
pub struct Environment {
    pub variables: Vec<Variable>,
}

#[derive(Debug, Serialize)]
pub struct Variable {
    pub name: String,
    pub value: String,
}

#[derive(Debug, Serialize)]
pub struct Uri {
    pub value: String,
    pub extract: bool,
    pub executable: bool,
    pub cache: bool,
    pub output_file: Option<String>,
}

#[derive(Debug, Serialize)]
pub struct ContainerInfo {
    #[serde(rename = "type")]
    pub kind: ContainerKind,
    pub volumes: Vec<VolumeInfo>,
    pub docker: Option<DockerInfo>,
    pub mesos: Option<MesosInfo>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub network_infos: Vec<NetworkInfo>,
    pub tty_info: Option<Empty>,
}

/// A message without fields.
#[derive(Debug, Serialize)]
pub struct Empty {}

#[derive(Debug, Serialize)]
pub struct VolumeInfo {
    pub container_path: String,
    pub host_path: Option<String>,
    pub mode: VolumeMode,
}

#[derive(Debug, Serialize)]
pub struct DockerInfo {
    pub image: String,
    pub network: DockerNetwork,
    pub port_mappings: Vec<PortMappingInfo>,
    pub parameters: Vec<KeyValue>,
    pub privileged: bool,
    pub force_pull_image: bool,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum DockerNetwork {
    Host,
    Bridge,
    User,
}

#[derive(Debug, Serialize)]
pub struct PortMappingInfo {
    pub host_port: u16,
    pub container_port: u16,
    pub protocol: &'static str,
}

#[derive(Debug, Serialize)]
pub struct MesosInfo {
    pub image: Option<Image>,
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Image {
    Docker { docker: ImageName, cached: bool },
}

#[derive(Debug, Serialize)]
pub struct ImageName {
    pub name: String,
    /// The `config.json` with which it is pulled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config: Option<Secret>,
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Secret {
    Value { value: SecretData },
}

#[derive(Debug, Serialize)]
pub struct SecretData {
    /// In Base64.
    pub data: String,
}

#[derive(Debug, Default, Serialize)]
pub struct NetworkInfo {
    pub name: String,
    /// One entry for each address that the container asks for.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ip_addresses: Vec<Empty>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<Labels>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub port_mappings: Vec<PortMappingInfo>,
}

#[derive(Debug, Serialize)]
pub struct HealthCheckInfo {
    pub delay_seconds: u64,
    pub interval_seconds: u64,
    pub timeout_seconds: u64,
    pub grace_period_seconds: u64,
    /// The executor kills the task after so many.
    pub consecutive_failures: u32,
    #[serde(flatten)]
    pub target: CheckTarget,
}

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum CheckTarget {
    Command { command: ShellCommand },
    Tcp { tcp: CheckedPort },
    Http { http: HttpTarget },
}

#[derive(Debug, Serialize)]
pub struct ShellCommand {
    pub value: String,
}

#[derive(Debug, Serialize)]
pub struct CheckedPort {
    pub port: u16,
    /// By default IPv4.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<IpProtocol>,
}

#[derive(Debug, Serialize)]
pub struct HttpTarget {
    pub scheme: &'static str,
    pub path: String,
    #[serde(flatten)]
    pub port: CheckedPort,
}

#[derive(Debug, Serialize)]
pub struct DiscoveryInfo {
    pub visibility: Visibility,
    pub name: String,
    pub ports: DiscoveryPorts,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Visibility {
    Framework,
}

#[derive(Debug, Serialize)]
pub struct DiscoveryPorts {
    pub ports: Vec<DiscoveryPort>,
}

#[derive(Debug, Serialize)]
pub struct DiscoveryPort {
    pub number: u16,
    pub protocol: &'static str,
    pub name: Option<String>,
    pub labels: Option<Labels>,
}
