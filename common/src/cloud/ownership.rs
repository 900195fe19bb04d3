//! Which objects belong to a cloud. Their labels alone prove nothing: anybody can write them, and copies have them too, such as the backup
//! of a disk.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource, ResourceExt as _};

use super::component::Component;
use super::names::{
    COMPONENT_LABEL, DATA_VOLUME, INSTANCE_LABEL, component_of, is_member, is_numbered, workload,
};
use super::{backup, takeover};

/// Most slaves of a node (`perNode` in the definition).
const MAX_SLAVES: i32 = 16;

/// Name of the cloud that an object belongs to: the MesosCloud owns it, or a workload of that does. The operator restores an owner that
/// somebody has removed, so nobody may own it either. Workloads, members and disks must also have a name that the operator gives, which
/// is enough for disks: their owner only says with whom they are deleted.
pub fn cloud_of<K: Resource<DynamicType = ()>>(object: &K) -> Option<&str> {
    let cloud = object.labels().get(INSTANCE_LABEL)?;
    let component = component_of(object);
    let owners = object.owner_references();
    let is_owned = owners.is_empty()
        || K::kind(&()) == "PersistentVolumeClaim"
        || owners.iter().any(|owner| owns(owner, cloud, component))
        || K::kind(&()) == "Service" && owners.iter().any(|owner| owner.kind == "MarathonApp")
        // People can create a Job of any name from the CronJob.
        || (is_of_backup(object) || has_component(object, takeover::COMPONENT)) && owners.iter().any(|owner| owner.kind == "Job");
    let name = object.name_any();
    let has_name = match (K::kind(&()).as_ref(), component) {
        ("StatefulSet" | "DaemonSet" | "PersistentVolumeClaim", None) => false,
        ("StatefulSet", Some(component)) => name == workload(cloud, component),
        ("DaemonSet", Some(component)) => is_slave(&name, cloud, component),
        ("PersistentVolumeClaim", Some(component)) => {
            let member = name
                .strip_prefix(DATA_VOLUME)
                .and_then(|name| name.strip_prefix('-'));
            member.is_some_and(|member| is_member(member, cloud, component))
        }
        ("Pod", Some(component)) if component.has_members() => is_member(&name, cloud, component),
        _ => true,
    };
    (is_owned && has_name).then_some(cloud)
}

/// Whether an object has the label of scheduled backups.
pub fn is_of_backup(object: &impl Resource) -> bool {
    has_component(object, backup::COMPONENT)
}

fn has_component(object: &impl Resource, component: &str) -> bool {
    object
        .labels()
        .get(COMPONENT_LABEL)
        .is_some_and(|label| label == component)
}

/// Whether an object of this component that belongs to the cloud can have this owner.
fn owns(owner: &OwnerReference, cloud: &str, component: Option<Component>) -> bool {
    match (owner.kind.as_str(), component) {
        ("MesosCloud", _) => owner.name == cloud,
        ("StatefulSet", Some(component)) => owner.name == workload(cloud, component),
        ("DaemonSet", Some(component)) => is_slave(&owner.name, cloud, component),
        // Of a Deployment, whose name it begins with.
        ("ReplicaSet", Some(component)) => owner.name.starts_with(&workload(cloud, component)),
        _ => false,
    }
}

fn is_slave(name: &str, cloud: &str, component: Component) -> bool {
    component == Component::Slave && is_numbered(name, &workload(cloud, component), MAX_SLAVES)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
    use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod};
    use serde::de::DeserializeOwned;
    use serde_json::json;

    use super::*;

    /// Whether an object of the cloud `blue` with these labels belongs to it. `owner`: its kind and name, if it has one.
    fn is_ours<K: Resource<DynamicType = ()> + DeserializeOwned>(
        name: &str,
        component: &str,
        owner: &str,
    ) -> bool {
        let owner = owner.split_once(' ');
        let owners =
            owner.map(|(kind, name)| json!({"apiVersion": "v1", "kind": kind, "name": name, "uid": "1"}));
        let labels = json!({INSTANCE_LABEL: "blue", "app.kubernetes.io/component": component});
        let metadata = json!({"name": name, "labels": labels, "ownerReferences": Vec::from_iter(owners)});
        let mut object: K = serde_json::from_value(json!({"metadata": {}})).unwrap();
        *object.meta_mut() = serde_json::from_value(metadata).unwrap();
        cloud_of(&object) == Some("blue")
    }

    #[test]
    fn copies_and_what_others_own_are_not_the_clouds() {
        let cloud = "MesosCloud blue";
        for (name, component, owner, expected) in [
            ("blue-slave-0", "slave", cloud, true),
            ("blue-slave-15", "slave", cloud, true),
            // Somebody has removed the owner, which the operator adds again.
            ("blue-slave-0", "slave", "", true),
            ("blue-slave-0-restored", "slave", cloud, false),
            ("blue-slave-0-restored", "slave", "", false),
            ("blue-slave-0", "slave", "MesosCloud red", false),
            ("blue-slave-0", "slave", "Deployment blue", false),
            ("blue-slave-0", "", cloud, false),
        ] {
            let is_ours = is_ours::<DaemonSet>(name, component, owner);
            assert_eq!(is_ours, expected, "DaemonSet {name} of {owner}");
        }
        for (name, component, owner, expected) in [
            ("blue-zk-0", "zookeeper", "StatefulSet blue-zk", true),
            ("blue-zk-0", "zookeeper", "", true),
            ("blue-zk-9", "zookeeper", "StatefulSet blue-zk", false),
            ("blue-zk-00", "zookeeper", "StatefulSet blue-zk", false),
            ("blue-zk-0", "zookeeper", "StatefulSet blue-zk-restored", false),
            ("blue-slave-0-x7v2p", "slave", "DaemonSet blue-slave-0", true),
            ("copy-x7v2p", "slave", "DaemonSet blue-slave-0-restored", false),
            (
                "blue-mesos-proxy-7f-x7",
                "mesos-proxy",
                "ReplicaSet blue-mesos-proxy-7f",
                true,
            ),
            (
                "blue-mesos-proxy-7f-x7",
                "mesos-proxy",
                "ReplicaSet red-mesos-proxy-7f",
                false,
            ),
        ] {
            let is_ours = is_ours::<Pod>(name, component, owner);
            assert_eq!(is_ours, expected, "Pod {name} of {owner}");
        }
        for (name, expected) in [
            ("data-blue-zk-0", true),
            ("data-blue-zk-8", true),
            ("data-blue-zk-9", false),
            ("data-blue-zk-03", false),
            ("data-blue-zk-0-20261220", false),
            ("data-blue-master-3", false),
            ("backup-of-blue-zk-3", false),
            ("backup-data-blue-zk-3", false),
        ] {
            let is_ours = is_ours::<PersistentVolumeClaim>(name, "zookeeper", "");
            assert_eq!(is_ours, expected, "claim {name}");
        }
        assert!(is_ours::<StatefulSet>("blue-zk", "zookeeper", cloud));
        assert!(!is_ours::<StatefulSet>("blue-zk-restored", "zookeeper", ""));
        // Earlier releases may have given others other names.
        assert!(is_ours::<Deployment>("blue-proxy", "mesos-proxy", cloud));
        assert!(!is_ours::<ConfigMap>("blue-zk", "zookeeper", "MesosCloud green"));
    }
}
