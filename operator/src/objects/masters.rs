//! What the cluster has for the Mesos masters. [`super::pod`] completes their pods as it does all others, and
//! [`super::stateful_set`] gives them their disks.

use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{DATA_VOLUME, GUARD_PORT, MASTER_PORT};
use mesoscloud_common::cloud::quorum::quorum;
use serde_json::json;

use super::inputs::{Inputs, Resources};
use super::network::{self, admit, port};
use super::pod::{self, PATIENT, PROMPT, field, http, tcp};
use super::stateful_set::add_members;
use super::zookeeper::zoo_cfg::longest_session;

const COMPONENT: Component = Component::Master;
const WORK_DIR: &str = "/var/lib/mesos";
/// Bypasses the image's own command: `mesosphere/mesos-master` adds `--registry=in_memory`, with which there is no replicated log, and
/// Apache's images start a shell. Arguments in `podOverrides` are the master's, or a program with its own.
///
/// A master exits by design when it loses its leadership or its session, and the kubelet would delay each further restart. So the shell starts
/// it again, after a second, in which the guard finds its port closed. One that has not run for 20 s (`HAS_SERVED`) is left to the kubelet, and
/// so is one that has exited five times without running for ten minutes: then the status shows what is wrong.
/// SIGTERM ends the first `wait`, and the master's end the second; if it had ended before, bash answers 127.
const START: &str = r#"case "${1:--}" in -*) set -- mesos-master "$@" ;; esac
if [ -x /entrypoint.sh ]; then set -- /entrypoint.sh "$@"; fi
stop= exits=0
trap 'stop=1; kill "$!" 2> /dev/null' TERM
while
    read -r began _ < /proc/uptime
    "$@" &
    [ -z "$stop" ] || kill "$!"
    wait "$!" 2> /dev/null
    code=$?
    if [ -n "$stop" ]; then
        wait "$!" 2> /dev/null
        last=$?
        [ "$last" -eq 127 ] || code=$last
    fi
    read -r ended _ < /proc/uptime
    ran=$((${ended%.*} - ${began%.*})) exits=$((exits + 1))
    [ "$ran" -lt 600 ] || exits=1
    [ -z "$stop" ] && [ "$ran" -ge 20 ] && [ "$exits" -lt 5 ]
do sleep 1; done
exit "$code""#;

/// Adds the masters' objects.
pub fn build(inputs: &Inputs<'_>, resources: &mut Resources) {
    let template = inputs.template(COMPONENT, template(inputs));
    add_members(inputs, resources, COMPONENT, &[("mesos", MASTER_PORT)], template);
    resources.add(&network_policy(inputs));
}

/// Admits slaves, frameworks and the other masters, whose replicas answer each other at the guard's port.
fn network_policy(inputs: &Inputs<'_>) -> NetworkPolicy {
    let masters = network::components(inputs, &[COMPONENT]);
    let clients = network::components(inputs, &[Component::Marathon, Component::MesosProxy]);
    let admitted = [
        admit(masters, &[port(MASTER_PORT), port(GUARD_PORT)]),
        admit(clients, &[port(MASTER_PORT)]),
        admit(inputs.slaves.clone(), &[port(MASTER_PORT)]),
        admit(network::frameworks(inputs), &[port(MASTER_PORT)]),
        admit(network::operator(inputs), &[port(MASTER_PORT), port(GUARD_PORT)]),
    ];
    network::policy(inputs, COMPONENT, &admitted)
}

/// The master, and a guard with this program's image, unless the spec turns it off.
fn template(inputs: &Inputs<'_>) -> PodTemplateSpec {
    let cloud = inputs.cloud;
    let spec = &cloud.spec.masters;
    let session = cloud.spec.zookeeper.max_session_timeout;
    let zookeeper = inputs.zk_hosts();
    let guard = [
        ["guard", "master"],
        ["--zookeeper", &zookeeper],
        ["--path", &spec.zk_path],
    ];
    let template = json!({"spec": {
        // As process 1 a master would survive SIGTERM (docs/developers/originals.md), and `podOverrides` can replace the command.
        "shareProcessNamespace": true,
        "initContainers": spec.guard.then(|| [pod::guard(guard.as_flattened(), None)]),
        "containers": [{
            "name": "master",
            "image": spec.image,
            "imagePullPolicy": spec.pod.image_pull_policy,
            "command": ["/bin/sh", "-c", START, "mesos-master"],
            "env": [
                {"name": "POD_NAME", "valueFrom": field("metadata.name")},
                {"name": "MESOS_IP", "valueFrom": field("status.podIP")},
                // The name of its Service, which identifies the member.
                {"name": "MESOS_HOSTNAME", "value": inputs.own_host()},
                {"name": "MESOS_CLUSTER", "value": cloud.id.name},
                {"name": "MESOS_ZK", "value": cloud.zk_url(&spec.zk_path)},
                {"name": "MESOS_QUORUM", "value": quorum(cloud.size(COMPONENT).sized_for).to_string()},
                {"name": "MESOS_WORK_DIR", "value": WORK_DIR},
                // Without this, a master whose node is lost would be the leader for as long as ZooKeeper grants Marathon.
                (longest_session(cloud) > session)
                    .then(|| json!({"name": "MESOS_ZK_SESSION_TIMEOUT", "value": format!("{session}ms")})),
            ],
            "ports": [{"name": "mesos", "containerPort": MASTER_PORT}],
            "resources": spec.resources,
            "volumeMounts": [{"name": DATA_VOLUME, "mountPath": WORK_DIR}, {"name": "tmp", "mountPath": "/tmp"}],
            // A master answers 200 before its replica votes; the guard asks the replica.
            "readinessProbe": if spec.guard { http("/readyz", GUARD_PORT, PROMPT) } else { tcp(MASTER_PORT, PROMPT) },
            // Not /health: a master does one thing at a time, and may be busy for minutes with clients that read its whole state.
            "livenessProbe": tcp(MASTER_PORT, PATIENT),
        }],
        "volumes": [{"name": "tmp", "emptyDir": {}}],
    }});
    let mut template = pod::template(inputs, COMPONENT, &spec.pod, template);
    // Kubernetes allows one or the other. With the node's processes a master is not process 1 either.
    if let Some(pod) = template.spec.as_mut().filter(|pod| pod.host_pid == Some(true)) {
        pod.share_process_namespace = None;
    }
    template
}

