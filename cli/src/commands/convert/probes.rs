//! Converts health checks to probes.

use serde_json::{Value, json};

use super::ports::Port;
use crate::output::json::items;

/// A health check in Marathon decides whether a task is ready, kills it after too many failures, and has a grace period before the first
/// success. Kubernetes needs three probes for this.
pub fn set_probes(container: &mut Value, app: &Value, ports: &[Port], remarks: &mut Vec<String>) {
    let mut checks = items(&app["healthChecks"]);
    let Some(check) = checks.next() else {
        return;
    };
    if checks.next().is_some() {
        remarks.push(
            "only the first health check is converted, because a container has one probe of each kind"
                .to_owned(),
        );
    }
    if check["ignoreHttp1xx"] == true {
        remarks.push("an answer with a status of 100 to 199 now counts as a failed health check".to_owned());
    }
    // In newer versions Mesos can run the same checks.
    let protocol = check["protocol"].as_str().unwrap_or("HTTP");
    let protocol = protocol.trim_start_matches("MESOS_");
    let mut probe = match (protocol, checked_port(check, app, ports)) {
        ("COMMAND", _) => {
            let command = check["command"]["value"].as_str().unwrap_or_default();
            json!({"exec": {"command": ["/bin/sh", "-c", unexpanded(&as_docker_runs(command, app))]}})
        }
        (_, None) => {
            remarks.push(match &check["port"] {
                Value::Null => "its health check is left out, because the app does not define the port".to_owned(),
                port => format!("its health check is left out, because it uses port {port} of the node, which belongs to none of the app's ports"),
            });
            return;
        }
        ("TCP", port) => json!({"tcpSocket": {"port": port}}),
        (scheme, port) => {
            let path = check["path"].as_str().unwrap_or("/");
            json!({"httpGet": {"path": path, "port": port, "scheme": scheme}})
        }
    };
    let seconds = |field: &str, default| check[field].as_u64().unwrap_or(default).max(1);
    let interval = seconds("intervalSeconds", 60);
    probe["periodSeconds"] = json!(interval);
    probe["timeoutSeconds"] = json!(seconds("timeoutSeconds", 20));
    probe["failureThreshold"] = json!(1);
    container["readinessProbe"] = probe.clone();
    let failures = check["maxConsecutiveFailures"].as_u64().unwrap_or(3);
    if failures > 0 {
        probe["failureThreshold"] = json!(failures);
        container["livenessProbe"] = probe.clone();
        probe["failureThreshold"] = json!(seconds("gracePeriodSeconds", 300).div_ceil(interval) + failures);
        container["startupProbe"] = probe;
    }
}

/// Escapes a text for Kubernetes, which replaces `$(NAME)` by a variable and `$$` by a dollar.
pub fn unexpanded(text: &str) -> String {
    if text.contains("$$") || text.contains("$(") {
        return text.replace('$', "$$");
    }
    text.to_owned()
}

/// The command of a health check as Mesos runs it in a Docker container. Mesos quotes it a second time (Mesos 0.28.1,
/// src/docker/executor.cpp), so commands contain escaped quotes.
fn as_docker_runs(command: &str, app: &Value) -> String {
    if app["container"]["type"] == "MESOS" || !command.contains(['"', '\\', '$', '`']) {
        return command.to_owned();
    }
    format!("sh -c \" {command} \"")
}

/// The port of the container that a health check uses. For Marathon, `port` is a port of the node (Marathon 1.1.1, HealthCheck.scala), which
/// differs from the container's behind a bridge. For Mesos, it is a port of the container.
fn checked_port(check: &Value, app: &Value, ports: &[Port]) -> Option<u64> {
    let Some(port) = check["port"].as_u64() else {
        let index = check["portIndex"].as_u64().unwrap_or_default();
        return ports.get(usize::try_from(index).ok()?).map(|port| port.container);
    };
    let is_bridged =
        app["container"]["docker"]["network"] == "BRIDGE" || ports.iter().any(|port| port.node.is_some());
    let protocol = check["protocol"].as_str().unwrap_or_default();
    if !is_bridged || protocol.starts_with("MESOS_") {
        return Some(port);
    }
    let known = ports.iter().find(|known| known.node == Some(port));
    known.map(|known| known.container)
}
