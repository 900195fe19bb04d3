//! What Marathon tells Mesos of a task.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use mesoscloud_marathon_api::app::{App, Port};
use mesoscloud_marathon_api::definition::{
    CheckProtocol, Container, ContainerKind, HealthCheck, IpProtocol, Labels, NetworkMode,
};
use regex::Regex;
use serde_json::{Value, json};

use super::task::Task;

/// Labels become variables only if name and value are shorter than this.
const MAX_LABEL_LENGTH: usize = 512;
/// The name of the CNI network for `container/bridge` (`mesos_bridge_name`).
const BRIDGE: &str = "mesos-bridge";
/// What becomes one `_` in a variable's name.
static SPECIAL: LazyLock<Regex> = LazyLock::new(|| Regex::new("[^A-Za-z0-9_]+").expect("a pattern"));

/// A declared port with the numbers that it has for one task.
struct Assigned<'a> {
    port: Port<'a>,
    /// On the agent's host, if it is reachable there.
    host: Option<u16>,
    /// Where the task listens.
    own: u16,
}

impl Assigned<'_> {
    fn protocols(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.port.protocol.names().iter().copied()
    }
}

/// The ports of a task. A container port 0 is the same as on the host; without one, it is a port that no other has.
fn assign_ports<'a>(app: &'a App, task: &Task) -> Vec<Assigned<'a>> {
    let (ports, mut given) = (app.ports(), task.ports.iter().copied());
    let is_taken = |number: u16| ports.iter().any(|port| port.container == Some(number));
    let mut free = (10_000..).filter(|number| !is_taken(*number));
    let assigned = ports.iter().map(|port| {
        let host = port.host.and_then(|_| given.next());
        let own = port.container.filter(|number| *number != 0).or(host);
        Assigned {
            port: *port,
            host,
            own: own.or_else(|| free.next()).unwrap_or_default(),
        }
    });
    assigned.collect()
}

/// The `TaskInfo` of `task`, which belongs to `app`.
pub fn task_info(app: &App, task: &Task) -> Value {
    // `/shop/web` becomes `web.shop`.
    let name: Vec<&str> = app.id.trim_start_matches('/').rsplit('/').collect();
    let (name, ports) = (name.join("."), assign_ports(app, task));
    let check = app
        .health_checks
        .iter()
        .find(|check| !check.is_made_by_marathon());
    let mut info = json!({
        "name": name,
        "labels": labels(&app.labels),
        "discovery": {"visibility": "FRAMEWORK", "name": name, "ports": {"ports": discovery(app, &ports)}},
        "task_id": {"value": task.id},
        "agent_id": {"value": task.slave},
        "resources": resources(app, &task.ports),
        "command": command(app, task, &ports),
        "container": app.container.as_ref().map(|it| container(app, it, task, &ports)),
        // Mesos makes only one check per task.
        "health_check": check.map(|check| health_check(check, &ports)),
    });
    if let Some(seconds) = app.task_kill_grace_period_seconds {
        info["kill_policy"] = json!({"grace_period": {"nanoseconds": seconds * 1_000_000_000}});
    }
    info
}

fn labels(labels: &Labels) -> Value {
    let labels = labels
        .iter()
        .map(|(key, value)| json!({"key": key, "value": value}));
    json!({"labels": labels.collect::<Vec<_>>()})
}

