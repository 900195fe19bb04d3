//! Converts what runs in a container: its command, its variables and its share of the node.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::EnvValue;
use regex::Regex;
use serde_json::{Map, Value, json};

use super::credentials::Credentials;
use super::ports::Port;
use super::probes::{set_probes, unexpanded};
use super::workload::Container;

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
    let Some(docker) = app.docker().filter(|docker| !docker.image.is_empty()) else {
        return Err("it runs directly on the slave, without an image: build an image for it".to_owned());
    };
    let memory = format!("{}Mi", app.mem.ceil());
    let cpus = (app.cpus * 1000.0).round();
    let mut container = json!({
        "name": part.name, "image": docker.image, "env": environment(part, credentials, remarks), "ports": container_ports(ports),
        // As in Mesos: a task may use more CPU than its share if there is some left, but is killed if it uses more memory.
        "resources": {
            "requests": {"cpu": format!("{cpus}m"), "memory": memory},
            "limits": {"memory": memory},
        },
    });
    if let Some(cmd) = &app.cmd {
        container["command"] = json!(["/bin/sh", "-c", unexpanded(cmd)]);
    } else if !app.args.is_empty() {
        let field = if part.overrides_entrypoint {
            "command"
        } else {
            "args"
        };
        container[field] = app.args.iter().map(|argument| unexpanded(argument)).collect();
    }
    if !part.config_from.is_empty() {
        container["envFrom"] = json!(part.config_from);
    }
    if docker.force_pull_image {
        container["imagePullPolicy"] = json!("Always");
    }
    if docker.privileged {
        container["securityContext"] = json!({"privileged": true});
    }
    if app.gpus > 0 {
        container["resources"]["limits"]["nvidia.com/gpu"] = json!(app.gpus);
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
    all.extend([plain("MARATHON_APP_ID", &app.id)]);
    all.extend(part.variables.iter().map(|(name, value)| plain(name, value)));
    let mut missing = Vec::new();
    let checks = app
        .health_checks
        .iter()
        .filter_map(|check| check.command.as_ref());
    let commands = app
        .cmd
        .iter()
        .chain(&app.args)
        .chain(checks.map(|command| &command.value));
    for name in commands.flat_map(|command| THEIR_VARIABLE.find_iter(command).map(|name| name.as_str())) {
        match theirs(app, name) {
            _ if all.contains_key(name) || app.env.contains_key(name) => {}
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
    for (name, value) in &app.env {
        match value {
            EnvValue::Text(text) => all.extend([plain(name, &unexpanded(text))]),
            EnvValue::Secret { secret } => {
                let entry = credentials.entry(secret);
                remarks.push(format!("the variable {name} is {}", entry.remark));
                let source = json!({"secretKeyRef": {"name": entry.secret, "key": entry.key}});
                all.insert(name.clone(), json!({"valueFrom": source}));
            }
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
fn theirs(app: &App, name: &str) -> Option<String> {
    // Marathon always writes a decimal point.
    let amount = |amount: f64| Some(format!("{amount:?}"));
    match name {
        "MARATHON_APP_DOCKER_IMAGE" => Some(app.docker()?.image.clone()),
        "MARATHON_APP_RESOURCE_CPUS" => amount(app.cpus),
        "MARATHON_APP_RESOURCE_MEM" => amount(app.mem),
        "MARATHON_APP_RESOURCE_DISK" => amount(app.disk),
        _ => {
            let label = name.strip_prefix("MARATHON_APP_LABEL_")?;
            let as_variable = |name: &str| {
                name.to_uppercase()
                    .replace(|c: char| !c.is_ascii_alphanumeric(), "_")
            };
            let (_, value) = app.labels.iter().find(|(name, _)| as_variable(name) == label)?;
            Some(value.clone())
        }
    }
}
