//! Kubernetes objects, and changes to them, written as JSON.

use std::fmt::Debug;

use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Error, Result};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// A MarathonApp with this definition.
pub fn declared_app(name: &str, cloud: &str, app: impl Serialize) -> Value {
    json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name},
        "spec": {"cloudRef": {"name": cloud}, "app": app},
    })
}

/// Creates an object.
pub async fn create_object<K>(api: &Api<K>, object: Value) -> Result<K>
where
    K: Clone + Debug + Serialize + DeserializeOwned,
{
    let object = serde_json::from_value(object).map_err(Error::SerdeError)?;
    api.create(&PostParams::default(), &object).await
}

/// Changes these fields of an object, as `kubectl patch --type merge` does.
pub async fn patch_object<K>(api: &Api<K>, name: &str, fields: impl Serialize + Debug) -> Result<K>
where
    K: Clone + Debug + DeserializeOwned,
{
    api.patch(name, &PatchParams::default(), &Patch::Merge(fields))
        .await
}

/// A MesosCloud with this name and spec.
pub fn declared_cloud(name: &str, spec: impl Serialize) -> Value {
    json!({"apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": name}, "spec": spec})
}

/// A JSON object in which these top-level fields are added or replaced.
pub fn with_fields(mut object: Value, fields: impl Serialize) -> Value {
    object
        .as_object_mut()
        .unwrap()
        .append(json!(fields).as_object_mut().unwrap());
    object
}

/// JSON as the type that a test needs.
#[track_caller]
pub fn typed<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).unwrap()
}
