//! The state in ZooKeeper, below `<zk path>/mesoscloud`: a node for each record ([`crate::engine::records`]).
//!
//! All changes that are made together are one transaction. It fails if this Marathon's election node is gone, so a leader can no longer
//! write when another one leads. Only the leader writes, and it knows which nodes there are.
//!
//! ZooKeeper accepts requests of up to 1 MB. A larger record has further nodes (`apps/_web~1`). A larger transaction is first written as a
//! journal, in parts. It counts as done as soon as the node `journal` names them: if the leader ends while it makes the changes, the next
//! one makes them.

use std::collections::HashSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use zookeeper_client as zk;

use super::zookeeper::{self, Ensemble};
use crate::engine::State;
use crate::engine::records::{Change, FOLDERS, decode, encode};

/// The largest node and the largest transaction, in bytes. In the journal, they take a third more.
const MAX_SIZE: usize = 400 * 1024;
const JOURNAL: &str = "journal";
const FRAMEWORK: &str = "framework";

/// Why a Marathon that is elected does not lead.
#[derive(Debug)]
pub enum Trouble {
    ZooKeeper(zk::Error),
    /// It has led, but could not store its state.
    NotStored,
    /// Somebody has to do something.
    Unusable(String),
}

impl From<zk::Error> for Trouble {
    fn from(error: zk::Error) -> Self {
        Self::ZooKeeper(error)
    }
}

/// What the node `journal` contains while a large transaction is made.
#[derive(Serialize, Deserialize)]
struct Journal {
    label: String,
    parts: usize,
}

pub struct Store {
    client: zk::Client,
    acl: zk::Acls<'static>,
    base: String,
    /// This Marathon's election node.
    candidacy: String,
    /// The names of the nodes that there are.
    nodes: HashSet<String>,
}

impl Store {
    /// Opens the store and reads what is in it.
    pub async fn open(
        client: zk::Client,
        ensemble: &Ensemble,
        candidacy: &str,
        state: &mut State,
    ) -> Result<Self, Trouble> {
        let mut store = Self {
            client,
            acl: ensemble.acl(),
            base: ensemble.state_path(),
            candidacy: candidacy.to_owned(),
            nodes: HashSet::from([JOURNAL.to_owned()]),
        };
        if store.client.check_stat(&store.base).await?.is_none() {
            store.refuse_foreign_apps(&ensemble.path).await?;
        }
        let options = zk::CreateMode::Persistent.with_acls(store.acl);
        let folders = FOLDERS.iter().chain([&JOURNAL, &"versions"]);
        let folders: Vec<String> = folders.map(|folder| store.path(folder)).collect();
        try_join_all(folders.iter().map(|folder| store.client.mkdir(folder, &options))).await?;
        store.list_nodes().await?;
        store.finish_journal().await?;
        store.read(state).await?;
        Ok(store)
    }

    fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.base)
    }

    /// The original's data is left alone.
    async fn refuse_foreign_apps(&self, path: &str) -> Result<(), Trouble> {
        let list = async |path: String| match self.client.list_children(&path).await {
            Err(zk::Error::NoNode) => Ok(Vec::new()),
            listed => listed,
        };
        let path = format!("{path}/state");
        let names = list(path.clone()).await?;
        // Marathon up to 1.4 stores everything in one folder, newer ones in folders of folders.
        let mut has_apps = names
            .iter()
            .any(|name| name.starts_with("app:") || name.starts_with("task:"));
        for folder in ["apps", "instance", "pods"] {
            for inner in list(format!("{path}/{folder}")).await? {
                has_apps |= !list(format!("{path}/{folder}/{inner}")).await?.is_empty();
            }
        }
        if has_apps {
            return Err(Trouble::Unusable(format!(
                "ZooKeeper has apps of the original Marathon, in {path}. This one cannot read them, and has changed nothing. To bring \
                 them over, start the original again, and do what marathon/README.md says"
            )));
        }
        Ok(())
    }

    async fn list_nodes(&mut self) -> Result<(), zk::Error> {
        let paths = FOLDERS.map(|folder| self.path(folder));
        let folders = try_join_all(paths.iter().map(|path| self.client.list_children(path)));
        let framework = self.path(FRAMEWORK);
        let (folders, framework) = tokio::try_join!(folders, self.client.check_stat(&framework))?;
        for (folder, names) in FOLDERS.iter().zip(folders) {
            let names = names.into_iter().map(|name| format!("{folder}/{name}"));
            self.nodes.extend(names);
        }
        self.nodes.extend(framework.map(|_| FRAMEWORK.to_owned()));
        Ok(())
    }

    async fn read(&self, state: &mut State) -> Result<(), Trouble> {
        let names = self.nodes.iter().filter(|name| *name != JOURNAL);
        let mut nodes: Vec<(&str, usize, &String)> = names
            .map(|node| {
                let (name, part) = node.split_once('~').unwrap_or((node, "0"));
                (name, part.parse().unwrap_or_default(), node)
            })
            .collect();
        nodes.sort_unstable();
        // The requests are sent at once, and answered in this order. So each record is read while the next ones are on their way.
        let nodes = nodes.into_iter();
        let nodes = nodes.map(|(name, _, node)| (name, self.client.get_data(&self.path(node))));
        let nodes: Vec<_> = nodes.collect();
        let (mut nodes, mut record) = (nodes.into_iter().peekable(), Vec::new());
        while let Some((name, content)) = nodes.next() {
            record.extend(content.await?.0);
            if nodes.peek().is_some_and(|(next, _)| *next == name) {
                continue;
            }
            // A node is created before the transaction that fills it.
            if !record.is_empty() {
                state.restore(name, &record).map_err(|error| {
                    let path = self.path(name);
                    Trouble::Unusable(format!("cannot read {path} in ZooKeeper: {error}"))
                })?;
            }
            record.clear();
        }
        Ok(())
    }

    /// Stores changes. After an error it is not known whether they were stored.
    pub async fn commit(&mut self, changes: Vec<Change>) -> Result<(), zk::Error> {
        let mut transactions = vec![Vec::new()];
        let mut size = 0;
        for (name, content) in changes.into_iter().flat_map(|change| self.divide(change)) {
            let more = name.len() + self.base.len() + content.as_ref().map_or(0, Vec::len);
            if size + more > MAX_SIZE && size > 0 {
                transactions.push(Vec::new());
                size = 0;
            }
            size += more;
            if let Some(last) = transactions.last_mut() {
                last.push((name, content));
            }
        }
        if let [only] = transactions.as_slice() {
            return self.transact(only).await;
        }
        let options = zk::CreateMode::Persistent.with_acls(self.acl);
        let (label, parts) = (Uuid::new_v4().to_string(), transactions.len());
        let journal = Journal { label, parts };
        for (path, transaction) in self.parts_of(&journal).iter().zip(&transactions) {
            let text = |content: &Option<Vec<u8>>| content.as_ref().map(|content| STANDARD.encode(content));
            let changes = transaction.iter().map(|(name, content)| (name, text(content)));
            let part = encode(&changes.collect::<Vec<_>>());
            self.client.create(path, &part, &options).await?;
        }
        self.transact(&[(JOURNAL.to_owned(), Some(encode(&journal)))])
            .await?;
        for transaction in &transactions {
            self.transact(transaction).await?;
        }
        self.clear_journal(&journal).await
    }

    /// Divides a change of a large record into those of its nodes.
    fn divide(&self, (name, content): Change) -> Vec<Change> {
        let node = |part: usize| match part {
            0 => name.clone(),
            part => format!("{name}~{part}"),
        };
        let parts = content.as_deref().unwrap_or_default().chunks(MAX_SIZE);
        let mut changes: Vec<Change> = parts
            .enumerate()
            .map(|(part, content)| (node(part), Some(content.to_vec())))
            .collect();
        let rest = (changes.len()..).map(node);
        changes.extend(
            rest.take_while(|node| self.nodes.contains(node))
                .map(|node| (node, None)),
        );
        changes
    }

    /// Makes all of these changes, or none.
    async fn transact(&mut self, changes: &[Change]) -> Result<(), zk::Error> {
        let options = zk::CreateMode::Persistent.with_acls(self.acl);
        let changes: Vec<_> = changes
            .iter()
            .map(|(name, content)| (name, self.path(name), content))
            .collect();
        let mut transaction = self.client.new_check_writer(&self.candidacy, None)?;
        let mut created = Vec::new();
        for (name, path, content) in &changes {
            if let Some(content) = content {
                // ZooKeeper 3.4 creates no nodes in the transactions of this client. Empty ones mean nothing to a reader.
                if self.nodes.insert((*name).clone()) {
                    created.push(self.client.create(path, &[], &options));
                }
                transaction.add_set_data(path, content, None)?;
            } else if self.nodes.remove(*name) {
                transaction.add_delete(path, None)?;
            }
        }
        // ZooKeeper handles the requests of a session in their order.
        let committed = transaction.commit();
        for created in created {
            match created.await {
                Ok(_) | Err(zk::Error::NodeExists) => {}
                Err(error) => return Err(error),
            }
        }
        committed.await?;
        Ok(())
    }

    fn parts_of(&self, journal: &Journal) -> Vec<String> {
        let parts = 0..journal.parts;
        parts
            .map(|part| self.path(&format!("{JOURNAL}/{}-{part}", journal.label)))
            .collect()
    }

    /// Makes the changes that a leader before has announced.
    async fn finish_journal(&mut self) -> Result<(), Trouble> {
        let (announced, _) = self.client.get_data(&self.path(JOURNAL)).await?;
        let unreadable = |error| Trouble::Unusable(format!("cannot read the journal in ZooKeeper: {error}"));
        if !announced.is_empty() {
            let journal: Journal = decode(&announced).map_err(unreadable)?;
            for path in self.parts_of(&journal) {
                let (part, _) = self.client.get_data(&path).await?;
                let changes: Vec<(String, Option<String>)> = decode(&part).map_err(unreadable)?;
                let content = |text: String| STANDARD.decode(text).unwrap_or_default();
                let changes = changes.into_iter().map(|(name, text)| (name, text.map(content)));
                self.transact(&changes.collect::<Vec<_>>()).await?;
            }
            self.clear_journal(&journal).await?;
        }
        // These were never announced.
        for name in self.client.list_children(&self.path(JOURNAL)).await? {
            zookeeper::delete(&self.client, &self.path(&format!("{JOURNAL}/{name}"))).await?;
        }
        Ok(())
    }

    async fn clear_journal(&mut self, journal: &Journal) -> Result<(), zk::Error> {
        self.transact(&[(JOURNAL.to_owned(), Some(Vec::new()))]).await?;
        for path in self.parts_of(journal) {
            zookeeper::delete(&self.client, &path).await?;
        }
        Ok(())
    }
}
