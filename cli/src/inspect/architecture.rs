//! Whether a cloud's images run on the nodes that its pods can get.

use k8s_openapi::api::core::v1::Node;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::architecture::{REMEDY, mismatch};
use mesoscloud_crds::spec::MesosCloudSpec;

use super::finding::Finding;
use super::room::admits;

/// A finding for each component whose pods can get a node of the wrong architecture. `is_running`: whether all of them run at present.
pub fn check(spec: &MesosCloudSpec, nodes: &[Node], is_running: bool) -> Vec<Finding> {
    let original =
        (!spec.marathon.is_own()).then_some(("marathon", &spec.marathon.image, &spec.marathon.pod));
    let components = [
        ("zookeeper", &spec.zookeeper.image, &spec.zookeeper.pod),
        ("masters", &spec.masters.image, &spec.masters.pod),
        ("slaves", &spec.slaves.image, &spec.slaves.pod),
    ];
    let findings = components
        .into_iter()
        .chain(original)
        .filter_map(|(component, image, pod)| {
            let mut nodes = nodes.iter().filter(|node| admits(node, pod));
            let (node, architecture) =
                nodes.find_map(|node| Some((node.name_any(), mismatch(image, node)?)))?;
            let what =
                format!("{component}.image {image} is only for amd64, but the node {node} is {architecture}");
            // These may keep the pods away from that node.
            let may_work = is_running || pod.affinity.is_some() || pod.pod_overrides.is_some();
            let finding = if may_work { Finding::Doubt } else { Finding::Bad };
            Some(finding(what, REMEDY.to_owned()))
        });
    findings.collect()
}
