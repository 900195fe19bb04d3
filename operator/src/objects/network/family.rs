//! Mesos needs IPv4.

use std::net::Ipv6Addr;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;

use crate::state::world::World;

/// Explains why nothing starts if Services have IPv6 addresses: pods then have them too.
pub fn refuse_ipv6(world: &World) -> Option<Finding> {
    let services = world.objects.services.iter();
    let mut addresses = services.filter_map(|service| {
        let address = service.spec.as_ref()?.cluster_ip.as_ref()?;
        Some((service.name_any(), address.parse::<Ipv6Addr>().ok()?))
    });
    let (name, address) = addresses.next()?;
    Some(Finding::new(
        reason::IPV6_UNSUPPORTED,
        format!(
            "this cluster gives its pods and Services IPv6 addresses first (Service {name} has {address}), and Mesos \
             needs IPv4: use an IPv4 cluster, or a dual-stack cluster whose primary family is IPv4"
        ),
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::live;

    #[test]
    fn a_cluster_without_ipv4_is_refused() {
        for (address, is_refused) in [
            (json!("10.96.0.7"), false),
            (json!("fd00::7"), true),
            (json!("None"), false),
            (json!(null), false),
        ] {
            let service = json!({"metadata": {"name": "blue-zk-0"}, "spec": {"clusterIP": address}});
            let mut world = World::default();
            world.objects.services = vec![live(service)];
            assert_eq!(refuse_ipv6(&world).is_some(), is_refused, "{address}");
        }
    }
}
