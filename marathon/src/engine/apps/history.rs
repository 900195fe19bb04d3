//! Earlier versions of groups.
//!
//! Each change leaves an [`Undo`] with what it replaced, so the history costs as much as the changes, not as the tree. A group's earlier
//! version is its present state with the later changes undone. If one of them is no longer known, neither is that version.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::size::json_size;
use super::tree::{Group, ROOT, Tree, is_within, path_to_root};

/// How many versions each group lists.
pub const MAX_VERSIONS: usize = 25;
/// How many changes are kept in all, and how large they can be together as JSON. Beyond that, the oldest are forgotten.
pub const MAX_CHANGES: usize = 5000;
pub const MAX_BYTES: usize = 8 << 20;
/// For how many days a group's rollback can bring back a deleted app. Its definitions then expire, because their variables may be secret.
pub const DELETED_APP_DAYS: u64 = 7;
const DELETED_APP_RETENTION: Duration = Duration::from_secs(DELETED_APP_DAYS * 24 * 3600);

/// The groups and apps that one change touched, as they were before it. `None` is one that did not exist.
#[derive(Debug, Serialize, Deserialize)]
pub struct Undo {
    /// The version that the change led to.
    version: String,
    groups: Vec<(String, Option<Group>)>,
    apps: Vec<(String, Definition)>,
}

/// An app before a change.
#[derive(Debug, Serialize, Deserialize)]
enum Definition {
    /// An older release cannot read a change with this variant and discards it, so it offers no incomplete version either.
    Expired,
    #[serde(untagged)]
    Known(Option<Shared<App>>),
}

#[derive(Debug, Default)]
pub struct History {
    /// The last versions of each group, the newest first.
    versions: BTreeMap<String, Vec<String>>,
    /// The changes that some group lists, by their versions, each with its size.
    changes: BTreeMap<String, (Undo, usize)>,
    bytes: usize,
}

impl History {
    /// The last versions of a group, the newest first.
    pub fn versions(&self, group: &str) -> &[String] {
        self.versions.get(group).map(Vec::as_slice).unwrap_or_default()
    }

    pub fn change(&self, version: &str) -> Option<&Undo> {
        self.changes.get(version).map(|(undo, _)| undo)
    }

    pub fn restore_versions(&mut self, group: String, versions: Vec<String>) {
        self.versions.insert(group, versions);
    }

    pub fn insert(&mut self, undo: Undo) {
        let size = json_size(&undo, MAX_BYTES);
        self.remove(&undo.version);
        self.bytes += size;
        self.changes.insert(undo.version.clone(), (undo, size));
    }

    /// Whether the last change is known. It is not if a release without a history has led in between, and such a release does not
    /// list all changes of a group, so the earlier ones are of no use.
    fn is_continuous(&self) -> bool {
        let last = self.versions(ROOT).first();
        last.is_some_and(|version| self.changes.contains_key(version))
    }

    /// Records the change from `original` to `target`. Returns the versions of the changes that are forgotten for it.
    pub fn record(&mut self, version: &str, original: &Tree, target: &Tree) -> Vec<String> {
        let mut forgotten = if self.is_continuous() {
            Vec::new()
        } else {
            self.forget_changes()
        };
        let apps = replaced(&original.apps, &target.apps).into_iter();
        let undo = Undo {
            version: version.to_owned(),
            groups: replaced(&original.groups, &target.groups),
            apps: apps.map(|(id, app)| (id, Definition::Known(app))).collect(),
        };
        let mut unlisted = BTreeSet::new();
        for (id, _) in &undo.groups {
            if target.groups.contains_key(id) {
                let versions = self.versions.entry(id.clone()).or_default();
                versions.insert(0, version.to_owned());
                unlisted.extend(versions.drain(versions.len().min(MAX_VERSIONS)..));
            } else {
                unlisted.extend(self.versions.remove(id).unwrap_or_default());
            }
        }
        self.insert(undo);
        unlisted.retain(|version| !self.is_listed(version) && self.remove(version));
        forgotten.extend(unlisted);
        while (self.bytes > MAX_BYTES || self.changes.len() > MAX_CHANGES)
            && let Some((oldest, (_, size))) = self.changes.pop_first()
        {
            self.bytes -= size;
            forgotten.push(oldest);
        }
        forgotten
    }

