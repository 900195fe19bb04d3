//! What MesosCloud's Marathon has done since the takeover, of which the original knows nothing.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::takeover::{Change, ChangeKind};

use super::import::Import;
use super::instances::Instance;
use super::nodes::Nodes;
use crate::engine::apps::tree::{Group, Tree};
use crate::engine::tasks::instance::InstanceKey;
use crate::engine::tasks::reservation::Reservation;
use crate::engine::tasks::task::Task;
use crate::engine::{Rules, State};

/// The stored state, and the ids of the apps and groups whose records cannot be read.
pub fn own_state(nodes: &Nodes) -> (State, BTreeSet<String>) {
    let (mut state, mut unreadable) = (State::new(Rules::default()), BTreeSet::new());
    for (path, _) in nodes.below(OWN_DIRECTORY).filter(|(path, _)| !path.contains('~')) {
        let name = &path[OWN_DIRECTORY.len() + 1..];
        let (directory, id) = name.split_once('/').unwrap_or((name, ""));
        if matches!(
            directory,
            "framework" | "apps" | "groups" | "tasks" | "deployments"
        ) && let Some(record) = nodes.record(path)
            && state.restore(name, &record).is_err()
            && directory != "deployments"
        {
            unreadable.insert(id.replace('_', "/"));
        }
    }
    (state, unreadable)
}

/// How the apps and groups differ from the imported ones. What cannot be read may have been changed.
pub fn since(imported: &Tree, present: &State, unreadable: &BTreeSet<String>) -> Vec<Change> {
    let mut kinds = BTreeMap::new();
    let of_group = |old: &Group, new: &Group| {
        let unversioned = |group: &Group| Group {
            version: String::new(),
            ..group.clone()
        };
        (unversioned(old) != unversioned(new)).then_some(ChangeKind::Changed)
    };
    kinds.extend(differences(&imported.groups, &present.groups, of_group));
    kinds.extend(differences(&imported.apps, &present.apps, |old, new| {
        of_app(old, new)
    }));
    kinds.extend(unreadable.iter().map(|id| (id, ChangeKind::Changed)));
    let changes = kinds
        .into_iter()
        .map(|(id, kind)| Change { id: id.clone(), kind });
    changes.collect()
}

/// A restart changes only the version, and there is nothing to undo.
fn of_app(old: &App, new: &App) -> Option<ChangeKind> {
    let comparable = App {
        instances: old.instances,
        version: old.version.clone(),
        version_info: old.version_info.clone(),
        ..new.clone()
    };
    if comparable == *old {
        (old.instances != new.instances).then_some(ChangeKind::Scaled)
    } else {
        Some(ChangeKind::Changed)
    }
}

fn differences<'a, T>(
    old: &'a BTreeMap<String, T>,
    new: &'a BTreeMap<String, T>,
    compare: impl Fn(&T, &T) -> Option<ChangeKind>,
) -> impl Iterator<Item = (&'a String, ChangeKind)> {
    let created = new.keys().filter(|id| !old.contains_key(*id));
    let others = old.iter().filter_map(move |(id, old)| match new.get(id) {
        Some(new) => Some((id, compare(old, new)?)),
        None => Some((id, ChangeKind::Deleted)),
    });
    others.chain(created.map(|id| (id, ChangeKind::Created)))
}

/// The apps with volumes that the original does not know, and those whose known volumes are gone.
pub fn volumes(known: &[Instance], present: &State) -> Vec<Change> {
    let known = known.iter().filter(|instance| instance.reservation.is_some());
    let known: BTreeSet<InstanceKey> = known
        .filter_map(|instance| InstanceKey::of(&instance.task.id))
        .collect();
    let new = present
        .reservations
        .values()
        .filter(|it| it.is_usable() && it.has_data() && !known.contains(&it.key));
    let is_gone = |key: &&InstanceKey| !present.reservations.get(key).is_some_and(Reservation::is_usable);
    let new: BTreeSet<_> = new.map(|it| &it.key.app).collect();
    let destroyed: BTreeSet<_> = known.iter().filter(is_gone).map(|key| &key.app).collect();
    let change = |kind| move |id: &String| Change { id: id.clone(), kind };
    let new = new.into_iter().map(change(ChangeKind::NewVolume));
    new.chain(destroyed.into_iter().map(change(ChangeKind::DestroyedVolume)))
        .collect()
}

/// The tasks that the original does not know as running.
pub fn unknown_tasks<'a>(known: &[Instance], present: &'a State) -> Vec<&'a Task> {
    let known = known.iter().map(|instance| &instance.task);
    let known: BTreeSet<&String> = known
        .filter(|task| !task.state.is_terminal())
        .map(|task| &task.id)
        .collect();
    present
        .tasks
        .values()
        .filter(|task| !known.contains(&task.id))
        .collect()
}

/// The original's apps that run, but keep none of their tasks. An app that keeps failing counts as running between its tasks too, so that
/// the list stays the same until it is approved.
pub fn outages(import: &Import, known: &[Instance], present: &State) -> Vec<String> {
    let serving = known.iter().filter(|instance| instance.is_serving());
    let kept = serving.filter_map(|instance| present.tasks.get(&instance.task.id));
    let kept = kept.filter(|task| task.killed_at.is_none() && task.unreachable_since.is_none());
    let kept: BTreeSet<&String> = kept.map(|task| &task.app).collect();
    let is_running = |id: &String| {
        let has_failed = present
            .failures
            .get(id)
            .is_some_and(|it| !import.failures.contains(it));
        let has_task = present
            .tasks
            .of(id)
            .any(|task| task.killed_at.is_none() && task.unreachable_since.is_none());
        has_task || has_failed && present.apps.get(id).is_some_and(|app| app.instances > 0)
    };
    let apps = import.tree.apps.keys();
    apps.filter(|id| !kept.contains(id) && is_running(id))
        .cloned()
        .collect()
}
