//! Whether the nodes have room for a cloud: for what its pods request, beside what others have requested.

use std::cmp::Reverse;

use k8s_openapi::api::core::v1::{Node, Pod, ResourceRequirements, Taint, Toleration};
use kube::ResourceExt as _;
use mesoscloud_crds::quantity::NANO;
use mesoscloud_crds::spec::{Containerizer, Engine, MesosCloudSpec, PodSettings, Slaves};

use super::finding::Finding;
use super::size::{Size, requested_by};

/// What the operator requests for each of its own containers.
const SIDECAR: Size = Size {
    cpu: NANO / 100,
    memory: NANO << 24,
};
/// Proxies, each with a Deployment of its own.
const PROXIES: i32 = 3;

/// Pods that the operator creates for a block of the spec.
struct Pods<'a> {
    block: &'static str,
    /// For slaves, on each node.
    count: i32,
    each: Size,
    settings: &'a PodSettings,
}

/// All but the slaves. What `podOverrides` request is not considered.
fn members(spec: &MesosCloudSpec) -> Vec<Pods<'_>> {
    let pods = |block, count, resources: &ResourceRequirements, settings, has_sidecar: bool| Pods {
        block,
        count,
        each: Size::requested(resources) + SIDECAR.times(has_sidecar.into()),
        settings,
    };
    let (proxies, masters) = (&spec.proxies, &spec.masters);
    let count = (PROXIES + i32::from(proxies.apps.is_some())) * proxies.replicas;
    let mut all = vec![pods("proxies", count, &proxies.resources, &proxies.pod, true)];
    if spec.external.is_none() {
        let (zookeeper, marathon) = (&spec.zookeeper, &spec.marathon);
        let needed = marathon.needed_resources();
        all.extend([
            pods(
                "zookeeper",
                zookeeper.replicas,
                &zookeeper.resources,
                &zookeeper.pod,
                true,
            ),
            pods(
                "masters",
                masters.replicas,
                &masters.resources,
                &masters.pod,
                masters.guard,
            ),
            pods("marathon", marathon.replicas, &needed, &marathon.pod, true),
        ]);
    }
    all
}

/// The slaves of each node.
fn slaves(slaves: &Slaves) -> Pods<'_> {
    let mut each = Size::requested(&slaves.resources);
    if slaves.containerizers.contains(&Containerizer::Docker) {
        each = each + SIDECAR;
        if slaves.engine == Engine::Pod {
            // `resources` are the engine's, which is beside the slave.
            each = each + Size::requested(&Slaves::default().resources);
        }
    }
    Pods {
        block: "slaves",
        count: slaves.per_node,
        each,
        settings: &slaves.pod,
    }
}

/// A node, and what is left of it.
pub struct Free<'a> {
    pub node: &'a Node,
    pub left: Size,
}

/// What these pods leave of each node.
pub fn free<'a>(nodes: &'a [Node], pods: impl Iterator<Item = &'a Pod>) -> Vec<Free<'a>> {
    let allocatable = |node: &Node| {
        let quantities = node.status.as_ref()?.allocatable.as_ref()?;
        Some(Size::new(|name| quantities.get(name)))
    };
    let mut free: Vec<_> = nodes
        .iter()
        .map(|node| Free {
            node,
            left: allocatable(node).unwrap_or_default(),
        })
        .collect();
    for spec in pods.filter_map(|pod| pod.spec.as_ref()) {
        let mut nodes = free.iter_mut();
        let its_node = nodes.find(|free| free.node.metadata.name == spec.node_name);
        if let Some(free) = its_node {
            // Pods of the node itself may have more than there is.
            free.left = free.left.minus(requested_by(spec)).unwrap_or_default();
        }
    }
    free
}

