//! Whatever users had with the first release works with this one: fields, commands, names, paths and messages. What they have stored is
//! tested in `apiserver/earlier_releases.rs`, metrics in `runtime/metrics.rs`, and the commands of `kubectl mesos` in its own `lib.rs`.

#![allow(clippy::unwrap_used, clippy::panic)]

mod messages;
mod rendered;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use clap::CommandFactory as _;
use mesoscloud_operator::command::Cli;
use mesoscloud_support::released::{assert_accepts_released, released};
use serde_json::{Value, json};

/// Fields whose content Kubernetes defines.
const OF_KUBERNETES: [&str; 8] = [
    "affinity",
    "conditions",
    "configFrom",
    "env",
    "from",
    "imagePullSecrets",
    "resources",
    "tolerations",
];

#[test]
fn every_command_is_accepted() {
    assert_accepts_released(&Cli::command());
}

#[test]
fn every_field_accepts_what_it_accepted() {
    let mut now = BTreeMap::new();
    for definition in [mesoscloud_crds::definition(), mesoscloud_crds::app_definition()] {
        let kind = &definition.spec.names.kind;
        let versions = definition.spec.versions.iter();
        for version in versions.filter(|version| version.name == "v1alpha1") {
            add_fields(&json!(version.schema)["openAPIV3Schema"], kind, &mut now);
        }
    }
    for (path, released) in released::<BTreeMap<String, Value>>("fields") {
        let now = now.get(&path).unwrap_or_else(|| panic!("{path} is missing"));
        assert!(accepts_all(now, &released), "{path} was {released} and is {now}");
    }
}

/// Adds the schema of each field without its description, the fields in it, and its rules.
fn add_fields(schema: &Value, path: &str, fields: &mut BTreeMap<String, Value>) {
    let mut own = schema.as_object().unwrap().clone();
    own.retain(|name, _| !["description", "title", "x-kubernetes-validations"].contains(&name.as_str()));
    let is_ours = !OF_KUBERNETES
        .iter()
        .any(|name| path.ends_with(&format!(".{name}")));
    let children = [
        ("properties", "."),
        ("items", "[]"),
        ("additionalProperties", ".*"),
    ];
    for (name, separator) in children {
        let Some(content) = own.remove(name).filter(|_| is_ours) else {
            continue;
        };
        if name != "properties" {
            add_fields(&content, &format!("{path}{separator}"), fields);
            continue;
        }
        // It is that of its fields.
        own.remove("default");
        for (name, field) in content.as_object().unwrap() {
            add_fields(field, &format!("{path}{separator}{name}"), fields);
        }
    }
    fields.insert(path.to_owned(), Value::Object(own));
}

/// Whether a field accepts every value that it accepted, and means the same if it is left out.
fn accepts_all(now: &Value, released: &Value) -> bool {
    let least = |schema: &Value, name: &str| schema[name].as_f64().unwrap_or(f64::NEG_INFINITY);
    let most = |schema: &Value, name: &str| schema[name].as_f64().unwrap_or(f64::INFINITY);
    let has_all = |all: &Value, some: &Value| {
        let all = all.as_array();
        some.as_array()
            .into_iter()
            .flatten()
            .all(|one| all.is_some_and(|all| all.contains(one)))
    };
    ["type", "default", "x-kubernetes-int-or-string"]
        .iter()
        .all(|name| now[name] == released[name])
        && ["minimum", "minLength", "minItems"]
            .iter()
            .all(|name| least(now, name) <= least(released, name))
        && ["maximum", "maxLength", "maxItems", "maxProperties"]
            .iter()
            .all(|name| most(now, name) >= most(released, name))
        && ["nullable", "x-kubernetes-preserve-unknown-fields"]
            .iter()
            .all(|name| now[name] == true || released[name] != true)
        && (now["pattern"].is_null() || now["pattern"] == released["pattern"])
        && (now["enum"].is_null() || has_all(&now["enum"], &released["enum"]))
        && has_all(&released["required"], &now["required"])
}

#[test]
fn a_narrower_field_is_noticed() {
    let released = json!({"type": "integer", "default": 2, "minimum": 1, "maximum": 9, "enum": [1, 2]});
    let table = [
        (
            json!({"type": "integer", "default": 2, "minimum": 0, "enum": [1, 2, 3]}),
            true,
        ),
        (json!({"type": "integer", "default": 2}), true),
        (json!({"type": "string", "default": 2}), false),
        (json!({"type": "integer", "default": 3}), false),
        (json!({"type": "integer", "default": 2, "minimum": 2}), false),
        (json!({"type": "integer", "default": 2, "maximum": 8}), false),
        (json!({"type": "integer", "default": 2, "enum": [1]}), false),
        (
            json!({"type": "integer", "default": 2, "required": ["name"]}),
            false,
        ),
        (json!({"type": "integer", "default": 2, "pattern": "^a$"}), false),
    ];
    for (now, expected) in table {
        assert_eq!(accepts_all(&now, &released), expected, "{now}");
    }
}

/// Conditions, reasons, events, labels, annotations and HTTP paths: users' programs compare, set and ask for them.
#[test]
fn every_name_is_still_in_the_sources_of_its_folder() {
    for (folder, names) in released::<BTreeMap<String, Vec<String>>>("names") {
        let sources = sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(&folder));
        for name in names {
            assert!(
                sources.contains(&format!("\"{name}\"")),
                "{folder} has no {name:?}"
            );
        }
    }
}

/// The sources in a folder, without tests.
fn sources(folder: &Path) -> String {
    let mut sources = String::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            sources += &self::sources(&path);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(path).unwrap();
            sources += source.split("#[cfg(test)]\nmod tests {").next().unwrap();
        }
    }
    sources
}
