//! The fields of Marathon's apps and pods: which there are at every depth, and what they contain (`schema.yaml`).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use mesoscloud_common::yaml::documents;
use serde_json::{Number, Value, json};

/// Marks fields that Marathon 1.1 does not support.
pub const NEWER: &str = "newer";
/// Marks fields that have no equivalent in Kubernetes.
pub const LOST: &str = "lost";

/// The field of an object in which users choose the names.
const ANY_NAME: &str = "*";

static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
    documents(include_str!("schema.yaml"))
        .expect("it is YAML")
        .remove(0)
});

/// Whether a value is a pod rather than an app: several containers that run side by side.
pub fn is_pod(value: &Value) -> bool {
    value["containers"].is_array()
}

/// Whether apps have this field.
pub fn is_field_of_app(name: &str) -> bool {
    SCHEMA["app"].get(name).is_some()
}

fn expected(value: &Value) -> &'static Value {
    &SCHEMA[if is_pod(value) { "pod" } else { "app" }]
}

/// Gives every field of an app or pod the type that it has in Marathon, whatever notation it is written in. The message names a field that
/// cannot be read.
pub fn read(app: &mut Value) -> Result<(), String> {
    read_below("", expected(app), app)
}

fn read_below(path: &str, expected: &Value, value: &mut Value) -> Result<(), String> {
    match (expected, &mut *value) {
        (_, Value::Null) => Ok(()),
        (Value::Array(expected), Value::Array(items)) => {
            let mut items = items.iter_mut().enumerate();
            items.try_for_each(|(index, item)| read_below(&format!("{path}[{index}]"), &expected[0], item))
        }
        (Value::Object(expected), Value::Object(fields)) => {
            fields.iter_mut().try_for_each(|(name, value)| {
                let expected = expected.get(name).or_else(|| expected.get(ANY_NAME));
                expected.map_or(Ok(()), |expected| read_below(&below(path, name), expected, value))
            })
        }
        (Value::Array(_), _) => Err(format!("{path} has to be a list")),
        (Value::Object(_), _) => Err(format!("{path} has to be an object")),
        (kind, _) => {
            let kind = kind.as_str().and_then(|words| words.split(' ').next_back());
            let (read, advice) = match kind.unwrap_or_default() {
                "number" => (number(value).map(Value::Number), "write a number such as 0.5"),
                "whole" => (whole(value), "write a whole number"),
                "flag" => (flag(value), "write true or false"),
                "variable" if value["secret"].is_string() => return Ok(()),
                // It may be a password, so it is not quoted.
                "text" | "variable" => match text(value) {
                    None => return Err(format!("{path} has to be a text")),
                    text => (text, ""),
                },
                _ => return Ok(()),
            };
            let read = read.ok_or_else(|| format!("{path} is {value}: {advice}"))?;
            *value = read;
            Ok(())
        }
    }
}

/// The path of a field below another one.
fn below(path: &str, name: &str) -> String {
    if path.is_empty() {
        name.to_owned()
    } else {
        format!("{path}.{name}")
    }
}

/// Reads a number in any notation, such as 3, 3.0, "3", 3e0 or 1_024. With a leading zero it may be octal, so that is refused.
fn number(value: &Value) -> Option<Number> {
    let text = match value {
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.trim().replace('_', ""),
        _ => return None,
    };
    let is_octal = |rest: &str| rest.starts_with(|first: char| first.is_ascii_digit());
    if text.strip_prefix('0').is_some_and(is_octal) {
        return None;
    }
    let number: f64 = text.parse().ok()?;
    if !number.is_finite() || number.is_sign_negative() {
        None
    } else if number.fract() == 0.0 {
        format!("{number:.0}").parse::<u64>().ok().map(Number::from)
    } else {
        Number::from_f64(number)
    }
}

fn whole(value: &Value) -> Option<Value> {
    number(value).filter(Number::is_u64).map(Value::Number)
}

fn flag(value: &Value) -> Option<Value> {
    let text = value.as_bool().map(|flag| flag.to_string());
    let text = text.or_else(|| value.as_str().map(|text| text.trim().to_lowercase()));
    match text?.as_str() {
        // The last two are what YAML 1.1 allows.
        "true" | "yes" | "on" => Some(json!(true)),
        "false" | "no" | "off" => Some(json!(false)),
        _ => None,
    }
}

fn text(value: &Value) -> Option<Value> {
    match value {
        Value::String(_) => Some(value.clone()),
        Value::Number(_) | Value::Bool(_) => Some(json!(value.to_string())),
        _ => None,
    }
}

/// Removes, at every depth, the fields with this mark and those that Marathon does not have at all. Returns their paths, each with its first
/// value.
pub fn take(app: &mut Value, mark: &str) -> BTreeMap<String, Value> {
    let mut taken = BTreeMap::new();
    take_below("", expected(app), app, mark, &mut taken);
    taken
}

