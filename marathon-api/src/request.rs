//! Reads an app from the body of a request.

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::app::App;
use crate::constraint::Constraint;
use crate::definition::{ContainerKind, Network};
use crate::earlier::keep_earlier_readings;
use crate::error::{ValidationError, Violation, excerpt};
use crate::normalize::{add_port_index, keep_stored_form, normalize};
use crate::{id, legacy, schema};

impl App {
    /// Reads a new app, or an update that replaces only the fields of `present` that it contains. `id` takes precedence over the one in
    /// the body. The result must still pass [`check_app`](crate::validate::check_app).
    pub fn read(present: Option<&Self>, id: Option<&str>, body: &Value) -> Result<Self, ValidationError> {
        read(present, present, id, body)
    }

    /// Reads an app that was written for any Marathon, for programs that do not run it. Older forms are converted, but no rule is
    /// applied, no port or network is added, and the fields that the model lacks are ignored.
    pub fn read_unchecked(body: &Value) -> serde_json::Result<Self> {
        let mut fields = schema::APP.kind().canonical(body);
        legacy::convert(&mut fields);
        serde_json::from_value(fields)
    }

    /// Reads a whole definition that takes the place of `present`: fields that it leaves out get their defaults. The result must still
    /// pass [`check_app`](crate::validate::check_app).
    pub fn replace(present: Option<&Self>, id: Option<&str>, body: &Value) -> Result<Self, ValidationError> {
        let mut app = read(None, present, id, body)?;
        if let Some(present) = present {
            app.version_info.clone_from(&present.version_info);
        }
        Ok(app)
    }
}

/// Reads an app that has the fields of `base`, or else the defaults, wherever the body has none.
fn read(
    base: Option<&App>,
    present: Option<&App>,
    id: Option<&str>,
    body: &Value,
) -> Result<App, ValidationError> {
    let mut fields = schema::APP.read(body)?;
    let id = read_id(id, body)?;
    check_constraints(&fields)?;
    let misplaced = legacy::misplaced(&fields);
    let (has_checks, has_definitions) = (
        !fields["healthChecks"].is_null(),
        !fields["portDefinitions"][0].is_null(),
    );
    legacy::replace(&mut fields)?;
    let declares_ports = !fields["portDefinitions"].is_null();
    if !base.is_some_and(App::is_resident) {
        add_resident_defaults(&mut fields);
    }

    let mut app: App = serde_json::from_value(merge(base, fields))
        .map_err(|error| ValidationError::invalid_json("/", &excerpt(error)))?;
    app.id = id;
    // The original shows the default port index of an update's checks, but of an app's only if the app declares ports in today's form.
    let has_mappings = app.container.is_some() && !app.is_on_host_network();
    if has_checks && (base.is_some() || has_definitions || has_mappings) {
        app.health_checks.iter_mut().for_each(add_port_index);
    }
    let declared_ports = app.port_definitions.clone().filter(|_| declares_ports);
    normalize(&mut app);
    let stored = present.filter(|present| present.id == app.id);
    if let Some(stored) = stored {
        keep_stored_form(&mut app, stored);
        keep_earlier_readings(&mut app, stored, body, declared_ports);
    }

    // This rule concerns only how the request is written. It does not apply where that repeats what is stored.
    if stored.is_none_or(|stored| network_of(stored) != network_of(&app)) {
        ValidationError::unless_valid(&misplaced)?;
    }
    Ok(app)
}

/// An instance with persistent volumes cannot run twice, and cannot move to another agent, so its app has other defaults.
fn add_resident_defaults(fields: &mut Value) {
    let mut volumes = fields["container"]["volumes"].as_array().into_iter().flatten();
    if !volumes.any(|volume| volume["persistent"].is_object()) {
        return;
    }
    let default = |field: &mut Value, value: Value| {
        if field.is_null() {
            *field = value;
        }
    };
    default(
        &mut fields["upgradeStrategy"]["minimumHealthCapacity"],
        json!(0.5),
    );
    default(&mut fields["upgradeStrategy"]["maximumOverCapacity"], json!(0.0));
    default(&mut fields["unreachableStrategy"], json!("disabled"));
}

fn network_of(app: &App) -> (&[Network], Option<ContainerKind>) {
    (&app.networks, app.container_kind())
}

fn read_id(id: Option<&str>, body: &Value) -> Result<String, ValidationError> {
    let id = match id {
        Some(id) if !id::is_well_formed(id) => {
            return Err(ValidationError::invalid_json("/id", "error.pattern"));
        }
        Some(id) => id::resolve("/", id),
        None => id::read_id("/", body)?,
    };
    if id == "/" {
        ValidationError::unless_valid(&[
            Violation::new("/id", "Path must contain at least one path element"),
            Violation::new("/", "must not be root"),
        ])?;
    }
    Ok(id)
}

/// Rejects lists that are no constraints. Serde would do so too, but without naming the field.
fn check_constraints(fields: &Value) -> Result<(), ValidationError> {
    let constraints = Option::<Vec<Constraint>>::deserialize(&fields["constraints"]);
    constraints
        .map(drop)
        .map_err(|error| ValidationError::invalid("/constraints", &error.to_string()))
}

fn merge(base: Option<&App>, fields: Value) -> Value {
    let mut whole = base.map_or_else(|| json!({}), App::to_json);
    if let (Some(whole), Value::Object(fields)) = (whole.as_object_mut(), fields) {
        // The version is not up to the client.
        whole.extend(fields.into_iter().filter(|(name, _)| name != "version"));
    }
    whole
}
