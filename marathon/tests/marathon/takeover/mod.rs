//! The takeover, from the stand-in for the original (`e2e/original`) and its real tasks.

mod steps;
mod volumes;
mod way_back;

use mesoscloud_marathon_api::takeover::{ChangeKind, Outcome};
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, seconds};
use serde_json::json;

use self::steps::{
    NEW, OLD, Processes, SOON, crash, ended, expect, get, ready, send, servers, stop, takeover,
};

async fn every_task_keeps_its_process(version: &str) {
    let (mesos, processes) = (Mesos::shared().await, Processes::new());
    let site = mesos.site().await;
    let original = ready(site.start_original(version, &[])).await;
    let standby = ready(site.start_original(version, &[])).await;
    let mut web = processes.app("/shop/web", 2);
    web["healthChecks"] = json!([{"protocol": "COMMAND", "command": {"value": "true"}}]);
    tokio::join!(standby.start_app(&web), async {
        original.start_app(&processes.app("/stuck", 1)).await
    });
    // An upgrade is stuck, because its task fits nowhere, and an app that fails keeps launching.
    send(&original, "PUT", "/v2/apps/stuck", json!({"mem": 1e9})).await;
    let report = expect(&site, "check", Outcome::Ready).await;
    let stuck = report
        .deployments
        .into_iter()
        .find(|it| it.app == "/stuck")
        .unwrap()
        .id;
    send(
        &original,
        "POST",
        "/v2/apps",
        json!({"id": "/failing", "cmd": "exit 3", "cpus": 0.1}),
    )
    .await;
    let (before, framework) = (processes.living(3).await, original.framework_id().await);
    let served = servers(&original, "/shop/web").await;

    let command = site.start_takeover(&[], &[]);
    eventually("it says when to stop the originals", seconds(30), async || {
        command
            .log()
            .contains("stop every instance of the original")
            .then_some(())
    })
    .await;
    let (code, log) = ended(site.start().program).await;
    assert!(
        code == Some(1)
            && log.contains("takeover that is not complete")
            && !log.contains("joined the election"),
        "{log}"
    );
    stop(standby).await;
    stop(original).await;
    let (code, log) = ended(command).await;
    assert_eq!(code, Some(0), "{log}");
    expect(&site, "commit", Outcome::TakenOver).await;

    let own = site.start();
    own.wait_until_ready().await;
    assert_eq!(servers(&own, "/shop/web").await, served);
    assert_eq!(own.framework_id().await, framework);
    // That Mesos' news of an imported task arrives shows that its id is recognised.
    let (id, process) = before.iter().find(|(id, _)| id.starts_with("shop_web.")).unwrap();
    assert_eq!(processes.living(3).await, before);
    crash(&own, "/shop/web", id, process).await;
    let after = processes.living(3).await;
    assert!(
        before
            .iter()
            .all(|(other, process)| other == id || after.get(other) == Some(process)),
        "{after:?}"
    );
    send(&own, "DELETE", &format!("/v2/deployments/{stuck}"), json!({})).await;
    assert_eq!(get(&own, "/v2/apps/stuck").await["app"]["mem"], 32.0);
    own.wait_for_tasks("/stuck").await;
    assert_eq!(processes.living(3).await, after);
}

#[tokio::test]
async fn every_task_of_1_11_keeps_its_process() {
    every_task_keeps_its_process(NEW).await;
}

#[tokio::test]
async fn every_task_of_1_1_keeps_its_process() {
    every_task_keeps_its_process(OLD).await;
}

#[tokio::test]
async fn a_change_after_prepare_fences_nothing_but_a_new_task_is_kept() {
    let (mesos, processes) = (Mesos::shared().await, Processes::new());
    let site = mesos.site().await;
    let original = ready(site.start_original(OLD, &[])).await;
    original.start_app(&processes.app("/web", 1)).await;
    expect(&site, "prepare", Outcome::Prepared).await;
    let report = expect(&site, "commit --wait 0", Outcome::Blocked).await;
    assert!(
        report.obstacles[0].reason.contains(&original.address()),
        "{report}"
    );
    send(&original, "PUT", "/v2/apps/web", json!({"instances": 2})).await;
    original.wait_for_tasks("/web").await;
    stop(original).await;
    expect(&site, "commit", Outcome::Changed).await;

    let original = ready(site.start_original(OLD, &[])).await;
    expect(&site, "prepare", Outcome::Prepared).await;
    let (id, process) = processes.living(2).await.pop_first().unwrap();
    let tasks = crash(&original, "/web", &id, &process).await;
    stop(original).await;
    expect(&site, "commit", Outcome::TakenOver).await;
    assert_eq!(ready(site.start()).await.wait_for_tasks("/web").await, tasks);
}

