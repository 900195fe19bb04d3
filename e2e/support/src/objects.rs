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
