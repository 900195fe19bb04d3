//! What Marathon's nodes in ZooKeeper say: its framework, its apps, its tasks and their volumes.
//!
//! | | MesosCloud's, below `mesoscloud` | the original from 1.4 on, below `state` | earlier ones, below `state` |
//! |---|---|---|---|
//! | framework | `framework` | `framework-id/b/id` | `framework:id` |
//! | app | `apps/_shop_web`, continued in `apps/_shop_web~1` | `apps/3/shop_web`, `pods/3/shop_web` | `app:shop_web` |
//! | tasks | `tasks/_shop_web` | `instance/7/INSTANCE` | `task:TASK` |
//!
//! After a takeover, a path has the states of both. The node `takeover` says which one counts.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result};
use mesoscloud_marathon_api::record;
use mesoscloud_marathon_api::takeover::{MARK_NODE, Mark, Phase};
use serde::Deserialize;
use serde::de::IgnoredAny;
use sha2::{Digest as _, Sha256};

use super::snapshot::Node;

/// Which Marathon has written a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Writer {
    MesosCloud,
    Original,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// Whose apps it has.
    pub writers: BTreeSet<Writer>,
    pub framework: Option<String>,
    /// The stored definitions of apps and pods, by id.
    pub apps: BTreeMap<String, Vec<u8>>,
    pub tasks: BTreeSet<String>,
    /// The instances that have persistent volumes.
    pub volumes: BTreeSet<String>,
    /// How many records of tasks cannot be read.
    pub unreadable: usize,
}

#[derive(Deserialize)]
struct Tasks {
    tasks: Vec<Task>,
}

#[derive(Deserialize)]
struct Task {
    id: String,
}

/// `Instance.scala` of the original.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Instance {
    tasks_map: BTreeMap<String, InstanceTask>,
    reservation: Option<IgnoredAny>,
}

/// Up to 1.5, the task has the reservation.
#[derive(Deserialize)]
struct InstanceTask {
    reservation: Option<IgnoredAny>,
}

impl Inventory {
    /// Reads the nodes of the Marathon at this path.
    pub fn read(nodes: impl Iterator<Item = Result<Node>>, marathon: &str) -> Result<Self> {
        let (mut inventory, mut original, mut phase) = (Self::default(), Self::default(), None);
        let mut records = BTreeMap::<(String, String), BTreeMap<usize, Vec<u8>>>::new();
        for node in nodes {
            let node = node?;
            let names = below(&node.path, marathon);
            if names.is_empty() || !node.has_data() {
                continue;
            }
            let (_, data) = node.content().context("a ZooKeeper node is unreadable")?;
            match names[..] {
                ["mesoscloud", "framework"] => inventory.framework = record::decode(&data).ok(),
                ["mesoscloud", directory @ ("apps" | "tasks"), name] => {
                    let (name, part) = name.split_once('~').unwrap_or((name, "0"));
                    let parts = records
                        .entry((directory.to_owned(), name.to_owned()))
                        .or_default();
                    parts.insert(part.parse().unwrap_or_default(), data);
                }
                ["state", ref names @ ..] => original.add_original(names, data),
                [MARK_NODE] => phase = record::decode(&data).ok().map(|mark: Mark| mark.phase),
                _ => {}
            }
        }
        for ((directory, name), parts) in records {
            let record: Vec<u8> = parts.into_values().flatten().collect();
            if directory == "apps" {
                inventory.add_app(Writer::MesosCloud, &name, record);
            } else if let Ok(Tasks { tasks }) = record::decode(&record) {
                inventory.tasks.extend(tasks.into_iter().map(|task| task.id));
            } else {
                inventory.unreadable += 1;
            }
        }
        Ok(match phase {
            Some(Phase::Committed) => inventory,
            Some(Phase::Prepared | Phase::Void) => original,
            None => inventory.with(original),
        })
    }

