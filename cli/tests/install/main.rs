//! Installs and uninstalls the operator as its users do, at a real API server. No kubelet and no controllers run there, so the test does
//! what they would.

#![allow(clippy::unwrap_used, clippy::panic)]

mod namespace;
mod samples;
mod upgrade;

use std::path::Path;
use std::process::Output;
use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::rbac::v1::{ClusterRole, ClusterRoleBinding, RoleBinding};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::runtime::wait::{await_condition, conditions};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::api_server::{ApiServer, api};
use mesoscloud_support::manifests::documents;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio::process::Command;
use tokio::time::sleep;

const RELEASED: &str = include_str!("../../../releases/1897a50/operator.yaml");
const SYSTEM: &str = "mesoscloud-system";
const NAME: &str = "mesoscloud-operator";

async fn mesos(kubeconfig: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
    command.args(arguments).kill_on_drop(true);
    command.env_clear().env("KUBECONFIG", kubeconfig);
    command.output().await.unwrap()
}

/// What a command prints that succeeds.
async fn succeeds(kubeconfig: &Path, arguments: &[&str]) -> String {
    let output = mesos(kubeconfig, arguments).await;
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The sentence with which a command fails.
async fn fails(kubeconfig: &Path, arguments: &[&str]) -> String {
    let output = mesos(kubeconfig, arguments).await;
    assert!(!output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

async fn assert_lives(clouds: &Api<MesosCloud>) {
    let cloud = clouds.get("blue").await.unwrap();
    assert!(cloud.metadata.deletion_timestamp.is_none());
}

async fn apply(client: &Client, object: Value) {
    let object: DynamicObject = serde_json::from_value(object).unwrap();
    let api = api(client, &object);
    let params = PatchParams::apply("kubectl");
    api.patch(&object.name_any(), &params, &Patch::Apply(&object))
        .await
        .unwrap();
}

/// What Kubernetes' controllers do: they report that the operator's pods run, and end a namespace that is deleted.
async fn control(client: Client) {
    let deployments = Api::<Deployment>::namespaced(client.clone(), SYSTEM);
    let namespaces = Api::<Namespace>::all(client);
    loop {
        if let Ok(Some(deployment)) = deployments.get_opt(NAME).await {
            let replicas = deployment.spec.unwrap().replicas;
            let status = json!({"status": {
                "observedGeneration": deployment.metadata.generation,
                "replicas": replicas, "updatedReplicas": replicas, "readyReplicas": replicas, "availableReplicas": replicas,
            }});
            let _ = deployments
                .patch_status(NAME, &PatchParams::default(), &Patch::Merge(status))
                .await;
        }
        if let Ok(Some(mut namespace)) = namespaces.get_opt(SYSTEM).await
            && namespace.metadata.deletion_timestamp.is_some()
        {
            namespace.spec = None;
            let _ = namespaces
                .replace_subresource("finalize", SYSTEM, &PostParams::default(), &namespace)
                .await;
        }
        sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_comes_and_goes_and_clouds_stay() {
    let server = ApiServer::start_empty();
    let (client, kubeconfig) = (server.client().await, server.kubeconfig());
    let definitions = Api::<CustomResourceDefinition>::all(client.clone());
    for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        apply(&client, json!(definition)).await;
        let established = conditions::is_crd_established();
        await_condition(definitions.clone(), &definition.name_any(), established)
            .await
            .unwrap();
    }
    for document in serde_yaml_ng::Deserializer::from_str(RELEASED) {
        apply(&client, Value::deserialize(document).unwrap()).await;
    }
    apply(
        &client,
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "estate"}}),
    )
    .await;
    let cloud = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud",
        "metadata": {"name": "blue", "namespace": "estate"}, "spec": {},
    });
    apply(&client, cloud).await;
    tokio::spawn(control(client.clone()));

    // What does not work changes nothing.
    let policies = Api::<NetworkPolicy>::namespaced(client.clone(), SYSTEM);
    let image = ["install", "--image", "registry.example/operator:2"];
    let watching = |name| [&image[..], &["--watch-namespace", name]].concat();
    let dev = user(&kubeconfig, "dev");
    // May do everything but install definitions.
    let groups = [
        "",
        "apps",
        "batch",
        "policy",
        "mesoscloud.io",
        "events.k8s.io",
        "storage.k8s.io",
        "networking.k8s.io",
        "coordination.k8s.io",
        "rbac.authorization.k8s.io",
        "admissionregistration.k8s.io",
    ];
    let verbs = [
        "get",
        "list",
        "watch",
        "create",
        "update",
        "patch",
        "delete",
        "deletecollection",
    ];
    let role = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "deputy"},
        "rules": [{"apiGroups": groups, "resources": ["*"], "verbs": verbs}],
    });
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "deputy"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "deputy"},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "deputy"}],
    });
    apply(&client, role).await;
    apply(&client, binding).await;
    let deputy = user(&kubeconfig, "deputy");
    for (kubeconfig, arguments, expected) in [
        (&kubeconfig, vec!["install"], "--image"),
        (
            &kubeconfig,
            vec!["install", "--image", "a: b"],
            "expected an image such as",
        ),
        (
            &kubeconfig,
            watching("nowhere"),
            "`kubectl create namespace nowhere`",
        ),
        (&kubeconfig, watching(SYSTEM), "its own namespace"),
        (&dev, image.to_vec(), "ask a cluster administrator"),
        (&deputy, image.to_vec(), "ask a cluster administrator"),
    ] {
        let error = fails(kubeconfig, &arguments).await;
        assert!(error.contains(expected), "{arguments:?}: {error}");
        // What clap refuses is followed by a hint.
        assert!(error.lines().count() == 1 || error.contains("--help"), "{error}");
        assert_eq!(
            policies.list(&ListParams::default()).await.unwrap().items.len(),
            0,
            "{arguments:?}"
        );
    }

    let deployments = Api::<Deployment>::namespaced(client.clone(), SYSTEM);
    let change = async |release: Value| {
        let patch = json!({"metadata": {"annotations": {"meta.helm.sh/release-name": release}}});
        deployments
            .patch(NAME, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .unwrap()
    };
    let before = change(json!("mesos")).await;
    for arguments in [&image[..], &["uninstall"]] {
        let error = fails(&kubeconfig, arguments).await;
        assert!(error.contains("`helm uninstall mesos`"), "{error}");
        let now = deployments.get(NAME).await.unwrap();
        assert_eq!(now.spec, before.spec, "{arguments:?}");
    }
    change(Value::Null).await;

    let everywhere = Api::<ClusterRoleBinding>::all(client.clone());
    let there = Api::<RoleBinding>::namespaced(client.clone(), "estate");
    for (arguments, is_everywhere) in [
        (image.to_vec(), true),
        (watching("estate"), false),
        (watching(""), true),
    ] {
        succeeds(&kubeconfig, &arguments).await;
        let deployment = json!(deployments.get(NAME).await.unwrap());
        let pod = &deployment["spec"]["template"]["spec"];
        assert_eq!(pod["containers"][0]["image"], "registry.example/operator:2");
        // 1897a50 had it, and clusters that assign user IDs refuse it.
        assert_eq!(pod["securityContext"]["runAsUser"], Value::Null);
        assert_eq!(everywhere.get_opt(NAME).await.unwrap().is_some(), is_everywhere);
        assert_eq!(there.get_opt(NAME).await.unwrap().is_some(), !is_everywhere);
    }

    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "estate");
    for expected in [
        "the operator is uninstalled. 1 cloud ",
        "no operator is installed. 1 cloud ",
    ] {
        let told = succeeds(&kubeconfig, &["uninstall"]).await;
        assert!(told.contains(expected), "{told}");
        assert_lives(&clouds).await;
        let roles = Api::<ClusterRole>::all(client.clone())
            .list(&ListParams::default())
            .await
            .unwrap();
        assert!(
            roles
                .iter()
                .all(|role| !role.name_any().starts_with("mesoscloud-"))
        );
        assert!(
            Api::<Namespace>::all(client.clone())
                .get_opt(SYSTEM)
                .await
                .unwrap()
                .is_none()
        );
    }

    for arguments in [
        ["uninstall", "--delete-clouds"],
        ["uninstall", "--delete-clouds=2"],
    ] {
        let refusal = fails(&kubeconfig, &arguments).await;
        assert!(
            refusal.contains("would delete 1 cloud,") && refusal.contains("estate/blue"),
            "{refusal}"
        );
        assert_lives(&clouds).await;
    }
    // People repeat a command that was interrupted.
    for _ in 0..2 {
        succeeds(&kubeconfig, &["uninstall", "--delete-clouds=1"]).await;
    }
    assert_eq!(
        definitions
            .list(&ListParams::default())
            .await
            .unwrap()
            .items
            .len(),
        0
    );
    assert_eq!(
        succeeds(&kubeconfig, &["uninstall"]).await,
        "no operator is installed\n"
    );
}

/// The kubeconfig of a user, who has only the permissions that somebody gave them.
fn user(kubeconfig: &Path, name: &str) -> std::path::PathBuf {
    let admin = std::fs::read_to_string(kubeconfig).unwrap();
    let path = kubeconfig.with_file_name(name);
    let user = admin.replace("user: {token: ", &format!("user: {{as: {name}, token: "));
    std::fs::write(&path, user).unwrap();
    path
}

#[tokio::test]
async fn what_is_printed_for_a_repository_is_what_is_installed() {
    let printed = succeeds(
        Path::new("/dev/null"),
        &["install", "--print", "--image", "operator:1"],
    )
    .await;
    let objects: Vec<Value> = documents(&printed);
    let kinds: Vec<_> = objects.iter().take(3).map(|object| &object["kind"]).collect();
    assert_eq!(
        kinds,
        [
            "Namespace",
            "CustomResourceDefinition",
            "CustomResourceDefinition"
        ]
    );
    // No text changes its meaning on the way.
    assert_eq!(objects[1], json!(mesoscloud_crds::definition()));
    assert!(printed.contains("image: \"operator:1\""), "{printed}");
}
