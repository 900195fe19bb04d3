//! What a slave's pod needs to use the Docker engine that runs its tasks.

use k8s_openapi::api::core::v1::ResourceRequirements;
use mesoscloud_common::app::compatibility::is_mounted_in_engine;
use mesoscloud_common::cloud::disk_usage::DOCKER_DATA_DIR;
use mesoscloud_common::cloud::names::{POD_ENGINE_CONTAINER, POD_ENGINE_DIR, PULL_SECRETS_DIR};
use mesoscloud_crds::spec::{Engine, Slaves};
use serde_json::{Value, json};

use super::{PROGRAM, RUN_DIR, WORK_VOLUME};
use crate::objects::pod::{Pace, exec};

/// Where preflight finds the node's /var/run. It looks for Docker's socket there, because on a node without Docker a volume for the socket
/// itself would create a folder.
const HOST_RUN: &str = "/host/run";
const NODE_SOCKET: &str = "/var/run/docker.sock";
/// A command checks the engine's readiness, which hardly ever changes.
const PATIENT_READINESS: Pace = Pace {
    period: 10,
    timeout: 5,
    failures: 2,
};
/// At its start the engine loads the state of its containers.
const START: Pace = Pace {
    period: 1,
    timeout: 5,
    failures: 300,
};

/// The node's engine, or one in the pod.
pub struct DockerEngine {
    /// Volumes of the pod, including the work folder.
    pub volumes: Value,
    /// What the slave and its preflight mount.
    pub mounts: Value,
    /// Where the slave finds the socket.
    pub slave_socket: String,
    /// What only the slave mounts to find it there.
    pub slave_mount: Value,
    /// Where the operator's own containers find the socket, even after a restart of the engine.
    pub socket: String,
    /// What they mount to find it there.
    pub socket_mount: Value,
    /// Credentials for the tasks' images.
    pub secret_mounts: Value,
    /// The engine itself, if it is in the pod; otherwise null.
    pub sidecar: Value,
    /// CPU and memory of the slave's own container.
    pub slave_resources: ResourceRequirements,
    /// Whether the slave sees the node's cgroups.
    pub has_cgroups: bool,
}

impl DockerEngine {
    /// The one that the spec selects.
    pub fn of(spec: &Slaves, work_dir: &str, extra_mounts: &[Value]) -> Self {
        match spec.engine {
            Engine::Node => Self::of_node(spec, work_dir),
            Engine::Pod => Self::in_pod(spec, work_dir, extra_mounts),
        }
    }

    fn of_node(spec: &Slaves, work_dir: &str) -> Self {
        Self {
            volumes: json!([
                {"name": "cgroup", "hostPath": {"path": "/sys/fs/cgroup", "type": "Directory"}},
                {"name": "host-run", "hostPath": {"path": "/var/run", "type": "Directory"}},
                {"name": WORK_VOLUME, "hostPath": {"path": work_dir, "type": "DirectoryOrCreate"}},
                {"name": "docker-socket", "hostPath": {"path": NODE_SOCKET}},
            ]),
            mounts: json!([{"name": "cgroup", "mountPath": "/sys/fs/cgroup"}]),
            slave_socket: NODE_SOCKET.to_owned(),
            slave_mount: json!({"name": "docker-socket", "mountPath": NODE_SOCKET}),
            socket: format!("{HOST_RUN}/docker.sock"),
            socket_mount: json!({"name": "host-run", "mountPath": HOST_RUN, "readOnly": true}),
            secret_mounts: Value::Null,
            sidecar: Value::Null,
            slave_resources: spec.resources.clone(),
            has_cgroups: true,
        }
    }

    /// The engine's containers are its child processes, so the limits of its own container apply to them.
    fn in_pod(spec: &Slaves, work_dir: &str, extra_mounts: &[Value]) -> Self {
        let socket = format!("{POD_ENGINE_DIR}/docker.sock");
        let socket_mount = json!({"name": "docker-run", "mountPath": POD_ENGINE_DIR});
        let mirrors = spec.pod_engine.registry_mirrors.iter();
        let mirrors = mirrors.map(|mirror| format!("--registry-mirror={mirror}"));
        let check = [PROGRAM, "preflight", "engine", "--socket", &socket];
        let extra_mounts = extra_mounts
            .iter()
            .filter(|mount| mount["mountPath"].as_str().is_some_and(is_mounted_in_engine));
        let sidecar = json!({
            "name": POD_ENGINE_CONTAINER,
            "image": spec.pod_engine.image,
            "imagePullPolicy": spec.pod.image_pull_policy,
            "command": [PROGRAM, "preflight", "start-engine"],
            "args": [format!("--host=unix://{socket}"), format!("--data-root={DOCKER_DATA_DIR}"), mirrors.collect::<Vec<_>>()],
            "restartPolicy": "Always",
            "resources": spec.resources,
            "volumeMounts": [
                {"name": "run", "mountPath": RUN_DIR, "readOnly": true},
                // Sandboxes are mounted into the tasks' containers by the path that the slave knows.
                {"name": WORK_VOLUME, "mountPath": work_dir},
                {"name": "docker-data", "mountPath": DOCKER_DATA_DIR},
                socket_mount,
                // The engine resolves an app's `hostPath` in its own container.
                extra_mounts.collect::<Vec<_>>(),
            ],
            "securityContext": {"privileged": true, "runAsUser": 0},
            "startupProbe": exec(&check, START),
            "readinessProbe": exec(&check, PATIENT_READINESS),
        });
        // The pod starts even if there is no such Secret.
        let secrets = spec.pod.image_pull_secrets.iter().enumerate().map(|(n, secret)| {
            let name = format!("pull-secret-{n}");
            (
                json!({"name": name, "secret": {"secretName": secret.name, "defaultMode": 0o400, "optional": true}}),
                json!({"name": name, "mountPath": format!("{PULL_SECRETS_DIR}/{n}"), "readOnly": true}),
            )
        });
        let (secrets, secret_mounts): (Vec<_>, Vec<_>) = secrets.unzip();
        // Other resources, such as a disk or a device, only belong to the engine: a limit without a request would request them twice.
        let mut limits = spec.resources.limits.clone();
        if let Some(limits) = &mut limits {
            limits.retain(|resource, _| ["cpu", "memory"].contains(&resource.as_str()));
        }
        Self {
            volumes: json!([
                {"name": WORK_VOLUME, "emptyDir": {}},
                {"name": "docker-data", "emptyDir": {}},
                {"name": "docker-run", "emptyDir": {}},
                secrets,
            ]),
            mounts: Value::Null,
            secret_mounts: secret_mounts.into(),
            slave_socket: socket.clone(),
            slave_mount: socket_mount.clone(),
            socket,
            socket_mount,
            sidecar,
            // Tasks without a container run beside the slave.
            slave_resources: ResourceRequirements {
                limits,
                ..Slaves::default().resources
            },
            has_cgroups: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resources_that_only_the_engine_uses_are_requested_once() {
        let limits = json!({"cpu": "2", "memory": "4Gi", "ephemeral-storage": "20Gi"});
        let spec = json!({"engine": "Pod", "resources": {"limits": limits}});
        let engine = DockerEngine::of(&serde_json::from_value(spec).unwrap(), "/work", &[]);
        let slave = serde_json::to_value(engine.slave_resources.limits).unwrap();
        assert_eq!(slave, json!({"cpu": "2", "memory": "4Gi"}));
        assert_eq!(engine.sidecar["resources"]["limits"], limits);
    }
}
