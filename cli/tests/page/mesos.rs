//! Proves in Chromium that the page of the testbed's masters shows a large cluster. A server plays back a master's answer.

use axum::response::{Html, IntoResponse as _, Response};
use mesoscloud_e2e::Result;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::browser::Page;
use super::playback::{MARKUP, Playback};

fn page() -> Response {
    Html(include_str!("../../../e2e/mesos/webui/index.html")).into_response()
}

#[tokio::test]
async fn twenty_thousand_tasks_are_searched_and_not_all_drawn() -> Result {
    let playback = Playback::start("/", page).await?;
    let task = |number: u32| {
        json!({
            "id": format!("task-{number}"), "name": MARKUP, "slave_id": "S1", "executor_id": "", "state": "TASK_RUNNING",
            "resources": {"cpus": 0.1, "mem": 32}, "statuses": [{"timestamp": number}],
        })
    };
    let tasks: Vec<Value> = (1..=20_000).map(task).collect();
    let framework = json!({"id": "F1", "name": MARKUP, "active": true, "webui_url": "javascript:alert(1)", "tasks": tasks});
    let agent = json!({"id": "S1", "hostname": "agent-1", "pid": "slave(1)@127.0.0.1:1", "resources": {"cpus": 8, "mem": 4096}});
    let state = json!({"version": "1.11.0", "hostname": "master-1", "start_time": 1, "slaves": [agent], "frameworks": [framework]});
    playback.prepare("GET /master/state", 200, state);

    let mut page = Page::open(&playback.url).await?;
    page.wait_until("/master-1 leads for/.test(document.body.innerText)")
        .await?;
    page.wait_until("document.body.innerText.includes('20,000 tasks')")
        .await?;
    assert_eq!(
        page.evaluate("document.querySelectorAll('.task').length").await?,
        100
    );
    page.press("/").await?;
    page.write("task-12345").await?;
    page.wait_until("document.querySelectorAll('.task').length === 1")
        .await?;
    assert_eq!(
        page.evaluate("document.querySelectorAll('img, main a').length")
            .await?,
        0
    );
    page.press("Escape").await?;
    page.wait_until("document.querySelectorAll('.task').length === 100")
        .await
}

#[tokio::test]
async fn the_page_says_what_a_browser_cannot_reach() -> Result {
    let playback = Playback::start("/", page).await?;
    let silent = TcpListener::bind("127.0.0.1:0").await?;
    let address = silent.local_addr()?;
    let agent = json!({"id": "S1", "hostname": "127.0.0.1", "pid": format!("slave(1)@{address}")});
    let task = json!({"id": "web.1", "name": "web", "slave_id": "S1", "state": "TASK_RUNNING"});
    let frameworks = json!([
        {"id": "F1", "name": "marathon", "webui_url": "http://cloud-marathon-0.shop.svc.cluster.local:8080", "tasks": [task]},
        {"id": "F2", "name": "chronos", "webui_url": "http://chronos.example", "tasks": []},
    ]);
    let state = json!({"version": "1.11.0", "hostname": "master-1", "start_time": 1, "slaves": [agent], "frameworks": frameworks});
    playback.prepare("GET /master/state", 200, state);

    let mut page = Page::open(&playback.url).await?;
    page.wait_until("document.body.innerText.includes('marathon (its address only exists in the cluster')")
        .await?;
    let links = "[...document.querySelectorAll('main a')].map(link => link.innerText)";
    assert_eq!(page.evaluate(links).await?, json!(["chronos"]));
    let hurry = "{ const real = setTimeout; window.setTimeout = (run, delay) => real(run, delay / 10); }";
    page.evaluate(hurry).await?;
    page.click("Files").await?;
    page.wait_until(&format!(
        "document.body.innerText.includes('{address} does not answer')"
    ))
    .await
}
