//! A MesosCloud and its objects.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{ApiResource, DeleteParams, DynamicObject, ListParams, LogParams, PostParams};
use kube::{Api, ResourceExt as _};
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::status::{Endpoint, Leader, MesosCloudStatus};
use mesoscloud_support::objects::patch_object;
use serde_json::{Value, json};

use crate::cluster::ignore_not_found;
use crate::images::sample_images;
use crate::pod::{PodIdentities, PodIdentity, is_pod_ready, pod_address};
use crate::wait::{eventually, wait_for_object};
use crate::{Cluster, Context as _, Error, Result, node, objects};

/// Time for a whole cloud to get ready, even on a busy machine.
pub const READY_TIMEOUT: Duration = Duration::from_secs(300);
/// Time for the operator to set a condition. `Stalled` is only set when a problem has lasted for a minute.
pub const CONDITION_TIMEOUT: Duration = Duration::from_secs(180);
/// Port of the node that leads to Mesos, of a cloud with [`fixed_node_ports`].
pub const MESOS_NODE_PORT: i32 = 30250;
/// Port of the node that leads to Marathon, of a cloud with [`fixed_node_ports`].
pub const MARATHON_NODE_PORT: i32 = 30280;
/// Port of the node that leads to ZooKeeper, of a cloud with [`fixed_node_ports`].
pub const ZOOKEEPER_NODE_PORT: i32 = 30281;

/// One MesosCloud, which may or may not exist.
#[derive(Clone)]
pub struct Cloud {
    /// The cluster that it belongs to.
    pub cluster: Cluster,
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub name: String,
}

impl Cloud {
    /// The cloud of this name.
    pub fn new(cluster: &Cluster, namespace: &str, name: &str) -> Self {
        Self {
            cluster: cluster.clone(),
            namespace: namespace.to_owned(),
            name: name.to_owned(),
        }
    }

    /// The MesosClouds of its namespace.
    pub fn api(&self) -> Api<MesosCloud> {
        self.cluster.api(&self.namespace)
    }

    /// The pods of its namespace.
    pub fn pod_api(&self) -> Api<Pod> {
        self.cluster.api(&self.namespace)
    }

    /// Creates it.
    pub async fn create(&self, spec: &Value) -> Result<(), kube::Error> {
        // Some tests send what the Rust types cannot express.
        let kind = ApiResource::erase::<MesosCloud>(&());
        let object = DynamicObject::new(&self.name, &kind).data(json!({"spec": spec}));
        let api = Api::namespaced_with(self.cluster.client.clone(), &self.namespace, &kind);
        api.create(&PostParams::default(), &object).await.map(drop)
    }

    /// Changes its spec by a merge patch.
    pub async fn patch_spec(&self, spec: &Value) -> Result<(), kube::Error> {
        patch_object(&self.api(), &self.name, json!({"spec": spec}))
            .await
            .map(drop)
    }

    /// Its status as it is now.
    pub async fn status(&self) -> Result<MesosCloudStatus> {
        let object = self.api().get(&self.name).await?;
        object.status.context("the cloud has no status")
    }

    /// The leading master, by its status.
    pub async fn mesos_leader(&self) -> Result<Leader> {
        let leader = self.status().await?.leaders.mesos;
        leader.context("no Mesos leader")
    }

    /// Waits until its status is about the current spec and `find` finds in it what it looks for.
    pub async fn wait_for_status<T>(
        &self,
        what: &str,
        timeout: Duration,
        mut find: impl FnMut(&MesosCloudStatus) -> Option<T>,
    ) -> Result<T> {
        wait_for_object(self.api(), &self.name, what, timeout, |cloud| {
            let cloud = cloud?;
            let status = cloud.status.as_ref()?;
            let is_current = status.observed_generation == cloud.metadata.generation;
            is_current.then(|| find(status)).flatten()
        })
        .await
    }

    /// Waits for a condition of this type, status and reason; returns it.
    pub async fn wait_for_condition(&self, type_: &str, status: &str, reason: &str) -> Result<Condition> {
        let what = format!("has condition {type_}={status} ({reason})");
        self.wait_for_status(&what, CONDITION_TIMEOUT, |s| {
            let mut conditions = s.conditions.iter();
            conditions
                .find(|c| c.type_ == type_ && c.status == status && c.reason == reason)
                .cloned()
        })
        .await
    }

    /// Waits until its condition `Ready` is true.
    pub async fn wait_until_ready(&self) -> Result<MesosCloudStatus> {
        self.wait_for_status("is Ready", READY_TIMEOUT, |status| {
            status.is_ready().then(|| status.clone())
        })
        .await
    }

    /// Waits until its condition `Ready` is true and all its pods exist and are ready. The status alone is not
    /// enough: right after a failure it may still be the one from before.
    pub async fn wait_until_settled(&self) -> Result<MesosCloudStatus> {
        let status = self.wait_until_ready().await?;
        let members = status.zookeeper.desired + status.masters.desired + status.marathon.desired;
        let pods = members + status.slaves.desired + status.proxies.desired;
        self.wait_for_ready_pods(pods.try_into()?).await?;
        self.wait_until_ready().await
    }

    /// Waits until it has exactly `count` pods, and all of them are ready.
    pub async fn wait_for_ready_pods(&self, count: usize) -> Result {
        eventually(&format!("{} has {count} ready pods", self.name), async || {
            let pods = self.pods(None).await?;
            let ready = pods.iter().filter(|pod| is_pod_ready(pod)).count();
            let is_complete = pods.len() == count && ready == count;
            Ok(is_complete
                .then_some(())
                .ok_or_else(|| format!("{ready} of {} are ready", pods.len())))
        })
        .await
    }

