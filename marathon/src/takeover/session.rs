//! Reads the nodes from ZooKeeper, and carries out plans.

use std::time::Duration;

use futures::future::{join_all, try_join_all};
use mesoscloud_marathon_api::stored::original::ELECTIONS;
use mesoscloud_marathon_api::takeover::{Outcome, Report};
use tokio::time::{Instant, timeout, timeout_at};
use zookeeper_client as zk;

use super::layout::is_needed;
use super::nodes::{Node, Nodes, Operation, Write};
use super::plan::{Plan, Stop};
use crate::leader::masters::Masters;
use crate::settings::Settings;
use crate::storage::error::is_connection_loss;
use crate::storage::zookeeper::{self, Ensemble};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// How often a command begins again because the nodes have changed under it, or the connection broke.
const MAX_ATTEMPTS: usize = 5;
/// How many requests are under way at a time.
const MAX_PENDING_REQUESTS: usize = 500;

impl From<zk::Error> for Stop {
    fn from(error: zk::Error) -> Self {
        Report::new(Outcome::Failed, format!("cannot use ZooKeeper: {error}")).into()
    }
}

pub struct Session<'a> {
    settings: &'a Settings,
    masters: &'a Masters,
    client: zk::Client,
    ensemble: Ensemble,
}

impl<'a> Session<'a> {
    pub async fn open(
        ensemble: Ensemble,
        settings: &'a Settings,
        masters: &'a Masters,
    ) -> Result<Self, zk::Error> {
        let client = timeout(CONNECT_TIMEOUT, ensemble.connect(settings.zk_session_timeout)).await;
        let client = client.map_err(|_| zk::Error::Timeout)?;
        Ok(Self {
            settings,
            masters,
            client,
            ensemble,
        })
    }

    fn path(&self, path: &str) -> String {
        format!("{}/{path}", self.ensemble.path)
    }

    /// Reads the nodes that a takeover needs. The elections come first, so that whoever writes during the rest is noticed there.
    pub async fn read(&self) -> Result<Nodes, zk::Error> {
        // This server may lag behind the others.
        self.client.sync(&self.ensemble.path).await?;
        let others = match self.client.list_children(&self.ensemble.path).await {
            Err(zk::Error::NoNode) => Vec::new(),
            listed => listed?,
        };
        let others = others
            .into_iter()
            .filter(|name| !ELECTIONS.contains(&name.as_str()));
        let mut nodes = Nodes::default();
        for mut level in [ELECTIONS.map(str::to_owned).to_vec(), others.collect()] {
            while !level.is_empty() {
                level.retain(|path| is_needed(path));
                let mut next = Vec::new();
                for paths in level.chunks(MAX_PENDING_REQUESTS) {
                    let read = join_all(paths.iter().map(|path| self.read_node(path))).await;
                    for (path, read) in paths.iter().zip(read) {
                        let (node, children) = match read {
                            Err(zk::Error::NoNode) => continue,
                            read => read?,
                        };
                        next.extend(children.iter().map(|name| format!("{path}/{name}")));
                        nodes.0.insert(path.clone(), node);
                    }
                }
                level = next;
            }
        }
        Ok(nodes)
    }

    async fn read_node(&self, path: &str) -> Result<(Node, Vec<String>), zk::Error> {
        let path = self.path(path);
        let (data, stat) = self.client.get_data(&path).await?;
        let children = match stat.num_children {
            0 => Vec::new(),
            _ => self.client.list_children(&path).await?,
        };
        let node = Node {
            data,
            version: stat.version,
            children_version: stat.cversion,
        };
        Ok((node, children))
    }

    /// Makes a plan and carries it out. If it needs an empty election, waits for that for up to `wait`.
    pub async fn carry_out(
        &self,
        wait: Duration,
        plan: impl Fn(&Nodes) -> Result<Plan, Stop>,
    ) -> Result<Report, Stop> {
        let (deadline, mut attempt) = (Instant::now() + wait, 1);
        loop {
            let result = match self.read().await.map(|nodes| plan(&nodes)) {
                Ok(Ok(Plan {
                    kills,
                    writes,
                    report,
                })) => {
                    if let Some(kills) = kills {
                        kills.run(self.settings, self.masters).await?;
                    }
                    self.write_all(&writes).await.map(|()| Some(report))
                }
                Ok(Err(stop)) if stop.needs_vacancy && Instant::now() < deadline => {
                    let waited = timeout_at(deadline, self.wait_for_vacancy()).await;
                    waited.unwrap_or(Ok(())).map(|()| None)
                }
                Ok(Err(stop)) => return Err(stop),
                Err(error) => Err(error),
            };
            match result {
                Ok(Some(report)) => return Ok(report),
                Ok(None) => {}
                Err(error) if attempt < MAX_ATTEMPTS && may_pass(&error) => attempt += 1,
                Err(error) => return Err(error.into()),
            }
        }
    }

    async fn wait_for_vacancy(&self) -> Result<(), zk::Error> {
        for path in ELECTIONS.map(|election| self.path(election)) {
            loop {
                let (names, watcher) = match self.client.list_and_watch_children(&path).await {
                    Err(zk::Error::NoNode) => break,
                    listed => listed?,
                };
                let changed = zookeeper::watch(watcher);
                if names.is_empty() {
                    break;
                }
                let _ = changed.await;
            }
        }
        Ok(())
    }

    async fn write_all(&self, writes: &[Write]) -> Result<(), zk::Error> {
        for write in writes {
            match write {
                Write::Create(paths) => self.create(paths).await?,
                Write::ExpectChildren(path, version) => {
                    let stat = self.client.check_stat(&self.path(path)).await?;
                    if stat.map(|stat| stat.cversion) != Some(*version) {
                        return Err(zk::Error::BadVersion);
                    }
                }
                Write::Transaction(operations) => self.transact(operations).await?,
            }
        }
        Ok(())
    }

    /// ZooKeeper handles the requests of a session in their order, so each directory is there before what is in it.
    async fn create(&self, paths: &[String]) -> Result<(), zk::Error> {
        let options = zk::CreateMode::Persistent.with_acls(self.ensemble.acl());
        for paths in paths.chunks(MAX_PENDING_REQUESTS) {
            let paths: Vec<String> = paths.iter().map(|path| self.path(path)).collect();
            let requests = paths.iter().map(|path| self.client.create(path, &[], &options));
            try_join_all(requests.map(zookeeper::created)).await?;
        }
        Ok(())
    }

    async fn transact(&self, operations: &[Operation]) -> Result<(), zk::Error> {
        let mut transaction = self.client.new_multi_writer();
        for operation in operations {
            match operation {
                Operation::Expect(path, version) => {
                    transaction.add_check_version(&self.path(path), *version)?;
                }
                Operation::Set(path, data) => transaction.add_set_data(&self.path(path), data, None)?,
                Operation::Delete(path) => transaction.add_delete(&self.path(path), None)?,
            }
        }
        transaction.commit().await?;
        Ok(())
    }
}

/// Whether a plan that is made anew may succeed.
fn may_pass(error: &zk::Error) -> bool {
    use zk::Error::{BadVersion, NoNode, NotEmpty};
    matches!(error, BadVersion | NoNode | NotEmpty) || is_connection_loss(error)
}
