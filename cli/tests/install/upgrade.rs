//! Upgrades with `install` keep what somebody has set, and every cloud its fields and its operator.

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::Api;
use kube::api::{Patch, PatchParams};
use mesoscloud_support::api_server::ApiServer;
use mesoscloud_support::released::Release;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{NAME, SYSTEM, apply, control, fails, succeeds};

const NETWORKS: &str = "MESOSCLOUD_EXTERNAL_NETWORKS";

/// What the operator's Deployment has now: its replicas, and the value of a variable, if it has that.
async fn settings(deployments: &Api<Deployment>, name: &str) -> (Value, Option<String>) {
    let deployment = json!(deployments.get(NAME).await.unwrap());
    let variables = &deployment["spec"]["template"]["spec"]["containers"][0]["env"];
    let mut variables = variables.as_array().unwrap().iter();
    let variable = variables.find(|variable| variable["name"] == name);
    let value = variable.map(|variable| variable["value"].as_str().unwrap_or_default().to_owned());
    (deployment["spec"]["replicas"].clone(), value)
}

/// Changes the Deployment as `kubectl set env` and `kubectl scale` do.
async fn set(deployments: &Api<Deployment>, replicas: i32, networks: &str) {
    let container = json!({"name": "operator", "env": [{"name": NETWORKS, "value": networks}]});
    let spec = json!({"replicas": replicas, "template": {"spec": {"containers": [container]}}});
    let params = PatchParams {
        field_manager: Some("kubectl-set".to_owned()),
        ..PatchParams::default()
    };
    let patch = Patch::Strategic(json!({"spec": spec}));
    deployments.patch(NAME, &params, &patch).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_keeps_what_was_set() {
    let server = ApiServer::start_empty();
    let (client, kubeconfig) = (server.client().await, server.kubeconfig());
    let newest = Release::all_with("operator.yaml").pop().unwrap();
    for document in serde_yaml_ng::Deserializer::from_str(&newest.text("operator.yaml")) {
        apply(&client, Value::deserialize(document).unwrap()).await;
    }
    for name in ["estate", "other"] {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
        apply(&client, namespace).await;
    }
    tokio::spawn(control(client.clone()));
    let deployments = Api::<Deployment>::namespaced(client.clone(), SYSTEM);
    let image = ["install", "--image", "operator:2"];
    let watching = |name| [&image[..], &["--watch-namespace", name]].concat();

    set(&deployments, 3, "10.1.0.0/16").await;
    for _ in 0..2 {
        succeeds(&kubeconfig, &image).await;
        let kept = (json!(3), Some("10.1.0.0/16".to_owned()));
        assert_eq!(settings(&deployments, NETWORKS).await, kept);
    }
    let labels = deployments.get(NAME).await.unwrap().metadata.labels.unwrap();
    assert_eq!(labels["app.kubernetes.io/version"], env!("CARGO_PKG_VERSION"));
    // An operator that was stopped is to run, and an empty variable would hide the one in the ConfigMap.
    set(&deployments, 0, "").await;
    succeeds(&kubeconfig, &image).await;
    assert_eq!(settings(&deployments, NETWORKS).await, (json!(2), None));

    let everywhere = Api::<ClusterRoleBinding>::all(client.clone());
    succeeds(&kubeconfig, &watching("estate")).await;
    let told = succeeds(&kubeconfig, &image).await;
    assert!(told.contains("namespace estate"), "{told}");
    assert!(everywhere.get_opt(NAME).await.unwrap().is_none());
    let watched = settings(&deployments, "MESOSCLOUD_WATCH_NAMESPACE").await.1;
    assert_eq!(watched.as_deref(), Some("estate"));

    let cloud = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud",
        "metadata": {"name": "blue", "namespace": "estate"}, "spec": {},
    });
    apply(&client, cloud).await;
    let error = fails(&kubeconfig, &watching("other")).await;
    assert!(
        error.contains("estate/blue") && error.contains("uninstall"),
        "{error}"
    );

    let definitions = Api::<CustomResourceDefinition>::all(client);
    let name = "mesosclouds.mesoscloud.io";
    let newer = json!([{
        "op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/future", "value": {"type": "string"},
    }]);
    let newer = Patch::Json::<()>(serde_json::from_value(newer).unwrap());
    let newer = definitions.patch(name, &PatchParams::default(), &newer).await;
    let error = fails(&kubeconfig, &image).await;
    assert!(error.contains("spec.future"), "{error}");
    assert_eq!(definitions.get(name).await.unwrap().spec, newer.unwrap().spec);
}
