//! The rules for apps that concern several fields.

use std::collections::BTreeSet;

use super::app::App;
use super::definition::{CheckProtocol, ContainerKind, HealthCheck, NetworkMode, UnreachableStrategy};
use super::error::{ValidationError, Violation};
use super::support::REASON;

/// The rules that concern several fields.
pub fn check_app(app: &App) -> Result<(), ValidationError> {
    let mut found = Vec::new();
    let mut refuse_if = |is_wrong: bool, path: &str, error: &str| {
        if is_wrong {
            found.push(Violation::new(path, error));
        }
    };
    let (has_command, has_arguments) = (app.cmd.is_some(), !app.args.is_empty());
    refuse_if(
        has_command && has_arguments || !has_command && !has_arguments && app.docker().is_none(),
        "/",
        "AppDefinition must either contain one of 'cmd' or 'args', and/or a 'container'.",
    );
    let container = app.container.as_ref();
    refuse_if(
        container
            .is_some_and(|container| container.kind == ContainerKind::Docker && container.docker.is_none()),
        "/container/docker",
        "not defined",
    );

    let path = if app.is_on_host_network() {
        "/portDefinitions"
    } else {
        "/container/portMappings"
    };
    let (ports, mut names, mut numbers) = (app.ports(), BTreeSet::new(), BTreeSet::new());
    let is_repeated = |name: &str| !names.insert(name.to_owned());
    refuse_if(
        ports.iter().filter_map(|port| port.name).any(is_repeated),
        path,
        "Port names must be unique.",
    );
    let mut fixed = ports
        .iter()
        .filter_map(|port| port.host)
        .filter(|port| *port != 0);
    refuse_if(
        fixed.any(|port| !numbers.insert(port)),
        path,
        "Ports must be unique.",
    );
    let mut named = app
        .networks
        .iter()
        .filter(|network| network.mode == NetworkMode::Container);
    refuse_if(
        named.any(|network| network.name.is_none()),
        "/networks",
        "a network of the mode container needs a name",
    );
    refuse_if(
        app.networks.len() > 1,
        "/networks",
        &format!("more than one network {REASON}"),
    );

    let made_by_mesos = app
        .health_checks
        .iter()
        .filter(|check| !check.is_made_by_marathon());
    refuse_if(
        made_by_mesos.count() > 1,
        "/healthChecks",
        "AppDefinition can contain at most one Mesos health check",
    );
    for (index, check) in app.health_checks.iter().enumerate() {
        if let Some(error) = health_check_error(app, check) {
            refuse_if(true, &format!("/healthChecks({index})"), &error);
        }
    }
    if let Some(roles) = &app.accepted_resource_roles {
        refuse_if(roles.is_empty(), "/acceptedResourceRoles", "must not be empty");
        refuse_if(
            roles.iter().any(|role| role != "*"),
            "/acceptedResourceRoles",
            "acceptedResourceRoles can only contain *",
        );
    }
    refuse_if(
        app.role != "*",
        "/role",
        &format!("got {}, expected one of: [*]", app.role),
    );
    refuse_if(
        !matches!(app.executor.as_str(), "" | "//cmd"),
        "/executor",
        &format!("an executor of your own {REASON}"),
    );
    // An app that does not run can have them, so that it can be brought over from the original.
    let is_run = app.instances > 0;
    refuse_if(
        is_run && !app.readiness_checks.is_empty(),
        "/readinessChecks",
        REASON,
    );
    refuse_if(is_run && app.resource_limits.is_some(), "/resourceLimits", REASON);
    match &app.unreachable_strategy {
        UnreachableStrategy::After {
            inactive_after_seconds,
            expunge_after_seconds,
        } => refuse_if(
            inactive_after_seconds > expunge_after_seconds,
            "/unreachableStrategy/inactiveAfterSeconds",
            "must not be greater than expungeAfterSeconds",
        ),
        UnreachableStrategy::Never(word) => refuse_if(
            word != "disabled",
            "/unreachableStrategy",
            "must be disabled, or have inactiveAfterSeconds and expungeAfterSeconds",
        ),
    }
    ValidationError::unless_valid(&found)
}

