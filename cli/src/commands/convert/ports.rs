//! The ports of an app.

use std::collections::BTreeMap;

pub use mesoscloud_common::app::ports::Port;

use crate::marathon::definition::port_variable;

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
