//! Removes what the leading master has left in ZooKeeper if its pod no longer exists.
//!
//! Usually the master's guard does that. But if a pod is deleted by force, both can die together, and without the operator the next
//! election would have to wait for the end of the ZooKeeper session. The same happens while masters are added: a leader is replaced while
//! its replica is still needed, and the guard that sees the replica vote again is the one in the next pod. If there is no guard, the next
//! leader would then wait a minute for the vote of the dead replica, unless its announcement is deleted.
//!
//! When the leader's node is lost, its session ends after seconds, unless ZooKeeper's clock was set back: up to 3.4.10 it measures sessions by
//! the time of day. So the operator also withdraws that candidacy, after a while.
//!
//! A process of a pod that was deleted by force, or whose node is lost, may still run. A master exits when it loses its candidacy. A Marathon
//! may continue to lead, so only its guard withdraws its candidacy, after the process has ended.

use std::net::{IpAddr, SocketAddr};

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::SignedDuration;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{GUARD_PORT, ordinal};
use mesoscloud_common::cloud::quorum::{number_of, quorum};
use mesoscloud_common::election::candidate::Candidate;
use mesoscloud_common::election::withdrawal::Withdrawal;

use crate::state::member::{address, has_started, is_ready};
use crate::state::size::size_of;
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Question, World};

const COMPONENT: Component = Component::Master;
/// How much the clocks of ZooKeeper and the API server may differ, in milliseconds. The API server's times are whole seconds.
const CLOCK_DIFFERENCE_MS: i64 = 1500;
/// How long Kubernetes has to miss a node before it counts as lost. It notices that after 40 s, when every session has usually ended.
const LOST: SignedDuration = SignedDuration::from_mins(1);

/// What the leading master has left, if no process of it can run, or if its node is lost and the others are a quorum. `None` after that was
/// tried.
pub fn orphaned(cloud: &ValidatedCloud, world: &World) -> Result<Option<Withdrawal>, Question> {
    let leader = world.elected.mesos.present();
    let leader = leader.filter(|leader| !world.answers.withdrawn.contains(&leader.node));
    let Some((leader, pod)) = leader.and_then(|leader| Some((leader, member(cloud, leader)?))) else {
        return Ok(None);
    };
    let own = world.objects.pod(&pod);
    let may_run = own.is_some_and(|own| can_be(own, leader));
    if may_run && !own.is_some_and(|own| is_node_lost(own, world)) {
        return Ok(None);
    }
    // A forced deletion cannot be undone, so an outdated watch is enough to know of it.
    if !own.is_some_and(is_force_deleted) {
        world.require_current_members()?;
    }
    let can_be_succeeded = others_suffice(cloud, world, &pod, may_run)?;
    if may_run && !can_be_succeeded {
        return Ok(None);
    }
    // A master outlives a forced deletion by a moment, and would announce its replica again. That delays the next leader, which does not
    // need this vote. The guard deletes the announcement when the master has exited.
    let is_left_to_guard = cloud.spec.masters.guard && can_be_succeeded && !may_run;
    Ok(Some(Withdrawal {
        pod,
        path: cloud.spec.masters.zk_path.clone(),
        replica_address: (!is_left_to_guard).then(|| leader.address.clone()),
        node: leader.node.clone(),
        owner: leader.owner,
        // Clocks do not matter for the process on a lost node: it exits, or is gone.
        made_until: if may_run { i64::MAX } else { made_until(own) },
        can_be_succeeded,
    }))
}

/// The pod name of a candidate, if it is a master of this cloud.
fn member(cloud: &ValidatedCloud, candidate: &Candidate) -> Option<String> {
    let (name, _) = candidate.host.split_once('.')?;
    let ordinal = ordinal(name)?;
    (cloud.id.member_host(COMPONENT, ordinal) == candidate.host).then(|| name.to_owned())
}

/// Whether a process of this pod can be the candidate. If the addresses are known, they decide, and clocks do not matter.
fn can_be(pod: &Pod, candidate: &Candidate) -> bool {
    !is_force_deleted(pod) && listens_there(pod, candidate).unwrap_or_else(|| has_started(pod))
}

/// The time, in milliseconds since 1970, before which a candidacy belongs to no running process, if the candidate cannot be `own`, the
/// present pod of that name: when that pod was deleted by force, or else when it was created.
fn made_until(own: Option<&Pod>) -> i64 {
    let since = own.and_then(|own| match &own.metadata.deletion_timestamp {
        Some(deleted) if is_force_deleted(own) => Some(deleted.clone()),
        _ => own.creation_timestamp(),
    });
    since.map_or(i64::MAX, |since| since.0.as_millisecond() - CLOCK_DIFFERENCE_MS)
}

