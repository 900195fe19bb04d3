//! Proves that Argo CD, with the rules in `manifests/gitops`, and Flux see the health of a cloud and of an app.

use std::path::Path;

use kube::api::{Patch, PatchParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::images::sample_image;
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::{Cloud, Result, command, test};
use mesoscloud_support::objects::patch_object;
use serde::Serialize;
use serde_json::json;

use crate::marathon_app::create;

#[test]
fn argo_cd_and_flux_see_every_state() -> Result {
    test("gitops", async |fixture| {
        let wrong = json!({"masters": {"image": "localhost/mesos:does-not-exist"}});
        let cloud = fixture.create_small_cloud("watched", wrong).await?;
        // The operator may not have processed the cloud yet.
        assert_eq!(health(&cloud).await?, "Progressing InProgress");
        cloud
            .wait_for_condition("Stalled", "True", "ImagePullFailed")
            .await?;
        assert_eq!(health(&cloud).await?, "Degraded Failed");
        cloud
            .patch_spec(&json!({"masters": {"image": sample_image("masters")}}))
            .await?;
        cloud.wait_for_condition("Stalled", "False", "NotStalled").await?;
        assert_eq!(health(&cloud).await?, "Progressing InProgress");
        cloud.wait_until_settled().await?;
        assert_eq!(health(&cloud).await?, "Healthy Current");
        pause(&cloud, Some("true")).await?;
        cloud.patch_spec(&json!({"marathon": {"replicas": 2}})).await?;
        cloud.wait_for_condition("Ready", "False", "Paused").await?;
        assert_eq!(health(&cloud).await?, "Suspended InProgress");
        cloud.patch_spec(&json!({"marathon": {"replicas": 1}})).await?;
        pause(&cloud, None).await?;
        cloud.wait_until_settled().await?;

        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        create(&apps, "app", &cloud.name).await?;
        assert_eq!(
            object_health(&apps.get("app").await?).await?,
            "Progressing InProgress"
        );
        wait_for(&apps, "app", "Ready", "AppReady", 1).await?;
        assert_eq!(object_health(&apps.get("app").await?).await?, "Healthy Current");
        create(&apps, "copy", &cloud.name).await?;
        wait_for(&apps, "copy", "Stalled", "AppClaimed", 0).await?;
        assert_eq!(object_health(&apps.get("copy").await?).await?, "Degraded Failed");
        let refused = json!({"spec": {"app": {"upgradeStrategy": {"minimumHealthCapacity": 7}}}});
        patch_object(&apps, "app", refused).await?;
        wait_for(&apps, "app", "Stalled", "RefusedByMarathon", 1).await?;
        assert_eq!(object_health(&apps.get("app").await?).await?, "Degraded Failed");
        Ok(())
    })
}

async fn pause(cloud: &Cloud, paused: Option<&str>) -> Result {
    let patch = json!({"metadata": {"annotations": {"mesoscloud.io/paused": paused}}});
    let (clouds, params) = (cloud.api(), PatchParams::default());
    clouds.patch(&cloud.name, &params, &Patch::Merge(patch)).await?;
    Ok(())
}

async fn health(cloud: &Cloud) -> Result<String> {
    object_health(&cloud.api().get(&cloud.name).await?).await
}

/// The health of an object by Argo CD, and by kstatus, which Flux uses.
async fn object_health(object: &impl Serialize) -> Result<String> {
    let object = serde_json::to_string(object)?;
    println!("{object}");
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let program = root.join("gitops").display().to_string();
    let rule = root
        .join("../manifests/gitops/argo-cd/health.yaml")
        .display()
        .to_string();
    let health = command::run("go", &["-C", &program, "run", ".", &rule], &object).await?;
    Ok(health.trim().to_owned())
}
