//! The ports of an app that others have written, in the form of any version of Marathon. Unlike [`crate::app::App`], this accepts anything.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

use crate::lenient::or_default;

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

/// The number of a port, unless it lets Marathon choose.
pub fn fixed(port: Option<u64>) -> Option<u64> {
    port.filter(|port| *port > 0)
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

    /// The port that Marathon gives an app that defines none. An empty list means that the app has no port.
    pub fn default_port(&self) -> Option<Declared> {
        (self.ip_address.is_none() && self.lists().iter().all(Option::is_none)).then(|| Declared {
            name: Some("default".to_owned()),
            ..Declared::default()
        })
    }
}
