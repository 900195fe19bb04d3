//! What the operator knows of a cloud goes with it, however it is deleted.

use kube::Api;
use kube::api::DeleteParams;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::objects::{create_object, declared_app};
use serde_json::json;

use crate::marathon_app::says;
use crate::server::{
    ApiServer, Operator, PATIENCE, cloud, create_namespace, merge_patch, start_apps, wait_for_object,
};
use crate::{create_and_wait, create_cloud, eventually};

/// Argo CD deletes in the foreground: the cloud goes last, so no event of its objects follows.
#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_is_forgotten_though_it_goes_after_its_objects() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "foreground";
    let operator = Operator::start(client.clone(), ns).await;
    let is_known = || operator.metrics.text().contains(r#"name="first""#);
    create_and_wait(&client, ns, "first", json!({})).await;
    eventually("the cloud is known", PATIENCE, async || is_known().then_some(())).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    clouds.delete("first", &DeleteParams::foreground()).await.unwrap();
    // The operator looks at this one after the deletion has begun.
    create_and_wait(&client, ns, "second", json!({})).await;
    // The garbage collector does this when the cloud's objects are gone.
    merge_patch(&clouds, "first", json!({"metadata": {"finalizers": null}})).await;
    eventually("the cloud is forgotten", PATIENCE, async || {
        (!is_known()).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_app_is_told_that_its_cloud_was_deleted() {
    let (_server, client) = ApiServer::shared().await;
    let ns = "bereft";
    create_namespace(&client, ns).await;
    create_cloud(&client, &cloud(ns, "blue", json!({}))).await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), ns);
    let app = declared_app("web", "blue", json!({"id": "/web", "cmd": "sleep 1"}));
    create_object(&apps, app).await.unwrap();
    start_apps(&client, ns);
    wait_for_object(apps.clone(), "web", "waits for Marathon", says("NoMarathon")).await;
    let clouds = Api::<MesosCloud>::namespaced(client, ns);
    clouds.delete("blue", &DeleteParams::default()).await.unwrap();
    wait_for_object(apps, "web", "waits for its cloud", says("NoCloud")).await;
}
