//! Causes the emergencies of docs/troubleshooting.md, and types its commands word for word. Those that take minutes are in
//! [`crate::soak`].

use k8s_openapi::api::apps::v1::Deployment;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::marathon::{SAMPLE_MARATHON, web_app};
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::reader::Reader;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Result, SAMPLE_NAME, operator, test};
use mesoscloud_support::http::get;
use mesoscloud_support::objects::{create_object, declared_app, patch_object};
use serde_json::json;

/// The page calls it `hello`.
const APP: &str = "e2e-emergency";
/// What the app prints before it fails.
const LAST_WORDS: &str = "the database is missing";

#[test]
fn an_app_that_fails_is_explained_found_and_scaled() -> Result {
    test("emergency_app", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let reader = Reader::in_emergency(&cloud).await?;
        let apps: Api<MarathonApp> = fixture.cluster.api(&cloud.namespace);
        let doomed = apps.clone();
        fixture.defer(async move {
            ignore_not_found(doomed.delete(APP, &DeleteParams::default()).await)?;
            SAMPLE_MARATHON.delete_app(&format!("/{APP}")).await
        });
        let mut definition = web_app(&format!("/{APP}"));
        definition["cpus"] = json!(0.1);
        definition["cmd"] = json!(format!("echo {LAST_WORDS}; exit 1"));
        let app = declared_app(APP, SAMPLE_NAME, definition);
        create_object(&apps, app).await?;
        let name = [("hello", APP)];
        eventually("the page shows why the app fails", async || {
            let seen = reader.types("An app does not start", &name).await?;
            let is_explained = seen.contains("InstancesNotReady") && seen.contains(LAST_WORDS);
            Ok(is_explained.then_some(()).ok_or(seen))
        })
        .await?;

        patch_object(&apps, APP, json!({"spec": {"app": {"cmd": null}}})).await?;
        wait_for(&apps, APP, "Ready", "AppReady", 1).await?;
        let addresses = reader.types("An app cannot be reached", &name).await?;
        let addresses: Vec<String> = serde_json::from_str(&addresses)?;
        assert_eq!(get(&addresses[0], "/").await?.status, 200, "{addresses:?}");
        reader.types("An app is slow to move", &name).await?;
        wait_for(&apps, APP, "Ready", "AppReady", 2).await.map(drop)
    })
}

#[test]
fn the_former_operator_takes_the_place_of_a_faulty_one() -> Result {
    test("emergency_operator", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let reader = Reader::in_emergency(&cloud).await?;
        let before = cloud.pod_identities().await?;
        let cluster = fixture.cluster.clone();
        fixture.defer(async move { operator::set_external_networks(&cluster, "").await });
        // None of the former pods is left when the faulty ones start.
        operator::scale(&fixture.cluster, 0).await?;
        let env = json!([{"name": "MESOSCLOUD_EXTERNAL_NETWORKS", "value": "everywhere"}]);
        let template = json!({"spec": {"containers": [{"name": "operator", "env": env}]}});
        let upgrade =
            Patch::Strategic(json!({"spec": {"replicas": operator::REPLICAS, "template": template}}));
        let deployments: Api<Deployment> = fixture.cluster.api(operator::NAMESPACE);
        deployments
            .patch(operator::NAME, &PatchParams::default(), &upgrade)
            .await?;
        eventually("the page shows why no operator works", async || {
            let seen = reader.types("No operator is working", &[]).await?;
            let is_explained = seen.contains("invalid value 'everywhere'");
            Ok(is_explained.then_some(()).ok_or(seen))
        })
        .await?;
        reader.types("A newer operator causes problems", &[]).await?;
        operator::provoke_repair(&cloud).await?;
        cloud.wait_until_settled().await?;
        assert_eq!(cloud.pod_identities().await?, before);
        Ok(())
    })
}
