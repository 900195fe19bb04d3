//! Proves that changes of a running cloud replace one member after another: an upgrade of the masters changes the
//! leader once and disturbs no other component, and a bad image stops at the first member. An upgrade of the operator
//! replaces nothing.

use mesoscloud_e2e::images::sample_image;
use mesoscloud_e2e::load::Load;
use mesoscloud_e2e::pod::{changed_pods, except_component};
use mesoscloud_e2e::{Cloud, Context as _, Result, node, operator, test};
use serde_json::json;

const UPGRADE: &str = "localhost/mesos:e2e-upgrade";
const MISSING: &str = "localhost/mesos:does-not-exist";

#[test]
fn an_upgrade_of_the_masters_changes_the_leader_once() -> Result {
    test("rollout_upgrade", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        fixture.defer_patch(&cloud, json!({"masters": {"image": sample_image("masters")}}));
        node::tag_image(sample_image("masters"), UPGRADE).await?;
        let before = cloud.pod_identities().await?;
        let load = Load::start(&cloud.name);
        load.warm_up().await?;
        set_masters_image(&cloud, UPGRADE).await?;
        let report = load.stop().await?;
        println!("{report}");
        assert_eq!(report.leader_changes(), 1, "{report}");
        report.assert_no_wrong_answers();
        assert_eq!(report.unanswered(), 0, "{report}");
        for master in cloud.pods(Some("master")).await? {
            let containers = master.spec.map(|spec| spec.containers).unwrap_or_default();
            assert_eq!(containers[0].image.as_deref(), Some(UPGRADE));
        }
        assert_eq!(
            except_component(before, "master"),
            except_component(cloud.pod_identities().await?, "master"),
            "others were disturbed"
        );
        Ok(())
    })
}

#[test]
fn a_bad_image_stops_at_the_first_member_and_is_rolled_back() -> Result {
    test("rollout_bad", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        fixture.defer_patch(&cloud, json!({"masters": {"image": sample_image("masters")}}));
        let before = cloud.pod_identities().await?;
        let load = Load::start(&cloud.name);
        load.warm_up().await?;
        cloud.patch_spec(&json!({"masters": {"image": MISSING}})).await?;
        // `Stalled` follows a minute later, which `soak::gitops` waits for. The simulation keeps broken images for longer.
        let masters = cloud
            .wait_for_condition("MastersReady", "False", "ImagePullFailed")
            .await?;
        assert!(masters.message.contains(MISSING), "{}", masters.message);
        operator::provoke_repair(&cloud).await?;
        let replaced = changed_pods(&before, &cloud.pod_identities().await?);
        assert_eq!(replaced.len(), 1, "{replaced:?}");
        set_masters_image(&cloud, sample_image("masters")).await?;
        let report = load.stop().await?;
        assert_eq!(
            report.leader_changes(),
            0,
            "the leader was replaced before a standby: {report}"
        );
        assert_eq!(report.unanswered(), 0, "{report}");
        assert_eq!(
            changed_pods(&before, &cloud.pod_identities().await?),
            replaced,
            "members were replaced that had not been changed"
        );
        Ok(())
    })
}

/// A new version has a new image. The sidecars in running pods must keep the old image.
#[test]
fn an_upgraded_operator_disturbs_no_pod() -> Result {
    test("rollout_operator", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let before = cloud.pod_identities().await?;
        let image = operator::image(&fixture.cluster).await?;
        let (name, _) = image.split_once(':').context("an image without a tag")?;
        let upgraded = format!("{name}:e2e-upgrade");
        node::tag_image(&image, &upgraded).await?;
        let cluster = fixture.cluster.clone();
        fixture.defer(async move { operator::set_image(&cluster, &image).await });
        operator::set_image(&fixture.cluster, &upgraded).await?;
        operator::wait_for_image(&fixture.cluster, &upgraded).await?;
        operator::provoke_repair(&cloud).await?;
        cloud.wait_until_settled().await?;
        assert_eq!(cloud.pod_identities().await?, before);
        Ok(())
    })
}

/// Changes the image of the masters, and waits until the cloud has settled.
async fn set_masters_image(cloud: &Cloud, image: &str) -> Result {
    cloud.patch_spec(&json!({"masters": {"image": image}})).await?;
    cloud.wait_until_settled().await.map(drop)
}
