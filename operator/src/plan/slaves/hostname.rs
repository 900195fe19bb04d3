//! `slaves.hostname` is the name of one address: that of a node, or of a slave with its own.

use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::spec::Engine;

use crate::objects::slaves::COMPONENT;
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

/// Refuses a name that slaves with different addresses share. Only Kubernetes knows on how many nodes they run, so that is noticed when
/// they run.
pub fn refuse_shared(cloud: &ValidatedCloud, world: &World) -> Option<Finding> {
    let hostname = cloud.spec.slaves.hostname.as_ref()?;
    let sets = world.objects.daemon_sets.iter();
    let nodes = sets.filter_map(|set| Some(set.status.as_ref()?.desired_number_scheduled));
    let addresses: i32 = match cloud.spec.slaves.engine {
        Engine::Node => nodes.max()?,
        Engine::Pod => nodes.sum(),
    };
    let message = format!(
        "slaves.hostname: slaves at {addresses} addresses all use the name {hostname}, so most tasks have a wrong \
         address: remove the field, so that each slave detects its own, or select one node with slaves.nodeSelector"
    );
    (addresses > 1).then(|| Finding::new(reason::INVALID_SPEC, message).of(COMPONENT))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::{live, valid_cloud};

    #[test]
    fn slaves_share_a_hostname_only_if_they_share_the_address() {
        let named = json!("node1.example.com");
        for (engine, hostname, nodes, is_refused) in [
            ("Node", &named, &[1, 1][..], false),
            ("Node", &named, &[2, 2], true),
            ("Node", &json!(null), &[2, 2], false),
            ("Pod", &named, &[1], false),
            ("Pod", &named, &[1, 1], true),
            ("Pod", &named, &[], false),
        ] {
            let cloud = valid_cloud(json!({"slaves": {"engine": engine, "hostname": hostname}}));
            let mut world = World::default();
            for nodes in nodes {
                let set = json!({"status": {
                    "currentNumberScheduled": nodes, "desiredNumberScheduled": nodes, "numberMisscheduled": 0, "numberReady": 0,
                }});
                world.objects.daemon_sets.push(live(set));
            }
            let refusal = refuse_shared(&cloud, &world);
            assert_eq!(refusal.is_some(), is_refused, "{engine} {hostname} {nodes:?}");
        }
    }
}