    /// Its pods, or those of one component.
    pub async fn pods(&self, component: Option<&str>) -> Result<Vec<Pod>> {
        let mut selector = self.selector();
        if let Some(component) = component {
            selector = format!("{selector},app.kubernetes.io/component={component}");
        }
        let list = self
            .pod_api()
            .list(&ListParams::default().labels(&selector))
            .await?;
        Ok(list.items)
    }

    /// The identities of its pods.
    pub async fn pod_identities(&self) -> Result<PodIdentities> {
        let pods = self.pods(None).await?;
        Ok(pods
            .iter()
            .map(|pod| (pod.name_any(), PodIdentity::of(pod)))
            .collect())
    }

    /// Waits until a pod is no longer the one that it was `before`, and is ready. The new identity matters because
    /// right after a failure the old pod still counts as ready.
    pub async fn wait_for_restart(&self, name: &str, before: &PodIdentity) -> Result {
        wait_for_object(self.pod_api(), name, "is back", READY_TIMEOUT, |pod| {
            let pod = pod?;
            (PodIdentity::of(pod) != *before && is_pod_ready(pod)).then_some(())
        })
        .await
    }

    /// The pod of the leading ZooKeeper member, according to the members' answers.
    pub async fn leading_zookeeper(&self) -> Result<Pod> {
        for member in self.pods(Some("zookeeper")).await? {
            let answer = node::netcat(&pod_address(&member)?, 2181, "srvr").await?;
            if zookeeper_mode(&answer) == Some("leader") {
                return Ok(member);
            }
        }
        Err(Error::new("no ZooKeeper leads"))
    }

    /// Deletes one of its pods. With `force`, the pod has no time to shut down.
    pub async fn delete_pod(&self, name: &str, force: bool) -> Result {
        let params = DeleteParams {
            grace_period_seconds: force.then_some(0),
            ..DeleteParams::default()
        };
        self.pod_api().delete(name, &params).await.context(name)?;
        Ok(())
    }

    /// What a container of one of its pods has logged.
    pub async fn log(&self, pod: &str, container: &str) -> Result<String> {
        let params = LogParams {
            container: Some(container.to_owned()),
            ..LogParams::default()
        };
        Ok(self.pod_api().logs(pod, &params).await?)
    }

    /// Deletes it, and waits until it and all its pods are gone.
    pub async fn delete(&self) -> Result {
        self.delete_object().await?;
        self.wait_for_ready_pods(0).await
    }

    /// Deletes it, and waits until it is gone. Its pods take longer.
    pub(crate) async fn delete_object(&self) -> Result {
        ignore_not_found(self.api().delete(&self.name, &DeleteParams::default()).await)?;
        wait_for_object(self.api(), &self.name, "is gone", CONDITION_TIMEOUT, |cloud| {
            cloud.is_none().then_some(())
        })
        .await
    }

    /// Label selector of everything that belongs to it.
    pub fn selector(&self) -> String {
        format!(
            "app.kubernetes.io/managed-by=mesoscloud-operator,app.kubernetes.io/instance={}",
            self.name
        )
    }

    /// Everything that the operator created for it.
    pub async fn objects(&self) -> Result<Vec<objects::Object>> {
        objects::list_owned(&self.cluster, self).await
    }
}

/// The spec of a cloud with one member of each component, changed by a merge patch.
pub fn small_spec(changes: Value) -> Value {
    // The node also runs the sample cloud.
    let little = json!({"requests": {"cpu": "1m", "memory": "32Mi"}});
    let mut spec = json!({
        "zookeeper": {"replicas": 1, "storage": {"reclaim": "Delete"}, "resources": little},
        "masters": {"replicas": 1, "storage": {"reclaim": "Delete"}, "resources": little},
        "marathon": {"replicas": 1, "resources": little},
        "slaves": {"perNode": 1, "resources": little},
        "proxies": {"resources": little},
    });
    merge(&mut spec, sample_images());
    merge(&mut spec, changes);
    spec
}

/// Settings of `spec.proxies.service` that publish a cloud's proxies at fixed ports of the node. Ports that
/// Kubernetes chooses might be those of tasks.
pub fn fixed_node_ports() -> Value {
    json!({"type": "NodePort", "nodePorts": {
        "mesos": MESOS_NODE_PORT, "marathon": MARATHON_NODE_PORT, "zookeeper": ZOOKEEPER_NODE_PORT
    }})
}

fn merge(into: &mut Value, changes: Value) {
    match (into, changes) {
        (Value::Object(into), Value::Object(changes)) => {
            for (key, value) in changes {
                merge(into.entry(key).or_insert(Value::Null), value);
            }
        }
        (into, value) => *into = value,
    }
}

/// The endpoint with this name.
pub fn find_endpoint<'a>(status: &'a MesosCloudStatus, name: &str) -> Result<&'a Endpoint> {
    let mut lines = status.endpoints.iter();
    lines
        .find(|e| e.name == name)
        .context(format!("no endpoint {name}"))
}

/// Whether a ZooKeeper member leads or follows, by its answer to `srvr` or `stat`.
pub fn zookeeper_mode(answer: &str) -> Option<&str> {
    answer.lines().find_map(|line| line.strip_prefix("Mode: "))
}
