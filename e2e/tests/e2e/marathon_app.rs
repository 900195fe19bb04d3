//! Proves that Marathon runs the apps of MarathonApps: they are created, become healthy, can be reached at the addresses in the status, and
//! scale; changes by others are reverted, and an app is deleted with its MarathonApp.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::command;
use mesoscloud_e2e::marathon::{SAMPLE_MARATHON, web_app};
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{MARATHON, Result, SAMPLE_NAME, SAMPLE_NAMESPACE, docker, test};
use mesoscloud_support::http::{get, request};
use mesoscloud_support::objects::{create_object, declared_app};
use serde_json::json;

use crate::assert_contains_all;

const ID: &str = "/e2e-declared";

#[test]
fn marathon_runs_what_a_marathon_app_declares() -> Result {
    test("marathon_app", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        let doomed = apps.clone();
        fixture.defer(async move {
            ignore_not_found(doomed.delete("declared", &DeleteParams::default()).await)?;
            SAMPLE_MARATHON.delete_app(ID).await
        });

        create(&apps, "declared", SAMPLE_NAME).await?;
        let status = wait_for(&apps, "declared", "Ready", "AppReady", 1).await?;
        assert_eq!(get(&status.addresses[0], "/").await?.status, 200, "{status:?}");
        let first = SAMPLE_MARATHON.wait_for_healthy_task(ID, None).await?;

        // Another Marathon begins to lead while the change is carried out.
        let scale = Patch::Merge(json!({"spec": {"replicas": 2}}));
        apps.patch_scale("declared", &PatchParams::default(), &scale)
            .await?;
        let leader = cloud.status().await?.leaders.marathon.expect("a Marathon leads");
        cloud.delete_pod(&leader.name, true).await?;
        wait_for(&apps, "declared", "Ready", "AppReady", 2).await?;
        cloud.wait_until_settled().await?;

        let path = format!("/v2/apps{ID}");
        let answer = request("PUT", MARATHON, &path, Some(&json!({"instances": 1}))).await?;
        assert_eq!(answer.status, 200, "{}", answer.body);
        eventually("the app is again what its MarathonApp says", async || {
            let app = get(MARATHON, &path).await?.json_or_null()["app"].clone();
            let is_restored = app["instances"] == 2 && app["deployments"] == json!([]);
            Ok(is_restored.then_some(()).ok_or_else(|| app.to_string()))
        })
        .await?;
        wait_for(&apps, "declared", "Ready", "AppReady", 2).await?;

        apps.delete("declared", &DeleteParams::default()).await?;
        docker::wait_until_task_is_stopped(&first.id).await?;
        eventually("Marathon has forgotten the app", async || {
            let status = get(MARATHON, &path).await?.status;
            Ok((status == 404).then_some(()).ok_or_else(|| status.to_string()))
        })
        .await
    })
}

#[test]
fn an_app_has_the_variables_of_a_secret() -> Result {
    test("marathon_app_config", async |fixture| {
        const NAME: &str = "e2e-config";
        let cloud = fixture.sample_cloud().await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        fixture.defer(kubectl(
            "delete --ignore-not-found marathonapp/e2e-config secret/e2e-config role/e2e-config rolebinding/e2e-config",
        ));
        kubectl("create secret generic e2e-config --from-literal=PASSWORD=open-sesame").await?;
        let app = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": NAME},
            "spec": {
                "cloudRef": {"name": SAMPLE_NAME}, "configFrom": [{"secretRef": {"name": NAME}}],
                "app": {"id": NAME, "cmd": "exec sleep 600", "cpus": 0.01, "mem": 32},
            },
        });
        create_object(&apps, app).await?;
        let status = wait_for(&apps, NAME, "Stalled", "NoConfig", 0).await?;
        let stalled = status
            .conditions
            .iter()
            .find(|condition| condition.type_ == "Stalled");
        assert_contains_all(
            &stalled.expect("it was awaited").message,
            &["Secret e2e-config", "forbidden"],
        );

        // The commands in docs/apps.md.
        kubectl("create role e2e-config --verb=list,watch --resource=secrets --resource-name=e2e-config")
            .await?;
        let account = "mesoscloud-system:mesoscloud-operator";
        kubectl(&format!(
            "create rolebinding e2e-config --role=e2e-config --serviceaccount={account}"
        ))
        .await?;
        wait_for(&apps, NAME, "Ready", "AppReady", 1).await?;
        wait_for_password("open-sesame").await?;
        kubectl(r#"patch secret e2e-config -p {"stringData":{"PASSWORD":"new-sesame"}}"#).await?;
        wait_for_password("new-sesame").await?;
        let maps = fixture.cluster.api::<ConfigMap>(&cloud.namespace);
        let maps = maps.list(&ListParams::default()).await?;
        assert!(!format!("{maps:?}").contains("sesame"));
        Ok(())
    })
}

/// Runs kubectl in the sample's namespace, with arguments that contain no spaces.
async fn kubectl(arguments: &str) -> Result {
    command::kubectl_in(SAMPLE_NAMESPACE, arguments, "").await
}

/// Waits until Marathon gives the app with a Secret this password.
async fn wait_for_password(password: &str) -> Result {
    eventually(&format!("the password is {password}"), async || {
        let app = get(MARATHON, "/v2/apps/e2e-config").await?.json_or_null();
        let now = &app["app"]["env"]["PASSWORD"];
        Ok((now == password).then_some(()).ok_or_else(|| now.to_string()))
    })
    .await
}

/// Creates a MarathonApp for this cloud.
pub async fn create(apps: &Api<MarathonApp>, name: &str, cloud: &str) -> Result {
    let app = declared_app(name, cloud, web_app(ID));
    create_object(apps, app).await?;
    Ok(())
}
