//! Persistent volumes that the original has reserved and created.

use mesoscloud_marathon_api::takeover::{ChangeKind, Outcome};
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, free_port, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::steps::{NEW, OLD, Processes, expect, get, ready, send, stop, takeover};

async fn files_outlast_the_takeover(version: &str) {
    let (mesos, processes, copies) = (Mesos::shared().await, Processes::new(), TempDir::new().unwrap());
    let (site, role) = (mesos.site().await, [("MARATHON_MESOS_ROLE", "taken")]);
    let app = |name: &str| {
        let mut app = processes.app(&format!("/{name}"), 1);
        let (copy, rest) = (copies.path().join(name), app["cmd"].as_str().unwrap());
        app["cmd"] = json!(format!(
            "echo start >> data/file; cp data/file {}; {rest}",
            copy.display()
        ));
        app["container"] = json!({"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}]});
        app["upgradeStrategy"] = json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0});
        if version == NEW {
            app["unreachableStrategy"] = json!("disabled");
        }
        app
    };
    let original = ready(site.start_original(version, &role)).await;
    let running = original.start_app(&app("running")).await;
    original.start_app(&app("stopped")).await;
    processes.living(2).await;
    send(&original, "PUT", "/v2/apps/stopped", json!({"instances": 0})).await;
    let is_at_rest = async || (get(&original, "/v2/deployments").await == json!([])).then_some(());
    eventually("the instance has stopped", seconds(60), is_at_rest).await;
    let before = processes.living(1).await;
    let volume = |app: Value| {
        app["app"]["tasks"][0]["localVolumes"][0]["persistenceId"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let stopped = volume(get(&original, "/v2/apps/stopped").await);
    let report = takeover(&site, "prepare", &role).await;
    assert_eq!(report.outcome, Outcome::Prepared, "{report}");
    stop(original).await;
    expect(&site, "commit", Outcome::TakenOver).await;

    let own = ready(site.start_at(free_port(), &role)).await;
    assert_eq!(volume(get(&own, "/v2/apps/stopped").await), stopped);
    assert_eq!(own.wait_for_tasks("/running").await, running);
    assert_eq!(processes.living(1).await, before);
    send(&own, "DELETE", "/v2/apps/running/tasks", json!({})).await;
    send(&own, "PUT", "/v2/apps/stopped", json!({"instances": 1})).await;
    for name in ["running", "stopped"] {
        let starts = || {
            std::fs::read_to_string(copies.path().join(name))
                .unwrap()
                .lines()
                .count()
        };
        eventually("the second task finds the file", seconds(60), async || {
            (starts() == 2).then_some(())
        })
        .await;
    }

    own.start_app(&app("new")).await;
    send(&own, "DELETE", "/v2/apps/stopped/tasks?wipe=true", json!({})).await;
    let report = expect(&site, "revert --dry-run", Outcome::Unconfirmed).await;
    for (kind, expected) in [
        (ChangeKind::NewVolume, "/new"),
        (ChangeKind::DestroyedVolume, "/stopped"),
    ] {
        let changes = report.changes.iter().filter(|change| change.kind == kind);
        // The wiped instance may already have a successor with a new volume.
        let is_successor = |id: &&str| kind == ChangeKind::NewVolume && *id == "/stopped";
        let apps: Vec<_> = changes
            .map(|change| change.id.as_str())
            .filter(|id| !is_successor(id))
            .collect();
        assert_eq!(apps, [expected], "{report}");
    }
}

#[tokio::test]
async fn files_of_1_11_outlast_the_takeover() {
    files_outlast_the_takeover(NEW).await;
}

#[tokio::test]
async fn files_of_1_1_outlast_the_takeover() {
    files_outlast_the_takeover(OLD).await;
}