/// Whether a cloud has room on these nodes. It may get it later if the cluster `grows` when pods wait.
pub fn room(spec: &MesosCloudSpec, mut nodes: Vec<Free<'_>>, grows: bool) -> Finding {
    // Every cloud has proxies. Where they cannot run, such as on control planes, others usually cannot either.
    let usable = nodes.iter().filter(|free| admits(free.node, &spec.proxies.pod));
    let left: Size = usable.map(|free| free.left).sum();
    let mut members = members(spec);
    // Small pods fit beside large ones.
    members.sort_by_key(|pods| Reverse(pods.each.memory));
    let mut total: Size = members.iter().map(|pods| pods.each.times(pods.count)).sum();
    let (mut lacking, mut works) = (None, true);
    if spec.external.is_none() {
        let slaves = slaves(&spec.slaves);
        let each = slaves.each.times(slaves.count);
        let (mut has_some, mut full) = (false, Vec::new());
        for free in nodes.iter_mut().filter(|free| admits(free.node, slaves.settings)) {
            total = total + each;
            if let Some(left) = free.left.minus(each) {
                free.left = left;
                has_some = true;
            } else {
                full.push(free.node.name_any());
            }
        }
        if !has_some && full.is_empty() {
            return Finding::Bad(
                "no node can run slaves".to_owned(),
                "change slaves.nodeSelector or slaves.tolerations: they exclude every node".to_owned(),
            );
        }
        if let [first, others @ ..] = &full[..] {
            let more = match others.len() {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            lacking = Some(format!(
                "slaves request {each} on each node, too much for {first}{more}"
            ));
            // The slaves of other nodes run.
            works = has_some;
        }
    }
    if let Some(pods) = members.iter().find(|pods| !place(pods, &mut nodes)) {
        let (block, each) = (pods.block, pods.each);
        lacking = Some(format!(
            "not every pod of {block} fits on a node (each requests {each})"
        ));
        works = false;
    }
    let Some(lacking) = lacking else {
        return Finding::Good(format!(
            "the nodes have room for the cloud, which requests {total}"
        ));
    };
    let what = format!("the nodes lack room for the cloud, which requests {total}");
    let unless = if grows {
        ", unless an autoscaler does,"
    } else {
        ","
    };
    let remedy =
        format!("{left} are free, and {lacking}: add a node{unless} or reduce the requests in the spec");
    if works || grows {
        Finding::Doubt(what, remedy)
    } else {
        Finding::Bad(what, remedy)
    }
}

/// Finds a node for each of these pods. Returns whether there was one.
fn place(pods: &Pods<'_>, nodes: &mut [Free<'_>]) -> bool {
    (0..pods.count).all(|_| {
        let admitting = nodes.iter_mut().filter(|free| admits(free.node, pods.settings));
        let fitting = admitting.filter_map(|free| Some((free.left.minus(pods.each)?, free)));
        let chosen = fitting.max_by_key(|(left, _)| left.memory);
        chosen.map(|(left, free)| free.left = left).is_some()
    })
}

/// Whether a node can run pods with these settings. Their affinity is not considered.
pub fn admits(node: &Node, settings: &PodSettings) -> bool {
    let labels = node.labels();
    let has_label = |name: &str, value: &str| labels.get(name).is_some_and(|found| found == value);
    let os = "kubernetes.io/os";
    let mut taints = node.spec.iter().filter_map(|spec| spec.taints.as_ref()).flatten();
    settings
        .node_selector
        .iter()
        .all(|(name, value)| has_label(name, value))
        && (settings.node_selector.contains_key(os) || has_label(os, "linux"))
        && taints.all(|taint| {
            let mut tolerations = settings.tolerations.iter();
            taint.effect == "PreferNoSchedule" || tolerations.any(|toleration| tolerates(toleration, taint))
        })
}

fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    let (key, effect) = (text(&toleration.key), text(&toleration.effect));
    let is_for_all = toleration.operator.as_deref() == Some("Exists");
    (effect.is_empty() || effect == taint.effect)
        && (key == taint.key || key.is_empty() && is_for_all)
        && (is_for_all || text(&toleration.value) == text(&taint.value))
}

