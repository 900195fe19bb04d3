//! A small Kubernetes in memory: the objects that its API server stores, and the controllers that act on them.

pub mod copies;
pub mod deletion;
mod disks;
pub mod jobs;
mod members;
mod nodes;

use std::collections::BTreeMap;

use k8s_openapi::jiff::Timestamp;
use kube::api::DynamicObject;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::cloud::names::{
    CloudId, LEFT_OVER_ANNOTATION, MEMBERS_ANNOTATION, SIZED_FOR_ANNOTATION,
};
use mesoscloud_operator::state::action::{Action, Desired};
use mesoscloud_operator::state::world::Objects;
use serde_json::{Value, json};

use disks::Disk;
use members::Member;

/// Begins the names of images in a mirror.
pub const MIRROR: &str = "mirror.example/";
/// An image whose program never starts.
pub const NEVER_STARTS: &str = "never-starts";
/// An image whose program runs, but never serves.
const NEVER_SERVES: &str = "never-serves";
/// Images that somebody has to correct.
pub const BROKEN_IMAGES: [&str; 2] = [NEVER_STARTS, NEVER_SERVES];
/// The components whose pods are simulated one by one, because each pod is a member with a role of its own.
pub const MEMBER_COMPONENTS: [Component; 3] = [Component::ZooKeeper, Component::Master, Component::Marathon];

/// Component and ordinal, which identify a member and its disk.
type MemberId = (Component, i32);

/// The state of the whole cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    id: CloudId,
    pub now: Timestamp,
    /// Everything but pods and claims, by kind and name.
    stored: BTreeMap<(String, String), Value>,
    /// All objects as the watches deliver them.
    pub objects: Objects,
    pub members: Vec<Member>,
    disks: BTreeMap<MemberId, Disk>,
    /// The disks from which the claims in `objects` were built.
    shown_disks: BTreeMap<MemberId, Disk>,
    /// The member that does not answer.
    silent: Option<MemberId>,
    /// Whether that member goes on leading, if it does.
    pub silent_leads: bool,
    /// By how many seconds the clocks of nodes are ahead, by the ordinal of the members there.
    clocks: BTreeMap<i32, i64>,
    /// Whether a webhook makes workloads take their images from a mirror.
    pub mirrors_images: bool,
    /// Whether somebody has copied the cloud's objects, with their labels.
    pub are_objects_copied: bool,
    /// Members of which a container did not start once, and until when.
    start_failures: BTreeMap<MemberId, Timestamp>,
    /// Whether the API server hears nothing of the nodes.
    is_cut_off: bool,
    /// The node that takes no pods, by the ordinal of the members on it.
    pub cordoned_node: Option<i32>,
    /// Whether pods of others wait for room on the nodes, and take any place that somebody leaves.
    pub are_nodes_full: bool,
    /// Ordinal of each component's leader.
    pub leaders: BTreeMap<Component, i32>,
    /// Whether the highest ordinal wins an election, or the lowest. The highest is harder for a set that shrinks.
    pub highest_wins: bool,
    /// The kind of object of which the API server refuses every change.
    pub refused_kind: Option<&'static str>,
    pub takeover: jobs::Takeover,
    /// Number of writes that the API server has accepted.
    pub writes: usize,
    /// Number of UIDs that were given out.
    uids: u64,
}

impl Cluster {
    pub fn new(id: CloudId) -> Self {
        Self {
            id,
            now: Timestamp::from_second(1_000_000).unwrap(),
            stored: BTreeMap::new(),
            objects: Objects::default(),
            members: Vec::new(),
            disks: BTreeMap::new(),
            shown_disks: BTreeMap::new(),
            silent: None,
            silent_leads: false,
            clocks: BTreeMap::new(),
            mirrors_images: false,
            are_objects_copied: false,
            start_failures: BTreeMap::new(),
            is_cut_off: false,
            cordoned_node: None,
            are_nodes_full: false,
            leaders: BTreeMap::new(),
            highest_wins: false,
            refused_kind: None,
            takeover: jobs::Takeover::default(),
            writes: 0,
            uids: 0,
        }
    }

    /// Every fault of the cluster ends.
    pub fn end_faults(&mut self) {
        self.silence(None);
        self.silent_leads = false;
        self.clocks.clear();
        self.cut_off(false);
        self.cordoned_node = None;
        self.are_nodes_full = false;
        self.refused_kind = None;
    }

    fn new_uid(&mut self) -> String {
        self.uids += 1;
        format!("uid-{}", self.uids)
    }

