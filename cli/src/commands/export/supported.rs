//! Fits an app to MesosCloud's own Marathon. Its model decides what it lacks and what it rejects.

use mesoscloud_crds::spec::Implementation;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::schema::APP;
use mesoscloud_marathon_api::support::check_support;
use mesoscloud_marathon_api::validate::{Policy, check_app};
use serde_json::Value;

use crate::marathon::definition::without_defaults;
use crate::marathon::schema::fields::{has, take};
use crate::output::json::is_empty;

/// Fields that stay as they are, even if the app is then rejected: it must not start without its data, or in another network.
const ESSENTIAL: [&str; 3] = ["container.volumes", "residency", "networks"];

/// The definition without the settings that this Marathon lacks, and a comment on each of them and on each reason to reject the rest.
pub fn translate(mut definition: Value) -> (Value, Vec<String>) {
    let unsupported = check_support(&definition).err().map(errors).unwrap_or_default();
    let reason = |field: &str| {
        let found = unsupported.iter().find(|(path, _)| path == field);
        found.map(|(_, reason)| reason.as_str())
    };
    let is_kept = |path: &[&str]| {
        let field = path.join(".");
        ESSENTIAL.iter().any(|list| field.starts_with(list))
            || has(APP.kind(), path) && reason(&field).is_none()
    };
    let taken = take(&mut definition, is_kept).into_iter();
    // The values are not quoted, because they can be credentials.
    let comments = taken.filter(|(_, value)| !is_empty(value)).map(|(field, _)| {
        let reason = reason(&field).unwrap_or("MesosCloud's Marathon has no such field");
        format!("{field} is left out, because {reason}")
    });
    let mut comments: Vec<_> = comments.collect();
    let definition = without_defaults(&definition, &Implementation::MesosCloud);
    comments.extend(rejections(&definition));
    (definition, comments)
}

fn rejections(definition: &Value) -> Vec<String> {
    let checked = App::read(None, None, definition).and_then(|app| check_app(&app, None).map(|()| app));
    let (start, error) = match checked {
        Err(error) => ("MesosCloud's Marathon will reject it", Some(error)),
        Ok(app) => (
            "with its default settings, MesosCloud's Marathon will reject it",
            Policy::default().admit(app, None, true, false).err(),
        ),
    };
    let errors = error.into_iter().flat_map(errors);
    let sentence = |(field, error): (String, String)| match field.as_str() {
        "" => format!("{start}: {error}"),
        field => format!("{start}: {field}: {error}"),
    };
    errors.map(sentence).collect()
}

/// Each error with its field, such as `container.appc`.
fn errors(error: ValidationError) -> Vec<(String, String)> {
    let violations = error.violations.into_iter();
    let with_field = violations.map(|violation| {
        (
            violation.path.trim_matches('/').replace('/', "."),
            violation.errors.join("; "),
        )
    });
    with_field.collect()
}
