//! How the operator treats disks that a deleted cloud or a removed member has left behind.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::{DeleteParams, ListParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::LEFT_OVER_ANNOTATION;
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::objects::{create_object, patch_object};
use serde_json::json;

use crate::conditions::{condition, wait_for_reason};
use crate::server::{
    ApiServer, Operator, cloud, create_namespace, merge_patch, patch_status, wait_for_object,
};
use crate::{create_and_wait, create_cloud};

/// Creates a claim with the labels of a component of the cloud `blue`, marked as left over or not.
async fn create_claim(client: &Client, ns: &str, component: &str, name: &str, left_over: bool) {
    let annotations = if left_over {
        json!({LEFT_OVER_ANNOTATION: "true"})
    } else {
        json!({})
    };
    let claim = json!({
        "metadata": {"name": name, "annotations": annotations, "labels": {
            "app.kubernetes.io/managed-by": "mesoscloud-operator",
            "app.kubernetes.io/instance": "blue",
            "app.kubernetes.io/component": component,
        }},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    });
    create_object(
        &Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns),
        claim,
    )
    .await
    .unwrap();
}

/// Waits for a StatefulSet, and returns the number of replicas that it was created with.
async fn initial_replicas(client: &Client, ns: &str, set: &str) -> Option<i32> {
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    let owner = clouds.get("blue").await.unwrap().uid();
    loop {
        let found = wait_for_object(sets.clone(), set, "exists", |_| true).await;
        if found
            .owner_references()
            .iter()
            .any(|of| Some(&of.uid) == owner.as_ref())
        {
            return found.spec.and_then(|spec| spec.replicas);
        }
        // The last pass for the cloud before has created it. In a cluster the garbage collector deletes it.
        let _ = sets.delete(set, &DeleteParams::default()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recreated_cloud_starts_a_member_for_each_disk() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-found";
    create_namespace(&client, ns).await;
    for n in 0..5 {
        create_claim(&client, ns, "zookeeper", &format!("data-blue-zk-{n}"), false).await;
        create_claim(&client, ns, "master", &format!("data-blue-master-{n}"), n > 2).await;
    }
    let _operator = Operator::start(client.clone(), ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    // Any of the five disks may hold the newest data.
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(5));
    // Two of the masters' disks are marked, because their members were removed before the cloud was deleted.
    assert_eq!(initial_replicas(&client, ns, "blue-master").await, Some(3));
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_of_disks_are_left_alone() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-copied";
    create_namespace(&client, ns).await;
    for name in ["data-blue-zk-0", "data-blue-zk-0-11", "backup-of-blue-zk-5"] {
        create_claim(&client, ns, "zookeeper", name, false).await;
    }
    for n in 1..3 {
        create_claim(&client, ns, "zookeeper", &format!("data-blue-zk-{n}"), false).await;
    }
    let _operator = Operator::start(client.clone(), ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(3));
    // The copies come before the disk of a former member, so the operator has seen them when that one is marked.
    create_claim(&client, ns, "zookeeper", "data-blue-zk-3", false).await;
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    wait_for_object(claims.clone(), "data-blue-zk-3", "is marked", is_marked).await;
    for copy in ["data-blue-zk-0-11", "backup-of-blue-zk-5"] {
        assert!(!is_marked(&claims.get(copy).await.unwrap()), "{copy}");
    }
}

/// Waits until the cloud `blue` has or lacks a failure.
async fn wait_until_stalled(client: &Client, ns: &str, reason: &str) -> String {
    let cloud = wait_for_reason(client, ns, "blue", "Stalled", reason).await;
    condition(&cloud, "Stalled").unwrap().message.clone()
}

/// Deletes the cloud `blue` and its StatefulSets, which no garbage collector does here.
async fn delete_cloud(client: &Client, ns: &str) {
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    clouds.delete("blue", &DeleteParams::default()).await.unwrap();
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    let all = (DeleteParams::default(), ListParams::default());
    sets.delete_collection(&all.0, &all.1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_disk_is_kept_or_given_up_as_the_message_says() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-single";
    create_namespace(&client, ns).await;
    create_claim(&client, ns, "zookeeper", "data-blue-zk-0", false).await;
    let _operator = Operator::start(client.clone(), ns).await;
    let spec = |replicas| json!({"zookeeper": {"replicas": replicas, "storage": {"reclaim": "Delete"}}});
    create_cloud(&client, &cloud(ns, "blue", spec(3))).await;
    // It is not joined by empty ones.
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(1));
    let message = wait_until_stalled(&client, ns, "InvalidSpec").await;
    assert!(message.contains("create it with replicas: 1"), "{message}");
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    let disk = claims.get("data-blue-zk-0").await.unwrap();
    assert_eq!(disk.owner_references(), [], "it would be deleted with the cloud");

    delete_cloud(&client, ns).await;
    create_cloud(&client, &cloud(ns, "blue", spec(1))).await;
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(1));
    wait_until_stalled(&client, ns, "NotStalled").await;

    delete_cloud(&client, ns).await;
    let remedy = format!("kubectl delete pvc -n {ns} data-blue-zk-0)");
    assert!(message.contains(&remedy), "{message}");
    delete_claim(&claims, "data-blue-zk-0").await;
    create_cloud(&client, &cloud(ns, "blue", spec(3))).await;
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(3));
    wait_until_stalled(&client, ns, "NotStalled").await;
}

