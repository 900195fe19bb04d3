//! The state in ZooKeeper, below `<zk path>/mesoscloud`: a node for each record ([`crate::engine::stored::records`]).
//!
//! All changes that are made together are one transaction. It fails if this Marathon's election node is gone, so a leader can no longer
//! write when another one leads. Only the leader writes, and it knows which nodes there are. A transaction whose connection breaks is
//! repeated.
//!
//! ZooKeeper accepts requests of up to 1 MB. A larger record has further nodes (`apps/_web~1`). A larger transaction is first written as a
//! journal, in parts. It counts as done as soon as the node `journal` names them: if the leader ends while it makes the changes, the next
//! one makes them.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::future::try_join_all;
use mesoscloud_marathon_api::stored::own::{DIRECTORIES, VERSIONS, node_of_part, part_of_node};
use mesoscloud_marathon_api::stored::record::{decode, encode};
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use zookeeper_client as zk;

use super::admission::check_admission;
use super::compatibility::check_revision;
use super::error::StorageError;
use super::zookeeper::{self, Ensemble, retry};
use crate::engine::State;
use crate::engine::stored::records::Change;

/// The largest node and the largest transaction, in bytes. In the journal, they take a third more.
pub const MAX_SIZE: usize = 400 * 1024;
const JOURNAL: &str = "journal";
const FRAMEWORK: &str = "framework";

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
    nodes: BTreeSet<String>,
}

impl Store {
    /// Opens the store and reads what is in it.
    pub async fn open(
        client: zk::Client,
        ensemble: &Ensemble,
        candidacy: &str,
        state: &mut State,
    ) -> Result<Self, StorageError> {
        let mut store = Self {
            client,
            acl: ensemble.acl(),
            base: ensemble.state_path(),
            candidacy: candidacy.to_owned(),
            nodes: BTreeSet::from([JOURNAL.to_owned()]),
        };
        // A newer release may have led while this one waited for its turn.
        check_revision(&store.client, ensemble).await?;
        check_admission(&store.client, ensemble).await?;
        let options = zk::CreateMode::Persistent.with_acls(store.acl);
        let directories = DIRECTORIES.iter().chain([&JOURNAL, &VERSIONS]);
        let directories: Vec<String> = directories.map(|directory| store.path(directory)).collect();
        try_join_all(
            directories
                .iter()
                .map(|directory| store.client.mkdir(directory, &options)),
        )
        .await?;
        store.list_nodes().await?;
        store.finish_journal().await?;
        store.read(state).await?;
        Ok(store)
    }

    fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.base)
    }

    async fn list_nodes(&mut self) -> Result<(), zk::Error> {
        let paths = DIRECTORIES.map(|directory| self.path(directory));
        let directories = try_join_all(paths.iter().map(|path| self.client.list_children(path)));
        let framework = self.path(FRAMEWORK);
        let (directories, framework) = tokio::try_join!(directories, self.client.check_stat(&framework))?;
        for (directory, names) in DIRECTORIES.iter().zip(directories) {
            let names = names.into_iter().map(|name| format!("{directory}/{name}"));
            self.nodes.extend(names);
        }
        self.nodes.extend(framework.map(|_| FRAMEWORK.to_owned()));
        Ok(())
    }

    async fn read(&self, state: &mut State) -> Result<(), StorageError> {
        let names = self.nodes.iter().filter(|name| *name != JOURNAL);
        let mut nodes: Vec<(&str, usize, &String)> = names
            .map(|node| {
                let (name, part) = part_of_node(node);
                (name, part, node)
            })
            .collect();
        nodes.sort_unstable();
        // The requests are sent at once, and the responses come in this order. So each record is read while the next ones are on their way.
        let nodes = nodes.into_iter();
        let nodes = nodes.map(|(name, _, node)| (name, self.client.get_data(&self.path(node))));
        let nodes: Vec<_> = nodes.collect();
        let mut nodes = nodes.into_iter().peekable();
        let (mut record, mut was_written, mut is_denied) = (Vec::new(), false, false);
        while let Some((name, content)) = nodes.next() {
            match content.await {
                Ok((content, stat)) => {
                    // A node is created before the transaction that fills it.
                    was_written |= stat.version > 0 || !content.is_empty();
                    record.extend(content);
                }
                Err(zk::Error::NoAuth) => is_denied = true,
                Err(error) => return Err(error.into()),
            }
            if nodes.peek().is_some_and(|(next, _)| *next == name) {
                continue;
            }
            let restored = match (is_denied, was_written) {
                (true, _) => Err("its ACL denies access".to_owned()),
                (false, true) => state.restore(name, &record),
                (false, false) => Ok(()),
            };
            if let Err(error) = restored {
                let consequence = state.mark_unreadable(name, error.clone());
                tracing::error!(
                    "cannot read {} in ZooKeeper, because {error}; {consequence}",
                    self.path(name)
                );
            }
            (record, was_written, is_denied) = (Vec::new(), false, false);
        }
        state.complete_restore();
        Ok(())
    }

    /// Stores changes. After an error it is not known whether they were stored.
    pub async fn commit(&mut self, changes: Vec<Change>) -> Result<(), StorageError> {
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
        for (part, transaction) in transactions.iter().enumerate() {
            let path = &self.part_of(&journal, part);
            let text = |content: &Option<Vec<u8>>| content.as_ref().map(|content| STANDARD.encode(content));
            let changes = transaction.iter().map(|(name, content)| (name, text(content)));
            let part = encode(&changes.collect::<Vec<_>>());
            retry(|_| zookeeper::created(self.client.create(path, &part, &options))).await?;
        }
        self.transact(&[(JOURNAL.to_owned(), Some(encode(&journal)))])
            .await?;
        for transaction in &transactions {
            self.transact(transaction).await?;
        }
        self.clear_journal().await
    }

    /// Divides a change of a large record into those of its nodes.
    fn divide(&self, (name, content): Change) -> Vec<Change> {
        let parts = content.as_deref().unwrap_or_default().chunks(MAX_SIZE);
        let mut changes: Vec<Change> = parts
            .enumerate()
            .map(|(part, content)| (node_of_part(&name, part), Some(content.to_vec())))
            .collect();
        let written: BTreeSet<String> = changes.iter().map(|(node, _)| node.clone()).collect();
        let prefix = format!("{name}~");
        let further = self.nodes.range(prefix.clone()..);
        let further = further.take_while(|node| node.starts_with(&prefix));
        let rest = self.nodes.get(&name).into_iter().chain(further);
        let rest = rest.filter(|node| !written.contains(*node));
        changes.extend(rest.map(|node| (node.clone(), None)));
        changes
    }

    /// Makes all of these changes, or none.
    async fn transact(&mut self, changes: &[Change]) -> Result<(), StorageError> {
        retry(|is_repeated| self.send_transaction(changes, is_repeated)).await?;
        for (name, content) in changes {
            if content.is_some() {
                self.nodes.insert(name.clone());
            } else {
                self.nodes.remove(name);
            }
        }
        Ok(())
    }

    async fn send_transaction(&self, changes: &[Change], is_repeated: bool) -> Result<(), zk::Error> {
        let options = zk::CreateMode::Persistent.with_acls(self.acl);
        let changes: Vec<_> = changes
            .iter()
            .map(|(name, content)| (self.nodes.contains(name), self.path(name), content))
            .collect();
        let mut transaction = self.client.new_check_writer(&self.candidacy, None)?;
        let mut created = Vec::new();
        for (exists, path, content) in &changes {
            // ZooKeeper 3.4 creates no nodes in the transactions of this client, so they are created before. Empty ones mean nothing to
            // a reader. That also lets a repetition delete what the attempt before it may have deleted.
            let may_be_missing = match content {
                Some(content) => {
                    transaction.add_set_data(path, content, None)?;
                    !exists
                }
                None if *exists => {
                    transaction.add_delete(path, None)?;
                    is_repeated
                }
                None => false,
            };
            if may_be_missing {
                created.push(zookeeper::created(self.client.create(path, &[], &options)));
            }
        }
        // ZooKeeper handles the requests of a session in their order.
        let committed = transaction.commit();
        for created in created {
            created.await?;
        }
        committed.await?;
        Ok(())
    }

    fn part_of(&self, journal: &Journal, part: usize) -> String {
        self.path(&format!("{JOURNAL}/{}-{part}", journal.label))
    }

    /// Makes the changes that a leader before has announced.
    async fn finish_journal(&mut self) -> Result<(), StorageError> {
        let (announced, _) = self.client.get_data(&self.path(JOURNAL)).await?;
        if announced.is_empty() {
            return self.delete_journal_parts().await;
        }
        if let Some(transactions) = self.read_journal(&announced).await? {
            for transaction in transactions {
                self.transact(&transaction).await?;
            }
        } else {
            tracing::error!(
                "cannot read the journal in ZooKeeper: the last change, which was not acknowledged, may have been applied only in part"
            );
        }
        self.clear_journal().await
    }

    /// The transactions of a journal, unless it is damaged.
    async fn read_journal(&self, announced: &[u8]) -> Result<Option<Vec<Vec<Change>>>, zk::Error> {
        let Ok(journal) = decode::<Journal>(announced) else {
            return Ok(None);
        };
        let mut transactions = Vec::new();
        for part in 0..journal.parts {
            let part = match self.client.get_data(&self.part_of(&journal, part)).await {
                Err(zk::Error::NoNode | zk::Error::BadArguments(_)) => return Ok(None),
                read => read?.0,
            };
            let Ok(changes) = decode::<Vec<(String, Option<String>)>>(&part) else {
                return Ok(None);
            };
            let content = |text: String| STANDARD.decode(text).unwrap_or_default();
            let changes = changes.into_iter().map(|(name, text)| (name, text.map(content)));
            transactions.push(changes.collect());
        }
        Ok(Some(transactions))
    }

    async fn clear_journal(&mut self) -> Result<(), StorageError> {
        self.transact(&[(JOURNAL.to_owned(), Some(Vec::new()))]).await?;
        self.delete_journal_parts().await
    }

    /// Also deletes those that were never announced. It is a transaction, so that they cannot be those of the next leader.
    async fn delete_journal_parts(&mut self) -> Result<(), StorageError> {
        let path = self.path(JOURNAL);
        let parts = retry(|_| self.client.list_children(&path)).await?;
        let parts: Vec<String> = parts.iter().map(|part| format!("{JOURNAL}/{part}")).collect();
        if parts.is_empty() {
            return Ok(());
        }
        self.nodes.extend(parts.iter().cloned());
        let removals: Vec<Change> = parts.into_iter().map(|part| (part, None)).collect();
        self.transact(&removals).await
    }
}
