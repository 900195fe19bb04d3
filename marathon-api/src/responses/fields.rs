//! Compares the definition that Marathon returns for an app with the one that it was sent.

use std::collections::BTreeSet;
use std::fmt::{Formatter, Result as Written};

use serde::de::{DeserializeOwned, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// Fields that Marathon 1.5 and newer accept, but return under newer names.
const RENAMED: [&str; 5] = [
    "ipAddress",
    "ports",
    "uris",
    "container.docker.network",
    "container.docker.portMappings",
];
/// Fields that contain fields with names that Marathon defines, also in lists.
const WITH_FIELDS: [&str; 7] = [
    "container",
    "container.docker",
    "container.docker.portMappings",
    "container.volumes",
    "container.volumes.persistent",
    "fetch",
    "upgradeStrategy",
];
/// More fields than any Marathon returns for an app.
const MOST_FIELDS: usize = 500;
/// Longest text of a field that is parsed into values, which need up to 40 times as much memory. Marathon cannot store longer apps in
/// ZooKeeper.
const LONGEST_FIELD: usize = 1024 * 1024;

/// The definition in a response. To save memory, only the names of most fields are kept.
#[derive(Clone, Debug, Default)]
pub struct Fields {
    env: Box<RawValue>,
    /// Names of the fields that this Marathon supports, including nested ones such as `container.docker.image`.
    fields: BTreeSet<String>,
}

impl Fields {
    /// Whether its variables match this definition.
    pub fn has_variables_of(&self, definition: &Value) -> bool {
        let running: Option<Option<Map<_, _>>> = parse(&self.env);
        let defined = definition["env"].as_object().cloned().unwrap_or_default();
        running.is_some_and(|running| running.unwrap_or_default() == defined)
    }

    /// The fields of a definition that this Marathon ignores because it does not support them. It returns all fields that it supports,
    /// unless they are empty.
    pub fn ignored_fields(&self, definition: &Map<String, Value>) -> Vec<String> {
        if self.fields.is_empty() {
            return Vec::new();
        }
        let renames = self.fields.contains("networks");
        let is_shown = |field: &str| self.fields.contains(field) || renames && RENAMED.contains(&field);
        let (mut ignored, mut rest) = (Vec::new(), vec![(String::new(), definition)]);
        while let Some((path, fields)) = rest.pop() {
            for (name, value) in fields.iter().filter(|(_, value)| !is_empty(value)) {
                let field = format!("{path}{name}");
                if !is_shown(&field) {
                    ignored.push(field);
                } else if self.shows_below(&field) {
                    rest.extend(objects(value).map(|fields| (format!("{field}."), fields)));
                }
            }
        }
        // Items of a list can have the same field.
        let mut known = BTreeSet::new();
        ignored.retain(|field| known.insert(field.clone()));
        ignored
    }

    /// Whether it has fields below this one.
    fn shows_below(&self, field: &str) -> bool {
        let below = format!("{field}.");
        let next = self.fields.range(below.clone()..).next();
        WITH_FIELDS.contains(&field) && next.is_some_and(|next| next.starts_with(&below))
    }
}

/// A field's value; `None` if it is too long or of another type.
fn parse<T: DeserializeOwned>(value: &RawValue) -> Option<T> {
    let text = Some(value.get()).filter(|text| text.len() <= LONGEST_FIELD);
    serde_json::from_str(text?).ok()
}

/// The objects that a value is or contains as a list.
fn objects(value: &Value) -> impl Iterator<Item = &Map<String, Value>> {
    let items = value.as_array().into_iter().flatten();
    items.chain([value]).filter_map(Value::as_object)
}

/// Adds the fields below this one that has such.
fn add_fields(field: &str, value: &Value, all: &mut BTreeSet<String>) {
    for (name, value) in objects(value).flatten().take(MOST_FIELDS) {
        let field = format!("{field}.{name}");
        if WITH_FIELDS.contains(&field.as_str()) {
            add_fields(&field, value, all);
        }
        all.insert(field);
    }
}

/// Whether a field can be left out without changing the app.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(true) | Value::Number(_) | Value::String(_) => false,
    }
}

