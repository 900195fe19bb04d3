//! `spec.proxies.apps`, and the Services of MarathonApps. No pod runs here, so the proxy never responds.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Service;
use kube::{Api, ResourceExt as _};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::eventually;
use mesoscloud_support::objects::create_object;
use serde_json::json;

use crate::create_and_wait;
use crate::marathon_app::says;
use crate::server::{ApiServer, Operator, PATIENCE, merge_patch, pod_templates, start_apps, wait_for_object};

const NAMESPACE: &str = "app-addresses";

#[tokio::test(flavor = "multi_thread")]
async fn the_proxy_restarts_nothing_and_only_the_operators_own_services_are_changed() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), NAMESPACE).await;
    start_apps(&client, NAMESPACE);
    create_and_wait(&client, NAMESPACE, "blue", json!({})).await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), NAMESPACE);
    let services = Api::<Service>::namespaced(client.clone(), NAMESPACE);
    let deployments = Api::<Deployment>::namespaced(client.clone(), NAMESPACE);
    let theirs = json!({"metadata": {"name": "taken"}, "spec": {"ports": [{"port": 1}]}});
    let theirs = create_object(&services, theirs).await.unwrap();
    for name in ["web.v2", "taken"] {
        let app = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name},
            "spec": {"cloudRef": {"name": "blue"}, "service": {}, "app": {"id": name, "cmd": "x", "ports": [80]}},
        });
        create_object(&apps, app).await.unwrap();
        wait_for_object(apps.clone(), name, "misses the proxy", says("NoAppsProxy")).await;
    }
    assert!(services.get_opt("web-v2").await.unwrap().is_none());

    let before = pod_templates(&client, NAMESPACE).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), NAMESPACE);
    merge_patch(&clouds, "blue", json!({"spec": {"proxies": {"apps": {}}}})).await;
    wait_for_object(deployments.clone(), "blue-apps-proxy", "exists", |_| true).await;
    wait_for_object(
        apps.clone(),
        "taken",
        "cannot have its Service",
        says("ServiceTaken"),
    )
    .await;
    wait_for_object(
        apps.clone(),
        "web.v2",
        "has its address and both kinds of conditions",
        |app| {
            let address = app.status.as_ref().and_then(|status| status.address.as_deref());
            address == Some("web-v2.app-addresses:80") && says("NotRouted")(app) && says("NoMarathon")(app)
        },
    )
    .await;
    assert_eq!(
        services.get("web-v2").await.unwrap().owner_references()[0].name,
        "web.v2"
    );
    let mut after = pod_templates(&client, NAMESPACE).await;
    after.remove("blue-apps-proxy");
    assert_eq!(after, before);

    for name in ["taken", "web.v2"] {
        merge_patch(&apps, name, json!({"spec": {"service": null}})).await;
    }
    eventually("the Service is deleted", PATIENCE, async || {
        services.get_opt("web-v2").await.unwrap().is_none().then_some(())
    })
    .await;
    assert_eq!(services.get("taken").await.unwrap(), theirs);
}
