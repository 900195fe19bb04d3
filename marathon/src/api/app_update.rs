//! What the body of a PUT or a PATCH makes of an app (`AppsResource.scala`, `AppHelpers.scala`).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use axum::http::StatusCode;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::{ValidationError, excerpt};
use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_marathon_api::validate::Policy;
use mesoscloud_marathon_api::{id, schema};
use serde_json::Value;

use super::parameters::Parameters;
use crate::engine::apps::draft::MAX_PER_REQUEST;
use crate::error::ApiError;

/// How a request treats the app that is there, or its absence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Changes the fields that the body names. The app must exist.
    Patch,
    /// Changes the fields that the body names, or creates the app.
    Merge,
    /// The body is the whole definition.
    Replace,
}

impl Mode {
    pub fn of(method: &str, parameters: &Parameters) -> Self {
        match (method, parameters.flag("partialUpdate")) {
            ("PATCH", _) => Self::Patch,
            (_, Some(false)) => Self::Replace,
            _ => Self::Merge,
        }
    }
}

/// The change of one app.
#[derive(Debug)]
pub struct Update {
    pub id: String,
    body: Value,
    mode: Mode,
    is_listed: bool,
}

/// What an update leads to.
#[derive(Debug)]
pub enum Outcome {
    Definition(Box<App>),
    /// The app returns to this version.
    Version(String),
}

impl Update {
    /// The update in a request for the app with this id.
    pub fn single(id: String, body: Value, mode: Mode) -> Self {
        Self {
            id,
            body,
            mode,
            is_listed: false,
        }
    }

    /// The updates in a list. Several for one app become one, so each app is read only once.
    pub fn list(body: Value, mode: Mode) -> Result<Vec<Self>, ApiError> {
        let count = body.as_array().map_or(0, Vec::len);
        if count > MAX_PER_REQUEST {
            let error = format!("the list has {count} apps, but can have at most {MAX_PER_REQUEST}");
            return Err(ApiError::invalid("/", &error));
        }
        schema::APPS.check(&body)?;
        let Value::Array(bodies) = body else {
            return Err(ValidationError::invalid_json("/", "error.expected.jsarray").into());
        };
        let (mut updates, mut places) = (Vec::<Self>::new(), BTreeMap::new());
        for (index, body) in bodies.into_iter().enumerate() {
            let id = id::read_id("/", &body);
            let id = id.map_err(|error| error.within(&format!("({index})")))?;
            match places.entry(id.clone()) {
                Entry::Occupied(place) => {
                    let place: usize = *place.get();
                    updates[place].continue_with(body);
                }
                Entry::Vacant(place) => {
                    place.insert(updates.len());
                    updates.push(Self {
                        is_listed: true,
                        ..Self::single(id, body, mode)
                    });
                }
            }
        }
        Ok(updates)
    }

    fn continue_with(&mut self, later: Value) {
        match (&mut self.body, later) {
            (Value::Object(fields), Value::Object(later)) if self.mode != Mode::Replace => {
                fields.extend(later.into_iter().filter(|(_, value)| !value.is_null()));
            }
            (body, later) => *body = later,
        }
    }

    /// Applies the update to the app that is `present`. `is_role_enforced` is the setting of its top-level group.
    pub fn apply(
        &self,
        present: Option<&App>,
        policy: &Policy,
        is_role_enforced: bool,
    ) -> Result<Outcome, ApiError> {
        if present.is_some()
            && let Some(version) = self.body["version"].as_str()
        {
            let mut fields = self.body.as_object().into_iter().flatten();
            if fields.all(|(name, value)| name == "version" || name == "id" || value.is_null()) {
                return Ok(Outcome::Version(read_version(version)?));
            }
            // A whole definition is usually one that was read and edited, and its version means nothing.
            if self.mode != Mode::Replace {
                let error = "The 'version' field may only be combined with the 'id' field.";
                return Err(ApiError::invalid("/", error));
            }
        }
        let id = Some(self.id.as_str());
        let app = match (self.mode, present) {
            (Mode::Patch, None) => return Err(ApiError::unknown_app(&self.id)),
            (Mode::Replace, Some(present)) => App::replace(Some(present), id, &self.body)?,
            (_, Some(present)) => App::read(Some(present), id, &self.body)?,
            // Only in this case does the original give a new app no port by default.
            (Mode::Merge, None) if self.is_listed => App::read(Some(&App::without_ports()), id, &self.body)?,
            (_, None) => App::read(None, id, &self.body)?,
        };
        let has_role = !self.body["role"].is_null() || present.is_some() && self.mode != Mode::Replace;
        let app = policy.admit(app, present, has_role, is_role_enforced)?;
        Ok(Outcome::Definition(Box::new(app)))
    }
}

/// A version in the notation in which Marathon writes it.
pub fn read_version(text: &str) -> Result<String, ApiError> {
    let time: Timestamp = text.parse().map_err(|_| {
        let message = format!(
            "Invalid timestamp provided '{}'. Expecting ISO-8601 datetime string.",
            excerpt(text)
        );
        ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    })?;
    Ok(time.to_string())
}
