//! Only slaves need a privileged namespace: every other pod of a cloud meets the Pod Security Standard `restricted`.
//! The operator's own pods run in a namespace that enforces it (charts/namespace.yaml).

use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::{Namespace, Pod};
use kube::{Api, Client};
use mesoscloud_support::objects::create_object;
use serde_json::{Value, json};

use crate::create_and_wait;
use crate::objects::Object;
use crate::server::{ApiServer, DRY_RUN, Operator, list};

const NAMESPACE: &str = "restricted";

/// The pod that a workload creates.
fn pod_of(workload: &Value) -> Pod {
    let spec = &workload["spec"];
    let mut pod = spec["template"].clone();
    pod["metadata"]["name"] = workload["metadata"]["name"].clone();
    // A StatefulSet adds the volumes of its claims.
    let mut volumes = pod["spec"]["volumes"].as_array().cloned().unwrap_or_default();
    for claim in spec["volumeClaimTemplates"].as_array().into_iter().flatten() {
        let name = &claim["metadata"]["name"];
        volumes.push(json!({"name": name, "persistentVolumeClaim": {"claimName": name}}));
    }
    pod["spec"]["volumes"] = json!(volumes);
    serde_json::from_value(pod).unwrap()
}

/// Asks the API server whether it admits the pods of the workloads of this kind. Returns the refusals.
async fn refusals<K: Object>(client: &Client, count: usize) -> Vec<String> {
    let workloads = list::<K>(client, "seventeen").await;
    assert_eq!(workloads.len(), count);
    let pods = Api::<Pod>::namespaced(client.clone(), NAMESPACE);
    let mut refusals = Vec::new();
    for workload in workloads {
        let pod = pod_of(&serde_json::to_value(workload).unwrap());
        let refusal = pods.create(&DRY_RUN, &pod).await.err();
        refusals.extend(refusal.map(|refusal| refusal.to_string()));
    }
    refusals
}

#[tokio::test(flavor = "multi_thread")]
async fn only_slaves_need_a_privileged_namespace() {
    let (_server, client) = ApiServer::shared().await;
    let _operator = Operator::start(client.clone(), "seventeen").await;
    create_and_wait(&client, "seventeen", "blue", json!({})).await;
    let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
    let namespace = json!({"metadata": {"name": NAMESPACE, "labels": labels}});
    create_object(&Api::<Namespace>::all(client.clone()), namespace)
        .await
        .unwrap();

    assert_eq!(refusals::<StatefulSet>(&client, 3).await, [""; 0]);
    assert_eq!(refusals::<Deployment>(&client, 3).await, [""; 0]);
    let slaves = refusals::<DaemonSet>(&client, 2).await;
    let is_violation = |refusal: &String| refusal.contains("violates PodSecurity \"restricted");
    assert!(slaves.len() == 2 && slaves.iter().all(is_violation), "{slaves:?}");
}
