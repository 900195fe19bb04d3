//! Follows docs/tutorial.md on the sample cloud. Only a running cloud can show that its commands work, and print what the page shows.

use mesoscloud_e2e::command::kubectl_in;
use mesoscloud_e2e::reader::Reader;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{MARATHON, Result, SAMPLE_NAMESPACE, test};
use mesoscloud_support::http::get;
use serde_json::json;

const PAGE: &str = include_str!("../../../docs/tutorial.md");

#[test]
fn every_command_prints_what_the_page_shows() -> Result {
    test("tutorial", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        // The README deploys the same app.
        delete_app().await?;
        fixture.defer(async move {
            delete_app().await?;
            cloud.wait_until_settled().await.map(drop)
        });
        let reader = Reader::new(PAGE).await?;
        let blocks = reader
            .types_all("tutorial::every_command_prints_what_the_page_shows")
            .await?;
        // The fixture stands in for `make up` and `make down`.
        assert_eq!(blocks + 2, PAGE.matches("```console").count());
        Ok(())
    })
}

/// Deletes the page's app, and waits until the cloud is empty, because the page's output counts all apps and tasks.
async fn delete_app() -> Result {
    kubectl_in(SAMPLE_NAMESPACE, "delete --ignore-not-found mapp/hello", "").await?;
    eventually("the sample cloud has no apps and no deployments", async || {
        let apps = get(MARATHON, "/v2/apps").await?.json_or_null();
        let deployments = get(MARATHON, "/v2/deployments").await?.json_or_null();
        let is_empty = apps["apps"] == json!([]) && deployments == json!([]);
        Ok(is_empty
            .then_some(())
            .ok_or_else(|| format!("{apps} {deployments}")))
    })
    .await
}
