//! Whether a cluster enforces NetworkPolicies. Its API does not say so, but some networks always do.

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt as _;

use super::finding::Finding;

/// The networks that always enforce them, by the names of their DaemonSets.
const ENFORCING: [(&str, &str); 11] = [
    ("anetd", "GKE's Dataplane V2"),
    ("antrea-agent", "Antrea"),
    ("azure-npm", "Azure Network Policy Manager"),
    ("calico-node", "Calico"),
    ("canal", "Canal"),
    ("cilium", "Cilium"),
    ("kube-network-policies", "kube-network-policies"),
    ("kube-ovn-cni", "Kube-OVN"),
    ("ovnkube-node", "OVN-Kubernetes"),
    ("rke2-canal", "Canal"),
    ("weave-net", "Weave Net"),
];
/// Namespaces in which only administrators create DaemonSets. Elsewhere, anybody could use these names.
const OF_ADMINISTRATORS: [&str; 4] = [
    "calico-system",
    "kube-system",
    "openshift-ovn-kubernetes",
    "ovn-kubernetes",
];
/// The first version of kind's network that enforces them, that of kind 0.24.
const KINDNET: &str = "v20240813";

/// Whether one of these DaemonSets proves it. Without a proof it is unknown, because there are other networks.
pub fn enforced(sets: &[DaemonSet]) -> Finding {
    let mut running = sets.iter().filter(|set| is_running(set));
    if let Some(network) = running.find_map(enforcing) {
        return Finding::Good(format!("{network} enforces NetworkPolicies"));
    }
    Finding::unknown(
        "whether the cluster enforces NetworkPolicies",
        "found no CNI plugin that is known to enforce NetworkPolicies. If yours does not, every pod in the cluster can reach the cloud's \
         Marathon, and so has root on the slaves' nodes: ask your cluster's administrator",
    )
}

/// Whether it runs on every node where it should.
fn is_running(set: &DaemonSet) -> bool {
    let status = set.status.as_ref();
    status.is_some_and(|status| {
        status.number_ready > 0 && status.number_ready >= status.desired_number_scheduled
    })
}

/// The name of the network, if it always enforces NetworkPolicies.
fn enforcing(set: &DaemonSet) -> Option<&'static str> {
    let namespace = set.namespace()?;
    if !OF_ADMINISTRATORS.contains(&namespace.as_str()) {
        return None;
    }
    let name = set.name_any();
    if name == "kindnet" {
        let containers = &set.spec.as_ref()?.template.spec.as_ref()?.containers;
        let (_, version) = containers.first()?.image.as_ref()?.rsplit_once(':')?;
        // It is a date.
        return (version.starts_with("v20") && version >= KINDNET).then_some("kind's network");
    }
    let known = ENFORCING.iter().find(|(known, _)| *known == name);
    known.map(|(_, network)| *network)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_known_network_that_runs_everywhere_is_a_proof() {
        let kindnet = |version: &str| format!("docker.io/kindest/kindnetd:{version}");
        for (namespace, name, ready, image, expected) in [
            ("kube-system", "calico-node", 2, String::new(), true),
            ("calico-system", "calico-node", 2, String::new(), true),
            ("estate", "calico-node", 2, String::new(), false),
            ("kube-system", "calico-node", 1, String::new(), false),
            ("kube-system", "kube-flannel-ds", 2, String::new(), false),
            ("kube-system", "kindnet", 2, kindnet("v20240813-c6f155d6"), true),
            ("kube-system", "kindnet", 2, kindnet("v20250512-df8de77b"), true),
            ("kube-system", "kindnet", 2, kindnet("v20240513-cd2ac642"), false),
            ("kube-system", "kindnet", 2, kindnet("latest"), false),
        ] {
            let template = json!({"spec": {"containers": [{"name": "a", "image": image}]}});
            let set = json!({
                "metadata": {"name": name, "namespace": namespace}, "spec": {"selector": {}, "template": template},
                "status": {"currentNumberScheduled": 2, "desiredNumberScheduled": 2, "numberMisscheduled": 0, "numberReady": ready},
            });
            let found = enforced(&[serde_json::from_value(set).unwrap()]);
            assert_eq!(
                matches!(found, Finding::Good(_)),
                expected,
                "{name} {image}: {found}"
            );
        }
        assert!(enforced(&[]).to_string().starts_with("! not known"));
    }
}
