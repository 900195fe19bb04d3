//! A slave's pod. [`crate::objects::pod`] completes it as it does all others.

use k8s_openapi::api::core::v1::{PodSpec, PodTemplateSpec};
use mesoscloud_common::cloud::disk_usage::{DISK_LIMIT_VARIABLE, DOCKER_DATA_DIR};
use mesoscloud_common::cloud::names::{POD_ENGINE_CONTAINER, SLAVE_INDEX_LABEL};
use mesoscloud_crds::spec::{Containerizer, Engine};
use serde_json::{Value, json};

use super::engine::DockerEngine;
use super::mesos_resources::{attributes, resources as mesos_resources};
use super::node_folders::folder_name;
use super::{COMPONENT, DOCKER_CLIENT, PROGRAM, RUN_DIR, WORK_VOLUME};
use crate::objects::inputs::Inputs;
use crate::objects::pod::{self, PATIENT, PREFLIGHT, PROMPT, exec, field, sidecar_resources, tcp};
use crate::objects::update::OPERATOR_IMAGE;
use crate::state::validate::ValidatedCloud;

/// The slave with this index, the containers that prepare its start, and a guard that stops the containers of its tasks when it has exited.
pub fn template(inputs: &Inputs<'_>, index: i32) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    let spec = &cloud.spec.slaves;
    let (port, _) = cloud.slave_ports(index);
    let folder = folder_name(&cloud.id.name, &cloud.owner.uid);
    let work_dir = format!("{}/{}/{folder}/slave-{index}", spec.work_dir, cloud.id.namespace);
    let with_docker = spec.containerizers.contains(&Containerizer::Docker);
    let is_on_host = spec.engine == Engine::Node;
    let extra = spec.extra_mounts.iter().enumerate();
    let extra = extra.map(|(n, extra)| {
        let name = format!("extra-{n}");
        (
            json!({"name": name, "hostPath": {"path": extra.host_path}}),
            json!({"name": name, "mountPath": extra.mount_path, "readOnly": extra.read_only}),
        )
    });
    let (extra_volumes, extra_mounts): (Vec<_>, Vec<_>) = extra.unzip();
    let engine = DockerEngine::of(spec, &work_dir, &extra_mounts);
    let env = environment(cloud, index, &work_dir, &engine);
    let mounts = json!([
        {"name": "run", "mountPath": RUN_DIR},
        {"name": WORK_VOLUME, "mountPath": work_dir},
        engine.mounts,
        extra_mounts,
    ]);

    // Copies this program into a volume, because the slave's image does not contain it.
    let install = json!({
        "name": "preflight-install",
        "image": OPERATOR_IMAGE,
        "args": ["preflight", "install", "--to", RUN_DIR],
        "resources": sidecar_resources(),
        "volumeMounts": [{"name": "run", "mountPath": RUN_DIR}],
        "securityContext": {"runAsUser": 0},
    });
    // The image of the pod's own engine contains a matching client.
    let client_image = match spec.engine {
        Engine::Pod => Some(&spec.pod_engine.image),
        Engine::Node => inputs.docker_client.then_some(&spec.docker_client.image),
    };
    let docker_client = client_image.map(|image| {
        json!({
            "name": DOCKER_CLIENT,
            "image": image,
            "imagePullPolicy": spec.pod.image_pull_policy,
            "command": [PROGRAM, "preflight", "docker-client", "--to", RUN_DIR],
            "resources": sidecar_resources(),
            "volumeMounts": [{"name": "run", "mountPath": RUN_DIR}],
            "securityContext": {"runAsUser": 0},
        })
    });
    // Checks the node from inside the slave's own image.
    let check = json!({
        "name": PREFLIGHT,
        "image": spec.image,
        "imagePullPolicy": spec.pod.image_pull_policy,
        "command": [PROGRAM, "preflight", "check"],
        "env": [
            env,
            {"name": "MESOSCLOUD_NODE_IP", "valueFrom": field("status.podIP")},
            {"name": "MESOSCLOUD_RUN_DIR", "value": RUN_DIR},
            {"name": "MESOSCLOUD_DOCKER_SOCKET", "value": engine.socket},
            spec.cluster_dns.then(|| json!({"name": "MESOSCLOUD_CLUSTER_DNS", "value": "true"})),
            match &spec.hostname {
                Some(hostname) => json!({"name": "MESOSCLOUD_HOSTNAME", "value": hostname}),
                None if is_on_host => Value::Null,
                // Its engine publishes ports at the pod's address.
                None => json!({"name": "MESOSCLOUD_HOSTNAME", "valueFrom": field("status.podIP")}),
            },
        ],
        "resources": engine.slave_resources,
        "volumeMounts": [mounts, engine.socket_mount, engine.secret_mounts],
        "securityContext": {"privileged": true, "runAsUser": 0},
    });
    let mut read_only_socket = engine.socket_mount.clone();
    read_only_socket["readOnly"] = json!(true);
    // Ends after the slave, and stops the containers of its tasks. With an engine in the pod, it also frees disk space.
    let in_pod = |part: Value| (!is_on_host).then_some(part);
    let guard = json!({
        "name": "guard",
        "image": OPERATOR_IMAGE,
        "args": ["guard", "slave"],
        "restartPolicy": "Always",
        "env": [
            {"name": "MESOS_IP", "valueFrom": field("status.podIP")},
            {"name": "MESOS_PORT", "value": port.to_string()},
            {"name": "MESOS_WORK_DIR", "value": work_dir},
            {"name": "MESOSCLOUD_DOCKER_SOCKET", "value": engine.socket},
            // Without a limit, Kubernetes gives what the node can allocate.
            in_pod(json!({"name": DISK_LIMIT_VARIABLE, "valueFrom": {"resourceFieldRef": {
                "containerName": POD_ENGINE_CONTAINER, "resource": "limits.ephemeral-storage", "divisor": "1",
            }}})),
        ],
        "resources": sidecar_resources(),
        "volumeMounts": [
            {"name": WORK_VOLUME, "mountPath": work_dir, "readOnly": is_on_host.then_some(true)},
            read_only_socket,
            in_pod(json!({"name": "docker-data", "mountPath": DOCKER_DATA_DIR, "readOnly": true})),
            in_pod(json!({"name": "run", "mountPath": RUN_DIR, "readOnly": true})),
        ],
        // Docker's socket is root's, and sandboxes belong to any user.
        "securityContext": {"runAsUser": 0, "runAsNonRoot": false, "capabilities": in_pod(json!({"add": ["DAC_OVERRIDE", "FOWNER"]}))},
    });
    let slave = json!({
        "name": "slave",
        "image": spec.image,
        "imagePullPolicy": spec.pod.image_pull_policy,
        "command": [PROGRAM, "preflight", "start"],
        "env": [env, {"name": "MESOSCLOUD_RUN_DIR", "value": RUN_DIR}],
        "resources": engine.slave_resources,
        "volumeMounts": [mounts, with_docker.then(|| json!([engine.slave_mount, engine.secret_mounts]))],
        "securityContext": {"privileged": true, "runAsUser": 0},
        // /health answers 200 even if no master knows the slave.
        "readinessProbe": exec(&[PROGRAM, "preflight", "registered"], PROMPT),
        // Not /health, for which a busy slave takes its time: its tasks end with it.
        "livenessProbe": tcp(port, PATIENT),
        "lifecycle": {"preStop": {"exec": {"command": [PROGRAM, "preflight", "leave"]}}},
    });
    let template = json!({"spec": {
        "hostNetwork": is_on_host.then_some(true),
        "dnsPolicy": is_on_host.then_some("ClusterFirstWithHostNet"),
        "initContainers": if with_docker {
            json!([install, engine.sidecar, docker_client, check, guard])
        } else {
            json!([install, check])
        },
        "containers": [slave],
        "volumes": [{"name": "run", "emptyDir": {}}, engine.volumes, extra_volumes],
    }});
    let mut template = pod::template(inputs, COMPONENT, &spec.pod, template);
    if let Some(pod) = template.spec.as_mut().filter(|_| with_docker) {
        show_docker_processes(pod, spec.engine);
    }
    if let Some(labels) = template.metadata.as_mut().and_then(|m| m.labels.as_mut()) {
        labels.insert(SLAVE_INDEX_LABEL.to_owned(), index.to_string());
    }
    template
}

