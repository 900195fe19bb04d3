//! Translates apps of Marathon 1.2 and newer to the format of Marathon 1.1.

mod container;
mod fields;

use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::definition::HealthCheck;
use serde_json::{Value, json};

use self::container::{restrict_downloads, restrict_network, restrict_volumes};
use self::fields::FIELDS;
use crate::marathon::definition::without_defaults;
use crate::marathon::schema::fields::take;
use crate::output::json::{is_empty, items, remove_null};

/// The definition in the format of Marathon 1.1, and a comment on everything that has another meaning there.
pub fn translate(mut app: Value) -> (Value, Vec<String>) {
    let mut remarks = Vec::from_iter(on_networks(&app));
    unify_network(&mut app);
    remove_null(&mut app);
    let mut app = without_defaults(&app, &Implementation::Mesosphere);
    remarks.extend(restrict(&mut app));
    (app, remarks)
}

/// What [`unify_network`] cannot keep.
fn on_networks(app: &Value) -> Option<String> {
    let networks = &app["networks"];
    if items(networks).all(|network| network["mode"] == "host") {
        None
    } else if app["container"]["docker"].is_null() {
        Some("it now uses the network of its node, because Marathon 1.1 supports bridge networking only for Docker containers: it has to \
             listen on $PORT0".to_owned())
    } else if !networks[1].is_null() || !is_empty(&networks[0]["labels"]) {
        Some(format!(
            "networks: {networks} is left out, because Marathon 1.1 supports neither multiple networks nor network labels"
        ))
    } else {
        None
    }
}

/// Moves an app's network and ports to the fields of Marathon up to 1.4: `container.docker.network`, which is `USER` for a named network, and
/// `container.docker.portMappings`. An app without an image uses the ports of its node.
fn unify_network(app: &mut Value) {
    let networks = app["networks"].take();
    let network = &networks[0];
    let container = &mut app["container"];
    if !container.is_object() {
        return;
    }
    let mappings = container["portMappings"].take();
    let docker = &mut container["docker"];
    if !docker.is_object() {
        let definition = |mapping: &Value| {
            let port = mapping["hostPort"].as_u64().unwrap_or_default();
            json!({"port": port, "protocol": mapping["protocol"], "name": mapping["name"], "labels": mapping["labels"]})
        };
        if !is_empty(&mappings) {
            app["portDefinitions"] = items(&mappings).map(definition).collect();
        }
        return;
    }
    let mode = match network["mode"].as_str() {
        Some("host") => None,
        Some("container/bridge") => Some("BRIDGE"),
        Some(_) => Some("USER"),
        None => (!is_empty(&mappings)).then_some("BRIDGE"),
    };
    if let Some(mode) = mode.filter(|_| is_empty(&docker["network"])) {
        docker["network"] = json!(mode);
    }
    // An empty list means no ports, a missing one means one port.
    if is_empty(&docker["portMappings"]) && (!is_empty(&mappings) || mappings.is_array() && mode.is_some()) {
        docker["portMappings"] = mappings;
    }
    if let Some(name) = network["name"].as_str() {
        app["ipAddress"] = json!({"networkName": name});
    }
}

/// Replaces or removes everything in an app that Marathon 1.1 does not support, after [`unify_network`]. Returns a remark on each such thing,
/// with advice.
fn restrict(app: &mut Value) -> Vec<String> {
    let mut remarks = Vec::new();
    restrict_secrets(app, &mut remarks);
    restrict_network(app, &mut remarks);
    restrict_volumes(app, &mut remarks);
    restrict_downloads(app, &mut remarks);
    restrict_constraints(app, &mut remarks);
    restrict_health_checks(app, &mut remarks);
    for port in app["portDefinitions"].as_array_mut().into_iter().flatten() {
        if port["protocol"]
            .as_str()
            .is_some_and(|protocol| protocol.contains(','))
        {
            port["protocol"] = json!("tcp");
            remarks.push(format!(
                "port {} is for TCP and UDP, but Marathon 1.1 accepts only one protocol: the app can still use both",
                port["port"]
            ));
        }
    }
    let roles = app["acceptedResourceRoles"].as_array();
    if let Some(roles) = roles.filter(|roles| !roles.contains(&json!("*"))) {
        remarks.push(format!(
            "it only accepts resources for the roles {}: remove acceptedResourceRoles, unless the cloud has the original \
             Marathon and slaves with these roles",
            json!(roles)
        ));
    }
    remove_null(app);
    for (field, value) in take(app, |path| FIELDS.has(path)) {
        let advice = match field.as_str() {
            "taskKillGracePeriodSeconds" => ": set MESOS_DOCKER_STOP_TIMEOUT on the slaves instead",
            "role" => ": with the original Marathon, MARATHON_MESOS_ROLE sets the role of all apps",
            "unreachableStrategy" => {
                ": that version replaces a task when Mesos removes the task's slave, after 75 seconds"
            }
            "gpus" => ", and the slaves offer no GPUs",
            _ => "",
        };
        remarks.push(format!(
            "{field}: {value} is left out, because Marathon 1.1 does not support it{advice}"
        ));
    }
    remarks
}

