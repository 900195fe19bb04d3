//! The definition of an app as a person would write it.

use serde_json::{Value, json};

use super::apps::App;
use crate::output::json::{is_empty, items, remove_null};

/// Fields that Marathon computes, and does not accept from clients.
const COMPUTED: [&str; 12] = [
    "version",
    "versionInfo",
    "tasks",
    "tasksStaged",
    "tasksRunning",
    "tasksHealthy",
    "tasksUnhealthy",
    "taskStats",
    "deployments",
    "lastTaskFailure",
    "readinessCheckResults",
    "storeUrls",
];

/// An app as a person would write it, without defaults, and without variables that come from ConfigMaps and Secrets.
pub fn definition(app: &App) -> Value {
    let mut definition = without_computed(&app.shown);
    let declared = app.declared.as_ref().map(|declared| &declared.spec);
    if let Some(declared) = declared.filter(|declared| !declared.config_from.is_empty()) {
        let own = declared.app.get("env").and_then(Value::as_object);
        if let Some(Value::Object(env)) = definition.get_mut("env") {
            env.retain(|name, _| own.is_some_and(|own| own.contains_key(name)));
        }
    }
    definition
}

/// An app without what Marathon has computed and what is its default (Marathon 1.1.1, Formats.scala and AppDefinition.scala; what 1.11.24
/// shows).
fn without_computed(shown: &Value) -> Value {
    let unreachable =
        |inactive, expunge| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
    let upgrade = json!({"minimumHealthCapacity": 1, "maximumOverCapacity": 1});
    let is_newer = !shown["networks"].is_null();
    let defaults = [
        // The image's own program runs.
        ("cmd", json!("")),
        ("cpus", json!(1)),
        ("mem", json!(128)),
        ("disk", json!(0)),
        ("executor", json!("")),
        ("requirePorts", json!(false)),
        ("backoffSeconds", json!(1)),
        ("backoffFactor", json!(1.15)),
        ("maxLaunchDelaySeconds", json!(if is_newer { 300 } else { 3600 })),
        ("upgradeStrategy", upgrade),
        ("gpus", json!(0)),
        ("killSelection", json!("YOUNGEST_FIRST")),
        ("networks", json!([{"mode": "host"}])),
        ("role", json!("*")),
        ("tty", json!(false)),
        ("unreachableStrategy", unreachable(0, 0)),
        ("unreachableStrategy", unreachable(300, 600)),
        ("unreachableStrategy", unreachable(900, 604_800)),
    ];
    let mut app = shown.clone();
    remove_null(&mut app);
    // Up to three fields describe the ports. Without any of them the app would get one port.
    let container = &shown["container"];
    // On the node's network, which is Mesos' default, ports are not mapped.
    let is_apart = container["docker"]["network"]
        .as_str()
        .is_some_and(|network| network != "HOST");
    let is_mapped =
        !is_empty(&container["portMappings"]) || is_apart && !is_empty(&container["docker"]["portMappings"]);
    // Newer versions name an unnamed port `default`, but treat that like any other name.
    let is_named = |port: &Value| {
        port["name"]
            .as_str()
            .is_some_and(|name| is_newer || name != "default")
    };
    let is_tcp = |port: &Value| port["protocol"].as_str().is_none_or(|protocol| protocol == "tcp");
    let says_more = |port: &Value| !is_tcp(port) || is_named(port) || !is_empty(&port["labels"]);
    let says_more = items(&shown["portDefinitions"]).any(says_more);
    if shown["portDefinitions"].is_array() && !says_more && shown["ports"].is_null() {
        let ports = items(&shown["portDefinitions"]).map(|port| port["port"].as_u64().unwrap_or_default());
        app["ports"] = ports.collect();
    }
    let is_needed = |field: &str, value: &Value| match field {
        "ports" | "portDefinitions" if is_mapped => false,
        "ports" => !says_more,
        "portDefinitions" => says_more,
        "uris" if !is_empty(&shown["fetch"]) => false,
        field if COMPUTED.contains(&field) => false,
        _ => !is_empty(value),
    };
    if let Value::Object(fields) = &mut app {
        fields.retain(|field, value| {
            let mut defaults = defaults.iter().filter(|(name, _)| name == field);
            is_needed(field, value) && !defaults.any(|(_, default)| is_same(default, value))
        });
    }
    app
}

