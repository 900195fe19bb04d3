//! A cloud loses ZooKeeper's disks and is restored while its app runs. It loses them again, and its old tasks are ended. Then the archive
//! becomes a cloud of another name, of which the CronJob of the first release's manual makes a backup.

use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{DeleteParams, ListParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::cloud::fixed_node_ports;
use mesoscloud_e2e::command::kubectl;
use mesoscloud_e2e::marathon::{Marathon, Task, web_app};
use mesoscloud_e2e::node::load_image;
use mesoscloud_e2e::wait::{eventually, wait_for_object};
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Result, docker, operator, test};
use mesoscloud_support::http::{get, request};
use serde_json::{Value, json};

use crate::mesos_anywhere;

const CRON_JOB: &str = include_str!("../../../../releases/1ae1563/cron-job.yaml");
const ID: &str = "/web";
/// What Marathon computes anew for each answer.
const COMPUTED: [&str; 5] = [
    "deployments",
    "tasksHealthy",
    "tasksRunning",
    "tasksStaged",
    "tasksUnhealthy",
];

#[test]
fn a_cloud_is_restored_while_its_app_runs_and_under_another_name() -> Result {
    test("backup", async |fixture| {
        let cloud = fixture
            .run_small_cloud("cloud", json!({"proxies": {"service": fixed_node_ports()}}))
            .await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let address = format!(
            "{}:{}",
            fixture.cluster.node_address().await?,
            mesoscloud_e2e::cloud::MARATHON_NODE_PORT
        );
        let many: Vec<_> = (0..1000)
            .map(|number| json!({"id": format!("/many/app-{number}"), "cmd": "sleep 1000", "instances": 0}))
            .collect();
        let group = json!({"id": "/many", "apps": many});
        let created = request("POST", &address, "/v2/groups", Some(&group)).await?;
        created.expect(&[201])?;
        let task = declare(&cloud, marathon).await?;
        let before = eventually("all apps are there", async || {
            let apps = apps(&address).await?;
            let deployments = get(&address, "/v2/deployments").await?.json_or_null();
            let is_complete = apps.len() == 1001 && deployments == json!([]);
            Ok(if is_complete {
                Ok(apps)
            } else {
                Err(apps.len().to_string())
            })
        })
        .await?;

        let folder = tempfile::tempdir()?;
        let file = folder.path().join("cloud.tar.gz").display().to_string();
        let of_cloud = ["--namespace", &cloud.namespace, "--cloud", "cloud"];
        let begun = Instant::now();
        let saved = mesos_anywhere(&[&of_cloud[..], &["backup", &file]].concat()).await?;
        println!("{} in {:?}", saved.trim(), begun.elapsed());

        lose_zookeeper(&cloud).await?;
        cloud.wait_for_condition("Stalled", "True", "StateLost").await?;
        let refused = mesos_anywhere(&[&of_cloud[..], &["backup", "-"]].concat()).await;
        assert!(refused.is_err_and(|error| error.to_string().contains("has lost its state")));
        docker::assert_task_runs(&task.id).await?;
        let begun = Instant::now();
        let restore = [&of_cloud[..], &["restore", &file]].concat();
        println!("{} in {:?}", mesos_anywhere(&restore).await?, begun.elapsed());
        assert_eq!(marathon.wait_for_healthy_task(ID, None).await?.id, task.id);
        cloud.wait_until_settled().await?;
        assert_eq!(apps(&address).await?, before);
        assert_eq!(marathon.wait_for_healthy_task(ID, None).await?.id, task.id);

        lose_zookeeper(&cloud).await?;
        cloud.wait_for_condition("Stalled", "True", "StateLost").await?;
        let former = cloud.status().await?.framework_id.context("no framework")?;
        mesos_anywhere(&[&of_cloud[..], &["teardown", &former]].concat()).await?;
        docker::wait_until_task_is_stopped(&task.id).await?;
        cloud.wait_until_settled().await?;
        marathon.wait_for_healthy_task(ID, Some(&task.id)).await?;

        cloud
            .cluster
            .api::<MarathonApp>(&cloud.namespace)
            .delete("web", &DeleteParams::default())
            .await?;
        cloud.delete().await?;
        let copy = Cloud::new(&fixture.cluster, &cloud.namespace, "copy");
        let restore = [
            "--namespace",
            &cloud.namespace,
            "--cloud",
            "copy",
            "restore",
            &file,
        ];
        println!("{}", mesos_anywhere(&restore).await?);
        copy.wait_until_settled().await?;
        marathon.wait_for_healthy_task(ID, Some(&task.id)).await?;
        wait_until_ready(&copy).await?;
        assert_eq!(apps(&address).await?, before);
        run_cron_job(fixture, &copy).await
    })
}

