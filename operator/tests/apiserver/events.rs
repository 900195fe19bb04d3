//! Every change of a cloud is one event of its own.

use std::time::Duration;

use k8s_openapi::api::events::v1::Event;
use k8s_openapi::jiff::Timestamp;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_operator::controller::publish::publish;
use mesoscloud_operator::runtime::events::Publisher;
use mesoscloud_operator::status::Report;
use serde_json::json;

use crate::create_cloud;
use crate::server::{ApiServer, cloud, create_namespace, list};

#[tokio::test(flavor = "multi_thread")]
async fn leaders_that_change_within_minutes_are_all_told() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "events-told").await;
    let publisher = Publisher::new(client.clone(), None);
    let blue = cloud("events-told", "blue", json!({}));
    for (before, after) in [("a", "b"), ("b", "c"), ("c", "a")] {
        let note = format!("Mesos leader changed from {before} to {after}");
        publisher.publish(&blue, "LeaderChanged", false, note).await;
    }
    let events = list::<Event>(&client, "events-told").await;
    let notes: Vec<_> = events.iter().filter_map(|event| event.note.as_deref()).collect();
    assert_eq!(notes.len(), 3, "{notes:?}");
}

/// A pass may begin before the watch has delivered the status that the pass before has written.
#[tokio::test(flavor = "multi_thread")]
async fn a_pass_that_saw_an_old_status_tells_nothing_twice() {
    let (_server, client) = ApiServer::shared().await;
    create_namespace(&client, "sixteen").await;
    let seen = create_cloud(&client, &cloud("sixteen", "blue", json!({}))).await;
    let publisher = Publisher::new(client.clone(), None);
    let refusal = Finding::new(reason::INVALID_SPEC, "it cannot be built".to_owned());
    let report = Report::unmanaged(refusal);
    // Statuses have whole seconds.
    let first_pass = Timestamp::from_second(1_800_000_000).unwrap();
    let second_pass = first_pass + Duration::from_secs(1);
    let before = publish(&client, &publisher, &seen, &report, first_pass).await;
    let after = publish(&client, &publisher, &seen, &report, second_pass).await;
    assert_eq!(after.unwrap(), before.unwrap());
    let events = list::<Event>(&client, "sixteen").await;
    let reasons: Vec<_> = events
        .iter()
        .filter_map(|event| event.reason.as_deref())
        .collect();
    assert_eq!(reasons, ["Stalled"]);
}
