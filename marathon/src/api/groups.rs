//! `/v2/groups`.

use axum::http::StatusCode;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::without_nulls;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::schema;
use serde_json::json;

use super::request::{ApiRequest, ApiResult, deployed, ok, wrong_method};
use super::views::{AppView, Embed};
use crate::engine::tree::RootGroup;
use crate::error::ApiError;

impl ApiRequest {
    /// Answers a request below `/v2/groups`.
    pub async fn answer_groups(&self, path: &[&str]) -> ApiResult {
        let id = id::resolve("/", &path.join("/"));
        match (self.method(), path) {
            ("GET", [group @ .., "versions"]) => {
                let (id, state) = (id::resolve("/", &group.join("/")), self.leader.state.lock().await);
                Ok(ok(&json!(state.group_versions(&id))))
            }
            ("GET", _) => self.show_group(&id).await,
            ("POST" | "PUT" | "PATCH", _) => self.put_group(&id).await,
            ("DELETE", _) => {
                let removal = |root: &mut RootGroup| {
                    if !root.groups.contains_key(&id) {
                        return Err(ApiError::unknown_group(&id));
                    }
                    root.remove_group(&id);
                    Ok(())
                };
                let mut state = self.leader.state.lock().await;
                let deployment = self.change(&mut state, id::parent(&id), removal)?;
                Ok(deployed(&deployment))
            }
            _ => Err(wrong_method()),
        }
    }

    /// Shows everything in a group, or what the request names: `group.groups`, `group.apps`, and details of apps such as
    /// `group.apps.tasks`.
    async fn show_group(&self, id: &str) -> ApiResult {
        let wanted: Vec<&str> = self
            .parameters
            .embedded()
            .filter_map(|name| name.strip_prefix("group."))
            .collect();
        let details: Vec<&str> = wanted
            .iter()
            .filter_map(|name| name.strip_prefix("apps."))
            .collect();
        let has = |name: &str| wanted.is_empty() || wanted.contains(&name);
        let state = self.leader.state.lock().await;
        let show = |app: &App| {
            let has_apps = has("apps") || !details.is_empty();
            has_apps.then(|| json!(AppView::new(&state, app, Embed::of(details.iter().copied()))))
        };
        let shown = state.root().to_json(id, has("groups"), &show);
        Ok(ok(
            &shown.ok_or_else(|| ApiError::unknown_group(id).with_details())?
        ))
    }

    async fn put_group(&self, id: &str) -> ApiResult {
        let update = without_nulls(self.json()?);
        schema::GROUP.check(&update)?;
        let id = id::resolve(id, update["id"].as_str().unwrap_or_default());
        if !update["version"].is_null() {
            let error = "a group cannot return to an earlier version; its apps can";
            return Err(ApiError::invalid("/version", error));
        }
        let is_new = self.method() == "POST";
        let change = |root: &mut RootGroup| {
            if is_new && root.groups.contains_key(&id) {
                let message = format!("Group {id} is already created. Use PUT to change this group.");
                return Err(ApiError::new(StatusCode::CONFLICT, message));
            }
            Ok(root.update_group(&id, &update)?)
        };
        let mut state = self.leader.state.lock().await;
        if self.parameters.is_set("dryRun") {
            let steps = state.plan(change)?.steps;
            return Ok(ok(&json!({"steps": steps})));
        }
        let deployment = self.change(&mut state, &id, change)?;
        Ok(if is_new {
            self.created(&id, &deployment, deployed(&deployment))
        } else {
            deployed(&deployment)
        })
    }
}
