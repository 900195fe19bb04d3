//! Decides which tasks of an app are killed and how many are launched now.
//!
//! The numbers are those of the original (`TaskReplaceActor.scala`), but depend only on the present tasks. So a new leader continues where
//! the old one stopped.

use mesoscloud_marathon_api::app::App;

use super::victims;
use crate::engine::tasks::task::{Fitness, Task};

/// What must be done for one app now.
#[derive(Debug, Default, PartialEq)]
pub struct TaskPlan {
    /// Ids of the tasks to kill because they are outdated, or their app was deleted.
    pub replace: Vec<String>,
    /// Ids of the tasks to kill because the app has too many.
    pub surplus: Vec<String>,
    /// How many tasks may be launched now.
    pub launch: usize,
}

/// What becomes of an app's outdated tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outdated {
    /// They stay, because the upgrade was cancelled.
    Keep,
    Replace,
}

/// Whether a task was launched before the app's configuration was last changed.
pub fn is_outdated(app: &App, task: &Task) -> bool {
    task.version < app.version_info.last_config_change_at
}

/// How many tasks must be healthy while an app is upgraded, and how many there can be.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // The numbers are small and not negative.
pub fn capacity(app: &App) -> (usize, usize) {
    let (instances, strategy) = (f64::from(app.instances), &app.upgrade_strategy);
    let minimum = (instances * strategy.minimum_health_capacity).ceil() as usize;
    let maximum = (instances * (1.0 + strategy.maximum_over_capacity)) as usize;
    if app.is_resident() {
        // A new task needs the volumes of an old one, so at least one instance is down.
        return (minimum.min(maximum.saturating_sub(1)), maximum);
    }
    // Otherwise no new task could start before an old one has ended, and no old one may end before a new one is ready.
    (minimum, maximum.max(minimum + 1))
}

/// Plans what must be done for `app`. `tasks` are all its tasks, including killed ones that have not ended yet.
pub fn plan_tasks(app: &App, tasks: &[&Task], outdated: Outdated) -> TaskPlan {
    let instances = usize::try_from(app.instances).unwrap_or(0);
    let is_replaced = |task: &&Task| outdated != Outdated::Keep && is_outdated(app, task);
    let (old, new): (Vec<&Task>, Vec<&Task>) = tasks.iter().copied().partition(is_replaced);
    let (minimum, maximum) = capacity(app);

    let ready: Vec<&Task> = not_killed(&new)
        .filter(|task| task.fitness() == Fitness::Ready)
        .collect();
    // The fittest are kept, so a healthy task goes only if the minimum is reached by healthy ones.
    let keep = minimum.saturating_sub(ready.len());
    let missing = instances.saturating_sub(new.len());
    let room = if old.is_empty() {
        missing
    } else {
        maximum.saturating_sub(tasks.len())
    };
    TaskPlan {
        replace: surplus(app, &old, &ready, keep),
        surplus: surplus(app, &new, &[], instances),
        launch: missing.min(room),
    }
}

/// The plan for an app that waits for its turn in a deployment. It goes on as it was `before`: only tasks that have ended are replaced,
/// unless the app will not want them. A new app has no tasks yet.
pub fn keep_tasks(before: Option<&App>, app: &App, tasks: &[&Task]) -> TaskPlan {
    let wanted = before.map_or(0, |before| before.instances.min(app.instances));
    TaskPlan {
        launch: usize::try_from(wanted).unwrap_or(0).saturating_sub(tasks.len()),
        ..TaskPlan::default()
    }
}

/// The plan for an upgrade whose new tasks cannot be launched anywhere: no old task goes before they can. `None` if no upgrade waits.
pub fn postpone_upgrade(app: &App, tasks: &[&Task]) -> Option<TaskPlan> {
    let new = tasks.iter().filter(|task| !is_outdated(app, task)).count();
    let launch = usize::try_from(app.instances).unwrap_or(0).saturating_sub(new);
    (launch > 0 && new < tasks.len()).then(|| TaskPlan {
        launch,
        ..TaskPlan::default()
    })
}

