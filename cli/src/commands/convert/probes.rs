//! Converts health checks to probes.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::{
    CheckProtocol, ContainerKind, HealthCheck, IpProtocol, NetworkMode,
};
use serde_json::{Value, json};

use super::ports::Port;

/// A health check in Marathon decides whether a task is ready, kills it after too many failures, and has a grace period before the first
/// success. Kubernetes needs three probes for this.
pub fn set_probes(container: &mut Value, app: &App, ports: &[Port], remarks: &mut Vec<String>) {
    let mut checks = app.health_checks.iter();
    let Some(check) = checks.next() else {
        return;
    };
    if checks.next().is_some() {
        remarks.push(
            "only the first health check is converted, because a container has one probe of each kind"
                .to_owned(),
        );
    }
    if check.ignore_http1xx == Some(true) {
        remarks.push("a response with a status of 100 to 199 now counts as a failed health check".to_owned());
    }
    if check.ip_protocol == IpProtocol::V6 {
        remarks.push("its health check used IPv6, and now uses the first address of the pod".to_owned());
    }
    let mut probe = match (check.protocol, checked_port(check, app, ports)) {
        (CheckProtocol::Command, _) => {
            let command = check.command.as_ref().map_or("", |command| &command.value);
            if command.trim().is_empty() {
                remarks.push("its health check is left out, because it has no command".to_owned());
                return;
            }
            json!({"exec": {"command": ["/bin/sh", "-c", unexpanded(&as_docker_runs(command, app))]}})
        }
        (_, None | Some(0)) => {
            remarks.push(match check.port {
                None => "its health check is left out, because the app does not define the port".to_owned(),
                Some(port) => format!("its health check is left out, because it uses port {port} of the node, which is not one of the \
                     app's ports"),
            });
            return;
        }
        (CheckProtocol::Tcp | CheckProtocol::MesosTcp, port) => json!({"tcpSocket": {"port": port}}),
        (CheckProtocol::Http | CheckProtocol::MesosHttp, port) => request(check, port, "HTTP"),
        (CheckProtocol::Https | CheckProtocol::MesosHttps, port) => request(check, port, "HTTPS"),
    };
    let interval = check.interval_seconds.max(1);
    probe["periodSeconds"] = json!(interval);
    probe["timeoutSeconds"] = json!(check.timeout_seconds.max(1));
    probe["failureThreshold"] = json!(1);
    container["readinessProbe"] = probe.clone();
    // Mesos waits before its first check, and the grace period runs meanwhile.
    let delay = if check.is_made_by_marathon() {
        0
    } else {
        check.delay_seconds
    };
    if delay > HealthCheck::default().delay_seconds {
        container["readinessProbe"]["initialDelaySeconds"] = json!(delay);
    }
    let failures = u64::from(check.max_consecutive_failures);
    if failures > 0 {
        probe["failureThreshold"] = json!(failures);
        container["livenessProbe"] = probe.clone();
        let startup = check.grace_period_seconds.max(delay).max(1);
        probe["failureThreshold"] = json!(startup.div_ceil(interval) + failures);
        container["startupProbe"] = probe;
    }
}

fn request(check: &HealthCheck, port: Option<u64>, scheme: &str) -> Value {
    json!({"httpGet": {"path": check.path.as_deref().unwrap_or("/"), "port": port, "scheme": scheme}})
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
fn as_docker_runs(command: &str, app: &App) -> String {
    if app.container_kind() == Some(ContainerKind::Mesos) || !command.contains(['"', '\\', '$', '`']) {
        return command.to_owned();
    }
    format!("sh -c \" {command} \"")
}

/// The port of the container that a health check uses. For Marathon, `port` is a port of the node (Marathon 1.1.1, HealthCheck.scala), which
/// differs from the container's behind a bridge. For Mesos, it is a port of the container.
fn checked_port(check: &HealthCheck, app: &App, ports: &[Port]) -> Option<u64> {
    let Some(port) = check.port.map(u64::from) else {
        return ports
            .get(check.port_index.unwrap_or(0))
            .map(|port| port.container);
    };
    let has_bridge = app
        .networks
        .iter()
        .any(|network| network.mode == NetworkMode::Bridge);
    let is_bridged = has_bridge || ports.iter().any(|port| port.node.is_some());
    if !is_bridged || !check.is_made_by_marathon() {
        return Some(port);
    }
    let known = ports.iter().find(|known| known.node == Some(port));
    known.map(|known| known.container)
}