/// Whether the pod is being deleted without waiting for its processes: they have ended, or the deletion was forced.
fn is_force_deleted(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_some() && pod.metadata.deletion_grace_period_seconds == Some(0)
}

/// Whether the candidate's address is the pod's, as far as both are known.
fn listens_there(pod: &Pod, candidate: &Candidate) -> Option<bool> {
    let own: IpAddr = pod.status.as_ref()?.pod_ip.as_ref()?.parse().ok()?;
    let its: SocketAddr = candidate.address.parse().ok()?;
    Some(own == its.ip())
}

/// Whether Kubernetes has missed the pod's node for long. If its kubelet calls the node unready, or nothing is known, it is not lost.
fn is_node_lost(pod: &Pod, world: &World) -> bool {
    let missed = world
        .unready_node_of(pod)
        .filter(|ready| ready.status == "Unknown");
    let since = missed.and_then(|missed| missed.last_transition_time.as_ref());
    since.is_some_and(|since| world.now.duration_since(since.0) >= LOST)
}

/// Whether the other members are a quorum: without one, the next leader would hang (docs/developers/originals.md). The guards know that earlier than
/// the pods' readiness shows it. But if the leader `may_run`, Kubernetes must see the others: the guards also answer when only the API server
/// is cut off from all nodes.
fn others_suffice(cloud: &ValidatedCloud, world: &World, pod: &str, may_run: bool) -> Result<bool, Question> {
    let live = world.objects.stateful_set(COMPONENT).and_then(size_of);
    let needed = quorum(live.unwrap_or_else(|| cloud.size(COMPONENT)).sized_for);
    let others = || {
        let pods = world.objects.pods_of(COMPONENT);
        pods.filter(|p| p.name_any() != pod)
    };
    if number_of(others().filter(|p| is_ready(p))) >= needed {
        return Ok(true);
    }
    let guards: Vec<_> = others().filter_map(|pod| address(pod, GUARD_PORT)).collect();
    if may_run || !cloud.spec.masters.guard || guards.is_empty() {
        return Ok(false);
    }
    let votes = world.answers.votes.get(&guards).copied();
    let votes = votes.ok_or(Question::Votes(guards))?;
    Ok(i32::try_from(votes).is_ok_and(|votes| votes >= needed))
}

#[cfg(test)]
mod tests {
    use mesoscloud_common::election::elected::Known;
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::{live, valid_cloud};

    /// One that was created in the tenth second, and deleted in the twentieth if it is.
    fn pod(started: bool, ip: Option<&str>, grace: Option<i64>) -> Pod {
        let state = if started { "running" } else { "waiting" };
        let mut pod = json!({
            "metadata": {
                "name": "c-master-0", "labels": {"app.kubernetes.io/component": "master"},
                "creationTimestamp": "1970-01-01T00:00:10Z",
            },
            "status": {"podIP": ip, "containerStatuses": [{
                "name": "master", "image": "", "imageID": "", "ready": false, "restartCount": 0, "state": {state: {}},
            }]},
        });
        if let Some(grace) = grace {
            pod["metadata"]["deletionTimestamp"] = Value::from("1970-01-01T00:00:20Z");
            pod["metadata"]["deletionGracePeriodSeconds"] = Value::from(grace);
        }
        serde_json::from_value(pod).unwrap()
    }

    #[test]
    fn only_a_process_that_cannot_run_is_orphaned() {
        let (its, other) = (Some("10.0.0.7"), Some("10.0.0.8"));
        let master = Candidate {
            node: "json.info_0000000003".to_owned(),
            host: "c-master-0.n.svc".to_owned(),
            address: "10.0.0.7:5050".to_owned(),
            ..Candidate::default()
        };
        // Whether the present pod of the candidate's name has started, its address, and the grace period of its deletion; and the time
        // before which the candidacy is orphaned.
        let table = [
            (true, None, None, None),
            (true, its, None, None),
            (true, its, Some(30), None),
            // Its kubelet has not reported yet that it has started.
            (false, its, None, None),
            (false, None, None, Some(8_500)),
            (true, other, None, Some(8_500)),
            (true, its, Some(0), Some(18_500)),
        ];
        for (started, ip, grace, expected) in table {
            let pod = pod(started, ip, grace);
            let until = (!can_be(&pod, &master)).then(|| made_until(Some(&pod)));
            assert_eq!(until, expected, "{pod:#?}");
        }
        assert_eq!(made_until(None), i64::MAX);
    }

