//! Removes objects of the operator, and waits until its namespace is gone.

use std::time::Duration;

use anyhow::{Context as _, Result};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{DeleteParams, DynamicObject, ListParams};
use kube::runtime::wait::{await_condition, conditions};
use kube::{Api, Client, ResourceExt as _};
use tokio::time::timeout;

use super::error::api_error;
use super::manifests::{self, NAMESPACE, SELECTOR, api, resource};

/// Longest wait until something is gone.
pub const END_TIMEOUT: Duration = Duration::from_secs(120);

/// If the operator's namespace is being deleted, waits until it is gone, because it accepts no objects until then.
pub async fn wait_for_end(client: &Client) -> Result<()> {
    let namespaces = Api::<Namespace>::all(client.clone());
    let found = namespaces.get_opt(NAMESPACE).await.map_err(api_error)?;
    if let Some(ending) = found.filter(|namespace| namespace.metadata.deletion_timestamp.is_some()) {
        let uid = ending.uid().unwrap_or_default();
        let gone = await_condition(namespaces, NAMESPACE, conditions::is_deleted(&uid));
        timeout(END_TIMEOUT, gone).await.with_context(|| {
            format!("timed out waiting for namespace {NAMESPACE} to be deleted: `kubectl describe namespace {NAMESPACE}` shows why")
        })??;
    }
    Ok(())
}

/// Removes the operator's objects except these: those that another release had, or that gave permissions in other namespaces. Returns how
/// many there were.
pub async fn remove_others(client: &Client, kept: &[DynamicObject]) -> Result<usize> {
    let id = |object: &DynamicObject| {
        let kind = manifests::kind(object).to_owned();
        (kind, object.namespace(), object.name_any())
    };
    let kept: Vec<_> = kept.iter().map(id).collect();
    let known = manifests::all_objects()?;
    let mut all = known.clone();
    let mut kinds = Vec::new();
    let selected = ListParams::default().labels(SELECTOR);
    for object in &known {
        let resource = resource(object)?;
        if kinds.contains(&resource) {
            continue;
        }
        let objects = Api::<DynamicObject>::all_with(client.clone(), &resource);
        // Only their metadata: Kubernetes 1.30 sends an empty list of admission policies without `items`, which kube cannot read.
        for found in objects.list_metadata(&selected).await.map_err(api_error)? {
            all.push(DynamicObject {
                metadata: found.metadata,
                ..DynamicObject::new("", &resource)
            });
        }
        kinds.push(resource);
    }
    let mut removed = 0;
    for object in all {
        if manifests::kind(&object) == "Namespace" || kept.contains(&id(&object)) {
            continue;
        }
        let (name, objects) = (object.name_any(), api(client, &object)?);
        match objects.delete(&name, &DeleteParams::default()).await {
            Ok(_) => removed += 1,
            Err(kube::Error::Api(status)) if status.is_not_found() => {}
            Err(error) => return Err(api_error(error).context(format!("{name} cannot be deleted"))),
        }
    }
    Ok(removed)
}
