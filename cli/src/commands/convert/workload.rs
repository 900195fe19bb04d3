//! Apps and pods of Marathon in a common form.

use std::collections::BTreeMap;
use std::ops::Range;

use k8s_openapi::api::core::v1::EnvFromSource;
use mesoscloud_common::app::service::NO_APPS_PROXY;
use mesoscloud_crds::MarathonApp;
use mesoscloud_crds::app::ServiceTarget;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::{Network, NetworkMode, Volume};
use mesoscloud_marathon_api::ports::{Declared, PortFields};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::fields::HANDLED;
use super::ports::{Port, variables};
use crate::marathon::schema::fields::take;
use crate::marathon::secrets::unify_variables;

/// An app or pod of Marathon.
#[derive(Default)]
pub struct Workload {
    /// What concerns all containers.
    pub app: App,
    /// An app has only one.
    pub containers: Vec<Container>,
    /// The ports as they are on Kubernetes.
    pub ports: Vec<Port>,
    /// The ports as they were in Marathon.
    pub declared_ports: Vec<Declared>,
    /// Fields without an equivalent.
    pub lost: Vec<String>,
    /// Whether it had Docker's network `NONE`.
    pub is_isolated: bool,
    /// Whether a Service of its name leads to Marathon. Applying another would take its clients away before a pod is ready.
    pub has_service: bool,
}

/// One of its containers.
#[derive(Default)]
pub struct Container {
    pub name: String,
    /// What concerns only this container.
    pub app: App,
    pub mounts: Vec<Mount>,
    /// Whether its arguments replace the image's entrypoint too.
    pub overrides_entrypoint: bool,
    /// Whether the definition has the password of the image's registry.
    pub has_registry_credential: bool,
    /// Its part of the workload's ports.
    pub ports: Range<usize>,
    /// The variables in which Marathon tells it the ports.
    pub variables: BTreeMap<String, String>,
    /// Objects with more variables.
    pub config_from: Vec<EnvFromSource>,
}

/// A volume of a container.
pub struct Mount {
    /// Containers that share a volume have the same name for it.
    pub name: String,
    pub volume: Volume,
    pub external: Option<External>,
}

/// A disk that a storage driver attaches to the node of a task.
#[derive(Deserialize)]
pub struct External {
    pub name: Option<String>,
    /// In GiB.
    pub size: Option<u64>,
}

/// The parts of an app's container that the model lacks, or does not tell apart.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct OriginalContainer {
    docker: OriginalDocker,
    port_mappings: Option<Vec<IgnoredAny>>,
    volumes: Vec<OriginalVolume>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OriginalDocker {
    network: String,
    credential: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct OriginalVolume {
    external: Option<External>,
}

impl Workload {
    /// Reads the definition of an app, which has no nulls.
    pub fn from_app(mut definition: Value) -> serde_json::Result<Self> {
        let lost = take(&mut definition, |path| HANDLED.has(path))
            .into_keys()
            .collect();
        unify_variables(&mut definition);
        let mut app = App::read_unchecked(&definition)?;
        let original =
            Option::<OriginalContainer>::deserialize(&definition["container"])?.unwrap_or_default();
        if let Some(mappings) = original.port_mappings.filter(|_| app.networks.is_empty()) {
            if mappings.is_empty() {
                // On the host's network, an empty list does not take the default port away.
                definition["container"]["portMappings"].take();
            } else {
                app.networks.push(Network {
                    mode: NetworkMode::Bridge,
                    ..Network::default()
                });
            }
        }
        let fields = PortFields::of(&definition);
        let ports = Port::all(&fields);
        let volumes = app.volumes().iter().zip(original.volumes).enumerate();
        let mounts = volumes.map(|(index, (volume, original))| Mount {
            name: format!("volume{index}"),
            volume: volume.clone(),
            external: original.external,
        });
        let container = Container {
            name: "app".to_owned(),
            app: app.clone(),
            mounts: mounts.collect(),
            has_registry_credential: original.docker.credential.is_some(),
            ports: 0..ports.len(),
            variables: variables(&ports),
            ..Container::default()
        };
        Ok(Self {
            app,
            containers: vec![container],
            ports,
            declared_ports: fields.declared().collect(),
            lost,
            is_isolated: original.docker.network == "NONE",
            has_service: false,
        })
    }

    /// Gives an app the ports of its MarathonApp's Service, which do not depend on the numbers that Marathon has chosen.
    pub fn keep_service_of(&mut self, declared: &MarathonApp) {
        let Some(service) = declared.spec.service else {
            return;
        };
        let mut conditions = declared.status.iter().flat_map(|status| &status.conditions);
        if conditions.any(|condition| condition.reason == NO_APPS_PROXY) {
            return;
        }
        self.ports = Port::all(&PortFields::of(&declared.spec.app));
        self.has_service = service.target == ServiceTarget::Marathon && !self.ports.is_empty();
        for container in &mut self.containers {
            container.ports = 0..self.ports.len();
            container.variables = variables(&self.ports);
        }
    }
}
