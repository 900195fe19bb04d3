//! Uninstalling the operator never deletes the definition of MesosCloud, and with it every cloud.

use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicyBinding;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, DynamicObject, ListParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_crds::{DEFINITION_POLICY, MesosCloud};
use mesoscloud_operator::runtime::definitions;
use mesoscloud_support::eventually;
use serde_json::json;

use crate::create_cloud;
use crate::server::{ApiServer, PATIENCE, api, apply, cloud, create_namespace, manifest_objects};

const RELEASED: &str = include_str!("../../../releases/1897a50/operator.yaml");
const CURRENT: &str = include_str!("../../../manifests/operator/operator.yaml");

/// `kubectl delete -k` deletes everything in the manifests. People repeat it, because it reports the refusal as an error.
#[tokio::test(flavor = "multi_thread")]
async fn no_cloud_is_deleted_with_the_manifests() {
    let server = ApiServer::start().await;
    let admin = server.client().await;
    for object in manifest_objects(RELEASED).chain(manifest_objects(CURRENT)) {
        apply(&admin, &object).await;
    }
    create_namespace(&admin, "estate").await;
    create_cloud(&admin, &cloud("estate", "blue", json!({}))).await;
    let clouds = Api::<MesosCloud>::namespaced(admin.clone(), "estate");
    let definitions = Api::<CustomResourceDefinition>::all(admin.clone());

    let mut config = server.config().await;
    config.auth_info.impersonate =
        Some("system:serviceaccount:mesoscloud-system:mesoscloud-operator".to_owned());
    definitions::protect(&Client::try_from(config).unwrap()).await;
    // The API server enforces a new policy only after some moments, and does not report when.
    let dry_run = DeleteParams::default().dry_run();
    let refusal = eventually("the policy refuses the deletion", PATIENCE, async || {
        let refused = definitions.delete("mesosclouds.mesoscloud.io", &dry_run).await;
        refused
            .err()
            .filter(|error| error.to_string().contains("uninstalled"))
    });
    let refusal = refusal.await.to_string();
    assert!(refusal.contains(DEFINITION_POLICY), "{refusal}");
    let all = definitions
        .delete_collection(&dry_run, &ListParams::default())
        .await;
    assert!(all.unwrap_err().to_string().contains("uninstalled"));

    for manifest in [RELEASED, CURRENT, RELEASED] {
        for object in manifest_objects(manifest) {
            delete(&admin, &object).await;
        }
        for name in ["mesosclouds.mesoscloud.io", "marathonapps.mesoscloud.io"] {
            let refused = definitions.delete(name, &DeleteParams::default()).await;
            assert!(refused.unwrap_err().to_string().contains("uninstalled"), "{name}");
        }
    }
    assert!(
        clouds
            .get("blue")
            .await
            .unwrap()
            .metadata
            .deletion_timestamp
            .is_none()
    );

    // Someone who wants that can delete everything, although no operator is left.
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(admin.clone());
    bindings
        .delete(DEFINITION_POLICY, &DeleteParams::default())
        .await
        .unwrap();
    eventually("the definition is deleted", PATIENCE, async || {
        let _ = definitions
            .delete("mesosclouds.mesoscloud.io", &DeleteParams::default())
            .await;
        let left = definitions.get_opt("mesosclouds.mesoscloud.io").await.unwrap();
        left.is_none().then_some(())
    })
    .await;
    // The API server knows no clouds any more.
    let gone = clouds.get("blue").await.unwrap_err();
    assert!(
        matches!(&gone, kube::Error::Api(status) if status.code == 404),
        "{gone}"
    );
}

/// Deletes an object that may be gone already. A namespace stays, because nothing here empties it.
async fn delete(client: &Client, object: &DynamicObject) {
    let deleted = api(client, object)
        .delete(&object.name_any(), &DeleteParams::default())
        .await;
    if let Err(error) = deleted {
        assert!(
            matches!(&error, kube::Error::Api(status) if [404, 409].contains(&status.code)),
            "{error}"
        );
    }
}
