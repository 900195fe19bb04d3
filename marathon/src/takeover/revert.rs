//! What `revert` kills, writes and reports, decided from a copy of the nodes.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::stored::original::{
    FENCE, MIGRATION_MARK, STORAGE_VERSION, kills_unknown_tasks,
};
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::takeover::{MARK_NODE, Mark, Obstacle, Outcome, Phase, Report};
use mesoscloud_marathon_api::time::Timestamp;

use super::import::Import;
use super::instances::{self, Instance};
use super::layout::Stamp;
use super::nodes::{Nodes, Operation, Writer};
use super::plan::{
    Kills, Plan, Stop, count, has_own_apps, hold_vacancy, mark, phase, read_instances, require_vacancy,
    stored_import,
};
use super::{changes, deployments};
use crate::engine::State;
use crate::engine::tasks::instance::{InstanceKey, attempt_of};
use crate::engine::tasks::task::Task;

/// How many of the apps that will be down are also named in the message, which is all that an operator of release 36158ed2 shows of them.
const MAX_NAMED_APPS: usize = 5;

/// The flags of `revert`.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
#[command(rename_all = "snake_case")]
pub struct Revert {
    /// Only print what would happen. MesosCloud's Marathon can keep running
    #[arg(long)]
    pub dry_run: bool,
    /// Revert even if that undoes changes to apps and groups, or if apps will be down
    #[arg(long)]
    pub discard_changes: bool,
}

/// What the way back after a commit involves.
struct Consequences {
    report: Report,
    kills: Option<Kills>,
    /// The paths of the original's nodes that would make it kill tasks that serve.
    surplus: Vec<String>,
}

pub fn revert(nodes: &Nodes, flags: Revert, now: Timestamp) -> Result<Plan, Stop> {
    let mut writer = Writer::new(nodes, MARK_NODE);
    let is_fenced = nodes.data(STORAGE_VERSION) == Some(FENCE);
    let is_migrating = nodes.0.contains_key(MIGRATION_MARK);
    let mut report = Report::new(Outcome::Reverted, "the original is not fenced, and can run");
    let (mut operations, mut kills) = (Vec::new(), None);
    match mark(nodes)? {
        None if is_fenced || has_own_apps(nodes) => {
            let reason = "ZooKeeper has no record of a takeover, so there is nothing to revert to; move the apps to a new original instead";
            return Err(Obstacle::lasting(reason).into());
        }
        // Without the fence, the node may be that of a real migration.
        None if is_migrating => {
            return Err(Obstacle::lasting(format!(
                "the original is not fenced, but cannot start while the node {MIGRATION_MARK} exists below the path of --zk; if an \
                 original was started while it was fenced, and none is migrating its data now, delete that node"
            ))
            .into());
        }
        None => return Err(report.into()),
        Some(mark) if mark.phase == Phase::Committed => {
            let found = consequences(nodes, &mark, flags, now)?;
            require_vacancy(nodes)?;
            (report, kills) = (found.report, found.kills);
            if is_fenced {
                writer.transact_in_parts(found.surplus.into_iter().map(Operation::Delete));
                operations.push(Operation::Set(STORAGE_VERSION.to_owned(), mark.storage_version));
                operations.extend(is_migrating.then(|| Operation::Delete(MIGRATION_MARK.to_owned())));
            }
            operations.extend(hold_vacancy(&mut writer, nodes));
        }
        Some(_) if flags.dry_run => return Err(report.into()),
        Some(_) => {}
    }
    writer.set_guard(phase(Phase::Void), operations);
    writer.remove(OWN_DIRECTORY);
    writer.remove(MARK_NODE);
    Ok(Plan {
        kills,
        writes: writer.writes,
        report,
    })
}

