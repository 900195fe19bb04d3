//! What each original finds after the way back.

use mesoscloud_marathon_api::takeover::Outcome;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, seconds};
use serde_json::json;

use super::steps::{NEW, Processes, SOON, cancel_deployment, ended, expect, ready, send, stop, takeover};

/// `/restarted` gets a new task after the takeover, and the upgrade of `/kept` was cancelled before it.
async fn the_original_runs_each_app_once(version: &str, leaves_tasks: bool) {
    let (mesos, processes) = (Mesos::shared().await, Processes::new());
    let site = mesos.site().await;
    let original = ready(site.start_original(version, &[])).await;
    let kept = original.start_app(&processes.app("/kept", 1)).await.remove(0);
    let first = original.start_app(&processes.app("/restarted", 1)).await;
    send(&original, "PUT", "/v2/apps/kept", json!({"mem": 1e9})).await;
    cancel_deployment(&original).await;
    expect(&site, "prepare", Outcome::Prepared).await;
    stop(original).await;
    expect(&site, "commit", Outcome::TakenOver).await;
    assert_ne!(ended(site.start_original(version, &[]).program).await.0, Some(0));

    let own = ready(site.start()).await;
    send(&own, "DELETE", "/v2/apps/restarted/tasks", json!({})).await;
    let second = eventually("the task is replaced", seconds(60), async || {
        Some(own.wait_for_tasks("/restarted").await).filter(|ids| *ids != first)
    })
    .await;
    stop(own).await;
    assert_eq!(
        expect(&site, "revert", Outcome::Unconfirmed).await.outages,
        ["/restarted"]
    );
    if leaves_tasks {
        let principal = [("MARATHON_MESOS_AUTHENTICATION_PRINCIPAL", "other")];
        let report = takeover(&site, "revert --discard_changes", &principal).await;
        assert!(
            report.needs_user() && report.to_string().contains("principal"),
            "{report}"
        );
    }
    assert!(processes.living(2).await.contains_key(&second[0]));
    expect(&site, "revert --discard_changes", Outcome::Reverted).await;
    processes.living(if leaves_tasks { 1 } else { 2 }).await;

    let original = ready(site.start_original(version, &[SOON])).await;
    let living = eventually("the original has replaced the task", seconds(60), async || {
        Some(processes.living(2).await).filter(|living| !living.contains_key(&second[0]))
    })
    .await;
    assert!(living.contains_key(&kept), "{living:?}");
    assert!(living.contains_key(&original.wait_for_tasks("/restarted").await[0]));
}

#[tokio::test]
async fn version_1_11_reuses_no_id_and_keeps_the_tasks_of_a_cancelled_upgrade() {
    the_original_runs_each_app_once(NEW, false).await;
}

#[tokio::test]
async fn version_1_6_finds_no_task_that_it_cannot_kill() {
    the_original_runs_each_app_once("1.6.549", true).await;
}

#[tokio::test]
async fn version_1_4_starts_although_it_was_elected_while_fenced() {
    the_original_runs_each_app_once("1.4.11", false).await;
}
