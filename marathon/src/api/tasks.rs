//! `/v2/tasks` and the tasks of an app (`TasksResource.scala`, `AppTasksResource.scala`, `TaskKiller.scala`).

use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use axum::response::Response;
use mesoscloud_marathon_api::error::{ValidationError, excerpt};
use serde_json::Value;

use super::app_route::wildcard;
use super::parameters::Parameters;
use super::request::{ApiRequest, ApiResult, deployed, listed, ok, wrong_method};
use crate::engine::State;
use crate::engine::apps::draft::Draft;
use crate::engine::apps::tree::below;
use crate::engine::tasks::reservation::Reservation;
use crate::engine::tasks::task::{Task, TaskView};
use crate::error::ApiError;

impl ApiRequest {
    /// Handles a request below `/v2/tasks`.
    pub async fn answer_tasks(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            ("GET", []) => Ok(list(&*self.leader.state.lock().await, &self.parameters)),
            ("POST", ["delete"]) => {
                let kill = Kill::read(&self.parameters)?;
                let body = self.json()?;
                kill.by_ids(&mut *self.leader.state.lock().await, &body)
            }
            _ => Err(wrong_method()),
        }
    }
}

/// The tasks of all apps. Those of deleted apps are left out, although they may not have ended yet.
pub fn list(state: &State, parameters: &Parameters) -> Response {
    let has_status = |wanted: &str| {
        let mut given = parameters.all("status").chain(parameters.all("status[]"));
        given.any(|status| status.eq_ignore_ascii_case(wanted))
    };
    let (running, staging) = (has_status("running"), has_status("staging"));
    let is_wanted = move |task: &&Task| {
        running && task.is_running() || staging && task.is_staging() || !(running || staging)
    };
    let tasks = state.apps.values().flat_map(|app| {
        let ports = app.service_ports();
        let stopped = state
            .stopped_instances(&app.id)
            .filter(move |_| !(running || staging));
        let tasks = state.tasks.of(&app.id).filter(is_wanted).map(Task::view);
        tasks.chain(stopped.map(Reservation::view)).map(move |mut shown| {
            shown.service_ports.clone_from(&ports);
            shown
        })
    });
    listed("tasks", tasks)
}

/// The tasks of an app, or of all apps in a group.
pub fn list_of(state: &State, app: &str) -> ApiResult {
    let Some(group) = wildcard(app) else {
        return Ok(listed("tasks", tasks_of(state, app)?));
    };
    if !state.groups.contains_key(group) {
        return Err(ApiError::unknown_group(group).with_details());
    }
    let apps = below(&state.apps, group).map(|(id, _)| id);
    Ok(listed("tasks", apps.flat_map(|app| state.task_views(app))))
}

fn tasks_of<'a>(state: &'a State, app: &'a str) -> Result<impl Iterator<Item = TaskView<'a>>, ApiError> {
    let tasks = state.apps.contains_key(app).then(|| state.task_views(app));
    tasks.ok_or_else(|| ApiError::unknown_app(app))
}

/// What a request that kills tasks wants besides.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kill {
    /// Each task is replaced when it has ended.
    Replace,
    /// The tasks are forgotten, so new instances replace them at once. Their persistent volumes are destroyed.
    Wipe,
    /// Their apps get as many instances fewer.
    Scale { force: bool },
}

impl Kill {
    pub fn read(parameters: &Parameters) -> Result<Self, ApiError> {
        let force = parameters.is_set("force");
        match (parameters.is_set("scale"), parameters.is_set("wipe")) {
            (false, false) => Ok(Self::Replace),
            (false, true) => Ok(Self::Wipe),
            (true, false) => Ok(Self::Scale { force }),
            (true, true) => {
                let message = "You cannot use scale and wipe at the same time.";
                Err(ApiError::new(StatusCode::BAD_REQUEST, message))
            }
        }
    }

