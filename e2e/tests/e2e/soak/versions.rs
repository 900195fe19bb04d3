//! Proves that a cloud keeps its apps when ZooKeeper and Mesos are upgraded from older versions to those of the sample, and
//! that the Mesos which `kubectl mesos create` names runs apps.

use mesoscloud_e2e::images::sample_images;
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::{Result, test};

use crate::versions::{assert_versions, older_versions, replace_what_dies};

#[test]
fn an_upgraded_cloud_keeps_its_apps() -> Result {
    test("versions_upgraded", async |fixture| {
        let cloud = fixture.create_small_cloud("older", older_versions()).await?;
        cloud.wait_until_settled().await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let old = marathon.start_app(fixture, "/e2e-upgraded").await?;
        cloud.patch_spec(&sample_images()).await?;
        cloud.wait_until_settled().await?;
        assert_versions(&cloud, "3.9.", "1.11.0").await?;
        marathon
            .wait_for_healthy_task("/e2e-upgraded", Some(&old.id))
            .await
            .map(drop)
    })
}

/// The published images have 1.7.1. Only the real program can show how it behaves.
#[test]
fn a_cloud_of_mesos_1_7_replaces_what_dies() -> Result {
    test("versions_published", async |fixture| {
        replace_what_dies(fixture, "zookeeper:3.9.3", "localhost/mesos:1.7.1").await
    })
}
