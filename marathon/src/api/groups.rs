//! `/v2/groups` (`GroupsResource.scala`).

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use mesoscloud_marathon_api::{id, schema};
use serde_json::Value;

use super::app_update::read_version;
use super::group_view::GroupView;
use super::parameters::Parameters;
use super::request::{ApiRequest, ApiResult, deployed, ok, wrong_method};
use super::views::{AppView, Embed};
use crate::engine::State;
use crate::engine::apps::draft::Draft;
use crate::engine::apps::group_update::check_alone;
use crate::engine::apps::tree::{ROOT, Tree, below, is_within};
use crate::error::ApiError;

impl ApiRequest {
    /// Handles a request below `/v2/groups`.
    pub async fn answer_groups(&self, path: &[&str]) -> ApiResult {
        let path = id::resolve(ROOT, &path.join("/"));
        match self.method() {
            "GET" => read(&*self.leader.state.lock().await, &path, &self.parameters),
            "POST" | "PUT" => self.put_group(&path).await,
            "PATCH" if path != ROOT => {
                let update = self.json()?;
                schema::GROUP.check(&update)?;
                patch(&mut *self.leader.state.lock().await, &path, &update)
            }
            "DELETE" => {
                let removal = |draft: &mut Draft<'_>| {
                    let removed = draft.remove_group(&path).then_some(());
                    removed.ok_or_else(|| ApiError::unknown_group(&path))
                };
                let mut state = self.leader.state.lock().await;
                Ok(deployed(&self.change(&mut state, id::parent(&path), removal)?))
            }
            _ => Err(wrong_method()),
        }
    }

    /// Creates a group, changes it, scales it, or returns it to an earlier version.
    async fn put_group(&self, path: &str) -> ApiResult {
        let update = self.json()?;
        schema::GROUP.check(&update)?;
        let is_new = self.method() == "POST";
        let mut state = self.leader.state.lock().await;
        let id = addressed_group(&state, path, &update, is_new)?;
        let earlier = earlier_version(&state, &id, &update)?;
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
}

/// Shows a group, its apps, the list of its versions, or one of them.
fn read(state: &State, path: &str, parameters: &Parameters) -> ApiResult {
    // A group that is itself named `apps` or `versions` comes first, because it has no other address.
    if state.groups.contains_key(path) {
        return Ok(ok(&GroupView::new(state, path, parameters)));
    }
    let (parent, name) = split(path);
    match (split(parent), name) {
        (_, "apps") => {
            let embed = Embed::of(parameters.embedded());
            let apps = below(&state.apps, parent).map(|(_, app)| AppView::new(state, app, embed));
            Ok(ok(&apps.collect::<Vec<_>>()))
        }
        (_, "versions") if state.groups.contains_key(parent) => Ok(ok(&state.history.versions(parent))),
        (_, "versions") => Err(ApiError::unknown_group(parent).with_details()),
        ((id, "versions"), version) => {
            let earlier = state.group_in_version(id, &read_version(version)?)?;
            Ok(ok(&GroupView::new(state, id, parameters).in_version(&earlier)))
        }
        _ => Err(ApiError::unknown_group(path).with_details()),
    }
}

/// The parent and the last name of a path.
fn split(path: &str) -> (&str, &str) {
    (id::parent(path), path.rsplit('/').next().unwrap_or_default())
}

/// PATCH only ever sets `enforceRole` of a top-level group.
fn patch(state: &mut State, id: &str, update: &Value) -> ApiResult {
    if id::parent(id) != ROOT {
        return Err(ApiError::invalid("/", &format!("{id} is not a top-level group")));
    }
    let group = state
        .groups
        .get(id)
        .ok_or_else(|| ApiError::unknown_group(id).with_details())?;
    if let Some(is_enforced) = update["enforceRole"]
        .as_bool()
        .filter(|it| *it != group.enforce_role)
    {
        state.change(id, false, |draft| {
            draft.enforce_role(id, is_enforced);
            Ok(())
        })?;
    }
    Ok(StatusCode::OK.into_response())
}

