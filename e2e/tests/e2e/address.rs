//! Proves that no request to an app's Service fails while tasks and leaders die. Only a cluster has kube-proxy and Docker's published ports
//! on the way, and Marathon's own order of killing and reporting. `migrating` has the move to a Deployment.

use k8s_openapi::api::core::v1::Service;
use kube::api::DeleteParams;
use mesoscloud_e2e::marathon::SAMPLE_MARATHON;
use mesoscloud_e2e::marathon_app::{ServedApp, kill_task};
use mesoscloud_e2e::requests::Requests;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Result, command, test};

const NAME: &str = "e2e-address";

#[test]
fn no_request_to_an_apps_service_fails() -> Result {
    test("address", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let app = ServedApp::create(fixture, NAME).await?;
        let status = app.wait_until_served(2).await?;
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

        app.restart().await?;
        requests.assert_none_failed("a rolling restart").await?;

        // Together, so that no Marathon can report the task's death.
        let leaders = cloud.status().await?.leaders;
        let tasks = SAMPLE_MARATHON.tasks(&app.id).await?;
        for leader in [leaders.marathon, leaders.mesos] {
            cloud.delete_pod(&leader.context("a leader")?.name, true).await?;
        }
        kill_task(&tasks[0].id).await?;
        cloud.wait_until_settled().await?;
        requests
            .assert_none_failed("the death of a task and of both leaders")
            .await?;

        app.api.delete(NAME, &DeleteParams::default()).await?;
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
