//! What others write beside a cloud's slaves neither counts among them nor takes ports of the nodes.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::HOST_PORTS_ANNOTATION;
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::objects::create_object;
use serde_json::{Value, json};

use crate::server::{
    ApiServer, Operator, cloud, create_namespace, merge_patch, patch_status, wait_for_object,
};
use crate::{create_and_wait, create_cloud};

/// The DaemonSets of a namespace.
fn daemon_sets(client: &Client, namespace: &str) -> Api<DaemonSet> {
    Api::namespaced(client.clone(), namespace)
}

/// Kubernetes tells on how many nodes a DaemonSet runs; here the test does.
async fn run_on(sets: &Api<DaemonSet>, name: &str, nodes: i32) {
    let status = json!({"currentNumberScheduled": nodes, "desiredNumberScheduled": nodes,
        "updatedNumberScheduled": nodes, "numberMisscheduled": 0, "numberReady": nodes, "observedGeneration": 1});
    patch_status(sets, name, status).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_slaves_daemon_set_is_no_slave() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "copied").await;
    create_and_wait(&client, "copied", "blue", json!({"slaves": {"perNode": 1}})).await;
    let sets = daemon_sets(&client, "copied");
    let original = wait_for_object(sets.clone(), "blue-slave-0", "appears", |_| true).await;
    // As a backup restores it under another name.
    let mut copy = json!(original);
    copy["metadata"] = json!({"name": "blue-slave-0-restored", "labels": original.labels(), "annotations": original.annotations()});
    create_object(&sets, copy).await.unwrap();
    run_on(&sets, "blue-slave-0-restored", 3).await;
    run_on(&sets, "blue-slave-0", 2).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "copied");
    let cloud = wait_for_object(clouds, "blue", "counts its slaves", |cloud| {
        cloud
            .status
            .as_ref()
            .is_some_and(|status| status.slaves.ready >= 2)
    })
    .await;
    assert_eq!(cloud.status.unwrap().slaves.summary, "2/2");
}

/// The ports of the nodes that a cloud has.
async fn ports(client: &Client, namespace: &str, cloud: &str) -> String {
    let first = format!("{cloud}-slave-0");
    let set = wait_for_object(daemon_sets(client, namespace), &first, "appears", |_| true).await;
    set.annotations()[HOST_PORTS_ANNOTATION].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn clouds_that_begin_together_get_different_ports() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "together").await;
    let names = ["a", "b", "c", "d", "e", "f"];
    for name in names {
        create_cloud(&client, &cloud("together", name, json!({}))).await;
    }
    let _operator = Operator::start(client.clone(), "together").await;
    let mut all = BTreeSet::new();
    for name in names {
        all.insert(ports(&client, "together", name).await);
    }
    let tasks = all.iter().map(|ports| ports.split_once(' ').unwrap().1);
    assert_eq!(tasks.collect::<BTreeSet<_>>().len(), names.len(), "{all:?}");
}

/// A DaemonSet as any user can write it. Pod Security refuses its pods.
fn greedy(name: &str) -> Value {
    let labels = json!({
        "app.kubernetes.io/managed-by": "mesoscloud-operator", "app.kubernetes.io/instance": "red",
        "app.kubernetes.io/component": "slave",
    });
    let pod = json!({"hostNetwork": true, "containers": [{"name": "slave", "image": "none"}]});
    json!({
        "metadata": {"name": name, "labels": labels, "ownerReferences": [],
            "annotations": {HOST_PORTS_ANNOTATION: "1 1024-65535"}},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}},
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_takes_ports_of_the_nodes_by_what_they_write() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "greedy").await;
    let sets = daemon_sets(&client, "greedy");
    create_object(&sets, greedy("red-slave-0")).await.unwrap();
    let operator = Operator::start(client.clone(), "greedy").await;
    create_and_wait(&client, "greedy", "blue", json!({})).await;
    assert_eq!(ports(&client, "greedy", "blue").await, "5051 29000-29999");

    // Nor by what they write into the slaves of their own cloud while no operator is there to mend it.
    drop(operator);
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "greedy");
    merge_patch(
        &clouds,
        "blue",
        json!({"metadata": {"annotations": {"mesoscloud.io/paused": "true"}}}),
    )
    .await;
    for slave in ["blue-slave-0", "blue-slave-1"] {
        let all = json!({"metadata": {"annotations": {HOST_PORTS_ANNOTATION: "1 1024-65535"}}});
        merge_patch(&sets, slave, all).await;
    }
    let _operator = Operator::start(client.clone(), "greedy").await;
    create_and_wait(&client, "greedy", "green", json!({})).await;
    assert_eq!(ports(&client, "greedy", "green").await, "5071 28000-28999");
}
