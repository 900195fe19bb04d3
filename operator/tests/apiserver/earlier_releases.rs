//! A newer operator takes over what earlier ones have stored: it restarts, deletes and loses nothing.

use futures::future::join_all;
use k8s_openapi::api::apps::v1::{DaemonSet, StatefulSet};
use kube::api::{DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::names::{HOST_PORTS_ANNOTATION, MANAGER};
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_support::released::Release;
use serde_json::{Value, json};

use crate::conditions::condition;
use crate::create_and_wait;
use crate::marathon_app::says;
use crate::server::{ApiServer, Operator, api, create_namespace, start_apps, wait_for_object};

#[tokio::test(flavor = "multi_thread")]
async fn what_earlier_operators_have_stored_stays_as_it_is() {
    let (_server, client) = ApiServer::shared().await;
    let releases = Release::all_with("objects.json").into_iter();
    join_all(releases.map(|release| upgrade_from(release, client.clone()))).await;
}

async fn upgrade_from(release: Release, client: Client) {
    let namespace = &*format!("stored-{}", release.0.replace('.', "-")).leak();
    // The first ports of the nodes that the recorded clouds leave free.
    let free_ports = match release.0 {
        "47a5b00" | "1897a50" => "5071 29000-29999",
        "9c0a67c" => "5071 28000-28999",
        _ => "5091 27000-27999",
    };
    create_namespace(&client, namespace).await;
    let before = store(&client, namespace, release.json("objects.json")).await;
    let _operator = Operator::start(client.clone(), namespace).await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), namespace);
    for cloud in clouds.list(&ListParams::default()).await.unwrap() {
        wait_for_object(clouds.clone(), &cloud.name_any(), "offers an update", |cloud| {
            condition(cloud, "UpdateAvailable").is_some_and(|offered| offered.status == "True")
        })
        .await;
    }
    wait_for_apps(&client, namespace).await;
    // The operator looks at a later cloud after these.
    create_and_wait(&client, namespace, "later", json!({})).await;
    let sets = Api::<DaemonSet>::namespaced(client.clone(), namespace);
    let later = wait_for_object(sets, "later-slave-0", "appears", |_| true).await;
    assert_eq!(later.annotations()[HOST_PORTS_ANNOTATION], free_ports);
    for before in before {
        let now = api(&client, &before).get(&before.name_any()).await;
        assert_unharmed(&before, &now.unwrap());
    }
}

/// Has the operator look after the apps, until it has read its record of them and looks for a Marathon for a new one.
async fn wait_for_apps(client: &Client, namespace: &'static str) {
    start_apps(client, namespace);
    let app = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "later"},
        "spec": {"cloudRef": {"name": "blue"}, "app": {"id": "/later", "cmd": "sleep 1000"}},
    });
    let apps = Api::<MarathonApp>::namespaced(client.clone(), namespace);
    let app = serde_json::from_value(app).unwrap();
    apps.create(&PostParams::default(), &app).await.unwrap();
    wait_for_object(apps, "later", "waits for Marathon", says("NoMarathon")).await;
}

/// Stores these objects as they were, with the pods and disks that Kubernetes had made for them. Returns all of them.
async fn store(client: &Client, namespace: &str, objects: Vec<Value>) -> Vec<DynamicObject> {
    // Each object is given another UID than it had. Later ones name it, and folders have the beginning of a cloud's.
    let mut uids: Vec<(String, String)> = Vec::new();
    let mut stored = Vec::new();
    for object in objects {
        let renamed = uids.iter().fold(object.to_string(), |text, (before, now)| {
            text.replace(before, now)
        });
        let mut object: DynamicObject = serde_json::from_str(&renamed).unwrap();
        object.metadata.namespace = Some(namespace.to_owned());
        let uid = object.metadata.uid.take();
        let live = apply(client, &object, MANAGER).await;
        match kind(&live) {
            "MesosCloud" | "MarathonApp" => {
                assert!(has_all(&as_read(&live), &object.data["spec"]), "{live:#?}");
                let (before, now) = (uid.unwrap(), live.uid().unwrap());
                let beginnings = (before[..8].to_owned(), now[..8].to_owned());
                uids.extend([(before, now), beginnings]);
            }
            "StatefulSet" => {
                for object in members(&live.clone().try_parse().unwrap()) {
                    stored.push(apply(client, &object, "kube-controller-manager").await);
                }
            }
            _ => {}
        }
        stored.push(live);
    }
    stored
}

