//! More of what [`crate::pod_engine`] proves.

use mesoscloud_e2e::marathon::{Marathon, web_app};
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Result, node, test};
use serde_json::json;
use tokio::try_join;

use crate::assert_contains_all;
use crate::pod_engine::{engine_client, only_slave, settings_with_pod_engine};

#[test]
fn the_number_of_slaves_on_a_node_can_change() -> Result {
    test("pod_engine_scaled", async |fixture| {
        let cloud = fixture
            .run_small_cloud("scaled", settings_with_pod_engine().await?)
            .await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let first = marathon.start_app(fixture, "/e2e-first").await?;
        cloud.patch_spec(&json!({"slaves": {"perNode": 2}})).await?;
        cloud.wait_until_settled().await?;
        let second = marathon.start_app(fixture, "/e2e-second").await?;
        assert_ne!(
            first.host, second.host,
            "each app takes more than half of a slave"
        );

        cloud.patch_spec(&json!({"slaves": {"perNode": 1}})).await?;
        cloud.wait_until_settled().await?;
        let address = pod_address(&only_slave(&cloud).await?)?;
        eventually("all running tasks are on the slave that is left", async || {
            let tasks = [
                marathon.tasks("/e2e-first").await?,
                marathon.tasks("/e2e-second").await?,
            ]
            .concat();
            let are_on_slave = tasks.iter().all(|task| task.host == address);
            Ok((are_on_slave && tasks.iter().any(|task| task.healthy))
                .then_some(())
                .ok_or(format!("{tasks:?}")))
        })
        .await
    })
}

#[test]
fn mesos_checks_the_health_of_docker_apps() -> Result {
    test("pod_engine_checked", async |fixture| {
        fixture
            .run_small_cloud("checked", settings_with_pod_engine().await?)
            .await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        try_join!(
            marathon.pass_check_of_mesos(fixture, "/e2e-mesos-http", "MESOS_HTTP"),
            marathon.pass_check_of_mesos(fixture, "/e2e-mesos-tcp", "MESOS_TCP"),
        )
        .map(drop)
    })
}

/// The engine's disk and ZooKeeper's are too small at first. Then the engine's is large enough, and the test fills it.
#[test]
fn full_disks_are_reported_and_the_engine_is_replaced() -> Result {
    test("pod_engine_full", async |fixture| {
        let tiny = json!({"medium": "Memory", "sizeLimit": "4Ki"});
        let mut settings = settings_with_pod_engine().await?;
        settings["slaves"]["podOverrides"] =
            json!({"spec": {"volumes": [{"name": "docker-data", "emptyDir": tiny}]}});
        // It has room for the file `myid` and nothing else.
        settings["zookeeper"] = json!({"podOverrides": {"spec": {
            "containers": [{"name": "zookeeper", "volumeMounts": [{"name": "tiny", "mountPath": "/data"}]}],
            "volumes": [{"name": "tiny", "emptyDir": tiny}],
        }}});
        let cloud = fixture.create_small_cloud("full", settings).await?;
        let full = cloud
            .wait_for_condition("ZooKeeperReady", "False", "DiskFull")
            .await?;
        assert_contains_all(
            &full.message,
            &["full-zk-0", "No space left on device", "storage.size"],
        );
        cloud
            .patch_spec(&json!({"zookeeper": {"podOverrides": null}}))
            .await?;
        let full = cloud
            .wait_for_condition("SlavesReady", "False", "DiskFull")
            .await?;
        assert_contains_all(
            &full.message,
            &["full-slave-0", "Docker's engine", "No space left on device"],
        );
        let limit = json!({"slaves": {"podOverrides": null, "resources": {"limits": {"ephemeral-storage": "256Mi"}}}});
        cloud.patch_spec(&limit).await?;
        cloud.wait_until_settled().await?;

        let before = cloud.pod_identities().await?;
        let engine = node::container_id(&only_slave(&cloud).await?, "docker")?;
        let filler = "of=/var/lib/docker/filler";
        node::exec_in_container(&engine, &["dd", "if=/dev/zero", filler, "bs=1M", "count=300"]).await?;
        // Kubernetes evicts the pod, and its DaemonSet replaces it at once.
        eventually("the slave is replaced", async || {
            let now = cloud.pod_identities().await?;
            Ok((now != before).then_some(()).ok_or(format!("{now:?}")))
        })
        .await?;
        cloud.wait_until_settled().await.map(drop)
    })
}

