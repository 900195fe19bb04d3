//! `/v2/apps` (`AppsResource.scala`, `AppVersionsResource.scala`).

use std::collections::BTreeMap;

use axum::http::{StatusCode, header};
use axum::response::IntoResponse as _;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id;
use mesoscloud_marathon_api::selector::Selector;
use serde_json::json;

use super::app_route::{self, Resource, wildcard};
use super::app_update::{Mode, Outcome, Update, read_version};
use super::media_type::JSON;
use super::parameters::Parameters;
use super::request::{ApiRequest, ApiResult, deployed, listed, ok, wrong_method};
use super::tasks::{self, Kill};
use super::views::{AppView, Embed};
use crate::engine::State;
use crate::engine::apps::deployment::{Deployment, MAX_CHANGED_BYTES};
use crate::engine::apps::draft::Draft;
use crate::engine::apps::size::json_size;
use crate::engine::apps::tree::below;
use crate::error::ApiError;

/// How large the new definitions of one request can be as JSON. Its deployment has the old ones, too.
const MAX_UPDATED_BYTES: usize = MAX_CHANGED_BYTES / 2;
/// What every app in a list is shown with.
const SUMMARY: [&str; 2] = ["counts", "deployments"];
/// What a single app is shown with.
const DETAILS: [&str; 4] = ["counts", "deployments", "tasks", "lastTaskFailure"];

impl ApiRequest {
    /// Handles a request below `/v2/apps`.
    pub async fn answer_apps(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            ("GET", []) => list(&*self.leader.state.lock().await, &self.parameters),
            ("POST", []) => self.create_app().await,
            ("PUT" | "PATCH", []) => {
                let updates = Update::list(self.json()?, self.mode())?;
                let apps = self.updated_apps(updates).await?;
                Ok(deployed(
                    &self.put_apps(&mut *self.leader.state.lock().await, apps)?,
                ))
            }
            ("OPTIONS", []) => {
                let allowed = (header::ALLOW, "HEAD,POST,GET,OPTIONS,PUT,PATCH");
                Ok([allowed, (header::CONTENT_TYPE, JSON)].into_response())
            }
            (_, []) => Err(wrong_method()),
            (_, path) => self.answer_app(path).await,
        }
    }

    async fn answer_app(&self, path: &[&str]) -> ApiResult {
        let mut state = self.leader.state.lock().await;
        let exists = |id: &str| state.apps.contains_key(id) || state.set_aside_because(id).is_some();
        let (id, resource) = app_route::resolve(self.method(), path, exists);
        let exists = exists(&id);
        let parameters = &self.parameters;
        match (self.method(), resource) {
            ("GET", Resource::App) => show(&state, &id, parameters),
            ("PUT" | "PATCH", Resource::App) => {
                let is_new = !state.apps.contains_key(&id);
                drop(state);
                self.put_app(&id, is_new).await
            }
            ("DELETE", Resource::App) => {
                let removal = |draft: &mut Draft<'_>| {
                    let removed = (draft.remove_app(&id) || exists).then_some(());
                    removed.ok_or_else(|| ApiError::unknown_app(&id))
                };
                // Unlike all other changes, this one is forced by default.
                let force = parameters.flag("force") != Some(false);
                let deployment = state.change(id::parent(&id), force, removal)?;
                state.discard_set_aside(&id);
                Ok(deployed(&deployment))
            }
            ("POST", Resource::Restart) => {
                let restart = |draft: &mut Draft<'_>| {
                    let restarted = draft.restart_app(&id).then_some(());
                    restarted.ok_or_else(|| ApiError::unknown_app(&id))
                };
                Ok(deployed(&self.change(&mut state, id::parent(&id), restart)?))
            }
            ("GET", Resource::Tasks) => tasks::list_of(&state, &id),
            ("DELETE", Resource::Tasks) => {
                Kill::read(parameters)?.all_of(&mut state, &id, parameters.text("host"))
            }
            ("DELETE", Resource::Task(task)) => Kill::read(parameters)?.one_of(&mut state, &id, task),
            // The versions of a deleted app are removed a little later.
            ("GET", Resource::Versions | Resource::Version(_) | Resource::Task(_)) if !exists => {
                Err(ApiError::unknown_app(&id).with_details())
            }
            ("GET", Resource::Versions) => {
                drop(state);
                let versions = self.leader.versions.names(&id).await?;
                Ok(listed("versions", versions.iter()))
            }
            ("GET", Resource::Version(version)) => {
                drop(state);
                Ok(ok(&self.load_version(&id, &read_version(version)?).await?))
            }
            _ => Err(wrong_method()),
        }
    }

    async fn create_app(&self) -> ApiResult {
        let body = self.json()?;
        let (app, has_role) = (App::read(None, None, &body)?, !body["role"].is_null());
        let state = self.leader.state.lock().await;
        let (policy, is_role_enforced) = (state.policy().clone(), state.is_role_enforced(&app.id));
        drop((state, body));
        let mut app = policy.admit(app, None, has_role, is_role_enforced)?;
        let mut state = self.leader.state.lock().await;
        if state.apps.contains_key(&app.id) {
            let message = format!("An app with id [{}] already exists.", app.id);
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        let deployment = self.put_apps(&mut state, vec![app.clone()])?;
        // The response and the event show it without the ports that it was given.
        app.version.clone_from(&deployment.version);
        self.announce(&mut state, &app);
        let shown = ok(&AppView::new(&state, &app, Embed::of(SUMMARY)));
        Ok(self.created(&app.id, &deployment, shown))
    }

    async fn put_app(&self, id: &str, is_new: bool) -> ApiResult {
        let update = Update::single(id.to_owned(), self.json()?, self.mode());
        let apps = self.updated_apps(vec![update]).await?;
        let mut state = self.leader.state.lock().await;
        let deployment = self.put_apps(&mut state, apps)?;
        if let Some(app) = state.apps.get(id).cloned() {
            self.announce(&mut state, &app);
        }
        Ok(if is_new {
            self.created(id, &deployment, deployed(&deployment))
        } else {
            deployed(&deployment)
        })
    }

    fn mode(&self) -> Mode {
        Mode::of(self.method(), &self.parameters)
    }

    /// The definitions that the updates lead to. The state is not locked meanwhile: only requests change apps, and they take turns.
    async fn updated_apps(&self, updates: Vec<Update>) -> Result<Vec<App>, ApiError> {
        let state = self.leader.state.lock().await;
        let present: Vec<_> = updates
            .iter()
            .map(|update| {
                (
                    state.apps.get(&update.id).cloned(),
                    state.is_role_enforced(&update.id),
                )
            })
            .collect();
        let policy = state.policy().clone();
        drop(state);
        let (mut apps, mut bytes) = (Vec::new(), 0);
        for (update, (present, is_role_enforced)) in updates.into_iter().zip(present) {
            let app = match update.apply(present.as_deref(), &policy, is_role_enforced)? {
                Outcome::Definition(app) => *app,
                Outcome::Version(version) => self.load_version(&update.id, &version).await?,
            };
            // A short list can name many large apps, and each of them is copied.
            bytes += json_size(&app, MAX_UPDATED_BYTES);
            if bytes > MAX_UPDATED_BYTES {
                let error =
                    format!("the apps of one request can have at most {MAX_UPDATED_BYTES} bytes in total");
                return Err(ApiError::invalid("/", &error));
            }
            apps.push(app);
        }
        Ok(apps)
    }

    fn put_apps(&self, state: &mut State, apps: Vec<App>) -> Result<Deployment, ApiError> {
        let group = match apps.as_slice() {
            [app] => id::parent(&app.id).to_owned(),
            _ => "/".to_owned(),
        };
        let change = |draft: &mut Draft<'_>| Ok(apps.into_iter().try_for_each(|app| draft.put_app(app))?);
        self.change(state, &group, change)
    }

    /// Like every event of the state, this one is published only after the change is stored.
    fn announce(&self, state: &mut State, app: &App) {
        let event = json!({"clientIp": self.peer.ip(), "uri": self.path(), "appDefinition": app});
        state.publish("api_post_event", event);
    }

    async fn load_version(&self, id: &str, version: &str) -> Result<App, ApiError> {
        let app = self.leader.versions.read(id, version).await?;
        app.ok_or_else(|| ApiError::unknown_app(id))
    }
}

