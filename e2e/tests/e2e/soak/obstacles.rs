//! Proves that a condition names every obstacle for slaves, that they start when it is removed, and that nothing else is disturbed
//! meanwhile. A node without cgroup v1 is not an obstacle.

use mesoscloud_e2e::cloud::CONDITION_TIMEOUT;
use mesoscloud_e2e::pod::except_component;
use mesoscloud_e2e::{Result, test};
use serde_json::{Value, json};

use crate::assert_contains_all;

#[test]
fn each_obstacle_is_named_and_slaves_start_without_it() -> Result {
    test("slaves_obstacles", async |fixture| {
        let nowhere = json!({"slaves": {"nodeSelector": {"e2e.mesoscloud.io/nowhere": "true"}}});
        let cloud = fixture.create_small_cloud("hindered", nowhere).await?;
        cloud
            .wait_for_status("says that no node matches", CONDITION_TIMEOUT, |status| {
                let mut conditions = status.conditions.iter();
                let slaves = conditions.find(|c| c.type_ == "SlavesReady")?;
                slaves
                    .message
                    .contains("no node matches its nodeSelector")
                    .then_some(())
            })
            .await?;

        // This Mesos has no Docker client in its image, so slaves take one from another image.
        let no_client = json!({
            "nodeSelector": null, "image": "localhost/mesos:1.4.3", "dockerClient": {"image": "haproxy:3.0.11"},
        });
        cloud.patch_spec(&json!({"slaves": no_client})).await?;
        let slaves = cloud
            .wait_for_condition("SlavesReady", "False", "NoDockerClient")
            .await?;
        assert_contains_all(
            &slaves.message,
            &["hindered-slave-0", "spec.slaves.dockerClient.image"],
        );

        // A node that has only cgroup v2 looks like this to a slave, which runs there all the same.
        let image = "localhost/mesos:1.11.0";
        let no_cgroups = json!({"image": image, "dockerClient": null, "podOverrides": with_empty("cgroup")});
        cloud.patch_spec(&json!({"slaves": no_cgroups})).await?;
        cloud.wait_until_settled().await?;
        let others = except_component(cloud.pod_identities().await?, "slave");

        let no_docker = json!({"podOverrides": with_empty("host-run")});
        cloud.patch_spec(&json!({"slaves": no_docker})).await?;
        let slaves = cloud
            .wait_for_condition("SlavesReady", "False", "NoDockerSocket")
            .await?;
        assert_contains_all(
            &slaves.message,
            &["hindered-slave-0", "docker.sock", "spec.slaves.engine"],
        );
        // Both solutions work: what the message recommends, and a node with Docker.
        let mesos = json!({"containerizers": ["mesos"]});
        let node_with_docker = json!({"containerizers": null, "podOverrides": null});
        for solution in [mesos, node_with_docker] {
            cloud.patch_spec(&json!({"slaves": solution})).await?;
            cloud.wait_until_settled().await?;
        }
        let now = except_component(cloud.pod_identities().await?, "slave");
        assert_eq!(now, others, "others were disturbed");
        Ok(())
    })
}

/// Overrides with which a slave finds an empty folder in one of its volumes, as on a node that lacks what belongs there.
fn with_empty(volume: &str) -> Value {
    let folder = json!({"path": format!("/tmp/e2e-node-without-{volume}"), "type": "DirectoryOrCreate"});
    json!({"spec": {"volumes": [{"name": volume, "hostPath": folder}]}})
}
