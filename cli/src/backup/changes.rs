//! What a restore changes in ZooKeeper, and how.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, bail};
use futures::future::BoxFuture;
use futures::{FutureExt as _, TryFutureExt as _};
use tokio::task::yield_now;
use zookeeper_client::{Acl, Acls, Client, CreateMode, Error};

use super::archive::Archive;
use super::snapshot::{Snapshot, is_within, parent};

/// Bytes that are sent before an answer is awaited. ZooKeeper ends a session of which it hears nothing.
const BATCH: usize = 1 << 20;

/// What is restored of an archive.
#[derive(Debug)]
pub struct Part {
    /// Everything is at this path or below it.
    pub path: String,
    /// Only nodes in these subtrees are written.
    pub written: Vec<String>,
    /// In these subtrees, nodes that the archive does not have are deleted.
    pub complete: Vec<String>,
    /// Where Marathon has its state.
    pub marathon: String,
}

impl Part {
    /// Whether any of Marathon's state is in it.
    pub fn has_marathon(&self) -> bool {
        is_within(&self.marathon, &self.path) || is_within(&self.path, &self.marathon)
    }
}

/// The difference between ZooKeeper and an archive.
#[derive(Debug, Default)]
pub struct Changes {
    /// Nodes that are written, with their present versions if they exist. A node that somebody has changed since is in no copy, so it stays.
    written: BTreeMap<String, Option<i32>>,
    /// Nodes that are deleted, with their versions.
    deleted: BTreeMap<String, Option<i32>>,
    /// Those of both whose present data is gone afterwards.
    lost: Vec<String>,
    /// Nodes of the archive that have others below them.
    folders: BTreeSet<String>,
}

impl Changes {
    /// Compares an archive with what ZooKeeper has now.
    pub async fn find(archive: &Archive, now: &Snapshot, part: &Part) -> Result<Self> {
        let (mut changes, mut kept) = (Self::default(), BTreeSet::new());
        for node in archive.nodes()? {
            let node = node?;
            yield_now().await;
            if !part.written.iter().any(|subtree| is_within(&node.path, subtree)) {
                continue;
            }
            changes.folders.insert(parent(&node.path).to_owned());
            let present = now.node(&node.path)?;
            if present.as_ref() != Some(&node) {
                changes.written.insert(node.path.clone(), now.version(&node.path));
            }
            if present.is_some_and(|present| present.is_overwritten_by(&node)) {
                changes.lost.push(node.path.clone());
            }
            kept.insert(node.path);
        }
        let others = now
            .paths()
            .filter(|path| part.complete.iter().any(|subtree| is_within(path, subtree)));
        for path in others.filter(|path| !kept.contains(*path)) {
            changes.deleted.insert(path.clone(), now.version(path));
            changes.lost.extend(now.has_data(path).then(|| path.clone()));
        }
        Ok(changes)
    }

    /// Whether ZooKeeper has all of it already.
    pub fn is_empty(&self) -> bool {
        self.written.is_empty() && self.deleted.is_empty()
    }

    /// How many nodes differ.
    pub fn number(&self) -> usize {
        self.written.len() + self.deleted.len()
    }

    /// The nodes whose data is overwritten or deleted.
    pub fn lost(&self) -> impl Iterator<Item = &String> {
        self.lost.iter()
    }

    /// The subtrees in which something changes: Marathon's, and those of each other program.
    pub fn subtrees(&self, part: &Part) -> BTreeSet<String> {
        let subtree = |path: &String| {
            let ends = path
                .match_indices('/')
                .map(|(end, _)| end)
                .skip(1)
                .chain([path.len()]);
            let mut above = ends
                .map(|end| &path[..end])
                .filter(|above| is_within(above, &part.path));
            // The directories above Marathon's may have other programs in them.
            above
                .find(|above| *above == part.marathon || !is_within(&part.marathon, above))
                .map(str::to_owned)
        };
        self.written
            .keys()
            .chain(self.deleted.keys())
            .filter_map(subtree)
            .collect()
    }

