//! What the agent tells its executors, as far as it matters here: `mesos/v1/executor/executor.proto` and
//! `mesos/v1/mesos.proto` as JSON. Marathon sets nothing else.

use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
#[serde(tag = "type", rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Event {
    Subscribed {
        subscribed: Subscribed,
    },
    Launch {
        launch: Box<Launch>,
    },
    Acknowledged {
        acknowledged: Acknowledged,
    },
    Kill,
    Shutdown,
    #[serde(other)]
    Other,
}

#[derive(Deserialize)]
pub struct Subscribed {
    pub framework_info: Framework,
}

#[derive(Deserialize)]
pub struct Framework {
    #[serde(default)]
    pub capabilities: Vec<Capability>,
}

#[derive(Deserialize)]
pub struct Capability {
    #[serde(default, rename = "type")]
    pub kind: String,
}

#[derive(Deserialize)]
pub struct Launch {
    pub task: Task,
}

#[derive(Deserialize)]
pub struct Acknowledged {
    pub uuid: String,
}

#[derive(Deserialize)]
pub struct Task {
    pub task_id: Wrapped<String>,
    pub command: Command,
    pub container: Option<Container>,
    #[serde(default)]
    pub resources: Vec<Resource>,
    pub health_check: Option<HealthCheck>,
    pub kill_policy: Option<KillPolicy>,
}

impl Task {
    /// The sum of a resource, which may come in parts.
    pub fn scalar(&self, name: &str) -> f64 {
        let parts = self.resources.iter().filter(|resource| resource.name == name);
        parts.filter_map(|part| Some(part.scalar.as_ref()?.value)).sum()
    }
}

#[derive(Deserialize)]
pub struct KillPolicy {
    pub grace_period: Option<Nanoseconds>,
}

#[derive(Deserialize)]
pub struct Nanoseconds {
    pub nanoseconds: u64,
}

/// Ids, numbers and other things come as objects with one field.
#[derive(Clone, Deserialize)]
pub struct Wrapped<T> {
    pub value: T,
}

#[derive(Deserialize)]
pub struct Command {
    pub shell: bool,
    pub value: Option<String>,
    #[serde(default)]
    pub arguments: Vec<String>,
    #[serde(default)]
    pub environment: Environment,
}

#[derive(Default, Deserialize, Serialize)]
pub struct Environment {
    pub variables: Vec<Variable>,
}

#[derive(Deserialize, Serialize)]
pub struct Variable {
    pub name: String,
    pub value: String,
}

#[derive(Deserialize)]
pub struct Container {
    pub docker: Option<DockerInfo>,
    #[serde(default)]
    pub volumes: Vec<Volume>,
    #[serde(default)]
    pub network_infos: Vec<Network>,
}

#[derive(Deserialize)]
pub struct Network {
    pub name: Option<String>,
}

#[derive(Deserialize)]
pub struct DockerInfo {
    pub image: String,
    pub network: String,
    #[serde(default)]
    pub port_mappings: Vec<PortMapping>,
    #[serde(default)]
    pub privileged: bool,
    #[serde(default)]
    pub parameters: Vec<Parameter>,
}

#[derive(Deserialize)]
pub struct PortMapping {
    pub host_port: u16,
    pub container_port: u16,
    pub protocol: String,
}

#[derive(Deserialize)]
pub struct Parameter {
    pub key: String,
    pub value: String,
}

#[derive(Deserialize)]
pub struct Volume {
    pub container_path: String,
    pub host_path: Option<String>,
    pub mode: String,
}

#[derive(Deserialize)]
pub struct Resource {
    pub name: String,
    pub scalar: Option<Wrapped<f64>>,
}

/// One of the three says what is checked.
#[derive(Clone, Deserialize)]
pub struct HealthCheck {
    pub command: Option<Wrapped<String>>,
    pub http: Option<HttpCheck>,
    pub tcp: Option<TcpCheck>,
    pub delay_seconds: f64,
    pub interval_seconds: f64,
    pub timeout_seconds: f64,
    pub grace_period_seconds: f64,
    pub consecutive_failures: u32,
}

#[derive(Clone, Deserialize)]
pub struct HttpCheck {
    #[serde(default = "http")]
    pub scheme: String,
    pub port: u16,
    #[serde(default)]
    pub path: String,
}

fn http() -> String {
    "http".to_owned()
}

#[derive(Clone, Deserialize)]
pub struct TcpCheck {
    pub port: u16,
}
