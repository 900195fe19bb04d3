//! Kills the tasks that the original could not handle after the way back. Mesos only lets a framework kill tasks, so `revert` subscribes as
//! the framework while no Marathon runs.
//!
//! Nothing is written before the tasks have ended. After an interruption, the next `revert` finds the same tasks in the records, and
//! MesosCloud's Marathon could still start and replace them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::body::Body;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http_body_util::BodyExt as _;
use hyper::Response;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use mesoscloud_marathon_api::takeover::{Obstacle, Report};
use tokio::time::{Instant, interval_at, timeout};

use super::plan::{Kills, Stop, count};
use super::survey::{CONNECT_TIMEOUT, leading_master};
use crate::engine::tasks::task::Task;
use crate::leader::driver::{STREAM_ID, framework_info};
use crate::leader::http::{HttpClient, http_client};
use crate::leader::masters::Masters;
use crate::mesos::{Call, Decoder, Event, Filters, FrameworkScope, Request, TaskState, TaskStatus};
use crate::settings::Settings;

/// How long the tasks may take to end, in addition to the longest of their grace periods.
const KILL_TIMEOUT: Duration = Duration::from_secs(60);
/// How often the master is asked again. It does not respond for the tasks of an agent that has yet to register.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(5);
const TASKS_PER_CALL: usize = 1000;

impl Kills {
    /// Returns when all tasks have ended.
    pub async fn run(&self, settings: &Settings, masters: &Masters) -> Result<(), Stop> {
        let mut progress = Progress::new(&self.tasks);
        let grace_period = self.tasks.iter().map(Task::grace_period).max();
        let limit = KILL_TIMEOUT.saturating_add(grace_period.unwrap_or_default());
        let obstacle = match timeout(limit, self.subscribe(settings, masters, &mut progress)).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(obstacle)) => obstacle,
            Err(_) => failed(format!(
                "{} did not end within {limit:?}",
                count(progress.alive.len(), "task")
            )),
        };
        let mut report = Report::blocked(vec![obstacle]);
        if progress.has_killed {
            "the original is still fenced, but tasks were killed; repeat the command, or start MesosCloud's Marathon, which replaces them"
                .clone_into(&mut report.message);
        }
        Err(report.into())
    }

    async fn subscribe(
        &self,
        settings: &Settings,
        masters: &Masters,
        progress: &mut Progress<'_>,
    ) -> Result<(), Obstacle> {
        let master = leading_master(settings, masters).await;
        let mut connection = Connection {
            settings,
            framework: &self.framework,
            master: master.ok_or_else(|| failed("no master leads"))?,
            http: http_client(CONNECT_TIMEOUT, 1),
            stream: None,
        };
        let info = framework_info(
            settings,
            Some((&self.framework).into()),
            FrameworkScope::of(vec![settings.mesos_role.clone()], false),
        );
        let response = connection.call(&Call::subscribe(info)).await?;
        connection.stream = response.headers().get(STREAM_ID).cloned();
        let (mut body, mut decoder) = (response.into_body(), Decoder::default());
        let mut reconciliation = interval_at(Instant::now() + RECONCILE_INTERVAL, RECONCILE_INTERVAL);
        while !progress.alive.is_empty() {
            let mut calls = Vec::new();
            tokio::select! {
                _ = reconciliation.tick() => calls = progress.reconcile(),
                frame = body.frame() => {
                    let frame = frame.ok_or_else(|| failed("the master has closed the connection"))?;
                    let bytes = frame.map_err(failed)?.into_data().unwrap_or_default();
                    for event in decoder.decode(&bytes).map_err(failed)? {
                        calls.extend(progress.handle(event)?);
                    }
                }
            }
            for call in calls {
                connection.call(&call).await?;
            }
        }
        Ok(())
    }
}

fn failed(error: impl std::fmt::Display) -> Obstacle {
    Obstacle::transient(format!(
        "cannot kill the tasks that the original could not handle: {error}; try again"
    ))
}

fn rejected(error: impl std::fmt::Display) -> Obstacle {
    Obstacle::lasting(format!(
        "cannot kill the tasks that the original could not handle: the Mesos master responds with {error}; pass the settings of \
         MesosCloud's Marathon to this command"
    ))
}

/// Decides the calls. No task is killed before Mesos has reported that all can be.
struct Progress<'a> {
    alive: BTreeMap<&'a str, &'a Task>,
    unreported: BTreeSet<&'a str>,
    has_killed: bool,
}

impl<'a> Progress<'a> {
    fn new(tasks: &'a [Task]) -> Self {
        let alive: BTreeMap<_, _> = tasks.iter().map(|task| (task.id.as_str(), task)).collect();
        Self {
            unreported: alive.keys().copied().collect(),
            alive,
            has_killed: false,
        }
    }

    fn reconcile(&self) -> Vec<Call> {
        let tasks: Vec<&Task> = self.alive.values().copied().collect();
        let call = |tasks: &[&Task]| Call::reconcile(tasks.iter().map(|task| task.reference()).collect());
        tasks.chunks(TASKS_PER_CALL).map(call).collect()
    }

