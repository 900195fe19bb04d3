//! Checks a cloud's spec where the API server cannot.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Affinity, PodTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::CloudId;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::cloud::zk_url::zk_url;
use mesoscloud_crds::spec::{DERIVED_VARIABLES, Engine, PodSettings, PortRange, Storage};
use mesoscloud_crds::status::TakeoverPhase;
use mesoscloud_crds::{MesosCloud, MesosCloudSpec};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::host_ports::{HostPorts, published};
use super::size::{Size, size_of};
use super::takeover::Takeover;
use super::world::{Objects, World};
use crate::state::member::program_of;

/// Settings for the pods of one component that the schema does not check.
#[derive(Clone, Debug, Default)]
pub struct PodCustomization {
    /// Replaces the operator's own affinity.
    pub affinity: Option<Affinity>,
    /// Merged over the pod template, last.
    pub overrides: Option<PodTemplateSpec>,
}

/// A cloud that can be built.
#[derive(Clone, Debug)]
pub struct ValidatedCloud {
    pub id: CloudId,
    pub spec: MesosCloudSpec,
    /// Owner reference of each of the cloud's objects.
    pub owner: OwnerReference,
    /// Sizes of ZooKeeper, the masters and Marathon for now. While members are added or removed, the spec says something else.
    pub sizes: BTreeMap<Component, Size>,
    /// Ports of the nodes for its slaves and their tasks.
    pub host_ports: HostPorts,
    pub customizations: BTreeMap<Component, PodCustomization>,
    /// Components whose pods stay as they are, because their part of the spec cannot work.
    pub refused: BTreeSet<Component>,
    /// A change of `marathon.implementation`. While it is under way, the spec here names the Marathon from before.
    pub takeover: Takeover,
    /// Whether the status reports such a change, or that no Marathon is ready after it.
    pub is_changing_marathon: bool,
    /// What is wrong with the cloud, or under way.
    pub findings: Vec<Finding>,
}

impl ValidatedCloud {
    /// The size of ZooKeeper, the masters or Marathon for now.
    pub fn size(&self, component: Component) -> Size {
        self.sizes.get(&component).copied().unwrap_or(Size::settled(0))
    }

    /// The image that the spec names for a component's program, if users choose it. MesosCloud's own Marathon comes with the operator.
    pub fn image(&self, component: Component) -> Option<&str> {
        if component == Component::Marathon && self.spec.marathon.is_own() {
            return None;
        }
        let customization = self.customizations.get(&component);
        let overrides =
            customization.and_then(|customization| customization.overrides.as_ref()?.spec.as_ref());
        let overridden = overrides.and_then(|pod| program_of(component, pod)?.image.as_deref());
        overridden.or(match component {
            Component::Master => Some(&self.spec.masters.image),
            Component::Slave => Some(&self.spec.slaves.image),
            Component::Marathon => Some(&self.spec.marathon.image),
            _ => None,
        })
    }

    /// The version of that program, if it shows in the image's tag.
    pub fn version(&self, component: Component) -> Option<Version> {
        Version::of_image(self.image(component)?)
    }

    /// The disks of ZooKeeper or the masters. Marathon has none.
    pub fn storage(&self, component: Component) -> Option<&Storage> {
        match component {
            Component::ZooKeeper => Some(&self.spec.zookeeper.storage),
            Component::Master => Some(&self.spec.masters.storage),
            _ => None,
        }
    }

    /// The `zk://` address of a path in the cloud's ZooKeeper.
    pub fn zk_url(&self, path: &str) -> String {
        zk_url(&self.id, self.size(Component::ZooKeeper).members, path)
    }

    /// The port of the slave with this index, and the ports of its tasks.
    pub fn slave_ports(&self, index: i32) -> (i32, PortRange) {
        match self.spec.slaves.engine {
            Engine::Node => {
                let ports = share(self.host_ports.tasks, index, self.spec.slaves.per_node);
                (self.host_ports.base + index, ports)
            }
            // Each has an address of its own.
            Engine::Pod => (HostPorts::default().base, HostPorts::default().tasks),
        }
    }

    /// Whether this object belongs to the cloud, and does not only have the same name.
    pub fn owns(&self, object: &impl Resource) -> bool {
        let mut owners = object.meta().owner_references.iter().flatten();
        owners.any(|owner| owner.uid == self.owner.uid)
    }

    /// Whether the pods of this component stay as they are, because its part of the spec cannot work.
    pub fn refuses(&self, component: Component) -> bool {
        self.refused.contains(&component)
    }

    /// Refused components keep as many members as they have.
    pub fn keep_refused_sizes(&mut self, live: &Objects) {
        for (component, size) in &mut self.sizes {
            let live = live.stateful_set(*component).and_then(size_of);
            if let Some(live) = live.filter(|_| self.refused.contains(component)) {
                *size = Size::settled(live.members);
            }
        }
    }
}

