//! The definition of an app.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::constraint::Constraint;
use crate::definition::{
    Container, ContainerKind, Docker, EnvValue, Fetch, HealthCheck, KillSelection, Labels, Network,
    NetworkMode, PersistentVolume, PortDefinition, PortProtocol, ReadinessCheck, Residency, ResourceLimits,
    Secret, UnreachableStrategy, UpgradeStrategy, VersionInfo, Volume,
};
use crate::shared::Shared;

/// The role of resources that are not reserved, and of the apps of a Marathon without a role.
pub const ANY_ROLE: &str = "*";

/// An app, as the API shows it and as it is stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct App {
    /// The absolute id, such as `/shop/web`.
    pub id: String,
    /// Whether the tasks can use resources that are reserved for their role, unreserved ones (`*`), or both, which is the default.
    #[serde(skip_serializing_if = "is_default")]
    pub accepted_resource_roles: Option<Vec<String>>,
    /// The program and its arguments, as an alternative to `cmd`.
    #[serde(skip_serializing_if = "is_default")]
    pub args: Vec<String>,
    /// The factor by which the launch delay grows with each failure.
    pub backoff_factor: f64,
    /// The launch delay after the first failure.
    pub backoff_seconds: u64,
    /// A command for the shell.
    #[serde(skip_serializing_if = "is_default")]
    pub cmd: Option<String>,
    /// The rules for placing tasks on agents.
    #[serde(skip_serializing_if = "is_default")]
    pub constraints: Vec<Constraint>,
    /// The image, the volumes and the port mappings.
    #[serde(skip_serializing_if = "is_default")]
    pub container: Option<Container>,
    /// The CPUs of each task.
    pub cpus: f64,
    /// The absolute ids of the apps and groups that are deployed first.
    #[serde(skip_serializing_if = "is_default")]
    pub dependencies: Vec<String>,
    /// The disk space of each task, in MiB.
    pub disk: f64,
    /// The environment variables.
    #[serde(skip_serializing_if = "is_default")]
    pub env: BTreeMap<String, EnvValue>,
    /// Empty or `//cmd`, which both mean the command executor of Mesos.
    pub executor: String,
    /// The files that Mesos puts into the sandbox.
    #[serde(skip_serializing_if = "is_default")]
    pub fetch: Vec<Fetch>,
    /// Always 0.
    pub gpus: u32,
    /// The checks that a task must pass to be healthy.
    #[serde(skip_serializing_if = "is_default")]
    pub health_checks: Shared<Vec<HealthCheck>>,
    /// The number of tasks.
    pub instances: i32,
    /// Which tasks are killed first.
    pub kill_selection: KillSelection,
    /// The labels of the app and of its tasks.
    pub labels: Labels,
    /// The upper bound of the launch delay.
    pub max_launch_delay_seconds: u64,
    /// The memory of each task, in MiB.
    pub mem: f64,
    /// The networks that the tasks join.
    pub networks: Vec<Network>,
    /// Only on the host's network. Otherwise the container has port mappings.
    #[serde(skip_serializing_if = "is_default")]
    pub port_definitions: Option<Vec<PortDefinition>>,
    /// At most one check, for which a deployment waits.
    #[serde(skip_serializing_if = "is_default")]
    pub readiness_checks: Vec<ReadinessCheck>,
    /// Whether the port definitions name host ports, and not only service ports.
    pub require_ports: bool,
    /// Present if the app has persistent volumes.
    #[serde(skip_serializing_if = "is_default")]
    pub residency: Option<Residency>,
    /// How far a task can exceed `cpus` and `mem`.
    #[serde(skip_serializing_if = "is_default")]
    pub resource_limits: Option<ResourceLimits>,
    /// The role to which Mesos allocates the resources of the tasks.
    pub role: String,
    /// The secrets that variables and volumes can refer to, by their names.
    #[serde(skip_serializing_if = "is_default")]
    pub secrets: BTreeMap<String, Secret>,
    /// The time between SIGTERM and SIGKILL.
    #[serde(skip_serializing_if = "is_default")]
    pub task_kill_grace_period_seconds: Option<u64>,
    /// Whether the tasks get a terminal.
    #[serde(skip_serializing_if = "is_default")]
    pub tty: Option<bool>,
    /// How long Marathon waits for the tasks of an unreachable agent.
    pub unreachable_strategy: UnreachableStrategy,
    /// How many tasks can be missing or surplus during an upgrade.
    pub upgrade_strategy: UpgradeStrategy,
    /// The user that runs the tasks.
    #[serde(skip_serializing_if = "is_default")]
    pub user: Option<String>,
    /// The time of the last change.
    pub version: String,
    /// The times of the last changes, by kind.
    #[serde(skip_serializing_if = "is_default")]
    pub version_info: VersionInfo,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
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
            residency: None,
            resource_limits: None,
            role: ANY_ROLE.to_owned(),
            secrets: BTreeMap::new(),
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
    /// The name, which is unique within the app.
    pub name: Option<&'a str>,
    /// TCP, UDP or both.
    pub protocol: PortProtocol,
    /// Labels for service discovery.
    pub labels: &'a Labels,
    /// The port inside of the container's own network. 0 is the same as on the host.
    pub container: Option<u16>,
    /// The port that each task needs on its host, if it needs one. 0 is any that is free.
    pub host: Option<u16>,
    /// The port for load balancers. 0 is one that is not assigned yet.
    pub service: u16,
}

