//! Reads a part of ZooKeeper as it was at one moment, while others go on writing.
//!
//! Nodes are read one after another, so each is looked at again when all have been read, until a round finds that together they are the
//! state at one transaction. What they contain is in a file without a name: ZooKeeper may have more data than this machine has memory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Cursor, Read, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::join3;
use futures::{StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use tokio::task::yield_now;
use zookeeper_client::{Acl, Client, Error, Stat};

use super::acl;
use super::session::{Route, Session, is_transient};

/// Nodes that are read at the same time. Each may have a megabyte.
const PARALLEL: usize = 64;
/// After so many rounds, others write too much.
const MOST_ROUNDS: usize = 100;
/// After so many sessions in which nothing was read, ZooKeeper does not answer.
const MOST_IN_VAIN: usize = 3;
/// What ZooKeeper uses itself.
const RESERVED: &str = "/zookeeper";
/// The owner of a node that belongs to no session, but is deleted some time after its last child.
const CONTAINER: i64 = i64::MIN;

/// A node, as it is stored: a line of JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// Its absolute path.
    pub path: String,
    acl: Vec<String>,
    /// In Base64.
    data: String,
}

impl Node {
    pub fn new(path: &str, acl: &[Acl], data: &[u8]) -> Self {
        Self {
            path: path.to_owned(),
            acl: acl.iter().map(acl::write).collect(),
            data: STANDARD.encode(data),
        }
    }

    pub fn has_data(&self) -> bool {
        !self.data.is_empty()
    }

    /// Whether writing the other node would destroy data of this one.
    pub fn is_overwritten_by(&self, other: &Self) -> bool {
        self.has_data() && self.data != other.data
    }

    /// Its ACL and its data.
    pub fn content(&self) -> Option<(Vec<Acl>, Vec<u8>)> {
        let acl = self
            .acl
            .iter()
            .map(|entry| acl::read(entry))
            .collect::<Option<_>>()?;
        Some((acl, STANDARD.decode(&self.data).ok()?))
    }
}

/// Where a node's line is, and what it is about.
struct Found {
    stat: Stat,
    line: Range<u64>,
}

/// What a node had when it was read.
struct Content {
    stat: Stat,
    children: Vec<String>,
    node: Node,
}

/// The persistent nodes at a path and below it.
pub struct Snapshot {
    nodes: BTreeMap<String, Found>,
    lines: File,
    /// Where this file is.
    folder: PathBuf,
    length: u64,
    /// The transaction after which this was the state.
    pub zxid: i64,
}

impl Snapshot {
    /// Reads them. There are none if the path does not exist. The folder needs room for them.
    pub async fn read(route: Route<'_>, path: &str, folder: &Path) -> Result<Self> {
        let lines = tempfile::tempfile_in(folder);
        let mut snapshot = Self {
            nodes: BTreeMap::new(),
            lines: lines.with_context(|| format!("{} cannot be written to", folder.display()))?,
            folder: folder.to_owned(),
            length: 0,
            zxid: 0,
        };
        let mut unread = BTreeSet::from([path.to_owned()]);
        let mut in_vain = 0;
        loop {
            let before = snapshot.length;
            let read = async {
                let session = Session::open(route).await?;
                snapshot.complete(&session.client, &mut unread).await
            };
            match read.await {
                // ZooKeeper or the network was silent for a moment. What has been read stays.
                Err(error) if is_transient(&error) && in_vain < MOST_IN_VAIN => {
                    in_vain = if snapshot.length > before { 0 } else { in_vain + 1 };
                }
                read => return read.map(|()| snapshot),
            }
        }
    }

    /// Reads these nodes, those below them, and those that have changed meanwhile.
    async fn complete(&mut self, client: &Client, unread: &mut BTreeSet<String>) -> Result<()> {
        for _ in 0..MOST_ROUNDS {
            while !unread.is_empty() {
                let paths = unread.clone();
                let contents = stream::iter(&paths).map(async |path| (path, read_node(client, path).await));
                let mut contents = contents.buffer_unordered(PARALLEL);
                while let Some((path, content)) = contents.next().await {
                    let children = self.note(path, content?);
                    let children = children.with_context(|| {
                        let folder = self.folder.display();
                        format!("ZooKeeper's data cannot be written to {folder}")
                    })?;
                    unread.remove(path);
                    unread.extend(children);
                    // Large nodes take a while, in which the session would be lost.
                    yield_now().await;
                }
            }
            *unread = self.changed(client).await?;
            if unread.is_empty() {
                return Ok(());
            }
        }
        bail!(
            "ZooKeeper's data changes too quickly for a consistent snapshot: try again later, or choose a part of it with --path"
        )
    }

