//! Stops a cloud's Marathons while their state in ZooKeeper is replaced, and starts them again. Meanwhile the cloud is paused, or the
//! operator would start them.

use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{ListParams, Patch, PatchParams};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::workload;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;
use mesoscloud_marathon_api::responses::info::Info;
use mesoscloud_marathon_api::stored::original::ELECTIONS;
use reqwest::Method;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout_at};
use zookeeper_client::Error;

use super::session::{Route, Session};
use super::snapshot::child;
use crate::cluster::cloud::Cloud;
use crate::output::text::described;

/// Longest wait for the operator.
const PAUSE_TIMEOUT: Duration = Duration::from_secs(60);
/// Longest wait for the end of all Marathons, and of their sessions.
const STOP_TIMEOUT: Duration = Duration::from_secs(180);
/// Longest wait for a leading Marathon.
const START_TIMEOUT: Duration = Duration::from_secs(300);
const INTERVAL: Duration = Duration::from_millis(500);

/// Where the cloud's Marathon has its state.
pub fn path(cloud: &MesosCloud) -> &str {
    let external = cloud.spec.external.as_ref();
    external.map_or(&cloud.spec.marathon.zk_path, |estate| &estate.marathon_path)
}

/// Refuses an external cluster whose Marathons are running, because only somebody there can stop them.
pub async fn require_end(cloud: &Cloud) -> Result<()> {
    if let Some(candidate) = candidate(cloud).await? {
        bail!(
            "a Marathon of the external cluster is running ({candidate} in ZooKeeper): stop all of them, restore, and start them again"
        );
    }
    Ok(())
}

/// Waits until the operator has seen the pause.
async fn await_pause(cloud: &Cloud) -> Result<()> {
    wait(PAUSE_TIMEOUT, async || {
        let cloud = get(cloud).await?;
        let mut conditions = cloud.object.status.iter().flat_map(|status| &status.conditions);
        let is_paused = conditions.any(|known| known.reason == reason::PAUSED);
        ensure!(
            is_paused,
            "the operator has not paused the cloud: check that the operator is running"
        );
        Ok(())
    })
    .await
}

/// Stops the Marathons of a paused cloud.
pub async fn stop(cloud: &Cloud) -> Result<()> {
    await_pause(cloud).await?;
    scale(cloud, 0).await?;
    wait(STOP_TIMEOUT, async || {
        let selected = ListParams::default().labels(&cloud.selector(Component::Marathon));
        if let Some(pod) = cloud.api::<Pod>().list(&selected).await?.items.first() {
            let node = pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref());
            bail!(
                "the pod {} has not terminated. If its node {} is lost, delete that node",
                pod.name_any(),
                node.unwrap_or_default()
            );
        }
        match candidate(cloud).await? {
            Some(node) => bail!("a Marathon is still a candidate for leader ({node} in ZooKeeper): stop it"),
            None => Ok(()),
        }
    })
    .await
}

/// Whether the Marathons are meant to run.
pub async fn is_started(cloud: &Cloud) -> Result<bool> {
    let scale = cloud.api::<StatefulSet>().get_scale(&set_of(cloud)).await?;
    Ok(scale.spec.and_then(|spec| spec.replicas).unwrap_or_default() > 0)
}

/// Gives the stopped Marathons the image of the spec. The operator refuses an older one while a newer one leads, and the newer one would
/// convert the restored data again.
pub async fn set_image_back(cloud: &Cloud) -> Result<()> {
    let (sets, name) = (cloud.api::<StatefulSet>(), set_of(cloud));
    let (container, image) = (Component::Marathon.container(), &cloud.object.spec.marathon.image);
    let set = match sets.get(&name).await.map_err(Into::into) {
        // The first release needed no permission for that.
        Err(error) if is_forbidden(&error) => return Ok(()),
        set => set?,
    };
    let pod = set.spec.and_then(|spec| spec.template.spec);
    let mut containers = pod.into_iter().flat_map(|pod| pod.containers);
    if containers.any(|live| live.name == container && live.image.as_ref() != Some(image)) {
        let change =
            json!({"spec": {"template": {"spec": {"containers": [{"name": container, "image": image}]}}}});
        sets.patch(&name, &PatchParams::default(), &Patch::Strategic(change))
            .await?;
    }
    Ok(())
}

/// Starts the Marathons again.
pub async fn start(cloud: &Cloud) -> Result<()> {
    scale(cloud, cloud.object.spec.marathon.replicas).await
}

/// Waits until a Marathon leads, and returns the id of its framework if it has one.
pub async fn await_leader(cloud: &Cloud) -> Result<Option<String>> {
    wait(START_TIMEOUT, async || framework(&get(cloud).await?).await).await
}

/// The id with which the leading Marathon has registered.
pub async fn framework(cloud: &Cloud) -> Result<Option<String>> {
    let info = cloud.request_marathon(Method::GET, Info::PATH).await?;
    Ok(serde_json::from_value::<Info>(info)?.framework())
}

/// The node of a Marathon in one of the elections, while there is any.
async fn candidate(cloud: &Cloud) -> Result<Option<String>> {
    let session = Session::open(Route::Forwarded(cloud)).await?;
    let client = &session.client;
    for election in ELECTIONS {
        let folder = child(path(&cloud.object), election);
        let names = match client.list_children(&folder).await {
            Err(Error::NoNode) => Vec::new(),
            names => names?,
        };
        for name in names {
            let node = child(&folder, &name);
            let stat = client.check_stat(&node).await?;
            if stat.is_some_and(|stat| stat.ephemeral_owner != 0) {
                return Ok(Some(node));
            }
        }
    }
    Ok(None)
}

/// The cloud as it is now.
pub async fn get(cloud: &Cloud) -> Result<Cloud> {
    let object = cloud.api::<MesosCloud>().get(&cloud.object.name_any()).await?;
    let client = cloud.client.clone();
    Ok(Cloud { client, object })
}

fn set_of(cloud: &Cloud) -> String {
    workload(&cloud.object.name_any(), Component::Marathon)
}

async fn scale(cloud: &Cloud, replicas: i32) -> Result<()> {
    let (sets, name) = (cloud.api::<StatefulSet>(), set_of(cloud));
    let change = Patch::Merge(json!({"spec": {"replicas": replicas}}));
    let scaled = sets.patch_scale(&name, &PatchParams::default(), &change).await;
    scaled
        .map(drop)
        .with_context(|| format!("StatefulSet {name} cannot be scaled"))
}

/// Repeats an attempt until it succeeds. After the limit, the last error says what is missing.
pub async fn wait<T>(limit: Duration, mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + limit;
    let mut missing = anyhow!("the cluster does not respond");
    while let Ok(result) = timeout_at(deadline, attempt()).await {
        missing = match result {
            Ok(found) => return Ok(found),
            Err(error) if is_forbidden(&error) => return Err(error),
            Err(error) => error,
        };
        if timeout_at(deadline, sleep(INTERVAL)).await.is_err() {
            break;
        }
    }
    bail!("after {} s, {}", limit.as_secs(), described(&missing))
}

/// Whether the user lacks a permission.
pub fn is_forbidden(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(kube::Error::Api(status)) if [401, 403].contains(&status.code))
}