/// Creates a MarathonApp, and waits for its task.
async fn declare(cloud: &Cloud, marathon: Marathon) -> Result<Task> {
    let mut app = web_app(ID);
    // There is room for two of its tasks.
    app["cpus"] = json!(0.01);
    let app = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "web"},
        "spec": {"cloudRef": {"name": cloud.name}, "app": app},
    });
    apply(cloud, &app.to_string()).await?;
    let task = marathon.wait_for_healthy_task(ID, None).await?;
    wait_until_ready(cloud).await?;
    Ok(task)
}

async fn apply(cloud: &Cloud, objects: &str) -> Result {
    let applied = kubectl(&["apply", "-n", &cloud.namespace, "-f", "-"], objects).await?;
    assert!(applied.status.success(), "{applied:?}");
    Ok(())
}

async fn wait_until_ready(cloud: &Cloud) -> Result {
    let apps = cloud.cluster.api::<MarathonApp>(&cloud.namespace);
    wait_for_object(apps, "web", "is ready", Duration::from_secs(60), |app| {
        app?.status.as_ref()?.is_ready().then_some(())
    })
    .await
}

/// All apps as Marathon shows them, without what it computes.
async fn apps(address: &str) -> Result<Vec<Value>> {
    let mut answer = get(address, "/v2/apps").await?.expect(&[200])?.json_or_null();
    let mut apps: Vec<Value> = serde_json::from_value(answer["apps"].take())?;
    for app in apps.iter_mut().filter_map(Value::as_object_mut) {
        app.retain(|field, _| !COMPUTED.contains(&field.as_str()));
    }
    apps.sort_by_key(|app| app["id"].to_string());
    Ok(apps)
}

/// Deletes the disk and the pod of the cloud's only ZooKeeper, and waits until another one serves.
async fn lose_zookeeper(cloud: &Cloud) -> Result {
    let before = cloud.pod_identities().await?;
    let selector = format!("{},app.kubernetes.io/component=zookeeper", cloud.selector());
    let (params, zookeeper) = (DeleteParams::default(), ListParams::default().labels(&selector));
    let claims = cloud.cluster.api::<PersistentVolumeClaim>(&cloud.namespace);
    claims.delete_collection(&params, &zookeeper).await?;
    cloud.pod_api().delete_collection(&params, &zookeeper).await?;
    let name = "cloud-zk-0";
    let identity = before.get(name).context("it has no ZooKeeper")?;
    cloud.wait_for_restart(name, identity).await
}

/// Applies the CronJob, and has it make a backup.
async fn run_cron_job(fixture: &Fixture, cloud: &Cloud) -> Result {
    let image = operator::image(&fixture.cluster).await?;
    let objects = CRON_JOB.replace("registry.example/mesoscloud-operator:0.1.0", &image);
    let own = format!("namespace: {}", cloud.namespace);
    let objects = objects.replace("namespace: mesoscloud", &own);
    let own = format!("--cloud={}", cloud.name);
    apply(cloud, &objects.replace("--cloud=cloud", &own)).await?;
    load_image("busybox:1.35").await?;
    let namespace = ["-n", &cloud.namespace];
    for command in [
        &["create", "job", "--from=cronjob/backup", "first"][..],
        &["wait", "--for=condition=Complete", "job/first", "--timeout=120s"],
    ] {
        let done = kubectl(&[&namespace[..], command].concat(), "").await?;
        assert!(done.status.success(), "{done:?}");
    }
    let log = ["logs", "job/first", "-c", "backup"];
    let log = kubectl(&[&namespace[..], &log].concat(), "").await?;
    let log = String::from_utf8(log.stdout)?;
    assert!(log.starts_with("/backups/first-"), "{log}");
    Ok(())
}
