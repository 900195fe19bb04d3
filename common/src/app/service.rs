//! The Service of an app. The operator creates the same one as `kubectl mesos convert`, so it can pass from the app to its Deployment.

use super::ports::{Port, distinct};

/// Longest name of a Service.
pub const LONGEST_NAME: usize = 63;

/// The reason in the conditions of a MarathonApp that asks for a Service, but has none because its cloud lacks `proxies.apps`.
pub const NO_APPS_PROXY: &str = "NoAppsProxy";

/// One port of an app's Service.
#[derive(Debug, PartialEq, Eq)]
pub struct ServicePort {
    /// Its name, such as `port0`.
    pub name: String,
    /// The index of the app's port.
    pub index: usize,
    /// The number that clients connect to.
    pub port: u64,
    /// Where the app listens when it is a Deployment.
    pub container: u64,
    /// `TCP` or `UDP`.
    pub protocol: &'static str,
}

/// The ports of the Service of an app that has these.
pub fn service_ports(ports: &[Port]) -> Vec<ServicePort> {
    let ports = distinct(ports, |port| port.service).map(|(index, port, protocol)| {
        let is_first = port.protocols.first() == Some(&protocol);
        ServicePort {
            name: if is_first {
                format!("port{index}")
            } else {
                format!("port{index}-{}", protocol.to_lowercase())
            },
            index,
            port: port.service,
            container: port.container,
            protocol,
        }
    });
    ports.collect()
}

/// Turns an app's id, or the name of a MarathonApp, into a valid name of at most `longest` characters: `/shop/Web.v2` becomes
/// `shop-web-v2`.
pub fn service_name(text: &str, longest: usize) -> String {
    let name = text
        .to_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let mut name = name.trim_matches('-').to_owned();
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        name.insert_str(0, "app-");
    }
    name.truncate(longest);
    name.trim_end_matches('-').to_owned()
}
