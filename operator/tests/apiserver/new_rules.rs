//! What was stored before a rule existed keeps working: the operator can write its status, or else says why not.

use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::{DeleteParams, ListParams};
use kube::{Api, Client};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::objects::{create_object, declared_app, patch_object, typed};
use serde_json::{Value, json};

use crate::marathon_app::says;
use crate::server::{
    ApiServer, Operator, PATIENCE, cloud, create_namespace, install, merge_patch, start_apps, wait_for_object,
};
use crate::{create_cloud, eventually};

const NAMESPACE: &str = "stored-before";

/// The definition as an earlier release without these kinds of rules would have it.
pub fn without_rules(definition: &CustomResourceDefinition, kinds: &[&str]) -> CustomResourceDefinition {
    fn remove(schema: &mut Value, kinds: &[&str]) {
        match schema {
            Value::Object(fields) => {
                fields.retain(|name, _| !kinds.contains(&name.as_str()));
                fields.values_mut().for_each(|field| remove(field, kinds));
            }
            Value::Array(items) => items.iter_mut().for_each(|item| remove(item, kinds)),
            _ => {}
        }
    }
    let mut definition = json!(definition);
    remove(&mut definition, kinds);
    typed(definition)
}

/// Whether the API server checks only what has changed when a status is written (kubernetes/kubernetes#129506).
pub async fn writes_status_of_invalid_objects(client: &Client) -> bool {
    let version = client.apiserver_version().await.unwrap();
    version.minor.parse::<u32>().unwrap() >= 33
}

/// The notes of the warnings that the status of this object is refused.
async fn refused_statuses(client: &Client, namespace: &str, name: &str) -> Vec<String> {
    let selected = ListParams::default().fields(&format!("reason=StatusRefused,regarding.name={name}"));
    let events = Api::<Event>::namespaced(client.clone(), namespace)
        .list(&selected)
        .await;
    events
        .unwrap()
        .into_iter()
        .filter_map(|event| event.note)
        .collect()
}

/// Waits for a warning that the status of this object is refused, and returns its note.
pub async fn wait_for_refused_status(client: &Client, namespace: &str, name: &str) -> String {
    let find = async || refused_statuses(client, namespace, name).await.pop();
    eventually(&format!("{name} has a warning"), PATIENCE, find).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_status_of_what_new_rules_refuse_is_written() {
    let server = ApiServer::start_empty();
    let client = server.client().await;
    let definitions = [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()];
    for definition in &definitions {
        install(&client, &without_rules(definition, &["x-kubernetes-validations"])).await;
    }
    create_namespace(&client, NAMESPACE).await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), NAMESPACE);
    let group = json!({"id": "/shop", "apps": [{"id": "web", "cmd": "sleep 1"}]});
    let web = json!({"id": "/web", "cmd": "sleep 1"});
    for (name, app) in [("group", &group), ("web", &web)] {
        let app = declared_app(name, "blue", app);
        create_object(&apps, app).await.unwrap();
    }
    let derived = json!({"marathon": {"env": [{"name": "LIBPROCESS_IP", "value": "10.0.0.1"}]}});
    create_cloud(&client, &cloud(NAMESPACE, "blue", derived)).await;
    for definition in &definitions {
        install(&client, definition).await;
    }
    eventually("today's rules apply", PATIENCE, async || {
        let again = create_object(&apps, declared_app("again", "blue", &group)).await;
        apps.delete("again", &DeleteParams::default()).await.ok();
        again.err()
    })
    .await;

    let _operator = Operator::start(client.clone(), NAMESPACE).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), NAMESPACE);
    if !writes_status_of_invalid_objects(&client).await {
        let warning = wait_for_refused_status(&client, NAMESPACE, "blue").await;
        assert!(warning.contains("spec.marathon.env"), "{warning}");
        // The correction is accepted, and brings the status back.
        merge_patch(&clouds, "blue", json!({"spec": {"marathon": {"env": null}}})).await;
    }
    wait_for_object(clouds.clone(), "blue", "has a status", |cloud| {
        let status = cloud.status.as_ref();
        status.is_some_and(|status| status.observed_generation == cloud.metadata.generation)
    })
    .await;
    start_apps(&client, NAMESPACE);
    wait_for_object(apps.clone(), "web", "waits for Marathon", says("NoMarathon")).await;
    if writes_status_of_invalid_objects(&client).await {
        wait_for_object(apps.clone(), "group", "waits for Marathon", says("NoMarathon")).await;
    } else {
        wait_for_refused_status(&client, NAMESPACE, "group").await;
    }

    // Even if the status of one cannot be written, the others get theirs.
    let mut refusing = json!(definitions[1]);
    refusing["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["x-kubernetes-validations"] =
        json!([{"rule": "self.metadata.name != 'group'"}]);
    install(&client, &serde_json::from_value(refusing).unwrap()).await;
    eventually("no change of the group is accepted", PATIENCE, async || {
        let labelled = patch_object(&apps, "group", json!({"metadata": {"labels": {"a": "b"}}})).await;
        patch_object(&apps, "group", json!({"metadata": {"labels": null}}))
            .await
            .ok();
        labelled.err()
    })
    .await;
    merge_patch(
        &clouds,
        "blue",
        json!({"metadata": {"annotations": {"mesoscloud.io/paused": "true"}}}),
    )
    .await;
    wait_for_object(apps, "web", "is paused", says("Paused")).await;
    // However often the operator has tried.
    wait_for_refused_status(&client, NAMESPACE, "group").await;
    assert_eq!(refused_statuses(&client, NAMESPACE, "group").await.len(), 1);
}
