//! Types the commands of docs/backup.md for scheduled backups. Only a cluster shows that their Jobs have the permissions and reach ZooKeeper,
//! and that a restored Marathon runs the apps.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use mesoscloud_e2e::cloud::{MARATHON_NODE_PORT, fixed_node_ports, small_spec};
use mesoscloud_e2e::command::kubectl_in;
use mesoscloud_e2e::marathon::{Marathon, web_app};
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::reader::Reader;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Result, SAMPLE_NAME, docker, test};
use mesoscloud_support::http::get;
use mesoscloud_support::objects::create_object;
use mesoscloud_support::s3::{CREDENTIALS, S3};
use serde_json::{Value, json};

use crate::assert_contains_all;

const PAGE: &str = include_str!("../../../../docs/backup.md");

#[test]
fn a_deleted_namespace_comes_back_from_the_bucket() -> Result {
    test("backup_bucket", async |fixture| {
        let address = docker::machine_address().await?;
        let s3 = S3::start(address.parse()?).await;
        let endpoint = format!("http://{address}:{}", s3.port);
        let (_, setting) = PAGE.split_once("```yaml\n").context("the page has a setting")?;
        let (setting, _) = setting.split_once("```").context("it ends")?;
        let mut spec = json!({"backup": serde_yaml_ng::from_str::<Value>(setting)?["spec"]["backup"]});
        spec["backup"]["s3"]["endpoint"] = json!(endpoint);
        spec["proxies"] = json!({"service": fixed_node_ports()});
        let cloud = fixture.run_small_cloud(SAMPLE_NAME, spec).await?;
        let (reader, marathon) = (
            Reader::in_emergency(&cloud).await?,
            Marathon::at_node_port(&fixture.cluster).await?,
        );
        declare(&cloud, "first").await?;
        marathon.post(&small_app("/posted")).await?;
        let mut tasks = Vec::new();
        for id in ["/posted", "/web"] {
            tasks.push((id, marathon.wait_for_healthy_task(id, None).await?));
        }

        // Without its Secret, a backup cannot begin.
        run(&cloud, "create job --from=cronjob/cloud-backup early").await?;
        let failed = cloud
            .wait_for_condition("BackupsReady", "False", "BackupFailed")
            .await?;
        assert_contains_all(&failed.message, &["secret \"s3\" not found"]);
        assert!(cloud.status().await?.is_ready());
        run(&cloud, "delete job early").await?;
        let [(_, id), (_, key)] = CREDENTIALS;
        let credentials = [("YOUR-ID", id), ("YOUR-KEY", key)];
        let listed = reader.types("Every night", &credentials).await?;
        assert_contains_all(&listed, &[".tar.gz", " UTC"]);
        let succeeded = cloud
            .wait_for_condition("BackupsReady", "True", "BackupSucceeded")
            .await?;
        assert_contains_all(&succeeded.message, &["2 apps, 2 tasks"]);

        cloud.delete().await?;
        fixture.cluster.delete_namespace(&cloud.namespace).await?;
        let directory = format!("mesos/{}/cloud/", cloud.namespace);
        let archive = format!("{directory}{}", s3.names(&directory).await[0]);
        let names = [
            ("https://s3.example.com", endpoint.as_str()),
            (
                "mesos/mesoscloud/cloud/20261227-030000-1f0c9a2e-3b7d41.tar.gz",
                &archive,
            ),
        ];
        println!(
            "{}",
            reader
                .types(
                    "The namespace or the cluster is gone",
                    &[credentials, names].concat()
                )
                .await?
        );
        cloud.wait_until_settled().await?;
        for (id, before) in tasks {
            marathon.wait_for_healthy_task(id, Some(&before.id)).await?;
        }
        wait_for_web(&cloud).await
    })
}

#[test]
fn an_archive_on_a_claim_is_restored_and_git_wins() -> Result {
    test("backup_claim", async |fixture| {
        let spec =
            json!({"backup": {"claim": "archives", "keep": 1}, "proxies": {"service": fixed_node_ports()}});
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, SAMPLE_NAME);
        let claim = json!({
            "metadata": {"name": "archives"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
        });
        let claims = fixture.cluster.api::<PersistentVolumeClaim>(&cloud.namespace);
        create_object(&claims, claim).await?;
        cloud.create(&small_spec(spec)).await?;
        cloud.wait_until_settled().await?;
        let (reader, marathon) = (
            Reader::in_emergency(&cloud).await?,
            Marathon::at_node_port(&fixture.cluster).await?,
        );
        declare(&cloud, "first").await?;
        marathon.post(&small_app("/shop/db")).await?;
        let task = marathon.wait_for_healthy_task("/shop/db", None).await?;
        for job in ["first", "second"] {
            run(&cloud, &format!("create job --from=cronjob/cloud-backup {job}")).await?;
            run(
                &cloud,
                &format!("wait --for=condition=Complete --timeout=3m job/{job}"),
            )
            .await?;
        }
        let listed = reader.types("Restoring", &[]).await?;
        println!("{listed}");
        assert_eq!(listed.matches(" KiB").count(), 1, "{listed}");

        declare(&cloud, "second").await?;
        let restored = reader.types_next("Restoring").await?;
        assert_contains_all(
            &restored,
            &[
                "reverts      1 app: /web",
                "the definitions in their MarathonApps: /web",
            ],
        );
        let address = format!("{}:{}", fixture.cluster.node_address().await?, MARATHON_NODE_PORT);
        eventually("Marathon has what the MarathonApp says", async || {
            let app = get(&address, "/v2/apps/web").await?.json_or_null();
            Ok((app["app"]["env"]["RELEASE"] == "second")
                .then_some(())
                .ok_or(app.to_string()))
        })
        .await?;
        assert_eq!(
            marathon.wait_for_healthy_task("/shop/db", None).await?.id,
            task.id
        );

        marathon.delete_app("/shop/db").await?;
        docker::wait_until_task_is_stopped(&task.id).await?;
        println!("{}", reader.types("One app", &[]).await?);
        marathon
            .wait_for_healthy_task("/shop/db", Some(&task.id))
            .await
            .map(drop)
    })
}

/// An app of which a slave has room for several.
fn small_app(id: &str) -> Value {
    let mut app = web_app(id);
    app["cpus"] = json!(0.01);
    app
}

/// Creates or changes the MarathonApp `web`, and waits until it is ready.
async fn declare(cloud: &Cloud, release: &str) -> Result {
    let mut definition = small_app("/web");
    definition["env"] = json!({"RELEASE": release});
    let app = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "web"},
        "spec": {"cloudRef": {"name": cloud.name}, "drift": "Correct", "app": definition},
    });
    kubectl_in(&cloud.namespace, "apply -f -", &app.to_string()).await?;
    wait_for_web(cloud).await
}

async fn wait_for_web(cloud: &Cloud) -> Result {
    let apps = cloud.cluster.api(&cloud.namespace);
    wait_for(&apps, "web", "Ready", "AppReady", 1).await.map(drop)
}

async fn run(cloud: &Cloud, command: &str) -> Result {
    kubectl_in(&cloud.namespace, command, "").await
}
