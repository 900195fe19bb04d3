//! What the operator does to a cluster, as data, which can be logged and compared in tests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use k8s_openapi::api::core::v1::Pod;
use kube::api::ApiResource;
use kube::{Resource, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::component_of;
use serde::Deserialize as _;
use serde_json::Value;

use super::member::is_ready;

/// A single action. Each is safe to repeat, and none affects a later object of the same name.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Create the object, or update it to the desired state.
    Apply(Desired),
    /// Delete an object that is no longer part of the cloud.
    Delete(Reference),
    /// Delete a member's pod, so that its StatefulSet recreates it from the current spec.
    Replace(Reference),
    /// The same if the disruption budgets allow it: another member may be evicted at the same time because its node is drained.
    Evict(Reference),
    /// Delete the disk of a removed member.
    DeleteDisk(Reference),
    /// Set the annotation of this name, or remove it.
    Annotate(Reference, &'static str, Option<String>),
    /// Enlarge a member's disk to this size, a Kubernetes quantity.
    GrowDisk(Reference, String),
}

/// A live object that an action refers to.
#[derive(Clone, Debug, PartialEq)]
pub struct Reference {
    /// Its kind.
    pub resource: ApiResource,
    /// Its component.
    pub component: Option<Component>,
    /// Its name.
    pub name: String,
    /// Its UID, because a later object can have the same name.
    pub uid: Option<String>,
}

impl Reference {
    /// Refers to this object.
    pub fn to<K: Resource<DynamicType = ()>>(object: &K) -> Self {
        Self {
            resource: ApiResource::erase::<K>(&()),
            component: component_of(object),
            name: object.name_any(),
            uid: object.uid(),
        }
    }
}

/// An object as it is applied.
#[derive(Clone, Debug, PartialEq)]
pub struct Desired {
    /// Its kind.
    pub resource: ApiResource,
    /// Its component.
    pub component: Option<Component>,
    /// Its name.
    pub name: String,
    /// The fields that the operator sets.
    pub content: Value,
    /// The address that a deleted Service had, and gets again when it is recreated. It cannot be changed later.
    pub address: Option<String>,
    /// Whether no object of this name is known.
    pub is_new: bool,
}

impl Desired {
    /// Whether it makes pods.
    pub fn is_workload(&self) -> bool {
        ["StatefulSet", "Deployment", "DaemonSet"].contains(&self.resource.kind.as_str())
    }

    /// Its annotations.
    pub fn annotations(&self) -> BTreeMap<String, String> {
        BTreeMap::deserialize(&self.content["metadata"]["annotations"]).unwrap_or_default()
    }

    /// How many pods it makes, if that is specified.
    pub fn replicas(&self) -> Option<i32> {
        i32::try_from(self.content["spec"]["replicas"].as_i64()?).ok()
    }
}

impl Action {
    /// The component that it affects, if any.
    pub fn component(&self) -> Option<Component> {
        match self {
            Self::Apply(desired) => desired.component,
            Self::Delete(object)
            | Self::Replace(object)
            | Self::Evict(object)
            | Self::DeleteDisk(object)
            | Self::Annotate(object, ..)
            | Self::GrowDisk(object, _) => object.component,
        }
    }

    /// Whether it has to wait because an action for one of these components has `failed`. That holds up the other actions for the same
    /// component. If it is ZooKeeper, it also holds up all new workloads, because they could not resolve its names.
    pub fn is_held_up(&self, failed: &BTreeSet<Component>) -> bool {
        let makes_workload = matches!(self, Self::Apply(desired) if desired.is_new && desired.is_workload());
        makes_workload && failed.contains(&Component::ZooKeeper)
            || self
                .component()
                .is_some_and(|component| failed.contains(&component))
    }

    /// Replaces one of these pods, which belong to the same set. Disruption budgets only count while all of them serve: otherwise they
    /// would never allow it, even if a quorum is left.
    pub fn replace(pod: &Pod, of_set: &[&Pod]) -> Self {
        let reference = Reference::to(pod);
        if of_set.iter().all(|pod| is_ready(pod)) {
            Self::Evict(reference)
        } else {
            Self::Replace(reference)
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Apply(Desired {
                resource,
                name,
                is_new,
                ..
            }) => {
                let verb = if *is_new { "create" } else { "change" };
                write!(f, "{verb} {} {name}", resource.kind)
            }
            Self::Delete(object) => write!(f, "delete {object}, which is no longer part of the cloud"),
            Self::Replace(object) | Self::Evict(object) => write!(f, "replace {object}"),
            Self::DeleteDisk(object) => write!(f, "delete {object}, which a former member has left behind"),
            Self::Annotate(object, name, Some(value)) => write!(f, "annotate {object} with {name}={value}"),
            Self::Annotate(object, name, None) => write!(f, "remove the annotation {name} from {object}"),
            Self::GrowDisk(object, size) => write!(f, "enlarge {object} to {size}"),
        }
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.resource.kind, self.name)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_member_is_evicted_only_while_all_serve() {
        let pod = |status: &str| -> Pod {
            let condition = json!({"type": "Ready", "status": status});
            serde_json::from_value(json!({"status": {"conditions": [condition]}})).unwrap()
        };
        let replaced = |others: [&str; 2]| Action::replace(&pod("True"), &others.map(pod).each_ref());
        assert!(matches!(replaced(["True", "True"]), Action::Evict(_)));
        assert!(matches!(replaced(["True", "False"]), Action::Replace(_)));
    }
}