/// Implemented by hand, because `#[serde(flatten)]` buffers the whole app first, however long it is.
impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(shown: D) -> Result<Self, D::Error> {
        struct Shown;
        impl<'de> Visitor<'de> for Shown {
            type Value = Fields;

            fn expecting(&self, f: &mut Formatter<'_>) -> Written {
                f.write_str("an app")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut shown: A) -> Result<Fields, A::Error> {
                let mut app = Fields::default();
                while let Some(field) = shown.next_key::<String>()? {
                    match field.as_str() {
                        "env" => app.env = shown.next_value()?,
                        "container" | "fetch" | "upgradeStrategy" => {
                            let value: Box<RawValue> = shown.next_value()?;
                            add_fields(&field, &parse(&value).unwrap_or_default(), &mut app.fields);
                        }
                        _ => drop(shown.next_value::<IgnoredAny>()?),
                    }
                    if app.fields.len() < MOST_FIELDS {
                        app.fields.insert(field);
                    }
                }
                Ok(app)
            }
        }
        shown.deserialize_map(Shown)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn app(more: Value) -> Fields {
        let mut shown = json!({"id": "/web", "cmd": null, "container": {"docker": {}}});
        shown
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        serde_json::from_value(shown).unwrap()
    }

    #[test]
    fn only_unsupported_fields_are_ignored() {
        let older = json!({"ports": [0], "uris": [], "ipAddress": null});
        let newer = json!({"networks": [{"mode": "host"}], "container": {"docker": {}, "portMappings": []}});
        let bridge = json!({"networks": [{"mode": "container/bridge"}], "container": {"portMappings": [{}]}});
        let (old_names, unknown) = (json!({"ports": [80], "uris": ["x"]}), json!({"colour": "red"}));
        let empty = json!({"networks": [], "tty": false, "container": {"portMappings": []}});
        let shown_below = json!({
            "container": {"docker": {"image": "a", "network": "BRIDGE", "portMappings": []}},
            "upgradeStrategy": {"minimumHealthCapacity": 1}, "labels": {},
        });
        let newer_below = json!({"networks": [], "container": {"docker": {"image": "a"}}});
        let file = json!({"uri": "x", "extract": true});
        let shown_in_lists =
            json!({"fetch": [file], "container": {"volumes": [{"persistent": {"size": 1}}]}});
        let renamed = json!({"uri": "x", "destPath": "y"});
        let disk = json!({"persistent": {"size": 1, "type": "mount"}});
        let newer_in_lists = json!({"fetch": [renamed, renamed], "container": {"volumes": [disk]}});
        let misspelt = json!({
            "container": {"docker": {"image": "a", "portMapping": [{}]}}, "upgradeStrategy": {"minimumHealthCapcity": 0.5},
            "labels": {"a": "b"},
        });
        let unknown_below = [
            "upgradeStrategy.minimumHealthCapcity",
            "container.docker.portMapping",
        ];
        let bridged = json!({"container": {"docker": {"network": "BRIDGE", "portMappings": [{}]}}});
        for (shown, wanted, expected) in [
            (&older, &old_names, &[] as &[&str]),
            (&newer, &old_names, &[]),
            (&older, &bridge, &["networks", "container.portMappings"]),
            (&newer, &bridge, &[]),
            (&older, &empty, &[]),
            (&older, &unknown, &["colour"]),
            (&newer, &unknown, &["colour"]),
            (&shown_below, &misspelt, &unknown_below),
            (&shown_below, &bridged, &[]),
            (&newer_below, &bridged, &[]),
            (
                &shown_in_lists,
                &newer_in_lists,
                &["fetch.destPath", "container.volumes.persistent.type"],
            ),
        ] {
            let ignored = app(shown.clone()).ignored_fields(wanted.as_object().unwrap());
            assert_eq!(ignored, expected, "{shown} {wanted}");
        }
    }

    #[test]
    fn null_means_no_variables() {
        for (shown, wanted, expected) in [
            (json!(null), json!({}), true),
            (json!({"A": "1"}), json!({"A": "1"}), true),
            (json!({"A": "1"}), json!({"A": "2"}), false),
            (json!(null), json!(null), true),
            (json!({"A": "1"}), json!(null), false),
        ] {
            let is_same = app(json!({"env": shown})).has_variables_of(&json!({"env": wanted}));
            assert_eq!(is_same, expected, "{shown} {wanted}");
        }
    }
}