/// The plan for an app that was deleted.
pub fn end_tasks(tasks: &[&Task]) -> TaskPlan {
    TaskPlan {
        replace: not_killed(tasks).map(|task| task.id.clone()).collect(),
        ..TaskPlan::default()
    }
}

fn not_killed<'a>(tasks: &[&'a Task]) -> impl Iterator<Item = &'a Task> {
    tasks.iter().copied().filter(|task| task.killed_at.is_none())
}

/// The tasks to kill so that only `keep` remain. While it is not known which are the healthy ones, the choice waits.
fn surplus(app: &App, tasks: &[&Task], successors: &[&Task], keep: usize) -> Vec<String> {
    let tasks: Vec<&Task> = not_killed(tasks).collect();
    let count = tasks.len().saturating_sub(keep);
    if count == 0 || keep > 0 && tasks.iter().any(|task| task.fitness() == Fitness::Unknown) {
        return Vec::new();
    }
    victims::choose(app, tasks, successors, count)
        .into_iter()
        .map(|task| task.id.clone())
        .collect()
}

/// Whether an app has its tasks, which completes its deployment. Outdated ones are only in the way if the deployment `replaces` them. It
/// does not wait for the recovery of a task that it has not launched.
pub fn is_settled(app: &App, tasks: &[&Task], replaces: bool) -> bool {
    let is_done = |task: &&Task| match task.fitness() {
        _ if task.killed_at.is_some() => false,
        _ if is_outdated(app, task) => !replaces,
        Fitness::Ready => true,
        fitness => fitness.is_down() && task.version < app.version,
    };
    i32::try_from(tasks.len()) == Ok(app.instances) && tasks.iter().all(is_done)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const BEFORE: &str = "2016-04-01T12:00:00.000Z";
    const CHANGE: &str = "2016-04-02T12:00:00.000Z";

    /// Tasks from the oldest to the youngest. A name begins with `o` (old) or `n` (new), and then has its rack. It ends with `-` if the task
    /// is unhealthy, with `!` if it has served and fails now, with `.` if it is staging, with `?` if its health is unknown, and with `x` if it was killed.
    fn tasks(names: &str) -> Vec<Task> {
        let task = |(index, name): (usize, &str)| {
            let verdict = match name.chars().last() {
                Some('-' | '!') => "Failing",
                Some('?') => "Unknown",
                _ => "Alive",
            };
            let task = json!({
                "id": name, "version": if name.starts_with('o') { BEFORE } else { CHANGE }, "slave": "S0", "host": "h",
                "attributes": {"rack": &name[1..2]}, "ports": [], "checks": [{}], "health": [{"verdict": verdict, "failing_since": name.ends_with('!').then_some(CHANGE)}],
                "staged_at": format!("2016-04-03T12:00:{index:02}Z"), "started_at": (!name.ends_with('.')).then_some(CHANGE),
                "killed_at": name.ends_with('x').then_some(CHANGE),
            });
            serde_json::from_value(task).unwrap()
        };
        names.split_whitespace().enumerate().map(task).collect()
    }

    fn app(instances: u32, (minimum, over): (f64, f64), mut fields: Value) -> App {
        fields["instances"] = json!(instances);
        fields["upgradeStrategy"] = json!({"minimumHealthCapacity": minimum, "maximumOverCapacity": over});
        fields["version"] = json!(CHANGE);
        fields["versionInfo"] = json!({"lastConfigChangeAt": CHANGE});
        serde_json::from_value(fields).unwrap()
    }

    fn plan(app: &App, names: &str, outdated: Outdated) -> (String, usize) {
        let tasks = tasks(names);
        let plan = plan_tasks(app, &tasks.iter().collect::<Vec<_>>(), outdated);
        ([plan.replace, plan.surplus].concat().join(" "), plan.launch)
    }

    #[test]
    fn old_tasks_are_replaced_as_the_upgrade_strategy_says() {
        for (instances, strategy, tasks, kill, launch) in [
            (2, (1.0, 1.0), "", "", 2),
            (2, (1.0, 1.0), "na", "", 1),
            (1, (1.0, 1.0), "oa", "", 1),
            (1, (1.0, 1.0), "oa na.", "", 0),
            (1, (1.0, 1.0), "oa na-", "", 0),
            (1, (1.0, 1.0), "oa nax", "", 0),
            (1, (1.0, 1.0), "oa na", "oa", 0),
            (1, (0.0, 0.0), "oa", "oa", 0),
            // One more task is still allowed: otherwise nothing could change.
            (2, (1.0, 0.0), "oa ob", "", 1),
            (2, (0.5, 0.0), "oa- ob", "oa-", 0),
            (4, (0.5, 1.0), "oa- ob- oc od", "ob- oa-", 4),
            (2, (0.5, 0.0), "oa- ob-", "ob-", 0),
            (2, (0.5, 0.0), "oa? ob?", "", 0),
            (2, (0.0, 0.0), "oa? ob?", "oa? ob?", 0),
        ] {
            let found = plan(&app(instances, strategy, json!({})), tasks, Outdated::Replace);
            assert_eq!(
                found,
                (kill.to_owned(), launch),
                "{instances} {strategy:?} {tasks}"
            );
        }
    }

    #[test]
    fn the_old_task_beside_a_new_one_goes_first() {
        let app = app(3, (1.0, 1.0), json!({"constraints": [["rack", "UNIQUE"]]}));
        assert_eq!(plan(&app, "oa ob oc na nb.", Outdated::Replace).0, "oa");
    }

    #[test]
    fn a_failed_check_does_not_make_a_task_as_useless_as_one_that_has_never_served() {
        let app = app(2, (1.0, 1.0), json!({"killSelection": "OLDEST_FIRST"}));
        assert_eq!(plan(&app, "oa! ob! oc- od.", Outdated::Replace).0, "od. oc-");
        assert_eq!(plan(&app, "oa! ob oc", Outdated::Replace).0, "oa!");
        assert_eq!(plan(&app, "oa! ob!", Outdated::Replace), (String::new(), 2));
        assert_eq!(plan(&app, "oa! ob!", Outdated::Keep), (String::new(), 0));
    }

    #[test]
    fn scaling_down_keeps_healthy_tasks_and_then_even_groups() {
        let by_rack = json!({"constraints": [["rack", "GROUP_BY"]]});
        for (fields, instances, tasks, kill) in [
            (json!({}), 1, "na nb nc", "nc nb"),
            (json!({"killSelection": "OLDEST_FIRST"}), 1, "na nb nc", "na nb"),
            (json!({}), 2, "na- nb nc", "na-"),
            (json!({}), 2, "na nb. nc", "nb."),
            (json!({}), 2, "na nbx nc", ""),
            (by_rack.clone(), 2, "na1 na2 nb1 nb2", "nb2 na2"),
            (by_rack.clone(), 3, "na1 na2 na3 nb1 nc1", "na3 na2"),
            (by_rack, 2, "na1 na2 nb-", "nb-"),
        ] {
            let found = plan(&app(instances, (1.0, 1.0), fields), tasks, Outdated::Replace);
            assert_eq!(found.0, kill, "{tasks}");
        }
    }

    #[test]
    fn scaling_does_not_wait_for_earlier_tasks_to_recover() {
        let mut app = app(2, (1.0, 1.0), json!({}));
        let is_settled =
            |app: &App, names, replaces| is_settled(app, &tasks(names).iter().collect::<Vec<_>>(), replaces);
        assert!(!is_settled(&app, "na- nb", true));
        assert!(!is_settled(&app, "oa nb", true));
        assert!(is_settled(&app, "oa nb", false));
        "2016-04-04T12:00:00.000Z".clone_into(&mut app.version);
        assert!(is_settled(&app, "na- nb", false));
        assert!(!is_settled(&app, "na. nb", false));
    }
}