#[tokio::test]
async fn the_way_back_says_what_it_undoes_and_a_second_takeover_works() {
    let (mesos, processes) = (Mesos::shared().await, Processes::new());
    let site = mesos.site().await;
    let original = ready(site.start_original(NEW, &[])).await;
    original.start_app(&processes.app("/web", 1)).await;
    let before = processes.living(1).await;
    expect(&site, "prepare", Outcome::Prepared).await;
    stop(original).await;
    expect(&site, "commit", Outcome::TakenOver).await;
    assert_eq!(ended(site.start_original(NEW, &[]).program).await.0, Some(104));

    let own = ready(site.start()).await;
    let report = expect(&site, "revert --dry-run", Outcome::Ready).await;
    assert!(
        report.changes.is_empty() && report.restarts.is_empty(),
        "{report}"
    );
    let started = own.start_app(&processes.app("/new", 1)).await;
    let report = expect(&site, "revert --dry-run", Outcome::Unconfirmed).await;
    assert_eq!(
        (report.changes[0].id.as_str(), report.changes[0].kind),
        ("/new", ChangeKind::Created)
    );
    assert_eq!(report.restarts, started);
    expect(&site, "revert --discard-changes --wait 0", Outcome::Blocked).await;
    processes.living(2).await;
    stop(own).await;
    expect(&site, "revert", Outcome::Unconfirmed).await;
    expect(&site, "revert --discard-changes", Outcome::Reverted).await;
    expect(&site, "revert", Outcome::Reverted).await;
    let (code, log) = ended(site.start().program).await;
    assert!(
        code == Some(1) && log.contains("has apps of the original"),
        "{log}"
    );

    let original = ready(site.start_original(NEW, &[SOON])).await;
    assert_eq!(processes.living(1).await, before);
    expect(&site, "prepare", Outcome::Prepared).await;
    stop(original).await;
    expect(&site, "", Outcome::TakenOver).await;
    let own = ready(site.start()).await;
    assert_eq!(get(&own, "/v2/apps").await["apps"].as_array().unwrap().len(), 1);
    assert!(own.wait_for_tasks("/web").await.iter().eq(before.keys()));
    assert_eq!(processes.living(1).await, before);
}

#[tokio::test]
async fn obstacles_are_named_and_nothing_is_written() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    assert!(!expect(&site, "check", Outcome::Blocked).await.needs_user());
    let principal = ("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "marathon");
    let original = ready(site.start_original(NEW, &[principal])).await;
    send(
        &original,
        "POST",
        "/v2/apps",
        json!({"id": "/gpu", "gpus": 1, "instances": 0}),
    )
    .await;
    let report = expect(&site, "prepare", Outcome::Blocked).await.to_string();
    assert!(
        report.contains("/gpu: its field gpus") && report.contains("the principal \"marathon\""),
        "{report}"
    );
    let report = takeover(&site, "check", &[("MARATHON_MESOS_ROLE", "other")]).await;
    assert_eq!(report.obstacles.len(), 3, "{report}");
    send(&original, "DELETE", "/v2/apps/gpu", json!({})).await;
    stop(original).await;

    let login = ("MARATHON_HTTP_CREDENTIALS", "a:b");
    let original = site.start_original(NEW, &[principal, login]);
    original.wait_until_ready().await;
    for (settings, expected) in [
        (&[principal][..], "--http_credentials"),
        (
            &[principal, login, ("MARATHON_PLUGIN_DIR", "/p")],
            "there are no plug-ins",
        ),
        (
            &[principal, login, ("MARATHON_MESOS_ROLE", "other")],
            "use the original's --mesos_role",
        ),
        (&[principal, login], "0 apps with 0 tasks can be taken over"),
    ] {
        let report = takeover(&site, "check", settings).await;
        assert!(report.to_string().contains(expected), "{report}");
    }
    let mut nodes = site
        .client
        .list_children(site.path("").trim_end_matches('/'))
        .await
        .unwrap();
    nodes.sort();
    assert_eq!(nodes, ["leader-curator", "state"]);
}
