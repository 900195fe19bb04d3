//! The operator: starting, stopping and replacing its pods, and reading what it requests from the API server.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, ListParams, LogParams, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use crate::cluster::ignore_not_found;
use crate::pod::is_pod_ready;
use crate::wait::{eventually, wait_for_object};
use crate::{Cloud, Cluster, Context as _, Result, node};

/// Its namespace.
pub const NAMESPACE: &str = "mesoscloud-system";
/// Name of its Deployment, and of the Lease that the leading pod holds.
pub const NAME: &str = "mesoscloud-operator";
/// How many pods it usually has: one leads, the other stands by.
pub const REPLICAS: i32 = 2;
const SELECTOR: &str = "app.kubernetes.io/name=mesoscloud-operator";
const AUDIT_LOG: &str = "/var/log/kubernetes/audit.log";
const TIMEOUT: Duration = Duration::from_secs(90);

/// Scales its Deployment, and waits until that many pods are ready, or until all pods are gone.
pub async fn scale(cluster: &Cluster, replicas: i32) -> Result {
    patch_deployment(cluster, json!({"spec": {"replicas": replicas}})).await?;
    // The Deployment does not count pods that are still ending.
    if replicas == 0 {
        let (pods, ours) = (
            cluster.api::<Pod>(NAMESPACE),
            ListParams::default().labels(SELECTOR),
        );
        eventually("the operator has ended", async || {
            let left = pods.list(&ours).await?.items.len();
            Ok((left == 0).then_some(()).ok_or(format!("{left} pods are left")))
        })
        .await?;
    }
    Ok(())
}

/// Ends all its pods, and starts new ones.
pub async fn restart(cluster: &Cluster) -> Result {
    scale(cluster, 0).await?;
    scale(cluster, REPLICAS).await
}

/// Kills the leading pod, and waits until another one leads.
pub async fn kill(cluster: &Cluster) -> Result {
    let killed = leader_pod(cluster).await?;
    node::signal_pod(&killed, "SIGKILL").await?;
    // The pod is deleted because the kubelet restarts a container that is killed repeatedly later and later.
    let pods: Api<Pod> = cluster.api(NAMESPACE);
    let force = DeleteParams::default().grace_period(0);
    ignore_not_found(pods.delete(&killed.name_any(), &force).await)?;
    let is_next = |pod: &Pod| pod.uid() != killed.uid() && is_pod_ready(pod);
    wait_for_leader(cluster, "another operator leads", is_next)
        .await
        .map(drop)
}

/// What its leading pod has logged.
pub async fn log(cluster: &Cluster) -> Result<String> {
    let leader = leader_pod(cluster).await?.name_any();
    let pods: Api<Pod> = cluster.api(NAMESPACE);
    Ok(pods.logs(&leader, &LogParams::default()).await?)
}

/// How many lines of the leading pod's log contain both the message and the name.
pub async fn count_log_lines(cluster: &Cluster, message: &str, name: &str) -> Result<usize> {
    let log = log(cluster).await?;
    let lines = log
        .lines()
        .filter(|line| line.contains(message) && line.contains(name));
    Ok(lines.count())
}

/// The image in its Deployment.
pub async fn image(cluster: &Cluster) -> Result<String> {
    let deployment = cluster.api::<Deployment>(NAMESPACE).get(NAME).await?;
    let template = deployment.spec.and_then(|s| s.template.spec);
    let container = template.and_then(|t| t.containers.into_iter().next());
    container
        .and_then(|c| c.image)
        .context("the operator has no image")
}

/// Changes the image in its Deployment, and waits until that is rolled out.
pub async fn set_image(cluster: &Cluster, image: &str) -> Result {
    patch_container(cluster, json!({"name": "operator", "image": image})).await
}

/// Allows external estates in these networks, and waits until that is rolled out.
pub async fn set_external_networks(cluster: &Cluster, networks: &str) -> Result {
    let env = json!([{"name": "MESOSCLOUD_EXTERNAL_NETWORKS", "value": networks}]);
    patch_container(cluster, json!({"name": "operator", "env": env})).await
}

async fn patch_container(cluster: &Cluster, container: Value) -> Result {
    let patch = json!({"spec": {"template": {"spec": {"containers": [container]}}}});
    patch_deployment(cluster, patch).await
}

