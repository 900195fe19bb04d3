//! The numbers that an app's declared ports have for one task.

use mesoscloud_marathon_api::app::{App, Port};
use mesoscloud_marathon_api::definition::NetworkMode;
use serde::{Deserialize, Serialize};

/// A declared port with its numbers.
pub struct Assigned<'a> {
    pub port: Port<'a>,
    /// On the agent's host, if it is reachable there.
    pub host: Option<u16>,
    /// Where the task listens.
    pub own: u16,
}

/// Where Marathon reaches a declared port.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Endpoint {
    Host(u16),
    Container(u16),
}

/// The ports of a task with these host ports. A container port 0 is the same as on the host; without one, it is a port that no other has.
pub fn assign<'a>(app: &'a App, host_ports: &[u16]) -> Vec<Assigned<'a>> {
    let (ports, mut given) = (app.ports(), host_ports.iter().copied());
    let is_taken = |number: u16| ports.iter().any(|port| port.container == Some(number));
    let mut free = (10_000..=u16::MAX).filter(|number| !is_taken(*number));
    let assigned = ports.iter().map(|port| {
        let host = port.host.and_then(|_| given.next());
        let own = port.container.filter(|number| *number != 0).or(host);
        Assigned {
            port: *port,
            host,
            own: own.or_else(|| free.next()).unwrap_or_default(),
        }
    });
    assigned.collect()
}

/// Where each port of a task is reached, if its container has an address of its own. A host port is preferred (`NetworkInfo.scala`).
pub fn endpoints(app: &App, host_ports: &[u16]) -> Option<Vec<Endpoint>> {
    let endpoint = |port: Assigned<'_>| port.host.map_or(Endpoint::Container(port.own), Endpoint::Host);
    let has_address = app
        .networks
        .iter()
        .any(|network| network.mode == NetworkMode::Container);
    has_address.then(|| assign(app, host_ports).into_iter().map(endpoint).collect())
}
