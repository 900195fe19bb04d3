//! `/v2/groups` (`GroupsResource.scala`).

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::schema;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde::ser::{Serialize, SerializeMap as _, Serializer};
use serde_json::Value;

use super::request::{ApiRequest, ApiResult, deployed, ok, wrong_method};
use super::views::{AppView, Embed};
use crate::engine::State;
use crate::engine::draft::Draft;
use crate::engine::group_update::check_alone;
use crate::engine::tree::{Group, ROOT, below, children, is_within};
use crate::error::ApiError;

impl ApiRequest {
    /// Handles a request below `/v2/groups`.
    pub async fn answer_groups(&self, path: &[&str]) -> ApiResult {
        let id = id::resolve(ROOT, &path.join("/"));
        match self.method() {
            "GET" => self.read_group(&id).await,
            "POST" | "PUT" => self.put_group(&id).await,
            "PATCH" if id != ROOT => self.patch_group(&id).await,
            "DELETE" => {
                let removal = |draft: &mut Draft<'_>| {
                    let removed = draft.remove_group(&id).then_some(());
                    removed.ok_or_else(|| ApiError::unknown_group(&id))
                };
                let mut state = self.leader.state.lock().await;
                Ok(deployed(&self.change(&mut state, id::parent(&id), removal)?))
            }
            _ => Err(wrong_method()),
        }
    }

    /// Shows a group, its apps, the list of its versions, or one of them.
    async fn read_group(&self, path: &str) -> ApiResult {
        let state = self.leader.state.lock().await;
        let embed = Embed::of(self.parameters.embedded());
        // Groups can be named `apps` and `versions` too, and then these are meant.
        if state.groups.contains_key(path) {
            return Ok(ok(&self.view(&state, path, embed)));
        }
        let (parent, name) = split(path);
        match (split(parent), name) {
            (_, "apps") => {
                let apps = below(&state.apps, parent).map(|(_, app)| AppView::new(&state, app, embed));
                Ok(ok(&apps.collect::<Vec<_>>()))
            }
            (_, "versions") if state.groups.contains_key(parent) => Ok(ok(&state.history.versions(parent))),
            (_, "versions") => Err(ApiError::unknown_group(parent).with_details()),
            ((id, "versions"), version) => {
                let earlier = state.group_in_version(id, &read_version(version)?)?;
                Ok(ok(&GroupView {
                    groups: &earlier.groups,
                    apps: &earlier.apps,
                    // Tasks and deployments are those of the present.
                    ..self.view(&state, id, Embed::default())
                }))
            }
            _ => Err(ApiError::unknown_group(path).with_details()),
        }
    }

    /// A group is shown with everything in it, unless the request names what to embed.
    fn view<'a>(&self, state: &'a State, id: &'a str, embed: Embed) -> GroupView<'a> {
        let has = |name: &str| {
            let mut names = self.parameters.embedded().peekable();
            names.peek().is_none() || names.any(|embedded| embedded == name)
        };
        GroupView {
            state,
            groups: &state.groups,
            apps: &state.apps,
            id,
            has_groups: has("group.groups"),
            has_apps: has("group.apps"),
            embed,
        }
    }

    /// Creates a group, changes it, scales it, or returns it to an earlier version.
    async fn put_group(&self, path: &str) -> ApiResult {
        let update = self.json()?;
        schema::GROUP.check(&update)?;
        let id = id::resolve(path, update["id"].as_str().unwrap_or_default());
        let is_new = self.method() == "POST";
        let mut state = self.leader.state.lock().await;
        if is_new {
            check_vacant(&state, &id)?;
        } else {
            check_address(path, &id, &update, state.groups.contains_key(&id))?;
        }
        let earlier = match update["version"].as_str() {
            Some(version) => {
                check_alone(&update, "version")?;
                let earlier = state.group_in_version(&id, &read_version(version)?);
                Some(earlier.map_err(|error| ApiError {
                    status: StatusCode::UNPROCESSABLE_ENTITY,
                    ..error
                })?)
            }
            None => None,
        };
        let change = |draft: &mut Draft<'_>| {
            match earlier {
                Some(earlier) => draft.restore_group(&id, earlier),
                None => draft.update_group(&id, &update)?,
            }
            Ok(())
        };
        if self.parameters.is_set("dryRun") {
            return Ok(ok(&BTreeMap::from([("steps", state.plan(change)?.steps)])));
        }
        let deployment = self.change(&mut state, &id, change)?;
        Ok(if is_new {
            self.created(&id, &deployment, deployed(&deployment))
        } else {
            deployed(&deployment)
        })
    }

    /// PATCH only ever sets `enforceRole` of a top-level group. Here that is always false, so nothing changes.
    async fn patch_group(&self, id: &str) -> ApiResult {
        schema::GROUP.check(&self.json()?)?;
        if id::parent(id) != ROOT {
            return Err(ApiError::invalid("/", &format!("{id} is not a top-level group")));
        }
        if !self.leader.state.lock().await.groups.contains_key(id) {
            return Err(ApiError::unknown_group(id).with_details());
        }
        Ok(StatusCode::OK.into_response())
    }
}

