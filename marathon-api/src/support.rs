//! Features of the original that this Marathon does not have. If it ignored their fields, apps would not run as they are defined.

use serde_json::Value;

use crate::error::{ValidationError, Violation};
use crate::limits::MAX_VIOLATIONS;

/// The fields of apps and groups that are not supported, with the names of their features. Empty values do no harm.
const FIELDS: [(&str, &str); 7] = [
    ("/gpus", "GPUs are"),
    ("/pods", "pods are"),
    ("/check", "checks other than health and readiness checks are"),
    ("/executorResources", "custom executors are"),
    ("/container/appc", "AppC images are"),
    ("/container/linuxInfo", "seccomp and IPC settings are"),
    ("/container/docker/credential", "registry credentials are"),
];

/// The same for the fields of a volume.
const VOLUME_FIELDS: [(&str, &str); 2] = [
    ("/external", "external volumes are"),
    ("/persistent/profileName", "disk profiles are"),
];

/// Rejects the unsupported features of an app, or of a group without what is in it. The JSON can have any shape.
pub fn check_support(definition: &Value) -> Result<(), ValidationError> {
    let mut found = Vec::new();
    let mut reject = |path: &str, feature: &str| {
        if found.len() < MAX_VIOLATIONS {
            let error = format!("{feature} not supported by MesosCloud's Marathon");
            found.push(Violation::new(path, error));
        }
    };
    for (path, feature) in FIELDS {
        let value = path
            .split('/')
            .skip(1)
            .fold(definition, |object, name| &object[name]);
        if !is_empty(value) {
            reject(path, feature);
        }
    }
    let volumes = definition["container"]["volumes"].as_array();
    for (index, volume) in volumes.into_iter().flatten().enumerate() {
        for (path, feature) in VOLUME_FIELDS {
            if volume.pointer(path).is_some_and(|value| !value.is_null()) {
                reject(&format!("/container/volumes({index}){path}"), feature);
            }
        }
    }
    if is_other_than(&definition["executor"], "//cmd") {
        reject("/executor", "custom executors are");
    }
    let networks = definition["networks"].as_array();
    if networks.is_some_and(|networks| networks.len() > 1) {
        reject("/networks", "several networks are");
    }
    ValidationError::unless_valid(&found)
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(is_set) => !is_set,
        Value::Number(number) => number.as_f64() == Some(0.0),
        Value::String(_) => false,
        Value::Array(values) => values.is_empty(),
        Value::Object(fields) => fields.values().all(Value::is_null),
    }
}

fn is_other_than(value: &Value, supported: &str) -> bool {
    value
        .as_str()
        .is_some_and(|text| !text.is_empty() && text != supported)
}
