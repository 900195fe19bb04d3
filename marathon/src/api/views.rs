//! The JSON with which the API shows apps, the queue and Marathon itself.

use mesoscloud_marathon_api::app::App;
use serde_json::{Value, json};

use crate::engine::State;
use crate::engine::task::Task;
use crate::leader::leadership::Leader;
use crate::settings::without_login;

/// The version of the original whose API this is. Clients decide by it.
const VERSION: &str = "1.11.24";

/// An app with what `embed` names.
pub fn app_json(state: &State, app: &App, embed: &[&str]) -> Value {
    let tasks = state.tasks_of(&app.id);
    let mut shown = app.to_json();
    // An old name for all that tells of failures.
    let embed = embed.iter().flat_map(|name| match *name {
        "failures" => vec!["tasks", "lastTaskFailure"],
        name => vec![name],
    });
    for name in embed {
        match name {
            "counts" => {
                for (name, count) in counts(&tasks) {
                    shown[format!("tasks{name}")] = json!(count);
                }
            }
            "deployments" => {
                let deployment = state.deployments.of(&app.id).into_iter();
                let deployment = deployment.map(|deployment| json!({"id": deployment.id}));
                shown["deployments"] = deployment.collect();
            }
            "taskStats" => shown["tasksStats"] = task_stats(app, &tasks),
            "tasks" => shown["tasks"] = tasks.iter().map(|task| task.to_json()).collect(),
            "lastTaskFailure" => {
                if let Some(failure) = state.failures.get(&app.id) {
                    shown["lastTaskFailure"] = failure.clone();
                }
            }
            _ => {}
        }
    }
    shown
}

fn counts(tasks: &[&Task]) -> [(&'static str, usize); 4] {
    let count = |is_counted: &dyn Fn(&Task) -> bool| tasks.iter().filter(|task| is_counted(task)).count();
    [
        ("Staged", count(&Task::is_staging)),
        ("Running", count(&Task::is_running)),
        ("Healthy", count(&|task| task.healthy() == Some(true))),
        ("Unhealthy", count(&|task| task.healthy() == Some(false))),
    ]
}

/// Counts and ages of an app's tasks, apart by its version. Parts without tasks are left out.
fn task_stats(app: &App, tasks: &[&Task]) -> Value {
    let info = &app.version_info;
    let is_latest = |task: &Task| task.version >= info.last_config_change_at;
    let mut shown = json!({});
    let mut add = |name: &str, is_chosen: &dyn Fn(&Task) -> bool| {
        let tasks: Vec<&Task> = tasks.iter().copied().filter(|task| is_chosen(task)).collect();
        if !tasks.is_empty() {
            shown[name] = json!({"stats": stats(&tasks)});
        }
    };
    add("startedAfterLastScaling", &|task| {
        task.version >= info.last_scaling_at
    });
    add("withLatestConfig", &is_latest);
    add("withOutdatedConfig", &|task| !is_latest(task));
    add("totalSummary", &|_| true);
    shown
}

fn stats(tasks: &[&Task]) -> Value {
    let counts = counts(tasks).map(|(name, count)| (name.to_lowercase(), json!(count)));
    let mut stats = json!({"counts": Value::from_iter(counts)});
    let started = tasks.iter().filter_map(|task| task.started_at);
    let mut ages: Vec<f64> = started.map(|started| started.elapsed().as_secs_f64()).collect();
    ages.sort_unstable_by(f64::total_cmp);
    if !ages.is_empty() {
        #[allow(clippy::cast_precision_loss)] // Far fewer than 2^52 tasks.
        let average = ages.iter().sum::<f64>() / ages.len() as f64;
        let (low, high) = (ages[(ages.len() - 1) / 2], ages[ages.len() / 2]);
        stats["lifeTime"] = json!({"averageSeconds": average, "medianSeconds": f64::midpoint(low, high)});
    }
    stats
}

/// `/v2/queue`: the apps for which tasks must be launched, when the next one may be launched, and why offers did not fit.
pub async fn queue_json(leader: &Leader, has_offers: bool) -> Value {
    let state = leader.state.lock().await;
    let waiting = state.apps.values().filter_map(|app| {
        let count = state.missing_tasks(&app.id);
        let delay = state.backoff.delay(&app.id, state.now).as_secs();
        (count > 0).then(|| {
            let mut shown = state.queue.to_json(&app.id, has_offers);
            shown["app"] = app.to_json();
            shown["count"] = json!(count);
            shown["role"] = json!(app.role);
            shown["delay"] = json!({"timeLeftSeconds": delay, "overdue": delay == 0});
            shown
        })
    });
    json!({"queue": waiting.collect::<Vec<_>>()})
}

/// `/v2/info`. Flags that do not exist here are shown with their defaults.
pub async fn info_json(leader: &Leader) -> Value {
    let settings = &leader.settings;
    json!({
        "name": "marathon",
        "version": VERSION,
        // A field of our own would end clients that know all fields, such as PyPI's `marathon`.
        "buildref": concat!("MesosCloud ", env!("CARGO_PKG_VERSION")),
        "elected": true,
        "leader": settings.host_port(),
        "frameworkId": leader.state.lock().await.framework,
        "marathon_config": {
            "access_control_allow_origin": null,
            "checkpoint": true,
            "decline_offer_duration": 120_000,
            "default_network_name": null,
            "env_vars_prefix": null,
            "executor": "//cmd",
            "failover_timeout": settings.failover_timeout.round(),
            "features": [],
            "framework_name": settings.framework_name,
            "ha": true,
            "hostname": settings.hostname,
            "launch_token": 100,
            "launch_token_refresh_interval": 30_000,
            "leader_proxy_connection_timeout_ms": settings.proxy_connect_timeout.as_millis(),
            "leader_proxy_read_timeout_ms": settings.proxy_read_timeout.as_millis(),
            "local_port_max": 20_000,
            "local_port_min": 10_000,
            "maintenance_mode": true,
            "master": without_login(&settings.master),
            "max_instances_per_offer": 5,
            "mesos_bridge_name": "mesos-bridge",
            "mesos_heartbeat_failure_threshold": 5,
            "mesos_heartbeat_interval": 15_000,
            "mesos_leader_ui_url": null,
            "mesos_role": "*",
            "mesos_user": settings.mesos_user,
            "min_revive_offers_interval": settings.revive_interval.as_millis(),
            "new_group_enforce_role": "Off",
            "offer_matching_timeout": 3000,
            "on_elected_prepare_timeout": 180_000,
            "reconciliation_initial_delay": 15_000,
            "reconciliation_interval": 600_000,
            "scale_apps_initial_delay": 15_000,
            "scale_apps_interval": 300_000,
            "store_cache": true,
            "task_launch_confirm_timeout": 300_000,
            "task_launch_timeout": settings.task_launch_timeout.as_millis(),
            "task_lost_expunge_initial_delay": 300_000,
            "task_lost_expunge_interval": 30_000,
            "task_reservation_timeout": 20_000,
            "webui_url": null,
        },
        "zookeeper_config": {
            "zk": without_login(&settings.zk),
            "zk_compression": true,
            "zk_compression_threshold": 65_536,
            "zk_connection_timeout": 10_000,
            "zk_max_node_size": 1_024_000,
            "zk_max_versions": 50,
            "zk_session_timeout": settings.zk_session_timeout.as_millis(),
            "zk_timeout": 10_000,
        },
        "http_config": {"http_port": settings.http_port, "https_port": settings.https_port},
    })
}
