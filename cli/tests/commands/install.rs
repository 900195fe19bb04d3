//! What `install` does that a real API server of a supported version cannot show.

use serde_json::json;

use crate::cluster::Cluster;
use crate::told;

#[tokio::test]
async fn a_cluster_that_is_too_old_is_left_alone() {
    let version = json!({"major": "1", "minor": "29+", "gitVersion": "v1.29.3"});
    let cluster = Cluster::with(vec![("/version".to_owned(), version)]).await;
    let output = cluster.ask(&["install", "--image", "operator:1"]).await;
    assert!(!output.status.success());
    assert!(told(&output).contains("needs 1.30 or newer"), "{output:?}");
    assert_eq!(cluster.changes(), [""; 0]);
}
