//! What Marathon tells Mesos of a task.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::{
    CheckProtocol, Container, ContainerKind, HealthCheck, IpProtocol, Limit,
};

use super::container_info::container_info;
use super::environment::environment;
use super::secrets::TaskSecrets;
use crate::engine::tasks::ports::{self, Assigned};
use crate::engine::tasks::task::Task;
use crate::mesos::{
    self, CheckTarget, CheckedPort, CommandInfo, DiscoveryInfo, DiscoveryPort, DiscoveryPorts, Environment,
    HealthCheckInfo, HttpTarget, KillPolicy, Labels, Nanoseconds, Portion, ShellCommand, TaskInfo, Uri,
    Variable, Visibility,
};

/// What a task is launched with, besides its app's definition.
#[derive(Default)]
pub struct Launch<'a> {
    pub resources: Vec<Portion>,
    pub secrets: TaskSecrets<'a>,
    /// Whether the app's top-level group enforces its role.
    pub is_role_enforced: bool,
    /// The CNI network for `container/bridge`.
    pub bridge: &'a str,
}

/// The `TaskInfo` of `task`, which belongs to `app`.
pub fn task_info(app: &App, task: &Task, launch: Launch<'_>) -> TaskInfo {
    // `/shop/web` becomes `web.shop`.
    let name: Vec<&str> = app.id.trim_start_matches('/').rsplit('/').collect();
    let (name, ports) = (name.join("."), ports::assign(app, &task.ports));
    // Mesos makes only one check per task.
    let check = app
        .health_checks
        .iter()
        .find(|check| !check.is_made_by_marathon());
    let kill_policy = app.task_kill_grace_period_seconds.map(|seconds| {
        let nanoseconds = seconds
            .saturating_mul(1_000_000_000)
            .try_into()
            .unwrap_or(i64::MAX);
        KillPolicy {
            grace_period: Nanoseconds { nanoseconds },
        }
    });
    // Only a container can have a terminal.
    let terminal = (app.tty == Some(true)).then(|| Container {
        kind: ContainerKind::Mesos,
        ..Container::default()
    });
    let mut command = command(app, task, &ports, launch.is_role_enforced);
    launch.secrets.add_to(&mut command);
    TaskInfo {
        task_id: (&task.id).into(),
        agent_id: (&task.slave).into(),
        resources: launch.resources,
        limits: limits(app),
        command,
        container: app
            .container
            .as_ref()
            .or(terminal.as_ref())
            .map(|it| container_info(app, it, task, &ports, launch.secrets.pull_config(), launch.bridge)),
        health_check: check.map(|check| health_check(check, &ports)),
        kill_policy,
        labels: (&app.labels).into(),
        discovery: DiscoveryInfo {
            visibility: Visibility::Framework,
            name: name.clone(),
            ports: discovery(app, &ports),
        },
        name,
    }
}

/// The most that a task may use, where that is more than it asks for.
fn limits(app: &App) -> BTreeMap<&'static str, mesos::Limit> {
    let limits = app
        .resource_limits
        .iter()
        .flat_map(|limits| [("cpus", limits.cpus), ("mem", limits.mem)]);
    let limits = limits.filter_map(|(name, limit)| {
        let value = match limit? {
            Limit::Unlimited => f64::INFINITY,
            Limit::Amount(amount) => amount,
        };
        Some((name, mesos::Limit { value }))
    });
    limits.collect()
}

