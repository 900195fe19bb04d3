//! Reads the pods of Marathon, whose containers become those of a single pod.

use std::collections::BTreeMap;

use mesoscloud_common::app::ports::Port;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Constraint;
use mesoscloud_marathon_api::definition::{
    self as model, CheckProtocol, CommandValue, ContainerKind, Docker, HealthCheck, PortMapping,
    PortProtocol, Scheme, Volume, VolumeMode,
};
use mesoscloud_marathon_api::ports::PortFields;
use serde::de::Error as _;
use serde_json::{Error, Value};

use super::pod_fields::{Endpoint, Pod, PodContainer};
use super::workload::{Container, Mount, Workload};
use crate::marathon::schema::POD;
use crate::marathon::schema::fields::{has, take};

/// Reads the definition of a pod, which has no nulls.
pub fn read(mut definition: Value) -> serde_json::Result<Workload> {
    let lost = take(&mut definition, |path| has(&POD, path))
        .into_keys()
        .collect();
    let pod: Pod = serde_json::from_value(definition)?;
    let app = common_settings(&pod)?;
    let fields = PortFields::of(app.to_json());
    let ports = Port::all(&fields);
    let numbers = ports.iter().map(|port| port.container);
    let variables: BTreeMap<_, _> = pod.endpoints().zip(numbers).flat_map(variables).collect();
    let mut next = 0;
    let containers = pod.containers.iter().map(|container| {
        if container.image.kind == "APPC" {
            return Err(Error::custom("Kubernetes runs no APPC image: use a Docker image"));
        }
        let first = next;
        next += container.endpoints.len();
        let name = container.name.clone().unwrap_or_else(|| "app".to_owned());
        let mut variables = variables.clone();
        variables.insert("MARATHON_CONTAINER_ID".to_owned(), name.clone());
        Ok(Container {
            name,
            app: own_settings(&pod, container),
            mounts: mounts(&pod, container)?,
            overrides_entrypoint: container.exec.override_entrypoint,
            ports: first..next,
            variables,
            ..Container::default()
        })
    });
    Ok(Workload {
        containers: containers.collect::<Result<_, _>>()?,
        app,
        ports,
        declared_ports: fields.declared().collect(),
        lost,
        ..Workload::default()
    })
}

/// What concerns all containers, as an app.
fn common_settings(pod: &Pod) -> serde_json::Result<App> {
    let (scheduling, placement) = (&pod.scheduling, &pod.scheduling.placement);
    let constraints = placement.constraints.iter().map(|rule| {
        let words = [&rule.field_name, &rule.operator].into_iter().chain(&rule.value);
        Constraint::try_from(words.cloned().collect::<Vec<_>>()).map_err(Error::custom)
    });
    Ok(App {
        id: pod.id.clone(),
        labels: pod.labels.clone(),
        secrets: pod.secrets.clone(),
        networks: pod.networks.clone(),
        instances: pod.scaling.instances.unwrap_or(1),
        constraints: constraints.collect::<Result<_, _>>()?,
        accepted_resource_roles: placement.accepted_resource_roles.clone(),
        upgrade_strategy: scheduling.upgrade.clone(),
        unreachable_strategy: scheduling.unreachable_strategy.clone(),
        container: Some(model::Container {
            port_mappings: Some(pod.endpoints().map(mapping).collect::<Result<_, _>>()?),
            ..model::Container::default()
        }),
        ..App::default()
    })
}

/// The variables for an endpoint (Marathon 1.9, TaskGroupBuilder.scala).
fn variables((endpoint, port): (&Endpoint, u64)) -> impl Iterator<Item = (String, String)> {
    let name = endpoint.name.as_deref().unwrap_or_default().to_uppercase();
    let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let on_node = endpoint.host_port.map(|_| "EP_HOST");
    let kinds = ["ENDPOINT", "EP_CONTAINER"].into_iter().chain(on_node);
    kinds.map(move |kind| (format!("{kind}_{name}"), port.to_string()))
}

