//! The ports of an app, in the form of any version of Marathon.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::lenient::or_default;

/// The first port for apps that let Marathon choose.
const FIRST_CHOICE: u64 = 10000;
/// The prefix of the labels in which DC/OS has the virtual addresses of a port.
pub const VIP: &str = "VIP_";

/// The fields of an app that describe its ports.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct PortFields {
    #[serde(deserialize_with = "or_default")]
    container: Container,
    #[serde(deserialize_with = "or_default")]
    ip_address: Option<IpAddress>,
    #[serde(deserialize_with = "or_default")]
    port_definitions: Option<Vec<Entry>>,
    #[serde(deserialize_with = "or_default")]
    ports: Option<Vec<Entry>>,
    #[serde(deserialize_with = "or_default")]
    labels: BTreeMap<String, Value>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Container {
    #[serde(deserialize_with = "or_default")]
    docker: Docker,
    #[serde(deserialize_with = "or_default")]
    port_mappings: Option<Vec<Entry>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Docker {
    #[serde(deserialize_with = "or_default")]
    network: String,
    #[serde(deserialize_with = "or_default")]
    port_mappings: Option<Vec<Entry>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct IpAddress {
    #[serde(deserialize_with = "or_default")]
    discovery: Discovery,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Discovery {
    #[serde(deserialize_with = "or_default")]
    ports: Option<Vec<Entry>>,
}

/// An item of any list of ports.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Entry {
    Number(u64),
    Fields(Declared),
    Invalid(IgnoredAny),
}

/// A port as the app declares it. For each number, 0 lets Marathon choose.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Declared {
    /// Its name.
    #[serde(deserialize_with = "or_default")]
    pub name: Option<String>,
    /// Of a port mapping, or of an app with its own IP address: where the app listens.
    #[serde(alias = "number", deserialize_with = "or_default")]
    pub container_port: Option<u64>,
    /// Of a port mapping: the node's port.
    #[serde(deserialize_with = "or_default")]
    pub host_port: Option<u64>,
    /// Of a port mapping: the service port.
    #[serde(deserialize_with = "or_default")]
    pub service_port: Option<u64>,
    /// Of a port definition: the service port, which with `requirePorts` is also the node's.
    #[serde(deserialize_with = "or_default")]
    pub port: Option<u64>,
    #[serde(deserialize_with = "or_default")]
    protocol: Option<String>,
    /// Its labels.
    #[serde(deserialize_with = "or_default")]
    pub labels: BTreeMap<String, Value>,
}

impl Declared {
    /// `TCP`, `UDP` or both.
    pub fn protocols(&self) -> Vec<&'static str> {
        let protocols = self.protocol.as_deref().unwrap_or("tcp").split(',');
        protocols
            .map(|protocol| {
                if protocol.eq_ignore_ascii_case("udp") {
                    "UDP"
                } else {
                    "TCP"
                }
            })
            .collect()
    }

    /// Its service port, unless Marathon has yet to choose one.
    pub fn service_port(&self) -> Option<u64> {
        fixed(self.service_port).or(fixed(self.port))
    }
}

/// The host and the port of a virtual address, such as `/shop/db:5432`. It has no port unless a Service can have that number.
pub fn virtual_address(label: &Value) -> Option<(&str, Option<u64>)> {
    let (host, port) = label.as_str()?.rsplit_once(':')?;
    Some((host, valid_port(port)))
}

/// The number in a label, if a Service can have it as a port.
pub fn valid_port(label: &str) -> Option<u64> {
    fixed(label.trim().parse::<u16>().ok().map(u64::from))
}

fn fixed(port: Option<u64>) -> Option<u64> {
    port.filter(|port| *port > 0)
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

impl PortFields {
    /// Reads them from an app. Fields of the wrong type count as missing.
    pub fn of<'a>(app: impl serde::Deserializer<'a>) -> Self {
        Self::deserialize(app).unwrap_or_default()
    }

    /// The app's labels whose values are text.
    pub fn labels(&self) -> impl Iterator<Item = (&str, &str)> {
        let labels = self.labels.iter();
        labels.filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
    }

    /// The value of marathon-lb's label for the port with this index, such as `HAPROXY_0_VHOST` for `VHOST`.
    pub fn balancer_label(&self, index: usize, setting: &str) -> Option<&str> {
        self.labels.get(&format!("HAPROXY_{index}_{setting}"))?.as_str()
    }

    /// The lists that can have the ports. The first one that is not empty counts.
    fn lists(&self) -> [Option<&Vec<Entry>>; 5] {
        let docker = &self.container.docker;
        // Marathon ignores mappings on the node's network.
        let is_mapped = !docker.network.eq_ignore_ascii_case("HOST");
        let discovery = self.ip_address.as_ref().map(|address| &address.discovery);
        [
            docker.port_mappings.as_ref().filter(|_| is_mapped),
            self.container.port_mappings.as_ref().filter(|_| is_mapped),
            discovery.and_then(|discovery| discovery.ports.as_ref()),
            self.port_definitions.as_ref(),
            self.ports.as_ref(),
        ]
    }

    /// The ports that the app declares, in Marathon's order.
    pub fn declared(&self) -> impl Iterator<Item = Declared> {
        let list = self.lists().into_iter().flatten().find(|list| !list.is_empty());
        list.into_iter().flatten().map(|entry| match entry {
            Entry::Number(port) => Declared {
                port: Some(*port),
                ..Declared::default()
            },
            Entry::Fields(declared) => declared.clone(),
            Entry::Invalid(_) => Declared::default(),
        })
    }

    /// All ports of the app as they are on Kubernetes, in Marathon's order.
    pub fn ports(&self) -> Vec<Port> {
        let port = |index, declared, choice| {
            let balanced = self.balancer_label(index, "PORT").and_then(valid_port);
            Port::new(declared, balanced, choice)
        };
        let declared = || self.declared().enumerate();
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
        // An app that defines no ports gets one from Marathon, which newer versions call by this name. An empty list means none.
        if self.ip_address.is_none() && self.lists().iter().all(Option::is_none) {
            let default = Declared {
                name: Some("default".to_owned()),
                ..Declared::default()
            };
            ports.push(Port::new(default, None, FIRST_CHOICE));
        }
        ports
    }
}

impl Port {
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
            let ports = PortFields::of(&app).ports();
            let found: Vec<_> = ports.iter().map(|port| (port.service, port.container)).collect();
            assert_eq!(found, expected, "{app}");
        }
    }
}
