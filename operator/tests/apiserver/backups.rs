//! `spec.backup`.

use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::objects::{create_object, typed};
use serde_json::{Value, json};

use crate::conditions::{condition, wait_for_reason};
use crate::create_and_wait;
use crate::server::{
    ApiServer, DRY_RUN, Operator, cloud, create_namespace, list, merge_patch, patch_status, pod_templates,
    wait_for_object,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_cloud_accepts_the_schedules_that_a_cron_job_does() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "schedules").await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "schedules");
    let jobs = Api::<CronJob>::namespaced(client.clone(), "schedules");
    let values = "* ? 0 1 06 7 12 13 23 24 31 32 59 60 */5 */0 1-5 1-5/2 1,3 Jan sun MON-FRI L -1".split(' ');
    let in_each_field = values.flat_map(|value| {
        (0..5).map(move |field| {
            [0, 1, 2, 3, 4]
                .map(|n| if n == field { value } else { "*" })
                .join(" ")
        })
    });
    let others = [
        "",
        "nightly",
        "@daily",
        "@often",
        "0 3 * *",
        "0 0 3 * * *",
        "0  3 * * *",
        "TZ=UTC 0 3 * * *",
    ]
    .map(String::from);
    for schedule in in_each_field.chain(others) {
        let pod = json!({"restartPolicy": "Never", "containers": [{"name": "c", "image": "i"}]});
        let job = json!({"metadata": {"name": "j"}, "spec": {"schedule": schedule, "jobTemplate": {"spec": {"template": {"spec": pod}}}}});
        let is_valid = jobs.create(&DRY_RUN, &typed(job)).await.is_ok();
        let cloud = cloud(
            "schedules",
            "blue",
            json!({"backup": {"schedule": schedule, "claim": "archives"}}),
        );
        let refusal = clouds
            .create(&DRY_RUN, &cloud)
            .await
            .err()
            .map(|error| error.to_string());
        assert_eq!(refusal.is_none(), is_valid, "{schedule}");
        assert!(
            refusal.is_none_or(|refusal| refusal.contains("such as")),
            "{schedule}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_are_scheduled_without_a_restart_and_their_results_are_reported() {
    let (_server, client) = ApiServer::shared().await;
    let operator = Operator::start(client.clone(), "backups").await;
    create_and_wait(&client, "backups", "blue", json!({})).await;
    let before = pod_templates(&client, "backups").await;
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), "backups");
    let setting = json!({"s3": {"url": "s3://backups/mesos", "credentialsSecret": "s3"}});
    merge_patch(&clouds, "blue", json!({"spec": {"backup": setting}})).await;
    wait_for_reason(&client, "backups", "blue", "BackupsReady", "BackupScheduled").await;
    assert_eq!(pod_templates(&client, "backups").await, before);

    let schedules = Api::<CronJob>::namespaced(client.clone(), "backups");
    let schedule = json!(schedules.get("blue-backup").await.unwrap());
    let pods = Api::<Pod>::namespaced(client.clone(), "backups");
    for (name, code, reason, failing) in [
        ("first", 1, "BackupFailed", 1),
        ("second", 0, "BackupSucceeded", 0),
    ] {
        let mut pod: Value = schedule["spec"]["jobTemplate"]["spec"]["template"].clone();
        pod["metadata"]["name"] = json!(name);
        pod["metadata"]["ownerReferences"] =
            json!([{"apiVersion": "batch/v1", "kind": "Job", "name": name, "uid": name}]);
        create_object(&pods, pod).await.unwrap();
        let ended = json!({"exitCode": code, "message": name, "finishedAt": format!("2030-01-01T03:00:0{}Z", 1 - code)});
        let container = json!({"name": "backup", "image": "i", "imageID": "", "ready": false, "restartCount": 0, "state": {"terminated": ended}});
        patch_status(&pods, name, json!({"containerStatuses": [container]})).await;
        let told = wait_for_reason(&client, "backups", "blue", "BackupsReady", reason).await;
        assert_eq!(condition(&told, "BackupsReady").unwrap().message, name);
        assert_eq!(condition(&told, "Stalled").unwrap().status, "False");
        let metric = format!(r#"backup_failing{{namespace="backups",name="blue"}} {failing}"#);
        operator.wait_for_metric(&metric).await;
    }

    merge_patch(&clouds, "blue", json!({"spec": {"backup": null}})).await;
    let ended = wait_for_object(clouds, "blue", "has no backups", |cloud| {
        condition(cloud, "BackupsReady").is_none()
    })
    .await;
    assert_eq!(ended.status.unwrap().backup, None);
    assert_eq!(list::<CronJob>(&client, "backups").await, []);
}