fn health_check_error(app: &App, check: &HealthCheck) -> Option<String> {
    if (check.protocol == CheckProtocol::Command) != check.command.is_some() {
        return Some("COMMAND is the protocol of a check with a command, and of no other".to_owned());
    }
    if check.protocol == CheckProtocol::Https {
        return Some(format!("HTTPS {REASON}; use MESOS_HTTPS, which Mesos checks"));
    }
    if check.protocol == CheckProtocol::Command || check.port.is_some() {
        return None;
    }
    let (ports, index) = (app.ports(), check.port_index.unwrap_or(0));
    if index >= ports.len() {
        let error = "Health check port indices must address an element of the ports array or container port mappings.";
        return Some(error.to_owned());
    }
    // Marathon asks the agent's address.
    let is_reachable = ports[..=index].iter().all(|port| port.host.is_some());
    (check.is_made_by_marathon() && !is_reachable).then(|| {
        let protocol = if check.protocol == CheckProtocol::Tcp {
            "TCP"
        } else {
            "HTTP"
        };
        format!("{protocol} needs a hostPort; use MESOS_{protocol}, which checks the container's port")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_is_not_supported_is_named() {
        for (fields, expected) in [
            (json!({"gpus": 0, "secrets": {}, "check": null}), ""),
            (json!({"gpus": 1}), "/gpus"),
            (json!({"env": {"A": {"secret": "s"}}}), "/env"),
            (
                json!({"container": {"type": "MESOS", "volumes": [{"containerPath": "a", "mode": "RW", "secret": "s"}]}}),
                "/container/volumes(0)/secret",
            ),
            (json!({"executor": "/custom"}), "/executor"),
            (json!({"readinessChecks": [{}]}), "/readinessChecks"),
            (json!({"readinessChecks": [{}], "instances": 0}), ""),
            (json!({"unreachableStrategy": "disabled"}), ""),
            (json!({"unreachableStrategy": "never"}), "/unreachableStrategy"),
            (
                json!({"unreachableStrategy": {"inactiveAfterSeconds": 60}}),
                "/unreachableStrategy/inactiveAfterSeconds",
            ),
            (
                json!({"unreachableStrategy": {"inactiveAfterSeconds": 60, "expungeAfterSeconds": 60}}),
                "",
            ),
            (
                json!({"healthChecks": [{"protocol": "HTTPS"}]}),
                "/healthChecks(0)",
            ),
            (json!({"healthChecks": [{"protocol": "MESOS_HTTPS"}]}), ""),
            (
                json!({"healthChecks": [{"protocol": "COMMAND"}]}),
                "/healthChecks(0)",
            ),
            // Without a host port, only Mesos can check it.
            (
                json!({"networks": [{"name": "n"}], "healthChecks": [{"protocol": "TCP"}]}),
                "/healthChecks(0)",
            ),
            (
                json!({"networks": [{"name": "n"}], "healthChecks": [{"protocol": "MESOS_TCP"}]}),
                "",
            ),
            (json!({"networks": [{}]}), "/networks"),
            (
                json!({"constraints": [["hostname", "MAX_PER", "two"]]}),
                "/constraints",
            ),
        ] {
            let mut definition = json!({"id": "/a", "cmd": "x"});
            definition
                .as_object_mut()
                .unwrap()
                .extend(fields.as_object().unwrap().clone());
            let read = App::read(None, None, &definition);
            let refusal = read.and_then(|app| check_app(&app)).err();
            let path = refusal.map(|refusal| refusal.violations[0].path.clone());
            assert_eq!(path.unwrap_or_default(), expected, "{fields}");
        }
    }
}
