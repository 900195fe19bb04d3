//! Features of the original that this Marathon does not have. If it ignored their fields, apps would not run as they are defined.

use serde_json::Value;

use crate::error::{ValidationError, Violation};
use crate::limits::MAX_VIOLATIONS;

/// The fields of apps and groups that are not supported, with the names of their features. Empty values do no harm.
const FIELDS: [(&str, &str); 11] = [
    ("/secrets", "secrets are"),
    ("/gpus", "GPUs are"),
    ("/pods", "pods are"),
    ("/enforceRole", "roles are"),
    ("/residency", "persistent volumes are"),
    ("/check", "checks other than health and readiness checks are"),
    ("/executorResources", "custom executors are"),
    ("/container/appc", "AppC images are"),
    ("/container/linuxInfo", "seccomp and IPC settings are"),
    ("/container/docker/credential", "registry credentials are"),
    ("/container/docker/pullConfig", "secrets are"),
];

/// The fields that make a volume one of a kind that is not supported.
const VOLUMES: [(&str, &str); 3] = [
    ("persistent", "persistent volumes are"),
    ("external", "external volumes are"),
    ("secret", "secrets are"),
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
    let mut variables = definition["env"].as_object().into_iter().flatten();
    if variables.any(|(_, value)| !value["secret"].is_null()) {
        reject("/env", "secrets are");
    }
    let volumes = definition["container"]["volumes"].as_array();
    for (index, volume) in volumes.into_iter().flatten().enumerate() {
        for (field, feature) in VOLUMES {
            if !volume[field].is_null() {
                reject(&format!("/container/volumes({index})/{field}"), feature);
            }
        }
    }
    if is_other_than(&definition["executor"], "//cmd") {
        reject("/executor", "custom executors are");
    }
    if is_other_than(&definition["role"], "*") {
        reject("/role", "roles other than * are");
    }
    let networks = definition["networks"].as_array();
    if networks.is_some_and(|networks| networks.len() > 1) {
        reject("/networks", "several networks are");
    }
    let mut roles = definition["acceptedResourceRoles"]
        .as_array()
        .into_iter()
        .flatten();
    if roles.any(|role| role.as_str().is_some_and(|role| role != "*")) {
        let error = "acceptedResourceRoles can only contain *";
        found.push(Violation::new("/acceptedResourceRoles", error));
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
