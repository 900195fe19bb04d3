//! The ports of an app.

use std::collections::BTreeMap;

pub use mesoscloud_common::app::ports::Port;
use mesoscloud_common::app::ports::{PortFields, VIP};
use serde_json::Value;

use crate::marathon::downgrade::port_variable;

/// All ports of an app, in Marathon's order.
pub fn ports(app: &Value) -> Vec<Port> {
    PortFields::of(app).ports()
}

/// The variables in which Marathon tells an app its ports.
pub fn variables(ports: &[Port]) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    let numbers: Vec<_> = ports.iter().map(|port| port.container.to_string()).collect();
    for (index, (port, number)) in ports.iter().zip(&numbers).enumerate() {
        let name = port.name.as_ref().map(|name| port_variable(name));
        let names = [format!("PORT_{number}"), format!("PORT{index}")];
        variables.extend(names.into_iter().chain(name).map(|name| (name, number.clone())));
    }
    if let Some(first) = numbers.first() {
        variables.insert("PORT".to_owned(), first.clone());
        variables.insert("PORTS".to_owned(), numbers.join(","));
    }
    variables
}

/// The node ports of an app that are the same on every node.
pub fn node_ports(app: &Value) -> Vec<u64> {
    // This only applies to ports outside containers.
    let is_fixed = app["requirePorts"] == true;
    let fields = PortFields::of(app);
    let ports = fields.declared();
    let ports = ports.filter_map(|port| port.host_port.or(port.port.filter(|_| is_fixed)));
    ports.filter(|port| *port > 0).collect()
}

/// The labels of an app's ports, except virtual addresses.
pub fn labels(app: &Value) -> Vec<(String, Value)> {
    let fields = PortFields::of(app);
    let labels = fields.declared().flat_map(|port| port.labels);
    labels.filter(|(name, _)| !name.starts_with(VIP)).collect()
}
