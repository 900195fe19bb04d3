//! Several clouds can be in front of the same external estate, and share its Marathon. Each app there belongs to only one of their MarathonApps.

use std::collections::BTreeSet;
use std::sync::Arc;

use kube::ResourceExt as _;
use kube::runtime::reflector::{self, ObjectRef};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_crds::{MarathonApp, MesosCloud};

use crate::runtime::store::Store;
use crate::runtime::written::WrittenCloud;

/// The MarathonApps of other clouds that share this one's Marathon.
pub fn rivals(
    cloud: &MesosCloud,
    clouds: &reflector::Store<WrittenCloud>,
    apps: &Store<MarathonApp>,
) -> Vec<Arc<MarathonApp>> {
    if cloud.spec.external.is_none() {
        return Vec::new();
    }
    let mut rivals = clouds.state();
    rivals.retain(|other| {
        other.uid() != cloud.uid() && other.read().is_ok_and(|other| share_marathon(cloud, &other))
    });
    let apps = rivals.iter().flat_map(|rival| {
        let name = rival.name_any();
        let found = apps.fitting(&ObjectRef::from_obj(&**rival));
        // Also those that are not read keep their apps in Marathon.
        let missing = found.missing.into_iter();
        let missing = missing.filter(move |app| app.spec.cloud_ref.name == name);
        found.objects.into_iter().chain(missing)
    });
    apps.collect()
}

/// Whether both clouds are in front of the same Marathons: their path is the same in a ZooKeeper that has a member in common.
fn share_marathon(one: &MesosCloud, other: &MesosCloud) -> bool {
    let paths = [one, other].map(|cloud| Some(&cloud.spec.external.as_ref()?.marathon_path));
    paths[0].is_some() && paths[0] == paths[1] && !zookeeper(one).is_disjoint(&zookeeper(other))
}

/// Whether it is known which other clouds share a cloud's Marathon.
pub fn are_known(cloud: &MesosCloud) -> bool {
    !zookeeper(cloud).is_empty()
}

/// Where the members of a cloud's ZooKeeper are.
fn zookeeper(cloud: &MesosCloud) -> BTreeSet<(&str, i32)> {
    let endpoints = cloud.status.iter().flat_map(|status| &status.endpoints);
    let members = endpoints.filter(|endpoint| endpoint.component == Component::ZooKeeper.label());
    members
        .map(|member| (member.address.as_str(), member.port))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::reported_cloud;

    fn cloud(external: Value, members: &[&str]) -> MesosCloud {
        let endpoint = |address: &&str| json!({"name": "zk", "component": "zookeeper", "address": address, "port": 2181});
        let endpoints: Vec<_> = members.iter().map(endpoint).collect();
        reported_cloud(json!({"external": external}), json!({"endpoints": endpoints}))
    }

    #[test]
    fn clouds_share_a_marathon_by_where_its_zookeeper_is() {
        let estate = || json!({"zookeeper": ["zk1.example.com:2181", "zk2.example.com:2181"]});
        let here = cloud(estate(), &["10.1.0.1", "10.1.0.2"]);
        let elsewhere = json!({"zookeeper": ["10.1.0.2:2181"], "marathonPath": "/other"});
        for (other, expected) in [
            (
                cloud(json!({"zookeeper": ["10.1.0.2:2181"]}), &["10.1.0.2"]),
                true,
            ),
            (cloud(estate(), &["10.2.0.1"]), false),
            (cloud(estate(), &[]), false),
            (cloud(elsewhere, &["10.1.0.2"]), false),
            (cloud(Value::Null, &["10.1.0.2"]), false),
        ] {
            assert_eq!(share_marathon(&here, &other), expected, "{other:?}");
        }
        let own = cloud(Value::Null, &["10.1.0.2"]);
        assert!(!share_marathon(&own, &own));
    }
}
