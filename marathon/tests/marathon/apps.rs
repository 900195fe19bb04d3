//! What apps ask for really happens, and what is too large is refused.

use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, http, seconds};
use serde_json::json;

#[tokio::test]
async fn constraints_named_ports_and_checks_of_mesos_are_kept() {
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.wait_until_ready().await;
    // There is one agent.
    let app = json!({
        "id": "/web", "cmd": "exec python3 -m http.server --bind 127.0.0.1 $PORT_HTTP", "instances": 2,
        "cpus": 0.1, "mem": 32, "constraints": [["hostname", "MAX_PER", "1"]], "portDefinitions": [{"name": "http"}],
        "healthChecks": [{"protocol": "MESOS_HTTP", "path": "/", "delaySeconds": 0, "intervalSeconds": 1}],
    });
    let created = http::request("POST", marathon.port, "/v2/apps", Some(&app)).await;
    assert_eq!(created.unwrap().status, 201);
    eventually("one task is healthy", seconds(60), async || {
        let app = http::get(marathon.port, "/v2/apps/web").await.ok()?.json();
        (app["app"]["tasksHealthy"] == 1).then_some(())
    })
    .await;
    let path = "/v2/apps/web/tasks?host=elsewhere";
    let killed = http::send("DELETE", marathon.port, path, &[], "").await;
    assert_eq!(killed.unwrap().json()["tasks"], json!([]));
    let queue = eventually("the other one has no place", seconds(30), async || {
        let queue = http::get(marathon.port, "/v2/queue?embed=lastUnusedOffers")
            .await
            .ok()?
            .json();
        queue.pointer("/queue/0/lastUnusedOffers/0")?;
        Some(queue["queue"][0].clone())
    })
    .await;
    assert_eq!(
        queue["lastUnusedOffers"][0]["reason"],
        json!(["UnfulfilledConstraint"])
    );
    assert_eq!(queue["count"], 1);
}

#[tokio::test]
async fn what_is_too_large_is_refused_with_its_limit() {
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.wait_until_ready().await;
    for (size, status, limit) in [(600_000, 422, "524288"), (9 << 20, 413, "4194304")] {
        let app = json!({"id": "/big", "cmd": "x", "labels": {"a": "b".repeat(size)}});
        let refused = http::request("POST", marathon.port, "/v2/apps", Some(&app)).await;
        let refused = refused.unwrap();
        assert!(
            refused.status == status && refused.body.contains(limit),
            "{refused:?}"
        );
    }
}
