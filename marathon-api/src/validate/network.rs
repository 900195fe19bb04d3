//! The rules for networks and ports (`NetworkValidation.scala`).

use std::collections::HashSet;

use super::report::Report;
use crate::app::App;
use crate::definition::NetworkMode;
use crate::error::excerpt;
use crate::limits::MAX_PORTS;

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    for network in &app.networks {
        let (holds, error) = match network.mode {
            NetworkMode::Host => (
                network.name.is_none() && network.labels.is_empty(),
                "Host networks may not have names or labels",
            ),
            NetworkMode::Bridge => (network.name.is_none(), "Bridge networks may not have names"),
            NetworkMode::Container => (
                network.name.is_some(),
                "Network name must be specified when container network is selected.",
            ),
        };
        report.require(holds, "/networks", error, network);
    }
    check_ports(app, report);
    check_network_names(app, report);
}

/// The field in which an app's ports are declared.
pub(super) fn ports_path(app: &App) -> &'static str {
    if app.is_on_host_network() {
        "/portDefinitions"
    } else {
        "/container/portMappings"
    }
}

fn check_ports(app: &App, report: &mut Report<'_>) {
    let (ports, path) = (app.ports(), ports_path(app));
    report.limit(path, ports.len(), MAX_PORTS);
    let (mut names, mut numbers) = (HashSet::new(), HashSet::new());
    for port in ports {
        let is_unique = port.name.is_none_or(|name| names.insert(name));
        report.require(is_unique, path, "Port names must be unique.", port.name);
        // Two mappings can share a host port if their protocols differ. Two definitions cannot share a port.
        let (number, protocols) = match port.container {
            Some(_) => (port.host.unwrap_or(0), port.protocol.names()),
            None => (port.service, ["any"].as_slice()),
        };
        let is_unique = number == 0
            || protocols
                .iter()
                .all(|protocol| numbers.insert((number, protocol)));
        report.require(is_unique, path, "Ports must be unique.", number);
    }
}

fn check_network_names(app: &App, report: &mut Report<'_>) {
    let known: Vec<&str> = app
        .networks
        .iter()
        .filter_map(|network| network.name.as_deref())
        .collect();
    let error = format!("is not one of ({})", excerpt(known.join(",")));
    let mappings = app
        .container
        .iter()
        .flat_map(|container| container.port_mappings.iter().flatten());
    for (index, mapping) in mappings.enumerate() {
        for (position, name) in mapping.network_names.iter().enumerate() {
            let path = format_args!("/container/portMappings({index})/networkNames({position})");
            report.require(known.contains(&name.as_str()), path, &error, name);
        }
    }
}