    /// Three masters, of which the first leads, or a process at this address that had its name; and so many others serve.
    fn led_by(address: &str, others: i32) -> World {
        let pod = |n: i32| {
            let serves = if (1..=others).contains(&n) {
                "True"
            } else {
                "False"
            };
            live(json!({
                "metadata": {"name": format!("blue-master-{n}"), "labels": {"app.kubernetes.io/component": "master"}},
                "spec": {"nodeName": format!("n{n}"), "containers": []},
                "status": {"podIP": format!("10.0.0.{n}"), "conditions": [{"type": "Ready", "status": serves}]},
            }))
        };
        let mut world = World::of_new_cloud();
        world.objects.pods = (0..3).map(pod).collect();
        world.elected.mesos = Known::Known(Some(Candidate {
            node: "json.info_0000000003".to_owned(),
            host: "blue-master-0.estate.svc.cluster.local".to_owned(),
            address: address.to_owned(),
            ..Candidate::default()
        }));
        world
    }

    /// Without a guard, the next leader would wait for the vote of the dead replica if that stayed announced.
    #[test]
    fn what_a_replaced_leader_has_left_goes_though_its_candidacy_may_have_to_stay() {
        let cloud = valid_cloud(json!({"masters": {"guard": false}}));
        for (address, others, expected) in [
            ("10.0.0.9:5050", 2, Some(true)),
            ("10.0.0.9:5050", 1, Some(false)),
            // It runs.
            ("10.0.0.0:5050", 2, None),
        ] {
            let withdrawal = orphaned(&cloud, &led_by(address, others)).unwrap();
            let can_be_succeeded = withdrawal.map(|withdrawal| withdrawal.can_be_succeeded);
            assert_eq!(can_be_succeeded, expected, "{address} {others}");
        }
    }

    #[test]
    fn the_announcement_is_left_to_the_guard_if_the_others_are_a_quorum() {
        let replaced = "10.0.0.9:5050";
        // Whether masters have guards, how many others serve, and the announcement that the operator deletes.
        for (guard, others, expected) in [
            (true, 2, None),
            (true, 1, Some(replaced)),
            (false, 2, Some(replaced)),
            (false, 1, Some(replaced)),
        ] {
            let cloud = valid_cloud(json!({"masters": {"guard": guard}}));
            let mut world = led_by(replaced, others);
            if let Err(Question::Votes(guards)) = orphaned(&cloud, &world) {
                world.answers.votes.insert(guards, 1);
            }
            let withdrawal = orphaned(&cloud, &world).unwrap().unwrap();
            assert_eq!(
                withdrawal.replica_address.as_deref(),
                expected,
                "{guard} {others}"
            );
        }
    }

    /// ZooKeeper up to 3.4.10 keeps the session of a lost master until its clock has caught up.
    #[test]
    fn a_leader_whose_node_is_lost_is_succeeded() {
        let cloud = valid_cloud(json!({}));
        // The node's condition `Ready`, for how many seconds, how many others serve, and whether the candidacy is withdrawn.
        let table = [
            ("Unknown", 60, 2, true),
            ("Unknown", 59, 2, false),
            // Its kubelet lives.
            ("False", 600, 2, false),
            ("True", 600, 2, false),
            // The API server may be cut off.
            ("Unknown", 600, 1, false),
            ("Unknown", 600, 0, false),
        ];
        for (ready, seconds, others, expected) in table {
            let mut world = led_by("10.0.0.0:5050", others);
            world.now += SignedDuration::from_secs(seconds);
            let since = "1970-01-01T00:00:00Z";
            let condition = json!({"type": "Ready", "status": ready, "lastTransitionTime": since});
            let node = json!({"metadata": {"name": "n0"}, "status": {"conditions": [condition]}});
            world.nodes = vec![live(node)];
            let withdrawal = orphaned(&cloud, &world).unwrap();
            assert_eq!(withdrawal.is_some(), expected, "{ready} {seconds} {others}");
            // Its guard is lost too, so the announcement is not left to it.
            assert!(withdrawal.is_none_or(|withdrawal| withdrawal.replica_address.is_some()));
        }
    }
}
