//! `/v2/apps`.

use axum::http::{StatusCode, header};
use axum::response::IntoResponse as _;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::schema;
use mesoscloud_marathon_api::selector::Selector;
use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_marathon_api::validate::check_app;
use serde_json::{Value, json};

use super::request::{ApiRequest, ApiResult, JSON, deployed, listed, ok, wrong_method};
use super::views::app_json;
use crate::engine::State;
use crate::engine::deployment::Deployment;
use crate::engine::tree::RootGroup;
use crate::error::ApiError;

/// What every app in a list is shown with.
const COUNTS: [&str; 2] = ["counts", "deployments"];
/// What a single app is shown with.
const DETAILS: [&str; 4] = ["counts", "deployments", "tasks", "lastTaskFailure"];

impl ApiRequest {
    /// Answers a request below `/v2/apps`.
    pub async fn answer_apps(&self, path: &[&str]) -> ApiResult {
        let id = |parts: &[&str]| id::resolve("/", &parts.join("/"));
        match (self.method(), path) {
            ("GET", []) => self.list_apps().await,
            ("POST", []) => self.create_app().await,
            ("PUT" | "PATCH", []) => {
                let Value::Array(updates) = self.json()? else {
                    return Err(ValidationError::invalid_json("/", "error.expected.jsarray").into());
                };
                let ids = updates.iter().enumerate().map(|(index, update)| {
                    let id = schema::APP.check(update).and_then(|()| id::read_id("/", update));
                    id.map_err(|refusal| refusal.within(&format!("({index})")))
                });
                let ids: Vec<String> = ids.collect::<Result<_, _>>()?;
                let mut state = self.leader.state.lock().await;
                let deployment = self.put_apps(&mut state, ids.into_iter().zip(updates)).await?;
                Ok(deployed(&deployment))
            }
            ("OPTIONS", []) => {
                let allowed = (header::ALLOW, "HEAD,POST,GET,OPTIONS,PUT,PATCH");
                Ok([allowed, (header::CONTENT_TYPE, JSON)].into_response())
            }
            (_, [app @ .., "tasks"]) => self.answer_app_tasks(&id(app), None).await,
            (_, [app @ .., "tasks", task]) => self.answer_app_tasks(&id(app), Some(task)).await,
            ("GET", [app @ .., "versions"]) => {
                let id = id(app);
                let versions = self.versions_of(&id).await?;
                if versions.is_empty() {
                    return Err(ApiError::unknown_app(&id).with_details());
                }
                let versions: Vec<&String> = versions.iter().map(|app| &app.version).collect();
                Ok(ok(&json!({"versions": versions})))
            }
            ("GET", [app @ .., "versions", version]) => {
                Ok(ok(&self.read_version(&id(app), version).await?.to_json()))
            }
            ("POST", [app @ .., "restart"]) => {
                let id = id(app);
                let restart = |root: &mut RootGroup| {
                    let app = root.apps.get_mut(&id).ok_or_else(|| ApiError::unknown_app(&id))?;
                    app.version_info.last_config_change_at.clear();
                    Ok(())
                };
                let mut state = self.leader.state.lock().await;
                let deployment = self.change(&mut state, id::parent(&id), restart)?;
                Ok(deployed(&deployment))
            }
            ("GET", [group @ .., "*"]) => {
                let (group, state) = (id(group), self.leader.state.lock().await);
                if !state.groups.contains_key(&group) {
                    return Err(ApiError::unknown_group(&group).with_details());
                }
                let apps = state.apps.values().filter(|app| id::is_below(&app.id, &group));
                Ok(listed("*", apps.map(|app| app_json(&state, app, &DETAILS))))
            }
            ("GET", app) => {
                let (id, state) = (id(app), self.leader.state.lock().await);
                let app = state.apps.get(&id);
                let app = app.ok_or_else(|| ApiError::unknown_app(&id).with_details())?;
                let details: Vec<&str> = self.parameters.app_details().chain(DETAILS).collect();
                Ok(ok(&json!({"app": app_json(&state, app, &details)})))
            }
            ("PUT" | "PATCH", app) => self.put_app(id(app)).await,
            ("DELETE", app) => {
                let id = id(app);
                let removal = |root: &mut RootGroup| {
                    let removed = root.apps.remove(&id);
                    removed.map(drop).ok_or_else(|| ApiError::unknown_app(&id))
                };
                // Unlike all others, this one does not mind other deployments.
                let force = self.parameters.flag("force") != Some(false);
                let mut state = self.leader.state.lock().await;
                Ok(deployed(&state.change(id::parent(&id), force, removal)?))
            }
            _ => Err(wrong_method()),
        }
    }