#[cfg(test)]
mod tests {
    use std::fs::{Permissions, create_dir, set_permissions, write};
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::{Command, Output, Stdio};
    use std::thread::sleep;
    use std::time::{Duration, Instant};

    use super::*;
    use crate::state::member::HAS_SERVED;

    /// Runs [`START`] with a master that is this script. It has served after a second. `ended_after`: when the kubelet ends the container.
    fn run_master(script: &str, ended_after: Option<Duration>) -> Output {
        let folder = tempfile::tempdir().unwrap();
        let start = START.replace(&format!("-ge {}", HAS_SERVED.as_secs()), "-ge 1");
        let mut shell = Command::new("/bin/sh")
            .args(["-c", &start, "mesos-master", "/bin/sh", "-c", script])
            .current_dir(&folder)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        if let Some(after) = ended_after {
            sleep(after);
            let stop = Command::new("kill").arg(shell.id().to_string()).status();
            assert!(stop.unwrap().success());
            let asked = Instant::now();
            shell.wait().unwrap();
            assert!(
                asked.elapsed() < Duration::from_secs(5),
                "it ends with the master"
            );
        }
        shell.wait_with_output().unwrap()
    }

    #[test]
    fn a_master_that_has_served_starts_again_in_its_container() {
        // It serves and exits, serves and is killed, and then fails at once.
        let master = "echo >> starts; case $(wc -l < starts) in 1) sleep 2.1; exit 1 ;; 2) sleep 2.1; kill -9 $$ ;; esac; echo third; exit 7";
        let output = run_master(master, None);
        assert_eq!(output.status.code(), Some(7));
        assert_eq!(output.stdout, b"third\n");
        assert_eq!(output.stderr, b"", "the log is only the master's");
    }

    #[test]
    fn a_container_ends_with_its_master_and_its_exit_code() {
        let master = "trap 'exit 5' TERM; while :; do sleep 0.1; done";
        let output = run_master(master, Some(Duration::from_secs(2)));
        assert_eq!(output.status.code(), Some(5));
        let output = run_master("exec sleep 60", Some(Duration::from_secs(1)));
        assert_eq!(output.status.code(), Some(128 + 15));
        assert_eq!(output.stderr, b"");
    }

    #[test]
    fn a_master_starts_whatever_its_image_would() {
        for (entrypoint, args, expected) in [
            (false, &[][..], "master"),
            (true, &[], "entrypoint master"),
            (false, &["--registry=in_memory"], "master --registry=in_memory"),
            (true, &["mesos-master", "--quiet"], "entrypoint master --quiet"),
        ] {
            let root = tempfile::tempdir().unwrap();
            let path = |name: &str| root.path().join(name).to_str().unwrap().to_owned();
            let program = |name: &str, script: &str| {
                write(path(name), format!("#!/bin/sh\n{script}\n")).unwrap();
                set_permissions(path(name), Permissions::from_mode(0o755)).unwrap();
            };
            create_dir(path("bin")).unwrap();
            program("bin/mesos-master", r#"echo master "$@""#);
            if entrypoint {
                program("entrypoint.sh", r#"printf 'entrypoint '; exec "$@""#);
            }
            let start = START.replace("/entrypoint.sh", &path("entrypoint.sh"));
            let mut command = Command::new("/bin/sh");
            let command = command.args(["-c", &start, "mesos-master"]).args(args);
            let output = command.env("PATH", path("bin")).output().unwrap();
            assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), expected);
        }
    }
}
