//! The definition of an app as a person would write it.

use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::app::App as Model;
use serde_json::{Value, json};

use super::apps::App;
use crate::output::json::{fields, is_empty, items, remove_null};

/// Fields that Marathon computes, and does not accept from clients.
const COMPUTED: [&str; 13] = [
    "version",
    "versionInfo",
    "tasks",
    "tasksStaged",
    "tasksRunning",
    "tasksHealthy",
    "tasksUnhealthy",
    "taskStats",
    "tasksStats",
    "deployments",
    "lastTaskFailure",
    "lastTaskKill",
    "readinessCheckResults",
];

/// The variable in which Marathon tells an app the port with this name.
pub fn port_variable(name: &str) -> String {
    format!("PORT_{}", name.to_uppercase())
}

/// An app without what Marathon has computed, and without variables that come from ConfigMaps and Secrets.
pub fn definition(app: &App) -> Value {
    let mut definition = app.shown.clone();
    remove_null(&mut definition);
    if let Value::Object(fields) = &mut definition {
        fields.retain(|field, _| !COMPUTED.contains(&field.as_str()));
    }
    let declared = app.declared.as_ref().map(|declared| &declared.spec);
    if let Some(declared) = declared.filter(|declared| !declared.config_from.is_empty()) {
        let own = declared.app.get("env").and_then(Value::as_object);
        if let Some(Value::Object(env)) = definition.get_mut("env") {
            env.retain(|name, _| own.is_some_and(|own| own.contains_key(name)));
        }
    }
    definition
}

/// A definition as a person would write it for this Marathon, without defaults.
pub fn without_defaults(definition: &Value, marathon: &Implementation) -> Value {
    let is_own = *marathon == Implementation::MesosCloud;
    let short = shortened(definition, is_own);
    // Some defaults depend on other fields. For our Marathon, the model decides whether the short form is the same app.
    let is_another_app = |whole: Model| Model::replace(Some(&whole), None, &short).ok() != Some(whole);
    if is_own && Model::read(None, None, definition).is_ok_and(is_another_app) {
        return definition.clone();
    }
    short
}

/// The values that need not be written. A field can have several, because the original's defaults have changed (Marathon 1.1.1,
/// AppDefinition.scala).
fn defaults(is_own: bool, is_newer: bool) -> Vec<(String, Value)> {
    let mut model = Model::default();
    if !is_newer {
        model.max_launch_delay_seconds = 3600;
    }
    let unreachable =
        |inactive, expunge| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
    // With an empty command, the image's own program runs.
    let mut others = vec![
        ("cmd", json!("")),
        ("networks", json!([{"mode": "host"}])),
        ("tty", json!(false)),
    ];
    if !is_own {
        others.extend(
            [unreachable(300, 600), unreachable(900, 604_800)].map(|value| ("unreachableStrategy", value)),
        );
    }
    let model = model.to_json();
    // `kubectl scale` needs the number of instances.
    let of_model = fields(&model).filter(|(name, _)| *name != "instances");
    let all = of_model
        .map(|(name, value)| (name.as_str(), value.clone()))
        .chain(others);
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}

fn shortened(shown: &Value, is_own: bool) -> Value {
    let is_newer = is_own || !shown["networks"].is_null();
    let mut defaults = defaults(is_own, is_newer);
    if !is_empty(&shown["container"]["portMappings"]) {
        // Without its network, it would look like an app behind a bridge.
        defaults.retain(|(name, _)| name != "networks");
    }
    let mut app = shown.clone();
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
    use mesoscloud_support::objects::with_fields;

    use super::*;

    /// The definition of an app of the original Marathon, without its defaults.
    fn short(shown: &Value) -> Value {
        without_defaults(
            &definition(&App::from(shown.clone())),
            &Implementation::Mesosphere,
        )
    }

    #[test]
    fn for_our_marathon_only_its_own_defaults_are_left_out() {
        let unreachable = json!({"inactiveAfterSeconds": 300, "expungeAfterSeconds": 600});
        let mapped = json!({"type": "MESOS", "portMappings": [{"containerPort": 80}]});
        for (fields, is_kept) in [
            (
                json!({"maxLaunchDelaySeconds": 300, "cpus": 1.0, "killSelection": "YOUNGEST_FIRST"}),
                false,
            ),
            (
                json!({"maxLaunchDelaySeconds": 3600, "unreachableStrategy": unreachable}),
                true,
            ),
            (json!({"portDefinitions": [{"port": 0, "name": "default"}]}), true),
            // On the host's network, the mappings have no effect.
            (json!({"ports": [1, 2], "container": mapped}), true),
        ] {
            let plain = json!({"id": "/web", "cmd": "x"});
            let app = with_fields(plain.clone(), fields);
            assert_eq!(
                without_defaults(&app, &Implementation::MesosCloud),
                if is_kept { app } else { plain }
            );
        }
    }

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
        assert_eq!(short(&shown), expected);
        let newer = json!({
            "id": "/web", "gpus": 0, "killSelection": "YOUNGEST_FIRST", "role": "*", "networks": [{"mode": "host"}],
            "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0},
        });
        assert_eq!(short(&newer), json!({"id": "/web"}));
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
            let exported = short(&recorded["GET /v2/apps"][1]["apps"][0]);
            let plain = json!({"id": "/t", "cmd": "sleep 1000", "instances": 1, "cpus": 0.1, "mem": 32});
            let expected = with_fields(plain, ports);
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
            assert_eq!(short(&shown), expected, "{shown}");
        }
        let uris = json!({"uris": ["x"]});
        assert_eq!(short(&uris), uris);
    }
}