    async fn list_apps(&self) -> ApiResult {
        let contains = |text: &str, parameter: &str| {
            let wanted = self.parameters.text(parameter).unwrap_or_default();
            text.to_lowercase().contains(&wanted.to_lowercase())
        };
        let embed: Vec<&str> = self.parameters.app_details().chain(COUNTS).collect();
        let labels = self.parameters.text("label").map(Selector::read).transpose();
        let labels = labels.map_err(|error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error))?;
        let has_labels = |app: &App| labels.as_ref().is_none_or(|labels| labels.matches(&app.labels));
        let state = self.leader.state.lock().await;
        let apps = state.apps.values().filter(|app| {
            contains(&app.id, "id")
                && contains(app.cmd.as_deref().unwrap_or_default(), "cmd")
                && has_labels(app)
        });
        Ok(listed("apps", apps.map(|app| app_json(&state, app, &embed))))
    }

    async fn create_app(&self) -> ApiResult {
        let mut app = App::read(None, None, &self.json()?)?;
        check_app(&app)?;
        let creation = |root: &mut RootGroup| {
            if root.apps.contains_key(&app.id) {
                let message = format!("An app with id [{}] already exists.", app.id);
                return Err(ApiError::new(StatusCode::CONFLICT, message));
            }
            Ok(root.put_app(app.clone())?)
        };
        let mut state = self.leader.state.lock().await;
        let deployment = self.change(&mut state, id::parent(&app.id), creation)?;
        // The answer and the event show it without the ports that it was given.
        app.version.clone_from(&deployment.version);
        self.publish_post_event(&app);
        let shown = ok(&app_json(&state, &app, &COUNTS));
        Ok(self.created(&app.id, &deployment, shown))
    }

    async fn put_app(&self, id: String) -> ApiResult {
        let update = self.json()?;
        let mut state = self.leader.state.lock().await;
        let is_new = !state.apps.contains_key(&id);
        let deployment = self.put_apps(&mut state, [(id.clone(), update)]).await?;
        if let Some(app) = state.apps.get(&id) {
            self.publish_post_event(app);
        }
        Ok(if is_new {
            self.created(&id, &deployment, deployed(&deployment))
        } else {
            deployed(&deployment)
        })
    }

    /// Creates apps, changes them, or returns to earlier versions of them.
    async fn put_apps(
        &self,
        state: &mut State,
        updates: impl IntoIterator<Item = (String, Value)>,
    ) -> Result<Deployment, ApiError> {
        let mut apps = Vec::new();
        for (id, update) in updates {
            let present = state.apps.get(&id).map(|app| &**app);
            let app = match (update["version"].as_str(), present) {
                (Some(version), Some(present)) => {
                    let mut fields = update.as_object().into_iter().flat_map(|fields| fields.keys());
                    if fields.any(|field| field != "version" && field != "id") {
                        let error = "The 'version' field may only be combined with the 'id' field.";
                        return Err(ApiError::invalid("/", error));
                    }
                    App {
                        version_info: present.version_info.clone(),
                        ..self.read_version(&id, version).await?
                    }
                }
                (_, Some(present)) if self.parameters.flag("partialUpdate") == Some(false) => App {
                    version_info: present.version_info.clone(),
                    ..App::read(None, Some(&id), &update)?
                },
                (_, Some(present)) => App::read(Some(present), Some(&id), &update)?,
                // Unlike one that is created by POST, it has no port unless it names some.
                (_, None) => App::read(Some(&App::without_ports()), Some(&id), &update)?,
            };
            check_app(&app)?;
            apps.push(app);
        }
        let group = match apps.as_slice() {
            [app] => id::parent(&app.id).to_owned(),
            _ => "/".to_owned(),
        };
        let change = |root: &mut RootGroup| Ok(apps.into_iter().try_for_each(|app| root.put_app(app))?);
        self.change(state, &group, change)
    }

    fn publish_post_event(&self, app: &App) {
        let event = json!({"clientIp": self.peer.ip(), "uri": self.path(), "appDefinition": app.to_json()});
        self.leader.events.publish("api_post_event", event);
    }

    /// The last versions of an app, the newest first.
    async fn versions_of(&self, id: &str) -> Result<Vec<App>, ApiError> {
        // Otherwise `/a_b` would have those of `/a/b`.
        if !schema::is_id(id) {
            return Ok(Vec::new());
        }
        Ok(self.leader.versions.of(id).await?)
    }

    async fn read_version(&self, id: &str, version: &str) -> Result<App, ApiError> {
        if serde_json::from_value::<Timestamp>(json!(version)).is_err() {
            let message =
                format!("Invalid timestamp provided '{version}'. Expecting ISO-8601 datetime string.");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        let versions = self.versions_of(id).await?;
        let mut versions = versions.into_iter().filter(|app| app.version == version);
        versions.next().ok_or_else(|| ApiError::unknown_app(id))
    }
}
