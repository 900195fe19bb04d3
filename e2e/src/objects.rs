//! Kubernetes objects whose kind is known only at run time, for tests that treat many kinds alike.

use std::collections::BTreeSet;
use std::time::Duration;

use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{ApiResource, DeleteParams, DynamicObject, ListParams};
use kube::discovery::{Discovery, Scope, verbs};
use kube::{Api, ResourceExt as _};
use mesoscloud_support::objects::patch_object;
use serde_json::Value;

use crate::wait::wait_for_object;
use crate::{Cloud, Cluster, Context as _, Result};

/// Time for the operator to notice and repair one object, even if it was killed a moment ago.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(60);

/// One object, of a kind known only at run time.
#[derive(Clone)]
pub struct Object {
    /// Its kind.
    pub kind: ApiResource,
    /// Its content.
    pub content: DynamicObject,
    api: Api<DynamicObject>,
}

impl Object {
    /// `Kind name`, for messages.
    pub fn title(&self) -> String {
        format!("{} {}", self.kind.kind, self.name())
    }

    /// Its name.
    pub fn name(&self) -> String {
        self.content.name_any()
    }

    /// A field of it, by JSON pointer; null if it does not exist.
    pub fn field(&self, pointer: &str) -> Value {
        field(&self.content, pointer)
    }

    /// Changes it by a merge patch; returns it as it is right after.
    pub async fn patch(&self, patch: &Value) -> Result<Self> {
        let content = patch_object(&self.api, &self.name(), patch)
            .await
            .context(self.title())?;
        Ok(Self {
            content,
            ..self.clone()
        })
    }

    /// Deletes it, and waits until the operator has created it again; returns the new object.
    pub async fn delete_and_wait_for_successor(&self) -> Result<Self> {
        self.api
            .delete(&self.name(), &DeleteParams::background())
            .await
            .context(self.title())?;
        let uid = self.content.uid();
        self.wait_until("exists again", |content| {
            content.uid() != uid && content.metadata.deletion_timestamp.is_none()
        })
        .await
    }

    /// Waits until `is_wanted` accepts it, and returns its state at that time.
    pub async fn wait_until(
        &self,
        what: &str,
        mut is_wanted: impl FnMut(&DynamicObject) -> bool,
    ) -> Result<Self> {
        let content = wait_for_object(self.api.clone(), &self.name(), what, REPAIR_TIMEOUT, |object| {
            object.filter(|content| is_wanted(content)).cloned()
        })
        .await
        .context(&self.kind.kind)?;
        Ok(Self {
            content,
            ..self.clone()
        })
    }
}

/// A field of an object, by JSON pointer; null if it does not exist.
pub fn field(content: &DynamicObject, pointer: &str) -> Value {
    let content = serde_json::to_value(content).unwrap_or_default();
    content.pointer(pointer).cloned().unwrap_or_default()
}

/// Everything that the operator created for a cloud.
pub async fn list_owned(cluster: &Cluster, cloud: &Cloud) -> Result<Vec<Object>> {
    let ours = ListParams::default().labels(&cloud.selector());
    // Configuration comes before the workloads that read it.
    let kinds = [
        ApiResource::erase::<ServiceAccount>(&()),
        ApiResource::erase::<Role>(&()),
        ApiResource::erase::<RoleBinding>(&()),
        ApiResource::erase::<ConfigMap>(&()),
        ApiResource::erase::<Service>(&()),
        ApiResource::erase::<Deployment>(&()),
        ApiResource::erase::<DaemonSet>(&()),
        ApiResource::erase::<PodDisruptionBudget>(&()),
        ApiResource::erase::<NetworkPolicy>(&()),
        ApiResource::erase::<StatefulSet>(&()),
    ];
    let mut all = Vec::new();
    for kind in kinds {
        let api = Api::namespaced_with(cluster.client.clone(), &cloud.namespace, &kind);
        let list = api.list(&ours).await?;
        all.extend(list.items.into_iter().map(|content| Object {
            kind: kind.clone(),
            content,
            api: api.clone(),
        }));
    }
    Ok(all)
}

/// `Kind name` of every object in a namespace that the selector matches, except events, which outlive what they are
/// about.
pub async fn list_titles(cluster: &Cluster, namespace: &str, selector: &str) -> Result<BTreeSet<String>> {
    let discovery = Discovery::new(cluster.client.clone()).run().await?;
    let mut found = BTreeSet::new();
    for (kind, capabilities) in discovery
        .groups()
        .flat_map(kube::discovery::ApiGroup::recommended_resources)
    {
        if capabilities.scope != Scope::Namespaced
            || !capabilities.supports_operation(verbs::LIST)
            || kind.kind == "Event"
        {
            continue;
        }
        let api = Api::<DynamicObject>::namespaced_with(cluster.client.clone(), namespace, &kind);
        let list = api
            .list_metadata(&ListParams::default().labels(selector))
            .await
            .context(&kind.plural)?;
        found.extend(
            list.iter()
                .map(|object| format!("{} {}", kind.kind, object.name_any())),
        );
    }
    Ok(found)
}
