//! The input of a plan: everything that was observed of one cloud, and what matters of its cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::batch::v1::{CronJob, Job};
use k8s_openapi::api::core::v1::{
    ConfigMap, Node, NodeCondition, NodeSelector, PersistentVolumeClaim, Pod, Service, ServiceAccount,
};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DynamicObject;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::disk_usage::DiskUsage;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{component_of, disk_of};
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::election::elected::{Elected, Known};
use serde::de::DeserializeOwned;

use super::action::{Desired, Reference};
use super::compare::is_stored_as;
use super::host_ports::HostPorts;

/// One cloud and its surroundings at one moment.
#[derive(Clone, Debug, Default)]
pub struct World {
    /// That moment.
    pub now: Timestamp,
    /// The cloud's objects.
    pub objects: Objects,
    /// Who leads.
    pub elected: Elected,
    /// The ports of the nodes that the cloud's slaves have.
    pub host_ports: HostPorts,
    /// Why they do not get the ports that the spec asks for.
    pub port_conflict: Option<Finding>,
    /// The cluster's nodes, whose network slaves may use.
    pub nodes: Vec<Arc<Node>>,
    /// The slaves of another cloud with the same image, which have the same needs, if this one has none yet.
    pub slaves_elsewhere: Vec<Arc<DaemonSet>>,
    /// Which pods were in trouble in the last pass.
    pub troubled: Troubled,
    /// Answers to the questions of earlier plans in the same pass.
    pub answers: Answers,
}

/// The live objects of one cloud, as the watches last reported them.
#[derive(Clone, Debug, Default)]
pub struct Objects {
    /// Pods of every component.
    pub pods: Vec<Arc<Pod>>,
    /// The members' disks.
    pub claims: Vec<Arc<PersistentVolumeClaim>>,
    /// Accounts of the proxies' agents.
    pub service_accounts: Vec<Arc<ServiceAccount>>,
    /// What those accounts may do.
    pub roles: Vec<Arc<Role>>,
    /// Which account may do what.
    pub role_bindings: Vec<Arc<RoleBinding>>,
    /// Configuration of ZooKeeper and the proxies.
    pub config_maps: Vec<Arc<ConfigMap>>,
    /// Addresses of members and proxies.
    pub services: Vec<Arc<Service>>,
    /// ZooKeeper, masters, Marathon.
    pub stateful_sets: Vec<Arc<StatefulSet>>,
    /// The proxies.
    pub deployments: Vec<Arc<Deployment>>,
    /// The slaves.
    pub daemon_sets: Vec<Arc<DaemonSet>>,
    /// How many members may be absent when nodes are emptied.
    pub disruption_budgets: Vec<Arc<PodDisruptionBudget>>,
    /// Who may connect to whom.
    pub network_policies: Vec<Arc<NetworkPolicy>>,
    /// The scheduled backups.
    pub cron_jobs: Vec<Arc<CronJob>>,
    /// The steps of a takeover.
    pub jobs: Vec<Arc<Job>>,
    /// Objects that the API server stores otherwise than the operator has applied them, because a webhook changes them, such as the
    /// addresses of images: their UIDs, and their generations then. Applied again, they would be changed again.
    pub altered: BTreeMap<String, i64>,
}

impl Objects {
    /// The pods of one component.
    pub fn pods_of(&self, component: Component) -> impl Iterator<Item = &Pod> {
        let pods = self.pods.iter().map(AsRef::as_ref);
        pods.filter(move |pod| component_of(*pod) == Some(component))
    }

    /// The pod of this name.
    pub fn pod(&self, name: &str) -> Option<&Pod> {
        let mut pods = self.pods.iter().map(AsRef::as_ref);
        pods.find(|pod: &&Pod| pod.name_any() == name)
    }

    /// The disks of one component's members.
    pub fn claims_of(&self, component: Component) -> impl Iterator<Item = &PersistentVolumeClaim> {
        let claims = self.claims.iter().map(AsRef::as_ref);
        claims.filter(move |claim| component_of(*claim) == Some(component))
    }

    /// The disk of this member.
    pub fn disk_of(&self, member: &Pod) -> Option<&PersistentVolumeClaim> {
        let name = disk_of(&member.name_any());
        let mut claims = self.claims.iter().map(AsRef::as_ref);
        claims.find(|claim: &&PersistentVolumeClaim| claim.name_any() == name)
    }

    /// The Deployment of this name.
    pub fn deployment(&self, name: &str) -> Option<&Deployment> {
        let mut proxies = self.deployments.iter().map(AsRef::as_ref);
        proxies.find(|proxy: &&Deployment| proxy.name_any() == name)
    }

    /// The StatefulSet of one component.
    pub fn stateful_set(&self, component: Component) -> Option<&StatefulSet> {
        let mut sets = self.stateful_sets.iter().map(AsRef::as_ref);
        sets.find(|set: &&StatefulSet| component_of(*set) == Some(component))
    }