/// Applies an object with its status. Its fields belong to this manager.
async fn apply(client: &Client, object: &DynamicObject, manager: &str) -> DynamicObject {
    let (api, name) = (api(client, object), object.name_any());
    let params = PatchParams::apply(manager).force();
    // The status is written separately: it can have fields that an older API server refuses here, and drops there.
    let mut object = object.clone();
    let status = json!({"status": object.data.as_object_mut().unwrap().remove("status")});
    let live = api.patch(&name, &params, &Patch::Apply(&object)).await.unwrap();
    if status["status"].is_null() {
        return live;
    }
    let params = PatchParams::default();
    api.patch_status(&name, &params, &Patch::Merge(status))
        .await
        .unwrap()
}

/// The pods and claims that Kubernetes makes for a StatefulSet.
fn members(set: &StatefulSet) -> Vec<DynamicObject> {
    let (spec, status) = (set.spec.as_ref().unwrap(), set.status.as_ref().unwrap());
    let mut members = Vec::new();
    for ordinal in 0..spec.replicas.unwrap() {
        let name = format!("{}-{ordinal}", set.name_any());
        for claim in spec.volume_claim_templates.iter().flatten() {
            let mut claim = json!(claim);
            claim["metadata"]["name"] = json!(format!("data-{name}"));
            claim["status"] = json!({"phase": "Bound"});
            members.push(claim);
        }
        let template = json!(spec.template);
        let mut metadata = template["metadata"].clone();
        metadata["name"] = json!(name);
        metadata["labels"]["controller-revision-hash"] = json!(status.update_revision);
        let container = &template["spec"]["containers"][0];
        let (name, image) = (&container["name"], &container["image"]);
        let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let running = json!({"startedAt": "2026-01-01T00:00:00Z"});
        members.push(json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": metadata,
            "spec": {"containers": [{"name": name, "image": image}]},
            "status": {"phase": "Running", "conditions": [ready], "containerStatuses": [{"name": name, "image": image,
                "imageID": "", "ready": true, "restartCount": 0, "state": {"running": running}}]},
        }));
    }
    let with_namespace = members.into_iter().map(|mut object| {
        object["metadata"]["namespace"] = json!(set.namespace());
        serde_json::from_value(object).unwrap()
    });
    with_namespace.collect()
}

/// Nobody has deleted the object or created it again, and what matters of it is as it was.
fn assert_unharmed(before: &DynamicObject, now: &DynamicObject) {
    let name = format!("{} {}", kind(before), before.name_any());
    assert_eq!(now.uid(), before.uid(), "{name}");
    assert_eq!(now.metadata.deletion_timestamp, None, "{name}");
    let field = match kind(before) {
        "StatefulSet" | "Deployment" | "DaemonSet" => "/spec/template",
        "ConfigMap" => "/data",
        _ => "/spec",
    };
    assert_eq!(now.data.pointer(field), before.data.pointer(field), "{name}");
}

/// The spec as the operator reads it, and would write it.
fn as_read(object: &DynamicObject) -> Value {
    match kind(object) {
        "MesosCloud" => json!(object.clone().try_parse::<MesosCloud>().unwrap().spec),
        _ => json!(object.clone().try_parse::<MarathonApp>().unwrap().spec),
    }
}

/// Whether `now` has every field that there was `before`.
fn has_all(now: &Value, before: &Value) -> bool {
    match (now, before) {
        (Value::Object(now), Value::Object(before)) => before
            .iter()
            .all(|(name, before)| now.get(name).is_some_and(|now| has_all(now, before))),
        // The API server stores 1.0 as 1.
        (Value::Number(now), Value::Number(before)) => now.as_f64() == before.as_f64(),
        _ => now == before,
    }
}

fn kind(object: &DynamicObject) -> &str {
    &object.types.as_ref().unwrap().kind
}