/// The apps that the parameters select.
pub fn list(state: &State, parameters: &Parameters) -> ApiResult {
    let [id, cmd] = ["id", "cmd"].map(|name| parameters.text(name).map(str::to_lowercase));
    let contains = |text: Option<&str>, wanted: Option<&str>| {
        wanted.is_none_or(|wanted| text.is_some_and(|text| text.to_lowercase().contains(wanted)))
    };
    let labels = parameters.text("label").map(Selector::read).transpose();
    let labels = labels.map_err(|error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error))?;
    let apps = state.apps.values().filter(|app| {
        contains(Some(&app.id), id.as_deref())
            && contains(app.cmd.as_deref(), cmd.as_deref())
            && labels.as_ref().is_none_or(|labels| labels.matches(&app.labels))
    });
    let embed = Embed::of(parameters.embedded().chain(SUMMARY));
    Ok(listed("apps", apps.map(|app| AppView::new(state, app, embed))))
}

/// One app, or all apps in a group.
pub fn show(state: &State, id: &str, parameters: &Parameters) -> ApiResult {
    if let Some(reason) = state.set_aside_because(id) {
        let message = format!(
            "A record of the app '{id}' cannot be read, because {reason}. Its tasks keep running until the app is replaced or deleted. \
             /v2/apps{id}/versions lists its stored definitions."
        );
        return Err(ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, message));
    }
    let embed = Embed::of(parameters.embedded().chain(DETAILS));
    let view = |app| AppView::new(state, app, embed);
    let Some(group) = wildcard(id) else {
        let app = state
            .apps
            .get(id)
            .ok_or_else(|| ApiError::unknown_app(id).with_details())?;
        return Ok(ok(&BTreeMap::from([("app", view(app))])));
    };
    if !state.groups.contains_key(group) {
        return Err(ApiError::unknown_group(group).with_details());
    }
    Ok(listed("*", below(&state.apps, group).map(|(_, app)| view(app))))
}
