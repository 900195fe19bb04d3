//! Whether the new pod of a replaced member could be scheduled. If not, the member keeps its pod, which may serve, or return on its own.

use std::cmp::Ordering;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    Node, NodeSelector, NodeSelectorRequirement, Pod, PodSpec, Taint, Toleration,
};
use kube::ResourceExt as _;

use crate::state::world::{Question, World};

/// Taint of a node that `kubectl cordon` has closed.
const CORDONED: &str = "node.kubernetes.io/unschedulable";

/// Why a new pod could not run anywhere because of the member's disk, if it could not.
pub fn bound_to_closed_node(world: &World, set: &StatefulSet, pod: &Pod) -> Result<Option<String>, Question> {
    let next = set.spec.as_ref().and_then(|set| set.template.spec.as_ref());
    let next = next.map(|next| with_tolerations_of(next, pod));
    let Some((next, node)) = next.zip(world.node_of(pod)) else {
        return Ok(None);
    };
    let disk = world.objects.disk_of(pod).and_then(|claim| claim.spec.as_ref());
    let volume = disk.and_then(|claim| claim.volume_name.as_ref());
    let (Some(why), Some(volume)) = (why_closed(node, &next), volume) else {
        return Ok(None);
    };
    let Some(reached_from) = world.answers.volumes.get(volume) else {
        return Err(Question::Volume(volume.clone()));
    };
    let reaches = |node: &Node| reached_from.as_ref().is_none_or(|nodes| selects(nodes, node));
    let mut nodes = world.nodes.iter();
    let finds_place = nodes.any(|node| reaches(node) && why_closed(node, &next).is_none());
    let (pod, node) = (pod.name_any(), node.name_any());
    Ok((!finds_place).then(|| format!("{pod} is pending: its volume is on {node}, {why}")))
}

/// The next pod with the additional tolerations of the running one: the cluster may add them to every pod of the namespace.
fn with_tolerations_of(next: &PodSpec, running: &Pod) -> PodSpec {
    let mut next = next.clone();
    let added = running.spec.iter().filter_map(|pod| pod.tolerations.clone());
    next.tolerations.get_or_insert_default().extend(added.flatten());
    next
}

/// Why a node accepts no new pod of this kind, apart from a lack of room, and what can be done.
fn why_closed(node: &Node, pod: &PodSpec) -> Option<String> {
    let spec = node.spec.as_ref();
    let tolerations = || pod.tolerations.iter().flatten();
    let is_cordoned = spec.and_then(|spec| spec.unschedulable) == Some(true);
    let cordon = Taint {
        key: CORDONED.to_owned(),
        effect: "NoSchedule".to_owned(),
        ..Taint::default()
    };
    if is_cordoned && !tolerations().any(|toleration| tolerates(toleration, &cordon)) {
        let name = node.name_any();
        return Some(format!("which is cordoned: kubectl uncordon {name}"));
    }
    let mut taints = spec.iter().flat_map(|spec| spec.taints.iter().flatten());
    let taint = taints.find(|taint| {
        taint.effect != "PreferNoSchedule"
            && taint.key != CORDONED
            && !tolerations().any(|toleration| tolerates(toleration, taint))
    });
    if let Some(taint) = taint {
        return Some(format!(
            "whose taint {} it does not tolerate: remove the taint, or add a toleration",
            taint.key
        ));
    }
    let mut labels = pod.node_selector.iter().flatten();
    let affinity = pod.affinity.as_ref().and_then(|a| a.node_affinity.as_ref());
    let required = affinity.and_then(|a| a.required_during_scheduling_ignored_during_execution.as_ref());
    let is_selected = labels.all(|(label, value)| node.labels().get(label) == Some(value))
        && required.is_none_or(|nodes| selects(nodes, node));
    (!is_selected).then(|| "which its nodeSelector or affinity excludes: allow that node".to_owned())
}

fn tolerates(toleration: &Toleration, taint: &Taint) -> bool {
    // Without a key or an effect, it tolerates all of them.
    let covers = |name: &Option<String>, own: &str| name.as_deref().is_none_or(|name| name == own);
    let value = |value: &Option<String>| value.clone().unwrap_or_default();
    covers(&toleration.effect, &taint.effect)
        && covers(&toleration.key, &taint.key)
        && (toleration.operator.as_deref() == Some("Exists")
            || value(&toleration.value) == value(&taint.value))
}

/// Whether a selector matches a node: the node has to meet all requirements of one of its terms. An empty term matches none.
fn selects(nodes: &NodeSelector, node: &Node) -> bool {
    nodes.node_selector_terms.iter().any(|term| {
        let labels = term.match_expressions.iter().flatten();
        let labels = labels.map(|required| (required, node.labels().get(&required.key)));
        // The only field that Kubernetes knows here.
        let name = term.match_fields.iter().flatten();
        let name = name.map(|required| (required, node.metadata.name.as_ref()));
        let mut all = labels.chain(name).peekable();
        all.peek().is_some() && all.all(|(required, own)| meets(required, own))
    })
}

