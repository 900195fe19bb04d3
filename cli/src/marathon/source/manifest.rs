//! Reads MarathonApps from files.

use mesoscloud_crds::MarathonApp;
use mesoscloud_marathon_api::id::resolve;
use mesoscloud_marathon_api::schema::Kind::{self, Bool, List, Object};
use serde_json::{Value, json};

use crate::marathon::apps::App;
use crate::marathon::schema;
use crate::output::json::{fields, remove_null};

const OWNER: Kind = Object(&[], &[("controller", Bool), ("blockOwnerDeletion", Bool)]);
const REFERENCE: Kind = Object(&[], &[("optional", Bool)]);
const SOURCE: Kind = Object(&[], &[("configMapRef", REFERENCE), ("secretRef", REFERENCE)]);
/// The booleans outside `spec.app`. The parser leaves `True` and `yes` as text, which kubectl accepts as booleans.
const BOOLEANS: Kind = Object(
    &[],
    &[
        ("metadata", Object(&[], &[("ownerReferences", List(&OWNER))])),
        ("spec", Object(&[], &[("configFrom", List(&SOURCE))])),
    ],
);

/// What a command does with the MarathonApps in files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manifests {
    Read,
    Skip,
}

/// The app of a MarathonApp, with an absolute id.
pub fn read(mut manifest: Value) -> Result<App, String> {
    remove_null(&mut manifest);
    let name = manifest["metadata"]["name"]
        .as_str()
        .filter(|name| !name.is_empty());
    let name = name.ok_or("a MarathonApp has no metadata.name")?.to_owned();
    let invalid = |error: String| format!("MarathonApp {name}: {error}");
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    if !name.starts_with(is_alphanumeric) || !name.chars().all(|c| is_alphanumeric(c) || "-.".contains(c)) {
        return Err(invalid(
            "a name can only contain lowercase letters, digits, dashes and dots".to_owned(),
        ));
    }
    let app = manifest.pointer_mut("/spec/app");
    let app = app.filter(|app| app["id"].is_string());
    let app = app.ok_or_else(|| invalid("it has no spec.app.id".to_owned()))?;
    schema::read(app).map_err(|error| invalid(format!("spec.app.{error}")))?;
    app["id"] = json!(resolve("/", app["id"].as_str().unwrap_or_default()));
    let shown = app.clone();
    schema::notation::read("", &BOOLEANS, &mut manifest).map_err(invalid)?;
    let declared: MarathonApp =
        serde_path_to_error::deserialize(&manifest).map_err(|error| invalid(error.to_string()))?;
    if let Some(field) = unknown_field("spec", &manifest["spec"], &json!(declared.spec)) {
        return Err(invalid(format!(
            "{field} is not a known field: check its spelling and indentation"
        )));
    }
    Ok(App {
        shown,
        declared: Some(declared),
    })
}

/// The path of a field that is `given`, but is missing from what was `parsed`.
fn unknown_field(path: &str, given: &Value, parsed: &Value) -> Option<String> {
    match given {
        // An empty list is not serialised.
        Value::Array(items) if items.is_empty() => None,
        Value::Null => None,
        _ if parsed.is_null() => Some(path.to_owned()),
        Value::Array(items) => {
            let mut items = items.iter().enumerate();
            items.find_map(|(index, item)| unknown_field(&format!("{path}[{index}]"), item, &parsed[index]))
        }
        _ => fields(given)
            .find_map(|(name, value)| unknown_field(&format!("{path}.{name}"), value, &parsed[name])),
    }
}