/// Waits until the leading pod runs this image.
pub async fn wait_for_image(cluster: &Cluster, image: &str) -> Result {
    let runs_image = |pod: &Pod| {
        let mut containers = pod.spec.iter().flat_map(|spec| &spec.containers);
        containers.any(|container| container.image.as_deref() == Some(image))
    };
    wait_for_leader(cluster, "the leading operator runs that image", runs_image)
        .await
        .map(drop)
}

/// Patches its Deployment, and waits until the change is rolled out.
async fn patch_deployment(cluster: &Cluster, patch: Value) -> Result {
    let deployments: Api<Deployment> = cluster.api(NAMESPACE);
    deployments
        .patch(NAME, &PatchParams::default(), &Patch::Strategic(patch))
        .await
        .context("is the operator installed? `make up` does it")?;
    wait_for_object(deployments, NAME, "is rolled out", TIMEOUT, |deployment| {
        let deployment = deployment?;
        let status = deployment.status.as_ref()?;
        let wanted = deployment.spec.as_ref()?.replicas;
        let counts = [status.replicas, status.updated_replicas, status.ready_replicas];
        let is_current = status.observed_generation == deployment.metadata.generation;
        let is_complete = counts
            .iter()
            .all(|n| n.unwrap_or_default() == wanted.unwrap_or_default());
        (is_current && is_complete).then_some(())
    })
    .await
}

/// Waits until one of its pods holds the Lease, and returns that pod.
pub async fn leader_pod(cluster: &Cluster) -> Result<Pod> {
    wait_for_leader(cluster, "an operator leads", |_| true).await
}

/// Waits until `is_wanted` accepts the pod that holds the Lease, and returns that pod.
async fn wait_for_leader(cluster: &Cluster, what: &str, is_wanted: impl Fn(&Pod) -> bool) -> Result<Pod> {
    eventually(what, async || {
        let lease = cluster.api::<Lease>(NAMESPACE).get(NAME).await?;
        let holder = lease.spec.and_then(|spec| spec.holder_identity);
        let holder = holder.context("none does")?;
        let pod = cluster.api::<Pod>(NAMESPACE).get(&holder).await?;
        Ok(if is_wanted(&pod) { Ok(pod) } else { Err(holder) })
    })
    .await
}

/// Deletes the cloud's Role, and waits until the operator has recreated it. This shows that the operator is working and has processed the
/// cloud.
pub async fn provoke_repair(cloud: &Cloud) -> Result {
    let objects = cloud.objects().await?;
    let role = objects
        .iter()
        .find(|o| o.kind.kind == "Role")
        .context("the cloud has no Role")?;
    role.delete_and_wait_for_successor().await?;
    Ok(())
}

/// One request of the operator, from the API server's audit log.
#[derive(Clone, Debug)]
pub struct Request {
    /// `get`, `list`, `watch`, `create`, `patch` and so on.
    pub verb: String,
    /// Path and parameters.
    pub uri: String,
    /// When the API server received it.
    pub at: Timestamp,
}

impl Request {
    /// Whether it changes something.
    pub fn is_write(&self) -> bool {
        !matches!(self.verb.as_str(), "get" | "list" | "watch")
    }
}

/// The API server's audit log of the operator's requests, from a certain moment on.
pub struct AuditLog {
    length: u64,
}

impl AuditLog {
    /// The log of all later requests.
    pub async fn from_now_on() -> Result<Self> {
        let length = node::run(&["stat", "-c", "%s", AUDIT_LOG], "").await?;
        Ok(Self {
            length: length.trim().parse()?,
        })
    }

    /// The requests of the operator since then.
    pub async fn requests(&self) -> Result<Vec<Request>> {
        let from = format!("+{}", self.length + 1);
        let log = node::run(&["tail", "-c", &from, AUDIT_LOG], "").await?;
        let requests = log.lines().map(|line| {
            let event: Value = serde_json::from_str(line).context(line)?;
            let text = |key: &str| event[key].as_str().unwrap_or_default().to_owned();
            Ok(Request {
                verb: text("verb"),
                uri: text("requestURI"),
                at: text("requestReceivedTimestamp").parse().context(line)?,
            })
        });
        requests.collect()
    }
}