    fn handle(&mut self, event: Event) -> Result<Vec<Call>, Obstacle> {
        match event {
            Event::Subscribed { .. } => Ok(self.reconcile()),
            Event::Offers { offers } => {
                let ids = offers.offers.into_iter().map(|offer| offer.id).collect();
                Ok(vec![Call::decline(ids, Filters { refuse_seconds: 5 })])
            }
            Event::Update { update } => self.update(update.status),
            Event::Error { error } => Err(rejected(format!("{:?}", error.message))),
            Event::Other => Ok(Vec::new()),
        }
    }

    fn update(&mut self, status: TaskStatus) -> Result<Vec<Call>, Obstacle> {
        // The status of any other task stays unacknowledged, so that the original gets it.
        let Some(task) = self.alive.get(status.task_id.value.as_str()).copied() else {
            return Ok(Vec::new());
        };
        if status.state == TaskState::Unreachable
            || status.state == TaskState::Lost && status.unreachable_time.is_some()
        {
            return Err(Kills::unreachable(task));
        }
        self.unreported.remove(task.id.as_str());
        // The agent repeats such a status until it is acknowledged, which the original would never do.
        let is_pending = status.uuid.is_none()
            && matches!(
                status.state,
                TaskState::Killed | TaskState::Failed | TaskState::Finished
            );
        if status.state.is_terminal() && !is_pending {
            self.alive.remove(task.id.as_str());
        }
        let mut calls = Vec::from_iter(status.uuid.map(|uuid| Call::acknowledge(task.reference(), uuid)));
        if self.unreported.is_empty() && !std::mem::replace(&mut self.has_killed, true) {
            calls.extend(self.alive.values().map(|task| Call::Kill {
                kill: task.reference(),
            }));
        }
        Ok(calls)
    }
}

struct Connection<'a> {
    settings: &'a Settings,
    framework: &'a String,
    master: String,
    http: HttpClient,
    stream: Option<HeaderValue>,
}

impl Connection<'_> {
    async fn call(&self, call: &Call) -> Result<Response<Incoming>, Obstacle> {
        let mut request = hyper::Request::post(format!("http://{}/api/v1/scheduler", self.master))
            .header(CONTENT_TYPE, "application/json");
        if let Some(stream) = &self.stream {
            request = request.header(STREAM_ID, stream);
        }
        let secret = self.settings.mesos_secret().map_err(Obstacle::lasting)?;
        if let (Some(principal), Some(secret)) = (&self.settings.mesos_principal, secret) {
            let credentials = STANDARD.encode(format!("{principal}:{secret}"));
            request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
        }
        let framework_id = Some(self.framework.into());
        let body = serde_json::to_vec(&Request { framework_id, call }).map_err(failed)?;
        let request = request.body(Body::from(body)).map_err(failed)?;
        let response = self.http.request(request).await.map_err(failed)?;
        match response.status() {
            status if status.is_success() => Ok(response),
            status if status.is_client_error() && self.stream.is_none() => Err(rejected(status)),
            status => Err(failed(format!("the master responds with {status}"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tasks_are_killed_once_all_are_known_to_be_reachable_and_only_their_statuses_are_acknowledged() {
        let tasks = ["a", "b"].map(|id| Task {
            id: id.to_owned(),
            ..Task::default()
        });
        // A status is a task and its state. `!` needs an acknowledgement, and `?` is from an unreachable agent.
        for (statuses, expected, alive) in [
            ("a:RUNNING other:KILLED!", "", 2),
            ("a:RUNNING b:LOST?", "blocked", 2),
            ("a:RUNNING b:LOST", "KILL", 1),
            ("a:RUNNING b:STAGING a:RUNNING", "KILL KILL", 2),
            ("a:RUNNING b:LOST a:KILLED", "KILL", 1),
            ("a:RUNNING! b:LOST a:KILLED!", "ACKNOWLEDGE KILL ACKNOWLEDGE", 0),
        ] {
            let (mut progress, mut calls) = (Progress::new(&tasks), Vec::new());
            for (id, state) in statuses.split(' ').filter_map(|status| status.split_once(':')) {
                let status = json!({
                    "task_id": {"value": id}, "state": format!("TASK_{}", state.trim_end_matches(['!', '?'])),
                    "uuid": state.ends_with('!').then_some("u"), "unreachable_time": state.ends_with('?').then(|| json!({"nanoseconds": 1})),
                });
                match progress.update(serde_json::from_value(status).unwrap()) {
                    Ok(made) => calls.extend(
                        made.iter()
                            .map(|call| json!(call)["type"].as_str().unwrap().to_owned()),
                    ),
                    Err(_) => calls.push("blocked".to_owned()),
                }
            }
            assert_eq!(
                (calls.join(" ").as_str(), progress.alive.len()),
                (expected, alive),
                "{statuses}"
            );
        }
    }
}
