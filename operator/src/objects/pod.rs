//! What the pods of all components have in common. The rest of a pod is in its component's file.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use k8s_openapi::DeepMerge as _;
use k8s_openapi::api::core::v1::{
    EnvVar, HostAlias, PodSpec, PodTemplateSpec, Probe, SecurityContext, Toleration, Volume,
};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::GUARD_PORT;
use mesoscloud_common::cloud::zk_url::client_members;
use mesoscloud_crds::spec::PodSettings;
use serde_json::{Value, json};

use super::inputs::Inputs;
use super::literal::object;
use super::update::OPERATOR_IMAGE;
use crate::state::validate::ValidatedCloud;

/// User and group of every process that needs no root, and owner of its volumes.
const UID: i64 = 1000;
/// How long a member continues after its pod was deleted. Kubernetes changes the pod several times at first, and after each change a program
/// that enforces NetworkPolicies may drop new connections. The next leader needs some, and TCP repeats a lost one only after a second.
const QUIET_AFTER_SECONDS: i64 = 1;
/// Annotation of a pod: volumes that cluster-autoscaler may delete. It never removes a node that has any other volume on its disk.
const EVICTABLE_ANNOTATION: &str = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes";
/// The container that checks the node before a slave starts, with the slave's image and variables.
pub const PREFLIGHT: &str = "preflight";

/// Completes the pod template of a component: with the operator's defaults, the user's settings, `podOverrides`, and last ZooKeeper's
/// addresses.
pub fn template(
    inputs: &Inputs<'_>,
    component: Component,
    settings: &PodSettings,
    literal: Value,
) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    let customization = cloud.customizations.get(&component).cloned().unwrap_or_default();
    let mut template: PodTemplateSpec = object(literal);
    let pod = template.spec.get_or_insert_default();
    let restricted: SecurityContext = object(restricted_container());
    let first = pod.init_containers.iter_mut().flatten();
    for container in first.chain(&mut pod.containers) {
        // The last lines of the log of a program that failed may say "No space left on device".
        container.termination_message_policy = Some("FallbackToLogsOnError".to_owned());
        let security_context = container.security_context.get_or_insert_default();
        if security_context.privileged != Some(true) {
            security_context.merge_from(restricted.clone());
        }
        if [component.container(), PREFLIGHT].contains(&container.name.as_str()) {
            container.env = non_empty(merge_env(container.env.take().unwrap_or_default(), &settings.env));
        }
        if component.has_members() && container.name == component.container() {
            container.lifecycle = object(json!({"preStop": {"sleep": {"seconds": QUIET_AFTER_SECONDS}}}));
        }
    }
    let tolerations = tolerations(pod.tolerations.take().unwrap_or_default(), &settings.tolerations);
    let scratch_volumes = scratch_volumes(pod).join(",");
    template.merge_from(object(json!({
        "metadata": {"labels": cloud.id.labels(component)},
        "spec": {
            // `MARATHON_PORT=tcp://…`, injected for a Service called marathon, is read as a flag and ends the program.
            "enableServiceLinks": false,
            "automountServiceAccountToken": false,
            // Names are given in full: with the usual five dots each would be tried in every search domain first.
            "dnsConfig": {"options": [{"name": "ndots", "value": "1"}]},
            "imagePullSecrets": non_empty(settings.image_pull_secrets.clone()),
            "nodeSelector": node_selector(&settings.node_selector),
            "tolerations": non_empty(tolerations),
            "affinity": customization.affinity,
        },
    })));
    // Each node has its slaves, which are root.
    if component != Component::Slave {
        template.merge_from(object(json!({
            "metadata": {"annotations": {EVICTABLE_ANNOTATION: scratch_volumes}},
            "spec": {
                "securityContext": restricted_pod(),
                "affinity": customization.affinity.is_none().then(|| anti_affinity(cloud, component)),
                // Evenly over the zones, if the nodes have that label.
                "topologySpreadConstraints": [{
                    "maxSkew": 1,
                    "topologyKey": "topology.kubernetes.io/zone",
                    "whenUnsatisfiable": "ScheduleAnyway",
                    "labelSelector": {"matchLabels": cloud.id.labels(component)},
                }],
            },
        })));
    }
    if let Some(overrides) = customization.overrides {
        drop_replaced_handlers(&mut template, &overrides);
        template.merge_from(overrides);
    }
    with_zookeeper_hosts(inputs, component, template)
}

