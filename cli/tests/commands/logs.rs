//! `logs --follow` on a connection that is lost.

use std::time::Duration;

use serde_json::json;
use tokio::time::timeout;

use crate::cluster::Cluster;
use crate::told;

#[tokio::test]
async fn it_ends_with_an_error_when_the_connection_is_lost() {
    let tasks = json!([{"id": "web.1", "startedAt": "2026-01-01T00:00:00Z"}]);
    let cluster = Cluster::with_apps(json!([{"id": "/web", "tasks": tasks}])).await;
    let ended = timeout(
        Duration::from_secs(30),
        cluster.command(&["logs", "/web", "--follow"]).output(),
    );
    let output = ended.await.expect("it waits for ever").unwrap();
    let error = told(&output);
    assert!(
        !output.status.success() && error.contains("connection to a was lost"),
        "{error}"
    );
    assert_eq!(output.stdout, b"the first line\n");
}
