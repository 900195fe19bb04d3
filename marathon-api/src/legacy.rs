//! Fields of earlier versions of Marathon. They are accepted, and become the ones that took their place.

use std::collections::HashSet;

use serde_json::{Map, Value, json};

use crate::error::{ValidationError, Violation};

/// The endings of files in `uris` that every version has Mesos unpack.
const ARCHIVES: [&str; 7] = [".tgz", ".tar.gz", ".tbz2", ".tar.bz2", ".txz", ".tar.xz", ".zip"];

/// Whether 1.1 has Mesos unpack a file in `uris`.
pub fn is_archive_in_1_1(uri: &str) -> bool {
    ARCHIVES.iter().any(|end| uri.ends_with(end))
}

/// Whether 1.11 has Mesos unpack a file in `uris`. It knows more endings, and ignores the query (`FetchUri.scala`).
pub fn is_archive_in_1_11(uri: &str) -> bool {
    let path = uri.split(['?', '#']).next().unwrap_or_default();
    is_archive_in_1_1(path) || [".tar", ".gz"].iter().any(|end| path.ends_with(end))
}

/// The items of a field, or none if it is no list.
pub fn list<'a>(value: &'a Value, field: &str) -> &'a [Value] {
    value[field].as_array().map(Vec::as_slice).unwrap_or_default()
}

fn discovery_ports(app: &Value) -> &[Value] {
    list(&app["ipAddress"]["discovery"], "ports")
}

fn violations<const N: usize>(rules: [(bool, &str, &str); N]) -> Vec<Violation> {
    let broken = rules.into_iter().filter(|(is_broken, ..)| *is_broken);
    broken
        .map(|(_, path, error)| Violation::new(path, error))
        .collect()
}

/// The older fields that the original does not allow in this place, although their meaning is clear.
pub fn misplaced(app: &Value) -> Vec<Violation> {
    let (docker, is_mesos) = (&app["container"]["docker"], app["container"]["type"] == "MESOS");
    violations([
        (
            is_mesos && docker["network"].is_string(),
            "/container/docker/network",
            "must be empty",
        ),
        (
            is_mesos && !list(docker, "portMappings").is_empty(),
            "/container/docker/portMappings",
            "must be empty",
        ),
        (
            app["ipAddress"].is_object() && !list(app, "portDefinitions").is_empty(),
            "/",
            "cannot specify both an IP address and port",
        ),
    ])
}

/// Rejects fields that contradict each other.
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
            is_given("ipAddress") && !list(app, "networks").is_empty(),
            "/",
            "must not specify both networks and ipAddress",
        ),
        (
            docker["network"].is_string() && !list(app, "networks").is_empty(),
            "/",
            "must not specify both container.docker.network and networks",
        ),
        (
            !list(docker, "portMappings").is_empty() && !list(container, "portMappings").is_empty(),
            "/container",
            "cannot specify both portMappings and docker.portMappings",
        ),
        (
            !discovery_ports(app).is_empty() && container.is_object() && container["type"] != "MESOS",
            "/ipAddress",
            "ipAddress/discovery is not allowed for Docker containers",
        ),
        (
            !discovery_ports(app).is_empty() && !list(container, "portMappings").is_empty(),
            "/",
            "container.portMappings and ipAddress.discovery.ports must not both be set",
        ),
        (
            docker["network"] == "NONE",
            "/container/docker/network",
            "unsupported docker network type NONE",
        ),
    ];
    ValidationError::unless_valid(&violations(rules))
}

/// Replaces what is out of date in an app, or in an update of one.
pub fn replace(app: &mut Value) -> Result<(), ValidationError> {
    check(app)?;
    convert(app);
    Ok(())
}

/// Like [`replace`], but where two fields contradict each other, one of them wins.
pub fn convert(app: &mut Value) {
    let Some(fields) = app.as_object_mut() else {
        return;
    };
    let file = |uri: &Value| {
        let is_archive = |uri: &str| is_archive_in_1_1(uri) || is_archive_in_1_11(uri);
        json!({"uri": uri, "extract": uri.as_str().is_some_and(is_archive)})
    };
    replace_short_form(fields, "uris", "fetch", file);
    replace_short_form(fields, "ports", "portDefinitions", |port| json!({"port": port}));
    replace_networks(fields);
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
    if let Some(address) = &address {
        let container = fields
            .entry("container")
            .or_insert_with(|| json!({"type": "MESOS"}));
        let ports = list(&address["discovery"], "ports");
        if !ports.is_empty() {
            container["portMappings"] = ports.iter().map(discovery_mapping).collect();
        }
    }
    let container = fields.get_mut("container").and_then(Value::as_object_mut);
    let docker = container.and_then(|container| {
        let docker = container.get_mut("docker")?.as_object_mut()?;
        let (network, mappings) = (docker.remove("network"), docker.remove("portMappings"));
        if let Some(mappings) = mappings {
            let present = container.entry("portMappings").or_insert_with(|| json!([]));
            if *present == json!([]) {
                *present = mappings;
            }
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

/// A port of `ipAddress.discovery` is a port mapping without a host port.
fn discovery_mapping(port: &Value) -> Value {
    let mut mapping = port.clone();
    if let Some(number) = mapping.as_object_mut().and_then(|fields| fields.remove("number")) {
        mapping["containerPort"] = number;
    }
    mapping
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
                json!({"container": {"docker": {"network": "BRIDGE", "portMappings": mapping}}}),
                json!({"container": {"docker": {}, "portMappings": mapping},
                    "networks": [{"mode": "container/bridge"}]}),
            ),
            (
                json!({"networks": [], "container": {"docker": {"network": "HOST"}}}),
                json!({"networks": [{"mode": "host"}], "container": {"docker": {}}}),
            ),
            (
                json!({"container": {"docker": {"portMappings": []}, "portMappings": mapping}}),
                json!({"container": {"docker": {}, "portMappings": mapping}}),
            ),
            (
                json!({"ipAddress": {"discovery": {"ports": [{"number": 80, "name": "web"}]}}}),
                json!({"container": {"type": "MESOS", "portMappings": [{"containerPort": 80, "name": "web"}]},
                    "networks": [{"mode": "container"}]}),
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
            json!({"networks": [{}], "container": {"docker": {"network": "HOST"}}}),
        ] {
            assert!(replace(&mut wrong.clone()).is_err(), "{wrong}");
        }
    }
}
