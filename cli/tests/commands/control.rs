//! `pause`, `resume` and `update`, which set annotations of a cloud.

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::objects::{CLOUDS, at, condition, mesos_cloud};
use crate::{printed, told};

/// An API server with a cloud that has these annotations, and is offered an update.
async fn api(annotations: Value) -> Cluster {
    let offer = "members and proxies were created by operator:1. To update them: kubectl annotate mesoscloud mesoscloud.io/update=operator:2; \
                 slaves were created by operator:1. To update them: kubectl annotate mesoscloud mesoscloud.io/update-slaves=operator:2";
    let condition = condition("UpdateAvailable", "True", "MadeByAnotherOperator", offer);
    let mut cloud = mesos_cloud("cloud", json!({}), json!({"conditions": [condition]}));
    cloud["metadata"]["annotations"] = annotations;
    Cluster::with(vec![at(CLOUDS, cloud)]).await
}

#[tokio::test]
async fn they_only_change_the_annotation_that_they_are_about() {
    let (running, paused) = (json!({}), json!({"mesoscloud.io/paused": "true"}));
    let restoring = json!({"mesoscloud.io/paused": "true", "mesoscloud.io/restoring": "1"});
    for (annotations, arguments, expected, told) in [
        (
            &running,
            &["pause"][..],
            Some(json!({"mesoscloud.io/paused": "true"})),
            "kubectl mesos resume",
        ),
        (&paused, &["pause"], None, "already paused"),
        (
            &paused,
            &["resume"],
            Some(json!({"mesoscloud.io/paused": null})),
            "is resumed",
        ),
        (&running, &["resume"], None, "is not paused"),
        (&restoring, &["resume"], None, "a restore has not finished"),
        (
            &running,
            &["update"],
            Some(json!({"mesoscloud.io/update": "operator:2"})),
            "update --slaves",
        ),
        (
            &paused,
            &["update"],
            Some(json!({"mesoscloud.io/update": "operator:2"})),
            "begins after",
        ),
        (
            &running,
            &["update", "--slaves"],
            Some(json!({"mesoscloud.io/update-slaves": "operator:2"})),
            "Their tasks will stop",
        ),
    ] {
        let api = api(annotations.clone()).await;
        let output = api.ask(arguments).await;
        assert_eq!(output.status.success(), !told.contains("restore"), "{output:?}");
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(said.contains(told), "{arguments:?}: {said}");
        let changes = api.changes();
        let Some(expected) = expected else {
            assert_eq!(changes, [""; 0], "{arguments:?}");
            continue;
        };
        // Flux would revert it with the field manager of kubectl.
        let change = json!({"metadata": {"annotations": expected}});
        let change = format!("fieldManager=manual {change}");
        assert!(changes.len() == 1 && changes[0].ends_with(&change), "{changes:?}");
    }
}

#[tokio::test]
async fn nothing_to_approve_is_no_failure_unless_nobody_knows() {
    let cloud = |status| vec![at(CLOUDS, mesos_cloud("cloud", json!({}), status))];
    let condition = condition("UpdateAvailable", "False", "UpToDate", "");
    let current = Cluster::with(cloud(json!({"conditions": [condition]}))).await;
    let output = current.ask(&["update"]).await;
    assert!(printed(&output).contains("nothing to update"));
    let unknown = Cluster::with(cloud(json!({}))).await;
    let output = unknown.ask(&["update"]).await;
    assert!(!output.status.success() && told(&output).contains("not known yet"));
    assert_eq!([current.changes(), unknown.changes()].concat(), [""; 0]);
}
