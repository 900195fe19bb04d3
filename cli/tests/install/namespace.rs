//! `uninstall` deletes the operator's namespace only if nothing else is in it.

use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use kube::Api;
use kube::api::DeleteParams;
use mesoscloud_support::api_server::ApiServer;
use serde_json::json;

use crate::{SYSTEM, apply, control, succeeds};

#[tokio::test(flavor = "multi_thread")]
async fn a_namespace_stays_while_somebody_has_things_there() {
    let server = ApiServer::start_empty();
    let (client, kubeconfig) = (server.client().await, server.kubeconfig());
    tokio::spawn(control(client.clone()));
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": SYSTEM}});
    apply(&client, namespace).await;
    // The first is Kubernetes' own.
    for name in ["kube-root-ca.crt", "notes"] {
        let metadata = json!({"name": name, "namespace": SYSTEM});
        let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata});
        apply(&client, map).await;
    }
    let maps = Api::<ConfigMap>::namespaced(client.clone(), SYSTEM);
    let namespaces = Api::<Namespace>::all(client);

    let told = succeeds(&kubeconfig, &["uninstall"]).await;
    let reason = "because it contains other objects: ConfigMap notes\n";
    assert!(told.contains(reason), "{told}");
    maps.get("notes").await.unwrap();

    maps.delete("notes", &DeleteParams::default()).await.unwrap();
    succeeds(&kubeconfig, &["uninstall"]).await;
    assert!(namespaces.get_opt(SYSTEM).await.unwrap().is_none());
}
