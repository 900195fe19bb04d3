//! The record of the nodes' ports that clouds have: a ConfigMap that only the operator writes, and that keeps a deleted cloud until its last
//! slave has ended. What labels and annotations say counts once, for clouds of a release that had no record.

use futures::future::try_join;
use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, PodSpec};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{ListParams, Patch, PatchParams};
use kube::runtime::reflector::ObjectRef;
use kube::{Api, Resource, ResourceExt};
use mesoscloud_common::api_server::needs_person;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{COMPONENT_LABEL, INSTANCE_LABEL, MANAGER, SELECTOR};
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::spec::Engine;
use serde_json::{Map, Value, json};

use super::context::{Context, StoredPorts};
use crate::plan::slaves::live_ports::{are_settled, shown};
use crate::state::host_ports::{HostPorts, Record, assign, is_taken, key};
use crate::state::world::Objects;

/// Name of the ConfigMap.
const NAME: &str = "mesoscloud-host-ports";
/// How long a deleted slave can keep its ports. On a node that is silent for longer, it ends as soon as the node is back.
const LONGEST_END: SignedDuration = SignedDuration::from_hours(1);

/// The ports of the nodes for the cloud's slaves, and why they get no others. They are recorded before a slave gets them.
pub async fn host_ports(
    ctx: &Context,
    cloud: &MesosCloud,
    live: &Objects,
) -> kube::Result<(HostPorts, Option<Finding>)> {
    if !uses_ports(cloud) {
        return Ok(Default::default());
    }
    // Others wait until the record is written, so that none gets the same ports. After a failure it is read again.
    let mut known = ctx.host_ports.lock().await;
    let mut stored = match known.take() {
        Some(stored) => stored,
        None => read(ctx).await?,
    };
    let key = key(&cloud.namespace().unwrap_or_default(), &cloud.name_any());
    if let Some(own @ [_]) = stored.clouds.get(&key).map(Vec::as_slice) {
        // What a cloud has does not depend on others.
        let mut alone = own.to_vec();
        let assigned = assign(cloud, &mut alone, &Record::new());
        if alone == own {
            *known = Some(stored);
            return Ok(assigned);
        }
    }
    let mut clouds = stored.clouds.clone();
    forget_unused(ctx, &mut clouds).await?;
    let mut own = clouds.remove(&key).unwrap_or_else(|| {
        // For example restored from a backup.
        let mut shown = shown(&cloud.spec.slaves, live);
        shown.retain(|given| !is_taken(given, &clouds));
        shown
    });
    let assigned = assign(cloud, &mut own, &clouds);
    if own.len() > 1 && are_settled(&cloud.spec.slaves, assigned.0, live) {
        own.drain(..own.len() - 1);
    }
    if !own.is_empty() {
        clouds.insert(key, own);
    }
    if clouds != stored.clouds {
        stored = write(ctx, stored.version, clouds).await?;
    }
    *known = Some(stored);
    Ok(assigned)
}

fn uses_ports(cloud: &MesosCloud) -> bool {
    cloud.spec.slaves.engine == Engine::Node && cloud.spec.external.is_none()
}

/// The ConfigMap is in the operator's namespace, or in the only one whose clouds it manages: it may write there.
fn maps(ctx: &Context) -> Api<ConfigMap> {
    let settings = &ctx.settings;
    let namespace = settings.watched_namespace.as_ref();
    Api::namespaced(
        ctx.client.clone(),
        namespace.unwrap_or(&settings.operator_namespace),
    )
}