/// The parent and the last name of a path.
fn split(path: &str) -> (&str, &str) {
    (id::parent(path), path.rsplit('/').next().unwrap_or_default())
}

/// A version in the notation in which Marathon writes it.
fn read_version(text: &str) -> Result<String, ApiError> {
    let time: Timestamp = text.parse().map_err(|_| {
        let message = format!("Invalid timestamp provided '{text}'. Expecting ISO-8601 datetime string.");
        ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    })?;
    Ok(time.to_string())
}

fn check_vacant(state: &State, id: &str) -> Result<(), ApiError> {
    let message = if state.groups.contains_key(id) {
        format!("Group {id} is already created. Use PUT to change this group.")
    } else if state.apps.contains_key(id) {
        format!("An app with the path {id} already exists.")
    } else {
        return Ok(());
    };
    Err(ApiError::new(StatusCode::CONFLICT, message))
}

/// Rejects a PUT to `path` whose body has an `id` that is most likely left over from a copy. As in the original, it can create a group
/// elsewhere, but here it cannot overwrite one.
fn check_address(path: &str, id: &str, update: &Value, exists: bool) -> Result<(), ApiError> {
    let is_relative = update["id"].as_str().is_some_and(|given| !given.starts_with('/'));
    let has_apps = update["apps"].as_array().is_some_and(|apps| !apps.is_empty());
    let error = if exists && !is_within(id, path) {
        format!("names the group '{id}', but the request is for '{path}'")
    } else if is_relative && has_apps && path != ROOT && id != path {
        format!("is relative to '{path}', so it names the group '{id}'. Leave it out, or make it absolute")
    } else {
        return Ok(());
    };
    Err(ApiError::invalid("/id", &error))
}

/// A group as the API shows it, now or in an earlier version.
#[derive(Clone, Copy)]
struct GroupView<'a> {
    state: &'a State,
    groups: &'a BTreeMap<String, Group>,
    apps: &'a BTreeMap<String, Shared<App>>,
    id: &'a str,
    has_groups: bool,
    has_apps: bool,
    embed: Embed,
}

impl Serialize for GroupView<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let apps = self
            .has_apps
            .then(|| children(self.apps, self.id))
            .into_iter()
            .flatten();
        let apps = apps.map(|(_, app)| AppView::new(self.state, app, self.embed));
        let groups = self.has_groups.then(|| children(self.groups, self.id));
        let groups = groups.into_iter().flatten().map(|(id, _)| Self { id, ..*self });
        let mut fields = serializer.serialize_map(None)?;
        fields.serialize_entry("id", self.id)?;
        fields.serialize_entry("apps", &apps.collect::<Vec<_>>())?;
        fields.serialize_entry("groups", &groups.collect::<Vec<_>>())?;
        fields.serialize_entry("pods", &[(); 0])?;
        if let Some(group) = self.groups.get(self.id) {
            fields.serialize_entry("dependencies", &group.dependencies)?;
            fields.serialize_entry("version", &group.version)?;
        }
        if self.id != ROOT && id::parent(self.id) == ROOT {
            fields.serialize_entry("enforceRole", &false)?;
        }
        fields.end()
    }
}
