//! What a component's pod template depends on, apart from the operator's version.

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_crds::spec::Engine;
use serde::Serialize;
use serde_json::{Value, json};

use crate::state::validate::ValidatedCloud;

/// Hash of a component's part of the spec, and of what was observed for its pods. While it stays the same, only a newer operator can
/// change the pod template.
///
/// Every release has to get the same hash from the same spec, so a new field must not be serialised while it has its default value.
///
/// `domain` is the cluster's.
pub fn cause_hash(cloud: &ValidatedCloud, component: Component, docker_client: bool, domain: &str) -> String {
    let spec = &cloud.spec;
    let (fields, observed) = match component {
        Component::ZooKeeper => (
            relevant_fields(&spec.zookeeper, &["replicas", "storage"]),
            json!(cloud.size(component).sized_for),
        ),
        Component::Master => (
            relevant_fields(&spec.masters, &["replicas", "storage"]),
            json!(cloud.size(component).sized_for),
        ),
        Component::Marathon => (relevant_fields(&spec.marathon, &["replicas"]), Value::Null),
        Component::Slave => match spec.slaves.engine {
            Engine::Node => {
                let ports = cloud.host_ports.to_string();
                (relevant_fields(&spec.slaves, &[]), json!([ports, docker_client]))
            }
            Engine::Pod => (relevant_fields(&spec.slaves, &["perNode"]), Value::Null),
        },
        Component::MesosProxy | Component::MarathonProxy | Component::ZkProxy | Component::AppsProxy => {
            let external = spec.external.as_ref();
            let login = external.and_then(|estate| estate.credentials_secret.as_ref());
            let irrelevant = ["replicas", "service", "holdTimeout", "from", "apps"];
            (relevant_fields(&spec.proxies, &irrelevant), json!(login))
        }
    };
    content_hash(&json!([domain, fields, observed]))
}

/// A block of the spec without the fields that its pods do not depend on.
fn relevant_fields(block: &impl Serialize, irrelevant: &[&str]) -> Value {
    // The API's own types always are JSON.
    let mut block = serde_json::to_value(block).unwrap_or_default();
    if let Value::Object(fields) = &mut block {
        fields.retain(|name, _| !irrelevant.contains(&name.as_str()));
    }
    block
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::fixtures::valid_cloud;

    fn hash(spec: Value, component: Component) -> String {
        let cloud = valid_cloud(spec);
        cause_hash(&cloud, component, false, &cloud.id.cluster_domain)
    }

    /// A spec as version 0.1.0 stored it, with its defaults. If this fails because the spec has a new field, do not serialise that field
    /// while it has its default value: otherwise the next release recreates the pods of every cloud without approval.
    #[test]
    fn a_newer_operator_finds_the_same_cause() {
        let stored: Value =
            serde_json::from_str(include_str!("../../../../releases/1897a50/spec.json")).unwrap();
        let released = Component::ALL
            .into_iter()
            .filter(|component| *component != Component::AppsProxy);
        let hashes: Vec<_> = released
            .map(|component| hash(stored.clone(), component))
            .collect();
        let released = [
            "0cec87f848",
            "e4550d3c74",
            "e7925d96a9",
            "fb734f7106",
            "fb734f7106",
            "fb734f7106",
            "1d92ff6ab6",
        ];
        assert_eq!(hashes, released);
    }

    #[test]
    fn only_what_pods_depend_on_is_a_cause() {
        use Component::{Marathon, Master, MesosProxy, Slave};
        for (spec, component, expected) in [
            (json!({"masters": {"image": "x"}}), Master, true),
            (json!({"masters": {"image": "x"}}), Slave, false),
            (json!({"masters": {"replicas": 5}}), Master, true),
            (json!({"masters": {"storage": {"size": "9Gi"}}}), Master, false),
            (json!({"marathon": {"replicas": 5}}), Marathon, false),
            (json!({"marathon": {"resources": {}}}), Marathon, true),
            (json!({"proxies": {"holdTimeout": 1}}), MesosProxy, false),
            (json!({"proxies": {"from": [{}]}}), MesosProxy, false),
        ] {
            let is_cause = hash(spec.clone(), component) != hash(json!({}), component);
            assert_eq!(is_cause, expected, "{spec} for {component}");
        }
    }
}