    /// Whether this object is as a webhook has altered it. After a change by somebody else, it has another generation.
    pub fn is_altered(&self, object: &impl ResourceExt) -> bool {
        let generation = object.uid().and_then(|uid| self.altered.get(&uid).copied());
        generation.is_some() && generation == object.meta().generation
    }

    /// Notes the API server's answer to an object that was applied.
    pub fn put_applied(&mut self, desired: &Desired, answer: DynamicObject) {
        if let (Some(uid), Some(generation)) = (answer.uid(), answer.metadata.generation) {
            if is_stored_as(desired, &answer) {
                self.altered.remove(&uid);
            } else {
                self.altered.insert(uid, generation);
            }
        }
        self.put(answer);
    }

    /// Replaces the object of the same name with this one from the API server. Other kinds are ignored.
    pub fn put(&mut self, object: DynamicObject) {
        let kind = object.types.as_ref().map(|types| types.kind.clone());
        match kind.unwrap_or_default().as_str() {
            "ServiceAccount" => put(&mut self.service_accounts, object),
            "Role" => put(&mut self.roles, object),
            "RoleBinding" => put(&mut self.role_bindings, object),
            "ConfigMap" => put(&mut self.config_maps, object),
            "Service" => put(&mut self.services, object),
            "StatefulSet" => put(&mut self.stateful_sets, object),
            "Deployment" => put(&mut self.deployments, object),
            "DaemonSet" => put(&mut self.daemon_sets, object),
            "PodDisruptionBudget" => put(&mut self.disruption_budgets, object),
            "CronJob" => put(&mut self.cron_jobs, object),
            "Job" => put(&mut self.jobs, object),
            "NetworkPolicy" => put(&mut self.network_policies, object),
            _ => {}
        }
    }

    /// Removes a workload that was deleted.
    pub fn remove(&mut self, gone: &Reference) {
        let stays = |name: String| name != gone.name;
        match gone.resource.kind.as_str() {
            "StatefulSet" => self.stateful_sets.retain(|live| stays(live.name_any())),
            "Deployment" => self.deployments.retain(|live| stays(live.name_any())),
            "DaemonSet" => self.daemon_sets.retain(|live| stays(live.name_any())),
            _ => {}
        }
    }
}

fn put<K: ResourceExt + DeserializeOwned>(all: &mut Vec<Arc<K>>, object: DynamicObject) {
    // The API server's answer is what the watch will deliver.
    let Ok(object) = object.try_parse::<K>() else {
        return;
    };
    let name = object.name_any();
    all.retain(|other| other.name_any() != name);
    all.push(Arc::new(object));
}

/// Something that a plan needs to know and no watch reports. A function that returns it as an error is called again with the answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// The current StatefulSets, members, disks and slaves. Each kind has its own watch, and one can lag behind another.
    Members,
    /// Whether this storage class allows volumes to grow.
    StorageClass(String),
    /// Which nodes reach the volume of this name.
    Volume(String),
    /// Why Kubernetes creates no pods for the workload with this UID.
    PodsRefused(String),
    /// How many replicas of the masters' log vote, according to the guards at these addresses.
    Votes(Vec<SocketAddr>),
    /// Whether the replica beside each of the guards at these addresses votes.
    ReplicasVote(Vec<SocketAddr>),
    /// How full the disks of the slaves with these pod names are, according to their guards at these addresses.
    DiskUsage(BTreeMap<String, SocketAddr>),
    /// Which apps wait for the leading Marathon, at this address, to start their tasks.
    WaitingApps(SocketAddr),
    /// As which user Marathon is registered with the leading master. That cannot change while both run.
    RegisteredUser {
        /// Address of the master.
        master: SocketAddr,
        /// The host name that Marathon announces.
        marathon: String,
        /// UIDs of the master's pod and of Marathon's.
        pods: [String; 2],
    },
    /// Which framework of Mesos the leading Marathon is, and whether the former one still has tasks.
    Framework {
        /// Address of the leading Marathon.
        marathon: SocketAddr,
        /// Address of the leading master.
        master: Option<SocketAddr>,
        /// The id in the cloud's status.
        former: Option<String>,
    },
    /// Whether it is this cloud's turn to be updated automatically.
    TurnToUpdate,
    /// Which versions run, according to these leaders.
    Versions {
        /// Address of the leading master, which knows the slaves.
        master: Option<SocketAddr>,
        /// Address of the leading Marathon.
        marathon: Option<SocketAddr>,
    },
}

/// Whose turn it is, from the point of view of one cloud.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Turn {
    /// It has its turn, and is being updated.
    Own,
    /// It gets its turn now. The update begins after the status has said so.
    Next,
    /// It has to wait, for this reason.
    Later(String),
}

/// An app with tasks that are not started yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WaitingApp {
    /// Its id, such as `/hello`.
    pub id: String,
    /// The user in its definition.
    pub user: Option<String>,
    /// Whether Marathon delays the next start, because the last one failed.
    pub is_delayed: bool,
    /// When its last task failed.
    pub failed_at: Option<Timestamp>,
    /// Message of that failure.
    pub message: String,
    /// Host of that task.
    pub host: Option<String>,
}