/// Deletes a claim, and takes its finalizer away, as a controller does in a cluster when no pod uses it.
async fn delete_claim(claims: &Api<PersistentVolumeClaim>, name: &str) {
    claims.delete(name, &DeleteParams::default()).await.unwrap();
    release(claims, name).await;
}

async fn release(claims: &Api<PersistentVolumeClaim>, name: &str) {
    let released = json!({"metadata": {"finalizers": null}});
    let result = patch_object(claims, name, released).await;
    assert!(matches!(&result, Ok(_) | Err(kube::Error::Api(_))), "{result:?}");
}

fn is_marked(claim: &PersistentVolumeClaim) -> bool {
    claim.annotations().contains_key(LEFT_OVER_ANNOTATION)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_disk_of_a_removed_member_is_marked() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-marked";
    let _operator = Operator::start(client.clone(), ns).await;
    create_and_wait(&client, ns, "blue", json!({})).await;
    create_claim(&client, ns, "zookeeper", "data-blue-zk-1", true).await;
    create_claim(&client, ns, "zookeeper", "data-blue-zk-2", false).await;
    create_claim(&client, ns, "zookeeper", "data-blue-zk-3", false).await;
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    wait_for_object(claims.clone(), "data-blue-zk-3", "is marked", is_marked).await;
    let current = claims.get("data-blue-zk-2").await.unwrap();
    assert!(!is_marked(&current), "{current:#?}");
    // A current member's disk that was marked by mistake.
    wait_for_object(claims, "data-blue-zk-1", "is not marked", |claim| {
        !is_marked(claim)
    })
    .await;
}

/// A cloud that is created again must not take up the disk of a member that had been removed before.
#[tokio::test(flavor = "multi_thread")]
async fn an_outdated_disk_is_deleted_before_a_cloud_is_created() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-outdated";
    create_namespace(&client, ns).await;
    create_claim(&client, ns, "zookeeper", "data-blue-zk-4", true).await;
    let _operator = Operator::start(client.clone(), ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({"zookeeper": {"replicas": 5}}))).await;
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    wait_for_object(claims.clone(), "data-blue-zk-4", "is deleted", |claim| {
        claim.metadata.deletion_timestamp.is_some()
    })
    .await;
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    wait_for_object(sets.clone(), "blue-master", "exists", |_| true).await;
    assert!(sets.get_opt("blue-zk").await.unwrap().is_none());
    release(&claims, "data-blue-zk-4").await;
    assert_eq!(initial_replicas(&client, ns, "blue-zk").await, Some(5));
}

