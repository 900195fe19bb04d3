//! Operators, agents and guards of different releases understand each other.

use mesoscloud_common::cloud::message::{Message, read, write};
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::votes::Votes;
use mesoscloud_sidecars::haproxy::ProxyState;
use mesoscloud_support::released::Release;
use serde_json::{Value, json};

/// Reads the messages of a release, and writes messages for it.
fn is_understood_both_ways<M: Message>(released: &Value) {
    let message: M = read(released.to_string().as_bytes()).unwrap();
    let written: Value = serde_json::from_str(&write(&message)).unwrap();
    let version = released.get("version").map_or(json!(1), Value::clone);
    assert!(written["version"] == version, "they cannot read {written}");
    for (field, value) in released.as_object().unwrap() {
        assert_eq!(written[field], *value, "{field}");
    }
}

#[test]
fn releases_understand_each_other() {
    for release in Release::all_with("messages.json") {
        let released: Value = release.json("messages.json");
        is_understood_both_ways::<ProxyState>(&released["mesos-proxy"]);
        is_understood_both_ways::<ProxyState>(&released["zk-proxy"]);
        is_understood_both_ways::<Votes>(&released["votes"]);
        is_understood_both_ways::<PreflightFailure>(&released["preflight"]);
    }
}