fn protocol(endpoint: &Endpoint) -> serde_json::Result<PortProtocol> {
    let names = endpoint.protocol.iter().flat_map(|names| names.split(','));
    let is_udp = names.map(|name| match name.trim().to_lowercase().as_str() {
        "udp" => Ok(true),
        // An endpoint can also name protocols on top of TCP.
        "tcp" | "tls" | "http" | "https" | "http2" | "grpc" | "ws" | "wss" => Ok(false),
        _ => Err(Error::custom(format!(
            "an endpoint has the unknown protocol {name:?}: write tcp or udp"
        ))),
    });
    Ok(match &is_udp.collect::<Result<Vec<_>, _>>()?[..] {
        all if !all.contains(&true) => PortProtocol::Tcp,
        all if !all.contains(&false) => PortProtocol::Udp,
        [true, ..] => PortProtocol::UdpTcp,
        _ => PortProtocol::TcpUdp,
    })
}

fn mapping(endpoint: &Endpoint) -> serde_json::Result<PortMapping> {
    Ok(PortMapping {
        container_port: endpoint.container_port.or(endpoint.host_port).unwrap_or(0),
        host_port: endpoint.host_port,
        protocol: protocol(endpoint)?,
        name: endpoint.name.clone(),
        labels: endpoint.labels.clone(),
        ..PortMapping::default()
    })
}

/// What concerns only one container, as an app.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // The period is not negative, and a huge one saturates.
fn own_settings(pod: &Pod, container: &PodContainer) -> App {
    let (image, command, resources) = (&container.image, &container.exec.command, &container.resources);
    let mut env = pod.environment.clone();
    env.extend(container.environment.clone());
    let docker = Docker {
        image: image.id.clone(),
        force_pull_image: image.force_pull,
        pull_config: image.pull_config.clone(),
        ..Docker::default()
    };
    let period = container.lifecycle.kill_grace_period_seconds;
    let defaults = App::default();
    App {
        id: pod.id.clone(),
        cmd: command.shell.clone(),
        args: command.argv.clone(),
        env,
        user: container.user.clone().or_else(|| pod.user.clone()),
        cpus: resources.cpus.unwrap_or(defaults.cpus),
        mem: resources.mem.unwrap_or(defaults.mem),
        disk: resources.disk,
        gpus: resources.gpus,
        resource_limits: container.resource_limits,
        fetch: container.artifacts.clone(),
        task_kill_grace_period_seconds: period.map(|seconds| seconds.ceil() as u64),
        health_checks: Vec::from_iter(health_check(container)).into(),
        container: Some(model::Container {
            kind: ContainerKind::Mesos,
            docker: Some(docker),
            ..model::Container::default()
        }),
        ..defaults
    }
}

fn mounts(pod: &Pod, container: &PodContainer) -> serde_json::Result<Vec<Mount>> {
    let mounts = container.volume_mounts.iter().map(|mount| {
        let source = pod.volumes.iter().find(|volume| volume.name == mount.name);
        let missing = || {
            Error::custom(format!(
                "the volume {:?} is mounted: add it to volumes",
                mount.name
            ))
        };
        let source = source.cloned().ok_or_else(missing)?;
        let volume = Volume {
            container_path: mount.mount_path.clone(),
            host_path: source.host,
            persistent: source.persistent,
            secret: source.secret,
            mode: Some(if mount.read_only {
                VolumeMode::Ro
            } else {
                VolumeMode::Rw
            }),
        };
        Ok(Mount {
            name: mount.name.clone(),
            volume,
            external: None,
        })
    });
    mounts.collect()
}

fn health_check(container: &PodContainer) -> Option<HealthCheck> {
    let given = container.health_check.as_ref()?;
    let mut check = given.timing.clone();
    let endpoint = if let Some(http) = &given.http {
        check.path.clone_from(&http.path);
        check.protocol = match http.scheme {
            Scheme::Http => CheckProtocol::MesosHttp,
            Scheme::Https => CheckProtocol::MesosHttps,
        };
        http.endpoint.as_ref()
    } else if let Some(tcp) = &given.tcp {
        check.protocol = CheckProtocol::MesosTcp;
        tcp.endpoint.as_ref()
    } else {
        let command = &given.exec.command;
        let value = command.shell.clone().unwrap_or_else(|| {
            let words = command.argv.iter().map(|word| quoted(word));
            words.collect::<Vec<_>>().join(" ")
        });
        check.command = Some(CommandValue { value });
        check.protocol = CheckProtocol::Command;
        None
    };
    check.port_index = endpoint.map(|name| {
        let mut endpoints = container.endpoints.iter();
        // If there is no such endpoint, no port has this index.
        endpoints
            .position(|known| known.name.as_ref() == Some(name))
            .unwrap_or(usize::MAX)
    });
    Some(check)
}

/// An argument as a word for the shell.
fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}
