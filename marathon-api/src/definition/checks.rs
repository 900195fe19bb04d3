//! Health checks and readiness checks.

use serde::{Deserialize, Serialize};

/// A check that is repeated for as long as a task runs.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HealthCheck {
    /// The command of a `COMMAND` check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<CommandValue>,
    /// How long failures are ignored after the start, unless the task has been healthy.
    pub grace_period_seconds: u64,
    /// Whether a status of 1xx is no result. Only `HTTP` and `HTTPS` checks have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ignore_http1xx: Option<bool>,
    /// The time between two checks.
    pub interval_seconds: u64,
    /// The number of failures in a row after which the task is killed. 0 is never.
    pub max_consecutive_failures: u32,
    /// The path of a check by HTTP or HTTPS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// A fixed port, which takes precedence over `port_index`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The position of the port among those of the app. The default is the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_index: Option<usize>,
    /// How the check is made, and by whom.
    pub protocol: CheckProtocol,
    /// The version of IP.
    pub ip_protocol: IpProtocol,
    /// How long one check can take.
    pub timeout_seconds: u64,
    /// How long Mesos waits before its first check.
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

impl HealthCheck {
    /// Whether Marathon itself makes the check. Others are made by the task's executor.
    pub fn is_made_by_marathon(&self) -> bool {
        matches!(
            self.protocol,
            CheckProtocol::Http | CheckProtocol::Https | CheckProtocol::Tcp
        )
    }

    /// Whether the check is a request by HTTP or HTTPS, whoever makes it.
    pub fn is_http(&self) -> bool {
        matches!(
            self.protocol,
            CheckProtocol::Http | CheckProtocol::Https | CheckProtocol::MesosHttp | CheckProtocol::MesosHttps
        )
    }
}

/// How a health check is made, and by whom.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum CheckProtocol {
    /// Marathon sends a request.
    #[default]
    Http,
    /// Marathon sends a request over TLS.
    Https,
    /// Marathon opens a connection.
    Tcp,
    /// The executor runs a command.
    Command,
    /// The executor opens a connection.
    MesosTcp,
    /// The executor sends a request.
    MesosHttp,
    /// The executor sends a request over TLS.
    MesosHttps,
}

/// The version of IP that a health check uses.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum IpProtocol {
    /// IPv4.
    #[default]
    #[serde(rename = "IPv4")]
    V4,
    /// IPv6.
    #[serde(rename = "IPv6")]
    V6,
}

/// The command of a health check.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct CommandValue {
    /// A command for the shell.
    pub value: String,
}

/// A check that a new task must pass once before its deployment continues.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReadinessCheck {
    /// The name under which its results are shown.
    pub name: String,
    /// HTTP or HTTPS.
    pub protocol: Scheme,
    /// The path of the request.
    pub path: String,
    /// The name of one of the app's ports.
    pub port_name: String,
    /// The time between two checks.
    pub interval_seconds: u64,
    /// How long one check can take.
    pub timeout_seconds: u64,
    /// The statuses that mean ready.
    pub http_status_codes_for_ready: Vec<u16>,
    /// Whether the last response is shown with the deployment.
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

/// The protocol of a readiness check.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Scheme {
    /// Without TLS.
    #[default]
    Http,
    /// With TLS.
    Https,
}
