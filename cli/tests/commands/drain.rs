//! `drain` at a cluster whose node `old` has two of the cloud's three slaves.

use std::process::Stdio;
use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::time::timeout;

use crate::cluster::Cluster;
use crate::{printed, told};

/// Longest wait for a line that is printed at once.
const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_slave_only_leaves_while_no_app_lacks_an_instance() {
    // As after a drain that was interrupted, or found no room.
    let cluster = Cluster::with_apps(json!([{"id": "/web", "instances": 2, "tasksRunning": 1}])).await;
    let mut drain = cluster.command(&["drain", "old"]);
    let mut drain = drain.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(drain.stderr.take().unwrap()).lines();
    let line = timeout(PATIENCE, lines.next_line()).await;
    assert_eq!(cluster.changes(), [""; 0]);
    let line = line.unwrap().unwrap().unwrap();
    assert!(line.contains("/web") && line.contains("--force"), "{line}");
}

#[tokio::test]
async fn a_drained_node_is_named_with_the_way_back_before_its_slaves_leave() {
    let cluster = Cluster::with_apps(json!([{"id": "/web", "instances": 2, "tasksRunning": 2}])).await;
    let drained = printed(&cluster.ask(&["drain", "old"]).await);
    let lines: Vec<_> = drained.lines().collect();
    assert!(lines[0].contains("`kubectl mesos drain old --undo`"), "{drained}");
    assert_eq!(lines[1..3], ["a has terminated", "b has terminated"]);
}

#[tokio::test]
async fn a_cloud_without_marathon_is_named_and_does_not_stop_force() {
    let cluster = Cluster::with_apps(json!("none")).await;
    let refused = cluster.ask(&["drain", "old"]).await;
    let error = told(&refused);
    assert!(
        error.contains("cloud cloud in estate") && error.contains("--force"),
        "{error}"
    );
    assert_eq!(cluster.changes(), [""; 0]);
    let forced = cluster.ask(&["drain", "old", "--force"]).await;
    assert!(printed(&forced).contains("b has terminated"));
}

#[tokio::test]
async fn it_is_never_limited_to_one_cloud() {
    let cluster = Cluster::with_apps(json!([])).await;
    for option in ["--cloud", "--namespace"] {
        let refused = cluster.ask(&["drain", "old", option, "estate"]).await;
        let error = told(&refused);
        assert!(error.contains("slaves of all clouds"), "{error}");
        assert_eq!(cluster.changes(), [""; 0]);
    }
}
