//! Proves that no request to an app's Service fails while tasks and leaders die. Only a cluster has kube-proxy and Docker's published ports
//! on the way, and Marathon's own order of killing and reporting. `migrating` has the move to a Deployment.

use k8s_openapi::api::core::v1::Service;
use kube::api::{DeleteParams, PostParams};
use mesoscloud_crds::MarathonApp;
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::http::request;
use mesoscloud_e2e::marathon::{SAMPLE_MARATHON, web_app};
use mesoscloud_e2e::requests::Requests;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, MARATHON, Result, SAMPLE_NAME, command, docker, test};
use serde_json::json;

use crate::marathon_app::wait_for;

const NAME: &str = "e2e-address";
const ID: &str = "/e2e-address";

#[test]
fn no_request_to_an_apps_service_fails() -> Result {
    test("address", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let apps = fixture.cluster.api::<MarathonApp>(&cloud.namespace);
        let doomed = apps.clone();
        fixture.defer(async move { ignore_not_found(doomed.delete(NAME, &DeleteParams::default()).await) });
        let mut app = web_app(ID);
        (app["instances"], app["cpus"]) = (json!(2), json!(0.1));
        let app = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": NAME},
            "spec": {"cloudRef": {"name": SAMPLE_NAME}, "service": {}, "app": app},
        });
        apps.create(&PostParams::default(), &serde_json::from_value(app)?)
            .await?;
        wait_for(&apps, NAME, "Ready", "AppReady", 2).await?;
        let status = wait_for(&apps, NAME, "AddressReady", "Routed", 2).await?;
        assert_eq!(status.address.as_deref(), Some("e2e-address.mesoscloud:8080"));
        let by_host = [
            "-fsS",
            "--noproxy",
            "*",
            "-H",
            "Host: e2e-address.localhost",
            "http://127.0.0.1:8880/",
        ];
        command::run("curl", &by_host, "").await?;
        let requests = Requests::start(fixture, NAME).await?;

        let first = SAMPLE_MARATHON.tasks(ID).await?;
        let restarted = request(
            "POST",
            MARATHON,
            &format!("/v2/apps{ID}/restart"),
            Some(&json!({})),
        )
        .await?;
        restarted.expect(&[200])?;
        for task in &first {
            docker::wait_until_task_is_stopped(&task.id).await?;
        }
        requests.assert_none_failed("a rolling restart").await?;

        // Together, so that no Marathon can report the task's death.
        let leaders = cloud.status().await?.leaders;
        let tasks = SAMPLE_MARATHON.tasks(ID).await?;
        let container = docker::task_containers(&tasks[0].id)
            .await?
            .pop()
            .context("a container")?;
        for leader in [leaders.marathon, leaders.mesos] {
            cloud.delete_pod(&leader.context("a leader")?.name, true).await?;
        }
        command::run("docker", &["kill", container.name.trim_start_matches('/')], "").await?;
        cloud.wait_until_settled().await?;
        requests
            .assert_none_failed("the death of a task and of both leaders")
            .await?;

        apps.delete(NAME, &DeleteParams::default()).await?;
        let services = fixture.cluster.api::<Service>(&cloud.namespace);
        eventually("the Service is gone", async || {
            Ok(services
                .get_opt(NAME)
                .await?
                .map_or(Ok(()), |_| Err(String::new())))
        })
        .await
    })
}
