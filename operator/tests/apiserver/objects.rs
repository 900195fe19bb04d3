//! The operator creates every object of a cloud, restores what somebody changes or deletes, and otherwise writes nothing.

use std::collections::BTreeMap;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use mesoscloud_common::cloud::names::SELECTOR;
use mesoscloud_crds::MesosCloud;
use mesoscloud_sidecars::haproxy::{ProxyState, STATE_KEY};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::conditions::condition;
use crate::server::{
    ApiServer, Operator, cloud, create_namespace, merge_patch, patch_status, wait_for_object,
};
use crate::{create_and_wait, create_cloud};

/// Calls an async function for each kind of object that the operator creates.
macro_rules! for_each_kind {
    ($macro:ident, $($argument:expr),*) => {
        $macro::<ServiceAccount>($($argument),*).await;
        $macro::<Role>($($argument),*).await;
        $macro::<RoleBinding>($($argument),*).await;
        $macro::<ConfigMap>($($argument),*).await;
        $macro::<Service>($($argument),*).await;
        $macro::<StatefulSet>($($argument),*).await;
        $macro::<Deployment>($($argument),*).await;
        $macro::<DaemonSet>($($argument),*).await;
        $macro::<PodDisruptionBudget>($($argument),*).await;
        $macro::<NetworkPolicy>($($argument),*).await;
    };
}

pub trait Object:
    Resource<DynamicType = (), Scope = NamespaceResourceScope>
    + Clone
    + std::fmt::Debug
    + DeserializeOwned
    + serde::Serialize
    + Send
    + Sync
    + 'static
{
}
impl<K> Object for K where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + std::fmt::Debug
        + DeserializeOwned
        + serde::Serialize
        + Send
        + Sync
        + 'static
{
}

/// Adds the resource version of each of the operator's objects of one kind to `versions`, by kind and name.
async fn collect_versions<K: Object>(
    client: &Client,
    ns: &str,
    versions: &mut BTreeMap<String, Option<String>>,
) {
    let list = Api::<K>::namespaced(client.clone(), ns)
        .list(&ListParams::default().labels(SELECTOR))
        .await
        .unwrap();
    versions.extend(
        list.iter()
            .map(|o| (format!("{} {}", K::kind(&()), o.name_any()), o.resource_version())),
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_spec_creates_a_complete_cloud() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "one").await;
    create_and_wait(&client, "one", "blue", json!({})).await;
    let mut versions = BTreeMap::new();
    for_each_kind!(collect_versions, &client, "one", &mut versions);
    let names: Vec<_> = versions.into_keys().collect();
    insta::assert_snapshot!(names.join("\n"));
    wait_for_object(
        Api::<ConfigMap>::namespaced(client.clone(), "one"),
        "blue-mesos-proxy",
        "lists the masters",
        |c| {
            c.data.as_ref().is_some_and(|data| {
                let lists = |master| data["haproxy.cfg"].contains(&format!("server {master} "));
                ["master-0", "master-1", "master-2"].into_iter().all(lists) && !lists("master-3")
            })
        },
    )
    .await;
    let cloud = wait_for_object(
        Api::<MesosCloud>::namespaced(client.clone(), "one"),
        "blue",
        "reports its addresses",
        |c| {
            c.status
                .as_ref()
                .is_some_and(|s| s.endpoints.len() == 3 + 3 + 2 + 3)
        },
    )
    .await;
    let status_of = |type_| condition(&cloud, type_).unwrap().status.as_str();
    assert_eq!(
        (status_of("Ready"), status_of("Reconciling"), status_of("Stalled")),
        ("False", "True", "False")
    );
}

/// The configuration cannot be written before the new member's Service has an address. Until then the old one must stay.
#[tokio::test(flavor = "multi_thread")]
async fn a_new_member_does_not_delete_the_configuration_of_its_proxy() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "ten").await;
    create_and_wait(&client, "ten", "blue", json!({})).await;
    let maps = Api::<ConfigMap>::namespaced(client.clone(), "ten");
    let before = maps.get("blue-marathon-proxy").await.unwrap();
    let grown = json!({"spec": {"marathon": {"replicas": 3}}});
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "ten");
    merge_patch(&clouds, "blue", grown).await;
    let after = wait_for_object(maps, "blue-marathon-proxy", "lists three Marathons", |c| {
        let state = c.data.as_ref().map(|data| data[STATE_KEY].as_str());
        let state: ProxyState = serde_json::from_str(state.unwrap_or_default()).unwrap();
        state.servers.len() == 3
    })
    .await;
    assert_eq!(
        after.uid(),
        before.uid(),
        "the ConfigMap was deleted and created again"
    );
}

/// Deletes each object of a kind and waits until it exists again. Then changes a label, which the operator must restore, and
/// adds a foreign annotation, which must stay.
async fn assert_restored<K: Object>(client: &Client, ns: &str) {
    let api = Api::<K>::namespaced(client.clone(), ns);
    for object in api.list(&ListParams::default().labels(SELECTOR)).await.unwrap() {
        let (name, uid) = (object.name_any(), object.uid());
        let address = |o: &K| serde_json::to_value(o).unwrap()["spec"]["clusterIP"].clone();
        api.delete(&name, &DeleteParams::background()).await.unwrap();
        let recreated = wait_for_object(api.clone(), &name, "exists again", |o| o.uid() != uid).await;
        if K::kind(&()) == "Service" {
            assert_eq!(
                address(&recreated),
                address(&object),
                "{name} has another address"
            );
        }
        let change = json!({"metadata": {
            "annotations": {"example.com/theirs": "stays"},
            "labels": {"app.kubernetes.io/name": "changed"},
        }});
        merge_patch(&api, &name, change).await;
        let restored = wait_for_object(api.clone(), &name, "has its label back", |o| {
            o.labels()
                .get("app.kubernetes.io/name")
                .is_some_and(|l| l == "mesoscloud")
        })
        .await;
        let foreign = restored.annotations().get("example.com/theirs");
        assert_eq!(foreign.map(String::as_str), Some("stays"), "{name}");
    }
}

