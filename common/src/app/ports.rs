//! The ports of an app as they are on Kubernetes.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::ports::{Declared, PortFields, fixed};
use serde_json::Value;

/// The first port for apps that let Marathon choose.
const FIRST_CHOICE: u64 = 10000;
/// The prefix of the labels in which DC/OS has the virtual addresses of a port.
pub const VIP: &str = "VIP_";

/// The host and the port of a virtual address, such as `/shop/db:5432`. It has no port unless a Service can have that number.
pub fn virtual_address(label: &Value) -> Option<(&str, Option<u64>)> {
    let (host, port) = label.as_str()?.rsplit_once(':')?;
    Some((host, valid_port(port)))
}

/// The number in a label, if a Service can have it as a port.
pub fn valid_port(label: &str) -> Option<u64> {
    fixed(label.trim().parse::<u16>().ok().map(u64::from))
}

/// One port of an app, as it is on Kubernetes.
#[derive(Debug, PartialEq, Eq)]
pub struct Port {
    /// Its name.
    pub name: Option<String>,
    /// Port on which the app listens.
    pub container: u64,
    /// The port of the node that leads there, if it is the same on every node.
    pub node: Option<u64>,
    /// All numbers that led there on Mesos.
    pub known: Vec<u64>,
    /// The port under which other apps know it: that of its virtual address or of the load balancer, or Marathon's service port.
    pub service: u64,
    /// The port at which marathon-lb serves it, unless Marathon has yet to choose one.
    pub balanced: Option<u64>,
    /// `TCP`, `UDP` or both.
    pub protocols: Vec<&'static str>,
    /// Its virtual addresses. Their hosts are like `/shop/db` or `10.0.0.7`.
    pub virtual_addresses: Vec<(String, Option<u64>)>,
}

impl Port {
    /// All ports of an app, in Marathon's order.
    pub fn all(fields: &PortFields) -> Vec<Self> {
        let port = |index, declared, choice| {
            let balanced = fields.balancer_label(index, "PORT").and_then(valid_port);
            Port::new(declared, balanced, choice)
        };
        let declared = || fields.declared().enumerate();
        let fixed = declared().flat_map(|(index, declared)| port(index, declared, 0).known);
        let mut taken: BTreeSet<_> = fixed.collect();
        let (mut ports, mut choice, mut targets) = (Vec::new(), FIRST_CHOICE, BTreeMap::new());
        for (index, declared) in declared() {
            while taken.contains(&choice) {
                choice += 1;
            }
            let mut port = port(index, declared, choice);
            // Virtual addresses with different hosts can have the same number, which a Service has only once.
            let is_free = |number: &u64| {
                let mut others = port
                    .protocols
                    .iter()
                    .filter_map(|protocol| targets.get(&(*number, *protocol)));
                others.all(|container| *container == port.container)
            };
            let preferred = [port.service].into_iter().chain(port.published());
            let service = preferred.chain([port.container]).find(is_free).unwrap_or(choice);
            port.service = service;
            targets.extend(
                port.protocols
                    .iter()
                    .map(|protocol| ((service, *protocol), port.container)),
            );
            taken.extend([port.container, service]);
            ports.push(port);
        }
        ports.extend(
            fields
                .default_port()
                .map(|port| Self::new(port, None, FIRST_CHOICE)),
        );
        ports
    }

    /// `balanced` is the number in marathon-lb's label. If Marathon chooses the number, the app listens on $PORT0, which is set to `choice`.
    fn new(declared: Declared, balanced: Option<u64>, choice: u64) -> Self {
        let labels = declared.labels.iter().filter(|(name, _)| name.starts_with(VIP));
        let virtual_addresses = labels.filter_map(|(_, label)| virtual_address(label));
        let virtual_addresses: Vec<_> = virtual_addresses
            .map(|(host, port)| (host.to_owned(), port))
            .collect();
        let mut virtual_ports = virtual_addresses.iter().filter_map(|(_, port)| *port);
        let service = declared.service_port();
        let container = fixed(declared.container_port).or(service).unwrap_or(choice);
        let node = fixed(declared.host_port);
        let known = [Some(container), service, node, balanced].into_iter().flatten();
        Self {
            container,
            node,
            known: known.chain(virtual_ports.clone()).collect(),
            service: balanced.or(virtual_ports.next()).or(service).unwrap_or(container),
            balanced: balanced.or(service),
            protocols: declared.protocols(),
            name: declared.name,
            virtual_addresses,
        }
    }

    /// The numbers at which clients reached it through the load balancer or a virtual address.
    pub fn published(&self) -> impl Iterator<Item = u64> {
        let virtual_ports = self.virtual_addresses.iter().filter_map(|(_, port)| *port);
        self.balanced.into_iter().chain(virtual_ports)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_form_of_an_app_has_the_same_ports() {
        let mapping = json!([{"containerPort": 80, "hostPort": 0, "servicePort": 10080}]);
        for (app, expected) in [
            (
                json!({"container": {"docker": {"portMappings": mapping}}}),
                vec![(10080, 80)],
            ),
            (
                json!({"container": {"docker": {}, "portMappings": mapping}}),
                vec![(10080, 80)],
            ),
            (
                json!({"container": {"portMappings": [{"containerPort": 80}]}}),
                vec![(80, 80)],
            ),
            (
                json!({"container": {"docker": {"network": "HOST", "portMappings": mapping}}, "ports": [81]}),
                vec![(81, 81)],
            ),
            (
                json!({"ports": [0, 10001, 0]}),
                vec![(10000, 10000), (10001, 10001), (10002, 10002)],
            ),
            (
                json!({"ipAddress": {"discovery": {"ports": [{"number": 80}]}}}),
                vec![(80, 80)],
            ),
            (
                json!({"ports": [80], "labels": {"HAPROXY_0_PORT": "81", "other": 1}}),
                vec![(81, 80)],
            ),
            (json!({"container": null, "labels": null}), vec![(10000, 10000)]),
            (
                json!({"ports": ["$PORT"], "container": "docker"}),
                vec![(10000, 10000)],
            ),
            (json!({"ports": [0, 10000]}), vec![(10001, 10001), (10000, 10000)]),
            (json!({"portDefinitions": []}), vec![]),
            (json!({"ipAddress": {}}), vec![]),
        ] {
            let ports = Port::all(&PortFields::of(&app));
            let found: Vec<_> = ports.iter().map(|port| (port.service, port.container)).collect();
            assert_eq!(found, expected, "{app}");
        }
    }
}
