//! Finds Marathon's state among the nodes of a ZooKeeper or of an archive.

use anyhow::{Context as _, Result};
use mesoscloud_marathon_api::stored::inventory::{self, Inventory};
use sha2::{Digest as _, Sha256};

use super::snapshot::Node;

/// Reads the nodes of the Marathon at this path.
pub fn inventory(nodes: impl Iterator<Item = Result<Node>>, marathon: &str) -> Result<Inventory> {
    let read = |node: Node| {
        let Some(path) = below(&node.path, marathon).filter(|_| node.has_data()) else {
            return Ok(None);
        };
        let (_, data) = node.content().context("a ZooKeeper node is unreadable")?;
        Ok(Some((path.to_owned(), data)))
    };
    nodes.filter_map(|node| node.and_then(read).transpose()).collect()
}

/// What changes with any app.
pub fn checksum_of_apps(inventory: &Inventory) -> String {
    let mut sum = Sha256::new();
    for (id, definition) in &inventory.apps {
        sum.update(id);
        sum.update(definition);
    }
    format!("{:x}", sum.finalize())
}

/// Whether a node belongs to the Marathon at this path, and nobody would miss it.
pub fn is_bookkeeping(path: &str, marathon: &str) -> bool {
    below(path, marathon).is_some_and(inventory::is_bookkeeping)
}

fn below<'a>(path: &'a str, marathon: &str) -> Option<&'a str> {
    path.strip_prefix(marathon)?.strip_prefix('/')
}

#[cfg(test)]
mod tests {
    use mesoscloud_marathon_api::stored::inventory::Writer;
    use mesoscloud_marathon_api::stored::record;
    use mesoscloud_marathon_api::takeover::{Mark, Phase};
    use serde_json::json;

    use super::*;

    fn read(nodes: &[(&str, &[u8])]) -> Inventory {
        let nodes = nodes.iter().map(|(path, data)| Ok(Node::new(path, &[], data)));
        inventory(nodes, "/m").unwrap()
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
    fn divided_damaged_and_unusual_nodes_are_read() {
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
