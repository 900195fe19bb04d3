//! The addresses of members, slaves and proxies in a cloud's status.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_PORT, MASTER_PORT, SLAVE_INDEX_LABEL, ZOOKEEPER_PORT};
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::Endpoint;

use crate::state::addresses::{ServiceAddress, known_addresses};
use crate::state::member::is_terminating;
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

/// The maximum number of slaves in the table. With thousands the status would be larger than the cloud's other objects together, and would
/// change with every pod.
const SLAVE_LINES: usize = 100;

/// The address table: the members' Services, the slaves, and the proxies' Services, if they have an address yet.
pub fn endpoints(object: &MesosCloud, cloud: &ValidatedCloud, world: &World) -> Vec<Endpoint> {
    let pods = world.objects.pods_of(Component::Slave);
    let slaves = pods
        .filter(|pod| !is_terminating(pod))
        .filter_map(|pod| slave(cloud, pod));
    table(cloud, &known_addresses(object, &world.objects), slaves.collect())
}

fn slave(cloud: &ValidatedCloud, pod: &Pod) -> Option<Endpoint> {
    let index = pod.labels().get(SLAVE_INDEX_LABEL)?.parse().ok()?;
    Some(Endpoint {
        name: pod.name_any(),
        component: Component::Slave.label().to_owned(),
        // In the node's network it is the node's address.
        address: pod.status.as_ref()?.pod_ip.clone()?,
        port: cloud.slave_ports(index).0,
        node_port: None,
    })
}

fn table(
    cloud: &ValidatedCloud,
    services: &BTreeMap<String, ServiceAddress>,
    mut slaves: Vec<Endpoint>,
) -> Vec<Endpoint> {
    let line = &|name: String, component: Component, port: i32| {
        let service = services.get(&name)?;
        Some(Endpoint {
            name,
            component: component.label().to_owned(),
            address: service.ip.clone(),
            port,
            node_port: service.node_port,
        })
    };
    let id = &cloud.id;
    let members = [
        (Component::ZooKeeper, ZOOKEEPER_PORT),
        (Component::Master, MASTER_PORT),
        (Component::Marathon, MARATHON_PORT),
    ];
    let members = members.into_iter().flat_map(|(component, port)| {
        let names = (0..cloud.size(component).members).map(move |n| id.member(component, n));
        names.filter_map(move |name| line(name, component, port))
    });
    let ports = cloud.spec.proxies.service.ports;
    let proxies = [
        (Component::MesosProxy, ports.mesos),
        (Component::MarathonProxy, ports.marathon),
        (Component::ZkProxy, ports.zookeeper),
    ];
    let apps = cloud.spec.proxies.apps.iter();
    let proxies = proxies
        .into_iter()
        .chain(apps.map(|apps| (Component::AppsProxy, apps.service.port)));
    let proxies = proxies.filter_map(|(component, port)| line(id.object(component), component, port));
    slaves.sort_by(|a, b| (&a.address, a.port).cmp(&(&b.address, b.port)));
    slaves.truncate(SLAVE_LINES);
    members.chain(slaves).chain(proxies).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::valid_cloud;

    #[test]
    fn the_table_has_a_line_for_everything_that_has_an_address() {
        let cloud = valid_cloud(json!({}));
        let service = |name: &str, ip: &str, node_port| {
            let ip = ip.to_owned();
            (name.to_owned(), ServiceAddress { ip, node_port })
        };
        let services = [
            service("blue-zk-1", "10.0.0.2", None),
            service("blue-master-0", "10.0.0.4", None),
            service("blue-marathon-1", "10.0.0.8", None),
            service("blue-mesos-proxy", "10.0.0.9", Some(30050)),
            service("other", "10.0.0.99", None),
        ];
        let slave = |index| Endpoint {
            name: format!("blue-slave-{index}-x"),
            component: "slave".into(),
            address: "172.18.0.2".into(),
            port: 5051 + index,
            node_port: None,
        };
        let lines = table(&cloud, &services.into(), vec![slave(1), slave(0)]);
        let line = |e: &Endpoint| format!("{} {} {}:{}", e.component, e.name, e.address, e.port);
        let written: Vec<_> = lines.iter().map(line).collect();
        assert_eq!(
            written,
            [
                "zookeeper blue-zk-1 10.0.0.2:2181",
                "master blue-master-0 10.0.0.4:5050",
                "marathon blue-marathon-1 10.0.0.8:8080",
                "slave blue-slave-0-x 172.18.0.2:5051",
                "slave blue-slave-1-x 172.18.0.2:5052",
                "mesos-proxy blue-mesos-proxy 10.0.0.9:5050",
            ]
        );
        assert_eq!(lines[5].node_port, Some(30050));

        let slaves = (0..5000).map(slave).collect();
        assert_eq!(table(&cloud, &BTreeMap::new(), slaves).len(), SLAVE_LINES);
    }
}
