//! An operator that manages the clouds of one namespace works with the rights that its manifests give it.

use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::ListParams;
use kube::{Api, Client};
use serde_json::json;

use crate::server::{ApiServer, Operator, apply, cloud, create_namespace, manifest_objects};
use crate::{create_and_wait, create_cloud};

const MANIFEST: &str = include_str!("../../../manifests/operator-in-namespace/operator.yaml");

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_of_one_namespace_needs_no_rights_in_others() {
    let (server, admin) = ApiServer::shared().await;
    create_namespace(&admin, "mesoscloud").await;
    for object in manifest_objects(MANIFEST) {
        apply(&admin, &object).await;
    }
    create_namespace(&admin, "elsewhere").await;
    create_cloud(&admin, &cloud("elsewhere", "red", json!({}))).await;

    let mut config = server.config().await;
    config.auth_info.impersonate =
        Some("system:serviceaccount:mesoscloud-system:mesoscloud-operator".to_owned());
    let limited = Client::try_from(config).unwrap();
    // The operator reads its own pod when it starts.
    let pods = Api::<Pod>::namespaced(limited.clone(), "mesoscloud-system");
    assert!(pods.get_opt("none").await.unwrap().is_none());
    let _operator = Operator::start(limited.clone(), "mesoscloud").await;
    create_and_wait(
        &admin,
        "mesoscloud",
        "blue",
        json!({"backup": {"claim": "archives"}}),
    )
    .await;
    // It can only grant permissions that it has.
    let bindings = Api::<RoleBinding>::namespaced(admin.clone(), "mesoscloud");
    assert!(bindings.get_opt("blue-backup").await.unwrap().is_some());

    let all = ListParams::default();
    let elsewhere = Api::<Service>::namespaced(admin, "elsewhere");
    assert_eq!(elsewhere.list(&all).await.unwrap().items.len(), 0);
    let forbidden = Api::<Service>::namespaced(limited, "elsewhere");
    assert!(
        forbidden.list(&all).await.is_err(),
        "the operator may read objects in another namespace"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newer_image_works_with_a_role_from_before_scheduled_backups() {
    let (server, admin) = ApiServer::shared().await;
    let roles = manifest_objects(MANIFEST);
    let roles = roles.filter(|object| {
        object
            .types
            .as_ref()
            .is_some_and(|types| types.kind == "ClusterRole")
    });
    let rules = roles.flat_map(|role| role.data["rules"].as_array().cloned().unwrap_or_default());
    let rules: Vec<_> = rules
        .filter(|rule| rule["resources"] != json!(["cronjobs"]))
        .collect();
    let (group, name) = ("rbac.authorization.k8s.io", "before-backups");
    let binding = json!({
        "kind": "ClusterRoleBinding", "roleRef": {"apiGroup": group, "kind": "ClusterRole", "name": name},
        "subjects": [{"apiGroup": group, "kind": "User", "name": name}],
    });
    for mut object in [json!({"kind": "ClusterRole", "rules": rules}), binding] {
        object["apiVersion"] = json!(format!("{group}/v1"));
        object["metadata"] = json!({"name": name});
        apply(&admin, &serde_json::from_value(object).unwrap()).await;
    }
    let mut config = server.config().await;
    config.auth_info.impersonate = Some(name.to_owned());
    let _operator = Operator::start(Client::try_from(config).unwrap(), name).await;
    create_and_wait(&admin, name, "blue", json!({})).await;
}
