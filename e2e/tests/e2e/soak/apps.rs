//! More of what [`crate::apps`] and [`crate::marathon_app`] prove: apps are scaled automatically, a thousand at rest cause no
//! requests, and a wrong user of the tasks can be corrected.

use std::time::Duration;

use futures::stream::iter;
use futures::{StreamExt as _, TryStreamExt as _};
use k8s_openapi::api::autoscaling::v2::HorizontalPodAutoscaler;
use kube::api::{DeleteParams, ListParams, LogParams};
use mesoscloud_crds::{MarathonApp, MarathonAppStatus};
use mesoscloud_e2e::cloud::fixed_node_ports;
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::operator::{AuditLog, Request, provoke_repair};
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Error, Result, test};
use mesoscloud_support::objects::create_object;
use serde_json::json;

use crate::assert_contains_all;
use crate::marathon_app::create;

/// The autoscaler brings an app to its minimum without any metric.
#[test]
fn a_horizontal_pod_autoscaler_scales_an_app() -> Result {
    test("apps_autoscaled", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        let scalers = fixture.cluster.api::<HorizontalPodAutoscaler>(&cloud.namespace);
        let (doomed, scaler) = (apps.clone(), scalers.clone());
        fixture.defer(async move {
            ignore_not_found(scaler.delete("declared", &DeleteParams::default()).await)?;
            ignore_not_found(doomed.delete("declared", &DeleteParams::default()).await)
        });
        create(&apps, "declared", &cloud.name).await?;
        wait_for(&apps, "declared", "Ready", "AppReady", 1).await?;
        let scaler = json!({"metadata": {"name": "declared"}, "spec": {
            "scaleTargetRef": {"apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "name": "declared"},
            "minReplicas": 2, "maxReplicas": 2,
            "metrics": [{"type": "External", "external": {
                "metric": {"name": "requests"}, "target": {"type": "AverageValue", "averageValue": "100"},
            }}],
        }});
        create_object(&scalers, scaler).await?;
        wait_for(&apps, "declared", "Ready", "AppReady", 2).await?;
        Ok(())
    })
}

#[test]
fn a_thousand_apps_at_rest_cause_no_requests() -> Result {
    test("apps_thousand", async |fixture| {
        const IDLE_TIME: Duration = Duration::from_secs(30);
        let cloud = fixture.sample_cloud().await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        let ours = ListParams::default().labels("e2e=thousand");
        let (doomed, selected) = (apps.clone(), ours.clone());
        fixture.defer(async move {
            doomed
                .delete_collection(&DeleteParams::default(), &selected)
                .await?;
            Ok(())
        });
        // In parts, because each app needs a deployment, and the more apps there are, the longer it takes.
        for created_before in [0, 250, 500, 750] {
            let created = iter(created_before..created_before + 250).map(|number| {
                let app = json!({
                    "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp",
                    "metadata": {"name": format!("e2e-{number}"), "labels": {"e2e": "thousand"}},
                    "spec": {"cloudRef": {"name": cloud.name}, "app": {"id": format!("/e2e-many/{number}"), "cmd": "true", "instances": 0}},
                });
                let apps = &apps;
                async move {
                    create_object(apps, app).await?;
                    Ok::<_, Error>(())
                }
            });
            created.buffer_unordered(16).try_collect::<()>().await?;
            eventually("every app is ready", async || {
                let all = apps.list(&ours).await?;
                let is_ready =
                    |app: &&MarathonApp| app.status.as_ref().is_some_and(MarathonAppStatus::is_ready);
                let ready = all.iter().filter(is_ready).count();
                Ok((ready == created_before + 250)
                    .then_some(())
                    .ok_or_else(|| format!("{ready} are")))
            })
            .await?;
        }

        // First make sure that the audit log shows the writes of the operator.
        let audit = AuditLog::from_now_on().await?;
        provoke_repair(&cloud).await?;
        let is_repair = |r: &Request| r.is_write() && r.uri.contains("/roles/");
        assert!(
            audit.requests().await?.iter().any(is_repair),
            "the repair is not in the log"
        );

        // First wait until Marathon's last events are processed, and the proxy's routes have been read once more.
        tokio::time::sleep(Duration::from_secs(15)).await;
        let audit = AuditLog::from_now_on().await?;
        tokio::time::sleep(IDLE_TIME).await;
        let requests = audit.requests().await?;
        let unnecessary: Vec<_> = requests
            .iter()
            .filter(|r| r.is_write() || r.verb == "list")
            .collect();
        assert!(unnecessary.is_empty(), "in {IDLE_TIME:?}: {unnecessary:#?}");
        let leader = cloud
            .status()
            .await?
            .leaders
            .marathon
            .context("no Marathon leads")?;
        let recent = LogParams {
            container: Some("marathon".to_owned()),
            since_seconds: Some(30),
            ..LogParams::default()
        };
        let log = cloud.pod_api().logs(&leader.name, &recent).await?;
        assert!(!log.contains("/v2/apps"), "{log}");
        Ok(())
    })
}

/// A master keeps the user that Marathon has once registered with, so the operator has to replace the leading master
/// after the user is corrected.
#[test]
fn an_unknown_task_user_is_reported_and_can_be_corrected() -> Result {
    test("apps_user", async |fixture| {
        let settings = json!({
            "marathon": {"env": [{"name": "MARATHON_MESOS_USER", "value": "?"}]},
            "proxies": {"service": fixed_node_ports()},
        });
        let cloud = fixture.run_small_cloud("nameless", settings).await?;
        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        marathon.create_app(fixture, "/e2e-nameless").await?;
        let stalled = cloud
            .wait_for_condition("Stalled", "True", "TasksCannotRun")
            .await?;
        println!("{}", stalled.message);
        assert_contains_all(&stalled.message, &["/e2e-nameless", "\"?\"", "marathon.taskUser"]);
        cloud.patch_spec(&json!({"marathon": {"env": null}})).await?;
        marathon.wait_for_healthy_task("/e2e-nameless", None).await?;
        cloud.wait_until_settled().await.map(drop)
    })
}