/// Tables test what the guard decides. This shows that it may do so in a real pod, and that Kubernetes then has no reason to evict it.
#[test]
fn a_slave_frees_its_disk_and_warns_before_the_limit() -> Result {
    test("pod_engine_lasting", async |fixture| {
        let mut settings = settings_with_pod_engine().await?;
        settings["slaves"]["resources"] = json!({"limits": {"ephemeral-storage": "3000Mi"}});
        settings["slaves"]["extraMounts"] =
            json!([{"hostPath": "/kind", "mountPath": "/kind", "readOnly": true}]);
        let cloud = fixture.run_small_cloud("lasting", settings).await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let start = async |id: &str, script: &str| {
            let mut app = web_app(id);
            app["cmd"] = json!(format!(
                "cd $MESOS_SANDBOX; {script}; cp /node/version health; exec httpd -f -p 8080"
            ));
            app["container"]["volumes"] =
                json!([{"containerPath": "/node", "hostPath": "/kind", "mode": "RO"}]);
            app["container"]["docker"]["parameters"] = json!([{"key": "user", "value": "1000"}]);
            marathon.post(&app).await?;
            marathon.wait_for_healthy_task(id, None).await
        };
        start("/finished", "head -c 20000000 /dev/zero >large").await?;
        marathon.delete_app("/finished").await?;
        // It prints 450 MB, of which Docker would keep a second copy.
        let print =
            "(for n in $(seq 45); do yes $(seq 200) | head -c 10000000; sleep 1; done; touch printed) & true";
        let task = start("/verbose", print).await?;

        let pod = only_slave(&cloud).await?;
        let engine = node::container_id(&pod, "docker")?;
        let shell = async |script: &str| node::exec_in_container(&engine, &["sh", "-ec", script]).await;
        let megabytes = "$(du -smxc /var/lib/docker /var/lib/mesoscloud/*/*/* | tail -1 | cut -f1)";
        let holds =
            async |what: &str, script: &str| eventually(what, async || Ok(Ok(shell(script).await?))).await;
        let find = "find /var/lib/mesoscloud -name";
        holds(
            "the output is rotated",
            &format!("{find} printed | grep .; test {megabytes} -lt 80"),
        )
        .await?;
        shell(&format!("{find} large | grep .; tar -cf /tmp/image /etc/passwd")).await?;
        engine_client(&pod, &["import", "/tmp/image", "unused:1"]).await?;

        shell("fallocate -l 2550M /var/lib/docker/filler").await?;
        let warning = cloud
            .wait_for_condition("DiskSpaceAvailable", "False", "SlaveDiskAlmostFull")
            .await?;
        assert_contains_all(&warning.message, &["lasting-slave-0", "ephemeral-storage"]);
        assert_eq!(shell(&format!("{find} large")).await?, "");
        eventually("only the image in use is left", async || {
            let images = engine_client(&pod, &["images", "--format", "{{.Repository}}"]).await?;
            Ok((images.trim() == "mesoscloud/testapp")
                .then_some(())
                .ok_or(images))
        })
        .await?;
        shell("rm /var/lib/docker/filler").await?;
        cloud
            .wait_for_condition("DiskSpaceAvailable", "True", "EnoughDiskSpace")
            .await?;
        assert_eq!(marathon.tasks("/verbose").await?, [task]);
        Ok(())
    })
}