    /// Makes the changes. If that is interrupted, the rest can be made later.
    pub async fn make(&self, client: &Client, archive: &Archive, part: &Part) -> Result<()> {
        let mut batch = Batch::new(client);
        for (path, version) in self.deleted.iter().rev() {
            batch.add(path, Request::Delete(*version)).await?;
        }
        let above = parent(&part.path);
        if above != "/" && !self.written.is_empty() {
            let folder = CreateMode::Persistent.with_acls(Acls::anyone_all());
            client.mkdir(above, &folder).await?;
        }
        let open = || Acls::anyone_all().to_vec();
        // A folder that keeps others out gets its ACL after everything below it.
        let mut closed = Vec::new();
        for node in archive.nodes()? {
            let node = node?;
            // Large nodes take a while, in which the session would be lost.
            yield_now().await;
            let Some(version) = self.written.get(&node.path) else {
                continue;
            };
            let (acl, data) = node.content().context("a ZooKeeper node is unreadable")?;
            let is_later = self.folders.contains(&node.path) && acl != open();
            if version.is_some() {
                batch.add(&node.path, Request::SetData(data, *version)).await?;
            } else {
                let acl = if is_later { open() } else { acl.clone() };
                batch.add(&node.path, Request::Create(data, acl)).await?;
            }
            if is_later {
                closed.push((node.path, acl));
            } else if version.is_some() {
                batch.add(&node.path, Request::SetAcl(acl)).await?;
            }
        }
        for (path, acl) in closed.into_iter().rev() {
            batch.add(&path, Request::SetAcl(acl)).await?;
        }
        batch.send().await
    }
}

enum Request {
    Create(Vec<u8>, Vec<Acl>),
    SetData(Vec<u8>, Option<i32>),
    SetAcl(Vec<Acl>),
    Delete(Option<i32>),
}

impl Request {
    /// Sends the request at once. ZooKeeper handles those of a session in their order.
    fn send<'a>(&self, client: &'a Client, path: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        match self {
            Self::Create(data, acl) => {
                let options = CreateMode::Persistent.with_acls(Acls::new(acl));
                client.create(path, data, &options).map_ok(drop).boxed()
            }
            Self::SetData(data, version) => client.set_data(path, data, *version).map_ok(drop).boxed(),
            Self::SetAcl(acl) => client.set_acl(path, acl, None).map_ok(drop).boxed(),
            Self::Delete(version) => client.delete(path, *version).boxed(),
        }
    }
}

/// Requests that are sent together.
struct Batch<'a> {
    client: &'a Client,
    requests: Vec<(String, Request)>,
    size: usize,
}

impl<'a> Batch<'a> {
    fn new(client: &'a Client) -> Self {
        Self {
            client,
            requests: Vec::new(),
            size: 0,
        }
    }

    async fn add(&mut self, path: &str, request: Request) -> Result<()> {
        self.size += path.len();
        if let Request::Create(data, _) | Request::SetData(data, _) = &request {
            self.size += data.len();
        }
        self.requests.push((path.to_owned(), request));
        if self.size < BATCH {
            return Ok(());
        }
        self.send().await
    }

    async fn send(&mut self) -> Result<()> {
        let requests = std::mem::take(&mut self.requests);
        self.size = 0;
        let requests = requests.iter();
        let sent: Vec<_> = requests
            .map(|(path, request)| (path, request, request.send(self.client, path)))
            .collect();
        for (path, request, done) in sent {
            match done.await {
                Ok(()) => {}
                // Somebody else has deleted it, or uses it.
                Err(Error::NoNode | Error::NotEmpty) if matches!(request, Request::Delete(_)) => {}
                Err(Error::NoAuth) => bail!("ZooKeeper does not allow these credentials to change {path}"),
                Err(error) => return Err(error).context(format!("{path} in ZooKeeper cannot be written")),
            }
        }
        Ok(())
    }
}
