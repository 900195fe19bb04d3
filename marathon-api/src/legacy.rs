//! Fields of earlier versions of Marathon. They are accepted, and become the ones that took their place.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use super::error::{ValidationError, Violation};

/// Files that Mesos unpacks, unless `fetch` says otherwise.
const ARCHIVES: [&str; 7] = [".tgz", ".tar.gz", ".tbz2", ".tar.bz2", ".txz", ".tar.xz", ".zip"];

fn list<'a>(value: &'a Value, field: &str) -> &'a [Value] {
    value[field].as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Refuses fields that contradict each other.
fn check(app: &Value) -> Result<(), ValidationError> {
    let (docker, container) = (&app["container"]["docker"], &app["container"]);
    let is_given = |field: &str| !app[field].is_null();
    let fixed_ports = list(app, "ports").iter().filter(|port| **port != 0);
    let defined_ports = list(app, "portDefinitions").iter();
    let defined_ports = defined_ports.map(|port| port.get("port").unwrap_or(&json!(0)).clone());
    let fetched = list(app, "fetch").iter().map(|file| &file["uri"]);
    let rules = [
        (
            !list(app, "uris").is_empty() && !list(app, "fetch").is_empty() && !fetched.eq(list(app, "uris")),
            "/uris",
            "may not be set in conjunction with fetch",
        ),
        (
            fixed_ports.clone().count() > fixed_ports.collect::<HashSet<_>>().len(),
            "/",
            "ports must be unique",
        ),
        (
            is_given("ports")
                && is_given("portDefinitions")
                && !defined_ports.eq(list(app, "ports").iter().cloned()),
            "/",
            "cannot specify both ports and port definitions",
        ),
        (
            is_given("ipAddress") && !list(app, "ports").is_empty(),
            "/",
            "cannot specify both an IP address and port",
        ),
        (
            is_given("ipAddress") && is_given("networks"),
            "/",
            "must not specify both networks and ipAddress",
        ),
        (
            docker["network"].is_string() && is_given("networks"),
            "/",
            "must not specify both container.docker.network and networks",
        ),
        (
            !list(docker, "portMappings").is_empty() && !list(container, "portMappings").is_empty(),
            "/container",
            "cannot specify both portMappings and docker.portMappings",
        ),
        (
            docker["network"] == "NONE",
            "/container/docker/network",
            "unsupported docker network type NONE",
        ),
    ];
    let wrong = rules.into_iter().filter(|(is_wrong, ..)| *is_wrong);
    let wrong: Vec<Violation> = wrong
        .map(|(_, path, error)| Violation::new(path, error))
        .collect();
    ValidationError::unless_valid(&wrong)
}

/// Replaces what is out of date in an app, or in an update of one.
pub fn replace(app: &mut Value) -> Result<(), ValidationError> {
    check(app)?;
    let Some(fields) = app.as_object_mut() else {
        return Ok(());
    };
    let file = |uri: &Value| {
        let is_archive = |uri: &str| ARCHIVES.iter().any(|end| uri.ends_with(end));
        json!({"uri": uri, "extract": uri.as_str().is_some_and(is_archive)})
    };
    replace_short_form(fields, "uris", "fetch", file);
    let has_definitions = fields.contains_key("portDefinitions");
    replace_short_form(fields, "ports", "portDefinitions", |port| json!({"port": port}));
    replace_networks(fields);

    let mappings = fields
        .get("container")
        .map(|container| list(container, "portMappings"));
    if has_definitions || mappings.is_some_and(|mappings| !mappings.is_empty()) {
        let checks = fields.get_mut("healthChecks").and_then(Value::as_array_mut);
        for check in checks.into_iter().flatten() {
            if check["protocol"] != "COMMAND" && check["port"].is_null() && check["portIndex"].is_null() {
                check["portIndex"] = json!(0);
            }
        }
    }
    Ok(())
}

/// Replaces a list by the one with the same meaning whose entries are objects.
fn replace_short_form(
    fields: &mut Map<String, Value>,
    short: &str,
    long: &str,
    convert: impl Fn(&Value) -> Value,
) {
    let Some(Value::Array(entries)) = fields.remove(short) else {
        return;
    };
    let present = fields.entry(long).or_insert_with(|| json!([]));
    if *present == json!([]) {
        *present = entries.iter().map(convert).collect();
    }
}

/// Moves the network and the port mappings of a Docker container to where they are today.
fn replace_networks(fields: &mut Map<String, Value>) {
    let address = fields.remove("ipAddress");
    if address.is_some() {
        fields
            .entry("container")
            .or_insert_with(|| json!({"type": "MESOS"}));
    }
    let container = fields.get_mut("container").and_then(Value::as_object_mut);
    let docker = container.and_then(|container| {
        let docker = container.get_mut("docker")?.as_object_mut()?;
        let (network, mappings) = (docker.remove("network"), docker.remove("portMappings"));
        if let Some(mappings) = mappings {
            container.insert("portMappings".to_owned(), mappings);
        }
        network
    });
    let mode = match docker.as_ref().and_then(Value::as_str) {
        Some("HOST") => "host",
        Some("BRIDGE") => "container/bridge",
        Some(_) => "container",
        None if address.is_some() => "container",
        None => return,
    };
    let mut network = json!({"mode": mode});
    for (old, new) in [("networkName", "name"), ("labels", "labels")] {
        if let Some(value) = address.as_ref().and_then(|address| address.get(old)) {
            network[new] = value.clone();
        }
    }
    fields.insert("networks".to_owned(), json!([network]));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_of_earlier_versions_become_those_of_today() {
        let mapping = json!([{"containerPort": 80}]);
        for (old, new) in [
            (
                json!({"uris": ["a/b.tgz", "c"]}),
                json!({"fetch": [{"uri": "a/b.tgz", "extract": true}, {"uri": "c", "extract": false}]}),
            ),
            // As Marathon 1.1.1 shows them.
            (
                json!({"uris": ["a"], "fetch": [{"uri": "a", "cache": true}], "ports": [1],
                    "portDefinitions": [{"port": 1, "name": "web"}]}),
                json!({"fetch": [{"uri": "a", "cache": true}], "portDefinitions": [{"port": 1, "name": "web"}]}),
            ),
            (
                json!({"container": {"docker": {"network": "BRIDGE", "portMappings": mapping}}, "healthChecks": [{}]}),
                json!({"container": {"docker": {}, "portMappings": mapping}, "healthChecks": [{"portIndex": 0}],
                    "networks": [{"mode": "container/bridge"}]}),
            ),
            (
                json!({"ipAddress": {"networkName": "n", "groups": []}}),
                json!({"container": {"type": "MESOS"}, "networks": [{"mode": "container", "name": "n"}]}),
            ),
        ] {
            let mut found = old.clone();
            replace(&mut found).unwrap();
            assert_eq!(found, new, "{old}");
        }
        for wrong in [
            json!({"uris": ["a"], "fetch": [{"uri": "b"}]}),
            json!({"ports": [1, 1]}),
            json!({"ports": [1], "portDefinitions": []}),
            json!({"networks": [], "container": {"docker": {"network": "HOST"}}}),
        ] {
            assert!(replace(&mut wrong.clone()).is_err(), "{wrong}");
        }
    }
}