fn meets(required: &NodeSelectorRequirement, own: Option<&String>) -> bool {
    let mut values = required.values.iter().flatten();
    let compared = |value: Option<&String>| {
        let (own, value): (i64, i64) = (own?.parse().ok()?, value?.parse().ok()?);
        Some(own.cmp(&value))
    };
    match required.operator.as_str() {
        "In" => values.any(|value| Some(value) == own),
        "NotIn" => values.all(|value| Some(value) != own),
        "Exists" => own.is_some(),
        "DoesNotExist" => own.is_none(),
        "Gt" => compared(values.next()) == Some(Ordering::Greater),
        "Lt" => compared(values.next()) == Some(Ordering::Less),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::*;
    use crate::state::fixtures::{assert_says, live};

    fn node(name: &str, spec: &Value) -> Arc<Node> {
        let labels = json!({"kubernetes.io/hostname": name, "zone": "a", "disks": "3"});
        live(json!({"metadata": {"name": name, "labels": labels}, "spec": spec}))
    }

    #[test]
    fn a_member_stays_while_only_closed_nodes_reach_its_disk() {
        let (cordoned, open) = (&json!({"unschedulable": true}), &json!({}));
        let tainted = &json!({"taints": [{"key": "repair", "value": "disk", "effect": "NoSchedule"}]});
        let avoided = &json!({"taints": [{"key": "repair", "effect": "PreferNoSchedule"}]});
        let tolerates = |toleration: Value| json!({"tolerations": [toleration]});
        let requires = |key: &str, values: Value| {
            let term = json!({"matchExpressions": [{"key": key, "operator": "In", "values": values}]});
            json!({"nodeSelectorTerms": [term]})
        };
        let any_pod = &json!({});
        let tolerates_all = &tolerates(json!({"operator": "Exists"}));
        let tolerates_disk = &tolerates(json!({"key": "repair", "value": "disk"}));
        let tolerates_fan = &tolerates(json!({"key": "repair", "value": "fan"}));
        let selects_n2 = &json!({"nodeSelector": {"kubernetes.io/hostname": "n2"}});
        let required =
            json!({"requiredDuringSchedulingIgnoredDuringExecution": requires("zone", json!(["b"]))});
        let requires_b = &json!({"affinity": {"nodeAffinity": required}});
        let local = &Some(requires("kubernetes.io/hostname", json!(["n1"])));
        let zonal = &Some(requires("zone", json!(["a", "b"])));
        let uncordon = Some("kubectl uncordon n1");
        // The member's node, the other node, the next pod, which nodes reach its disk, and the reason to stay.
        let table = [
            (open, open, any_pod, local, None),
            (cordoned, open, any_pod, local, uncordon),
            (cordoned, open, any_pod, zonal, None),
            (cordoned, open, any_pod, &Some(Value::Null), None),
            (cordoned, cordoned, any_pod, zonal, uncordon),
            (cordoned, open, tolerates_all, local, None),
            // It has no disk.
            (cordoned, open, any_pod, &None, None),
            (tainted, open, any_pod, local, Some("taint repair")),
            (avoided, open, any_pod, local, None),
            (tainted, open, tolerates_disk, local, None),
            (tainted, open, tolerates_fan, local, Some("taint repair")),
            (open, open, selects_n2, local, Some("nodeSelector")),
            (open, open, requires_b, local, Some("affinity")),
        ];
        for (own, other, next, disk, expected) in table {
            let mut next = next.clone();
            next["containers"] = json!([]);
            let set = json!({"spec": {"selector": {}, "template": {"spec": next}}});
            let pod = json!({"metadata": {"name": "c-zk-0"}, "spec": {"nodeName": "n1", "containers": []}});
            let mut world = World {
                nodes: vec![node("n1", own), node("n2", other)],
                ..World::default()
            };
            if let Some(nodes) = disk {
                let claim = json!({"metadata": {"name": "data-c-zk-0"}, "spec": {"volumeName": "v"}});
                world.objects.claims = vec![live(claim)];
                let nodes = serde_json::from_value(nodes.clone()).unwrap();
                world.answers.volumes.insert("v".to_owned(), nodes);
            }
            let why = bound_to_closed_node(&world, &live(set), &live(pod)).unwrap();
            assert_says(why.as_deref(), expected);
        }
    }

    #[test]
    fn nodes_are_selected_as_kubernetes_does() {
        let node = node("n1", &json!({}));
        let required = |key: &str, operator: &str, values: &[&str]| json!({"key": key, "operator": operator, "values": values});
        for (expression, expected) in [
            (required("zone", "In", &["b", "a"]), true),
            (required("zone", "NotIn", &["b", "a"]), false),
            (required("rack", "NotIn", &["b"]), true),
            (required("zone", "Exists", &[]), true),
            (required("zone", "DoesNotExist", &[]), false),
            (required("disks", "Gt", &["2"]), true),
            (required("disks", "Lt", &["3"]), false),
        ] {
            let nodes = json!({"nodeSelectorTerms": [{}, {"matchExpressions": [expression]}]});
            let nodes = serde_json::from_value(nodes).unwrap();
            assert_eq!(selects(&nodes, &node), expected, "{expression}");
        }
        let by_name = required("metadata.name", "In", &["n1"]);
        let by_name = json!({"nodeSelectorTerms": [{"matchFields": [by_name]}]});
        assert!(selects(&serde_json::from_value(by_name).unwrap(), &node));
    }
}
