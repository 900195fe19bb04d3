//! Reads the definition of an app as an original from 1.1 to 1.11 shows it.

use serde::Deserialize as _;
use serde_json::Value;

use crate::app::App;
use crate::definition::VersionInfo;
use crate::earlier::with_ports;
use crate::error::ValidationError;
use crate::time::Timestamp;

/// Reads an app as the original shows it, and keeps its versions. `role` is [`super::Info::role`], which all apps have before 1.9.
pub fn read_definition(shown: &Value, role: Option<&str>) -> Result<App, ValidationError> {
    let mut body = shown.clone();
    if let Some(fields) = body.as_object_mut() {
        // Early versions derive `ports` from the port mappings, so it need not agree with the definitions.
        if !shown["portDefinitions"].is_null() {
            fields.remove("ports");
        }
        if let (Some(role), Value::Null) = (role, &shown["role"]) {
            fields.insert("role".to_owned(), role.into());
        }
    }
    let mut app = App::read(None, None, &body)?;
    let docker = &shown["container"]["docker"];
    if docker["network"] == "BRIDGE"
        && docker["portMappings"][0].is_null()
        && let Ok(ports) = Vec::deserialize(&shown["portDefinitions"])
    {
        app = with_ports(&app, ports);
    }
    // Versions are compared as text, so all must have the same number of digits.
    let time = |value: &Value| Some(Timestamp::deserialize(value).ok()?.to_string());
    let version = time(&shown["version"]);
    app.version = version.ok_or_else(|| ValidationError::invalid("/version", "is not a valid timestamp"))?;
    let changed_at = |name: &str| time(&shown["versionInfo"][name]).unwrap_or_else(|| app.version.clone());
    app.version_info = VersionInfo {
        last_scaling_at: changed_at("lastScalingAt"),
        last_config_change_at: changed_at("lastConfigChangeAt"),
    };
    Ok(app)
}
