//! What stands in the way of a takeover, in responses that were recorded from the originals. Where a recording had a placeholder
//! for a time, a port or an id, it has a fixed value.

use mesoscloud_marathon_api::takeover::{Original, OriginalDeployment, Responses, obstacles};
use serde_json::{Value, json};

const NEW: &str = include_str!("../../../marathon/tests/recorded/takeover-1.11.24.json");
const OLD: &str = include_str!("../../../marathon/tests/recorded/takeover-1.1.1.json");

fn responses(recorded: &Value) -> Responses {
    Responses {
        info: recorded["info"].clone(),
        groups: recorded["groups"].clone(),
        pods: recorded.get("pods").cloned(),
        deployments: recorded["deployments"].clone(),
    }
}

fn at_rest(recorded: &str) -> Value {
    let mut recorded: Value = serde_json::from_str(recorded).unwrap();
    recorded["deployments"] = json!([]);
    recorded
}

#[test]
fn apps_keep_their_definitions_and_versions() {
    let original = Original::read(&responses(&at_rest(NEW))).unwrap();
    assert_eq!((original.info.version, original.apps.len()), ((1, 11), 13));
    for read in original.apps {
        let mut shown = read.shown;
        let fields = shown.as_object_mut().unwrap();
        fields.retain(|name, _| !matches!(name.as_str(), "tasks" | "deployments" | "lastTaskFailure"));
        assert_eq!(read.app.to_json(), shown);
    }
    let original = Original::read(&responses(&at_rest(OLD))).unwrap();
    assert_eq!(original.info.version, (1, 1));
    let app = &original.apps[0].app;
    assert_eq!(app.service_ports(), [10_000]);
    assert_eq!(app.max_launch_delay_seconds, 3600);
    assert_eq!(app.version_info.last_config_change_at, app.version);
}

#[test]
fn deployments_are_no_obstacles() {
    for (recorded, apps) in [
        (
            NEW,
            "/rolling /chain/a /chain/b /waiting /waiting /ending /deleted",
        ),
        (OLD, "/t"),
    ] {
        let original = Original::read(&responses(&serde_json::from_str(recorded).unwrap())).unwrap();
        let found = original.deployments.iter().flat_map(OriginalDeployment::apps);
        assert_eq!(found.cloned().collect::<Vec<_>>().join(" "), apps);
    }
}

#[test]
fn each_obstacle_is_named() {
    let (app, config) = ("/groups/apps/0", "/info/marathon_config");
    for (object, field, value, expected) in [
        (app, "gpus", json!(1), "its field gpus is rejected (GPUs are not"),
        (app, "executor", json!("/bin/x"), "its field executor is rejected"),
        (app, "cpus", json!(0.0001), "its field cpus is rejected"),
        (app, "version", json!(null), "its field version is rejected"),
        (
            "",
            "pods",
            json!([{"id": "/p"}]),
            "/p: MesosCloud's Marathon does not support pods",
        ),
        ("", "pods", json!({}), "GET /v2/pods does not look like"),
        (
            "",
            "deployments",
            json!(null),
            "GET /v2/deployments does not look like",
        ),
        ("", "info", json!("<html>"), "GET /v2/info does not look like"),
        // Without the list, it is not known that there are no apps.
        (
            "/groups",
            "apps",
            json!(null),
            "GET /v2/groups does not look like",
        ),
        ("/info", "version", json!("0.15.3"), "has version 0.15.3"),
        ("/info", "version", json!("1.12.0"), "has version 1.12.0"),
        (
            "/info",
            "buildref",
            json!("MesosCloud 0.1.0"),
            "nothing to take over",
        ),
        ("/info", "frameworkId", json!(null), "has not registered"),
        (
            config,
            "failover_timeout",
            json!(30),
            "all tasks 30 seconds after",
        ),
        (config, "env_vars_prefix", json!("M_"), "--env_vars_prefix"),
        (config, "executor", json!("/bin/x"), "--executor"),
        (config, "maintenance_mode", json!(false), "maintenance window"),
        (
            "/info",
            "event_subscriber",
            json!({"type": "http_callback"}),
            "no events would be sent",
        ),
    ] {
        for recorded in [NEW, OLD] {
            let mut recorded = at_rest(recorded);
            recorded.pointer_mut(object).unwrap()[field] = value.clone();
            let found = obstacles(&responses(&recorded));
            assert_eq!(found.len(), 1, "{field}: {found:?}");
            assert!(found[0].to_string().contains(expected), "{}", found[0]);
            assert_eq!(found[0].is_transient, field == "frameworkId");
            assert_eq!(found[0].app.is_some(), object == app || value.is_array());
        }
    }
}

#[test]
fn ports_that_the_original_derives_need_not_agree() {
    let mut recorded = at_rest(OLD);
    let app = &mut recorded["groups"]["apps"][0];
    let mappings = json!([{"containerPort": 80, "hostPort": 0, "servicePort": 10_001}]);
    app["container"] =
        json!({"type": "DOCKER", "docker": {"image": "a", "network": "BRIDGE", "portMappings": mappings}});
    app["ports"] = json!([10_001]);
    let original = Original::read(&responses(&recorded)).unwrap();
    assert_eq!(original.apps[0].app.service_ports(), [10_001]);
}

#[test]
fn roles_volumes_and_secrets_are_no_obstacles() {
    for recorded in [NEW, OLD] {
        let mut recorded = at_rest(recorded);
        recorded["groups"]["apps"] = recorded["created"].clone();
        recorded["info"]["marathon_config"]["mesos_role"] = json!("prod");
        let original = Original::read(&responses(&recorded)).unwrap();
        let app = &original.apps[0].app;
        assert!(app.is_resident() && app.role == "prod", "{app:?}");
    }
}
