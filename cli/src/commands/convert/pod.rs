//! Reads the pods of Marathon, whose containers become those of a single pod.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::ports::ports;
use super::workload::{Container, Workload};
use crate::marathon::downgrade::unify_network;
use crate::marathon::schema::{LOST, take};
use crate::output::json::{fields, is_empty, items};

/// Reads the definition of a pod.
pub fn read(pod: &Value) -> Workload {
    let (scheduling, placement) = (&pod["scheduling"], &pod["scheduling"]["placement"]);
    let constraints = items(&placement["constraints"]);
    let constraints =
        constraints.map(|rule| ["fieldName", "operator", "value"].map(|part| rule[part].clone()));
    let on_node = json!([{"mode": "host"}]);
    let networks = if is_empty(&pod["networks"]) {
        &on_node
    } else {
        &pod["networks"]
    };
    let endpoints = || items(&pod["containers"]).flat_map(|container| items(&container["endpoints"]));
    let mut app = json!({
        "id": pod["id"], "labels": pod["labels"], "secrets": pod["secrets"], "networks": networks,
        "instances": pod["scaling"]["instances"], "constraints": constraints.collect::<Vec<_>>(),
        "acceptedResourceRoles": placement["acceptedResourceRoles"], "upgradeStrategy": scheduling["upgrade"],
        "unreachableStrategy": scheduling["unreachableStrategy"],
        "container": {"docker": {}, "portMappings": endpoints().map(mapping).collect::<Value>()},
    });
    unify_network(&mut app);
    // Only apps get a port that they do not define.
    if endpoints().next().is_none() {
        app["ports"] = json!([]);
    }
    let ports = ports(&app);
    let numbers = ports.iter().map(|port| port.container);
    let variables: BTreeMap<_, _> = endpoints().zip(numbers).flat_map(variables).collect();
    let mut next = 0;
    let containers = items(&pod["containers"]).map(|container| {
        let first = next;
        next += items(&container["endpoints"]).count();
        let name = container["name"].as_str().unwrap_or("app").to_owned();
        let mut variables = variables.clone();
        variables.insert("MARATHON_CONTAINER_ID".to_owned(), name.clone());
        Container {
            name,
            app: as_app(pod, container, &app),
            ports: first..next,
            variables,
            config_from: Vec::new(),
        }
    });
    Workload {
        containers: containers.collect(),
        app,
        ports,
        lost: take(&mut pod.clone(), LOST).into_keys().collect(),
        has_service: false,
    }
}

/// The variables for an endpoint (Marathon 1.9, TaskGroupBuilder.scala).
fn variables((endpoint, port): (&Value, u64)) -> impl Iterator<Item = (String, String)> {
    let name = endpoint["name"].as_str().unwrap_or_default().to_uppercase();
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let on_node = (!endpoint["hostPort"].is_null()).then_some("EP_HOST");
    let kinds = ["ENDPOINT", "EP_CONTAINER"].into_iter().chain(on_node);
    kinds.map(move |kind| (format!("{kind}_{name}"), port.to_string()))
}

/// An endpoint as a port mapping.
fn mapping(endpoint: &Value) -> Value {
    let protocols: Vec<_> = items(&endpoint["protocol"]).filter_map(Value::as_str).collect();
    let port = &endpoint["containerPort"];
    json!({
        "containerPort": if port.is_null() { &endpoint["hostPort"] } else { port }, "hostPort": endpoint["hostPort"],
        "protocol": if protocols.is_empty() { "tcp".to_owned() } else { protocols.join(",") },
        "name": endpoint["name"], "labels": endpoint["labels"],
    })
}

/// A container in the format of an app. `whole` is the pod in that format.
fn as_app(pod: &Value, container: &Value, whole: &Value) -> Value {
    let (image, command) = (&container["image"], &container["exec"]["command"]);
    let resources = &container["resources"];
    let mut env = json!({});
    for (name, value) in fields(&pod["environment"]).chain(fields(&container["environment"])) {
        env[name] = value.clone();
    }
    let volumes = items(&container["volumeMounts"]).map(|mount| {
        let name = &mount["name"];
        let mut volume = items(&pod["volumes"])
            .find(|volume| volume["name"] == *name)
            .cloned()
            .unwrap_or_default();
        volume["name"] = name.clone();
        volume["containerPath"] = mount["mountPath"].clone();
        volume["hostPath"] = volume["host"].take();
        volume["mode"] = json!(if mount["readOnly"] == true { "RO" } else { "RW" });
        volume
    });
    let user = if container["user"].is_null() {
        &pod["user"]
    } else {
        &container["user"]
    };
    let period = container["lifecycle"]["killGracePeriodSeconds"].as_f64();
    let network = &whole["container"]["docker"]["network"];
    let mut app = json!({
        "id": pod["id"], "cmd": command["shell"], "args": command["argv"], "env": env, "user": user,
        "overrideEntrypoint": container["exec"]["overrideEntrypoint"],
        "cpus": resources["cpus"], "mem": resources["mem"], "fetch": container["artifacts"],
        "container": {
            "type": "MESOS", "volumes": volumes.collect::<Vec<_>>(),
            "docker": {"image": image["id"], "forcePullImage": image["forcePull"], "pullConfig": image["pullConfig"], "network": network},
        },
        "ipAddress": whole["ipAddress"], "resourceLimits": container["resourceLimits"],
    });
    // Zero is the default.
    for field in ["disk", "gpus"] {
        if resources[field].as_f64().is_some_and(|amount| amount > 0.0) {
            app[field] = resources[field].clone();
        }
    }
    if let Some(period) = period {
        app["taskKillGracePeriodSeconds"] =
            json!(format!("{:.0}", period.ceil()).parse::<u64>().unwrap_or_default());
    }
    if !container["healthCheck"].is_null() {
        app["healthChecks"] = json!([health_check(container)]);
    }
    app
}

fn health_check(container: &Value) -> Value {
    let mut check = container["healthCheck"].clone();
    let (http, tcp, command) = (
        check["http"].take(),
        check["tcp"].take(),
        check["exec"]["command"].take(),
    );
    let index =
        |endpoint: &Value| items(&container["endpoints"]).position(|known| known["name"] == *endpoint);
    let (protocol, endpoint) = if http.is_object() {
        check["path"] = http["path"].clone();
        let scheme = http["scheme"].as_str().unwrap_or("HTTP");
        (format!("MESOS_{scheme}"), &http["endpoint"])
    } else if tcp.is_object() {
        ("MESOS_TCP".to_owned(), &tcp["endpoint"])
    } else {
        let words = items(&command["argv"])
            .filter_map(Value::as_str)
            .collect::<Vec<_>>()
            .join(" ");
        check["command"] = json!({"value": command["shell"].as_str().unwrap_or(&words)});
        ("COMMAND".to_owned(), &Value::Null)
    };
    check["protocol"] = json!(protocol);
    if !is_empty(endpoint) {
        // If there is no such endpoint, no port has this index.
        check["portIndex"] = json!(index(endpoint).unwrap_or(usize::from(u16::MAX)));
    }
    check
}