/// Checks what the API server could not: opaque fields, and the ports that other clouds of the cluster have. What is wrong with a
/// component becomes a refusal, which does not affect the others.
pub fn validate(cloud: &MesosCloud, cluster_domain: &str, world: &World) -> ValidatedCloud {
    let spec = cloud.spec.clone();
    let blocks = [
        (Component::ZooKeeper, "zookeeper", &spec.zookeeper.pod),
        (Component::Master, "masters", &spec.masters.pod),
        (Component::Marathon, "marathon", &spec.marathon.pod),
        (Component::Slave, "slaves", &spec.slaves.pod),
        (Component::MesosProxy, "proxies", &spec.proxies.pod),
        (Component::MarathonProxy, "proxies", &spec.proxies.pod),
        (Component::ZkProxy, "proxies", &spec.proxies.pod),
        (Component::AppsProxy, "proxies", &spec.proxies.pod),
    ];
    let sizes = [
        (Component::ZooKeeper, spec.zookeeper.replicas),
        (Component::Master, spec.masters.replicas),
        (Component::Marathon, spec.marathon.replicas),
    ];
    let mut customizations = BTreeMap::new();
    let mut findings = Vec::new();
    let enabled = blocks
        .into_iter()
        .filter(|(component, ..)| component.is_enabled(&spec.proxies));
    for (component, block, settings) in enabled {
        match PodCustomization::read(component, settings) {
            Ok(customization) => drop(customizations.insert(component, customization)),
            Err(why) => {
                let message = format!("spec.{block}.{why}");
                findings.push(Finding::new(reason::INVALID_SPEC, message).of(component));
            }
        }
    }
    let plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let mut attributes = spec.slaves.attributes.keys();
    if let Some(name) = attributes.find(|name| name.is_empty() || !name.chars().all(plain)) {
        // Mesos would parse it differently.
        let message =
            format!("spec.slaves.attributes: {name:?} must contain only letters, digits, '.', '_' and '-'");
        findings.push(Finding::new(reason::INVALID_SPEC, message).of(Component::Slave));
    }
    let conflict = world.port_conflict.clone();
    findings.extend(conflict.or_else(|| node_port_conflict(&spec, world.host_ports.tasks)));
    ValidatedCloud {
        id: identify(cloud, cluster_domain),
        spec,
        // Every object that the API server has stored has a name and a UID.
        owner: cloud.controller_owner_ref(&()).unwrap_or_default(),
        sizes: sizes
            .map(|(component, members)| (component, Size::settled(members)))
            .into(),
        host_ports: world.host_ports,
        customizations,
        refused: findings.iter().filter_map(|finding| finding.component).collect(),
        takeover: Takeover::None,
        is_changing_marathon: cloud.status.as_ref().is_some_and(|status| {
            status
                .takeover
                .is_some_and(|phase| phase != TakeoverPhase::Completed || status.marathon.ready == 0)
        }),
        findings,
    }
}

/// The cloud's identity.
pub fn identify(cloud: &MesosCloud, cluster_domain: &str) -> CloudId {
    CloudId {
        namespace: cloud.namespace().unwrap_or_default(),
        name: cloud.name_any(),
        cluster_domain: cluster_domain.to_owned(),
    }
}

impl PodCustomization {
    /// Reads the settings of a component. An error begins with the name of the field.
    fn read(component: Component, settings: &PodSettings) -> Result<Self, String> {
        let overrides: Option<PodTemplateSpec> = read("podOverrides", settings.pod_overrides.as_ref())?;
        let pod = overrides.as_ref().and_then(|template| template.spec.as_ref());
        let containers = pod.into_iter().flat_map(|pod| &pod.containers);
        let program = containers.filter(|container| container.name == component.container());
        let overridden = program.flat_map(|program| program.env.iter().flatten());
        let named = settings.env.iter().map(|variable| ("env", variable));
        let mut named = named.chain(overridden.map(|variable| ("podOverrides", variable)));
        if let Some((field, variable)) =
            named.find(|(_, variable)| DERIVED_VARIABLES.contains(&variable.name.as_str()))
        {
            return Err(format!(
                "{field} must not set {}, which the operator derives from the rest of the spec: remove it",
                variable.name
            ));
        }
        Ok(Self {
            affinity: read("affinity", settings.affinity.as_ref())?,
            overrides,
        })
    }
}

/// Reads a field that is opaque in the schema.
fn read<T: DeserializeOwned + Serialize>(field: &str, value: Option<&Value>) -> Result<Option<T>, String> {
    let Some(value) = value else { return Ok(None) };
    let refused = |error| format!("{field} is not valid in Kubernetes: {error}");
    let parsed: T = serde_json::from_value(value.clone()).map_err(refused)?;
    let known = serde_json::to_value(&parsed).map_err(refused)?;
    match unknown_field(value, &known) {
        Some(unknown) => Err(format!(
            "{field}{unknown} is not a Kubernetes field that this operator knows: correct its name, or remove it"
        )),
        None => Ok(Some(parsed)),
    }
}