    fn with(mut self, other: Self) -> Self {
        self.writers.extend(other.writers);
        self.framework = other.framework.or(self.framework);
        self.apps = other.apps.into_iter().chain(self.apps).collect();
        self.tasks.extend(other.tasks);
        self.volumes.extend(other.volumes);
        self.unreadable += other.unreadable;
        self
    }

    /// What changes with any app.
    pub fn checksum_of_apps(&self) -> String {
        let mut sum = Sha256::new();
        for (id, definition) in &self.apps {
            sum.update(id);
            sum.update(definition);
        }
        format!("{:x}", sum.finalize())
    }

    fn add_original(&mut self, names: &[&str], data: Vec<u8>) {
        let text = |field: &[u8]| String::from_utf8(field.to_vec()).ok();
        match *names {
            // Its data is removed with the app, while its versions stay.
            ["apps" | "pods", _, name] => self.add_app(Writer::Original, name, data),
            ["framework-id", _, _] => self.framework = field(&data, 1).and_then(text),
            ["instance", _, name] => match serde_json::from_slice::<Instance>(&data) {
                Ok(instance) => {
                    let mut tasks = instance.tasks_map.values();
                    if instance.reservation.is_some() || tasks.any(|task| task.reservation.is_some()) {
                        self.volumes.insert(name.to_owned());
                    }
                    self.tasks.extend(instance.tasks_map.into_keys());
                }
                Err(_) => self.unreadable += 1,
            },
            // The third field of these nodes has their value.
            ["framework:id"] => {
                let id = field(&data, 3).and_then(|value| field(value, 1)).and_then(text);
                self.framework = self.framework.take().or(id);
            }
            [name] => match name.split_once(':') {
                Some(("app", id)) if !id.contains(':') => self.add_app(Writer::Original, id, data),
                Some(("task", id)) => drop(self.tasks.insert(id.to_owned())),
                _ => {}
            },
            _ => {}
        }
    }

    fn add_app(&mut self, writer: Writer, name: &str, definition: Vec<u8>) {
        let id = format!("/{}", name.trim_start_matches('_').replace('_', "/"));
        self.apps.insert(id, definition);
        self.writers.insert(writer);
    }
}

/// Whether nobody would miss this node: a Marathon writes it without any app, or it only tells of the past. What is not known may be missed.
pub fn is_bookkeeping(path: &str, marathon: &str) -> bool {
    match below(path, marathon)[..] {
        [
            "mesoscloud",
            "framework" | "history" | "versions" | "oldest-writer",
            ..,
        ]
        | ["mesoscloud", "groups", "_"] => true,
        ["state", name, ..] => {
            let kind = name.split(':').next().unwrap_or_default();
            [
                "framework",
                "framework-id",
                "group",
                "internal",
                "runtime-configuration",
                "taskFailure",
                "taskFailures",
            ]
            .contains(&kind)
        }
        _ => false,
    }
}

/// The names that lead from Marathon's path to a node; none if it is elsewhere.
fn below<'a>(path: &'a str, marathon: &str) -> Vec<&'a str> {
    let rest = path
        .strip_prefix(marathon)
        .and_then(|rest| rest.strip_prefix('/'));
    rest.map(|rest| rest.split('/').collect()).unwrap_or_default()
}