    /// Forgets all changes, and returns their versions.
    pub fn forget_changes(&mut self) -> Vec<String> {
        self.bytes = 0;
        std::mem::take(&mut self.changes).into_keys().collect()
    }

    /// Removes all definitions of the apps that were deleted [`DELETED_APP_DAYS`] ago. `apps` are the present ones. Returns the versions of
    /// the changes that contained them.
    pub fn expire(&mut self, apps: &BTreeMap<String, Shared<App>>, now: Timestamp) -> Vec<String> {
        // Going back in time: whether an app was absent after the change, or its next definition has expired.
        let mut deleted: HashMap<&str, bool> = HashMap::new();
        let mut due: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (version, (undo, _)) in self.changes.iter().rev() {
            let is_old = version
                .parse()
                .is_ok_and(|at| now.since(at) >= DELETED_APP_RETENTION);
            for (index, (id, definition)) in undo.apps.iter().enumerate() {
                let is_deleted = deleted.entry(id).or_insert_with(|| !apps.contains_key(id));
                // If none of the app's groups lists the change, its deletion may be forgotten, and no rollback needs the definition.
                let is_needed = || path_to_root(id).any(|group| self.versions(group).contains(version));
                match definition {
                    Definition::Known(Some(_)) if is_old && (*is_deleted || !is_needed()) => {
                        due.entry(version.clone()).or_default().push(index);
                        *is_deleted = true;
                    }
                    Definition::Known(Some(_)) => *is_deleted = false,
                    Definition::Known(None) | Definition::Expired => *is_deleted = true,
                }
            }
        }
        for (version, indexes) in &due {
            if let Some((mut undo, size)) = self.changes.remove(version) {
                self.bytes -= size;
                for index in indexes {
                    undo.apps[*index].1 = Definition::Expired;
                }
                self.insert(undo);
            }
        }
        due.into_keys().collect()
    }

    fn is_listed(&self, version: &str) -> bool {
        let mut groups = self.change(version).into_iter().flat_map(|undo| &undo.groups);
        groups.any(|(id, _)| self.versions(id).iter().any(|listed| listed == version))
    }

    fn remove(&mut self, version: &str) -> bool {
        let removed = self.changes.remove(version);
        removed.map(|(_, size)| self.bytes -= size).is_some()
    }

    /// Takes a group with its contents from its `present` state back to the one after the change with this version, which may have been
    /// a change of another group. Returns `None` if that state is not known exactly.
    pub fn rewind(&self, group: &str, version: &str, mut present: Tree) -> Option<Tree> {
        if !self.is_continuous() || !self.changes.contains_key(version) {
            return None;
        }
        // A group that has been deleted since then lists nothing of that time, but those around it do.
        let later = path_to_root(group).find_map(|group| {
            let versions = self.versions(group);
            let count = versions.iter().position(|listed| listed.as_str() <= version)?;
            Some(&versions[..count])
        })?;
        let mut expired = BTreeSet::new();
        for version in later {
            let undo = self.change(version)?;
            for (id, old) in undo.groups.iter().filter(|(id, _)| is_within(id, group)) {
                put_back(&mut present.groups, id, old.as_ref());
            }
            for (id, old) in undo.apps.iter().filter(|(id, _)| is_within(id, group)) {
                if let Definition::Known(old) = old {
                    put_back(&mut present.apps, id, old.as_ref());
                    expired.remove(id);
                } else {
                    expired.insert(id);
                }
            }
        }
        expired.is_empty().then_some(present)
    }
}

fn replaced<T: Clone>(
    original: &BTreeMap<String, T>,
    target: &BTreeMap<String, T>,
) -> Vec<(String, Option<T>)> {
    let added = target.keys().filter(|id| !original.contains_key(*id));
    let ids = original.keys().chain(added);
    ids.map(|id| (id.clone(), original.get(id).cloned())).collect()
}

fn put_back<T: Clone>(map: &mut BTreeMap<String, T>, id: &str, old: Option<&T>) {
    match old {
        Some(old) => map.insert(id.to_owned(), old.clone()),
        None => map.remove(id),
    };
}