    /// Kills the tasks of an app that run on `host`. Without a host, and with `*`, it kills all.
    pub fn all_of(self, state: &mut State, app: &str, host: Option<&str>) -> ApiResult {
        let is_meant = |task: &TaskView<'_>| host.is_none_or(|host| host == "*" || host == task.host);
        let tasks: Vec<_> = tasks_of(state, app)?.filter(is_meant).collect();
        let (ids, shown) = (ids(&tasks), listed("tasks", tasks.into_iter()));
        self.apply(state, ids, shown)
    }

    /// Kills one task of an app.
    pub fn one_of(self, state: &mut State, app: &str, id: &str) -> ApiResult {
        let task = tasks_of(state, app)?.find(|task| task.id == id).ok_or_else(|| {
            ApiError::new(StatusCode::NOT_FOUND, format!("Task '{id}' does not exist")).with_details()
        })?;
        let shown = ok(&BTreeMap::from([("task", task)]));
        self.apply(state, vec![id.to_owned()], shown)
    }

    /// Kills the tasks whose ids the body lists. Those that do not exist are ignored.
    pub fn by_ids(self, state: &mut State, body: &Value) -> ApiResult {
        let tasks = read_ids(body)?.into_iter().filter_map(|id| {
            let stopped = || state.reservation_of(id).map(Reservation::view);
            state.tasks.get(id).map(Task::view).or_else(stopped)
        });
        let tasks: Vec<_> = tasks
            .filter(|task| state.apps.contains_key(task.app_id))
            .collect();
        let (ids, shown) = (ids(&tasks), listed("tasks", tasks.into_iter()));
        self.apply(state, ids, shown)
    }

    /// `shown` shows the tasks as they were before. It is the response unless there is a deployment.
    fn apply(self, state: &mut State, ids: Vec<String>, mut shown: Response) -> ApiResult {
        if let Self::Scale { force } = self {
            let mut counts = BTreeMap::<String, i32>::new();
            // The others are no instances any more, and scaling for them would cost a task that nobody has named.
            let apps = ids
                .iter()
                .filter_map(|id| match (state.reservation_of(id), state.tasks.get(id)) {
                    (Some(reservation), _) => reservation.is_active().then_some(&reservation.key.app),
                    (None, task) => task
                        .filter(|it| it.killed_at.is_none() && !it.is_inactive)
                        .map(|it| &it.app),
                });
            for app in apps {
                *counts.entry(app.clone()).or_default() += 1;
            }
            let scaling = |draft: &mut Draft<'_>| {
                for (app, count) in counts {
                    draft.scale_app(&app, |instances| instances - count);
                }
                Ok(())
            };
            shown = deployed(&state.change("/", force, scaling)?);
            for id in &ids {
                state.suspend_instance(id);
            }
        }
        for id in &ids {
            if self == Self::Wipe {
                state.wipe_task(id);
            } else {
                state.kill_task(id);
            }
        }
        Ok(shown)
    }
}

fn ids(tasks: &[TaskView<'_>]) -> Vec<String> {
    tasks.iter().map(|task| task.id.to_owned()).collect()
}

fn read_ids(body: &Value) -> Result<BTreeSet<&str>, ApiError> {
    let ids = match body.get("ids") {
        Some(Value::Array(ids)) => ids,
        Some(_) => return Err(ValidationError::invalid_json("/ids", "error.expected.jsarray").into()),
        None => return Err(ValidationError::invalid_json("", "'ids' is undefined on object").into()),
    };
    let ids = ids.iter().enumerate().map(|(index, id)| match id.as_str() {
        // Between its app's id and the rest, the id of a task has a dot.
        Some(id) if id.contains('.') => Ok(id),
        Some(id) => {
            let id = excerpt(id);
            let reason = format!("taskId {id} no valid identifier (of class java.lang.String)");
            let message = format!("Invalid task id '{id}'. [{reason}]");
            Err(ApiError::new(StatusCode::BAD_REQUEST, message))
        }
        None => {
            Err(ValidationError::invalid_json(&format!("/ids({index})"), "error.expected.jsstring").into())
        }
    });
    ids.collect()
}
