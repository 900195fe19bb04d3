//! What the tests of the plan have in common.

use std::sync::Arc;

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::objects::typed;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::validate::{ValidatedCloud, validate};
use super::world::World;

/// A live object.
pub fn live<K: DeserializeOwned>(json: Value) -> Arc<K> {
    Arc::new(typed(json))
}

/// A disk of ZooKeeper that was enlarged to this size, while its volume has this capacity.
pub fn enlarged_disk(size: &str, capacity: &str, condition: &Value) -> Arc<PersistentVolumeClaim> {
    live(json!({
        "metadata": {"name": "data-c-zk-0", "labels": {"app.kubernetes.io/component": "zookeeper"}},
        "spec": {"resources": {"requests": {"storage": size}}},
        "status": {"phase": "Bound", "capacity": {"storage": capacity}, "conditions": [condition]},
    }))
}

/// The cloud `blue` in the namespace `estate`.
pub fn cloud(spec: Value) -> MesosCloud {
    let metadata = json!({"name": "blue", "namespace": "estate", "uid": "1", "generation": 1});
    typed(json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": metadata, "spec": spec,
    }))
}

/// The same, validated.
pub fn valid_cloud(spec: Value) -> ValidatedCloud {
    validate(&cloud(spec), "cluster.local", &World::default())
}

/// The same cloud with a status.
pub fn reported_cloud(spec: Value, status: Value) -> MesosCloud {
    MesosCloud {
        status: typed(status),
        ..cloud(spec)
    }
}

/// A condition in the status of a cloud.
pub fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
    json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": "1970-01-01T00:00:00Z"})
}

/// Asserts that a message contains these words, or that there is none if there are no words.
#[track_caller]
pub fn assert_says(message: Option<&str>, words: Option<&str>) {
    let is_expected = match (message, words) {
        (Some(message), Some(words)) => message.contains(words),
        _ => message == words,
    };
    assert!(is_expected, "{message:?} instead of {words:?}");
}