/// The ports for service discovery. Those of a container's own network tell by labels whose ports they are.
fn discovery(app: &App, ports: &[Assigned<'_>]) -> Vec<Value> {
    let mut shown = Vec::new();
    for port in ports {
        let mut marked = port.port.labels.clone();
        if port.port.container.is_some() {
            let scope = if port.host.is_some() { "host" } else { "container" };
            marked.insert("network-scope".to_owned(), scope.to_owned());
            let network = app.networks.iter().find_map(|network| network.name.clone());
            if let (None, Some(network)) = (port.host, network) {
                marked.insert("network-name".to_owned(), network);
            }
        }
        for protocol in port.protocols() {
            shown.push(json!({
                "number": port.host.unwrap_or(port.own), "protocol": protocol, "name": port.port.name,
                "labels": labels(&marked),
            }));
        }
    }
    shown
}

fn resources(app: &App, ports: &[u16]) -> Vec<Value> {
    let amounts = [("cpus", app.cpus), ("mem", app.mem), ("disk", app.disk)].into_iter();
    let amounts = amounts.filter(|(_, amount)| *amount > 0.0);
    let mut resources: Vec<Value> = amounts
        .map(|(name, amount)| json!({"name": name, "type": "SCALAR", "scalar": {"value": amount}}))
        .collect();
    if !ports.is_empty() {
        let ranges = ports.iter().map(|port| json!({"begin": port, "end": port}));
        let ranges: Vec<Value> = ranges.collect();
        resources.push(json!({"name": "ports", "type": "RANGES", "ranges": {"range": ranges}}));
    }
    resources
}

fn command(app: &App, task: &Task, ports: &[Assigned<'_>]) -> Value {
    let variables = environment(app, task, ports).into_iter();
    let variables = variables.map(|(name, value)| json!({"name": name, "value": value}));
    let files = app.fetch.iter().map(|file| {
        json!({
            "value": file.uri, "extract": file.extract, "executable": file.executable, "cache": file.cache,
            "output_file": file.dest_path,
        })
    });
    // Without a container, Mesos wants to know the program besides.
    let program = app.args.first().filter(|_| app.container.is_none());
    json!({
        "environment": {"variables": variables.collect::<Vec<_>>()},
        "uris": files.collect::<Vec<_>>(),
        "user": app.user,
        "shell": app.cmd.is_some(),
        "value": app.cmd.as_ref().or(program),
        "arguments": app.args,
    })
}

/// A check that the task's executor makes in the task's own network.
fn health_check(check: &HealthCheck, ports: &[Assigned<'_>]) -> Value {
    let port = check.port.unwrap_or_else(|| {
        let port = ports.get(check.port_index.unwrap_or(0));
        port.map_or(0, |port| port.own)
    });
    let mut shown = json!({
        "delay_seconds": check.delay_seconds,
        "interval_seconds": check.interval_seconds,
        "timeout_seconds": check.timeout_seconds,
        "grace_period_seconds": check.grace_period_seconds,
        "consecutive_failures": check.max_consecutive_failures,
    });
    let (kind, field, target) = match check.protocol {
        CheckProtocol::Command => ("COMMAND", "command", json!(check.command)),
        CheckProtocol::MesosTcp => ("TCP", "tcp", json!({"port": port})),
        protocol => {
            let scheme = if protocol == CheckProtocol::MesosHttps {
                "https"
            } else {
                "http"
            };
            let path = check.path.as_deref().unwrap_or("/");
            (
                "HTTP",
                "http",
                json!({"scheme": scheme, "port": port, "path": path}),
            )
        }
    };
    shown["type"] = json!(kind);
    shown[field] = target;
    if kind != "COMMAND" && check.ip_protocol == IpProtocol::V6 {
        shown[field]["protocol"] = json!("IPv6");
    }
    shown
}

/// The app's container in the words of Mesos.
fn container(app: &App, container: &Container, task: &Task, ports: &[Assigned<'_>]) -> Value {
    let mappings = ports.iter().flat_map(|port| {
        let mapping = move |protocol: &str| {
            Some(json!({"host_port": port.host?, "container_port": port.own, "protocol": protocol}))
        };
        port.protocols().filter_map(mapping)
    });
    let mappings: Vec<Value> = mappings.filter(|_| !app.is_on_host_network()).collect();
    let volumes = container.volumes.iter().map(|volume| {
        json!({"container_path": volume.container_path, "host_path": volume.host_path, "mode": volume.mode})
    });
    let mut shown = json!({"type": container.kind, "volumes": volumes.collect::<Vec<_>>()});
    let network = app.networks.first().filter(|_| !app.is_on_host_network());
    if container.kind == ContainerKind::Docker {
        let mode = match network {
            None => "HOST",
            Some(network) if network.mode == NetworkMode::Container => "USER",
            Some(_) => "BRIDGE",
        };
        if let Some(docker) = &container.docker {
            let mut parameters = json!(docker.parameters);
            let own = json!({"key": "label", "value": format!("MESOS_TASK_ID={}", task.id)});
            parameters
                .as_array_mut()
                .into_iter()
                .for_each(|all| all.push(own.clone()));
            shown["docker"] = json!({
                "image": docker.image, "network": mode, "port_mappings": mappings, "parameters": parameters,
                "privileged": docker.privileged, "force_pull_image": docker.force_pull_image,
            });
        }
        if let Some(name) = network.and_then(|network| network.name.as_ref()) {
            shown["network_infos"] = json!([{"name": name}]);
        }
        return shown;
    }
    shown["mesos"] = json!({});
    if let Some(docker) = &container.docker {
        let image =
            json!({"type": "DOCKER", "docker": {"name": docker.image}, "cached": !docker.force_pull_image});
        shown["mesos"]["image"] = image;
    }
    if let Some(network) = network {
        shown["network_infos"] = json!([{
            "name": network.name.as_deref().unwrap_or(BRIDGE), "ip_addresses": [{}],
            "labels": labels(&network.labels), "port_mappings": mappings,
        }]);
    }
    if app.tty == Some(true) {
        shown["tty_info"] = json!({});
    }
    shown
}

/// Variables of the app override Marathon's own.
fn environment(app: &App, task: &Task, ports: &[Assigned<'_>]) -> BTreeMap<String, String> {
    let mut env = BTreeMap::new();
    let mut set = |name: &str, value: &str| env.insert(name.to_owned(), value.to_owned());
    set("MESOS_TASK_ID", &task.id);
    set("MARATHON_APP_ID", &app.id);
    set("MARATHON_APP_VERSION", &app.version);
    set("HOST", &task.host);
    // Scala always writes a decimal point.
    set("MARATHON_APP_RESOURCE_CPUS", &format!("{:?}", app.cpus));
    set("MARATHON_APP_RESOURCE_MEM", &format!("{:?}", app.mem));
    set("MARATHON_APP_RESOURCE_DISK", &format!("{:?}", app.disk));
    set("MARATHON_APP_RESOURCE_GPUS", &app.gpus.to_string());
    if let Some(docker) = app.docker() {
        set("MARATHON_APP_DOCKER_IMAGE", &docker.image);
    }
    let mut labels = Vec::new();
    for (label, value) in &app.labels {
        let name = variable_name(label);
        let variable = format!("MARATHON_APP_LABEL_{name}");
        if variable.len() < MAX_LABEL_LENGTH && value.len() < MAX_LABEL_LENGTH {
            set(&variable, value);
            labels.push(name);
        }
    }
    set("MARATHON_APP_LABELS", &labels.join(" "));

    // Where others reach the task: on the host, if it has a port there.
    let numbers: Vec<String> = ports
        .iter()
        .map(|port| port.host.unwrap_or(port.own).to_string())
        .collect();
    for (index, (number, port)) in numbers.iter().zip(ports).enumerate() {
        let declared = port.port.container.unwrap_or(port.port.service);
        set(&format!("PORT{index}"), number);
        if declared != 0 {
            set(&format!("PORT_{declared}"), number);
        }
        if let Some(name) = port.port.name {
            set(&format!("PORT_{}", variable_name(name)), number);
        }
    }
    if let Some(first) = numbers.first() {
        set("PORT", first);
        set("PORTS", &numbers.join(","));
    }
    env.extend(app.env.clone());
    env
}

fn variable_name(text: &str) -> String {
    SPECIAL.replace_all(text, "_").to_uppercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The `TaskInfo` of the first task of an app with these fields.
    fn info(fields: &Value) -> Value {
        let mut definition = json!({"id": "/shop/web", "cmd": "x"});
        definition
            .as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        let app = App::read(None, None, &definition).unwrap();
        let ports = [31000, 31001];
        let task = json!({"id": "web.1", "app": "/web", "version": "", "slave": "S0", "host": "a", "attributes": {},
            "ports": ports[..app.host_ports().len()], "checks": [], "staged_at": "2016-04-01T12:00:00Z"});
        task_info(&app, &serde_json::from_value(task).unwrap())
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