/// The ports for service discovery. Those of a container's own network say by labels whose ports they are.
fn discovery(app: &App, ports: &[Assigned<'_>]) -> DiscoveryPorts {
    let mut shown = Vec::new();
    for port in ports {
        let mut labels = port.port.labels.clone();
        if port.port.container.is_some() {
            let scope = if port.host.is_some() { "host" } else { "container" };
            labels.insert("network-scope".to_owned(), scope.to_owned());
            let network = app.networks.iter().find_map(|network| network.name.clone());
            if let (None, Some(network)) = (port.host, network) {
                labels.insert("network-name".to_owned(), network);
            }
        }
        shown.extend(port.port.protocol.names().iter().map(|protocol| DiscoveryPort {
            number: port.host.unwrap_or(port.own),
            protocol,
            name: port.port.name.map(str::to_owned),
            labels: Labels::unless_empty(&labels),
        }));
    }
    DiscoveryPorts { ports: shown }
}

fn command(app: &App, task: &Task, ports: &[Assigned<'_>], is_role_enforced: bool) -> CommandInfo {
    let variables = environment(app, task, ports, is_role_enforced).into_iter();
    let variables = variables.map(|(name, value)| Variable { name, value }).collect();
    let files = app.fetch.iter().map(|file| Uri {
        value: file.uri.clone(),
        extract: file.extract,
        executable: file.executable,
        cache: file.cache,
        output_file: file.dest_path.clone(),
    });
    // Without an image, Mesos wants to know the program besides.
    let program = app.args.first().filter(|_| app.docker().is_none());
    CommandInfo {
        shell: app.cmd.is_some(),
        value: app.cmd.as_ref().or(program).cloned(),
        arguments: app.args.clone(),
        user: app.user.clone(),
        environment: Environment { variables },
        uris: files.collect(),
    }
}

/// A check that the task's executor makes in the task's own network.
fn health_check(check: &HealthCheck, ports: &[Assigned<'_>]) -> HealthCheckInfo {
    let declared = ports.get(check.port_index.unwrap_or(0)).map(|port| port.own);
    let port = CheckedPort {
        port: check.port.or(declared).unwrap_or(0),
        protocol: Some(check.ip_protocol).filter(|protocol| *protocol == IpProtocol::V6),
    };
    let target = match check.protocol {
        CheckProtocol::Command => {
            let value = check.command.as_ref().map(|command| command.value.clone());
            CheckTarget::Command {
                command: ShellCommand {
                    value: value.unwrap_or_default(),
                },
            }
        }
        CheckProtocol::MesosTcp => CheckTarget::Tcp { tcp: port },
        protocol => {
            let scheme = if protocol == CheckProtocol::MesosHttps {
                "https"
            } else {
                "http"
            };
            // Mesos rejects a task whose path has no leading slash.
            let path = check.path.as_deref().unwrap_or_default();
            let path = format!("/{}", path.strip_prefix('/').unwrap_or(path));
            CheckTarget::Http {
                http: HttpTarget { scheme, path, port },
            }
        }
    };
    HealthCheckInfo {
        delay_seconds: check.delay_seconds,
        interval_seconds: check.interval_seconds,
        timeout_seconds: check.timeout_seconds,
        grace_period_seconds: check.grace_period_seconds,
        // For Marathon, 0 means that the task is never killed. An executor would kill it at its first failure.
        consecutive_failures: match check.max_consecutive_failures {
            0 => i32::MAX.unsigned_abs(),
            maximum => maximum,
        },
        target,
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::objects::{typed, with_fields};
    use serde_json::{Value, json};

    use super::*;

    /// The `TaskInfo` of the first task of an app with these fields.
    fn info(fields: &Value) -> Value {
        let definition = with_fields(json!({"id": "/shop/web", "cmd": "x"}), fields);
        let app = App::read(None, None, &definition).unwrap();
        let ports = [31000, 31001];
        let task = json!({"id": "web.1", "app": "/web", "version": "", "slave": "S0", "host": "a", "attributes": {},
            "ports": ports[..app.host_ports().len()], "checks": [], "staged_at": "2016-04-01T12:00:00Z"});
        let launch = Launch {
            bridge: "cni0",
            ..Launch::default()
        };
        json!(task_info(&app, &typed(task), launch))
    }

    #[test]
    fn tasks_get_the_variables_of_marathon() {
        let found = info(&json!({
            "env": {"HOST": "mine"}, "labels": {"tier--x": "1"}, "networks": [{"mode": "container/bridge"}],
            "container": {"docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80, "name": "web-a"}, {}]},
        }));
        let env = found["command"]["environment"]["variables"].as_array().unwrap();
        for (name, value) in [
            ("PORT", "31000"),
            ("PORT1", "31001"),
            ("PORTS", "31000,31001"),
            ("PORT_80", "31000"),
            ("PORT_WEB_A", "31000"),
            ("PORT_WEB-A", "31000"),
            ("MARATHON_APP_RESOURCE_MEM", "128.0"),
            ("MARATHON_APP_LABELS", "TIER_X"),
            ("MARATHON_APP_LABEL_TIER_X", "1"),
            ("MARATHON_APP_DOCKER_IMAGE", "nginx"),
            ("HOST", "mine"),
        ] {
            assert!(
                env.contains(&json!({"name": name, "value": value})),
                "{name}: {env:?}"
            );
        }
    }

    #[test]
    fn networks_and_ports_reach_the_container_and_its_health_check() {
        let (docker, check) = (
            json!({"image": "i"}),
            json!([{"protocol": "MESOS_HTTP", "path": "/up"}]),
        );
        let mapping = json!([{"containerPort": 80, "hostPort": 0, "protocol": "udp,tcp"}]);
        let mapped = |protocol: &str| json!({"host_port": 31000, "container_port": 80, "protocol": protocol});
        for (fields, place, expected) in [
            (
                json!({"container": {"docker": docker}}),
                "/container/docker/network",
                json!("HOST"),
            ),
            (
                json!({"container": {"docker": docker, "portMappings": mapping}, "networks": [{"mode": "container/bridge"}]}),
                "/container/docker/port_mappings",
                json!([mapped("udp"), mapped("tcp")]),
            ),
            (
                json!({"container": {"docker": docker}, "networks": [{"name": "n"}]}),
                "/container/network_infos",
                json!([{"name": "n"}]),
            ),
            (
                json!({"container": {"type": "MESOS", "docker": docker}}),
                "/container/mesos/image/docker/name",
                json!("i"),
            ),
            (
                json!({"container": {"type": "MESOS", "portMappings": mapping}, "networks": [{"mode": "container/bridge"}]}),
                "/container/network_infos/0/port_mappings/0",
                mapped("udp"),
            ),
            (
                json!({"container": {"type": "MESOS"}, "networks": [{"mode": "container/bridge"}]}),
                "/container/network_infos/0/name",
                json!("cni0"),
            ),
            // The container's own port, or that of the host.
            (
                json!({"container": {"docker": docker, "portMappings": mapping}, "networks": [{"name": "n"}], "healthChecks": check}),
                "/health_check/http",
                json!({"scheme": "http", "port": 80, "path": "/up"}),
            ),
            (
                json!({"healthChecks": check}),
                "/health_check/http/port",
                json!(31000),
            ),
            (
                json!({"healthChecks": [{"protocol": "MESOS_TCP", "ipProtocol": "IPv6"}]}),
                "/health_check/tcp/protocol",
                json!("IPv6"),
            ),
            (
                json!({"healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 2}]}),
                "/health_check/delay_seconds",
                json!(2),
            ),
            (
                json!({"healthChecks": [{"protocol": "MESOS_TCP", "maxConsecutiveFailures": 0}]}),
                "/health_check/consecutive_failures",
                json!(i32::MAX),
            ),
            (
                json!({"resourceLimits": {"cpus": "unlimited", "mem": 256}}),
                "/limits",
                json!({"cpus": {"value": "Infinity"}, "mem": {"value": 256.0}}),
            ),
            (json!({"tty": true}), "/container/tty_info", json!({})),
            (
                json!({"taskKillGracePeriodSeconds": 5}),
                "/kill_policy/grace_period/nanoseconds",
                json!(5_000_000_000_u64),
            ),
        ] {
            let found = info(&fields);
            assert_eq!(found.pointer(place), Some(&expected), "{fields}: {found}");
        }
    }
}
