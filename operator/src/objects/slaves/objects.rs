//! The objects of the Mesos slaves: a DaemonSet for each slave of a node. Their pods are in [`super::pod`].

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{GUARD_PORT, HOST_PORTS_ANNOTATION, SLAVE_INDEX_LABEL};
use mesoscloud_crds::spec::Engine;
use serde_json::json;

use super::COMPONENT;
use crate::objects::inputs::{Inputs, Resources, metadata};
use crate::objects::literal::object;
use crate::objects::network::{self, admit, port, ports};
use crate::objects::update::ChosenTemplate;
use crate::state::host_ports::HostPorts;

/// Adds the slaves' objects.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources) {
    for index in 0..inputs.cloud.spec.slaves.per_node {
        resources.add(&daemon_set(inputs, index));
    }
    // A NetworkPolicy has no effect on pods in their node's network. While the engine changes, slaves of both kinds run.
    let mut live = inputs.live.daemon_sets.iter();
    if inputs.cloud.spec.slaves.engine == Engine::Pod || live.any(|set| !network::is_on_host(set)) {
        resources.add(&network_policy(inputs));
    }
}

/// Admits masters and frameworks to the slaves, and health checks, other tasks, the cloud's clients, the apps proxy and masters to the tasks: a task
/// may be a framework. The operator asks the guard how full the disk is.
fn network_policy(inputs: &Inputs<'_>) -> NetworkPolicy {
    let HostPorts { base: slave, tasks } = HostPorts::default();
    let masters = || network::components(inputs, &[Component::Master, Component::Marathon]);
    let admitted = [
        admit(masters(), &[port(slave)]),
        admit(network::frameworks(inputs), &[port(slave)]),
        admit(masters(), &[ports(tasks)]),
        admit(inputs.slaves.clone(), &[ports(tasks)]),
        admit(network::clients(inputs), &[ports(tasks)]),
        admit(
            network::components(inputs, &[Component::AppsProxy]),
            &[ports(tasks)],
        ),
        admit(network::operator(inputs), &[port(GUARD_PORT)]),
    ];
    network::policy(inputs, COMPONENT, &admitted)
}

fn daemon_set(inputs: &Inputs<'_>, index: i32) -> DaemonSet {
    let cloud = inputs.cloud;
    let name = cloud.id.member(COMPONENT, index);
    let ChosenTemplate {
        template,
        mut annotations,
        ..
    } = inputs.template_of(COMPONENT, &name, super::pod::template(inputs, index));
    if cloud.spec.slaves.engine == Engine::Node {
        annotations.insert(HOST_PORTS_ANNOTATION.to_owned(), cloud.host_ports.to_string());
    }
    let mut selector = cloud.id.labels(COMPONENT);
    selector.insert(SLAVE_INDEX_LABEL.to_owned(), index.to_string());
    let mut set: DaemonSet = object(json!({
        "metadata": ObjectMeta { annotations: Some(annotations), ..metadata(cloud, COMPONENT, name) },
        "spec": {"selector": {"matchLabels": selector}},
    }));
    set.spec.get_or_insert_default().template = template;
    set
}