    /// Notes what a node has, or that it is gone. Returns its children that are not known yet.
    fn note(&mut self, path: &str, content: Option<Content>) -> io::Result<Vec<String>> {
        let Some(content) = content else {
            self.forget(path);
            return Ok(Vec::new());
        };
        let children = content.children.iter().map(|name| child(path, name));
        let children: BTreeSet<_> = children.filter(|path| path != RESERVED).collect();
        let known = self.below(path).filter(|known| parent(known) == path);
        let gone: Vec<_> = known
            .filter(|known| !children.contains(*known))
            .cloned()
            .collect();
        for path in gone {
            self.forget(&path);
        }

        let mut line = serde_json::to_vec(&content.node)?;
        line.push(b'\n');
        self.lines.write_all(&line)?;
        let end = self.length + line.len() as u64;
        let (stat, line) = (content.stat, self.length..end);
        self.length = end;
        self.nodes.insert(path.to_owned(), Found { stat, line });
        let is_new = |path: &String| !self.nodes.contains_key(path);
        Ok(children.into_iter().filter(is_new).collect())
    }

    fn forget(&mut self, path: &str) {
        let below: Vec<_> = self.below(path).cloned().collect();
        for path in below.iter().map(String::as_str).chain([path]) {
            self.nodes.remove(path);
        }
    }

    fn below(&self, path: &str) -> impl Iterator<Item = &String> {
        let folder = child(path, "");
        let after = self.nodes.range(folder.clone()..).map(|(path, _)| path);
        after
            .take_while(move |path| path.starts_with(&folder))
            .filter(|path| *path != "/")
    }

    /// The nodes that have to be read again, because they may not be what they were after the newest known transaction.
    async fn changed(&mut self, client: &Client) -> Result<BTreeSet<String>> {
        let stats = self.nodes.values().map(|found| &found.stat);
        let newest = stats.map(|stat| stat.czxid.max(stat.mzxid).max(stat.pzxid)).max();
        self.zxid = newest.unwrap_or_default();
        let now = stream::iter(&self.nodes)
            .map(async |(path, found)| (path, &found.stat, client.check_stat(path).await));
        let mut now = now.buffer_unordered(PARALLEL);
        let mut changed = BTreeSet::new();
        while let Some((path, stat, now)) = now.next().await {
            let now = now.map_err(|error| explained(path, error))?;
            if now.is_some_and(|now| holds_at(self.zxid, stat, &now)) {
                continue;
            }
            changed.insert(path.clone());
            // Only its parent knows when it was deleted.
            if now.is_none() && self.nodes.contains_key(parent(path)) {
                changed.insert(parent(path).to_owned());
            }
        }
        Ok(changed)
    }

    /// The paths of all nodes, parents before their children.
    pub fn paths(&self) -> impl DoubleEndedIterator<Item = &String> {
        self.nodes.keys().filter(|path| *path != "/")
    }

    /// The node at a path.
    pub fn node(&self, path: &str) -> Result<Option<Node>> {
        let Some(found) = self.nodes.get(path) else {
            return Ok(None);
        };
        let line = read_at(&self.lines, &found.line)?;
        Ok(Some(serde_json::from_slice(&line)?))
    }

    /// All nodes, parents before their children.
    pub fn nodes(&self) -> impl Iterator<Item = Result<Node>> {
        self.paths().filter_map(|path| self.node(path).transpose())
    }

    /// How often the data of a node has been changed.
    pub fn version(&self, path: &str) -> Option<i32> {
        self.nodes.get(path).map(|found| found.stat.version)
    }

    /// Whether there is a node at this path.
    pub fn has(&self, path: &str) -> bool {
        self.nodes.contains_key(path)
    }

    /// Whether a node has data.
    pub fn has_data(&self, path: &str) -> bool {
        let found = self.nodes.get(path);
        found.is_some_and(|found| found.stat.data_length > 0)
    }

    /// The length of all lines.
    pub fn size(&self) -> u64 {
        let lines = self.lines().map(|line| line.end - line.start);
        lines.sum()
    }

    /// The lines of all nodes, parents before their children. The node `/` always exists, so it is not among them.
    pub fn reader(&self) -> impl Read {
        Lines {
            file: &self.lines,
            rest: self.lines(),
            line: Cursor::default(),
        }
    }

    fn lines(&self) -> impl Iterator<Item = &Range<u64>> {
        let nodes = self.nodes.iter().filter(|(path, _)| *path != "/");
        nodes.map(|(_, found)| &found.line)
    }
}

struct Lines<'a, I> {
    file: &'a File,
    rest: I,
    line: Cursor<Vec<u8>>,
}

impl<'a, I: Iterator<Item = &'a Range<u64>>> Read for Lines<'a, I> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let length = self.line.read(buffer)?;
            if length > 0 || buffer.is_empty() {
                return Ok(length);
            }
            let Some(next) = self.rest.next() else {
                return Ok(0);
            };
            self.line = Cursor::new(read_at(self.file, next)?);
        }
    }
}

fn read_at(file: &File, place: &Range<u64>) -> io::Result<Vec<u8>> {
    let length = usize::try_from(place.end - place.start).map_err(io::Error::other)?;
    let mut line = vec![0; length];
    file.read_exact_at(&mut line, place.start)?;
    Ok(line)
}

