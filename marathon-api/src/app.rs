//! The definition of an app.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::constraint::{self, Constraint};
use super::definition::{
    self, CheckProtocol, Container, ContainerKind, Docker, Fetch, HealthCheck, KillSelection, Labels,
    Network, NetworkMode, PortDefinition, PortMapping, PortProtocol, ReadinessCheck, UnreachableStrategy,
    UpgradeStrategy, VersionInfo, is_default,
};
use super::error::{ValidationError, Violation};
use super::shared::Shared;
use super::{id, legacy, schema, support};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct App {
    pub id: String,
    #[serde(skip_serializing_if = "is_default")]
    pub accepted_resource_roles: Option<Vec<String>>,
    #[serde(skip_serializing_if = "is_default")]
    pub args: Vec<String>,
    pub backoff_factor: f64,
    pub backoff_seconds: u64,
    #[serde(skip_serializing_if = "is_default")]
    pub cmd: Option<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub constraints: Vec<Constraint>,
    #[serde(skip_serializing_if = "is_default")]
    pub container: Option<Container>,
    pub cpus: f64,
    #[serde(skip_serializing_if = "is_default")]
    pub dependencies: Vec<String>,
    pub disk: f64,
    #[serde(skip_serializing_if = "is_default")]
    pub env: BTreeMap<String, String>,
    pub executor: String,
    #[serde(skip_serializing_if = "is_default")]
    pub fetch: Vec<Fetch>,
    pub gpus: u32,
    #[serde(skip_serializing_if = "is_default")]
    pub health_checks: Shared<Vec<HealthCheck>>,
    pub instances: i32,
    pub kill_selection: KillSelection,
    pub labels: Labels,
    pub max_launch_delay_seconds: u64,
    pub mem: f64,
    pub networks: Vec<Network>,
    /// Only on the host's network. Otherwise the container has port mappings.
    #[serde(skip_serializing_if = "is_default")]
    pub port_definitions: Option<Vec<PortDefinition>>,
    #[serde(skip_serializing_if = "is_default")]
    pub readiness_checks: Vec<ReadinessCheck>,
    pub require_ports: bool,
    #[serde(skip_serializing_if = "is_default")]
    pub resource_limits: Option<Value>,
    pub role: String,
    #[serde(skip_serializing_if = "is_default")]
    pub task_kill_grace_period_seconds: Option<u64>,
    #[serde(skip_serializing_if = "is_default")]
    pub tty: Option<bool>,
    pub unreachable_strategy: UnreachableStrategy,
    pub upgrade_strategy: UpgradeStrategy,
    #[serde(skip_serializing_if = "is_default")]
    pub user: Option<String>,
    pub version: String,
    #[serde(skip_serializing_if = "is_default")]
    pub version_info: VersionInfo,
}

impl Default for App {
    fn default() -> Self {
        Self {
            id: String::new(),
            accepted_resource_roles: None,
            args: Vec::new(),
            backoff_factor: 1.15,
            backoff_seconds: 1,
            cmd: None,
            constraints: Vec::new(),
            container: None,
            cpus: 1.0,
            dependencies: Vec::new(),
            disk: 0.0,
            env: BTreeMap::new(),
            executor: String::new(),
            fetch: Vec::new(),
            gpus: 0,
            health_checks: Shared::default(),
            instances: 1,
            kill_selection: KillSelection::default(),
            labels: Labels::new(),
            max_launch_delay_seconds: 300,
            mem: 128.0,
            networks: Vec::new(),
            port_definitions: None,
            readiness_checks: Vec::new(),
            require_ports: false,
            resource_limits: None,
            role: "*".to_owned(),
            task_kill_grace_period_seconds: None,
            tty: None,
            unreachable_strategy: UnreachableStrategy::default(),
            upgrade_strategy: UpgradeStrategy::default(),
            user: None,
            version: String::new(),
            version_info: VersionInfo::default(),
        }
    }
}

/// A port of an app, however it is declared.
#[derive(Debug, Clone, Copy)]
pub struct Port<'a> {
    pub name: Option<&'a str>,
    pub protocol: PortProtocol,
    pub labels: &'a Labels,
    /// The port inside of the container's own network. 0 is the same as on the host.
    pub container: Option<u16>,
    /// The port that each task needs on its host, if it needs one. 0 is any that is free.
    pub host: Option<u16>,
    /// The port for load balancers. 0 is one that is not assigned yet.
    pub service: u16,
}

