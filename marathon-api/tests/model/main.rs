//! Tests of the model through its public interface.

#![allow(clippy::unwrap_used)]

mod inventory;
mod policy;
mod ports;
mod properties;
mod rules;
mod stored;
mod takeover;
mod unchanged;
mod volumes;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::validate::check_app;
use serde_json::{Value, json};

/// A valid definition, with these fields added or replaced.
fn definition(fields: &Value) -> Value {
    with_fields(json!({"id": "/a", "cmd": "x"}), fields)
}

fn with_fields(mut object: Value, fields: &Value) -> Value {
    for (name, value) in fields.as_object().unwrap() {
        object[name] = value.clone();
    }
    object
}

/// What the API does with a whole definition.
fn put(present: Option<&App>, body: &Value) -> Result<App, ValidationError> {
    let app = App::replace(present, None, body)?;
    check_app(&app, present).map(|()| app)
}

/// What the API does with a partial update.
fn patch(present: &App, body: &Value) -> Result<App, ValidationError> {
    let app = App::read(Some(present), Some(&present.id), body)?;
    check_app(&app, Some(present)).map(|()| app)
}

/// Each error as `path: error`.
fn errors<T>(result: Result<T, ValidationError>) -> Vec<String> {
    let violations = result.err().into_iter().flat_map(|error| error.violations);
    let lines = violations.flat_map(|violation| {
        let errors = violation.errors.into_iter();
        errors.map(move |error| format!("{}: {error}", violation.path))
    });
    lines.collect()
}
