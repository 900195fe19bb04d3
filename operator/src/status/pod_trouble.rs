//! What is wrong with a pod, and what a person can do about it.

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{NodeCondition, Pod};
use kube::ResourceExt;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{disk_of, ordinal};
use mesoscloud_common::cloud::reason;
use mesoscloud_common::cloud::sentence::sentence;

use super::container_trouble::{container_trouble, mentions_disk, wrong_architecture};
use super::count::Count;
use crate::objects::inputs::Resources;
use crate::objects::update::Origin;
use crate::state::disk::growing;
use crate::state::member::{is_ready, is_terminating};
use crate::state::world::World;

/// Schedulers' messages if a pod's disk cannot be used on a node.
const DISK_IS_ELSEWHERE: [&str; 2] = [
    "PersistentVolume's node affinity",
    // Older schedulers.
    "volume node affinity conflict",
];
/// Annotation of a claim: the node on which its disk was created.
const SELECTED_NODE_ANNOTATION: &str = "volume.kubernetes.io/selected-node";

/// What is wrong with the pods of a component. An evicted pod still exists after a newer one has replaced it.
pub fn troubles(world: &World, built: &Resources, count: &Count) -> Vec<Finding> {
    let component = count.component;
    let is_whole = count.desired.is_some_and(|desired| count.ready >= desired);
    let has_failed = |pod: &Pod| {
        let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
        phase == Some("Failed")
    };
    let pods = || world.objects.pods_of(component);
    let others = pods().filter(|pod| !has_failed(pod));
    let newest = others.filter_map(ResourceExt::creation_timestamp).max();
    let is_record = |pod: &Pod| has_failed(pod) && (is_whole || pod.creation_timestamp() < newest);
    pods()
        .filter(|pod| !is_ready(pod) && !is_record(pod))
        .filter_map(|pod| {
            let mut trouble = trouble(component, pod, world)?;
            trouble.needs_person &= !is_to_change(pod, world, built);
            Some(trouble)
        })
        .collect()
}

/// Whether a slave waits for a new pod template, which may repair it: slaves only change after the other components, even if they do not
/// serve.
fn is_to_change(pod: &Pod, world: &World, built: &Resources) -> bool {
    let owner = pod.owner_references().first().map(|owner| owner.name.as_str());
    let mut built = built.of::<DaemonSet>();
    let built = built.find(|set| Some(set.name.as_str()) == owner);
    let mut live = world.objects.daemon_sets.iter();
    let live = live.find(|set| set.metadata.name.as_deref() == owner);
    built
        .zip(live)
        .is_some_and(|(built, live)| Origin::of(&built.annotations()) != Origin::of(live.annotations()))
}

/// The most important trouble of `pod`, if anything is known to be wrong.
pub fn trouble(component: Component, pod: &Pod, world: &World) -> Option<Finding> {
    let found = find(component, pod, world)?;
    let name = pod.name_any();
    Some(Finding {
        component: Some(component),
        message: format!("{component} pod {name}: {}", found.message),
        pod: Some(name),
        ..found
    })
}

fn find(component: Component, pod: &Pod, world: &World) -> Option<Finding> {
    // Kubernetes only shows that in the node's status, and the pod's is outdated then.
    if let Some(ready) = world.unready_node_of(pod) {
        return Some(Finding {
            needs_person: false,
            ..Finding::new(reason::NODE_NOT_READY, node_trouble(pod, ready))
        });
    }
    let status = pod.status.as_ref().filter(|_| !is_terminating(pod))?;
    if status.phase.as_deref() == Some("Failed") && status.reason.as_deref() == Some("Evicted") {
        let message = status.message.as_deref().unwrap_or("no reason given");
        let reason = if mentions_disk(message) {
            reason::DISK_FULL
        } else {
            reason::EVICTED
        };
        let message = sentence(message);
        let what = format!("evicted from its node: {message} Free the resource on the node.");
        return Some(Finding::new(reason, what));
    }
    let mut conditions = status.conditions.iter().flatten();
    let scheduled = conditions.find(|c| c.type_ == "PodScheduled");
    if let Some(condition) = scheduled.filter(|c| c.reason.as_deref() == Some("Unschedulable")) {
        let why = condition.message.as_deref().unwrap_or("no node fits");
        let remedy = if DISK_IS_ELSEWHERE.iter().any(|sign| why.contains(sign)) {
            way_to_disk(component, pod, world)
        } else {
            way_to_room(component, pod).to_owned()
        };
        let what = format!("no node can run it: {} {remedy}", sentence(why));
        return Some(Finding::new(reason::UNSCHEDULABLE, what));
    }
    let init_containers = status.init_container_statuses.iter().flatten();
    let containers = init_containers.chain(status.container_statuses.iter().flatten());
    if let Some(found) = containers
        .clone()
        .find_map(|container| wrong_architecture(container, world.node_of(pod)))
    {
        return Some(found);
    }
    let mut found = containers
        .filter_map(|container| container_trouble(container, world.now))
        // An earlier exit of a program, perhaps long ago, is the least important.
        .max_by_key(|found| (found.reason != reason::CRASH_LOOP, found.needs_person))?;
    let growing = world.objects.disk_of(pod).and_then(growing);
    if let Some(growing) = growing.filter(|_| found.reason == reason::DISK_FULL) {
        // Enlarging it once more would not help.
        found.message = format!("{} But {growing}.", found.message);
    }
    Some(found)
}