/// The group that a POST (`is_new`) or a PUT to `path` is about. An `id` in the body is relative to the path.
fn addressed_group(state: &State, path: &str, update: &Value, is_new: bool) -> Result<String, ApiError> {
    let given = update["id"].as_str().unwrap_or_default();
    let id = id::resolve(path, given);
    let exists = state.groups.contains_key(&id);
    if is_new {
        let message = if exists {
            format!("Group {id} is already created. Use PUT to change this group.")
        } else if state.apps.contains_key(&id) {
            format!("An app with the path {id} already exists.")
        } else {
            return Ok(id);
        };
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    // The id in a PUT is often left over from a copy. As in the original, it can create a group elsewhere, but here it overwrites none.
    let is_relative = !given.starts_with('/') && id != path && path != ROOT;
    let has_apps = update["apps"].as_array().is_some_and(|apps| !apps.is_empty());
    let error = if exists && !is_within(&id, path) {
        format!("names the group '{id}', but the request is for '{path}'")
    } else if is_relative && (has_apps || path.ends_with(&id::resolve(ROOT, given))) {
        format!("is relative to '{path}', so it names the group '{id}'. Leave it out, or make it absolute")
    } else {
        return Ok(id);
    };
    Err(ApiError::invalid("/id", &error))
}

/// What a group returns to, if the update names a `version`.
fn earlier_version(state: &State, id: &str, update: &Value) -> Result<Option<Tree>, ApiError> {
    let Some(version) = update["version"].as_str() else {
        return Ok(None);
    };
    check_alone(update, "version")?;
    let earlier = state.group_in_version(id, &read_version(version)?);
    earlier.map(Some).map_err(|error| ApiError {
        status: StatusCode::UNPROCESSABLE_ENTITY,
        ..error
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::tests::{body, state, text};
    use super::*;

    #[test]
    fn a_path_names_a_group_its_apps_or_its_versions() {
        let mut state = state();
        let first = state.version().to_owned();
        let update = json!({"apps": [], "groups": [{"id": "apps", "apps": [{"id": "c", "cmd": "x"}]}]});
        let second = state.force_put("/g", &update).unwrap().version;
        let earlier = format!("/g/versions/{first}");
        for (path, query, pointer, expected) in [
            ("/", "", "/groups/0/groups/0/apps/0/id", json!("/g/apps/c")),
            ("/", "embed=group.groups", "/apps", json!([])),
            ("/", "embed=group.apps", "/groups", json!([])),
            ("/", "embed=group.apps.counts", "/apps", json!([])),
            (
                "/",
                "embed=group.apps&embed=group.apps.counts",
                "/apps/0/tasksRunning",
                json!(1),
            ),
            ("/apps", "", "/1/id", json!("/g/apps/c")),
            ("/g/apps", "", "/id", json!("/g/apps")),
            ("/g/apps/apps", "", "/0/id", json!("/g/apps/c")),
            ("/g/versions", "", "", json!([second, first])),
            ("/versions", "", "/0", json!(second)),
            (&earlier, "", "/apps/0/id", json!("/g/a")),
            (&earlier, "", "/groups", json!([])),
            (&earlier.replace('Z', "+00:00"), "", "/version", json!(first)),
            (
                &format!("/versions/{first}"),
                "",
                "/groups/0/version",
                json!(first),
            ),
        ] {
            let found = body(read(&state, path, &query.into()));
            assert_eq!(found.pointer(pointer), Some(&expected), "{path}?{query}");
        }
        for (path, status) in [
            ("/b", 404),
            ("/nothing/versions", 404),
            ("/g/versions/2020-01-01T00:00:00.000Z", 404),
            (&format!("/g/apps/versions/{first}"), 404),
            ("/g/versions/yesterday", 422),
        ] {
            assert_eq!(text(read(&state, path, &"".into())).0, status, "{path}");
        }
    }

    #[test]
    fn the_id_in_a_body_cannot_overwrite_another_group() {
        let state = state();
        let apps = json!([{"id": "a"}]);
        for (is_new, path, update, expected) in [
            (false, "/g", json!({"apps": apps}), Ok("/g")),
            (false, "/g", json!({"id": "/g", "apps": apps}), Ok("/g")),
            (false, "/", json!({"id": "g", "apps": apps}), Ok("/g")),
            (false, "/g", json!({"id": "/new", "apps": apps}), Ok("/new")),
            (false, "/g", json!({"id": "inner"}), Ok("/g/inner")),
            (false, "/g", json!({"id": "inner", "apps": apps}), Err(422)),
            (false, "/g", json!({"id": "g", "scaleBy": 2}), Err(422)),
            (false, "/test", json!({"id": "/g"}), Err(422)),
            (false, "/test", json!({"id": ".."}), Err(422)),
            (true, "/g", json!({"id": "inner", "apps": apps}), Ok("/g/inner")),
            (true, "/test", json!({"id": "/g"}), Err(409)),
            (true, "/g", json!({"id": "a"}), Err(409)),
        ] {
            let found = addressed_group(&state, path, &update, is_new);
            let found = found.as_deref().map_err(|error| error.status.as_u16());
            assert_eq!(found, expected, "{path} {update}");
        }
    }

    #[test]
    fn a_rollback_needs_a_known_version_and_nothing_else() {
        let state = state();
        for (update, expected) in [
            (json!({"version": state.version(), "id": "/g"}), Ok(1)),
            (json!({"version": state.version(), "apps": []}), Err(422)),
            (json!({"version": "2020-01-01T00:00:00.000Z"}), Err(422)),
        ] {
            let found = earlier_version(&state, "/g", &update);
            let found = found.map(|earlier| earlier.unwrap().apps.len());
            assert_eq!(found.map_err(|error| error.status.as_u16()), expected, "{update}");
        }
    }

    #[test]
    fn only_a_top_level_group_can_be_patched() {
        for (id, status) in [("/g", 200), ("/nothing", 404), ("/g/inner", 422)] {
            let mut state = state();
            assert_eq!(
                text(patch(&mut state, id, &json!({"enforceRole": true}))).0,
                status,
                "{id}"
            );
            assert_eq!(state.is_role_enforced("/g/a"), status == 200, "{id}");
        }
    }
}
