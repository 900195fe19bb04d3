//! What `check`, `prepare` and `commit` write and report, decided from a copy of the nodes. [`super::revert`] has the way back.
//!
//! One transaction of `commit` fences the original and makes the records count, and one of `revert` does the opposite. All other writes
//! change only what does not count at that moment. So wherever a command is killed, exactly one of the two Marathons can run.

use std::collections::BTreeSet;
use std::time::Duration;

use mesoscloud_marathon_api::stored::original::{ELECTIONS, FENCE, STORAGE_VERSION};
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::stored::record::{decode, encode};
use mesoscloud_marathon_api::takeover::{
    ContinuedDeployment, MARK_NODE, Mark, Obstacle, Outcome, Phase, Report,
};
use mesoscloud_marathon_api::time::Timestamp;

use super::deployments;
use super::import::{Import, ShownTask};
use super::instances::{self, Instance};
use super::layout::{Stamp, candidates};
use super::nodes::{Nodes, Operation, Write, Writer, divide};
use crate::engine::State;
use crate::engine::tasks::task::Task;
use crate::storage::admission;

const IMPORT_NODE: &str = "takeover/import";
/// How far the original's clock may be behind this one.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(60);

/// The writes of a command, and its report if they all succeed.
#[derive(Debug)]
pub struct Plan {
    /// They come before the writes.
    pub kills: Option<Kills>,
    pub writes: Vec<Write>,
    pub report: Report,
}

/// Tasks that must have ended before the fence is removed.
#[derive(Debug)]
pub struct Kills {
    pub framework: String,
    pub tasks: Vec<Task>,
}

impl Kills {
    /// The obstacle that a task is while its agent is unreachable.
    pub fn unreachable(task: &Task) -> Obstacle {
        Obstacle::lasting(format!(
            "its task {} is unreachable, and the original could not kill it later; with MesosCloud's Marathon running, wait until the \
             agent {} is back, or mark it as gone in Mesos",
            task.id, task.slave
        ))
        .of(&task.app)
    }
}

/// Why a command writes nothing.
#[derive(Debug)]
pub struct Stop {
    pub report: Box<Report>,
    /// Whether it can go on when no Marathon stands for election.
    pub needs_vacancy: bool,
}

impl From<Obstacle> for Stop {
    fn from(obstacle: Obstacle) -> Self {
        Report::blocked(vec![obstacle]).into()
    }
}

impl From<Report> for Stop {
    fn from(report: Report) -> Self {
        Self {
            report: Box::new(report),
            needs_vacancy: false,
        }
    }
}

pub fn mark(nodes: &Nodes) -> Result<Option<Mark>, Obstacle> {
    admission::read_mark(nodes.data(MARK_NODE)).map_err(Obstacle::lasting)
}

pub fn phase(phase: Phase) -> Vec<u8> {
    encode(&Mark::from(phase))
}

pub fn stored_import(nodes: &Nodes) -> Option<Import> {
    decode(&nodes.record(IMPORT_NODE)?).ok()
}

pub fn has_own_apps(nodes: &Nodes) -> bool {
    let records = ["apps", "tasks"].map(|name| nodes.below(&format!("{OWN_DIRECTORY}/{name}")));
    records
        .into_iter()
        .flatten()
        .any(|(_, node)| !node.data.is_empty())
}

pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Stops unless the original's data is what counts. Returns whether an import is stored.
pub fn require_original(nodes: &Nodes) -> Result<bool, Stop> {
    match mark(nodes)?.map(|mark| mark.phase) {
        Some(Phase::Committed) => Err(match admission::check_fence(nodes.data(STORAGE_VERSION)) {
            Ok(()) => Report::new(Outcome::TakenOver, "the original has already been taken over").into(),
            Err(reason) => Obstacle::lasting(reason).into(),
        }),
        None if has_own_apps(nodes) => Err(Obstacle::lasting(format!(
            "MesosCloud's Marathon has apps of its own in ZooKeeper, which a takeover would replace; if they are no longer needed, \
             delete the node {OWN_DIRECTORY} below the path of --zk"
        ))
        .into()),
        phase => Ok(phase == Some(Phase::Prepared)),
    }
}

/// The address of the original that leads.
pub fn leader(nodes: &Nodes) -> Result<String, Obstacle> {
    candidates(nodes).into_iter().next().ok_or_else(|| {
        Obstacle::transient(
            "no original Marathon is a candidate for leader below the path of --zk; start the original, because the takeover needs its \
             API. An original with --disable_ha joins no election, so the takeover could not tell whether it has stopped; restart it \
             without that flag",
        )
    })
}

/// A report that names the deployments of an imported state.
fn report_of(state: &State, outcome: Outcome, message: String) -> Report {
    let deployments = state.deployments.iter().flat_map(|deployment| {
        deployment.apps().map(|app| ContinuedDeployment {
            app: app.clone(),
            id: deployment.id.clone(),
        })
    });
    Report {
        deployments: deployments.collect(),
        ..Report::new(outcome, message)
    }
}

pub fn read_instances(import: &Import, nodes: &Nodes, now: Timestamp) -> Result<Vec<Instance>, Obstacle> {
    instances::read(import.layout, nodes, now).map_err(|path| {
        Obstacle::lasting(format!(
            "the original's node {path} in ZooKeeper cannot be read; kill that task with wipe=true"
        ))
    })
}