/// The path of a field that is missing from the `known` ones, because Kubernetes has no such field.
pub fn unknown_field(value: &Value, known: &Value) -> Option<String> {
    match (value, known) {
        (Value::Object(fields), Value::Object(known)) => {
            // A field that is null counts as left out.
            let mut fields = fields.iter().filter(|(_, value)| !value.is_null());
            fields.find_map(|(name, value)| {
                let rest = match known.get(name) {
                    Some(known) => unknown_field(value, known)?,
                    None => String::new(),
                };
                Some(format!(".{name}{rest}"))
            })
        }
        (Value::Array(items), Value::Array(known)) => {
            let mut pairs = items.iter().zip(known).enumerate();
            pairs.find_map(|(n, (item, known))| Some(format!("[{n}]{}", unknown_field(item, known)?)))
        }
        _ => None,
    }
}

/// Refuses a node port of a proxy that the slaves would give to tasks.
fn node_port_conflict(spec: &MesosCloudSpec, tasks: PortRange) -> Option<Finding> {
    let is_for_tasks = |port: &i32| (tasks.begin..=tasks.end).contains(port);
    let port = published(spec).find(|port| spec.slaves.engine == Engine::Node && is_for_tasks(port))?;
    Some(Finding::new(
        reason::HOST_PORT_CONFLICT,
        format!(
            "proxies.service.nodePorts: {port} is one of the ports {}-{} that the slaves give to tasks: choose another",
            tasks.begin, tasks.end
        ),
    ))
}

/// The part of `range` that belongs to slave `index` of `slaves` on the node: consecutive parts of equal size,
/// the first ones a port larger if it does not divide evenly.
///
/// If two slaves that share a Docker host offered the same port, two tasks could get it, and one of them could not start.
pub fn share(range: PortRange, index: i32, slaves: i32) -> PortRange {
    let ports = range.end - range.begin + 1;
    let (size, larger) = (ports / slaves, ports % slaves);
    let begin = range.begin + index * size + index.min(larger);
    let end = begin + size - 1 + i32::from(index < larger);
    PortRange { begin, end }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::valid_cloud;

    #[test]
    fn opaque_fields_are_read() {
        let valid = valid_cloud(json!({"masters": {"podOverrides": {
            "metadata": {"annotations": {"any": "name"}},
            "spec": {"priorityClassName": "high", "hostname": null, "containers": [{"name": "master", "stdin": false}]},
        }}}));
        assert_eq!(valid.findings, []);
        let overrides = valid.customizations[&Component::Master].overrides.clone();
        let pod = overrides.unwrap().spec.unwrap();
        assert_eq!(pod.priority_class_name.as_deref(), Some("high"));
    }

    #[test]
    fn an_invalid_field_is_refused_for_its_component_only() {
        let quorum = json!([{"name": "A", "value": "1"}, {"name": "MESOS_QUORUM", "value": "1"}]);
        let of_master = json!({"spec": {"containers": [{"name": "master", "env": quorum}]}});
        let preferred = json!({"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": "x"}});
        for (spec, component, message) in [
            (
                json!({"zookeeper": {"affinity": preferred}}),
                Component::ZooKeeper,
                "spec.zookeeper.affinity is not valid in Kubernetes",
            ),
            (
                json!({"slaves": {"podOverrides": {"spec": {"hostNetwrok": true}}}}),
                Component::Slave,
                "spec.slaves.podOverrides.spec.hostNetwrok is not a Kubernetes field",
            ),
            (
                json!({"marathon": {"podOverrides": {"spec": {"volumes": [{"name": "a"}, {"nmae": "b"}]}}}}),
                Component::Marathon,
                "spec.marathon.podOverrides.spec.volumes[1].nmae is not a Kubernetes field",
            ),
            (
                json!({"masters": {"env": quorum}}),
                Component::Master,
                "spec.masters.env must not set MESOS_QUORUM",
            ),
            (
                json!({"masters": {"podOverrides": of_master}}),
                Component::Master,
                "spec.masters.podOverrides must not set MESOS_QUORUM",
            ),
            (
                json!({"slaves": {"attributes": {"a:b": "c"}}}),
                Component::Slave,
                "spec.slaves.attributes: \"a:b\"",
            ),
        ] {
            let valid = valid_cloud(spec);
            assert_eq!(valid.refused, [component].into(), "{message}");
            let refusal = &valid.findings[0];
            assert!(refusal.message.starts_with(message), "{}", refusal.message);
            assert_eq!(refusal.reason, reason::INVALID_SPEC);
        }
    }

    #[test]
    fn shares_cover_the_range_and_never_overlap() {
        for (begin, end, slaves) in [
            (31000, 32000, 2),
            (31000, 31001, 2),
            (31000, 31000, 1),
            (1024, 65535, 16),
        ] {
            let range = PortRange { begin, end };
            let mut next = begin;
            for index in 0..slaves {
                let part = share(range, index, slaves);
                assert_eq!(part.begin, next, "slave {index} of {slaves} in {begin}-{end}");
                assert!(part.end >= part.begin);
                next = part.end + 1;
            }
            assert_eq!(next, end + 1);
        }
    }
}
