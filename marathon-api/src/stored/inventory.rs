//! What the nodes of any Marathon contain: its framework, its apps, its tasks and their volumes.

use std::collections::{BTreeMap, BTreeSet};

use super::instance::summary;
use super::original::Layout;
use super::own::{Key, OLDEST_WRITER, OWN_DIRECTORY, VERSIONS, part_of_node, task_ids};
use super::record::decode;
use crate::id::unflatten;
use crate::takeover::{MARK_NODE, Mark, Phase};

/// Which Marathon has written a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Writer {
    /// MesosCloud's own.
    MesosCloud,
    /// Any version of the original.
    Original,
}

/// The content of a state. It is collected from the path and the data of each node.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Whose apps it has.
    pub writers: BTreeSet<Writer>,
    /// The id of the framework.
    pub framework: Option<String>,
    /// The stored definitions of apps and pods, by id.
    pub apps: BTreeMap<String, Vec<u8>>,
    /// The ids of the tasks.
    pub tasks: BTreeSet<String>,
    /// The original's instances that have persistent volumes.
    pub volumes: BTreeSet<String>,
    /// How many records of tasks cannot be read.
    pub unreadable: usize,
}

impl FromIterator<(String, Vec<u8>)> for Inventory {
    fn from_iter<I: IntoIterator<Item = (String, Vec<u8>)>>(nodes: I) -> Self {
        let (mut own, mut original, mut phase) = (Self::default(), Self::default(), None);
        let mut records = BTreeMap::<Key, BTreeMap<usize, Vec<u8>>>::new();
        for (path, data) in nodes.into_iter().filter(|(_, data)| !data.is_empty()) {
            if let Some((OWN_DIRECTORY, node)) = path.split_once('/') {
                let (name, part) = part_of_node(node);
                if let Some(key @ (Key::Framework | Key::App(_) | Key::Tasks(_))) = Key::from_name(name) {
                    records.entry(key).or_default().insert(part, data);
                }
            } else if path == MARK_NODE {
                phase = decode(&data).ok().map(|mark: Mark| mark.phase);
            } else {
                original.add_original(&path, data);
            }
        }
        for (key, parts) in records {
            let record: Vec<u8> = parts.into_values().flatten().collect();
            match key {
                Key::Framework => own.framework = decode(&record).ok(),
                Key::App(id) => own.add_app(Writer::MesosCloud, id, record),
                _ => match task_ids(&record) {
                    Ok(ids) => own.tasks.extend(ids),
                    Err(_) => own.unreadable += 1,
                },
            }
        }
        match phase {
            Some(Phase::Committed) => own,
            Some(Phase::Prepared | Phase::Void) => original,
            None => own.with(original),
        }
    }
}

impl Inventory {
    fn with(mut self, other: Self) -> Self {
        self.writers.extend(other.writers);
        self.framework = other.framework.or(self.framework);
        self.apps = other.apps.into_iter().chain(self.apps).collect();
        self.tasks.extend(other.tasks);
        self.volumes.extend(other.volumes);
        self.unreadable += other.unreadable;
        self
    }

    fn add_original(&mut self, path: &str, data: Vec<u8>) {
        for layout in [Layout::Flat, Layout::Nested] {
            let [_, framework, _, tasks] = layout.paths();
            // A migration leaves the old nodes behind.
            if path == framework && (layout == Layout::Nested || self.framework.is_none()) {
                self.framework = layout.framework(&data);
            } else if let Some(name) = path.strip_prefix(tasks).and_then(|it| it.rsplit('/').next()) {
                let found = summary(layout, &data);
                self.unreadable += usize::from(found.is_none());
                let (tasks, is_reserved) = found.unwrap_or_default();
                self.tasks.extend(tasks);
                self.volumes.extend(is_reserved.then(|| name.to_owned()));
            }
        }
        // Earlier versions have longer paths, and stay when their app is deleted.
        if let ["state", "apps" | "pods", _, name] | ["state", "app", name] = names(path)[..] {
            self.add_app(Writer::Original, unflatten(name), data);
        }
    }

    fn add_app(&mut self, writer: Writer, id: String, definition: Vec<u8>) {
        self.apps.insert(id, definition);
        self.writers.insert(writer);
    }
}

/// Whether nobody would miss this node: a Marathon writes it without any app, or it only tells of the past. What is not known may be missed.
pub fn is_bookkeeping(path: &str) -> bool {
    const OF_ORIGINAL: [&str; 7] = [
        "framework",
        "framework-id",
        "group",
        "internal",
        "runtime-configuration",
        "taskFailure",
        "taskFailures",
    ];
    match names(path)[..] {
        [OWN_DIRECTORY, "groups", "_"] => true,
        [OWN_DIRECTORY, name, ..] => ["framework", "history", VERSIONS, OLDEST_WRITER].contains(&name),
        ["state", name, ..] => OF_ORIGINAL.contains(&name),
        _ => false,
    }
}

/// The parts of a path, which Marathon up to 1.3 separates with colons.
fn names(path: &str) -> Vec<&str> {
    path.split(['/', ':']).collect()
}
