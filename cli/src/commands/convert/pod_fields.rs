//! The definition of a pod in the original Marathon, as far as it is converted. Its parts are those of an app wherever they are the same.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::definition::{
    EnvValue, Fetch, HealthCheck, Labels, Network, PersistentVolume, ResourceLimits, Scheme, Secret,
    SecretRef, UnreachableStrategy, UpgradeStrategy,
};
use serde::Deserialize;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Pod {
    pub id: String,
    pub user: Option<String>,
    pub environment: BTreeMap<String, EnvValue>,
    pub secrets: BTreeMap<String, Secret>,
    pub labels: Labels,
    pub containers: Vec<PodContainer>,
    pub volumes: Vec<PodVolume>,
    pub networks: Vec<Network>,
    pub scaling: Scaling,
    pub scheduling: Scheduling,
}

impl Pod {
    /// The endpoints of all containers, in their order.
    pub fn endpoints(&self) -> impl Iterator<Item = &Endpoint> {
        self.containers.iter().flat_map(|container| &container.endpoints)
    }
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Scaling {
    pub instances: Option<i32>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Scheduling {
    pub placement: Placement,
    pub upgrade: UpgradeStrategy,
    pub unreachable_strategy: UnreachableStrategy,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Placement {
    pub constraints: Vec<PodConstraint>,
    pub accepted_resource_roles: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodConstraint {
    pub field_name: String,
    pub operator: String,
    pub value: Option<String>,
}

/// Without a source, a volume is an empty directory that the containers share.
#[derive(Clone, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodVolume {
    pub name: String,
    pub host: Option<String>,
    pub secret: Option<String>,
    pub persistent: Option<PersistentVolume>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodContainer {
    pub name: Option<String>,
    pub user: Option<String>,
    pub environment: BTreeMap<String, EnvValue>,
    pub exec: Exec,
    pub image: Image,
    pub resources: Resources,
    pub resource_limits: Option<ResourceLimits>,
    pub endpoints: Vec<Endpoint>,
    pub volume_mounts: Vec<VolumeMount>,
    pub artifacts: Vec<Fetch>,
    pub health_check: Option<PodHealthCheck>,
    pub lifecycle: Lifecycle,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Exec {
    pub command: Command,
    pub override_entrypoint: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Command {
    pub shell: Option<String>,
    pub argv: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Image {
    pub kind: String,
    pub id: String,
    pub force_pull: bool,
    pub pull_config: Option<SecretRef>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Resources {
    pub cpus: Option<f64>,
    pub mem: Option<f64>,
    pub disk: f64,
    pub gpus: u32,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Endpoint {
    pub name: Option<String>,
    pub container_port: Option<u16>,
    pub host_port: Option<u16>,
    pub protocol: Vec<String>,
    pub labels: Labels,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct VolumeMount {
    pub name: String,
    pub mount_path: String,
    pub read_only: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PodHealthCheck {
    pub http: Option<NetworkCheck>,
    pub tcp: Option<NetworkCheck>,
    pub exec: Exec,
    #[serde(flatten)]
    pub timing: HealthCheck,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct NetworkCheck {
    pub endpoint: Option<String>,
    pub path: Option<String>,
    pub scheme: Scheme,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Lifecycle {
    pub kill_grace_period_seconds: Option<f64>,
}
