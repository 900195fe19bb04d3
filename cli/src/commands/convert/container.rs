//! Converts what runs in a container: its command, its variables and its share of the node.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Map, Value, json};

use super::credentials::Credentials;
use super::ports::Port;
use super::probes::{set_probes, unexpanded};
use super::workload::Container;
use crate::output::json::{fields, items};

/// Variables of Mesos and Marathon in a command.
static THEIR_VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\b(?:MESOS|MARATHON_APP|MARATHON_CONTAINER)_\w+").expect("it is a regular expression")
});

/// A container of a pod, without its volumes.
pub fn container(
    part: &Container,
    ports: &[Port],
    credentials: &Credentials<'_>,
    remarks: &mut Vec<String>,
) -> Result<Value, String> {
    let app = &part.app;
    let docker = &app["container"]["docker"];
    let Some(image) = docker["image"].as_str().filter(|image| !image.is_empty()) else {
        return Err("it runs directly on the slave, without an image: build an image for it".to_owned());
    };
    let memory = format!("{}Mi", app["mem"].as_f64().unwrap_or(128.0).ceil());
    let cpus = (app["cpus"].as_f64().unwrap_or(1.0) * 1000.0).round();
    let mut container = json!({
        "name": part.name, "image": image, "env": environment(part, credentials, remarks), "ports": container_ports(ports),
        // As in Mesos: a task may use more CPU than its share if there is some left, but is killed if it uses more memory.
        "resources": {
            "requests": {"cpu": format!("{cpus}m"), "memory": memory},
            "limits": {"memory": memory},
        },
    });
    if let Some(cmd) = app["cmd"].as_str() {
        container["command"] = json!(["/bin/sh", "-c", unexpanded(cmd)]);
    } else if app["args"].is_array() {
        let args = items(&app["args"]).filter_map(Value::as_str);
        let field = if app["overrideEntrypoint"] == true {
            "command"
        } else {
            "args"
        };
        container[field] = args.map(unexpanded).collect();
    }
    if !part.config_from.is_empty() {
        container["envFrom"] = json!(part.config_from);
    }
    if docker["forcePullImage"] == true {
        container["imagePullPolicy"] = json!("Always");
    }
    if docker["privileged"] == true {
        container["securityContext"] = json!({"privileged": true});
    }
    if !app["gpus"].is_null() {
        container["resources"]["limits"]["nvidia.com/gpu"] = app["gpus"].clone();
    }
    set_probes(&mut container, app, ports, remarks);
    Ok(container)
}

/// Kubernetes accepts each combination of number and protocol only once.
fn container_ports(ports: &[Port]) -> Value {
    let mut known = BTreeSet::new();
    let all = ports
        .iter()
        .flat_map(|port| port.protocols.iter().map(|protocol| (port.container, protocol)));
    all.filter(|port| known.insert(*port))
        .map(|(number, protocol)| json!({"containerPort": number, "protocol": protocol}))
        .collect()
}

/// The container's own variables, and those that Marathon sets: id, address and ports (Marathon 1.1.1, TaskBuilder.scala).
fn environment(part: &Container, credentials: &Credentials<'_>, remarks: &mut Vec<String>) -> Value {
    let app = &part.app;
    let mut all = Map::new();
    let plain = |name: &str, text: &str| (name.to_owned(), json!({"value": text}));
    all.extend(app["id"].as_str().map(|id| plain("MARATHON_APP_ID", id)));
    all.extend(part.variables.iter().map(|(name, value)| plain(name, value)));
    let mut missing = Vec::new();
    let checks: Vec<_> = items(&app["healthChecks"])
        .map(|check| &check["command"])
        .collect();
    let commands = format!("{} {} {}", app["cmd"], app["args"], json!(checks));
    for name in THEIR_VARIABLE.find_iter(&commands).map(|name| name.as_str()) {
        match theirs(app, name) {
            _ if all.contains_key(name) || !app["env"][name].is_null() => {}
            Some(value) => all.extend([plain(name, &value)]),
            None => missing.push(name),
        }
    }
    if !missing.is_empty() {
        missing.sort_unstable();
        missing.dedup();
        remarks.push(format!(
            "it uses {}, which only Mesos and Marathon set",
            missing.join(" and ")
        ));
    }
    for (name, value) in fields(&app["env"]) {
        if let Some(text) = value.as_str() {
            all.extend([plain(name, &unexpanded(text))]);
        } else if let Some(entry) = credentials.entry(&value["secret"]) {
            remarks.push(format!("the variable {name} is {}", entry.remark));
            let source = json!({"secretKeyRef": {"name": entry.secret, "key": entry.key}});
            all.insert(name.clone(), json!({"valueFrom": source}));
        } else {
            remarks.push(format!(
                "the variable {name} is left out, because it is not a string"
            ));
        }
    }
    let host = json!({"name": "HOST", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}});
    let host = Some(host).filter(|_| !all.contains_key("HOST"));
    let others = all.into_iter().map(|(name, mut entry)| {
        entry["name"] = json!(name);
        entry
    });
    host.into_iter().chain(others).collect()
}

/// The value of a variable that Marathon sets besides, if it is the same on Kubernetes. Only apps whose commands use it get it.
fn theirs(app: &Value, name: &str) -> Option<String> {
    // Marathon always writes a decimal point.
    let amount = |field: &str, default: f64| format!("{:?}", app[field].as_f64().unwrap_or(default));
    match name {
        "MARATHON_APP_DOCKER_IMAGE" => app["container"]["docker"]["image"].as_str().map(str::to_owned),
        "MARATHON_APP_RESOURCE_CPUS" => Some(amount("cpus", 1.0)),
        "MARATHON_APP_RESOURCE_MEM" => Some(amount("mem", 128.0)),
        "MARATHON_APP_RESOURCE_DISK" => Some(amount("disk", 0.0)),
        _ => {
            let label = name.strip_prefix("MARATHON_APP_LABEL_")?;
            let is_it = |name: &str| {
                name.to_uppercase()
                    .replace(|c: char| !c.is_ascii_alphanumeric(), "_")
                    == label
            };
            let mut labels = fields(&app["labels"]);
            labels
                .find(|(name, _)| is_it(name))?
                .1
                .as_str()
                .map(str::to_owned)
        }
    }
}
