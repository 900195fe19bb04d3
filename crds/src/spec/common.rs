//! Fields that all blocks have.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{EnvVar, LocalObjectReference, ResourceRequirements, Toleration};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// How a Service is reached.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceType {
    /// From inside the cluster.
    #[default]
    ClusterIP,
    /// Also at a port of every node.
    NodePort,
    /// Also through the provider's load balancer.
    LoadBalancer,
}

/// Variables that identify a program and its cloud. With other values, programs would lose data or could not be reached.
pub const DERIVED_VARIABLES: [&str; 15] = [
    "LIBPROCESS_IP",
    "LIBPROCESS_PORT",
    "MARATHON_HOSTNAME",
    "MARATHON_MASTER",
    "MARATHON_ZK",
    "MESOS_CGROUPS_ROOT",
    "MESOS_HOSTNAME",
    "MESOS_IP",
    "MESOS_MASTER",
    "MESOS_PORT",
    "MESOS_QUORUM",
    "MESOS_WORK_DIR",
    "MESOS_ZK",
    "POD_NAME",
    "ZOOCFGDIR",
];

/// How the pods of one component are run. The same fields in every block.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodSettings {
    /// When the image is pulled. If left out, Kubernetes decides: always for `latest`, otherwise when the node lacks it.
    ///
    /// - `Always`: whenever a container starts.
    /// - `IfNotPresent`: when the node lacks it.
    /// - `Never`: the node must have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<ImagePullPolicy>,
    /// Secrets with the credentials for the image's registry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub image_pull_secrets: Vec<LocalObjectReference>,
    /// Environment variables of the program. They override those that the operator sets, except the ones that it derives from the
    /// rest of the spec.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(
        merge_strategy = ListMerge::Map(vec!["name".into()]),
        validation = Rule::new(format!("self.all(variable, !(variable.name in {DERIVED_VARIABLES:?}))")).message(
            format!("env must not set {}: the operator derives them from the rest of the spec", DERIVED_VARIABLES.join(", ")).as_str()
        )
    )]
    pub env: Vec<EnvVar>,
    /// Labels of the nodes that can run these pods.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_selector: BTreeMap<String, String>,
    /// Taints that these pods tolerate.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tolerations: Vec<Toleration>,
    /// Affinity of these pods, as in a pod's spec.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "affinity")]
    pub affinity: Option<serde_json::Value>,
    /// PodTemplateSpec that is merged over the operator's own. Items of lists are matched by their name. Use it for settings that no
    /// other field offers: only the names and types of its fields are checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "opaque_object")]
    pub pod_overrides: Option<serde_json::Value>,
}

/// When an image is pulled.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImagePullPolicy {
    /// At every start of a container.
    Always,
    /// When the node does not have it.
    IfNotPresent,
    /// Never: the node must have it.
    Never,
}

/// The volume of each member of a component.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("isQuantity(self.size) && quantity(self.size).isGreaterThan(quantity('0'))")
        .message("storage.size must be a quantity above 0, such as 1Gi"),
    validation = Rule::new(
        "has(self.storageClassName) == has(oldSelf.storageClassName) && \
         (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)"
    ).message("storage.storageClassName cannot change: existing volumes stay in their class")
)]
pub struct Storage {
    /// Size of each volume. Smaller volumes are enlarged if their StorageClass allows it; larger ones stay as they are.
    #[serde(default = "default_size")]
    #[schemars(schema_with = "quantity")]
    pub size: Quantity,
    /// StorageClass of the volumes (immutable). If left out, the cluster's default class is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// What happens to the volumes when the cloud is deleted or scaled down.
    ///
    /// - `Retain`: they stay, and a new cloud with the same name uses them again.
    /// - `Delete`: they are deleted.
    ///
    /// When a new member takes the place of a removed one, the old volume is always deleted. A change takes effect as soon as
    /// `status.observedGeneration` has reached it, even in a paused cloud.
    #[serde(default)]
    pub reclaim: Reclaim,
}