    /// Carries out one of the operator's actions. Returns the object if it was applied, and an error if the API server
    /// refuses the action.
    pub fn execute(&mut self, action: &Action) -> Result<Option<DynamicObject>, ()> {
        let kind = match action {
            Action::Apply(desired) => desired.resource.kind.as_str(),
            Action::Delete(object)
            | Action::Replace(object)
            | Action::Evict(object)
            | Action::DeleteDisk(object) => &object.resource.kind,
            _ => "",
        };
        if self.refused_kind == Some(kind) || self.exceeds_disruption_budget(action) {
            return Err(());
        }
        self.writes += 1;
        match action {
            Action::Apply(desired) if desired.resource.kind == "PersistentVolumeClaim" => {
                self.own_disk(desired);
            }
            Action::Apply(desired) => return Ok(Some(self.apply(desired))),
            Action::Delete(object) => {
                let key = (object.resource.kind.clone(), object.name.clone());
                // None that has taken its name.
                let is_meant = |live: &Value| live["metadata"]["uid"].as_str() == object.uid.as_deref();
                if self.stored.get(&key).is_some_and(is_meant) {
                    self.stored.remove(&key);
                    self.show_stored();
                }
            }
            Action::Replace(object) | Action::Evict(object) => {
                let replaced = self
                    .members
                    .iter_mut()
                    .filter(|m| Some(&m.uid) == object.uid.as_ref());
                replaced.for_each(Member::terminate);
            }
            Action::DeleteDisk(object) => {
                if let Some(id) = self.disk_of_claim(object.uid.as_deref()) {
                    self.delete_disk(id);
                }
            }
            Action::Annotate(object, LEFT_OVER_ANNOTATION, mark) => {
                let id = self.disk_of_claim(object.uid.as_deref());
                if let Some(disk) = id.and_then(|id| self.disks.get_mut(&id)) {
                    disk.is_marked_left_over = mark.is_some();
                }
            }
            Action::Annotate(..) | Action::GrowDisk(..) => {}
        }
        self.show_members();
        Ok(None)
    }

    /// The disruption budgets allow an eviction only while every other member of the set serves.
    fn exceeds_disruption_budget(&self, action: &Action) -> bool {
        let Action::Evict(pod) = action else { return false };
        let of_set = self.members.iter().filter(|m| Some(m.component) == pod.component);
        let mut others = of_set.filter(|m| Some(&m.uid) != pod.uid.as_ref());
        others.any(|other| !self.serves(other))
    }

    /// The number of members that a component's StatefulSet is to have; `None` while there is none.
    fn replicas(&self, component: Component) -> Option<i32> {
        let set = self
            .stored
            .get(&("StatefulSet".to_owned(), self.id.object(component)))?;
        i32::try_from(set["spec"]["replicas"].as_i64()?).ok()
    }

    /// The object of this kind and name, as the API server stores it.
    pub fn stored(&self, kind: &str, name: &str) -> Option<&Value> {
        self.stored.get(&(kind.to_owned(), name.to_owned()))
    }

    /// The annotations with the size of a component's StatefulSet, and with that for which its members are configured.
    fn size(&self, component: Component) -> Option<[Value; 2]> {
        let set = self
            .stored
            .get(&("StatefulSet".to_owned(), self.id.object(component)))?;
        let annotations = &set["metadata"]["annotations"];
        Some([MEMBERS_ANNOTATION, SIZED_FOR_ANNOTATION].map(|name| annotations[name].clone()))
    }

    /// Server-side apply. The operator is the only one who writes here, so conflicts between field managers are left out.
    fn apply(&mut self, desired: &Desired) -> DynamicObject {
        let key = (desired.resource.kind.clone(), desired.name.clone());
        let mut object = desired.content.clone();
        if self.mirrors_images && object["spec"]["template"].is_object() {
            let containers = object["spec"]["template"]["spec"]["containers"]
                .as_array_mut()
                .unwrap();
            for container in containers {
                let image = container["image"].as_str().unwrap().trim_start_matches(MIRROR);
                container["image"] = json!(format!("{MIRROR}{image}"));
            }
        }
        let uid = self.new_uid();
        if let Some(live) = self.stored.get(&key) {
            object["status"] = live["status"].clone();
            let address = &live["spec"]["clusterIP"];
            if address.is_string() {
                object["spec"]["clusterIP"] = address.clone();
            }
            let generation = live["metadata"]["generation"].as_i64().unwrap();
            let is_changed = object["spec"] != live["spec"];
            for field in ["uid", "creationTimestamp"] {
                object["metadata"][field] = live["metadata"][field].clone();
            }
            object["metadata"]["generation"] = json!(generation + i64::from(is_changed));
        } else {
            object["metadata"]["uid"] = json!(uid);
            object["metadata"]["creationTimestamp"] = json!(self.now);
            object["metadata"]["generation"] = json!(1);
            if key.0 == "Service" {
                let address = desired
                    .address
                    .clone()
                    .unwrap_or(format!("10.96.0.{}", self.uids));
                object["spec"]["clusterIP"] = json!(address);
            }
        }
        let object = serde_json::to_value(serde_json::from_value::<DynamicObject>(object).unwrap()).unwrap();
        let is_new_set = key.0 == "StatefulSet" && !self.stored.contains_key(&key);
        self.store(key, object.clone());
        if is_new_set {
            self.assert_disks_are_taken_up(&desired.name);
        }
        serde_json::from_value(object).unwrap()
    }

