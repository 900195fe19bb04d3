//! What the API server takes and refuses of a MarathonApp.

use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client};
use mesoscloud_crds::MarathonApp;
use mesoscloud_support::objects::{create_object, declared_app, patch_object};
use serde_json::{Value, json};

use crate::server::{ApiServer, create_namespace};

/// Whether one of an app's conditions has this reason.
pub fn says(reason: &'static str) -> impl Fn(&MarathonApp) -> bool {
    move |app| {
        let mut conditions = app.status.iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.reason == reason)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_sample_is_taken_and_scales_and_what_cannot_change_is_refused() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "apps").await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), "apps");
    let mut sample: MarathonApp =
        serde_yaml_ng::from_str(include_str!("../../../manifests/app.yaml")).unwrap();
    sample.metadata.namespace = Some("apps".to_owned());
    let created = apps.create(&PostParams::default(), &sample).await.unwrap();
    assert_eq!(created.spec.app["instances"], 1, "Marathon's default");
    // A field that only another Marathon knows is kept.
    patch(&client, json!({"app": {"networks": [{"mode": "host"}]}}))
        .await
        .unwrap();

    let scale = Patch::Merge(json!({"spec": {"replicas": 3}}));
    apps.patch_scale("hello", &PatchParams::default(), &scale)
        .await
        .unwrap();
    let scaled = apps.get("hello").await.unwrap().spec.app;
    assert_eq!(
        (&scaled["instances"], scaled.contains_key("networks")),
        (&json!(3), true)
    );

    let table = [
        (json!({"cloudRef": {"name": "other"}}), "cloudRef cannot change"),
        (json!({"app": {"id": "/other"}}), "app.id cannot change"),
        (json!({"app": {"id": "/Hello World"}}), "spec.app.id"),
        (json!({"app": {"instances": -1}}), "spec.app.instances"),
        (json!({"app": {"cpus": "much"}}), "spec.app.cpus"),
        (json!({"drift": "Ignore"}), "spec.drift"),
        (
            json!({"configFrom": [{"prefix": "DB_"}]}),
            "must name either a ConfigMap or a Secret",
        ),
    ];
    for (spec, explanation) in table {
        let error = patch(&client, spec.clone()).await.unwrap_err().to_string();
        assert!(error.contains(explanation), "{spec}: {error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_or_a_pod_is_told_what_it_is() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "groups").await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), "groups");
    let table = [
        (
            json!({"id": "/shop", "apps": [{"id": "web", "cmd": "x"}]}),
            "this is a group",
        ),
        (json!({"id": "/", "apps": [], "groups": []}), "spec.app.id"),
        (
            json!({"id": "/shop", "groups": [], "dependencies": []}),
            "this is a group",
        ),
        (
            json!({"id": "/pair", "containers": [{"name": "one"}]}),
            "MarathonApps cannot be pods",
        ),
        (
            json!({"id": "/web", "cmd": "x", "apps": [], "containers": []}),
            "",
        ),
    ];
    for (app, explanation) in table {
        let object = declared_app("pasted", "blue", &app);
        let created = create_object(&apps, object).await;
        let error = created.err().map_or_else(String::new, |error| error.to_string());
        assert!(
            error.contains(explanation) && error.is_empty() == explanation.is_empty(),
            "{app}: {error}"
        );
    }
}

/// Marathon shows many a field as `null`, and takes it. Flux and Argo CD apply on the server's side.
#[tokio::test(flavor = "multi_thread")]
async fn null_is_taken_for_what_an_app_does_not_have() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "null").await;
    let apps = Api::<MarathonApp>::namespaced(client.clone(), "null");
    let mut app = json!({"id": "/shop"});
    for field in [
        "instances",
        "cpus",
        "mem",
        "disk",
        "cmd",
        "args",
        "user",
        "env",
        "labels",
        "container",
        "healthChecks",
        "constraints",
        "dependencies",
        "uris",
        "fetch",
        "upgradeStrategy",
        "ipAddress",
    ] {
        app[field] = Value::Null;
    }
    let object = |name: &str| declared_app(name, "blue", &app);
    let applied = apps
        .patch(
            "applied",
            &PatchParams::apply("test"),
            &Patch::Apply(object("applied")),
        )
        .await
        .unwrap();
    assert_eq!(applied.spec.app["instances"], 1);
    let created = create_object(&apps, object("created")).await.unwrap();
    assert_eq!(created.spec.app["instances"], 1);
}

async fn patch(client: &Client, spec: Value) -> kube::Result<MarathonApp> {
    let apps = Api::<MarathonApp>::namespaced(client.clone(), "apps");
    patch_object(&apps, "hello", json!({"spec": spec})).await
}
