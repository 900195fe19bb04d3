//! Where the original keeps what a takeover looks at (`marathon.proto`).
//!
//! | | up to 1.3, each in a `ZKStoreEntry` | from 1.4 on |
//! |---|---|---|
//! | the tree of groups and apps | `group:root` | `group/2/root` |
//! | the framework's id | `framework:id` | `framework-id/b/id` |
//! | deployments | `deployment:ID` | `deployment/7/ID` |
//! | tasks | `task:ID` | `instance/7/ID` |

use std::collections::BTreeSet;
use std::io::Read as _;

use flate2::read::GzDecoder;
use mesoscloud_marathon_api::takeover::MARK_NODE;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::nodes::{Node, Nodes};
use super::protobuf::Message;
use crate::storage::admission::STORAGE_VERSION;
use crate::storage::zookeeper::OWN_DIRECTORY;

/// The directories of the elections. MesosCloud's Marathon and the original since 1.3 use the first, earlier ones the second.
pub const ELECTIONS: [&str; 2] = ["leader-curator", "leader"];
/// How large a compressed value can become.
const MAX_VALUE_BYTES: u64 = 128 << 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Layout {
    Flat,
    Nested,
}

impl Layout {
    /// The layout of the original with this major and minor version.
    pub fn of(version: (u32, u32)) -> Self {
        if version < (1, 4) {
            Self::Flat
        } else {
            Self::Nested
        }
    }

    /// The paths of the root group and of the framework's id, and how those of deployments and of tasks begin.
    fn paths(self) -> [&'static str; 4] {
        match self {
            Self::Flat => [
                "state/group:root",
                "state/framework:id",
                "state/deployment:",
                "state/task:",
            ],
            Self::Nested => [
                "state/group/2/root",
                "state/framework-id/b/id",
                "state/deployment/",
                "state/instance/",
            ],
        }
    }

    /// The value in a node.
    pub fn value(self, data: &[u8]) -> Option<Vec<u8>> {
        if self == Self::Nested {
            return Some(data.to_vec());
        }
        let entry = Message::parse(data)?;
        let (value, is_compressed) = (entry.slices(3).last()?, entry.number(4) == Some(1));
        if !is_compressed {
            return Some(value.to_vec());
        }
        let mut plain = Vec::new();
        GzDecoder::new(value)
            .take(MAX_VALUE_BYTES)
            .read_to_end(&mut plain)
            .ok()?;
        Some(plain)
    }

    /// The version of the root group, unless it cannot be read. There is no node before the first change.
    pub fn root_version(self, nodes: &Nodes) -> Option<Timestamp> {
        let [root, ..] = self.paths();
        let version: Timestamp = Message::parse(&self.value(nodes.data(root)?)?)?
            .text(2)?
            .parse()
            .ok()?;
        // The API shows milliseconds.
        version.to_string().parse().ok()
    }

    pub fn task_nodes(self, nodes: &Nodes) -> impl Iterator<Item = (&String, &Node)> {
        let [.., tasks] = self.paths();
        with_data(nodes, tasks)
    }

    pub fn stamp(self, nodes: &Nodes) -> Stamp {
        let [root, framework, deployments, _] = self.paths();
        let value = |path| self.value(nodes.data(path)?).filter(|value| !value.is_empty());
        Stamp {
            root: value(root).map(|root| format!("{:x}", Sha256::digest(root))),
            framework: value(framework).and_then(|id| Message::parse(&id)?.text(1)),
            deployments: with_data(nodes, deployments)
                .map(|(path, _)| path.clone())
                .collect(),
        }
    }
}

fn with_data<'a>(nodes: &'a Nodes, prefix: &str) -> impl Iterator<Item = (&'a String, &'a Node)> + use<'a> {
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
        || path == STORAGE_VERSION
        || is_of(Layout::Flat)
        || is_of(Layout::Nested)
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::write::GzEncoder;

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
    fn a_large_value_of_an_early_version_is_compressed() {
        let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(b"value").unwrap();
        let value = encoder.finish().unwrap();
        let entry = [
            &[0x1a, u8::try_from(value.len()).unwrap()],
            value.as_slice(),
            b"\x20\x01",
        ]
        .concat();
        assert_eq!(Layout::Flat.value(&entry).unwrap(), b"value");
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
