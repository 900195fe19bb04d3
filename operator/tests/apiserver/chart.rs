//! Helm installs the operator, also in the place of one that kubectl has installed, and leaves the definitions when it uninstalls it.

use std::path::Path;
use std::process::Command;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::rbac::v1::{ClusterRoleBinding, RoleBinding};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::Api;
use kube::api::{ListParams, Patch, PatchParams};
use serde_json::json;

use crate::server::{ApiServer, apply, create_namespace, manifest_objects};

const RELEASED: &str = include_str!("../../../releases/1897a50/operator.yaml");
const NAME: &str = "mesoscloud-operator";

/// Runs Helm. Returns what it prints, or the error that it reports.
fn helm(server: &ApiServer, arguments: &[&str]) -> Result<String, String> {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut helm = Command::new("e2e/testbed/helm");
    helm.current_dir(repository)
        .env("KUBECONFIG", server.kubeconfig());
    let output = helm
        .args(arguments)
        .args(["--namespace", "mesoscloud-system"])
        .output()
        .unwrap();
    let text = |printed: Vec<u8>| String::from_utf8(printed).unwrap();
    if output.status.success() {
        Ok(text(output.stdout))
    } else {
        Err(text(output.stderr))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_chart_takes_over_an_installation_and_leaves_the_definitions() {
    let server = ApiServer::start().await;
    let client = server.client().await;
    for object in manifest_objects(RELEASED) {
        apply(&client, &object).await;
    }
    create_namespace(&client, "estate").await;
    // Helm 4 applies on the server, where the fields of the installation still belong to kubectl.
    let is_client_side = helm(&server, &["version", "--short"]).unwrap().starts_with("v3.");
    let force: &[&str] = if is_client_side {
        &[]
    } else {
        &["--force-conflicts"]
    };
    let install = |options: &[&str]| {
        let install = ["upgrade", "--install", "mesoscloud", "charts/mesoscloud"];
        helm(&server, &[&install, force, options].concat())
    };
    for (values, expected) in [
        ("replicas=1", "set the operator's image"),
        ("image=operator:1,imagePullSecret=x", "imagePullSecret"),
        (
            "image=operator:1,watchNamespace=nowhere",
            "namespace nowhere does not exist",
        ),
        (
            "image=operator:1,watchNamespace=mesoscloud-system",
            "its own namespace",
        ),
    ] {
        let error = install(&["--take-ownership", "--set", values]).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
    let error = install(&["--set", "image=operator:1"]).unwrap_err();
    assert!(error.contains("invalid ownership metadata"), "{error}");
    let old = [
        "template",
        "charts/mesoscloud",
        "--set",
        "image=operator:1",
        "--kube-version",
        "1.29",
    ];
    let error = helm(&server, &old).unwrap_err();
    assert!(error.contains("requires kubeVersion: >=1.30"), "{error}");

    let deployments = Api::<Deployment>::namespaced(client.clone(), "mesoscloud-system");
    let everywhere = Api::<ClusterRoleBinding>::all(client.clone());
    let there = Api::<RoleBinding>::namespaced(client.clone(), "estate");
    let set = json!({"name": "operator", "env": [{"name": "MESOSCLOUD_EXTERNAL_NETWORKS", "value": "10.3.0.0/16"}]});
    let set = json!({"spec": {"template": {"spec": {"containers": [set]}}}});
    for (values, is_everywhere, networks) in [
        ("image=operator:2", true, None),
        (
            "image=operator:2,watchNamespace=estate,externalNetworks={10.1.0.0/16,10.2.0.0/16}",
            false,
            Some("10.1.0.0/16,10.2.0.0/16"),
        ),
        ("image=operator:2", true, None),
        // As `kubectl set env` has set it after the upgrade before.
        ("image=operator:2,replicas=1", true, Some("10.3.0.0/16")),
    ] {
        if values.contains("replicas") {
            let patch = Patch::Strategic(&set);
            let patched = deployments.patch(NAME, &PatchParams::default(), &patch).await;
            patched.unwrap();
        }
        install(&["--take-ownership", "--set", values]).unwrap();
        let deployment = json!(deployments.get(NAME).await.unwrap());
        assert_eq!(
            deployment["spec"]["template"]["spec"]["containers"][0]["image"],
            "operator:2"
        );
        let variables = &deployment["spec"]["template"]["spec"]["containers"][0]["env"];
        let mut variables = variables.as_array().unwrap().iter();
        let allowed = variables.find(|variable| variable["name"] == "MESOSCLOUD_EXTERNAL_NETWORKS");
        // An empty one would hide the value in the ConfigMap.
        assert_eq!(
            allowed.map(|allowed| allowed["value"].as_str().unwrap()),
            networks
        );
        assert_eq!(everywhere.get_opt(NAME).await.unwrap().is_some(), is_everywhere);
        assert_eq!(there.get_opt(NAME).await.unwrap().is_some(), !is_everywhere);
    }

    helm(&server, &["uninstall", "mesoscloud"]).unwrap();
    assert!(deployments.get_opt(NAME).await.unwrap().is_none());
    let definitions = Api::<CustomResourceDefinition>::all(client);
    assert_eq!(
        definitions
            .list(&ListParams::default())
            .await
            .unwrap()
            .items
            .len(),
        2
    );
}