/// Marathon's framework.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Framework {
    /// `None` while Marathon has not registered.
    pub id: Option<String>,
    /// Whether the framework in the status has tasks. It is only asked if that is another one.
    pub former_has_tasks: Known<bool>,
}

/// Answers to [`Question`]s. If a program did not answer, that is noted too.
#[derive(Clone, Debug, Default)]
pub struct Answers {
    /// Whether [`Question::Members`] was answered. The answers are among the cloud's objects.
    pub are_members_current: bool,
    /// To [`Question::StorageClass`]: whether its volumes can grow; `None` if there is no such class.
    pub storage_classes: BTreeMap<String, Option<bool>>,
    /// To [`Question::Volume`]; `None` when all do.
    pub volumes: BTreeMap<String, Option<NodeSelector>>,
    /// To [`Question::PodsRefused`]; `None` when nothing was refused.
    pub pods_refused: BTreeMap<String, Option<String>>,
    /// To [`Question::Votes`]; 0 if a newly elected master could not read its registry.
    pub votes: BTreeMap<Vec<SocketAddr>, usize>,
    /// To [`Question::ReplicasVote`]; `None` for a replica that does not answer.
    pub replicas_vote: Option<Vec<Option<bool>>>,
    /// To [`Question::DiskUsage`], by the name of the pod. Guards that do not respond are left out.
    pub disk_usage: Option<BTreeMap<String, DiskUsage>>,
    /// To [`Question::WaitingApps`]; unknown while Marathon has never answered.
    pub waiting_apps: Option<Known<Vec<WaitingApp>>>,
    /// To [`Question::Framework`].
    pub framework: Option<Known<Framework>>,
    /// To [`Question::TurnToUpdate`].
    pub turn: Option<Turn>,
    /// To [`Question::RegisteredUser`]: the user; `None` while Marathon is not registered.
    pub registered_user: Option<Option<String>>,
    /// To [`Question::Versions`]: those of the oldest slave, and of the leading Marathon and so of its data in ZooKeeper. Programs that do
    /// not answer are left out.
    pub versions: Option<BTreeMap<Component, Version>>,
    /// Nodes of the candidacies whose withdrawal was tried.
    pub withdrawn: BTreeSet<String>,
    /// Failures of the pass's changes; `None` before they were tried.
    pub changed: Option<Vec<Finding>>,
}

/// Since when pods have been in trouble, by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Troubled {
    /// The generation of the spec at that time. A newer spec may have resolved the troubles.
    pub generation: Option<i64>,
    /// Since when.
    pub since: BTreeMap<String, Timestamp>,
}

impl World {
    /// That of a new cloud, which has no objects, no members and no elections.
    pub fn of_new_cloud() -> Self {
        let answers = Answers {
            are_members_current: true,
            ..Answers::default()
        };
        Self {
            answers,
            ..Self::default()
        }
    }

    /// The node that this pod is on.
    pub fn node_of(&self, pod: &Pod) -> Option<&Node> {
        let name = pod.spec.as_ref()?.node_name.as_ref();
        let mut nodes = self.nodes.iter().map(AsRef::as_ref);
        nodes.find(|node: &&Node| node.metadata.name.as_ref() == name)
    }

    /// The condition `Ready` of that node, if it is not ready. Then the state of the pod is unknown.
    pub fn unready_node_of(&self, pod: &Pod) -> Option<&NodeCondition> {
        let mut conditions = self.node_of(pod)?.status.as_ref()?.conditions.iter().flatten();
        conditions.find(|condition| condition.type_ == "Ready" && condition.status != "True")
    }

    /// Notes that the cloud's objects were changed, except for these failures. After the first half without failures, the second follows.
    pub fn note_change(&mut self, failures: Vec<Finding>, is_first_half: bool) {
        self.answers.changed = (!is_first_half || !failures.is_empty()).then_some(failures);
        self.answers.are_members_current = false;
    }

    /// Replaces what the watches reported with the current StatefulSets, members, disks and slaves.
    pub fn note_members(
        &mut self,
        sets: Vec<StatefulSet>,
        members: Vec<Pod>,
        disks: Vec<PersistentVolumeClaim>,
        slaves: Vec<DaemonSet>,
    ) {
        let objects = &mut self.objects;
        objects.stateful_sets = sets.into_iter().map(Arc::new).collect();
        objects.claims = disks.into_iter().map(Arc::new).collect();
        objects.daemon_sets = slaves.into_iter().map(Arc::new).collect();
        let is_member = |pod: &Arc<Pod>| component_of(pod.as_ref()).is_some_and(Component::has_members);
        objects.pods.retain(|pod| !is_member(pod));
        objects.pods.extend(members.into_iter().map(Arc::new));
        self.answers.are_members_current = true;
    }

    /// Makes sure that the current StatefulSets, members, disks and slaves are known before anything is changed or deleted.
    pub fn require_current_members(&self) -> Result<(), Question> {
        self.answers
            .are_members_current
            .then_some(())
            .ok_or(Question::Members)
    }
}
