//! A real API server without kubelets, an operator that runs against it, and helpers to work with both.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::{Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{Namespace, PodTemplateSpec};
use kube::api::{DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::reach::Networks;
use mesoscloud_crds::MesosCloud;
use mesoscloud_operator::external::Estates;
use mesoscloud_operator::plan::Settings;
use mesoscloud_operator::runtime::events::Publisher;
use mesoscloud_operator::runtime::health::Liveness;
use mesoscloud_operator::runtime::metrics::Metrics;
use mesoscloud_operator::{apps, controller};
pub use mesoscloud_support::api_server::{ApiServer, api, install, manifest_objects};
use mesoscloud_support::objects::patch_object;
use mesoscloud_support::{eventually, wait};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::oneshot;

/// Longest wait for anything. On a busy machine, the API server needs most of a minute for the largest objects.
pub const PATIENCE: Duration = Duration::from_secs(120);

pub const DRY_RUN: PostParams = PostParams {
    dry_run: true,
    field_manager: None,
};

/// A running operator. It ends when this is dropped.
pub struct Operator {
    _stop: oneshot::Sender<()>,
    /// What it knows of external estates.
    pub estates: Arc<Estates>,
    pub metrics: Arc<Metrics>,
}

impl Operator {
    /// Starts an operator for the clouds of one namespace, and waits until it has read every object.
    pub async fn start(client: Client, namespace: &str) -> Self {
        Self::start_with(client, namespace, "").await
    }

    /// The same, where external estates may be in these networks.
    pub async fn start_with(client: Client, namespace: &str, external_networks: &str) -> Self {
        let (stop, stopped) = oneshot::channel::<()>();
        let (ready, is_ready) = oneshot::channel::<()>();
        let settings = Settings {
            operator_image: "mesoscloud-operator:test".to_owned(),
            cluster_domain: "cluster.local".to_owned(),
            operator_namespace: "mesoscloud-system".to_owned(),
            watched_namespace: Some(namespace.to_owned()),
            concurrent_updates: 1,
        };
        let networks = external_networks.parse().unwrap();
        let estates = Arc::new(Estates::new(client.clone(), networks, Some(namespace.to_owned())));
        let metrics = Arc::new(Metrics::default());
        let stopped = futures::FutureExt::shared(async move { stopped.await.unwrap_or(()) });
        tokio::spawn(controller::run(
            client.clone(),
            settings,
            estates.clone(),
            Publisher::new(client, None),
            Liveness::default(),
            metrics.clone(),
            move || ready.send(()).unwrap_or(()),
            stopped,
        ));
        tokio::time::timeout(PATIENCE, is_ready).await.unwrap().unwrap();
        Self {
            _stop: stop,
            estates,
            metrics,
        }
    }

    /// Waits until its metrics contain this text.
    pub async fn wait_for_metric(&self, text: &str) {
        let find = async || self.metrics.text().contains(text).then_some(());
        eventually(&format!("the metrics have {text}"), PATIENCE, find).await;
    }
}

/// Has an operator look after the apps of one namespace, until the test ends.
pub fn start_apps(client: &Client, namespace: &'static str) {
    let estates = Arc::new(Estates::new(client.clone(), Networks::default(), None));
    let events = Publisher::new(client.clone(), None);
    tokio::spawn(apps::run(
        client.clone(),
        estates,
        events,
        Arc::default(),
        Some(namespace),
        pending(),
    ));
}

/// A cloud with this spec. It is not created yet.
pub fn cloud(namespace: &str, name: &str, spec: Value) -> MesosCloud {
    serde_json::from_value(json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud",
        "metadata": {"name": name, "namespace": namespace}, "spec": spec
    }))
    .unwrap()
}

pub async fn create_namespace(client: &Client, name: &str) {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
    Api::<Namespace>::all(client.clone())
        .patch(name, &PatchParams::apply("test"), &Patch::Apply(namespace))
        .await
        .unwrap();
}

/// Applies an object of any kind.
pub async fn apply(client: &Client, object: &DynamicObject) {
    api(client, object)
        .patch(
            &object.name_any(),
            &PatchParams::apply("test"),
            &Patch::Apply(object),
        )
        .await
        .unwrap();
}

/// Changes these fields of an object, as `kubectl patch --type merge` does.
pub async fn merge_patch<K>(api: &Api<K>, name: &str, fields: Value)
where
    K: Clone + Debug + DeserializeOwned,
{
    patch_object(api, name, fields).await.unwrap();
}

/// Changes these fields of an object's status.
pub async fn patch_status<K: DeserializeOwned>(api: &Api<K>, name: &str, fields: Value) {
    let (params, patch) = (PatchParams::default(), Patch::Merge(json!({"status": fields})));
    api.patch_status(name, &params, &patch).await.unwrap();
}

/// The objects of one kind in a namespace.
pub async fn list<K>(client: &Client, namespace: &str) -> Vec<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
{
    let api = Api::<K>::namespaced(client.clone(), namespace);
    api.list(&ListParams::default()).await.unwrap().items
}

/// The pod templates of a namespace's StatefulSets and Deployments, by name.
pub async fn pod_templates(client: &Client, namespace: &str) -> BTreeMap<String, PodTemplateSpec> {
    let sets = list::<StatefulSet>(client, namespace).await.into_iter();
    let proxies = list::<Deployment>(client, namespace).await.into_iter();
    sets.map(|set| (set.name_any(), set.spec.unwrap().template))
        .chain(proxies.map(|proxy| (proxy.name_any(), proxy.spec.unwrap().template)))
        .collect()
}

/// Watches the object of this name until `condition` holds, and returns the object. `what` describes the condition.
pub async fn wait_for_object<K>(
    api: Api<K>,
    name: &str,
    what: &str,
    mut condition: impl FnMut(&K) -> bool,
) -> K
where
    K: Resource + Clone + Debug + Serialize + DeserializeOwned + Send + 'static,
{
    let find = |state: Option<&K>| state.filter(|object| condition(object)).cloned();
    let found = wait::wait_for_object(api, name, what, PATIENCE, find).await;
    found.unwrap_or_else(|error| panic!("{error}"))
}
