//! Finds what a takeover looks at among the original's nodes.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::stored::original::{ELECTIONS, Layout, MIGRATION_MARK, STORAGE_VERSION};
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::takeover::MARK_NODE;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::nodes::{Node, Nodes};

/// The nodes that have data, and whose paths begin with this text.
pub fn with_data<'a>(
    nodes: &'a Nodes,
    prefix: &str,
) -> impl Iterator<Item = (&'a String, &'a Node)> + use<'a> {
    nodes
        .starting_with(prefix)
        .filter(|(_, node)| !node.data.is_empty())
}

/// What every change of a definition changes. Tasks are no part of it, so an app that fails all the time does not prevent a takeover.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// A checksum of the root group, which contains the version of each app.
    pub root: Option<String>,
    pub framework: Option<String>,
    deployments: BTreeSet<String>,
}

impl Stamp {
    pub fn of(layout: Layout, nodes: &Nodes) -> Self {
        let [root, framework, deployments, _] = layout.paths();
        let root = nodes.data(root).and_then(|data| layout.value(data));
        Self {
            root: root
                .filter(|root| !root.is_empty())
                .map(|root| format!("{:x}", Sha256::digest(root))),
            framework: nodes.data(framework).and_then(|data| layout.framework(data)),
            deployments: with_data(nodes, deployments)
                .map(|(path, _)| path.clone())
                .collect(),
        }
    }

    /// Whether nothing has changed since an earlier moment. The node of a deployment can outlast it.
    pub fn is_unchanged_since(&self, earlier: &Self) -> bool {
        (&self.root, &self.framework) == (&earlier.root, &earlier.framework)
            && self.deployments.is_subset(&earlier.deployments)
    }
}

/// The `host:port` of each Marathon that stands for election, the leading one first.
pub fn candidates(nodes: &Nodes) -> Vec<String> {
    let number = |path: &str| path.rsplit(['-', '_']).next()?.parse::<u64>().ok();
    let mut addresses = Vec::new();
    for election in ELECTIONS {
        let mut candidates: Vec<_> = nodes.below(election).collect();
        candidates.sort_by_key(|(path, _)| number(path).unwrap_or(u64::MAX));
        for (_, node) in candidates {
            let address = String::from_utf8_lossy(&node.data).into_owned();
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
    }
    addresses
}

/// Whether a takeover needs this node, or one below it. The original's earlier versions are by far the most of its data.
pub fn is_needed(path: &str) -> bool {
    let top = path.split('/').next().unwrap_or_default();
    let leads_to = |wanted: &str| {
        wanted
            .strip_prefix(path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let is_of = |layout: Layout| {
        let [.., deployments, tasks] = layout.paths();
        layout.paths().into_iter().any(leads_to) || path.starts_with(deployments) || path.starts_with(tasks)
    };
    ELECTIONS.contains(&top)
        || [MARK_NODE, OWN_DIRECTORY].contains(&top)
        || [STORAGE_VERSION, MIGRATION_MARK].contains(&path)
        || is_of(Layout::Flat)
        || is_of(Layout::Nested)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_versions_are_not_read() {
        for (path, expected) in [
            ("state", true),
            ("state/group/2", true),
            ("state/group/2/root", true),
            ("state/group/2/root/1970-01-01T00:00:00Z", false),
            ("state/group:root", true),
            ("state/group:root:2016-04-01T00:00:00.000Z", false),
            ("state/instance", true),
            ("state/instance/7/web.instance-1", true),
            ("state/task:web.1", true),
            ("state/taskFailure:web", false),
            ("state/apps", false),
            ("other", false),
        ] {
            assert_eq!(is_needed(path), expected, "{path}");
        }
    }

    #[test]
    fn the_candidate_with_the_lowest_number_leads() {
        let nodes = [
            ("leader-curator/_c_a-latch-0000000010", "b:1"),
            ("leader-curator/_c_b-latch-0000000009", "a:1"),
            // Version 1.3 keeps earlier ones from leading with such a node.
            ("leader/member_-00000000", "a:1"),
        ];
        let node = |data: &str| Node {
            data: data.into(),
            ..Node::default()
        };
        let nodes = Nodes(nodes.map(|(path, data)| (path.to_owned(), node(data))).into());
        assert_eq!(candidates(&nodes), ["a:1", "b:1"]);
    }
}
