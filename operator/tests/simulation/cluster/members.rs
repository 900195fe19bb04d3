//! The members' pods: they start, serve, fall silent, elect leaders and end.

use std::sync::Arc;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::quorum::quorum;
use serde_json::{Value, json};

use super::nodes::node_name;
use super::{BROKEN_IMAGES, Cluster, MEMBER_COMPONENTS, MIRROR, MemberId, NEVER_STARTS};
use crate::election::{self, Voter};

/// How long a program ran that ends after it had served.
const HAS_SERVED: SignedDuration = SignedDuration::from_secs(30);
/// Time until a container that did not start does.
const START_FAILURE: SignedDuration = SignedDuration::from_secs(15);

/// A member's pod.
#[derive(Clone, Debug)]
pub struct Member {
    pub component: Component,
    pub ordinal: i32,
    pub uid: String,
    /// Name of the StatefulSet's revision that the pod was made from.
    pub revision: String,
    pub template: Value,
    /// Number of members that this one is configured for.
    pub sized_for: i32,
    pub started: bool,
    pub ready: bool,
    pub terminating: bool,
    pub readiness_changed_at: Timestamp,
    /// Whether it served when its node was cut off, which is what the API server has of it until the node is back.
    pub served_when_cut_off: Option<bool>,
    /// Whether its program has ended, and the kubelet waits before it starts it again.
    pub is_restart_delayed: bool,
    /// Whether it was started with a disk that lacks recent writes.
    pub has_outdated_disk: bool,
    /// The pod as the watches deliver it; `None` if it has changed since it was built.
    pub shown_pod: Option<Arc<Pod>>,
}

impl Member {
    pub fn terminate(&mut self) {
        if !self.terminating {
            (self.terminating, self.shown_pod) = (true, None);
        }
    }

    fn id(&self) -> MemberId {
        (self.component, self.ordinal)
    }

    /// The image of its program, wherever that was pulled from.
    fn image(&self) -> &str {
        let image = self.template["spec"]["containers"][0]["image"].as_str();
        image.unwrap().trim_start_matches(MIRROR)
    }

    /// Whether its program serves when the others let it.
    fn works(&self) -> bool {
        !BROKEN_IMAGES.contains(&self.image())
    }
}

impl Cluster {
    /// The time on the node with the members of this ordinal.
    pub fn clock(&self, node: i32) -> Timestamp {
        let ahead = self.clocks.get(&node).copied().unwrap_or_default();
        self.now + SignedDuration::from_secs(ahead)
    }

    /// Sets the clock of a node, which is then ahead by this many seconds.
    pub fn set_clock(&mut self, node: i32, ahead: i64) {
        self.clocks.insert(node, ahead);
    }

    pub fn member(&self, component: Component, ordinal: i32) -> Option<&Member> {
        self.members.iter().find(|m| m.id() == (component, ordinal))
    }

    /// Moves one pod on by a step: it starts, begins to serve, or is gone.
    pub fn advance_pod(&mut self, which: usize) {
        if self.members.is_empty() || self.is_cut_off {
            return;
        }
        let at = which % self.members.len();
        let member = self.members[at].clone();
        if member.terminating {
            self.members.remove(at);
            self.leave_disk(member.id());
        } else if member.started || self.has_place(&member) {
            // A ZooKeeper member serves when a quorum of its ensemble runs. Every other member serves by itself.
            let runs =
                |m: &&Member| m.component == member.component && m.started && !m.terminating && m.works();
            let running = i32::try_from(self.members.iter().filter(runs).count()).unwrap();
            let (now, member) = (self.clock(member.ordinal), &mut self.members[at]);
            member.shown_pod = None;
            member.is_restart_delayed = false;
            if !member.started {
                member.started = member.image() != NEVER_STARTS;
            } else if !member.ready
                && member.works()
                && (member.component != Component::ZooKeeper || running >= quorum(member.sized_for))
            {
                (member.ready, member.readiness_changed_at) = (true, now);
            }
        }
        self.show_members();
    }

    /// Makes this member stop answering, and every other member answer. With `None` all members answer.
    pub fn silence(&mut self, which: Option<usize>) {
        let count = self.members.len().max(1);
        let silent = which.and_then(|which| self.members.get(which % count));
        let silent = silent.map(Member::id);
        for member in &mut self.members {
            let id = Some(member.id());
            // Of a node that is cut off nobody hears it.
            if !self.is_cut_off && (self.silent == id) != (silent == id) {
                let ahead = self.clocks.get(&member.ordinal).copied().unwrap_or_default();
                member.readiness_changed_at = self.now + SignedDuration::from_secs(ahead);
                member.shown_pod = None;
            }
        }
        self.silent = silent;
    }

    /// Makes a container of this member end, and fail to start again until the kubelet has tried once more. Each member has that
    /// once: what happens again and again needs a person.
    pub fn fail_start(&mut self, which: usize) {
        let count = self.members.len().max(1);
        let Some(member) = self.members.get_mut(which % count) else {
            return;
        };
        if member.started && !self.is_cut_off && !self.start_failures.contains_key(&member.id()) {
            self.start_failures.insert(member.id(), self.now + START_FAILURE);
            (member.readiness_changed_at, member.shown_pod) = (self.now, None);
        }
    }

    fn fails_to_start(&self, member: &Member) -> bool {
        let until = self.start_failures.get(&member.id());
        until.is_some_and(|until| self.now < *until)
    }

