//! Converts Marathon's constraints to affinity, node selectors and topology spread constraints.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::constraint::Operator;
use serde_json::{Value, json};

use super::syntax::is_label_value;

/// Sets on which nodes the pods of an app run. `labels` select these pods.
pub fn set_constraints(pod: &mut Value, app: &App, labels: &Value, remarks: &mut Vec<String>) {
    let (mut apart, mut together, mut spread, mut nodes) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for constraint in &app.constraints {
        let key = match constraint.field.as_str() {
            "hostname" | "@hostname" => "kubernetes.io/hostname",
            "@zone" => "topology.kubernetes.io/zone",
            "@region" => "topology.kubernetes.io/region",
            attribute => attribute,
        };
        // As in Marathon, only pods of the same version count. Otherwise an update might find no free node.
        let mut rule = json!({
            "topologyKey": key, "labelSelector": {"matchLabels": labels}, "matchLabelKeys": ["pod-template-hash"],
        });
        let mut slaves = None;
        match (constraint.operator, constraint.value()) {
            (Operator::Unique, _) => apart.push(rule),
            (Operator::Cluster, None) => together.push(rule),
            (Operator::GroupBy, _) => {
                rule["maxSkew"] = json!(1);
                rule["whenUnsatisfiable"] = json!("DoNotSchedule");
                if let Some(groups) = constraint.number().filter(|groups| *groups > 0) {
                    rule["minDomains"] = json!(groups);
                }
                spread.push(rule);
            }
            (Operator::Cluster | Operator::Is, Some(value)) if is_label_value(value) => {
                pod["nodeSelector"][key] = json!(value);
                slaves = Some(value);
            }
            (operator @ (Operator::Like | Operator::Unlike), Some(pattern))
                if alternatives(pattern).is_some() =>
            {
                let operator = if operator == Operator::Like { "In" } else { "NotIn" };
                nodes.push(json!({"key": key, "operator": operator, "values": alternatives(pattern)}));
                slaves = Some(pattern);
                if pattern.contains('.') && key != "kubernetes.io/hostname" {
                    remarks.push(format!(
                        "a dot in the constraint {} now matches only a dot",
                        json!(constraint)
                    ));
                }
            }
            _ => {
                remarks.push(format!(
                    "the constraint {} has no equivalent: use affinity to choose the nodes",
                    json!(constraint)
                ));
                continue;
            }
        }
        if key == constraint.field {
            remarks.push(format!(
                "the nodes need the label {key}, in place of the slaves' attribute"
            ));
        } else if let Some(slaves) = slaves.filter(|_| key == "kubernetes.io/hostname") {
            remarks.push(format!(
                "a constraint names the Mesos slave {slaves}: replace that with the value of the label {key} on the slave's node, or no \
                 node will match"
            ));
        }
    }
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    if !apart.is_empty() {
        pod["affinity"]["podAntiAffinity"][required] = json!(apart);
    }
    if !together.is_empty() {
        pod["affinity"]["podAffinity"][required] = json!(together);
    }
    if !nodes.is_empty() {
        let terms = json!([{"matchExpressions": nodes}]);
        pod["affinity"]["nodeAffinity"][required] = json!({"nodeSelectorTerms": terms});
    }
    if !spread.is_empty() {
        pod["topologySpreadConstraints"] = json!(spread);
    }
}

/// The values that a pattern matches, if it is a plain list such as `a|b`. Dots, as in host names, are taken literally.
fn alternatives(pattern: &str) -> Option<Vec<&str>> {
    let values: Vec<_> = pattern.trim_matches(['^', '$', '(', ')']).split('|').collect();
    values.iter().copied().all(is_label_value).then_some(values)
}
