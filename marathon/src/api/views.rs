//! How the API shows apps. Views borrow from the state and are serialized directly, because there can be thousands in one response.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Serialize, Serializer};

use crate::engine::State;
use crate::engine::tasks::kill::TaskKill;
use crate::engine::tasks::readiness::ReadinessResult;
use crate::engine::tasks::task::{Task, TaskFailure, TaskView};

/// What the names in `?embed=` can begin with. The original takes any of these everywhere, or none.
const PREFIXES: [&str; 3] = ["group.apps.", "apps.", "app."];

/// What an app is shown with, besides its definition (`InfoEmbedResolver.scala`).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Embed {
    counts: bool,
    deployments: bool,
    tasks: bool,
    last_task_failure: bool,
    /// The original does not have it, and clients such as PyPI's `marathon` reject unknown fields, so it is only shown on request.
    last_task_kill: bool,
    task_stats: bool,
    readiness: bool,
}

impl Embed {
    /// Unknown names are ignored.
    pub fn of<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let mut embed = Self::default();
        for name in names {
            let stripped = PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix));
            match stripped.unwrap_or(name) {
                "counts" => embed.counts = true,
                "deployments" => embed.deployments = true,
                "tasks" => embed.tasks = true,
                "lastTaskFailure" => embed.last_task_failure = true,
                "lastTaskKill" => embed.last_task_kill = true,
                "failures" => (embed.tasks, embed.last_task_failure) = (true, true),
                "taskStats" => embed.task_stats = true,
                "readiness" => embed.readiness = true,
                _ => {}
            }
        }
        embed.deployments |= embed.tasks;
        embed
    }
}

/// An app with what is embedded.
#[derive(Clone, Copy)]
pub struct AppView<'a> {
    state: &'a State,
    app: &'a App,
    embed: Embed,
}

impl<'a> AppView<'a> {
    pub fn new(state: &'a State, app: &'a App, embed: Embed) -> Self {
        Self { state, app, embed }
    }
}

impl Serialize for AppView<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { state, app, embed } = *self;
        let tasks = || state.tasks.of(&app.id);
        let deployment = state
            .deployments
            .of(&app.id)
            .map(|deployment| Reference { id: &deployment.id });
        let fields = AppFields {
            app,
            counts: embed.counts.then(|| Counts::of(tasks()).into()),
            deployments: embed.deployments.then_some(deployment.as_slice()),
            readiness_check_results: embed.readiness.then(|| state.readiness_results(&app.id)),
            tasks: embed.tasks.then(|| state.task_views(&app.id).collect()),
            last_task_failure: state.failures.get(&app.id).filter(|_| embed.last_task_failure),
            last_task_kill: state.last_kill(&app.id).filter(|_| embed.last_task_kill),
            tasks_stats: embed.task_stats.then(|| StatsByVersion::of(state, app)),
        };
        fields.serialize(serializer)
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AppFields<'a> {
    #[serde(flatten)]
    app: &'a App,
    #[serde(flatten)]
    counts: Option<TaskCounts>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deployments: Option<&'a [Reference<'a>]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    readiness_check_results: Option<Vec<ReadinessResult<'a>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tasks: Option<Vec<TaskView<'a>>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_task_failure: Option<&'a TaskFailure>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_task_kill: Option<&'a TaskKill>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tasks_stats: Option<StatsByVersion>,
}

#[derive(Serialize)]
struct Reference<'a> {
    id: &'a str,
}

#[derive(Default, Serialize)]
struct Counts {
    staged: usize,
    running: usize,
    healthy: usize,
    unhealthy: usize,
}

impl Counts {
    fn of<'a>(tasks: impl Iterator<Item = &'a Task>) -> Self {
        let mut counts = Self::default();
        for task in tasks {
            counts.staged += usize::from(task.is_staging());
            counts.running += usize::from(task.is_running());
            counts.healthy += usize::from(task.healthy() == Some(true));
            counts.unhealthy += usize::from(task.healthy() == Some(false));
        }
        counts
    }
}

/// The counts by the names that they have as fields of an app.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct TaskCounts {
    tasks_staged: usize,
    tasks_running: usize,
    tasks_healthy: usize,
    tasks_unhealthy: usize,
}

impl From<Counts> for TaskCounts {
    fn from(counts: Counts) -> Self {
        Self {
            tasks_staged: counts.staged,
            tasks_running: counts.running,
            tasks_healthy: counts.healthy,
            tasks_unhealthy: counts.unhealthy,
        }
    }
}

/// Counts and ages of an app's tasks, by their versions. Parts without tasks are left out.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StatsByVersion {
    #[serde(skip_serializing_if = "Option::is_none")]
    started_after_last_scaling: Option<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    with_latest_config: Option<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    with_outdated_config: Option<Part>,
    #[serde(skip_serializing_if = "Option::is_none")]
    total_summary: Option<Part>,
}

#[derive(Serialize)]
struct Part {
    stats: Stats,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Stats {
    counts: Counts,
    #[serde(skip_serializing_if = "Option::is_none")]
    life_time: Option<LifeTime>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LifeTime {
    average_seconds: f64,
    median_seconds: f64,
}

impl StatsByVersion {
    fn of(state: &State, app: &App) -> Self {
        let part = |is_included: &dyn Fn(&Task) -> bool| {
            let tasks = || state.tasks.of(&app.id).filter(|task| is_included(task));
            tasks().next()?;
            let stats = Stats {
                counts: Counts::of(tasks()),
                life_time: LifeTime::of(tasks(), state.now),
            };
            Some(Part { stats })
        };
        let info = &app.version_info;
        Self {
            started_after_last_scaling: part(&|task| task.version >= info.last_scaling_at),
            with_latest_config: part(&|task| task.version >= info.last_config_change_at),
            with_outdated_config: part(&|task| task.version < info.last_config_change_at),
            total_summary: part(&|_| true),
        }
    }
}

impl LifeTime {
    fn of<'a>(tasks: impl Iterator<Item = &'a Task>, now: Timestamp) -> Option<Self> {
        let started = tasks.filter_map(|task| task.started_at);
        let mut ages: Vec<f64> = started.map(|started| now.since(started).as_secs_f64()).collect();
        ages.sort_unstable_by(f64::total_cmp);
        let last = ages.len().checked_sub(1)?;
        #[allow(clippy::cast_precision_loss)] // Far fewer than 2^52 tasks.
        Some(Self {
            average_seconds: ages.iter().sum::<f64>() / ages.len() as f64,
            median_seconds: f64::midpoint(ages[last / 2], ages[ages.len() / 2]),
        })
    }
}
