//! Names everything that has no equivalent in Kubernetes, or another meaning.

use serde_json::{Value, json};

use super::credentials::is_registry_password;
use super::ports::{labels, node_ports};
use crate::marathon::secrets::without_secret;
use crate::marathon::template::placeholder_inside;
use crate::output::json::{fields, items};

/// Remarks on fields that have no equivalent.
pub fn on_fields(app: &Value) -> Vec<String> {
    let remark = |(field, value): (&String, &Value)| {
        Some(match field.as_str() {
            _ if value.is_null() => return None,
            "fetch" | "uris" if items(value).all(is_registry_password) => return None,
            "fetch" | "uris" => {
                "Mesos fetched files into its sandbox: put them into the image, or fetch them in an init container"
                    .to_owned()
            }
            "dependencies" => {
                "it starts at the same time as its dependencies, and has to wait for them itself".to_owned()
            }
            "user" => "it runs as the image's user: securityContext.runAsUser sets another one, by number".to_owned(),
            // These are the resources that belong to no role.
            "acceptedResourceRoles" if items(value).any(|role| role == "*") => return None,
            "acceptedResourceRoles" => {
                format!("it ran on slaves with the roles {value}: choose its nodes with nodeSelector")
            }
            "disk" => "disk is left out: use resources.requests.ephemeral-storage".to_owned(),
            "readinessChecks" => {
                "readinessChecks are left out: add them to the readinessProbe".to_owned()
            }
            "resourceLimits" => format!("resourceLimits {value} are left out: use resources.limits"),
            "unreachableStrategy" => {
                "unreachableStrategy is left out: tolerations set how long pods stay on a lost node".to_owned()
            }
            _ => return None,
        })
    };
    let mut remarks: Vec<_> = fields(app).filter_map(remark).collect();
    let docker = &app["container"]["docker"];
    let image = docker["image"].as_str().unwrap_or_default();
    if image.contains('$') || placeholder_inside(image).is_some() {
        remarks.push(format!(
            "its image {image} contains a placeholder: fill in the template first"
        ));
    }
    for option in items(&docker["parameters"]) {
        remarks.push(format!(
            "Docker's option {}: {} is left out",
            option["key"],
            json!(without_secret(option))
        ));
    }
    remarks
}

/// Remarks on a network that was different. `variable` is the one in which the app finds its first port, if it has any.
pub fn on_network(app: &Value, variable: Option<&str>) -> Vec<String> {
    let mut remarks = Vec::new();
    let (docker, address) = (&app["container"]["docker"], &app["ipAddress"]);
    // Mesos' default is the node's network.
    if docker["network"] == "HOST" || docker["network"].is_null() && address.is_null() {
        let port = variable
            .map(|name| format!(": it has to listen on ${name}"))
            .unwrap_or_default();
        remarks.push(format!("it used the node's network, and now has its own{port}"));
    }
    if let Some(network) = address["networkName"].as_str() {
        remarks.push(format!(
            "it was in the network {network}, and is now in the cluster's network"
        ));
    }
    let node_ports = node_ports(app);
    if !node_ports.is_empty() {
        remarks.push(format!(
            "it was reached at {} of its nodes, and is now reached through its Service: hostPort would keep that",
            listed(&node_ports)
        ));
    }
    for (name, value) in labels(app) {
        remarks.push(format!(
            "the label {name}: {value} of its port is left out, because it is now reached through its Service"
        ));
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
    let start = if ports.len() == 1 { "port" } else { "the ports" };
    format!("{start} {}", ranges.join(", "))
}

/// Marathon's labels as annotations, whose names allow fewer characters.
pub fn annotations(app: &Value, remarks: &mut Vec<String>) -> Value {
    let is_end = |c: char| c.is_ascii_alphanumeric();
    let is_part = |part: &str, others: &str| {
        let is_allowed = |c| is_end(c) || others.contains(c);
        part.starts_with(is_end) && part.ends_with(is_end) && part.chars().all(is_allowed)
    };
    let is_valid = |name: &str| {
        let (domain, name) = name.split_once('/').unwrap_or(("any", name));
        let is_domain = domain.len() <= 253 && domain.split('.').all(|label| is_part(label, "-"));
        is_domain && name.len() <= 63 && is_part(name, "-_.")
    };
    let mut annotations = json!({});
    for (name, value) in fields(&app["labels"]) {
        if is_valid(name) {
            annotations[name] = value.clone();
        } else {
            remarks.push(format!(
                "the label {name:?} is left out, because no annotation can have this name"
            ));
        }
    }
    annotations
}