impl App {
    /// Reads a new app, or an update of the `present` one, which replaces only the fields that it contains. `id` takes
    /// the place of the one in the body.
    pub fn read(present: Option<&Self>, id: Option<&str>, update: &Value) -> Result<Self, ValidationError> {
        let mut update = definition::without_nulls(update.clone());
        if let (Some(id), Some(fields)) = (id, update.as_object_mut()) {
            fields.insert("id".to_owned(), json!(id));
        }
        schema::APP.check(&update)?;
        let id = id::read_id("/", &update)?;
        if id == "/" {
            ValidationError::unless_valid(&[
                Violation::new("/id", "Path must contain at least one path element"),
                Violation::new("/", "must not be root"),
            ])?;
        }
        support::check_support(&update)?;
        constraint::check_all(&update)?;
        legacy::replace(&mut update)?;
        let mut whole = json!(present.cloned().unwrap_or_default());
        let fields = update.as_object_mut().map(std::mem::take).unwrap_or_default();
        for (name, value) in fields {
            // These are not up to the client.
            if !matches!(name.as_str(), "id" | "version" | "versionInfo") {
                whole[name] = value;
            }
        }
        let mut app: Self = definition::read(whole)?;
        app.id = id;
        for dependency in &mut app.dependencies {
            *dependency = id::resolve("/", dependency);
        }
        for check in app.health_checks.iter_mut() {
            if matches!(check.protocol, CheckProtocol::Http | CheckProtocol::Https) {
                check.ignore_http1xx.get_or_insert(false);
            }
        }
        app.complete_ports();
        Ok(app)
    }

    /// The template of apps that have no port by default.
    pub fn without_ports() -> Self {
        Self {
            port_definitions: Some(Vec::new()),
            ..Self::default()
        }
    }

    /// Gives the app the network and the ports that follow from what it says.
    fn complete_ports(&mut self) {
        if self.networks.is_empty() {
            self.networks.push(Network {
                mode: NetworkMode::Host,
                ..Network::default()
            });
        }
        let name = || Some("default".to_owned());
        let defined = self.port_definitions.take();
        if self.is_on_host_network() {
            if let Some(container) = &mut self.container {
                container.port_mappings = None;
            }
            let default = || {
                vec![PortDefinition {
                    name: name(),
                    ..PortDefinition::default()
                }]
            };
            self.port_definitions = Some(defined.unwrap_or_else(default));
            return;
        }
        self.require_ports = false;
        let is_bridge = self
            .networks
            .iter()
            .any(|network| network.mode == NetworkMode::Bridge);
        let container = self.container.get_or_insert_with(|| Container {
            kind: ContainerKind::Mesos,
            ..Container::default()
        });
        let mappings = container.port_mappings.get_or_insert_with(|| {
            vec![PortMapping {
                name: name(),
                ..PortMapping::default()
            }]
        });
        // In earlier versions, `ports` said how many there are.
        let count = mappings.len().max(defined.map_or(0, |defined| defined.len()));
        mappings.resize_with(count, PortMapping::default);
        if is_bridge {
            for mapping in mappings {
                mapping.host_port.get_or_insert(0);
            }
        }
    }

    pub fn is_on_host_network(&self) -> bool {
        self.networks
            .iter()
            .all(|network| network.mode == NetworkMode::Host)
    }

    pub fn docker(&self) -> Option<&Docker> {
        self.container.as_ref()?.docker.as_ref()
    }

    pub fn ports(&self) -> Vec<Port<'_>> {
        let container = self.container.as_ref();
        let mappings = container.and_then(|container| container.port_mappings.as_ref());
        let mappings = mappings.into_iter().flatten().map(|mapping| Port {
            name: mapping.name.as_deref(),
            protocol: mapping.protocol,
            labels: &mapping.labels,
            container: Some(mapping.container_port),
            host: mapping.host_port,
            service: mapping.service_port,
        });
        let definitions = self.port_definitions.iter().flatten().map(|definition| Port {
            name: definition.name.as_deref(),
            protocol: definition.protocol,
            labels: &definition.labels,
            container: None,
            host: Some(if self.require_ports { definition.port } else { 0 }),
            service: definition.port,
        });
        mappings.chain(definitions).collect()
    }

    pub fn service_ports(&self) -> Vec<u16> {
        self.ports().iter().map(|port| port.service).collect()
    }

    /// The host ports that each task needs. 0 means any free port.
    pub fn host_ports(&self) -> Vec<u16> {
        self.ports().iter().filter_map(|port| port.host).collect()
    }

    /// Whether tasks of `old` are as good as new ones: at most the number of instances differs.
    pub fn runs_like(&self, old: &Self) -> bool {
        let same = Self {
            instances: self.instances,
            version: self.version.clone(),
            version_info: VersionInfo {
                last_scaling_at: self.version_info.last_scaling_at.clone(),
                ..old.version_info.clone()
            },
            ..old.clone()
        };
        *self == same
    }

    /// The first part of a task id: `/shop/web` → `shop_web`.
    pub fn task_prefix(&self) -> String {
        self.id.trim_start_matches('/').replace('/', "_")
    }

    /// The definition as the API shows it.
    pub fn to_json(&self) -> Value {
        json!(self)
    }
}
