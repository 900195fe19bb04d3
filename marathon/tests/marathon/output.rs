//! What tasks print, which Marathon reads from real agents.

use mesoscloud_support::http::{self, Reply};
use mesoscloud_support::marathon::Marathon;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, seconds};
use serde_json::json;

async fn read(marathon: &Marathon, task: &str, file: &str) -> Reply {
    http::get(marathon.port, &format!("/ui/output/{task}/{file}"))
        .await
        .unwrap()
}

#[tokio::test]
async fn the_output_of_a_task_is_read_from_its_agent() {
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.wait_until_ready().await;
    let cmd = r"printf '1234\303\274\n'; printf '%60000s' >&2; sleep 1000";
    let tasks = marathon
        .start_app(&json!({"id": "/prints", "cmd": cmd, "cpus": 0.1, "mem": 32}))
        .await;
    let task = &tasks[0];
    let whole = eventually("the task has printed", seconds(20), async || {
        let reply = read(&marathon, task, "stdout?offset=0").await;
        reply.body.contains("1234ü\n").then_some(reply.body)
    })
    .await;

    // Positions count bytes, and a part may begin within a character.
    let position = whole.find("4ü").unwrap();
    let part = read(&marathon, task, &format!("stdout?offset={position}&length=2")).await;
    assert_eq!(
        (part.header("x-offset"), part.body.as_str()),
        (Some(&*position.to_string()), "4\u{fffd}")
    );
    // Without a position it is the end, as much as fits into one answer.
    let end = eventually("it has printed its errors", seconds(20), async || {
        let reply = read(&marathon, task, "stderr").await;
        (reply.body.len() == 50_000).then_some(reply)
    })
    .await;
    assert_ne!(end.header("x-offset"), Some("0"));

    for wrong in ["stdout/..", "..%2Fstdout", "passwd"] {
        assert_eq!(read(&marathon, task, wrong).await.status, 404, "{wrong}");
    }
    assert_eq!(read(&marathon, "prints.unknown", "stdout").await.status, 404);
}

#[tokio::test]
async fn the_output_of_a_failure_can_be_read_while_the_app_fails_again() {
    let mesos = Mesos::shared().await;
    let marathon = mesos.site().await.start();
    marathon.wait_until_ready().await;
    let app =
        json!({"id": "/fails", "cmd": "echo last words; exit 3", "cpus": 0.1, "mem": 32, "backoffFactor": 1});
    let created = http::request("POST", marathon.port, "/v2/apps", Some(&app)).await;
    assert_eq!(created.unwrap().status, 201);
    let last_failure = async || {
        let app = http::get(marathon.port, "/v2/apps/fails").await.ok()?.json();
        let task = app.pointer("/app/lastTaskFailure/taskId")?.as_str()?.to_owned();
        Some(task)
    };
    let task = eventually("the output of a failure can be read", seconds(40), async || {
        let task = last_failure().await?;
        let reply = read(&marathon, &task, "stdout").await;
        reply.body.contains("last words").then_some(task)
    })
    .await;
    eventually("the app fails again", seconds(40), async || {
        last_failure().await.filter(|last| *last != task)
    })
    .await;
    assert_eq!(read(&marathon, &task, "stdout").await.status, 200);
}