impl Default for Storage {
    fn default() -> Self {
        Self {
            size: default_size(),
            storage_class_name: None,
            reclaim: Reclaim::default(),
        }
    }
}

/// What happens to the volume of a member that was removed.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reclaim {
    /// It stays, and a new cloud of the same name uses it again. The volume of a removed member is deleted when a new member
    /// takes its place, because outdated data must not vote.
    #[default]
    Retain,
    /// It is deleted with the cloud, or when the spec no longer has its member. Nothing else deletes it, not even scaling or
    /// deleting its StatefulSet.
    Delete,
}

/// Resources with a memory limit. The requests keep the pod from being starved on a busy node.
pub(super) fn resources(cpu: &str, memory: &str, memory_limit: &str) -> ResourceRequirements {
    let quantities = |pairs: &[(&str, &str)]| {
        Some(
            pairs
                .iter()
                .map(|(k, v)| ((*k).to_owned(), Quantity((*v).to_owned())))
                .collect(),
        )
    };
    ResourceRequirements {
        requests: quantities(&[("cpu", cpu), ("memory", memory)]),
        limits: quantities(&[("memory", memory_limit)]),
        ..ResourceRequirements::default()
    }
}

fn default_size() -> Quantity {
    Quantity("1Gi".to_owned())
}

/// For fields of list items: Argo CD compares lists as a whole, so a default that the API server adds would count as a difference.
pub(super) fn without_default(schema: &mut Schema) {
    schema.remove("default");
}

/// For `resources`: says what is wrong with a quantity. Without limits to its length the API server takes no rule on a map.
pub(super) fn checked_quantities(schema: &mut Schema) {
    for field in ["limits", "requests"] {
        if let Some(Value::Object(quantities)) = schema.pointer_mut(&format!("/properties/{field}")) {
            quantities.insert("maxProperties".to_owned(), json!(16));
            // "A quantity, or not a string". Before 1.34, the API server estimates the cost as if an int-or-string were as long
            // as a whole request. Its budget allows one pass over the value, and `string(self)` or `==` would count as a second.
            // `type(self)` is missing in the implementation of CEL that `render` uses.
            let rule = json!({
                "rule": "isQuantity(self) || !('%s'.format([self]) in [self])",
                "message": "must be a Kubernetes quantity, such as 500m, 2 or 1Gi",
            });
            quantities["additionalProperties"]["maxLength"] = json!(32);
            quantities["additionalProperties"]["x-kubernetes-validations"] = json!([rule]);
        }
    }
}

/// Quantities as a plain string, so that the CEL rules can compare them.
fn quantity(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "string", "minLength": 1, "maxLength": 32})
}

/// Kubernetes checks the content when a pod is created. The full schema would be half of the whole definition.
fn affinity(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "properties": {
            "nodeAffinity": opaque(), "podAffinity": opaque(), "podAntiAffinity": opaque()
        }
    })
}

fn opaque_object(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "object", "x-kubernetes-preserve-unknown-fields": true})
}

fn opaque() -> serde_json::Value {
    serde_json::json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MesosCloud;

    /// `render` and `kubectl mesos check` evaluate the rules with another implementation of CEL than the API server's.
    #[test]
    fn quantities_are_checked_without_an_api_server() {
        for (memory, is_valid) in [(json!("1Gi"), true), (json!(2), true), (json!("1GB"), false)] {
            let spec = json!({"masters": {"resources": {"limits": {"memory": memory}}}});
            let cloud = MesosCloud::new("blue", serde_json::from_value(spec).unwrap());
            let errors = cloud.validate_cel().err();
            assert_eq!(errors.is_none(), is_valid, "{memory}: {errors:?}");
            assert!(
                is_valid || format!("{errors:?}").contains("must be a Kubernetes quantity"),
                "{errors:?}"
            );
        }
    }
}
