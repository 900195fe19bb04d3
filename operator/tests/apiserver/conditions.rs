//! The operator reports in conditions and events what it cannot carry out, and goes on with everything else.

use std::time::Duration;

use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Service};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::eventually;
use mesoscloud_support::objects::{create_object, declared_cloud, typed};
use serde_json::json;

use crate::server::{
    ApiServer, Operator, PATIENCE, cloud, create_namespace, list, merge_patch, patch_status, wait_for_object,
};
use crate::{create_and_wait, create_cloud};

/// A cloud's condition of this type, if its status has one.
pub(crate) fn condition<'a>(cloud: &'a MesosCloud, type_: &str) -> Option<&'a Condition> {
    let status = cloud.status.as_ref()?;
    status.conditions.iter().find(|c| c.type_ == type_)
}

fn has_reason(cloud: &MesosCloud, type_: &str, reason: &str) -> bool {
    condition(cloud, type_).is_some_and(|c| c.reason == reason)
}

/// Waits until a cloud's condition of this type has this reason. Returns the cloud.
pub async fn wait_for_reason(client: &Client, ns: &str, name: &str, type_: &str, reason: &str) -> MesosCloud {
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    let what = format!("has {type_} with {reason}");
    wait_for_object(clouds, name, &what, |cloud| has_reason(cloud, type_, reason)).await
}

#[tokio::test(flavor = "multi_thread")]
async fn no_two_clouds_get_the_same_host_ports() {
    let (_server, client) = ApiServer::shared().await;
    let operator = Operator::start(client.clone(), "five").await;
    let daemons = Api::<DaemonSet>::namespaced(client.clone(), "five");
    let ports = async |cloud: &str| {
        let set = daemons.get(&format!("{cloud}-slave-0")).await.unwrap();
        set.annotations()["mesoscloud.io/host-ports"].clone()
    };
    create_and_wait(&client, "five", "first", json!({})).await;
    // The older cloud keeps its ports, and creation times are whole seconds.
    tokio::time::sleep(Duration::from_millis(1100)).await;
    create_and_wait(&client, "five", "second", json!({})).await;
    wait_for_object(daemons.clone(), "second-slave-1", "appears", |_| true).await;
    assert_eq!(ports("first").await, "5051 29000-29999");
    assert_eq!(ports("second").await, "5071 28000-28999");

    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "five");
    create_and_wait(&client, "five", "third", json!({"slaves": {"basePort": 5072}})).await;
    let refused = wait_for_reason(&client, "five", "third", "Stalled", "HostPortConflict").await;
    let message = &condition(&refused, "SlavesReady").unwrap().message;
    let expected = ["cloud second", "5072-5072", "slaves.basePort"];
    assert!(expected.iter().all(|part| message.contains(part)), "{message}");
    assert!(daemons.get_opt("third-slave-0").await.unwrap().is_none());
    let second = clouds.get("second").await.unwrap();
    assert!(!has_reason(&second, "Stalled", "HostPortConflict"));

    let any_port = json!({"spec": {"slaves": {"basePort": null}}});
    merge_patch(&clouds, "third", any_port).await;
    wait_for_object(daemons.clone(), "third-slave-1", "appears", |_| true).await;
    wait_for_reason(&client, "five", "third", "Stalled", "NotStalled").await;
    // A new operator learns from the cluster which ports are taken. Those of a deleted cloud are, as long as its slaves are there:
    // nobody collects garbage here.
    clouds.delete("first", &DeleteParams::default()).await.unwrap();
    drop(operator);
    let _new_operator = Operator::start(client.clone(), "five").await;
    create_and_wait(&client, "five", "fourth", json!({})).await;
    wait_for_object(daemons.clone(), "fourth-slave-1", "appears", |_| true).await;
    assert_eq!(ports("fourth").await, "5111 26000-26999");
    for slave in ["first-slave-0", "first-slave-1"] {
        daemons.delete(slave, &DeleteParams::default()).await.unwrap();
    }
    create_and_wait(&client, "five", "fifth", json!({})).await;
    wait_for_object(daemons.clone(), "fifth-slave-1", "appears", |_| true).await;
    assert_eq!(ports("fifth").await, "5051 29000-29999");
}

