//! Objects for the fake cluster, each with its path.

use mesoscloud_support::objects::declared_app;
use serde_json::{Value, json};

use super::api::failure;

pub const CLOUDS: &str = "/apis/mesoscloud.io/v1alpha1/namespaces/estate/mesosclouds";
pub const APPS: &str = "/apis/mesoscloud.io/v1alpha1/namespaces/estate/marathonapps";
pub const PODS: &str = "/api/v1/namespaces/estate/pods";
pub const SETS: &str = "/apis/apps/v1/namespaces/estate/statefulsets";
pub const NODES: &str = "/api/v1/nodes";
pub const CLASSES: &str = "/apis/storage.k8s.io/v1/storageclasses";

/// What every container has written.
const LOG: &str =
    "starting App(/web, env=Map(PHRASE -> open sesame)) from http://ann:sesame@registry.example/web\n";

/// Puts an object into a collection; into that of its own namespace, if it names one.
pub fn at(collection: &str, object: Value) -> (String, Value) {
    let field = |name| object["metadata"][name].as_str();
    let collection = collection.replace("estate", field("namespace").unwrap_or("estate"));
    (format!("{collection}/{}", field("name").unwrap()), object)
}

pub fn mesos_cloud(name: &str, spec: Value, status: Value) -> Value {
    json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": name, "namespace": "estate"},
        "spec": spec, "status": status,
    })
}

/// A MarathonApp of the cloud `cloud`.
pub fn app_object(name: &str, app: Value) -> Value {
    let mut object = declared_app(name, "cloud", app);
    object["metadata"]["namespace"] = json!("estate");
    object
}

pub fn condition(type_: &str, status: &str, reason: &str, message: &str) -> Value {
    json!({"type": type_, "status": status, "reason": reason, "message": message, "lastTransitionTime": "2026-01-01T00:00:00Z"})
}

/// A ready pod of the cloud `cloud`.
pub fn pod(name: &str, component: &str, node: &str) -> Value {
    let labels = json!({"app.kubernetes.io/instance": "cloud", "app.kubernetes.io/component": component});
    json!({
        "metadata": {"name": name, "uid": name, "namespace": "estate", "labels": labels}, "spec": {"nodeName": node, "containers": []},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
    })
}

/// A cloud with its pods, as seen by somebody who may not list nodes.
pub fn sample() -> Vec<(String, Value)> {
    let leader = json!({"name": "cloud-marathon-0", "address": "10.0.0.1:8080"});
    let mut cloud = mesos_cloud("cloud", json!({}), json!({"leaders": {"marathon": leader}}));
    cloud["metadata"]["uid"] = json!("1");
    let service = json!({"metadata": {"name": "kubernetes"}, "spec": {"clusterIP": "10.96.0.1"}});
    let class = json!({"metadata": {"name": "fast"}, "provisioner": "disks", "allowVolumeExpansion": true});
    let forbidden = r#"nodes is forbidden: User "ann" cannot list resource "nodes""#;
    let mut objects = vec![
        at(CLOUDS, cloud),
        at("/api/v1/namespaces", json!({"metadata": {"name": "estate"}})),
        at("/api/v1/namespaces/default/services", service),
        at(CLASSES, class),
        (NODES.to_owned(), failure(403, "Forbidden", forbidden)),
        at(NODES, json!({"metadata": {"name": "old"}})),
        at(PODS, pod("a", "slave", "old")),
        at(PODS, pod("b", "slave", "old")),
        at(PODS, pod("c", "slave", "new")),
        at(PODS, pod("proxy", "marathon-proxy", "new")),
    ];
    let (running, waiting) = (
        json!({"running": {}}),
        json!({"waiting": {"reason": "ContainerCreating"}}),
    );
    for (name, component, state, log) in [
        ("cloud-marathon-0", "marathon", &running, json!(LOG)),
        ("cloud-zk-0", "zookeeper", &running, json!(LOG)),
        ("cloud-master-0", "master", &waiting, json!(LOG)),
        // Its node does not respond.
        ("cloud-master-1", "master", &running, Value::Null),
    ] {
        let mut pod = pod(name, component, name);
        pod["status"]["containerStatuses"] = json!([{"name": component, "image": "", "imageID": "", "ready": true, "restartCount": 0, "state": state}]);
        objects.extend([at(PODS, pod), (format!("{PODS}/{name}/log"), log)]);
    }
    objects
}
