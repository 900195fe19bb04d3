//! Reads an app from the body of a request.

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::app::App;
use crate::constraint::Constraint;
use crate::definition::{self, ContainerKind};
use crate::error::{ValidationError, Violation};
use crate::normalize::{add_port_index, keep_stored_form, normalize};
use crate::{id, legacy, schema};

impl App {
    /// Reads a new app, or an update that replaces only the fields of `present` that it contains. `id` takes precedence over the one in
    /// the body. The result must still pass [`check_app`](crate::validate::check_app).
    pub fn read(present: Option<&Self>, id: Option<&str>, body: &Value) -> Result<Self, ValidationError> {
        read(present, present, id, body)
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
    let (missing, misplaced) = (missing_in_strategy(&fields), legacy::misplaced(&fields));
    // The original is inconsistent here, and clients see the difference.
    let shows_port_index = if base.is_some() {
        !fields["healthChecks"].is_null()
    } else {
        fields["portDefinitions"].get(0).is_some()
    };
    legacy::replace(&mut fields)?;

    let mut app: App = definition::read(merge(base, fields))?;
    app.id = id;
    if shows_port_index || (base.is_none() && app.container.is_some() && !app.is_on_host_network()) {
        app.health_checks.iter_mut().for_each(add_port_index);
    }
    normalize(&mut app);

    // These two rules concern only how the request is written. They do not apply where it repeats what is stored.
    let stored = present.filter(|present| present.id == app.id);
    if stored.is_none_or(|stored| stored.upgrade_strategy != app.upgrade_strategy) {
        ValidationError::unless_readable(&missing)?;
    }
    if stored.is_none_or(|stored| network_of(stored) != network_of(&app)) {
        ValidationError::unless_valid(&misplaced)?;
    }
    if let Some(stored) = stored {
        keep_stored_form(&mut app, stored);
    }
    Ok(app)
}

fn network_of(app: &App) -> (&[definition::Network], Option<ContainerKind>) {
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

fn missing_in_strategy(fields: &Value) -> Vec<Violation> {
    let strategy = &fields["upgradeStrategy"];
    let names = ["maximumOverCapacity", "minimumHealthCapacity"].into_iter();
    let missing = names.filter(|name| strategy.is_object() && strategy[name].is_null());
    missing
        .map(|name| Violation::missing("/upgradeStrategy", name, strategy))
        .collect()
}

fn merge(base: Option<&App>, fields: Value) -> Value {
    let mut whole = base.map_or_else(|| json!({}), App::to_json);
    if let (Some(whole), Value::Object(fields)) = (whole.as_object_mut(), fields) {
        // The version is not up to the client.
        whole.extend(fields.into_iter().filter(|(name, _)| name != "version"));
    }
    whole
}
