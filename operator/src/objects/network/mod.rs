//! Which clients can connect to the cloud's pods. Mesos 0.28, Marathon 1.1 and ZooKeeper require no password, and every client that reaches
//! them has root on the slaves' nodes. So each component only admits clients that need it.
//!
//! NetworkPolicies add up: users can admit more clients with their own.

pub mod family;
mod nodes;

use std::sync::Arc;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Node;
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyPeer};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::MANAGER;
use mesoscloud_common::cloud::takeover;
use mesoscloud_crds::spec::{Engine, PortRange, ServiceType};
use serde_json::{Value, json};

use self::nodes::addresses;
use super::inputs::{Inputs, Peers, metadata};
use super::literal::object;
use crate::state::validate::ValidatedCloud;
use crate::state::world::Objects;

/// Label of a framework's pods, with the name of the cloud whose masters it may register with.
pub const FRAMEWORK_LABEL: &str = "mesoscloud.io/framework-of";
/// Label of another namespace, with the name of the cloud's namespace: its pods with [`FRAMEWORK_LABEL`] are admitted too.
pub const FRAMEWORK_NAMESPACE_LABEL: &str = "mesoscloud.io/framework-namespace-of";
/// Label that every namespace has, with its name.
const NAMESPACE_LABEL: &str = "kubernetes.io/metadata.name";

/// Admits these clients to these ports. Null without a client: for Kubernetes an empty list means all clients.
pub fn admit(peers: Peers, ports: &[Value]) -> Value {
    match peers {
        Peers::These(peers) if peers.is_empty() => Value::Null,
        Peers::These(peers) => json!({"from": peers, "ports": ports}),
        Peers::All => json!({"ports": ports}),
    }
}

/// One TCP port.
pub fn port(number: i32) -> Value {
    json!({"port": number, "protocol": "TCP"})
}

/// Every TCP port of a range.
pub fn ports(range: PortRange) -> Value {
    json!({"port": range.begin, "endPort": range.end, "protocol": "TCP"})
}

/// The policy of a component's pods. Probes by the kubelet are always admitted.
pub fn policy(inputs: &Inputs<'_>, component: Component, admitted: &[Value]) -> NetworkPolicy {
    let cloud = inputs.cloud;
    object(json!({
        "metadata": metadata(cloud, component, cloud.id.object(component)),
        "spec": {
            "podSelector": {"matchLabels": cloud.id.labels(component)},
            "policyTypes": ["Ingress"],
            "ingress": admitted,
        },
    }))
}

/// Pods of these components of the cloud. Those of a takeover count as Marathons.
pub fn components(inputs: &Inputs<'_>, components: &[Component]) -> Peers {
    let enabled = components
        .iter()
        .filter(|each| each.is_enabled(&inputs.cloud.spec.proxies));
    let peers = enabled.map(|each| component(inputs.cloud, *each));
    let has_jobs = components.contains(&Component::Marathon) && inputs.cloud.takeover.record().is_some();
    let jobs =
        || object(json!({"podSelector": {"matchLabels": inputs.cloud.id.labels_of(takeover::COMPONENT)}}));
    Peers::These(peers.chain(has_jobs.then(jobs)).collect())
}

fn component(cloud: &ValidatedCloud, component: Component) -> NetworkPolicyPeer {
    object(json!({"podSelector": {"matchLabels": cloud.id.labels(component)}}))
}

/// The operator.
pub fn operator(inputs: &Inputs<'_>) -> Peers {
    Peers::These(object(json!([{
        "namespaceSelector": {"matchLabels": {NAMESPACE_LABEL: inputs.operator_namespace}},
        "podSelector": {"matchLabels": {"app.kubernetes.io/name": MANAGER}},
    }])))
}

/// Frameworks besides Marathon, which users label.
pub fn frameworks(inputs: &Inputs<'_>) -> Peers {
    let id = &inputs.cloud.id;
    let framework = json!({"matchLabels": {FRAMEWORK_LABEL: id.name}});
    let namespace = json!({"matchLabels": {FRAMEWORK_NAMESPACE_LABEL: id.namespace}});
    Peers::These(object(json!([
        {"podSelector": framework},
        {"podSelector": framework, "namespaceSelector": namespace},
    ])))
}

/// The slaves and their tasks. In their nodes' network they are identified by the nodes' addresses. While the engine changes, slaves of
/// both kinds run.
pub fn slaves(cloud: &ValidatedCloud, live: &Objects, nodes: &[Arc<Node>]) -> Peers {
    let mut peers = vec![component(cloud, Component::Slave)];
    let engine = cloud.spec.slaves.engine;
    if engine == Engine::Node || live.daemon_sets.iter().any(|set| is_on_host(set)) {
        let Some(blocks) = addresses(nodes) else {
            return Peers::All;
        };
        peers.extend(blocks);
    }
    Peers::These(peers)
}

/// Whether these slaves use the network of their nodes.
pub fn is_on_host(slaves: &DaemonSet) -> bool {
    let pod = slaves.spec.as_ref().and_then(|spec| spec.template.spec.as_ref());
    pod.is_some_and(|pod| pod.host_network == Some(true))
}

/// The proxies' clients: those in the spec, or else the cloud's own namespace, or all if the Services are published outside of the cluster.
pub fn clients(inputs: &Inputs<'_>) -> Peers {
    let proxies = &inputs.cloud.spec.proxies;
    clients_of(&proxies.from, proxies.service.type_)
}

/// The same for a proxy with these settings.
pub fn clients_of(from: &[NetworkPolicyPeer], published: ServiceType) -> Peers {
    if !from.is_empty() {
        Peers::These(from.to_vec())
    } else if published == ServiceType::ClusterIP {
        Peers::These(object(json!([{"podSelector": {}}])))
    } else {
        Peers::All
    }
}
