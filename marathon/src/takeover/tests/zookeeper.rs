//! A copy of nodes that accepts and rejects writes as ZooKeeper does.

use mesoscloud_marathon_api::stored::original::STORAGE_VERSION;
use mesoscloud_marathon_api::takeover::{MARK_NODE, Report};

use crate::storage::admission::check_takeover;
use crate::takeover::nodes::{Node, Nodes, Operation, Write};
use crate::takeover::plan::{Plan, Stop};

impl Nodes {
    /// Sets a node as another program would.
    pub(super) fn set(&mut self, path: &str, data: &[u8]) {
        for (end, _) in path.match_indices('/').chain([(path.len(), "")]) {
            assert!(self.apply(&Write::Create(vec![path[..end].to_owned()])));
        }
        assert!(self.operate(&Operation::Set(path.to_owned(), data.to_vec())));
    }

    pub(super) fn remove(&mut self, path: &str) {
        assert!(self.operate(&Operation::Delete(path.to_owned())));
    }

    /// Returns whether the parent exists.
    fn count_child(&mut self, path: &str) -> bool {
        let Some((parent, _)) = path.rsplit_once('/') else {
            return true;
        };
        self.0
            .get_mut(parent)
            .map(|node| node.children_version += 1)
            .is_some()
    }

    fn operate(&mut self, operation: &Operation) -> bool {
        match operation {
            Operation::Expect(path, version) => self.0.get(path).is_some_and(|node| node.version == *version),
            Operation::Set(path, data) => {
                let set = |node: &mut Node| (node.data, node.version) = (data.clone(), node.version + 1);
                self.0.get_mut(path).map(set).is_some()
            }
            Operation::Delete(path) => {
                self.below(path).next().is_none() && self.0.remove(path).is_some() && self.count_child(path)
            }
        }
    }

    /// Returns whether ZooKeeper would accept it.
    pub(super) fn apply(&mut self, write: &Write) -> bool {
        match write {
            Write::Create(paths) => paths.iter().all(|path| {
                self.0.contains_key(path)
                    || self.count_child(path) && self.0.insert(path.clone(), Node::default()).is_none()
            }),
            Write::ExpectChildren(path, version) => self
                .0
                .get(path)
                .is_some_and(|node| node.children_version == *version),
            Write::Transaction(operations) => {
                let mut changed = self.clone();
                let is_accepted = operations.iter().all(|operation| changed.operate(operation));
                if is_accepted {
                    *self = changed;
                }
                is_accepted
            }
        }
    }

    pub(super) fn run(&mut self, command: impl Fn(&Self) -> Result<Plan, Stop>) -> Report {
        match command(self) {
            Ok(Plan { writes, report, .. }) => {
                assert!(writes.iter().all(|write| self.apply(write)));
                report
            }
            Err(stop) => *stop.report,
        }
    }

    pub(super) fn admits_own(&self) -> bool {
        match check_takeover(self.data(MARK_NODE), self.data(STORAGE_VERSION)) {
            Ok(is_taken_over) => is_taken_over || self.0.contains_key("mesoscloud"),
            Err(_) => false,
        }
    }

    pub(super) fn contents(&self, directory: &str) -> Vec<(&String, &Vec<u8>)> {
        self.below(directory)
            .map(|(path, node)| (path, &node.data))
            .collect()
    }
}