/// A container's part of the Pod Security Standard `restricted`, and a root file system that it cannot write.
pub fn restricted_container() -> Value {
    json!({"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}, "readOnlyRootFilesystem": true})
}

/// The pod's part of that standard.
pub fn restricted_pod() -> Value {
    json!({
        "runAsNonRoot": true,
        "runAsUser": UID,
        "runAsGroup": UID,
        "fsGroup": UID,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
    })
}

/// The guard beside a ZooKeeper member, a master or a Marathon: a native sidecar with the operator's image, which starts before its
/// neighbour and ends after it. They share the volume `run`, if it is mounted at `run_dir`.
pub fn guard(args: &[&str], run_dir: Option<&str>) -> Value {
    json!({
        "name": "guard",
        "image": OPERATOR_IMAGE,
        "args": args,
        "restartPolicy": "Always",
        "env": [
            {"name": "POD_NAME", "valueFrom": field("metadata.name")},
            {"name": "POD_IP", "valueFrom": field("status.podIP")},
        ],
        "ports": [{"name": "guard", "containerPort": GUARD_PORT}],
        "resources": sidecar_resources(),
        "volumeMounts": run_dir.map(|path| [json!({"name": "run", "mountPath": path})]),
        "livenessProbe": http("/livez", GUARD_PORT, PATIENT),
    })
}

/// CPU and memory of each of the operator's own containers.
pub fn sidecar_resources() -> Value {
    json!({"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"memory": "64Mi"}})
}

/// The source of an environment variable: a field of the pod.
pub fn field(path: &str) -> Value {
    json!({"fieldRef": {"apiVersion": "v1", "fieldPath": path}})
}

/// Timing of a probe.
#[derive(Clone, Copy)]
pub struct Pace {
    /// Seconds between two attempts.
    pub period: i32,
    /// Seconds after which an attempt has failed.
    pub timeout: i32,
    /// Consecutive failures after which the probe fails.
    pub failures: i32,
}

/// For readiness, which has to be noticed within seconds.
pub const PROMPT: Pace = Pace {
    period: 2,
    timeout: 4,
    failures: 2,
};
/// For liveness: a restart costs a failover, so only after a minute without an answer.
pub const PATIENT: Pace = Pace {
    period: 10,
    timeout: 5,
    failures: 6,
};

/// A probe by an HTTP request.
pub fn http(path: &str, port: i32, pace: Pace) -> Value {
    probe("httpGet", json!({"path": path, "port": port}), pace)
}

/// A probe by a TCP connection.
pub fn tcp(port: i32, pace: Pace) -> Value {
    probe("tcpSocket", json!({"port": port}), pace)
}

/// A probe by a command in the container.
pub fn exec(command: &[&str], pace: Pace) -> Value {
    probe("exec", json!({"command": command}), pace)
}

fn probe(kind: &str, action: Value, pace: Pace) -> Value {
    json!({
        kind: action,
        "periodSeconds": pace.period,
        "timeoutSeconds": pace.timeout,
        "failureThreshold": pace.failures,
    })
}

/// Drops what the probes of the operator ask if `overrides` ask in another way, and what it does before a container ends if they do something
/// else then: Kubernetes would refuse both together.
fn drop_replaced_handlers(template: &mut PodTemplateSpec, overrides: &PodTemplateSpec) {
    for container in template.spec.iter_mut().flat_map(|pod| &mut pod.containers) {
        let users = overrides.spec.iter().flat_map(|pod| &pod.containers);
        for users in users.filter(|users| users.name == container.name) {
            drop_replaced_handler(&mut container.liveness_probe, users.liveness_probe.as_ref());
            drop_replaced_handler(&mut container.readiness_probe, users.readiness_probe.as_ref());
            drop_replaced_handler(&mut container.startup_probe, users.startup_probe.as_ref());
            if let (Some(ours), Some(users)) = (&mut container.lifecycle, &users.lifecycle) {
                ours.pre_stop.take_if(|_| users.pre_stop.is_some());
            }
        }
    }
}

fn drop_replaced_handler(probe: &mut Option<Probe>, users: Option<&Probe>) {
    let (Some(probe), Some(users)) = (probe, users) else {
        return;
    };
    let asks = (
        users.exec.is_some(),
        users.grpc.is_some(),
        users.http_get.is_some(),
        users.tcp_socket.is_some(),
    );
    if asks == (false, false, false, false) {
        return;
    }
    probe.exec = probe.exec.take().filter(|_| asks.0);
    probe.grpc = probe.grpc.take().filter(|_| asks.1);
    probe.http_get = probe.http_get.take().filter(|_| asks.2);
    probe.tcp_socket = probe.tcp_socket.take().filter(|_| asks.3);
}

/// Labels that a node must have: those in the settings, and Linux unless they say otherwise.
pub fn node_selector(settings: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut labels = settings.clone();
    labels
        .entry("kubernetes.io/os".to_owned())
        .or_insert_with(|| "linux".to_owned());
    labels
}

/// The tolerations in the settings, and the component's own for all other taints.
fn tolerations(mut own: Vec<Toleration>, settings: &[Toleration]) -> Vec<Toleration> {
    // Without a key, or an effect, it applies to all of them.
    let covers =
        |set: &Option<String>, own: &Option<String>| set.as_ref().is_none_or(String::is_empty) || set == own;
    own.retain(|own| {
        let mut set = settings.iter();
        !set.any(|set| covers(&set.key, &own.key) && covers(&set.effect, &own.effect))
    });
    own.extend_from_slice(settings);
    own
}

/// Names of the volumes on the node's disk that are deleted with the pod.
fn scratch_volumes(spec: &PodSpec) -> Vec<String> {
    let is_on_disk = |volume: &&Volume| volume.empty_dir.as_ref().is_some_and(|dir| dir.medium.is_none());
    let volumes = spec.volumes.iter().flatten().filter(is_on_disk);
    volumes.map(|volume| volume.name.clone()).collect()
}

/// Prefers different nodes for the members of a component. If there are enough nodes, masters avoid those of ZooKeeper too: if a node
/// with both leaders is lost, Mesos can only elect after ZooKeeper has.
fn anti_affinity(cloud: &ValidatedCloud, component: Component) -> Value {
    let from = |weight: i32, other| {
        json!({
            "weight": weight,
            "podAffinityTerm": {
                "topologyKey": "kubernetes.io/hostname",
                "labelSelector": {"matchLabels": cloud.id.labels(other)},
            },
        })
    };
    let zookeeper = (component == Component::Master).then(|| from(10, Component::ZooKeeper));
    json!({"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [from(100, component), zookeeper]}})
}

/// Adds ZooKeeper's members to the hosts file, as far as their addresses are known. The proxies are configured with addresses.
///
/// When a node dies, it may take a DNS server with it. Until Kubernetes notices that, after 40 s, each lookup can take 20 s and fail.
/// ZooKeeper's members look each other up before they elect a leader, and masters look them up before they reconnect, so the cloud would
/// have no leader for a minute.
fn with_zookeeper_hosts(
    inputs: &Inputs<'_>,
    component: Component,
    mut template: PodTemplateSpec,
) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    let size = cloud.size(Component::ZooKeeper);
    let members = match component {
        // The same as in zoo.cfg.
        Component::ZooKeeper => size.sized_for,
        Component::Master | Component::Marathon | Component::Slave => client_members(size.members),
        Component::MesosProxy | Component::MarathonProxy | Component::ZkProxy | Component::AppsProxy => 0,
    };
    let id = &cloud.id;
    let aliases = (0..members).filter_map(|n| {
        let address = inputs.addresses.get(&id.member(Component::ZooKeeper, n))?;
        Some(HostAlias {
            ip: address.ip.clone(),
            hostnames: Some(vec![id.member_host(Component::ZooKeeper, n)]),
        })
    });
    let aliases: Vec<_> = aliases.collect();
    if let Some(pod) = template.spec.as_mut().filter(|_| !aliases.is_empty()) {
        let known = pod.host_aliases.get_or_insert_default();
        // The API server refuses two entries with the same address. The user's come from `podOverrides`.
        known.retain(|own| aliases.iter().all(|alias| alias.ip != own.ip));
        known.extend(aliases);
    }
    template
}

/// The operator's variables, then the user's, which replace those of the same name. If the user names a variable twice, the last one
/// counts, as in a pod: server-side apply refuses duplicates.
fn merge_env(env: Vec<EnvVar>, own: &[EnvVar]) -> Vec<EnvVar> {
    let kept = env.into_iter().filter(|e| own.iter().all(|o| o.name != e.name));
    let is_last = |n: &usize| own[n + 1..].iter().all(|later| later.name != own[*n].name);
    let last = (0..own.len()).filter(is_last).map(|n| own[n].clone());
    kept.chain(last).collect()
}

/// An empty list is left out, as the API server does.
pub fn non_empty<T>(list: Vec<T>) -> Option<Vec<T>> {
    (!list.is_empty()).then_some(list)
}