fn take_below(
    path: &str,
    expected: &Value,
    value: &mut Value,
    mark: &str,
    taken: &mut BTreeMap<String, Value>,
) {
    match (expected, value) {
        (Value::Array(expected), Value::Array(items)) => {
            for item in items {
                take_below(path, &expected[0], item, mark, taken);
            }
        }
        (Value::Object(expected), Value::Object(fields)) => fields.retain(|name, value| {
            let path = below(path, name);
            let expected = expected.get(name).or_else(|| expected.get(ANY_NAME));
            let is_taken = match expected {
                Some(Value::String(words)) => words.split(' ').any(|word| word == mark),
                Some(expected) => {
                    take_below(&path, expected, value, mark, taken);
                    false
                }
                None => true,
            };
            if is_taken && !value.is_null() {
                taken.entry(path).or_insert_with(|| value.take());
            }
            !is_taken
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_one_meaning_in_every_notation() {
        let container =
            |port: Value| json!({"container": {"docker": {"portMappings": [{"containerPort": port}]}}});
        let table = [
            (json!({"instances": 3.0}), json!({"instances": 3})),
            (json!({"instances": " +3 "}), json!({"instances": 3})),
            (json!({"mem": "1_024"}), json!({"mem": 1024})),
            (
                json!({"mem": "1e3", "cpus": ".5"}),
                json!({"mem": 1000, "cpus": 0.5}),
            ),
            (container(json!("8080.0")), container(json!(8080))),
            (
                json!({"env": {"A": 1, "B": true, "C": "1.10"}}),
                json!({"env": {"A": "1", "B": "true", "C": "1.10"}}),
            ),
            (
                json!({"env": {"A": {"secret": "s"}}, "mem": null}),
                json!({"env": {"A": {"secret": "s"}}, "mem": null}),
            ),
            (
                json!({"requirePorts": "Yes", "constraints": [["a", "GROUP_BY", 2]]}),
                json!({"requirePorts": true, "constraints": [["a", "GROUP_BY", "2"]]}),
            ),
            (json!({"colour": {"red": 1.5}}), json!({"colour": {"red": 1.5}})),
            (
                json!({"containers": [{"resources": {"mem": "32.0"}}]}),
                json!({"containers": [{"resources": {"mem": 32}}]}),
            ),
        ];
        for (mut app, expected) in table {
            assert_eq!(read(&mut app), Ok(()));
            assert_eq!(app, expected);
        }
    }

    #[test]
    fn what_cannot_be_read_is_refused_with_the_name_of_the_field() {
        let table = [
            (
                json!({"instances": 2.5}),
                "instances is 2.5: write a whole number",
            ),
            (json!({"instances": -1}), "instances is -1: write a whole number"),
            (
                json!({"cpus": "$CPUS"}),
                "cpus is \"$CPUS\": write a number such as 0.5",
            ),
            (
                json!({"mem": "1,024"}),
                "mem is \"1,024\": write a number such as 0.5",
            ),
            (
                json!({"ports": ["0123"]}),
                "ports[0] is \"0123\": write a whole number",
            ),
            (
                json!({"healthChecks": [{}, {"port": "http"}]}),
                "healthChecks[1].port is \"http\": write a whole number",
            ),
            (
                json!({"requirePorts": 2}),
                "requirePorts is 2: write true or false",
            ),
            (
                json!({"env": {"PASSWORD": ["sesame"]}}),
                "env.PASSWORD has to be a text",
            ),
            (
                json!({"healthChecks": {"port": 1}}),
                "healthChecks has to be a list",
            ),
            (json!({"container": "web:1"}), "container has to be an object"),
        ];
        for (mut app, expected) in table {
            assert_eq!(read(&mut app), Err(expected.to_owned()));
        }
    }

    #[test]
    fn unsupported_fields_are_found_at_every_depth() {
        let volumes = json!([{"persistent": {"size": 1, "type": "mount"}}, {"persistent": {"size": 1, "type": "root"}}]);
        let mut app = json!({
            "id": "/web", "tty": true, "colour": "red", "labels": {"colour": "red"}, "gpus": null,
            "container": {"volumes": volumes, "docker": {"portMaping": []}},
        });
        let expected = json!({
            "colour": "red", "container.docker.portMaping": [], "container.volumes.persistent.type": "mount", "tty": true,
        });
        assert_eq!(json!(take(&mut app, NEWER)), expected);
        let volume = json!({"persistent": {"size": 1}});
        let container = json!({"volumes": [volume, volume], "docker": {}});
        assert_eq!(
            app,
            json!({"id": "/web", "labels": {"colour": "red"}, "container": container})
        );
    }
}