/// Compares what the API has shown with the nodes from before and after. That also proves that this program understands them.
/// `now` is a time before the first of them were read.
pub fn check(import: &Import, before: &Nodes, after: &Nodes, now: Timestamp) -> Result<Report, Stop> {
    let (layout, tree) = (import.layout, &import.tree);
    let stamp = Stamp::of(layout, after);
    let [root, ..] = layout.paths();
    // There is no such node before the first change.
    let root_version = after.data(root).and_then(|data| layout.root_version(data));
    let has_root = match (root_version, tree.groups.get("/")) {
        (Some(stored), Some(shown)) => stored.to_string() == shown.version,
        _ => stamp.root.is_none() && tree.apps.is_empty(),
    };
    let instances = read_instances(import, after, now)?;
    let earlier = read_instances(import, before, now)?;
    let stored: BTreeSet<&String> = earlier.iter().map(|instance| &instance.task.id).collect();
    // Younger ones can have come and gone between two reads.
    let is_old = |task: &ShownTask| task.staged_at.is_some_and(|at| at + MAX_CLOCK_SKEW < now);
    let has_tasks = import
        .tasks
        .iter()
        .all(|(id, task)| stored.contains(id) || !is_old(task));
    let agreements = [
        ("the apps", has_root && stamp.is_unchanged_since(&import.stamp)),
        (
            "the framework",
            stamp.framework.as_ref() == Some(&import.framework),
        ),
        ("the tasks", has_tasks),
        (
            "the storage version",
            after.data(STORAGE_VERSION).is_some_and(|data| data != FENCE),
        ),
    ];
    if let Some((what, _)) = agreements.into_iter().find(|(_, agrees)| !agrees) {
        return Err(Obstacle::transient(format!(
            "the original's API and its nodes in ZooKeeper disagree about {what}, as they do during a change; try again"
        ))
        .into());
    }
    let state = import.state(instances, deployments::unfinished(import, after), now);
    let (apps, tasks) = (
        count(tree.apps.len(), "app"),
        count(state.tasks.values().count(), "task"),
    );
    let message = format!("{apps} with {tasks} can be taken over");
    Ok(report_of(&state, Outcome::Ready, message))
}

/// Stores an import that has passed [`check`].
pub fn prepare(nodes: &Nodes, import: &Import) -> Result<Plan, Stop> {
    require_original(nodes)?;
    let mut writer = Writer::new(nodes, MARK_NODE);
    writer.set_guard(phase(Phase::Void), Vec::new());
    writer.clear(MARK_NODE);
    writer.put(divide(IMPORT_NODE, &encode(import)));
    writer.set_guard(phase(Phase::Prepared), Vec::new());
    let message = format!(
        "the import of {} is prepared; now stop every instance of the original Marathon, the standbys first",
        count(import.tree.apps.len(), "app")
    );
    Ok(Plan {
        kills: None,
        writes: writer.writes,
        report: Report::new(Outcome::Prepared, message),
    })
}

pub fn commit(nodes: &Nodes, now: Timestamp) -> Result<Plan, Stop> {
    let changed = |what: &str| {
        let message =
            format!("{what}, so nothing was fenced; start the original again, and repeat the takeover");
        Stop::from(Report::new(Outcome::Changed, message))
    };
    let import = require_original(nodes)?.then(|| stored_import(nodes)).flatten();
    let import = import.ok_or_else(|| changed("no import is prepared"))?;
    let is_unchanged = Stamp::of(import.layout, nodes).is_unchanged_since(&import.stamp);
    let replaced = nodes.0.get(STORAGE_VERSION).filter(|_| is_unchanged);
    let replaced =
        replaced.ok_or_else(|| changed("the original's apps have changed since they were read"))?;
    require_vacancy(nodes)?;
    let instances = read_instances(&import, nodes, now)?;
    let state = import.state(instances, deployments::unfinished(&import, nodes), now);
    let message = format!(
        "the original is fenced; start MesosCloud's Marathon, which continues with {} and {}",
        count(state.apps.len(), "app"),
        count(state.tasks.values().count(), "task")
    );
    let report = report_of(&state, Outcome::TakenOver, message);

    let mut writer = Writer::new(nodes, MARK_NODE);
    writer.set_guard(phase(Phase::Prepared), Vec::new());
    writer.clear(OWN_DIRECTORY);
    writer.put(import.nodes(state));
    let mut operations = hold_vacancy(&mut writer, nodes);
    operations.push(Operation::Expect(STORAGE_VERSION.to_owned(), replaced.version));
    operations.push(Operation::Set(STORAGE_VERSION.to_owned(), FENCE.to_vec()));
    let mark = Mark {
        phase: Phase::Committed,
        storage_version: replaced.data.clone(),
    };
    writer.set_guard(encode(&mark), operations);
    Ok(Plan {
        kills: None,
        writes: writer.writes,
        report,
    })
}

pub fn require_vacancy(nodes: &Nodes) -> Result<(), Stop> {
    let candidates = candidates(nodes);
    if candidates.is_empty() {
        return Ok(());
    }
    let obstacle = |address| {
        Obstacle::transient(format!(
            "the Marathon at {address} is still a candidate for leader; stop it"
        ))
    };
    Err(Stop {
        report: Box::new(Report::blocked(candidates.iter().map(obstacle).collect())),
        needs_vacancy: true,
    })
}

/// Fails if a Marathon has stood for election since the nodes were read, and returns operations that fail if one stands at that moment.
/// A transaction can only test whether a directory is empty by deleting it. Each Marathon creates its own again.
pub fn hold_vacancy(writer: &mut Writer<'_>, nodes: &Nodes) -> Vec<Operation> {
    let elections = ELECTIONS.map(str::to_owned);
    writer.writes.push(Write::Create(elections.to_vec()));
    for election in &elections {
        let version = nodes.0.get(election).map_or(0, |node| node.children_version);
        writer
            .writes
            .push(Write::ExpectChildren(election.clone(), version));
    }
    elections.map(Operation::Delete).into()
}