    /// Changes every pod template to one that an earlier release of the operator would have made from the same spec.
    pub fn use_templates_of_earlier_release(&mut self) {
        for (key, mut object) in self.stored.clone() {
            if object["spec"]["template"].is_object() {
                object["metadata"]["annotations"]["mesoscloud.io/template-hash"] = json!("former");
                object["spec"]["template"]["metadata"]["annotations"]["release"] = json!("former");
                let generation = object["metadata"]["generation"].as_i64().unwrap();
                object["metadata"]["generation"] = json!(generation + 1);
                self.store(key, object);
            }
        }
    }

    /// Takes away what the workloads say of who made their pods: the first releases did not write it everywhere.
    pub fn forget_who_made_pods(&mut self) {
        let says_who = |name: &str| {
            let notes = ["template-hash", "sidecar-image", "cause-hash"];
            notes.iter().any(|note| name.ends_with(note))
        };
        for (key, mut object) in self.stored.clone() {
            if object["spec"]["template"].is_object() {
                let annotations = object["metadata"]["annotations"].as_object_mut().unwrap();
                annotations.retain(|name, _| !says_who(name));
                self.store(key, object);
            }
        }
    }

    fn store(&mut self, key: (String, String), object: Value) {
        self.objects.put(serde_json::from_value(object.clone()).unwrap());
        self.stored.insert(key, object);
    }

    /// Builds what the watches deliver anew from the stored objects, after one was deleted.
    fn show_stored(&mut self) {
        let (pods, claims) = (self.objects.pods.clone(), self.objects.claims.clone());
        self.objects = Objects {
            pods,
            claims,
            ..Objects::default()
        };
        for object in self.stored.values() {
            self.objects.put(serde_json::from_value(object.clone()).unwrap());
        }
    }

    /// Lets Kubernetes' controllers look at every workload once: they create and end pods, and update the status.
    pub fn reconcile_workloads(&mut self) {
        let is_workload =
            |key: &&(String, String)| ["StatefulSet", "Deployment", "DaemonSet"].contains(&key.0.as_str());
        let keys: Vec<_> = self.stored.keys().filter(is_workload).cloned().collect();
        for key in keys {
            let mut object = self.stored[&key].clone();
            let generation = object["metadata"]["generation"].clone();
            let replicas = object["spec"]["replicas"].clone();
            let before = object["status"].clone();
            object["status"] = match key.0.as_str() {
                "StatefulSet" => {
                    let revision = content_hash(&object["spec"]["template"]);
                    self.reconcile_members(&key.1, &object, &revision);
                    let updated = self.members.iter().filter(|m| m.revision == revision).count();
                    json!({"replicas": replicas, "observedGeneration": generation, "updateRevision": revision,
                        "updatedReplicas": updated})
                }
                "Deployment" => json!({"observedGeneration": generation, "replicas": replicas,
                    "updatedReplicas": replicas, "readyReplicas": replicas}),
                "DaemonSet" => json!({"observedGeneration": generation, "desiredNumberScheduled": 1,
                    "currentNumberScheduled": 1, "numberMisscheduled": 0, "numberReady": 1,
                    "updatedNumberScheduled": 1}),
                _ => unreachable!(),
            };
            if object["status"] != before {
                self.store(key, object);
            }
        }
        self.run_jobs();
        self.show_members();
    }

    /// Creates the pods that a StatefulSet lacks, and terminates those that are too many.
    fn reconcile_members(&mut self, set: &str, object: &Value, revision: &str) {
        let component = MEMBER_COMPONENTS
            .into_iter()
            .find(|c| self.id.object(*c) == set)
            .unwrap();
        let template = &object["spec"]["template"];
        let replicas = i32::try_from(object["spec"]["replicas"].as_i64().unwrap()).unwrap();
        let sized_for = template["metadata"]["annotations"][SIZED_FOR_ANNOTATION].as_str();
        for ordinal in 0..replicas {
            if self.member(component, ordinal).is_some() {
                continue;
            }
            let uid = self.new_uid();
            let disk = self
                .disks
                .entry((component, ordinal))
                .or_insert_with(|| Disk::new(uid));
            let has_outdated_disk = component != Component::Marathon && disk.is_outdated;
            let member = Member {
                component,
                ordinal,
                revision: revision.to_owned(),
                template: template.clone(),
                sized_for: sized_for.map_or(replicas, |number| number.parse().unwrap()),
                started: false,
                ready: false,
                terminating: false,
                readiness_changed_at: self.now,
                served_when_cut_off: None,
                is_restart_delayed: false,
                has_outdated_disk,
                uid: self.new_uid(),
                shown_pod: None,
            };
            self.members.push(member);
        }
        let members = self.members.iter_mut().filter(|m| m.component == component);
        members
            .filter(|m| m.ordinal >= replicas)
            .for_each(Member::terminate);
    }
}