/// Kubernetes tells on how many nodes a DaemonSet runs; here the test does.
#[tokio::test(flavor = "multi_thread")]
async fn a_hostname_of_slaves_on_several_nodes_is_reported() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "fifteen").await;
    create_and_wait(
        &client,
        "fifteen",
        "blue",
        json!({"slaves": {"hostname": "here"}}),
    )
    .await;
    let daemons = Api::<DaemonSet>::namespaced(client.clone(), "fifteen");
    wait_for_object(daemons.clone(), "blue-slave-0", "appears", |_| true).await;
    let run_on = async |nodes: i32| {
        let status = json!({"currentNumberScheduled": nodes, "desiredNumberScheduled": nodes,
            "numberMisscheduled": 0, "numberReady": 0, "observedGeneration": 1});
        patch_status(&daemons, "blue-slave-0", status).await;
    };
    run_on(2).await;
    let cloud = wait_for_reason(&client, "fifteen", "blue", "Stalled", "InvalidSpec").await;
    let message = &condition(&cloud, "SlavesReady").unwrap().message;
    assert!(message.contains("slaves.hostname"), "{message}");
    run_on(1).await;
    wait_for_reason(&client, "fifteen", "blue", "Stalled", "NotStalled").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_override_is_reported_and_the_running_cloud_stays() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "six").await;
    create_and_wait(&client, "six", "blue", json!({})).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "six");
    let sets = Api::<StatefulSet>::namespaced(client.clone(), "six");
    let before = sets.get("blue-zk").await.unwrap();

    let invalid = json!({"spec": {"zookeeper": {"podOverrides": {"spec": {"containers": "none"}}}}});
    merge_patch(&clouds, "blue", invalid).await;
    let cloud = wait_for_reason(&client, "six", "blue", "Stalled", "InvalidSpec").await;
    let message = &condition(&cloud, "Stalled").unwrap().message;
    assert!(message.contains("spec.zookeeper.podOverrides"), "{message}");
    // All else is looked after.
    let services = Api::<Service>::namespaced(client.clone(), "six");
    for member in ["blue-master-0", "blue-zk-0"] {
        services.delete(member, &DeleteParams::default()).await.unwrap();
        wait_for_object(services.clone(), member, "comes back", |_| true).await;
    }
    merge_patch(&clouds, "blue", json!({"spec": {"marathon": {"replicas": 3}}})).await;
    wait_for_object(sets.clone(), "blue-marathon", "has three members", |set| {
        set.spec.as_ref().and_then(|spec| spec.replicas) == Some(3)
    })
    .await;
    assert_eq!(
        sets.get("blue-zk").await.unwrap().metadata.generation,
        before.metadata.generation
    );

    let pod = json!({"containers": null, "priorityClassName": "system-node-critical"});
    let valid = json!({"spec": {"zookeeper": {"podOverrides": {"spec": pod}}}});
    merge_patch(&clouds, "blue", valid).await;
    wait_for_reason(&client, "six", "blue", "Stalled", "NotStalled").await;
    wait_for_object(sets, "blue-zk", "has the override", |s| {
        let pod = s.spec.as_ref().and_then(|s| s.template.spec.as_ref());
        pod.is_some_and(|p| p.priority_class_name.as_deref() == Some("system-node-critical"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unreadable_cloud_is_reported_and_holds_up_no_other() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "seven").await;
    // The definition of a later release could allow a value that this operator does not know.
    let schema = "/spec/versions/0/schema/openAPIV3Schema/properties";
    let engines = format!("{schema}/spec/properties/slaves/properties/engine/enum/-");
    let patch = serde_json::from_value(json!([{"op": "add", "path": engines, "value": "Later"}])).unwrap();
    Api::<CustomResourceDefinition>::all(client.clone())
        .patch(
            "mesosclouds.mesoscloud.io",
            &PatchParams::default(),
            &Patch::<()>::Json(patch),
        )
        .await
        .unwrap();
    let later = typed(declared_cloud("later", json!({"slaves": {"engine": "Later"}})));
    let resource = kube::api::ApiResource::erase::<MesosCloud>(&());
    let dynamic = Api::<kube::api::DynamicObject>::namespaced_with(client.clone(), "seven", &resource);
    // The API server applies a changed definition only after some moments.
    eventually("the changed definition applies", PATIENCE, async || {
        dynamic.create(&PostParams::default(), &later).await.ok()
    })
    .await;

    // A new operator finds the cloud too, and must not report it a second time.
    for sound in ["sound", "second"] {
        let _operator = Operator::start(client.clone(), "seven").await;
        create_and_wait(&client, "seven", sound, json!({})).await;
    }
    let events = list::<Event>(&client, "seven").await;
    let reasons: Vec<_> = events
        .iter()
        .filter(|e| e.regarding.as_ref().and_then(|r| r.name.as_deref()) == Some("later"))
        .map(|e| e.reason.clone().unwrap_or_default())
        .collect();
    assert_eq!(reasons, ["Unreadable"]);
    let unreadable = dynamic.get("later").await.unwrap();
    let conditions = unreadable.data["status"]["conditions"].as_array().unwrap();
    let stalled = conditions.iter().find(|c| c["type"] == "Stalled").unwrap();
    assert_eq!(
        (&stalled["status"], &stalled["reason"]),
        (&json!("True"), &json!("InvalidSpec"))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_object_holds_up_no_other_component() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "thirteen").await;
    create_namespace(&client, "thirteen").await;
    let ports = json!([{"port": 80, "nodePort": 30050}]);
    let foreign = json!({"metadata": {"name": "theirs"}, "spec": {"type": "NodePort", "ports": ports}});
    create_object(&Api::<Service>::namespaced(client.clone(), "thirteen"), foreign)
        .await
        .unwrap();
    let same_port = json!({"proxies": {"service": {"type": "NodePort", "nodePorts": {"mesos": 30050}}}});
    create_cloud(&client, &cloud("thirteen", "blue", same_port)).await;
    let cloud = wait_for_reason(&client, "thirteen", "blue", "Stalled", "ApplyFailed").await;
    let message = &condition(&cloud, "Stalled").unwrap().message;
    assert!(
        message.contains("Service blue-mesos-proxy") && message.contains("30050"),
        "{message}"
    );
    let deployments = Api::<Deployment>::namespaced(client.clone(), "thirteen");
    wait_for_object(deployments, "blue-marathon-proxy", "exists", |_| true).await;
    let sets = Api::<StatefulSet>::namespaced(client, "thirteen");
    wait_for_object(sets, "blue-marathon", "exists", |_| true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_cloud_is_changed_only_after_the_pause() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "fourteen").await;
    create_and_wait(&client, "fourteen", "blue", json!({})).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "fourteen");
    let sets = Api::<StatefulSet>::namespaced(client, "fourteen");
    let replicas = |set: &StatefulSet| set.spec.as_ref().and_then(|spec| spec.replicas);
    let pause = json!({"metadata": {"annotations": {"mesoscloud.io/paused": "true"}}});
    merge_patch(&clouds, "blue", pause).await;
    merge_patch(&clouds, "blue", json!({"spec": {"marathon": {"replicas": 3}}})).await;
    wait_for_object(clouds.clone(), "blue", "reports what waits", |c| {
        let message = condition(c, "Ready")
            .map(|c| c.message.clone())
            .unwrap_or_default();
        has_reason(c, "Reconciling", "Paused") && message.contains("Service blue-marathon-2")
    })
    .await;
    assert_eq!(replicas(&sets.get("blue-marathon").await.unwrap()), Some(2));
    let resume = json!({"metadata": {"annotations": {"mesoscloud.io/paused": null}}});
    merge_patch(&clouds, "blue", resume).await;
    wait_for_object(sets, "blue-marathon", "has three members", |set| {
        replicas(set) == Some(3)
    })
    .await;
}

/// The API server creates nothing in a namespace that is being deleted. That needs no person, so it must not be reported.
#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_whose_namespace_is_deleted_is_not_reported_as_stalled() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "eleven").await;
    create_namespace(&client, "eleven").await;
    let mut blue = cloud("eleven", "blue", json!({"slaves": {"engine": "Pod"}}));
    let paused = ("mesoscloud.io/paused".to_owned(), "true".to_owned());
    blue.annotations_mut().extend([paused]);
    create_cloud(&client, &blue).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "eleven");
    wait_for_object(clouds.clone(), "blue", "has a status", |cloud| {
        cloud.status.is_some()
    })
    .await;
    Api::<Namespace>::all(client)
        .delete("eleven", &DeleteParams::default())
        .await
        .unwrap();
    // None of its objects exists, as after a part of the namespace is deleted.
    let resume = json!({"metadata": {"annotations": {"mesoscloud.io/paused": null}}, "spec": {"marathon": {"replicas": 3}}});
    merge_patch(&clouds, "blue", resume).await;
    let cloud = wait_for_object(clouds, "blue", "has a status for three Marathons", |cloud| {
        let status = cloud.status.as_ref();
        status.is_some_and(|status| status.observed_generation == Some(2))
    })
    .await;
    assert!(
        !has_reason(&cloud, "Stalled", "ApplyFailed"),
        "{:#?}",
        cloud.status
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_existing_foreign_object_is_not_taken_over() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "eight").await;
    create_namespace(&client, "eight").await;
    let maps = Api::<ConfigMap>::namespaced(client.clone(), "eight");
    let foreign: ConfigMap = typed(json!({"metadata": {"name": "blue-zk"}, "data": {"theirs": "1"}}));
    maps.create(&PostParams::default(), &foreign).await.unwrap();
    create_cloud(&client, &cloud("eight", "blue", json!({}))).await;
    let cloud = wait_for_reason(&client, "eight", "blue", "Stalled", "ApplyFailed").await;
    let message = &condition(&cloud, "Stalled").unwrap().message;
    assert!(message.contains("ConfigMap blue-zk exists"), "{message}");
    assert_eq!(maps.get("blue-zk").await.unwrap().data, foreign.data);
}
