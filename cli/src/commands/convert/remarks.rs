//! Names everything that has no equivalent in Kubernetes, or another meaning.

use std::collections::BTreeSet;

use mesoscloud_common::app::ports::{VIP, valid_port, virtual_address};
use mesoscloud_common::app::service::service_ports;
use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::definition::UnreachableStrategy;
use serde_json::{Value, json};

use super::credentials::is_registry_password;
use super::syntax::is_annotation_name;
use super::workload::Workload;
use crate::marathon::secrets::without_secret;
use crate::marathon::template::image_warning;

/// Remarks on fields that have no equivalent.
pub fn on_fields(app: &App) -> Vec<String> {
    let roles = app.accepted_resource_roles.as_deref().unwrap_or_default();
    let (on_roles, on_limits) = (
        format!(
            "it ran on slaves with the roles {}: use nodeSelector to choose the nodes",
            json!(roles)
        ),
        format!(
            "resourceLimits {} are left out: use resources.limits",
            json!(app.resource_limits)
        ),
    );
    let all = [
        (
            !roles.is_empty() && roles.iter().all(|role| role != ANY_ROLE),
            on_roles.as_str(),
        ),
        (
            !app.dependencies.is_empty(),
            "it starts at the same time as its dependencies, and has to wait for them itself",
        ),
        (
            app.disk > 0.0,
            "disk is left out: use resources.requests.ephemeral-storage",
        ),
        (
            !app.fetch.iter().all(is_registry_password),
            "Mesos fetched files into its sandbox: put them into the image, or fetch them in an init container",
        ),
        (
            !app.readiness_checks.is_empty(),
            "readinessChecks are left out: add them to the readinessProbe",
        ),
        (app.resource_limits.is_some(), &on_limits),
        (
            app.cmd.is_some() && !app.args.is_empty(),
            "args are left out, because it also has a cmd",
        ),
        (
            app.unreachable_strategy != UnreachableStrategy::default(),
            "unreachableStrategy is left out: use tolerations to set how long pods stay on a lost node",
        ),
        (
            app.user.is_some(),
            "it runs as the image's user: for another user, set securityContext.runAsUser to a numeric id",
        ),
    ];
    let applying = all.into_iter().filter(|(applies, _)| *applies);
    let mut remarks: Vec<_> = applying.map(|(_, remark)| remark.to_owned()).collect();
    remarks.extend(image_warning(app));
    for option in app.docker().iter().flat_map(|docker| &docker.parameters) {
        let (key, value) = (json!(option.key), json!(without_secret(option)));
        remarks.push(format!("Docker's option {key}: {value} is left out"));
    }
    remarks
}

/// Remarks on a network that was different.
pub fn on_network(workload: &Workload) -> Vec<String> {
    let (app, mut remarks) = (&workload.app, Vec::new());
    if workload.is_isolated {
        remarks.push("it had no network, and now has one: a NetworkPolicy can isolate it".to_owned());
    } else if app.is_on_host_network() {
        let mut variables = workload
            .containers
            .iter()
            .flat_map(|container| container.variables.keys());
        let first = variables.find(|name| *name == "PORT0" || name.starts_with("ENDPOINT_"));
        let port = first
            .map(|name| format!(": it has to listen on ${name}"))
            .unwrap_or_default();
        remarks.push(format!("it used the node's network, and now has its own{port}"));
    }
    for network in app.networks.iter().filter_map(|network| network.name.as_ref()) {
        remarks.push(format!(
            "it was in the network {network}, and is now in the cluster's network"
        ));
    }
    remarks
}

/// Remarks on the addresses at which its ports were reached.
pub fn on_ports(workload: &Workload) -> Vec<String> {
    let (app, mut remarks) = (&workload.app, Vec::new());
    // `requirePorts` only applies to ports outside containers.
    let declared = workload.declared_ports.iter();
    let node_ports = declared.filter_map(|port| port.host_port.or(port.port.filter(|_| app.require_ports)));
    let node_ports: Vec<_> = node_ports.filter(|port| *port > 0).collect();
    if !node_ports.is_empty() {
        remarks.push(format!(
            "clients must now use its Service instead of {} on its nodes: set hostPort to keep the old address",
            listed(&node_ports)
        ));
    }
    let routes = service_ports(&workload.ports).into_iter();
    let routes: BTreeSet<_> = routes.map(|route| (route.port, route.container)).collect();
    for (index, (declared, port)) in workload.declared_ports.iter().zip(&workload.ports).enumerate() {
        let invalid = |name: &str, value: &Value| {
            format!(
                "the label {name}: {value} does not contain a valid port, so its Service has port {}",
                port.service
            )
        };
        for (name, value) in &declared.labels {
            if !name.starts_with(VIP) {
                remarks.push(format!(
                    "the label {name}: {value} of its port is left out, because clients now use its Service"
                ));
            } else if virtual_address(value).is_none_or(|(_, port)| port.is_none()) {
                remarks.push(invalid(name, value));
            }
        }
        let name = format!("HAPROXY_{index}_PORT");
        let value = app.labels.get(&name).filter(|value| valid_port(value).is_none());
        remarks.extend(value.map(|value| invalid(&name, &json!(value))));
        for number in port
            .published()
            .filter(|number| !routes.contains(&(*number, port.container)))
        {
            remarks.push(format!(
                "two of its ports had the number {number}: clients of container port {} must now use port {} of its Service",
                port.container, port.service
            ));
        }
    }
    remarks
}

/// Ports in a sentence: `port 80`, or `the ports 80, 10000 to 10011`.
pub fn listed(ports: &[u64]) -> String {
    let mut ranges = Vec::<(u64, u64)>::new();
    for port in ports {
        match ranges.last_mut() {
            Some((_, end)) if *end + 1 == *port => *end = *port,
            _ => ranges.push((*port, *port)),
        }
    }
    let range = |(start, end): &(u64, u64)| {
        if start == end {
            start.to_string()
        } else {
            format!("{start} to {end}")
        }
    };
    let ranges: Vec<_> = ranges.iter().map(range).collect();
    let start = if ports.len() == 1 { "port" } else { "ports" };
    format!("{start} {}", ranges.join(", "))
}

/// Marathon's labels as annotations, whose names allow fewer characters.
pub fn annotations(app: &App, remarks: &mut Vec<String>) -> Value {
    let mut annotations = json!({});
    for (name, value) in &app.labels {
        if is_annotation_name(name) {
            annotations[name] = json!(value);
        } else {
            remarks.push(format!(
                "the label {name:?} is left out, because that is not a valid name for an annotation"
            ));
        }
    }
    annotations
}