/// Reads the record, and adds clouds that are not in it.
async fn read(ctx: &Context) -> kube::Result<StoredPorts> {
    let found = maps(ctx).get_opt(NAME).await?;
    let version = found.as_ref().and_then(ResourceExt::resource_version);
    let data = found.and_then(|map| map.data).unwrap_or_default().into_iter();
    let recorded = data.filter_map(|(key, given)| {
        let given = serde_json::from_str(&given);
        let given = given
            .inspect_err(|error| tracing::warn!(cloud = key, %error, "invalid record of the cloud's ports"));
        Some((key, given.ok()?))
    });
    let recorded: Record = recorded.collect();
    let mut clouds = recorded.clone();
    forget_unused(ctx, &mut clouds).await?;
    for cloud in ctx.stores.clouds.state() {
        let key = key(&cloud.namespace().unwrap_or_default(), &cloud.name_any());
        if clouds.contains_key(&key) {
            continue;
        }
        // Also one that cannot be read, or that changes its engine, may have slaves there.
        let spec = cloud.read().map(|cloud| cloud.spec).unwrap_or_default();
        let (sets, object) = (&ctx.stores.daemon_sets, ObjectRef::from_obj(&*cloud));
        sets.complete(&ctx.client, &object).await?;
        let live = Objects {
            daemon_sets: sets.of_cloud(&object).unwrap_or_default(),
            ..Objects::default()
        };
        let mut shown = shown(&spec.slaves, &live);
        // Without a record an earlier release was here, which may have given the same ports to several clouds.
        shown.retain(|given| version.is_none() || !is_taken(given, &clouds));
        if !shown.is_empty() {
            clouds.insert(key, shown);
        }
    }
    if clouds == recorded {
        return Ok(StoredPorts { version, clouds });
    }
    match write(ctx, version.clone(), clouds.clone()).await {
        // Clouds that keep their ports need no record.
        Err(error) if needs_person(&error) => {
            tracing::warn!(%error, "failed to write the record of the nodes' ports");
            Ok(StoredPorts { version, clouds })
        }
        written => written,
    }
}

async fn write(ctx: &Context, version: Option<String>, clouds: Record) -> kube::Result<StoredPorts> {
    let data = clouds
        .iter()
        .map(|(key, given)| (key.clone(), Value::from(json!(given).to_string())));
    let map = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": NAME, "resourceVersion": version},
        "data": data.collect::<Map<_, _>>(),
    });
    let params = PatchParams::apply(MANAGER).force();
    let written = maps(ctx).patch(NAME, &params, &Patch::Apply(map)).await?;
    Ok(StoredPorts {
        version: written.resource_version(),
        clouds,
    })
}

/// Removes the clouds that have no slaves in their nodes' network, and will have none: those that were deleted, or changed their engine.
async fn forget_unused(ctx: &Context, clouds: &mut Record) -> kube::Result<()> {
    let mut unused = Vec::new();
    for key in clouds.keys() {
        let Some((namespace, name)) = key.split_once('.') else {
            continue;
        };
        // The operator may not ask for slaves there, and gives no ports there.
        let watched = ctx.settings.watched_namespace.as_deref();
        if watched.is_some_and(|watched| watched != namespace) {
            unused.push(key.clone());
            continue;
        }
        let cloud = ctx.stores.clouds.get(&ObjectRef::new(name).within(namespace));
        // One that cannot be read keeps its slaves.
        let is_needed = cloud.is_some_and(|cloud| cloud.read().map_or(true, |cloud| uses_ports(&cloud)));
        if !is_needed && !has_slaves(ctx, namespace, name).await? {
            unused.push(key.clone());
        }
    }
    clouds.retain(|key, _| !unused.contains(key));
    Ok(())
}

/// Whether a cloud still has slaves in their nodes' network. The watches may be late, so the API server is asked.
async fn has_slaves(ctx: &Context, namespace: &str, cloud: &str) -> kube::Result<bool> {
    let label = Component::Slave.label();
    let slaves = format!("{SELECTOR},{INSTANCE_LABEL}={cloud},{COMPONENT_LABEL}={label}");
    let slaves = ListParams::default().labels(&slaves);
    let sets: Api<DaemonSet> = Api::namespaced(ctx.client.clone(), namespace);
    let pods: Api<Pod> = Api::namespaced(ctx.client.clone(), namespace);
    let (sets, pods) = try_join(sets.list(&slaves), pods.list(&slaves)).await?;
    let is_on_host = |pod: Option<&PodSpec>| pod.is_some_and(|pod| pod.host_network == Some(true));
    let mut sets = sets.iter().filter(|set| is_left(*set));
    let mut pods = pods.iter().filter(|pod| is_left(*pod));
    Ok(
        sets.any(|set| is_on_host(set.spec.as_ref().and_then(|spec| spec.template.spec.as_ref())))
            || pods.any(|pod| is_on_host(pod.spec.as_ref())),
    )
}

/// Whether a slave that was left by its cloud counts. Kubernetes deletes it soon, unless a user has made it and gave it no owner.
fn is_left(object: &impl Resource) -> bool {
    let deleted = object.meta().deletion_timestamp.as_ref();
    let is_late = deleted.is_some_and(|at| Timestamp::now().duration_since(at.0) > LONGEST_END);
    !object.owner_references().is_empty() && !is_late
}
