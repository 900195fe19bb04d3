//! A file in a persistent volume, with a real Mesos.

use std::path::Path;

use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::stored::succeed;

const ROLE: &str = "database";

async fn start(site: &Site) -> Marathon {
    let marathon = site.start_at(free_port(), &[("MARATHON_MESOS_ROLE", ROLE)]);
    marathon.wait_until_ready().await;
    marathon
}

fn stop(mut marathon: Marathon) {
    marathon.program.send_signal("TERM");
    marathon.program.wait();
}

/// Each task adds a line to the file in its volume, and copies that file to `copy`.
async fn wait_for_starts(marathon: &Marathon, copy: &Path, starts: usize) {
    eventually(
        &format!("the volume has seen {starts} starts"),
        seconds(60),
        async || (std::fs::read_to_string(copy).ok()?.lines().count() == starts).then_some(()),
    )
    .await;
    marathon.wait_for_tasks("/db").await;
}

/// Waits until the agent has so many volumes of the role, and without any, until nothing is reserved.
async fn wait_for_volumes(mesos: &Mesos, count: usize) {
    eventually(
        &format!("the agent has {count} volumes"),
        seconds(60),
        async || {
            let agents = http::get(mesos.master.port, "/master/slaves").await.ok()?.json();
            let reserved = agents["slaves"][0]["reserved_resources_full"][ROLE].as_array();
            let volumes = reserved.into_iter().flatten().filter(|it| it["disk"].is_object());
            (volumes.count() == count && reserved.is_some() == (count > 0)).then_some(())
        },
    )
    .await;
}

#[tokio::test]
async fn a_file_lasts_until_its_task_is_wiped_or_its_app_deleted() {
    let (mesos, directory) = (Mesos::shared().await, TempDir::new().unwrap());
    let (site, copy) = (mesos.site().await, directory.path().join("copy"));
    let app = json!({
        "id": "/db", "cmd": "echo started >> data/log; cp data/log $COPY; exec sleep 1000", "cpus": 0.1, "mem": 32, "disk": 1,
        "env": {"COPY": copy},
        "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 10}}]},
    });
    let marathon = start(&site).await;
    let first = marathon.start_app(&app).await.remove(0);
    wait_for_starts(&marathon, &copy, 1).await;
    succeed(&marathon, "DELETE", "/v2/apps/db/tasks", Value::Null).await;
    wait_for_starts(&marathon, &copy, 2).await;
    succeed(
        &marathon,
        "PUT",
        "/v2/apps/db",
        json!({"labels": {"version": "2"}}),
    )
    .await;
    wait_for_starts(&marathon, &copy, 3).await;

    succeed(&marathon, "PUT", "/v2/apps/db", json!({"instances": 0})).await;
    let stopped = eventually("the instance stays", seconds(60), async || {
        let task = succeed(&marathon, "GET", "/v2/tasks", Value::Null).await["tasks"][0].take();
        (task["state"] == "TASK_KILLED").then_some(task)
    })
    .await;
    assert_eq!(stopped["id"], first.replace("._app.1", "._app.3"));
    assert_eq!(stopped["localVolumes"][0]["containerPath"], "data");
    stop(marathon);
    let marathon = start(&site).await;
    succeed(&marathon, "PUT", "/v2/apps/db", json!({"instances": 1})).await;
    wait_for_starts(&marathon, &copy, 4).await;

    // As after the restore of a backup from before the first task.
    stop(marathon);
    site.forget("tasks/_db").await;
    let marathon = start(&site).await;
    wait_for_starts(&marathon, &copy, 5).await;

    succeed(&marathon, "DELETE", "/v2/apps/db/tasks?wipe=true", Value::Null).await;
    wait_for_starts(&marathon, &copy, 1).await;
    wait_for_volumes(&mesos, 1).await;
    succeed(&marathon, "DELETE", "/v2/apps/db", Value::Null).await;
    wait_for_volumes(&mesos, 0).await;
}
