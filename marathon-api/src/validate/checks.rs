//! The rules for health checks and readiness checks. A check that can never succeed would kill every task, or block a deployment.

use super::report::Report;
use crate::app::App;
use crate::definition::{CheckProtocol, ContainerKind, HealthCheck, IpProtocol};
use crate::error::excerpt;
use crate::limits::MAX_HEALTH_CHECKS;

const UNESCAPED_PATH: &str = "must be a URL path, with spaces and other special characters percent-encoded";

pub(super) fn check(app: &App, report: &mut Report<'_>) {
    let (checks, ports) = (&app.health_checks, app.ports());
    report.limit("/healthChecks", checks.len(), MAX_HEALTH_CHECKS);
    // The original tolerates further commands, because its earlier versions did.
    let is_mesos_probe = |check: &&HealthCheck| !check.is_made_by_marathon() && check.command.is_none();
    let count = checks.iter().filter(is_mesos_probe).count();
    report.require(
        count <= 1,
        "/",
        "AppDefinition can contain at most one Mesos health check",
        count,
    );
    for (index, check) in checks.iter().enumerate() {
        for (holds, field, error) in health_check_rules(app, ports.len(), check) {
            report.require(holds, format_args!("/healthChecks({index}){field}"), error, check);
        }
    }

    if report.limit("/readinessChecks", app.readiness_checks.len(), 1) {
        for check in &app.readiness_checks {
            let (name, timeout, interval) = (&check.port_name, check.timeout_seconds, check.interval_seconds);
            let is_known = ports.iter().any(|port| port.name == Some(name));
            let error = format_args!("No port definition reference for portName {}", excerpt(name));
            report.require(is_known, "/readinessChecks(0)/portName", error, name);
            let error = format_args!("got {timeout}, expected less than {interval}");
            report.require(
                timeout < interval,
                "/readinessChecks(0)/timeoutSeconds",
                error,
                (),
            );
            report.require(
                is_url_path(&check.path),
                "/readinessChecks(0)/path",
                UNESCAPED_PATH,
                &check.path,
            );
        }
    }
}

/// Whether each rule holds, with its field and its error.
fn health_check_rules(
    app: &App,
    ports: usize,
    check: &HealthCheck,
) -> [(bool, &'static str, &'static str); 7] {
    let (is_command, is_by_marathon) = (
        check.protocol == CheckProtocol::Command,
        check.is_made_by_marathon(),
    );
    let index = check.port_index.or(check.port.is_none().then_some(0));
    let path = check.path.as_deref().filter(|_| check.is_http()).unwrap_or("/");
    let allows_ipv6 = !is_command && !is_by_marathon && app.container_kind() == Some(ContainerKind::Docker);
    [
        (
            is_command == check.command.is_some(),
            "",
            "a check must have a command if its protocol is COMMAND, and must not have one otherwise",
        ),
        (
            is_command
                || (!is_by_marathon && check.port.is_some())
                || index.is_none_or(|index| index < ports),
            "",
            "Health check port indices must address an element of the ports array or container port mappings.",
        ),
        (
            check.ip_protocol == IpProtocol::V4 || allows_ipv6,
            "",
            "IPv6 is only possible for MESOS_HTTP, MESOS_HTTPS and MESOS_TCP checks of DOCKER containers",
        ),
        (
            is_command || check.port != Some(0),
            "/port",
            "must not be 0; use portIndex for a dynamic port",
        ),
        (is_url_path(path), "/path", UNESCAPED_PATH),
        (
            is_by_marathon || path.starts_with('/'),
            "/path",
            "must start with /, or Mesos rejects the tasks",
        ),
        // For Mesos, 0 means that there is no timeout.
        (
            !is_by_marathon || check.timeout_seconds > 0,
            "/timeoutSeconds",
            "must be at least 1",
        ),
    ]
}

fn is_url_path(path: &str) -> bool {
    !path.contains(|it: char| it.is_whitespace() || it.is_control() || "\"<>`".contains(it))
}
