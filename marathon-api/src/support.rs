//! What this Marathon does not support. If it ignored such fields, apps would not run as their files say.

use serde_json::Value;

use super::error::{ValidationError, Violation};

/// Fields that the original accepts, but that are not supported here. Empty values do no harm.
const UNSUPPORTED: [&str; 10] = [
    "/secrets",
    "/gpus",
    "/check",
    "/executorResources",
    "/ipAddress/discovery",
    "/container/appc",
    "/container/linuxInfo",
    "/container/docker/credential",
    "/container/docker/pullConfig",
    "/enforceRole",
];
pub(crate) const REASON: &str = "is not supported by MesosCloud's Marathon";

/// Refuses what an app or a group cannot have here.
pub fn check_support(definition: &Value) -> Result<(), ValidationError> {
    let is_used = |value: &Value| match value {
        Value::Null | Value::Bool(false) => false,
        Value::Object(fields) => !fields.is_empty(),
        Value::Array(values) => !values.is_empty(),
        value => *value != 0,
    };
    let used = UNSUPPORTED
        .iter()
        .filter(|path| definition.pointer(path).is_some_and(is_used));
    let mut found: Vec<Violation> = used.map(|path| Violation::new(*path, REASON)).collect();
    let mut variables = definition["env"].as_object().into_iter().flatten();
    if variables.any(|(_, value)| value.is_object()) {
        found.push(Violation::new("/env", format!("a secret {REASON}")));
    }
    let volumes = definition["container"]["volumes"]
        .as_array()
        .into_iter()
        .flatten();
    let mut is_resident = false;
    for (index, volume) in volumes.enumerate() {
        is_resident |= volume["persistent"].is_object();
        for kind in ["external", "secret"] {
            if !volume[kind].is_null() {
                found.push(Violation::new(
                    format!("/container/volumes({index})/{kind}"),
                    REASON,
                ));
            }
        }
    }
    if is_resident {
        found.push(Violation::new("/role", "Resident apps cannot have the role *"));
    } else if definition["residency"].is_object() {
        let error = "App must contain persistent volumes and define residency";
        found.push(Violation::new("/", error));
    }
    ValidationError::unless_valid(&found)
}