/// Stops unless the way back is to be taken now.
fn consequences(nodes: &Nodes, mark: &Mark, flags: Revert, now: Timestamp) -> Result<Consequences, Stop> {
    let is_intact = |import: &Import| match nodes.data(STORAGE_VERSION) {
        Some(FENCE) => Stamp::of(import.layout, nodes).is_unchanged_since(&import.stamp),
        // Somebody has taken the fence away, and the original may have run since.
        version => version.is_some(),
    };
    let import = stored_import(nodes).filter(is_intact).ok_or_else(|| {
        Obstacle::lasting("the original's data has been deleted, so the takeover cannot be reverted; move the apps to a new original instead")
    })?;
    let (present, unreadable) = changes::own_state(nodes);
    if nodes.0.contains_key(OWN_DIRECTORY) && present.framework.as_ref() != Some(&import.framework) {
        let reason = "the original's framework has been torn down, so the takeover cannot be reverted; move the apps to a new original \
             instead";
        return Err(Obstacle::lasting(reason).into());
    }
    let known = read_instances(&import, nodes, now)?;
    let unknown = changes::unknown_tasks(&known, &present);
    let tasks: Vec<Task> = if kills_unknown_tasks(&mark.storage_version) {
        let tasks = unknown.iter().copied().filter(|task| has_original_id(task));
        tasks
            .filter(|task| task.unreachable_since.is_none())
            .cloned()
            .collect()
    } else {
        require_killable(&unknown, &present, &unreadable)?;
        unknown.iter().copied().cloned().collect()
    };
    let mut report = Report::new(Outcome::Reverted, "");
    report.changes = changes::volumes(&known, &present);
    report
        .changes
        .extend(changes::since(&import.tree, &present, &unreadable));
    report.outages = changes::outages(&import, &known, &present);
    report.restarts = unknown.iter().map(|task| task.id.clone()).collect();

    let cost = cost(&report);
    let is_harmless = report.changes.is_empty() && report.outages.is_empty();
    (report.outcome, report.message) = if !is_harmless && !flags.discard_changes {
        let message = format!("reverting {cost}; confirm that with --discard_changes");
        (Outcome::Unconfirmed, message)
    } else if flags.dry_run {
        (Outcome::Ready, format!("reverting {cost}"))
    } else {
        let message = format!("the fence was removed; start the original, which {cost}");
        (Outcome::Reverted, message)
    };
    if report.outcome != Outcome::Reverted {
        return Err(report.into());
    }
    Ok(Consequences {
        report,
        surplus: surplus_instances(&import, &known, nodes),
        kills: (!tasks.is_empty()).then_some(Kills {
            framework: import.framework,
            tasks,
        }),
    })
}

fn cost(report: &Report) -> String {
    let (changes, tasks) = (
        count(report.changes.len(), "change"),
        count(report.restarts.len(), "task"),
    );
    let mut named: Vec<&str> = report.outages.iter().map(String::as_str).collect();
    if named.is_empty() {
        return format!("undoes {changes} and restarts {tasks}");
    }
    let apps = count(named.len(), "app");
    if named.len() > MAX_NAMED_APPS {
        named.truncate(MAX_NAMED_APPS);
        named.push("…");
    }
    format!(
        "undoes {changes}, restarts {tasks} and takes down {apps} ({})",
        named.join(", ")
    )
}

/// Release 36158ed2 gave its tasks the ids that the original uses next. The original would kill such a task, start its own with the same
/// id, and then repeat the kill.
fn has_original_id(task: &Task) -> bool {
    InstanceKey::of(&task.id).is_some_and(|key| key.is_original_attempt(attempt_of(&task.id)))
}

/// Stops if a task may outlive the way back to an original that could never kill it.
fn require_killable(tasks: &[&Task], present: &State, unreadable: &BTreeSet<String>) -> Result<(), Stop> {
    let unreachable = tasks.iter().filter(|task| task.unreachable_since.is_some());
    let unlisted = unreadable.iter().filter(|id| present.tasks_of(id).is_empty());
    let unlisted = unlisted.map(|id| {
        let reason = "its record cannot be read, so tasks may be left that the original cannot kill; replace or delete it";
        Obstacle::lasting(reason).of(id)
    });
    let obstacles: Vec<_> = unreachable
        .map(|task| Kills::unreachable(task))
        .chain(unlisted)
        .collect();
    if obstacles.is_empty() {
        Ok(())
    } else {
        Err(Report::blocked(obstacles).into())
    }
}

/// After a cancelled upgrade, the original keeps the instances that wait for a task. It then finds that the app has too many, and kills
/// those that run (`SchedulerActions.scala`). It creates as many waiting instances again as it needs.
fn surplus_instances(import: &Import, known: &[Instance], nodes: &Nodes) -> Vec<String> {
    let mut running: BTreeMap<&String, usize> = BTreeMap::new();
    for instance in known.iter().filter(|instance| instance.is_serving()) {
        *running.entry(&instance.task.app).or_default() += 1;
    }
    // It does not scale an app during its deployment.
    for deployment in deployments::unfinished(import, nodes) {
        for app in deployment.apps() {
            running.remove(app);
        }
    }
    let mut waiting = instances::waiting(import.layout, nodes);
    waiting.retain(|id, paths| {
        let wanted = import
            .tree
            .apps
            .get(id)
            .and_then(|app| app.instances.try_into().ok());
        running
            .get(id)
            .zip(wanted)
            .is_some_and(|(running, wanted)| running + paths.len() > wanted)
    });
    waiting.into_values().flatten().collect()
}