/// Lets the slave see the processes of its Docker engine. For an HTTP or TCP health check, Mesos' executor enters the network of the task's
/// container through the process id that Docker reports (src/checks/checker_process.cpp).
///
/// Kubernetes allows only one of the two settings, so one that `podOverrides` have switched on stays the only one.
fn show_docker_processes(pod: &mut PodSpec, engine: Engine) {
    let (setting, other) = match engine {
        Engine::Node => (&mut pod.host_pid, pod.share_process_namespace),
        Engine::Pod => (&mut pod.share_process_namespace, pod.host_pid),
    };
    if other != Some(true) {
        setting.get_or_insert(true);
    }
}

/// The slave's configuration.
fn environment(cloud: &ValidatedCloud, index: i32, work_dir: &str, engine: &DockerEngine) -> Value {
    let spec = &cloud.spec.slaves;
    let (port, task_ports) = cloud.slave_ports(index);
    let containerizers: Vec<_> = spec.containerizers.iter().map(|c| c.as_str()).collect();
    let with_docker = spec.containerizers.contains(&Containerizer::Docker);
    json!([
        // In the node's network it is the node's address.
        {"name": "MESOS_IP", "valueFrom": field("status.podIP")},
        {"name": "MESOS_PORT", "value": port.to_string()},
        {"name": "MESOS_HOSTNAME", "value": format!("file://{RUN_DIR}/hostname")},
        {"name": "MESOS_MASTER", "value": cloud.zk_url(&cloud.spec.masters.zk_path)},
        {"name": "MESOS_RESOURCES", "value": mesos_resources(spec, task_ports)},
        {"name": "MESOS_WORK_DIR", "value": work_dir},
        {"name": "MESOS_CONTAINERIZERS", "value": containerizers.join(",")},
        // A slave treats cgroups of another slave below the same root as its own orphans.
        {
            "name": "MESOS_CGROUPS_ROOT",
            "value": format!("mesos-{}-{}-{index}", cloud.id.namespace, cloud.id.name),
        },
        {"name": "MESOS_EXECUTOR_REGISTRATION_TIMEOUT", "value": "5mins"},
        {"name": "MESOS_SYSTEMD_ENABLE_SUPPORT", "value": "false"},
        // By default Mesos keeps a stopped task's container for six hours, but its logs are in its sandbox, which stays.
        {"name": "MESOS_DOCKER_REMOVE_DELAY", "value": "1mins"},
        with_docker.then(|| json!([
            {"name": "MESOS_DOCKER", "value": format!("{RUN_DIR}/docker")},
            {"name": "MESOS_DOCKER_SOCKET", "value": engine.slave_socket},
            // A slave would treat the tasks of other slaves on the same Docker as its own orphans, and stop them.
            {"name": "MESOS_DOCKER_KILL_ORPHANS", "value": "false"},
        ])),
        // The cache counts towards the pod's limit, and the guard could not measure it in the slave's /tmp.
        (spec.engine == Engine::Pod).then(|| json!({"name": "MESOS_FETCHER_CACHE_DIR", "value": format!("{work_dir}/fetch")})),
        // The default launcher needs the cgroup v1 freezer, which a node without Docker tasks need not have.
        (!engine.has_cgroups || !with_docker).then(|| json!({"name": "MESOS_LAUNCHER", "value": "posix"})),
        (!spec.attributes.is_empty())
            .then(|| json!({"name": "MESOS_ATTRIBUTES", "value": attributes(&spec.attributes)})),
    ])
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use mesoscloud_common::cloud::hash::content_hash;
    use mesoscloud_crds::status::Leaders;

    use super::*;
    use crate::objects::inputs::Peers;
    use crate::objects::update::{ChosenTemplate, LivePods, Updates, is_offered};
    use crate::state::fixtures::{cloud, valid_cloud};
    use crate::state::member::{program_of, variable};
    use crate::state::world::Objects;

    /// The template of a slave with these settings, whose DaemonSet has the `live` one.
    fn chosen(slaves: &Value, live: Option<LivePods<'_>>) -> ChosenTemplate {
        let spec = json!({"slaves": slaves});
        let inputs = Inputs {
            cloud: &valid_cloud(spec.clone()),
            addresses: &BTreeMap::new(),
            leaders: &Leaders::default(),
            live_pods: &live.into_iter().map(|live| ("slave".to_owned(), live)).collect(),
            updates: Updates::new(&cloud(spec), "operator", None),
            live: &Objects::default(),
            docker_client: false,
            operator_namespace: "system",
            slaves: Peers::All,
        };
        inputs.template_of(COMPONENT, "slave", template(&inputs, 0))
    }

    #[test]
    fn a_slave_sees_the_processes_of_its_docker_unless_configured_otherwise() {
        let with = |engine: &str, pod: Value| json!({"engine": engine, "podOverrides": {"spec": pod}});
        let (on, off) = (Some(true), Some(false));
        // The settings, `hostPID`, and `shareProcessNamespace`.
        for (slaves, expected) in [
            (json!({"engine": "Node"}), (on, None)),
            (json!({"engine": "Pod"}), (None, on)),
            (json!({"containerizers": ["mesos"]}), (None, None)),
            (with("Node", json!({"hostPID": false})), (off, None)),
            (with("Node", json!({"shareProcessNamespace": true})), (None, on)),
            (with("Pod", json!({"hostPID": true})), (on, None)),
        ] {
            let pod = chosen(&slaves, None).template.spec.unwrap();
            assert_eq!((pod.host_pid, pod.share_process_namespace), expected, "{slaves}");
        }
    }

    #[test]
    fn slaves_that_do_not_see_these_processes_are_only_offered_new_pods() {
        for engine in ["Node", "Pod"] {
            let slaves = json!({"engine": engine});
            let ChosenTemplate {
                mut template,
                mut annotations,
                ..
            } = chosen(&slaves, None);
            let pod = template.spec.as_mut().unwrap();
            (pod.host_pid, pod.share_process_namespace) = (None, None);
            annotations.insert("mesoscloud.io/template-hash".to_owned(), content_hash(&template));
            let now = chosen(&slaves, Some(LivePods::of(&annotations, &template, true)));
            assert_eq!(now.template, template, "{engine}");
            assert!(is_offered(&now.annotations), "{engine}");
        }
    }

    #[test]
    fn a_slave_leaves_the_tasks_of_others_alone_unless_configured_otherwise() {
        let own = json!([{"name": "MESOS_DOCKER_KILL_ORPHANS", "value": "true"}]);
        for (slaves, expected) in [
            (json!({}), Some("false")),
            (json!({"engine": "Pod"}), Some("false")),
            (json!({"env": own}), Some("true")),
            (json!({"containerizers": ["mesos"]}), None),
        ] {
            let pod = chosen(&slaves, None).template.spec.unwrap();
            let slave = program_of(COMPONENT, &pod).unwrap();
            let kills_orphans = variable(slave, "MESOS_DOCKER_KILL_ORPHANS");
            assert_eq!(kills_orphans, expected, "{slaves}");
        }
    }

    #[test]
    fn the_engine_in_a_pod_gets_the_extra_mounts_but_keeps_its_own_data() {
        let mounts = ["/srv", DOCKER_DATA_DIR]
            .map(|path| json!({"hostPath": path, "mountPath": path, "readOnly": true}));
        let pod = chosen(&json!({"engine": "Pod", "extraMounts": mounts}), None)
            .template
            .spec
            .unwrap();
        let engine = pod
            .init_containers
            .into_iter()
            .flatten()
            .find(|it| it.name == "docker");
        let mut mounts = engine.unwrap().volume_mounts.unwrap();
        mounts.retain(|mount| mount.name.starts_with("extra"));
        assert_eq!(
            json!(mounts),
            json!([{"name": "extra-0", "mountPath": "/srv", "readOnly": true}])
        );
    }
}