/// With `reclaim: Delete` disks go with the cloud, and not with a StatefulSet that somebody scales or deletes.
#[tokio::test(flavor = "multi_thread")]
async fn disks_are_deleted_with_the_cloud_or_a_removed_member() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-reclaimed";
    let _operator = Operator::start(client.clone(), ns).await;
    let storage = |reclaim: &str| json!({"zookeeper": {"storage": {"reclaim": reclaim}}});
    create_and_wait(&client, ns, "blue", storage("Delete")).await;
    let sets = Api::<StatefulSet>::namespaced(client.clone(), ns);
    let set = sets.get("blue-zk").await.unwrap().spec.unwrap();
    let policy = set.persistent_volume_claim_retention_policy.unwrap();
    assert_eq!(
        (policy.when_scaled.as_deref(), policy.when_deleted.as_deref()),
        (Some("Retain"), Some("Retain"))
    );

    for n in [0, 3] {
        create_claim(&client, ns, "zookeeper", &format!("data-blue-zk-{n}"), false).await;
    }
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    let uid = clouds.get("blue").await.unwrap().uid();
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    wait_for_object(
        claims.clone(),
        "data-blue-zk-0",
        "belongs to the cloud",
        |claim| {
            claim
                .owner_references()
                .iter()
                .any(|owner| Some(&owner.uid) == uid.as_ref())
        },
    )
    .await;
    wait_for_object(claims.clone(), "data-blue-zk-3", "is deleted", |claim| {
        claim.metadata.deletion_timestamp.is_some()
    })
    .await;

    merge_patch(&clouds, "blue", json!({"spec": storage("Retain")})).await;
    wait_for_object(claims, "data-blue-zk-0", "belongs to nobody", |claim| {
        claim.owner_references().is_empty()
    })
    .await;
}

/// Sets what Kubernetes sets when it binds a claim to a volume of this class.
async fn bind(claims: &Api<PersistentVolumeClaim>, name: &str, class: &str) {
    merge_patch(claims, name, json!({"spec": {"storageClassName": class}})).await;
    patch_status(claims, name, json!({"phase": "Bound"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn disks_grow_if_their_class_allows_it() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "disks-grown";
    for (class, can_expand) in [("growing", true), ("fixed", false)] {
        let class =
            json!({"metadata": {"name": class}, "provisioner": "none", "allowVolumeExpansion": can_expand});
        let classes = Api::<StorageClass>::all(client.clone());
        create_object(&classes, class).await.unwrap();
    }
    let _operator = Operator::start(client.clone(), ns).await;
    create_and_wait(&client, ns, "blue", json!({})).await;
    let claims = Api::<PersistentVolumeClaim>::namespaced(client.clone(), ns);
    create_claim(&client, ns, "zookeeper", "data-blue-zk-0", false).await;
    bind(&claims, "data-blue-zk-0", "growing").await;
    create_claim(&client, ns, "master", "data-blue-master-0", false).await;
    bind(&claims, "data-blue-master-0", "fixed").await;

    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    let larger = json!({"storage": {"size": "2Gi"}});
    merge_patch(&clouds, "blue", json!({"spec": {"zookeeper": larger}})).await;
    wait_for_object(claims, "data-blue-zk-0", "asks for more", |claim| {
        let claim = serde_json::to_value(claim).unwrap();
        claim["spec"]["resources"]["requests"]["storage"] == "2Gi"
    })
    .await;
    merge_patch(&clouds, "blue", json!({"spec": {"masters": larger}})).await;
    let message = wait_until_stalled(&client, ns, "VolumeExpansionUnsupported").await;
    assert!(
        message.contains("data-blue-master-0") && message.contains("fixed"),
        "{message}"
    );
}