fn node_trouble(pod: &Pod, ready: &NodeCondition) -> String {
    let node = pod.spec.as_ref().and_then(|pod| pod.node_name.as_deref());
    let node = node.unwrap_or_default();
    let since = ready.last_transition_time.as_ref();
    let since = since.map_or_else(String::new, |since| format!(" since {}", since.0));
    let why = ready.message.as_deref().unwrap_or("no reason given");
    format!(
        "its node {node} has not been ready{since} ({}). The pod comes back with the node. If the node is gone for good, \
         delete it (kubectl delete node {node}).",
        why.trim_end_matches('.')
    )
}

/// How a pod finds room on the nodes. A component that begins with three members cannot do with fewer.
fn way_to_room(component: Component, pod: &Pod) -> &'static str {
    if component.has_members() && ordinal(&pod.name_any()).is_some_and(|n| n >= 3) {
        "Set replicas back, add a node, or change resources, nodeSelector, tolerations or affinity."
    } else {
        "Add a node, or change resources, nodeSelector, tolerations or affinity."
    }
}

/// How to restore a member whose disk can only be used on nodes that cannot run it.
fn way_to_disk(component: Component, pod: &Pod, world: &World) -> String {
    let claim = disk_of(&pod.name_any());
    let live = world.objects.disk_of(pod);
    let node = live.and_then(|live| live.annotations().get(SELECTED_NODE_ANNOTATION));
    let node = node.map_or("NODE", String::as_str);
    let way = format!(
        "Its volume was created on node {node}, and not every node can use it: make room there, or let that node accept pods (kubectl \
         uncordon {node})."
    );
    // The data of a single member could not be restored.
    let mut claims = world.objects.claims_of(component);
    if !claims.any(|other| other.name_any() != claim) {
        return way;
    }
    // Without `--wait=false`, kubectl can wait for ever, because the StatefulSet creates another claim of this name at once.
    format!(
        "{way} Only if the volume itself is lost, with a node that is gone for good, and the other members are ready, \
         give this member a new volume (kubectl delete pvc {claim} -n {} --wait=false).",
        pod.namespace().unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use k8s_openapi::jiff::Timestamp;
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::{assert_says, live};

    fn pod(status: Value) -> Pod {
        let pod = json!({"metadata": {"name": "c-zk-0", "namespace": "estate"}, "status": status});
        serde_json::from_value(pod).unwrap()
    }

    fn container(state: Value, last: Value, restarts: i32) -> Value {
        json!({"containerStatuses": [{"name": "zookeeper", "image": "zk:1", "imageID": "", "ready": false,
            "restartCount": restarts, "state": state, "lastState": last}]})
    }

    fn waiting(reason: &str, message: &str) -> Value {
        let state = json!({"waiting": {"reason": reason, "message": message}});
        container(state, json!({}), 0)
    }

    fn ended(code: i32, message: &str) -> Value {
        json!({"terminated": {"exitCode": code, "message": message}})
    }

    #[test]
    fn each_trouble_has_its_reason_and_says_what_is_wrong() {
        let exited = |last| container(json!({"waiting": {"reason": "CrashLoopBackOff"}}), last, 5);
        let schema_1 = "unsupported media type application/vnd.docker.distribution.manifest.v1+prettyjws.";
        let start_error =
            json!({"terminated": {"exitCode": 128, "reason": "StartError", "message": "no such file."}});
        let disk_full = ended(1, "java.io.IOException: No space left on device");
        let log_cut_off = "java.io.EOFException\n\tat org.apache.zookeeper.server.persistence.FileTxnLog$FileTxnIterator.next";
        let no_library = ended(127, "x: error while loading shared libraries: libcurl.so");
        let preflight = r#"{"reason":"NoDockerSocket","message":"no socket","remedy":"start Docker"}"#;
        let unschedulable = json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
            "message": "0/1 nodes are available."}]});
        let evicted = json!({"phase": "Failed", "reason": "Evicted", "message": "The node was low on resource: ephemeral-storage."});
        for (status, expected) in [
            (waiting("ImagePullBackOff", ""), "ImagePullFailed: image zk:1"),
            (
                waiting("ErrImagePull", "connect: connection refused"),
                "ImagePullFailed: connection refused. Correct the image",
            ),
            (waiting("ErrImagePull", schema_1), "ImagePullFailed: skopeo copy"),
            (
                waiting("ImageInspectError", "short-name."),
                "ImagePullFailed: short-name",
            ),
            (
                waiting("RunContainerError", "no file."),
                "ContainerConfigFailed: no file",
            ),
            // The same, until the next attempt.
            (exited(start_error), "ContainerConfigFailed: no such file"),
            (unschedulable, "Unschedulable: 0/1 nodes"),
            (exited(disk_full), "DiskFull: storage.size"),
            (exited(ended(1, log_cut_off)), "DiskFull: version-2"),
            (exited(no_library), "MissingLibrary: libcurl"),
            (exited(ended(1, "first\nlast")), "CrashLoop: last"),
            (exited(ended(1, "")), "CrashLoop: exit code 1"),
            (
                container(ended(1, preflight), json!({}), 1),
                "NoDockerSocket: start Docker",
            ),
            (evicted, "DiskFull: ephemeral-storage"),
        ] {
            let found = trouble(Component::ZooKeeper, &pod(status), &World::default()).unwrap();
            let (reason, words) = expected.split_once(": ").unwrap();
            assert_eq!((found.reason, found.needs_person), (reason, true), "{expected}");
            assert_says(Some(&found.message), Some(words));
            assert!(found.message.starts_with("zookeeper pod c-zk-0: "), "{found:?}");
        }
        let first_exit = container(json!({}), ended(1, ""), 1);
        let first_exit = trouble(Component::ZooKeeper, &pod(first_exit), &World::default());
        assert!(!first_exit.unwrap().needs_person);
    }

    #[test]
    fn only_who_has_a_volume_is_told_to_enlarge_it() {
        for (component, remedy) in [
            (Component::ZooKeeper, "Enlarge storage.size"),
            (Component::Master, "Enlarge storage.size"),
            (Component::Marathon, "Free some space on its node"),
            (Component::Slave, "Free some space on its node"),
            (Component::MesosProxy, "Free some space on its node"),
        ] {
            let mut full = container(ended(1, "No space left on device"), json!({}), 1);
            full["containerStatuses"][0]["name"] = json!(component.container());
            let found = trouble(component, &pod(full), &World::default()).unwrap();
            assert_says(Some(&found.message), Some(remedy));
        }
    }

    #[test]
    fn a_member_whose_disk_is_elsewhere_gets_there_or_a_new_disk() {
        for why in [
            "didn't match PersistentVolume's node affinity",
            "had volume node affinity conflict",
        ] {
            let status = json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
                "message": format!("0/2 nodes are available: 1 node(s) were unschedulable, 1 node(s) {why}.")}]});
            let claim = |component, name| {
                let labels = json!({"app.kubernetes.io/component": component});
                let annotations = json!({SELECTED_NODE_ANNOTATION: "worker2"});
                live(json!({"metadata": {"name": name, "labels": labels, "annotations": annotations}}))
            };
            let mut world = World::default();
            let message = |world: &World| {
                let found = trouble(Component::ZooKeeper, &pod(status.clone()), world);
                found.unwrap().message
            };
            let new_disk = "(kubectl delete pvc data-c-zk-0 -n estate --wait=false)";
            world.objects.claims = vec![
                claim("zookeeper", "data-c-zk-0"),
                claim("master", "data-c-master-0"),
            ];
            assert!(
                !message(&world).contains(new_disk),
                "no other member has the data"
            );
            world.objects.claims.push(claim("zookeeper", "data-c-zk-1"));
            let message = message(&world);
            assert_says(Some(&message), Some("(kubectl uncordon worker2)"));
            assert_says(Some(&message), Some(new_disk));
            assert!(!message.contains("Add a node"), "{message}");
        }
    }

    #[test]
    fn an_exit_is_explained_by_the_error_before_it() {
        let marathon = "[INFO] Leadership ended with failure; exiting\n\
            java.util.concurrent.TimeoutException: Future timed out after [10000 milliseconds]\n\
            \tat scala.concurrent.impl.Promise.ready(Promise.scala:259)\n[INFO] Leader latch closed";
        let master = "F1222 10:24:07.748 12 master.cpp:1500] Lost leadership... committing suicide!\n*** Check failure stack trace: ***";
        for (component, code, log, words) in [
            (
                Component::Marathon,
                104,
                marathon,
                "104 (its leadership ended with an error) after 1 restarts: java.util.concurrent.TimeoutException: Future timed out",
            ),
            (
                Component::Marathon,
                101,
                "",
                "101 (it lost its connection to ZooKeeper) after",
            ),
            (Component::Master, 1, master, "Lost leadership"),
        ] {
            let name = component.container();
            let status = json!({"containerStatuses": [{"name": name, "image": "", "imageID": "", "ready": false,
                "restartCount": 1, "lastState": ended(code, log)}]});
            let found = trouble(component, &pod(status), &World::default()).unwrap();
            assert_says(Some(&found.message), Some(words));
        }
    }

    #[test]
    fn an_earlier_exit_counts_until_the_program_has_run_for_a_while() {
        let at = |second: i64| Timestamp::from_second(second).unwrap();
        let world = World {
            now: at(3600),
            ..World::default()
        };
        // When it started, whether its startup probe has succeeded, and whether the exit still counts.
        for (since, is_up, expected) in [
            (0, true, false),
            (3580, true, false),
            (3581, true, true),
            (0, false, true),
        ] {
            let running = json!({"running": {"startedAt": at(since).to_string()}});
            let mut status = container(running, ended(143, "Unable to connect to ZooKeeper"), 9);
            status["containerStatuses"][0]["started"] = json!(is_up);
            let found = trouble(Component::Marathon, &pod(status), &world);
            assert_eq!(found.is_some(), expected, "{found:?}");
        }
    }

    /// The rest of its status is outdated. That also applies to a pod that is to be deleted, which is impossible on such a node.
    #[test]
    fn only_the_node_is_reported_for_a_pod_on_a_dead_node() {
        let node = json!({"metadata": {"name": "worker2"}, "status": {"conditions": [
            {"type": "Ready", "status": "Unknown", "lastTransitionTime": "2026-01-01T14:59:00Z"}]}});
        let world = World {
            nodes: vec![live(node)],
            ..World::default()
        };
        let mut pod = pod(waiting("ErrImagePull", ""));
        pod.metadata.deletion_timestamp = Some(Time(Timestamp::UNIX_EPOCH));
        assert_eq!(trouble(Component::ZooKeeper, &pod, &world), None);
        pod.spec.get_or_insert_default().node_name = Some("worker2".to_owned());
        let found = trouble(Component::ZooKeeper, &pod, &world).unwrap();
        assert_eq!(
            (found.reason, found.needs_person),
            (reason::NODE_NOT_READY, false)
        );
        let since = "node worker2 has not been ready since 2026-01-01T14:59:00Z";
        assert_says(Some(&found.message), Some(since));
        assert_says(Some(&found.message), Some("(kubectl delete node worker2)"));
    }

    #[test]
    fn a_pod_that_starts_or_ended_well_is_no_trouble() {
        let recovered = json!({"containerStatuses": [{"name": "zookeeper", "image": "zk:1", "imageID": "", "ready": true,
            "restartCount": 7, "state": {"running": {}}, "lastState": ended(1, "No space left on device")}]});
        for status in [
            json!({}),
            waiting("ContainerCreating", ""),
            container(json!({"running": {}}), json!({}), 0),
            container(ended(0, ""), json!({}), 0),
            recovered,
        ] {
            let found = trouble(Component::ZooKeeper, &pod(status), &World::default());
            assert_eq!(found, None);
        }
    }

    #[test]
    fn an_image_for_another_architecture_is_named() {
        let exit = json!({"terminated": {"exitCode": 255, "message": "exec /bin/sh: exec format error"}});
        for (status, expected) in [
            (
                waiting("ErrImagePull", "no match for platform in manifest: not found"),
                true,
            ),
            (container(exit.clone(), json!({}), 0), true),
            (
                container(
                    json!({"waiting": {"reason": "CrashLoopBackOff"}}),
                    exit.clone(),
                    2,
                ),
                true,
            ),
            (container(json!({"running": {}}), exit, 2), false),
            (waiting("ErrImagePull", "not found"), false),
        ] {
            let found = trouble(Component::ZooKeeper, &pod(status), &World::default()).unwrap();
            assert_eq!(found.reason == reason::WRONG_ARCHITECTURE, expected, "{found:?}");
            assert_eq!(found.message.contains("kubernetes.io/arch: amd64"), expected);
        }
    }
}