impl App {
    /// The template of apps that have no port by default.
    pub fn without_ports() -> Self {
        Self {
            port_definitions: Some(Vec::new()),
            ..Self::default()
        }
    }

    /// Whether the tasks share the network of their agent.
    pub fn is_on_host_network(&self) -> bool {
        self.networks
            .iter()
            .all(|network| network.mode == NetworkMode::Host)
    }

    /// The Docker image with its options, for either containerizer.
    pub fn docker(&self) -> Option<&Docker> {
        self.container.as_ref()?.docker.as_ref()
    }

    /// The containerizer that the definition names.
    pub fn container_kind(&self) -> Option<ContainerKind> {
        self.container.as_ref().map(|container| container.kind)
    }

    /// The volumes of all kinds.
    pub fn volumes(&self) -> &[Volume] {
        self.container
            .as_ref()
            .map_or(&[], |container| &container.volumes)
    }

    /// The persistent volumes, each with its path in the sandbox.
    pub fn persistent_volumes(&self) -> impl Iterator<Item = (&str, &PersistentVolume)> {
        let volumes = self.volumes().iter();
        volumes.filter_map(|volume| Some((volume.container_path.as_str(), volume.persistent.as_ref()?)))
    }

    /// Whether its instances have persistent volumes, and so stay on their agents.
    pub fn is_resident(&self) -> bool {
        self.persistent_volumes().next().is_some()
    }

    /// The variables whose values are secrets, each with the name of its secret.
    pub fn secret_variables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.env.iter().filter_map(|(name, value)| match value {
            EnvValue::Text(_) => None,
            EnvValue::Secret { secret } => Some((name.as_str(), secret.as_str())),
        })
    }

    /// The paths of the files that contain secrets, each with the name of its secret.
    pub fn secret_files(&self) -> impl Iterator<Item = (&str, &str)> {
        let volumes = self.volumes().iter();
        volumes.filter_map(|volume| Some((volume.container_path.as_str(), volume.secret.as_deref()?)))
    }

    /// The name of the secret with which its image is pulled.
    pub fn pull_secret(&self) -> Option<&str> {
        Some(&self.docker()?.pull_config.as_ref()?.secret)
    }

    /// The port mappings or port definitions, in their order.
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

    /// The service port of each port.
    pub fn service_ports(&self) -> Vec<u16> {
        self.ports().iter().map(|port| port.service).collect()
    }

    /// The service port of each port, to change it.
    pub fn service_ports_mut(&mut self) -> impl Iterator<Item = &mut u16> {
        let container = self.container.as_mut();
        let mappings = container.and_then(|container| container.port_mappings.as_mut());
        let mapped = mappings.into_iter().flatten().map(|it| &mut it.service_port);
        mapped.chain(self.port_definitions.iter_mut().flatten().map(|it| &mut it.port))
    }

    /// The host ports that each task needs. 0 means any free port. A fixed one can occur twice, for TCP and for UDP.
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
        crate::id::flatten(&self.id)
    }

    /// The definition as the API shows it.
    pub fn to_json(&self) -> Value {
        json!(self)
    }
}
