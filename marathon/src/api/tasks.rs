//! `/v2/tasks`, the tasks of an app and the delays of `/v2/queue`.

use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use mesoscloud_marathon_api::id;
use serde_json::{Value, json};

use super::request::{ApiRequest, ApiResult, deployed, listed, ok, wrong_method};
use crate::engine::task::Task;
use crate::engine::tree::RootGroup;
use crate::error::ApiError;

impl ApiRequest {
    /// Answers `/v2/apps/APP/tasks` and `/v2/apps/APP/tasks/TASK`.
    pub async fn answer_app_tasks(&self, app: &str, task: Option<&str>) -> ApiResult {
        let state = self.leader.state.lock().await;
        if !state.apps.contains_key(app) {
            return Err(ApiError::unknown_app(app));
        }
        let mut tasks = state.tasks_of(app);
        tasks.retain(|other| task.is_none_or(|id| other.id == id));
        match (self.method(), task) {
            ("GET", None) => Ok(listed("tasks", tasks.into_iter().map(Task::to_json))),
            ("DELETE", Some(id)) if tasks.is_empty() => {
                let message = format!("Task '{id}' does not exist");
                Err(ApiError::new(StatusCode::NOT_FOUND, message).with_details())
            }
            ("DELETE", _) => {
                tasks.retain(|other| task.is_some() || self.parameters.selects_host(&other.host));
                let ids: Vec<String> = tasks.into_iter().map(|task| task.id.clone()).collect();
                drop(state);
                self.kill_tasks(&ids, task.is_some()).await
            }
            _ => Err(wrong_method()),
        }
    }

    /// Answers a request below `/v2/tasks`.
    pub async fn answer_tasks(&self, path: &[&str]) -> ApiResult {
        let state = self.leader.state.lock().await;
        match (self.method(), path) {
            ("GET", []) => {
                let wanted = self.parameters.text("status");
                let tasks = state.tasks.values().filter(|task| match wanted {
                    Some("running") => task.is_running(),
                    Some("staging") => task.is_staging(),
                    wanted => wanted.is_none(),
                });
                let tasks = tasks.map(|task| {
                    let mut shown = task.to_json();
                    if let Some(app) = state.apps.get(&task.app) {
                        shown["servicePorts"] = json!(app.service_ports());
                    }
                    shown
                });
                Ok(listed("tasks", tasks))
            }
            ("POST", ["delete"]) => {
                drop(state);
                let body = self.json()?;
                let ids = body["ids"].as_array().into_iter().flatten();
                let ids: Vec<String> = ids.filter_map(Value::as_str).map(str::to_owned).collect();
                // Between its app's id and the rest, the id of a task has a dot.
                if let Some(id) = ids.iter().find(|id| !id.contains('.')) {
                    let reason = format!("taskId {id} no valid identifier (of class java.lang.String)");
                    let message = format!("Invalid task id '{id}'. [{reason}]");
                    return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
                }
                self.kill_tasks(&ids, false).await
            }
            _ => Err(wrong_method()),
        }
    }

    /// Kills tasks. With `scale`, their apps get as many instances fewer; otherwise others take their place. The answer shows
    /// the tasks, or the one task if `is_single`.
    async fn kill_tasks(&self, ids: &[String], is_single: bool) -> ApiResult {
        let mut state = self.leader.state.lock().await;
        let tasks = ids.iter().filter_map(|id| state.tasks.get(id).cloned());
        let tasks: Vec<Task> = tasks.collect();
        let shown: Vec<Value> = tasks.iter().map(Task::to_json).collect();
        let answer = if self.parameters.is_set("scale") {
            let scaling = |root: &mut RootGroup| {
                for task in &tasks {
                    if let Some(app) = root.apps.get_mut(&task.app) {
                        app.instances = (app.instances - 1).max(0);
                    }
                }
                Ok(())
            };
            deployed(&self.change(&mut state, "/", scaling)?)
        } else if is_single {
            ok(&json!({"task": shown.first()}))
        } else {
            ok(&json!({"tasks": shown}))
        };
        for id in ids {
            state.kill_task(id);
        }
        Ok(answer)
    }

    /// Answers `DELETE /v2/queue/APP/delay`.
    pub async fn delete_delay(&self, app: &[&str]) -> ApiResult {
        let id = id::resolve("/", &app.join("/"));
        let mut state = self.leader.state.lock().await;
        if state
            .apps
            .get(&id)
            .is_none_or(|app| state.missing_tasks(&app.id) == 0)
        {
            let message = format!("Application {id} not found in tasks queue.");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message).with_details());
        }
        state.backoff.reset(&id);
        Ok(StatusCode::NO_CONTENT.into_response())
    }
}
