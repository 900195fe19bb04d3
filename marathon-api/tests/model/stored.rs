//! Apps that an earlier release stored, under other rules and in another normal form.

use mesoscloud_marathon_api::app::App;
use serde_json::{Value, json};

use crate::{definition, errors, patch, put, with_fields};

/// Deserializes an app as it is read from storage.
fn stored(fields: &Value) -> App {
    let defaults = json!({"networks": [{"mode": "host"}],
        "portDefinitions": [{"port": 0, "name": "default", "protocol": "tcp"}]});
    serde_json::from_value(with_fields(definition(&defaults), fields)).unwrap()
}

#[test]
fn a_stored_app_can_be_scaled_changed_and_sent_again() {
    let cases = json!([
        {"id": "/a..b/tasks"},
        {"disk": 0.0001},
        {"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"}},
        {"upgradeStrategy": {"minimumHealthCapacity": 0.5}},
        {"portDefinitions": [{"name": "Web_1"}, {"port": 80}, {"port": 80}]},
        {"fetch": [{"uri": "a b"}]},
        {"dependencies": ["/b", "/b"], "acceptedResourceRoles": ["*", "*"]},
        {"constraints": [["a", "IS", "{a,b}"], ["a", "IS", "{a,b}"], ["b", "LIKE", "(a{200}){200}"]]},
        {"healthChecks": [{"protocol": "TCP", "path": "/", "timeoutSeconds": 0, "delaySeconds": 1}]},
        {"healthChecks": [{"protocol": "MESOS_TCP", "ignoreHttp1xx": true}]},
        {"readinessChecks": [{"httpStatusCodesForReady": [1, 1]}, {}]},
        {"resourceLimits": {"mem": 1}},
        {"container": {"type": "MESOS", "volumes": [{"containerPath": "/a", "mode": "RW"}],
            "docker": {"image": "i", "network": "HOST", "privileged": true, "parameters": [{"key": "a", "value": "b"}]}}},
    ]);
    for fields in cases.as_array().unwrap() {
        let (app, mut body) = (stored(fields), definition(fields));
        assert_eq!(put(Some(&app), &body).unwrap(), app, "{fields}");
        assert_eq!(put(Some(&app), &app.to_json()).unwrap(), app, "{fields}");
        body["instances"] = json!(3);
        let scaled = App {
            instances: 3,
            ..app.clone()
        };
        assert_eq!(put(Some(&app), &body).unwrap(), scaled, "{fields}");
        assert_eq!(patch(&app, &json!({"instances": 3})).unwrap(), scaled, "{fields}");
        let changed = App {
            cpus: 2.0,
            ..app.clone()
        };
        assert_eq!(patch(&app, &json!({"cpus": 2})).unwrap(), changed, "{fields}");
    }
}

#[test]
fn the_rules_apply_to_what_a_request_changes() {
    let app = stored(&json!({"disk": 0.0001, "portDefinitions": [{"name": "Web_1"}],
        "upgradeStrategy": {"minimumHealthCapacity": 0.5}}));
    for (update, path) in [
        (json!({"disk": 0.0002}), "/disk"),
        (json!({"mem": 0.0001}), "/mem"),
        (
            json!({"portDefinitions": [{"name": "Web_2"}, {"name": "Web_1"}]}),
            "/portDefinitions(0)/name",
        ),
    ] {
        let found = errors(patch(&app, &update));
        assert!(
            matches!(&found[..], [error] if error.starts_with(path)),
            "{update}: {found:?}"
        );
    }
}

#[test]
fn a_number_that_was_read_back_inexactly_is_no_change() {
    let app = stored(&json!({"cpus": 0.3_f64.next_up(), "resourceLimits": {"mem": 200_f64.next_down()}}));
    let body = |cpus: f64| definition(&json!({"cpus": cpus, "resourceLimits": {"mem": 200}}));
    assert_eq!(put(Some(&app), &body(0.3)).unwrap(), app);
    assert_ne!(put(Some(&app), &body(0.301)).unwrap(), app);
}