/// Changes a field that the operator manages, and waits until it is as it was.
async fn assert_field_restored<K: Object>(client: &Client, name: &str, pointer: &str, change: Value) {
    let api = Api::<K>::namespaced(client.clone(), "two");
    let field = |object: &K| serde_json::to_value(object).unwrap().pointer(pointer).cloned();
    let before = field(&api.get(name).await.unwrap());
    let change = Patch::Merge(change);
    let changed = api.patch(name, &PatchParams::default(), &change).await.unwrap();
    assert_ne!(field(&changed), before, "{name}: {change:?}");
    let what = format!("has its {pointer} back");
    wait_for_object(api, name, &what, |object| field(object) == before).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_and_changed_objects_are_restored() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "two").await;
    create_and_wait(&client, "two", "blue", json!({})).await;
    for_each_kind!(assert_restored, &client, "two");

    let (mesos, master) = ("blue-mesos-proxy", "blue-master-0");
    let token = json!({"automountServiceAccountToken": true});
    assert_field_restored::<ServiceAccount>(&client, mesos, "/automountServiceAccountToken", token).await;
    assert_field_restored::<Role>(&client, mesos, "/rules", json!({"rules": []})).await;
    assert_field_restored::<RoleBinding>(&client, mesos, "/subjects", json!({"subjects": []})).await;
    let nonsense = json!({"data": {"haproxy.cfg": "nonsense"}});
    assert_field_restored::<ConfigMap>(&client, mesos, "/data/haproxy.cfg", nonsense).await;
    let missing = json!({"data": {"zoo-0.cfg": null}});
    assert_field_restored::<ConfigMap>(&client, "blue-zk", "/data/zoo-0.cfg", missing).await;
    let unready = json!({"spec": {"publishNotReadyAddresses": false}});
    assert_field_restored::<Service>(&client, master, "/spec/publishNotReadyAddresses", unready).await;
    // Without this field the operator does not know which cloud the object belongs to.
    let nobodys = json!({"metadata": {"ownerReferences": []}});
    assert_field_restored::<Service>(&client, master, "/metadata/ownerReferences", nobodys).await;
    let none = json!({"spec": {"replicas": 0}});
    assert_field_restored::<Deployment>(&client, mesos, "/spec/replicas", none).await;
    for (set, replicas) in [("blue-zk", 4), ("blue-master", 4), ("blue-marathon", 1)] {
        let others = json!({"spec": {"replicas": replicas}});
        assert_field_restored::<StatefulSet>(&client, set, "/spec/replicas", others).await;
    }

    let sets = Api::<StatefulSet>::namespaced(client.clone(), "two");
    let pod = json!({"terminationGracePeriodSeconds": 7, "enableServiceLinks": true});
    let change = json!({"spec": {"template": {"spec": pod}}});
    merge_patch(&sets, "blue-marathon", change).await;
    wait_for_object(sets, "blue-marathon", "has its template back", |s| {
        let pod = s.spec.as_ref().and_then(|s| s.template.spec.as_ref());
        pod.is_some_and(|p| p.enable_service_links == Some(false))
    })
    .await;
}

/// The status remembers the addresses of Services that were deleted. The cluster may give out others by now.
#[tokio::test(flavor = "multi_thread")]
async fn a_service_whose_address_no_longer_exists_gets_another() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "readdressed").await;
    create_cloud(&client, &cloud("readdressed", "blue", json!({}))).await;
    let endpoint =
        json!({"name": "blue-master-0", "component": "master", "address": "192.0.2.7", "port": 5050});
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "readdressed");
    patch_status(&clouds, "blue", json!({"endpoints": [endpoint]})).await;
    let _operator = Operator::start(client.clone(), "readdressed").await;
    let services = Api::<Service>::namespaced(client, "readdressed");
    wait_for_object(services, "blue-master-0", "exists", |_| true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_operator_changes_nothing() {
    let (_server, client) = ApiServer::shared().await;
    let operator = Operator::start(client.clone(), "nine").await;
    create_and_wait(&client, "nine", "blue", json!({})).await;
    wait_for_object(
        Api::<MesosCloud>::namespaced(client.clone(), "nine"),
        "blue",
        "reports its addresses",
        |c| c.status.as_ref().is_some_and(|s| s.endpoints.len() == 11),
    )
    .await;
    drop(operator);
    let mut before = BTreeMap::new();
    for_each_kind!(collect_versions, &client, "nine", &mut before);
    let operator = Operator::start(client.clone(), "nine").await;
    // The operator handles a later cloud after the first one, so when it exists the first has been handled too.
    create_and_wait(&client, "nine", "later", json!({})).await;
    let mut after = BTreeMap::new();
    for_each_kind!(collect_versions, &client, "nine", &mut after);
    after.retain(|name, _| before.contains_key(name));
    assert_eq!(before, after);
    drop(operator);
}