    /// Cuts the nodes off from the API server, or connects them again. Their members go on, but all of them are shown as not ready.
    pub fn cut_off(&mut self, is_cut_off: bool) {
        if self.is_cut_off != is_cut_off {
            self.is_cut_off = is_cut_off;
            for at in 0..self.members.len() {
                let serves = self.serves(&self.members[at]);
                let member = &mut self.members[at];
                if serves {
                    member.readiness_changed_at = self.now;
                }
                member.served_when_cut_off = is_cut_off.then_some(serves);
                member.shown_pod = None;
            }
        }
    }

    pub fn serves(&self, member: &Member) -> bool {
        let answers = self.silent != Some(member.id()) && !self.fails_to_start(member);
        member.ready && !member.terminating && answers
    }

    /// How many members of a component are to serve. Others are about to be removed, and no longer known to them.
    pub fn needed_members(&self, component: Component) -> i32 {
        let replicas = self.replicas(component).unwrap_or_default();
        let sized_for = self
            .size(component)
            .and_then(|[_, size]| size.as_str()?.parse().ok());
        sized_for.map_or(replicas, |size| replicas.min(size))
    }

    fn voters(&self, component: Component) -> Vec<Voter> {
        let members = self.members.iter().filter(|m| m.component == component);
        let serving = members.filter(|m| self.serves(m));
        let voter = |member: &Member| Voter {
            ordinal: member.ordinal,
            sized_for: member.sized_for,
        };
        serving.map(voter).collect()
    }

    /// Elects a leader for each component whose leader no longer serves.
    pub fn elect(&mut self) {
        for component in MEMBER_COMPONENTS {
            let voters = self.voters(component);
            let leader = self.leaders.get(&component).copied();
            let hangs =
                self.silent_leads && leader.is_some() && self.silent == leader.map(|n| (component, n));
            if hangs || voters.iter().any(|voter| Some(voter.ordinal) == leader) {
                continue;
            }
            match election::elect(component, &voters, self.highest_wins) {
                Some(elected) => self.leaders.insert(component, elected),
                None => self.leaders.remove(&component),
            };
        }
    }

    /// Whether the members that serve and are to stay are a quorum.
    pub fn has_quorum(&self, component: Component) -> bool {
        let leader = self.leaders.get(&component).copied();
        let replicas = self.replicas(component);
        let mut voters = self.voters(component);
        voters.retain(|voter| replicas.is_none_or(|replicas| voter.ordinal < replicas));
        election::has_quorum(&voters, leader)
    }

    /// Lets the watches deliver the pods and claims as they are now.
    pub fn show_members(&mut self) {
        for at in 0..self.members.len() {
            let may_have_started =
                !self.is_cut_off && self.start_failures.contains_key(&self.members[at].id());
            if may_have_started || self.members[at].shown_pod.is_none() {
                self.members[at].shown_pod = Some(Arc::new(self.pod(&self.members[at])));
            }
        }
        self.objects.pods = self.members.iter().filter_map(|m| m.shown_pod.clone()).collect();
        self.objects.pods.extend(self.takeover.pods.iter().cloned());
        if self.shown_disks != self.disks {
            self.shown_disks = self.disks.clone();
            let disks = self.disks.iter();
            let with_claim = disks.filter(|((component, _), _)| *component != Component::Marathon);
            self.objects.claims = with_claim
                .map(|(id, disk)| Arc::new(self.claim(*id, disk)))
                .collect();
        }
    }

    fn pod(&self, member: &Member) -> Pod {
        let mut metadata = member.template["metadata"].clone();
        metadata["name"] = json!(self.id.member(member.component, member.ordinal));
        metadata["uid"] = json!(member.uid);
        metadata["labels"]["controller-revision-hash"] = json!(member.revision);
        if member.terminating {
            metadata["deletionTimestamp"] = json!(self.now);
            metadata["deletionGracePeriodSeconds"] = json!(30);
        }
        let (state, last_state) = if member.is_restart_delayed {
            let now = self.clock(member.ordinal);
            let ran = json!({"exitCode": 1, "startedAt": now - HAS_SERVED, "finishedAt": now});
            (
                json!({"waiting": {"reason": "CrashLoopBackOff"}}),
                json!({"terminated": ran}),
            )
        } else if member.started && self.fails_to_start(member) {
            (
                json!({"waiting": {"reason": "RunContainerError"}}),
                json!({"terminated": {"exitCode": 1}}),
            )
        } else {
            let state = if member.started { "running" } else { "waiting" };
            (json!({state: {}}), json!({}))
        };
        // Kubernetes calls the pods of a silent node unready, and leaves what the kubelet said last of their containers.
        let containers_ready = member.served_when_cut_off.unwrap_or_else(|| self.serves(member));
        let condition = |type_: &str, is_true: bool| {
            json!({"type": type_, "status": if is_true { "True" } else { "False" },
                "lastTransitionTime": member.readiness_changed_at})
        };
        let conditions = [
            condition("ContainersReady", containers_ready),
            condition("Ready", containers_ready && !self.is_cut_off),
        ];
        serde_json::from_value(json!({
            "metadata": metadata,
            "spec": {"containers": member.template["spec"]["containers"], "nodeName": node_name(member.ordinal)},
            "status": {
                "podIP": format!("10.244.0.{}", member.ordinal + 1),
                "conditions": conditions,
                "containerStatuses": [{"name": member.component.container(), "image": "", "imageID": "",
                    "ready": containers_ready, "restartCount": 0, "state": state, "lastState": last_state}],
            },
        }))
        .unwrap()
    }
}
