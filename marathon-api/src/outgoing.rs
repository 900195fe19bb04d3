//! The definition of an app that is sent to Marathon.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

/// Adds the default of every field that an app does not set, because old versions of Marathon keep the last value of a field that is
/// missing in an update (Marathon 1.1.1, AppUpdate.scala).
pub fn with_defaults(definition: &Value) -> Value {
    let mut all = json!({
        "env": {}, "labels": {}, "constraints": [], "dependencies": [], "fetch": [], "storeUrls": [],
        "healthChecks": [], "readinessChecks": [],
        "cpus": 1, "mem": 128, "disk": 0,
        "backoffSeconds": 1, "backoffFactor": 1.15, "maxLaunchDelaySeconds": 3600, "requirePorts": false, "executor": "",
    });
    let (all_fields, fields) = (all.as_object_mut(), definition.as_object());
    if let Some((all_fields, fields)) = all_fields.zip(fields) {
        if fields.contains_key("uris") {
            all_fields.remove("fetch");
        }
        all_fields.extend(fields.clone());
    }
    all
}

/// The definition of an app, with additional variables. Its own variables take precedence.
pub fn definition(app: &Map<String, Value>, variables: &BTreeMap<String, String>) -> Value {
    let mut definition = app.clone();
    // Marathon treats `null` like a missing field.
    definition.retain(|_, value| !value.is_null());
    if !variables.is_empty() {
        let mut env = json!(variables);
        for (name, value) in app.get("env").and_then(Value::as_object).into_iter().flatten() {
            env[name] = value.clone();
        }
        definition.insert("env".to_owned(), env);
    }
    // An app with its own address has no ports, but Marathon would assign one.
    if app.get("ipAddress").is_some_and(Value::is_object) && !definition.contains_key("ports") {
        definition.entry("portDefinitions").or_insert_with(|| json!([]));
    }
    // Two names for the same field, of which Marathon accepts only one.
    let has = |field| {
        let list = app.get(field).and_then(Value::as_array);
        list.is_some_and(|list| !list.is_empty())
    };
    definition.remove(if has("uris") && !has("fetch") {
        "fetch"
    } else {
        "uris"
    });
    // With two mappings, Marathon shows different ports under each of these names.
    if has("portDefinitions") {
        definition.remove("ports");
    } else if has("ports") {
        definition.remove("portDefinitions");
    }
    // Apps that were copied from Marathon contain a version, with which Marathon accepts no other fields.
    definition.remove("version");
    Value::Object(definition)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_marathon_also_gets_the_defaults() {
        let variables = [("A", "2"), ("B", "3")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        let app = json!({"id": "a", "env": {"A": "1"}});
        let configured = definition(app.as_object().unwrap(), &variables.into());
        assert_eq!(configured, json!({"id": "a", "env": {"A": "1", "B": "3"}}));
        let sent = |app: Value| with_defaults(&definition(app.as_object().unwrap(), &BTreeMap::new()));
        let bare = sent(json!({"id": "a", "version": "2016-05-01T10:00:00.000Z"}));
        assert_eq!(
            (&bare["env"], &bare["cpus"], &bare["fetch"]),
            (&json!({}), &json!(1), &json!([]))
        );
        assert_eq!((bare.get("cmd"), bare.get("version")), (None, None));
        let with_null = sent(json!({"id": "a", "env": null, "cpus": null, "user": null}));
        assert_eq!(with_null, sent(json!({"id": "a"})));
        let fetching = sent(json!({"id": "a", "uris": ["x"], "fetch": [], "env": {"A": "1"}}));
        assert_eq!(
            (&fetching["env"]["A"], fetching.get("fetch")),
            (&json!("1"), None)
        );
        let addressed = sent(json!({"id": "a", "ipAddress": {}}));
        assert_eq!(addressed["portDefinitions"], json!([]));
    }

    #[test]
    fn ports_are_sent_once() {
        let (definitions, none) = (json!([{"port": 80}]), json!([]));
        let both = |ports, definitions: &Value| json!({"ports": ports, "portDefinitions": definitions});
        for (app, expected) in [
            (
                both([80, 81].as_slice(), &definitions),
                json!({"portDefinitions": definitions}),
            ),
            (both(&[80], &none), json!({"ports": [80]})),
            (both(&[], &none), both(&[], &none)),
            (json!({"ports": [80]}), json!({"ports": [80]})),
        ] {
            let sent = definition(app.as_object().unwrap(), &BTreeMap::new());
            assert_eq!(sent, expected, "{app}");
        }
    }
}
