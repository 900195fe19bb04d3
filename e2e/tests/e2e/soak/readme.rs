//! Proves that the clouds which a reader tries first run Docker apps.

use std::time::{Duration, Instant};

use mesoscloud_e2e::command::{kubectl, testbed};
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::{Cloud, Context as _, Result, test};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::unprivileged;

const MANIFESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../manifests");

/// The executor gives up a container whose process it cannot see only after a minute, so this takes real time.
#[test]
fn the_sample_app_runs_for_five_minutes_without_a_restart() -> Result {
    test("readme_sample", async |fixture| {
        fixture.sample_cloud().await?;
        let file = format!("{MANIFESTS}/app.yaml");
        assert!(kubectl(&["apply", "-f", &file], "").await?.status.success());
        fixture.defer(async move { kubectl(&["delete", "-f", &file], "").await.map(drop) });
        let first = [SAMPLE_MARATHON.wait_for_healthy_task("/hello", None).await?];
        let start = Instant::now();
        while start.elapsed() < Duration::from_secs(300) {
            sleep(Duration::from_secs(5)).await;
            assert_eq!(
                SAMPLE_MARATHON.tasks("/hello").await?,
                first,
                "after {:?}",
                start.elapsed()
            );
        }
        Ok(())
    })
}

#[test]
fn the_first_cloud_of_the_readme_runs_an_unprivileged_app() -> Result {
    test("readme_first", async |fixture| {
        let mut blocks = include_str!("../../../../README.md").split("```");
        let first = blocks
            .find_map(|block| block.strip_prefix("yaml"))
            .context("a YAML block")?;
        let mut spec = serde_yaml_ng::from_str::<Value>(first)?["spec"].take();
        for component in ["masters", "slaves"] {
            let published = spec[component]["image"]
                .as_str()
                .and_then(|image| image.split_once(':'));
            spec[component]["image"] = json!(format!("localhost/mesos:{}", published.context("a tag")?.1));
        }
        // A node with two cores has no room for both clouds.
        fixture.sample_cloud().await?.delete().await?;
        fixture.defer(async {
            testbed("cloud", &[&format!("{MANIFESTS}/kind.yaml")])
                .await
                .map(drop)
        });
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, "cloud");
        unprivileged::create_secret(fixture, &cloud.namespace).await?;
        cloud.create(&spec).await?;
        cloud.wait_until_settled().await?;
        unprivileged::run_app(fixture, &cloud).await
    })
}