/// Reads a node. A node that belongs to a session goes with it, and so counts as gone.
async fn read_node(client: &Client, path: &str) -> Result<Option<Content>> {
    for _ in 0..MOST_ROUNDS {
        let (children, acl, data) = join3(
            client.get_children(path),
            client.get_acl(path),
            client.get_data(path),
        )
        .await;
        let all = children.and_then(|children| Ok((children, acl?, data?)));
        let ((children, stat), (acl, _), (data, after)) = match all {
            Err(Error::NoNode) => return Ok(None),
            all => all.map_err(|error| explained(path, error))?,
        };
        if stat.ephemeral_owner != 0 && stat.ephemeral_owner != CONTAINER {
            return Ok(None);
        }
        if stat == after {
            ensure!(
                !acl.iter().any(acl::is_hidden),
                "ZooKeeper does not show the ACL of {path}: this needs credentials with the admin permission (`a`)"
            );
            let node = Node::new(path, &acl, &data);
            return Ok(Some(Content { stat, children, node }));
        }
    }
    bail!("{path} in ZooKeeper changes too quickly to be read: try again later")
}

fn explained(path: &str, error: Error) -> anyhow::Error {
    match error {
        Error::NoAuth => anyhow!(
            "ZooKeeper does not allow these credentials to read {path}: use --path to choose a part that they may read"
        ),
        error => anyhow::Error::from(error).context(format!("{path} in ZooKeeper cannot be read")),
    }
}

/// Whether a node that was read had the same content after this transaction, by what is known of it now. One later change does not matter.
fn holds_at(zxid: i64, read: &Stat, now: &Stat) -> bool {
    let is_same = |before: i32, after: i32, last: i64| {
        after == before || after == before.wrapping_add(1) && last > zxid
    };
    read.czxid == now.czxid
        && read.aversion == now.aversion
        && is_same(read.version, now.version, now.mzxid)
        && is_same(read.cversion, now.cversion, now.pzxid)
}

/// Checks a path in ZooKeeper that a user has typed.
pub fn path(text: &str) -> Result<String, &'static str> {
    let parts = text.strip_prefix('/').map(|rest| rest.trim_end_matches('/'));
    match parts {
        Some(parts) if parts.is_empty() || !parts.split('/').any(str::is_empty) => Ok(format!("/{parts}")),
        _ => Err("a path in ZooKeeper begins with /, such as /marathon/my_marathon"),
    }
}

/// Whether a path is another one, or below it.
pub fn is_within(path: &str, folder: &str) -> bool {
    let rest = path.strip_prefix(folder.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The path of a child.
pub fn child(path: &str, name: &str) -> String {
    format!("{}/{name}", path.trim_end_matches('/'))
}

/// The path of the parent.
pub fn parent(path: &str) -> &str {
    match path.rsplit_once('/') {
        Some(("", _)) | None => "/",
        Some((parent, _)) => parent,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_changed_before_the_moment_is_read_again() {
        let read = Stat {
            czxid: 1,
            mzxid: 5,
            pzxid: 5,
            ctime: 0,
            mtime: 0,
            version: 1,
            cversion: 1,
            aversion: 0,
            ephemeral_owner: 0,
            data_length: 0,
            num_children: 1,
        };
        let written = |mzxid, version| Stat {
            mzxid,
            version,
            ..read
        };
        let with_children = |pzxid, cversion| Stat {
            pzxid,
            cversion,
            ..read
        };
        for (now, expected) in [
            (read, true),
            (written(11, 2), true),
            (written(10, 2), false),
            (written(12, 3), false),
            (with_children(11, 2), true),
            (with_children(9, 2), false),
            (with_children(12, 3), false),
            (Stat { aversion: 1, ..read }, false),
            (Stat { czxid: 11, ..read }, false),
        ] {
            assert_eq!(holds_at(10, &read, &now), expected, "{now:?}");
        }
    }

    #[test]
    fn paths_are_below_their_folders() {
        for (path, folder, expected) in [
            ("/a", "/", true),
            ("/a/b", "/a", true),
            ("/a", "/a", true),
            ("/ab", "/a", false),
            ("/a", "/a/b", false),
        ] {
            assert_eq!(is_within(path, folder), expected, "{path} {folder}");
        }
    }

    #[test]
    fn paths_are_absolute() {
        for (text, expected) in [
            ("/", Some("/")),
            ("/marathon/", Some("/marathon")),
            ("/marathon/my_marathon", Some("/marathon/my_marathon")),
            ("marathon", None),
            ("", None),
            ("/a//b", None),
        ] {
            assert_eq!(path(text).ok().as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn paths_lead_to_their_parents() {
        for (path, name, expected) in [("/", "a", "/a"), ("/a", "b", "/a/b")] {
            assert_eq!(child(path, name), expected);
            assert_eq!(parent(expected), path);
        }
    }
}