/// A field of a protobuf message that begins with strings of fewer than 128 bytes.
fn field(mut message: &[u8], number: u8) -> Option<&[u8]> {
    const STRING: u8 = 2;
    while let [tag, length @ ..0x80, rest @ ..] = message
        && tag & 7 == STRING
    {
        let (value, rest) = rest.split_at_checked(usize::from(*length))?;
        if tag >> 3 == number {
            return Some(value);
        }
        message = rest;
    }
    None
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(nodes: &[(&str, &[u8])]) -> Inventory {
        let nodes = nodes.iter().map(|(path, data)| Ok(Node::new(path, &[], data)));
        Inventory::read(nodes, "/m").unwrap()
    }

    fn summary(inventory: &Inventory) -> String {
        let apps: Vec<_> = inventory.apps.keys().collect();
        let Inventory {
            framework,
            tasks,
            volumes,
            unreadable,
            ..
        } = inventory;
        format!("{framework:?} {apps:?} {tasks:?} {volumes:?} {unreadable}").replace('"', "")
    }

    #[test]
    fn the_state_of_every_marathon_is_read() {
        let tasks = record::encode(&json!({"tasks": [{"id": "t1"}, {"id": "t2"}]}));
        let own = read(&[
            ("/m/mesoscloud/framework", &record::encode(&"f")),
            ("/m/mesoscloud/apps/_shop_web", b"x"),
            ("/m/mesoscloud/apps/_never-filled", b""),
            ("/m/mesoscloud/tasks/_damaged", b"x"),
            ("/m/mesoscloud/tasks/_shop_web", &tasks[..5]),
            ("/m/mesoscloud/tasks/_shop_web~1", &tasks[5..]),
            ("/m2/mesoscloud/apps/_other", b"x"),
        ]);
        assert_eq!(summary(&own), "Some(f) [/shop/web] {t1, t2} {} 1");
        let newer = read(&[
            ("/m/state/apps/0/deleted", b""),
            ("/m/state/apps/0/deleted/2026-12-26T18:37:59.955Z", b"x"),
            ("/m/state/apps/1/shop_db", b"x"),
            ("/m/state/framework-id/b/id", b"\x0a\x01f"),
            (
                "/m/state/instance/1/db.1",
                br#"{"tasksMap": {"t1": {}}, "reservation": {"volumeIds": []}}"#,
            ),
            (
                "/m/state/instance/1/db.2",
                br#"{"tasksMap": {"t2": {"reservation": {}}}}"#,
            ),
            ("/m/state/instance/2/waits.1", br#"{"tasksMap": {}}"#),
            ("/m/state/pods/2/pod", b"x"),
        ]);
        assert_eq!(
            summary(&newer),
            "Some(f) [/pod, /shop/db] {t1, t2} {db.1, db.2} 0"
        );
        let older = read(&[
            ("/m/state/app:web", b"x"),
            ("/m/state/app:web:2016-04-01T00:00:00.000Z", b"x"),
            (
                "/m/state/framework:id",
                b"\x0a\x01n\x12\x01u\x1a\x03\x0a\x01f\x20\x00",
            ),
            ("/m/state/task:web.1", b"x"),
        ]);
        assert_eq!(summary(&older), "Some(f) [/web] {web.1} {} 0");
    }

    #[test]
    fn after_a_takeover_only_the_state_that_counts_is_read() {
        for (phase, app, writer) in [
            (Phase::Committed, "/new", Writer::MesosCloud),
            (Phase::Prepared, "/old", Writer::Original),
            (Phase::Void, "/old", Writer::Original),
        ] {
            let inventory = read(&[
                ("/m/mesoscloud/apps/_new", b"x"),
                ("/m/state/apps/1/old", b"x"),
                ("/m/takeover", &record::encode(&Mark::from(phase))),
            ]);
            assert_eq!(inventory.apps.keys().collect::<Vec<_>>(), [app], "{phase:?}");
            assert_eq!(inventory.writers, [writer].into(), "{phase:?}");
        }
    }

    #[test]
    fn only_known_nodes_are_bookkeeping() {
        for (path, expected) in [
            ("/m/mesoscloud/framework", true),
            ("/m/mesoscloud/groups/_", true),
            ("/m/mesoscloud/groups/_shop", false),
            ("/m/mesoscloud/apps/_web", false),
            ("/m/mesoscloud/journal", false),
            ("/m/mesoscloud/of-a-later-release", false),
            ("/m/state/framework:id", true),
            ("/m/state/internal:storage:version", true),
            ("/m/state/group/2/root", true),
            ("/m/state/pods/2/pod", false),
            ("/m/state/app:web", false),
            ("/other/mesoscloud/framework", false),
        ] {
            assert_eq!(is_bookkeeping(path, "/m"), expected, "{path}");
        }
    }
}
