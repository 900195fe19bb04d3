//! `create`, at a cluster with one node.

use mesoscloud_support::manifests::documents;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::objects::{CLASSES, CLOUDS, NODES, at, mesos_cloud};
use crate::{printed, told};

async fn api() -> Cluster {
    let node = json!({
        "metadata": {"name": "a", "labels": {"kubernetes.io/os": "linux"}},
        "status": {"allocatable": {"cpu": "4", "memory": "8Gi"}},
    });
    let class = json!({
        "metadata": {"name": "fast", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}, "provisioner": "disks",
    });
    Cluster::with(vec![
        at(NODES, node),
        at(CLASSES, class),
        at(CLOUDS, mesos_cloud("taken", json!({}), json!(null))),
        at("/api/v1/namespaces", json!({"metadata": {"name": "shared"}})),
    ])
    .await
}

#[tokio::test]
async fn a_cloud_is_printed_and_nothing_is_written() {
    let api = api().await;
    for (arguments, namespace, name) in [
        (&["create"][..], "estate", "cloud"),
        (&["create", "blue", "-n", "shop"], "shop", "blue"),
        (&["create", "--cloud", "blue"], "estate", "blue"),
    ] {
        let text = printed(&api.ask(arguments).await);
        let objects: Vec<Value> = documents(&text);
        assert_eq!(objects.len(), 2, "{text}");
        let (of_namespace, cloud) = (&objects[0], &objects[1]);
        assert_eq!(of_namespace["metadata"]["name"], namespace);
        assert_eq!(cloud["metadata"], json!({"name": name, "namespace": namespace}));
        assert_eq!(cloud["spec"]["zookeeper"]["storage"]["storageClassName"], "fast");
    }
    assert_eq!(api.changes(), [""; 0]);
}

#[tokio::test]
async fn a_namespace_that_exists_is_not_in_the_file_and_so_not_deleted_with_it() {
    let text = printed(&api().await.ask(&["create", "-n", "shared"]).await);
    assert!(
        !text.contains("kind: Namespace") && text.contains("kubectl label namespace shared"),
        "{text}"
    );
}

#[tokio::test]
async fn a_name_has_to_be_valid_and_free() {
    let api = api().await;
    for (arguments, expected) in [
        (&["create", "taken"][..], "already has a MesosCloud taken"),
        (&["create", "Blue"], "metadata.name must start with a letter"),
        (&["create", "../x"], "metadata.name must start with a letter"),
        (&["create", "-n", "a/b"], "a/b is not a valid namespace name"),
    ] {
        let output = api.ask(arguments).await;
        assert!(
            output.stdout.is_empty() && told(&output).contains(expected),
            "{output:?}"
        );
    }
}