/// The path of a secret in Marathon's secret store, by the name that the app uses for it.
fn source_of<'a>(secrets: &'a Value, name: &'a Value) -> &'a str {
    let name = name.as_str().unwrap_or_default();
    secrets[name]["source"].as_str().unwrap_or(name)
}

fn restrict_secrets(app: &mut Value, remarks: &mut Vec<String>) {
    let secrets = app["secrets"].take();
    if let Some(Value::Object(env)) = app.get_mut("env") {
        env.retain(|name, value| {
            if let Some(secret) = value.get("secret") {
                remarks.push(format!(
                    "the variable {name} came from the secret {}: put the value into a Secret, and add that to configFrom",
                    source_of(&secrets, secret)
                ));
            }
            value.get("secret").is_none()
        });
    }
    if let Some(Value::Array(volumes)) = app.pointer_mut("/container/volumes") {
        volumes.retain(|volume| {
            if let Some(secret) = volume.get("secret") {
                remarks.push(format!(
                    "the file {} came from the secret {}, but Marathon 1.1 cannot mount secrets: put it into a directory on the nodes, and \
                     mount that directory",
                    volume["containerPath"].as_str().unwrap_or_default(),
                    source_of(&secrets, secret)
                ));
            }
            volume.get("secret").is_none()
        });
    }
    let mut password = |field: &str| {
        let docker = app.pointer_mut("/container/docker")?.as_object_mut()?;
        docker.remove(field).filter(|value| !value.is_null())
    };
    let source = match (password("pullConfig"), password("credential")) {
        (Some(config), _) => format!("came from the secret {}", source_of(&secrets, &config["secret"])),
        (_, Some(_)) => "was in the app's definition".to_owned(),
        _ => return,
    };
    remarks.push(format!(
        "the password for its registry {source}: put it on the nodes as docker.tar.gz, and add that to fetch"
    ));
}

fn restrict_constraints(app: &mut Value, remarks: &mut Vec<String>) {
    let Some(Value::Array(constraints)) = app.get_mut("constraints") else {
        return;
    };
    constraints.retain_mut(|constraint| {
        if constraint[0] == "@hostname" {
            constraint[0] = json!("hostname");
        }
        let text = constraint.to_string();
        match (constraint[0].as_str(), constraint[1].as_str()) {
            (Some(domain @ ("@zone" | "@region")), _) => {
                let name = &domain[1..];
                remarks.push(format!(
                    "the constraint {text} is left out, because Marathon 1.1 does not support zones and regions: give the slaves an \
                     attribute {name}, and use {name} instead of {domain}"
                ));
                false
            }
            (_, Some("IS")) => {
                constraint[1] = json!("CLUSTER");
                true
            }
            (_, Some("MAX_PER")) => {
                remarks.push(format!(
                    "the constraint {text} is left out, because Marathon 1.1 does not support it: use UNIQUE to allow one task per value, \
                     or GROUP_BY to spread the tasks"
                ));
                false
            }
            _ => true,
        }
    });
}

/// In newer versions Mesos can run health checks inside the container, and an app can have its own address. Marathon 1.1 runs the checks
/// itself, against the ports of the node.
fn restrict_health_checks(app: &mut Value, remarks: &mut Vec<String>) {
    let mappings = app["container"]["docker"]["portMappings"].clone();
    let defaults = json!(HealthCheck::default());
    let checks = app["healthChecks"].as_array_mut().into_iter().flatten();
    for check in checks.filter(|check| check.is_object()) {
        let protocol = check["protocol"].as_str().unwrap_or_default();
        if let Some(protocol) = protocol.strip_prefix("MESOS_").map(str::to_owned) {
            remarks.push(format!(
                "its MESOS_{protocol} health check becomes {protocol}, which Marathon runs over the network, because Marathon 1.1 does not \
                 support health checks that Mesos runs"
            ));
            check["protocol"] = json!(protocol);
            let port = check["port"].as_u64().filter(|_| !is_empty(&mappings));
            let is_checked = |mapping: &Value| port.is_some() && mapping["containerPort"].as_u64() == port;
            if let Some(index) = items(&mappings).position(is_checked) {
                check["portIndex"] = json!(index);
                check["port"].take();
            } else if let Some(port) = port {
                remarks.push(format!(
                    "its health check uses port {port} of the container, which is missing from portMappings: add it there"
                ));
            }
        }
        // Other values are left out with a comment.
        for field in ["delaySeconds", "ipProtocol"] {
            if check[field] == defaults[field] {
                check[field].take();
            }
        }
    }
}

#[cfg(test)]
mod tests;
