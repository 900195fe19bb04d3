//! Decides which tasks of an app are killed and how many are launched now.
//!
//! The rules are those of the original (`TaskReplaceActor.scala` and `ScaleActor` @ v1.1.1), but depend only on the present tasks. So a new
//! leader continues where the old one stopped.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::KillSelection;

use super::task::Task;

/// What must be done for one app now.
#[derive(Debug, Default, PartialEq)]
pub struct TaskPlan {
    /// Ids of the tasks to kill.
    pub kill: Vec<String>,
    /// How many tasks may be launched now.
    pub launch: usize,
}

/// Whether a task was launched before the app's configuration was last changed.
fn is_outdated(app: &App, task: &Task) -> bool {
    task.version < app.version_info.last_config_change_at
}

/// Plans what must be done for `app`. `tasks` are all its tasks, including killed ones that have not ended yet. Outdated ones are only
/// replaced if `replaces` is set.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // The numbers are small and not negative.
pub fn plan_tasks(app: &App, tasks: &[&Task], replaces: bool) -> TaskPlan {
    let instances = app.instances as usize;
    let (old, new): (Vec<&Task>, Vec<&Task>) =
        tasks.iter().partition(|task| replaces && is_outdated(app, task));
    let strategy = &app.upgrade_strategy;
    let min_healthy = (f64::from(app.instances) * strategy.minimum_health_capacity).ceil() as usize;
    let mut capacity = (f64::from(app.instances) * (1.0 + strategy.maximum_over_capacity)) as usize;
    if capacity == instances && min_healthy == instances {
        // Otherwise no new task could start before an old one has ended, and no old one may end before a new one is
        // ready.
        capacity += 1;
    }

    let is_oldest_first = app.kill_selection == KillSelection::OldestFirst;
    let ready = new.iter().filter(|task| task.is_ready()).count();
    let mut kill = surplus_tasks(&old, is_oldest_first, min_healthy.saturating_sub(ready));
    kill.extend(surplus_tasks(&new, is_oldest_first, instances));
    let missing = instances.saturating_sub(new.len());
    let launch = if old.is_empty() {
        missing
    } else {
        missing.min(capacity.saturating_sub(tasks.len()))
    };
    TaskPlan { kill, launch }
}

/// The plan for an app that waits for its turn in a deployment. It goes on as it was `before`: only tasks that have ended are replaced,
/// unless the app will not want them. A new app has no tasks yet.
pub fn keep_tasks(before: Option<&App>, app: &App, tasks: &[&Task]) -> TaskPlan {
    let wanted = before.map_or(0, |before| before.instances.min(app.instances));
    TaskPlan {
        kill: Vec::new(),
        launch: usize::try_from(wanted).unwrap_or(0).saturating_sub(tasks.len()),
    }
}

/// The plan for an app that was deleted.
pub fn end_tasks(tasks: &[&Task]) -> TaskPlan {
    let kill = surplus_tasks(tasks, false, 0);
    TaskPlan { kill, launch: 0 }
}

/// The tasks to kill so that only `keep` remain. Tasks that are not running yet come first, then the youngest, unless the app wants the
/// oldest first. Tasks that were already killed are left out.
fn surplus_tasks(tasks: &[&Task], is_oldest_first: bool, keep: usize) -> Vec<String> {
    let mut alive: Vec<&&Task> = tasks.iter().filter(|task| task.killed_at.is_none()).collect();
    let count = alive.len().saturating_sub(keep);
    if count > 0 {
        alive.sort_by_key(|task| task.staged_at);
        if !is_oldest_first {
            alive.reverse();
        }
        alive.sort_by_key(|task| task.is_running());
    }
    alive
        .into_iter()
        .take(count)
        .map(|task| task.id.clone())
        .collect()
}

/// Whether all tasks of `app` are up to date and ready, which completes its deployment.
pub fn is_settled(app: &App, tasks: &[&Task]) -> bool {
    let is_done = |task: &&Task| !is_outdated(app, task) && task.is_ready();
    i32::try_from(tasks.len()) == Ok(app.instances) && tasks.iter().all(is_done)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const CHANGE: &str = "2016-04-02T12:00:00.000Z";

    /// A task whose name begins with `o` is outdated, and one in capitals does not run yet.
    fn task(id: &str) -> Task {
        let is_old = id.to_lowercase().starts_with('o');
        let version = if is_old {
            "2016-04-01T12:00:00.000Z"
        } else {
            CHANGE
        };
        let started = (id == id.to_lowercase()).then_some(CHANGE);
        serde_json::from_value(json!({
            "id": id, "app": "/a", "version": version, "slave": "S0", "host": "h", "attributes": {}, "ports": [],
            "checks": [], "staged_at": CHANGE, "started_at": started,
        }))
        .unwrap()
    }

    #[test]
    fn old_tasks_are_replaced_as_the_upgrade_strategy_says() {
        for (instances, healthy, over, tasks, kill, launch) in [
            (2, 1.0, 1.0, "", "", 2),
            (2, 1.0, 1.0, "a", "", 1),
            (2, 1.0, 1.0, "a A c", "A", 0),
            (1, 1.0, 1.0, "o", "", 1),
            (1, 1.0, 1.0, "o A", "", 0),
            (1, 1.0, 1.0, "o a", "o", 0),
            // Old tasks are killed first.
            (1, 0.0, 0.0, "o", "o", 0),
            // One more task is still allowed: otherwise nothing could change.
            (2, 1.0, 0.0, "o1 o2", "", 1),
        ] {
            let strategy = json!({"minimumHealthCapacity": healthy, "maximumOverCapacity": over});
            let definition = json!({"cmd": "x", "instances": instances, "upgradeStrategy": strategy});
            let mut app = App::read(None, Some("/a"), &definition).unwrap();
            CHANGE.clone_into(&mut app.version_info.last_config_change_at);
            let tasks: Vec<Task> = tasks.split_whitespace().map(task).collect();
            let tasks: Vec<&Task> = tasks.iter().collect();
            let kill = kill.split_whitespace().map(str::to_owned).collect();
            assert_eq!(
                plan_tasks(&app, &tasks, true),
                TaskPlan { kill, launch },
                "{tasks:?}"
            );
        }
    }
}