/// Whether Karpenter has added a node, and will add others.
pub fn has_karpenter(nodes: &[Node]) -> bool {
    let mut nodes = nodes.iter();
    nodes.any(|node| node.labels().contains_key("karpenter.sh/nodepool"))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use mesoscloud_support::manifests::{documents, snapshot};
    use mesoscloud_support::objects::typed;
    use serde_json::{Value, json};

    use super::*;

    /// The objects of this kind in a YAML file.
    fn of_kind(manifest: &str, kind: &str) -> Vec<Value> {
        let mut objects: Vec<Value> = documents(manifest);
        objects.retain(|object| object["kind"] == kind);
        objects
    }

    #[test]
    fn the_requests_are_those_of_the_pods_that_the_operator_creates() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        for sample in ["cluster.yaml", "cluster-pod-engine.yaml", "kind.yaml"] {
            let manifest = fs::read_to_string(root.join("manifests").join(sample)).unwrap();
            let cloud = of_kind(&manifest, "MesosCloud").remove(0);
            let spec: MesosCloudSpec = typed(cloud["spec"].clone());
            let rendered = snapshot(sample);
            let requested = |kind: &str| -> Size {
                let workloads = of_kind(&rendered, kind).into_iter();
                let requested = workloads.map(|workload| {
                    let replicas = workload["spec"]["replicas"].as_i64().unwrap_or(1);
                    let pod = typed(workload["spec"]["template"]["spec"].clone());
                    requested_by(&pod).times(replicas.try_into().unwrap())
                });
                requested.sum()
            };
            let slaves = slaves(&spec.slaves);
            assert_eq!(
                slaves.each.times(slaves.count),
                requested("DaemonSet"),
                "{sample}"
            );
            let members = members(&spec).into_iter();
            let members: Size = members.map(|pods| pods.each.times(pods.count)).sum();
            let expected = requested("Deployment") + requested("StatefulSet");
            assert_eq!(members, expected, "{sample}");
        }
    }

    fn node(name: &str, cpu: &str, memory: &str, taint: Option<&str>) -> Node {
        let taints = taint.map(|key| json!([{"key": key, "effect": "NoSchedule"}]));
        typed(json!({
            "metadata": {"name": name, "labels": {"kubernetes.io/os": "linux"}}, "spec": {"taints": taints},
            "status": {"allocatable": {"cpu": cpu, "memory": memory}},
        }))
    }

    #[test]
    fn a_cloud_has_room_beside_the_pods_of_others() {
        let large = node("large", "2", "4Gi", None);
        let (small, tiny) = (
            node("small", "500m", "1Gi", None),
            node("tiny", "10m", "1Gi", None),
        );
        let control = node("control", "8", "16Gi", Some("control-plane"));
        let anywhere = json!([{"operator": "Exists"}]);
        let tolerant = json!({"slaves": {"tolerations": anywhere}});
        let external = json!({"external": {"zookeeper": ["zk:2181"]}});
        // What another pod on the node `large` requests.
        for (spec, nodes, other, grows, expected) in [
            (json!({}), vec![&large], "0", false, ["✓", "room for the cloud"]),
            (json!({}), vec![&large], "1500m", false, ["✗", "not every pod of"]),
            (
                json!({}),
                vec![&large],
                "1500m",
                true,
                ["!", "unless an autoscaler"],
            ),
            (json!({}), vec![&large], "3", false, ["✗", "not every pod of"]),
            (
                json!({}),
                vec![&large, &tiny],
                "0",
                false,
                ["!", "too much for tiny"],
            ),
            (
                json!({}),
                vec![&large, &small],
                "1",
                false,
                ["✓", "room for the cloud"],
            ),
            (
                json!({}),
                vec![&control],
                "0",
                true,
                ["✗", "no node can run slaves"],
            ),
            (tolerant, vec![&control], "0", false, ["✗", "not every pod of"]),
            (external, vec![&small], "0", false, ["✓", "room for the cloud"]),
        ] {
            let nodes: Vec<_> = nodes.into_iter().cloned().collect();
            let container = json!({"name": "a", "resources": {"requests": {"cpu": other}}});
            let pod: Pod = typed(json!({"spec": {"nodeName": "large", "containers": [container]}}));
            let found = room(&typed(spec.clone()), free(&nodes, [&pod].into_iter()), grows).to_string();
            let [mark, text] = expected;
            assert!(
                found.starts_with(mark) && found.contains(text),
                "{spec} {other}: {found}"
            );
        }
    }

    #[test]
    fn taints_are_tolerated_as_by_the_scheduler() {
        let taint = typed(json!({"key": "gpu", "value": "a", "effect": "NoSchedule"}));
        for (toleration, expected) in [
            (json!({"operator": "Exists"}), true),
            (json!({"key": "gpu", "operator": "Exists"}), true),
            (json!({"key": "gpu", "value": "a"}), true),
            (json!({"key": "gpu", "value": "a", "effect": "NoExecute"}), false),
            (json!({"key": "gpu", "value": "b"}), false),
            (json!({"key": "x", "operator": "Exists"}), false),
            (json!({}), false),
        ] {
            assert_eq!(
                tolerates(&typed(toleration.clone()), &taint),
                expected,
                "{toleration}"
            );
        }
    }
}
