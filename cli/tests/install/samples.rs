//! Every supported Kubernetes accepts the installation, the samples, and all objects that the operator creates for them.

use std::fs;
use std::path::Path;

use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use mesoscloud_crds::quantity::same_quantity;
use mesoscloud_support::api_server::{ApiServer, api, manifest_objects};
use mesoscloud_support::manifests::{samples, snapshot};
use serde_json::{Value, json};

use crate::{control, succeeds};

#[tokio::test(flavor = "multi_thread")]
async fn the_samples_and_their_objects_are_accepted_whole() {
    let server = ApiServer::start_empty();
    let (client, kubeconfig) = (server.client().await, server.kubeconfig());
    tokio::spawn(control(client.clone()));
    succeeds(&kubeconfig, &["install", "--image", "operator:1"]).await;

    let mut manifests = vec![succeeds(&kubeconfig, &["create"]).await];
    manifests.extend(samples().iter().map(|sample| snapshot(sample)));
    for directory in ["manifests", "manifests/mesos-dns", "manifests/operator"] {
        let found = manifests_in(directory);
        assert!(!found.is_empty(), "{directory}");
        manifests.extend(found);
    }
    for object in manifests.iter().flat_map(|manifest| manifest_objects(manifest)) {
        assert_is_accepted(&client, &object).await;
    }
}

fn manifests_in(directory: &str) -> Vec<String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(directory);
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    paths
        .filter(|path| path.extension().is_some_and(|end| end == "yaml"))
        .filter(|path| !path.ends_with("kustomization.yaml"))
        .map(|path| fs::read_to_string(path).unwrap())
        .collect()
}

/// An API server refuses a field that it does not know, but silently drops one whose feature gate is off.
async fn assert_is_accepted(client: &Client, object: &DynamicObject) {
    let name = object.name_any();
    let what = format!("{} {name}", object.types.as_ref().unwrap().kind);
    let mut params = PatchParams::apply("test").force().validation_strict();
    // The samples have the same names, and some of their fields cannot change.
    params.dry_run = !what.starts_with("Namespace ");
    let stored = api(client, object)
        .patch(&name, &params, &Patch::Apply(object))
        .await;
    let stored = stored.unwrap_or_else(|error| panic!("{what} is refused: {error}"));
    assert_eq!(dropped_fields(&object.data, &stored.data, &what), [""; 0]);
}

/// The paths of the values in `sent` that `stored` lacks. The API server omits empty values, and normalises quantities.
fn dropped_fields(sent: &Value, stored: &Value, path: &str) -> Vec<String> {
    match sent {
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(name, value)| dropped_fields(value, &stored[name], &format!("{path}.{name}")))
            .collect(),
        Value::Array(items) => (0..items.len())
            .flat_map(|index| dropped_fields(&items[index], &stored[index], &format!("{path}[{index}]")))
            .collect(),
        _ if sent == stored => Vec::new(),
        _ if stored.is_null() && [json!(""), json!(0), json!(false)].contains(sent) => Vec::new(),
        Value::String(text) if stored.as_str().is_some_and(|other| same_quantity(text, other)) => Vec::new(),
        _ => vec![path.to_owned()],
    }
}

#[test]
fn a_dropped_field_is_found() {
    let sent = json!({"ports": [{"name": "a", "gated": "on"}], "cpu": "0.5", "paused": false});
    let stored = json!({"ports": [{"name": "a", "protocol": "TCP"}], "cpu": "500m"});
    assert_eq!(dropped_fields(&sent, &stored, "spec"), ["spec.ports[0].gated"]);
}
