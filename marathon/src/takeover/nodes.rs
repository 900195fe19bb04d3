//! A copy of nodes in ZooKeeper, and writes to them, as values. Paths are relative to Marathon's.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::stored::own::node_of_part;

use crate::storage::store::MAX_SIZE;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Node {
    pub data: Vec<u8>,
    /// How often its data has been set.
    pub version: i32,
    /// How often a child has been created or deleted.
    pub children_version: i32,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Nodes(pub BTreeMap<String, Node>);

impl Nodes {
    pub fn data(&self, path: &str) -> Option<&[u8]> {
        self.0.get(path).map(|node| node.data.as_slice())
    }

    /// The nodes whose paths begin with this text. Each comes before its children.
    pub fn starting_with(&self, prefix: &str) -> impl Iterator<Item = (&String, &Node)> + use<'_> {
        let prefix = prefix.to_owned();
        let rest = self.0.range(prefix.clone()..);
        rest.take_while(move |(path, _)| path.starts_with(&prefix))
    }

    /// The nodes below a directory, at any depth.
    pub fn below(&self, directory: &str) -> impl Iterator<Item = (&String, &Node)> + use<'_> {
        self.starting_with(&format!("{directory}/"))
    }

    /// A record, which may take several nodes. Empty nodes mean nothing.
    pub fn record(&self, path: &str) -> Option<Vec<u8>> {
        let parts = (0..).map_while(|part| self.data(&node_of_part(path, part)));
        Some(parts.collect::<Vec<_>>().concat()).filter(|record| !record.is_empty())
    }
}

/// One request. After an error, none of the later ones is made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Write {
    /// Creates empty nodes, unless they exist. ZooKeeper 3.4 creates none in the transactions of this client.
    Create(Vec<String>),
    /// Fails unless a node still has this [`Node::children_version`].
    ExpectChildren(String, i32),
    /// Does all of this, or nothing.
    Transaction(Vec<Operation>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// Fails unless a node still has this [`Node::version`].
    Expect(String, i32),
    Set(String, Vec<u8>),
    /// Fails if the node has children.
    Delete(String),
}

impl Operation {
    /// How many bytes it takes in a request, with Marathon's path.
    pub fn size(&self) -> usize {
        const OVERHEAD_BYTES: usize = 256;
        match self {
            Self::Expect(path, _) | Self::Delete(path) => OVERHEAD_BYTES + path.len(),
            Self::Set(path, data) => OVERHEAD_BYTES + path.len() + data.len(),
        }
    }
}

/// Collects the writes of one command. Each of its transactions expects the version of one node, and each command begins by setting that
/// node. So a command that was overtaken by another one can no longer change anything.
#[derive(Debug)]
pub struct Writer<'a> {
    nodes: &'a Nodes,
    guard: &'static str,
    version: i32,
    pub writes: Vec<Write>,
}

impl<'a> Writer<'a> {
    pub fn new(nodes: &'a Nodes, guard: &'static str) -> Self {
        let found = nodes.0.get(guard);
        let creation = found.is_none().then(|| Write::Create(vec![guard.to_owned()]));
        Self {
            nodes,
            guard,
            version: found.map_or(0, |node| node.version),
            writes: creation.into_iter().collect(),
        }
    }

    fn transact(&mut self, mut operations: Vec<Operation>) {
        operations.insert(0, Operation::Expect(self.guard.to_owned(), self.version));
        self.writes.push(Write::Transaction(operations));
    }

    /// Sets the guarding node, in one transaction with these operations.
    pub fn set_guard(&mut self, data: Vec<u8>, mut operations: Vec<Operation>) {
        operations.push(Operation::Set(self.guard.to_owned(), data));
        self.transact(operations);
        self.version += 1;
    }

    /// Makes operations in as few transactions as their sizes allow.
    pub fn transact_in_parts(&mut self, operations: impl IntoIterator<Item = Operation>) {
        let (mut part, mut size) = (Vec::new(), 0);
        for operation in operations {
            if size + operation.size() > MAX_SIZE && !part.is_empty() {
                self.transact(std::mem::take(&mut part));
                size = 0;
            }
            size += operation.size();
            part.push(operation);
        }
        if !part.is_empty() {
            self.transact(part);
        }
    }

    /// Deletes what was below a directory when the nodes were read.
    pub fn clear(&mut self, directory: &str) {
        let paths: Vec<&String> = self.nodes.below(directory).map(|(path, _)| path).collect();
        self.transact_in_parts(paths.into_iter().rev().cloned().map(Operation::Delete));
    }

    /// Deletes a directory with all that is in it.
    pub fn remove(&mut self, directory: &str) {
        self.clear(directory);
        if self.nodes.0.contains_key(directory) {
            self.transact(vec![Operation::Delete(directory.to_owned())]);
        }
    }

    /// Stores nodes, and the directories around them.
    pub fn put(&mut self, nodes: Vec<(String, Vec<u8>)>) {
        let around = |path: &'_ str| -> Vec<String> {
            let ends = path.match_indices('/').map(|(end, _)| end);
            ends.chain([path.len()])
                .map(|end| path[..end].to_owned())
                .collect()
        };
        let mut paths: Vec<String> = nodes.iter().flat_map(|(path, _)| around(path)).collect();
        paths.sort_unstable();
        paths.dedup();
        paths.retain(|path| path != self.guard);
        self.writes.push(Write::Create(paths));
        self.transact_in_parts(nodes.into_iter().map(|(path, data)| Operation::Set(path, data)));
    }
}

/// The nodes of a record.
pub fn divide(path: &str, record: &[u8]) -> Vec<(String, Vec<u8>)> {
    let parts = record.chunks(MAX_SIZE).enumerate();
    parts
        .map(|(part, data)| (node_of_part(path, part), data.to_vec()))
        .collect()
}