/// Whether two values are equal, as 1 and 1.0 are.
fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => a.as_f64() == b.as_f64(),
        (Value::Object(a), Value::Object(b)) => {
            let is_in_b = |(field, a): (&String, &Value)| b.get(field).is_some_and(|b| is_same(a, b));
            a.len() == b.len() && a.iter().all(is_in_b)
        }
        _ => a == b,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_and_computed_fields_are_left_out() {
        let shown = json!({
            "id": "/shop/web", "cmd": "run", "args": null, "user": null, "env": {}, "instances": 2, "cpus": 1.0, "mem": 64.0,
            "disk": 0.0, "executor": "", "constraints": [], "uris": ["http://x"], "fetch": [{"uri": "http://x", "extract": true}],
            "storeUrls": [], "ports": [10001], "portDefinitions": [{"port": 10001, "protocol": "tcp", "labels": {}}],
            "requirePorts": false, "backoffSeconds": 1, "backoffFactor": 1.15, "maxLaunchDelaySeconds": 3600, "container": null,
            "healthChecks": [], "readinessChecks": [], "dependencies": [], "labels": {}, "acceptedResourceRoles": null,
            "upgradeStrategy": {"minimumHealthCapacity": 1.0, "maximumOverCapacity": 1.0}, "ipAddress": null, "residency": null,
            "version": "2016-05-01T10:00:00.000Z", "versionInfo": {}, "tasksStaged": 0, "tasksRunning": 2, "tasksHealthy": 0,
            "tasksUnhealthy": 0, "deployments": [],
        });
        let expected = json!({
            "id": "/shop/web", "cmd": "run", "instances": 2, "mem": 64.0, "fetch": [{"uri": "http://x", "extract": true}],
            "ports": [10001],
        });
        assert_eq!(without_computed(&shown), expected);
        let newer = json!({
            "id": "/web", "gpus": 0, "killSelection": "YOUNGEST_FIRST", "role": "*", "networks": [{"mode": "host"}],
            "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
        });
        assert_eq!(without_computed(&newer), json!({"id": "/web"}));
    }

    /// What the original Marathons have answered about the same app.
    #[test]
    fn a_recorded_app_is_exported_as_it_was_defined() {
        let ports = json!([{"name": "default", "port": 10000, "protocol": "tcp"}]);
        for (recorded, ports) in [
            (
                include_str!("../../../operator/src/apps/recorded/1.1.1.json"),
                json!({"ports": [10000]}),
            ),
            (
                include_str!("../../../operator/src/apps/recorded/1.11.24.json"),
                json!({"portDefinitions": ports}),
            ),
        ] {
            let recorded: Value = serde_json::from_str(recorded).unwrap();
            let exported = without_computed(&recorded["GET /v2/apps"][1]["apps"][0]);
            let mut expected =
                json!({"id": "/t", "cmd": "sleep 1000", "instances": 1, "cpus": 0.1, "mem": 32});
            expected
                .as_object_mut()
                .unwrap()
                .extend(ports.as_object().unwrap().clone());
            assert!(is_same(&exported, &expected), "{exported}");
        }
    }

    #[test]
    fn ports_are_exported_once() {
        let plain = json!([{"port": 1, "protocol": "tcp", "labels": {}}]);
        let named = json!([{"port": 1, "protocol": "udp", "labels": {}}]);
        let default = json!([{"port": 1, "protocol": "tcp", "name": "default"}]);
        let app = |ports: Value, definitions: &Value, docker: Value| {
            let mut app =
                json!({"ports": ports, "portDefinitions": definitions, "container": {"docker": docker}});
            remove_null(&mut app);
            app
        };
        let mapped = |network: &str| json!({"network": network, "portMappings": [{"containerPort": 80}]});
        let none = json!(null);
        let both = |ports: Value, definitions: &Value| app(ports, definitions, json!({"image": "web:1"}));
        let table = [
            (both(json!([]), &json!([])), both(json!([]), &none)),
            (both(json!([1]), &plain), both(json!([1]), &none)),
            (both(json!([1]), &named), both(json!(null), &named)),
            (both(json!(null), &default), both(json!([1]), &none)),
            (both(json!(null), &json!([])), both(json!([]), &none)),
            (
                app(json!([1]), &plain, mapped("BRIDGE")),
                app(json!(null), &none, mapped("BRIDGE")),
            ),
            (
                app(json!([1]), &none, mapped("HOST")),
                app(json!([1]), &none, mapped("HOST")),
            ),
        ];
        for (shown, expected) in table {
            assert_eq!(without_computed(&shown), expected, "{shown}");
        }
        let uris = json!({"uris": ["x"]});
        assert_eq!(without_computed(&uris), uris);
    }
}
