//! Earlier versions of apps, in ZooKeeper below `<zk path>/mesoscloud/versions`. People can return to them. Nothing else depends on them,
//! so they are no part of the transactions.

use std::collections::HashSet;

use futures::future::{join_all, try_join_all};
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::stored::own::VERSIONS;
use mesoscloud_marathon_api::stored::record::{decode, encode};
use tokio::sync::mpsc;
use zookeeper_client as zk;

use super::error::StorageError;
use super::retention::{Retention, Version};
use super::zookeeper::{self, Ensemble, retry};

/// How many apps or versions are cleaned up at a time. Transactions wait behind these requests.
const BATCH: usize = 64;

/// What the cleanup needs to know.
#[derive(Debug)]
enum Notice {
    Added(Version, usize),
    /// An app was deleted by the change with this version.
    Deleted(Version),
}

#[derive(Debug, Clone)]
pub struct Versions {
    client: zk::Client,
    acl: zk::Acls<'static>,
    base: String,
    notices: mpsc::UnboundedSender<Notice>,
}

/// Removes versions in the background, which takes long if there are many.
pub struct Cleanup {
    versions: Versions,
    notices: mpsc::UnboundedReceiver<Notice>,
    retention: Retention,
}

fn name_of(app: &str) -> String {
    app.replace('/', "_")
}

/// The node of a version, below `<zk path>/mesoscloud`.
pub fn node_of(app: &App) -> String {
    format!("{VERSIONS}/{}/{}", name_of(&app.id), app.version)
}

impl Versions {
    pub fn new(client: zk::Client, ensemble: &Ensemble) -> (Self, Cleanup) {
        let (sender, notices) = mpsc::unbounded_channel();
        let versions = Self {
            client,
            acl: ensemble.acl(),
            base: format!("{}/{VERSIONS}", ensemble.state_path()),
            notices: sender,
        };
        let cleanup = Cleanup {
            versions: versions.clone(),
            notices,
            retention: Retention::default(),
        };
        (versions, cleanup)
    }

    fn directory(&self, app: &str) -> String {
        format!("{}/{}", self.base, name_of(app))
    }

    fn path(&self, app: &str, version: &str) -> String {
        format!("{}/{version}", self.directory(app))
    }

    /// The last versions of an app, the newest first.
    pub async fn names(&self, app: &str) -> Result<Vec<String>, zk::Error> {
        // Otherwise `/a_b` would have those of `/a/b`.
        if app.contains('_') {
            return Ok(Vec::new());
        }
        match self.client.list_children(&self.directory(app)).await {
            Ok(mut names) => {
                names.sort_unstable_by(|one, other| other.cmp(one));
                Ok(names)
            }
            Err(zk::Error::NoNode | zk::Error::BadArguments(_)) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// One version of an app, if it is still kept.
    pub async fn read(&self, app: &str, version: &str) -> Result<Option<App>, zk::Error> {
        if app.contains('_') {
            return Ok(None);
        }
        let content = match self.client.get_data(&self.path(app, version)).await {
            Err(zk::Error::NoNode | zk::Error::BadArguments(_)) => return Ok(None),
            read => read?.0,
        };
        let warn = |error: &String| tracing::warn!("cannot read the version {version} of {app}: {error}");
        Ok(decode(&content).inspect_err(warn).ok())
    }

    /// Adds new versions.
    pub async fn add(&self, apps: &[Shared<App>]) -> Result<(), StorageError> {
        // All are encoded before the first request, because the session may not go on in between.
        let nodes: Vec<_> = apps.iter().map(|app| (app, encode(app))).collect();
        let create_all = || try_join_all(nodes.iter().map(|(app, content)| self.create(app, content)));
        retry(|_| create_all()).await?;
        for (app, content) in nodes {
            self.notify(Notice::Added(
                (app.id.clone(), app.version.clone()),
                content.len(),
            ));
        }
        Ok(())
    }

    async fn create(&self, app: &App, content: &[u8]) -> Result<(), zk::Error> {
        let options = zk::CreateMode::Persistent.with_acls(self.acl);
        let (directory, version) = (self.directory(&app.id), self.path(&app.id, &app.version));
        loop {
            // Both requests are sent at once, and ZooKeeper handles them in this order.
            let directory = self.client.create(&directory, &[], &options);
            let version = self.client.create(&version, content, &options);
            match (directory.await, version.await) {
                (Ok(_) | Err(zk::Error::NodeExists), Ok(_) | Err(zk::Error::NodeExists)) => return Ok(()),
                // Between the two, the directory of a deleted app with this id was removed.
                (Ok(_) | Err(zk::Error::NodeExists), Err(zk::Error::NoNode)) => {}
                (Ok(_) | Err(zk::Error::NodeExists), Err(error)) | (Err(error), _) => return Err(error),
            }
        }
    }

    /// Has the versions of a deleted app removed, with the variables in them. `last` is the version of the deletion.
    pub fn forget(&self, app: String, last: &str) {
        self.notify(Notice::Deleted((app, last.to_owned())));
    }

    fn notify(&self, notice: Notice) {
        // This fails only when the leadership is over. The next leader looks at all versions.
        let _ = self.notices.send(notice);
    }

    /// The versions of an app, with their sizes.
    async fn sizes(&self, app: &str) -> Result<Vec<(String, usize)>, zk::Error> {
        let names = self.names(app).await?;
        let paths: Vec<String> = names.iter().map(|name| self.path(app, name)).collect();
        let stats = try_join_all(paths.iter().map(|path| self.client.check_stat(path))).await?;
        let sizes = names.into_iter().zip(stats);
        let sizes = sizes.filter_map(|(name, stat)| Some((name, stat?.data_length.try_into().ok()?)));
        Ok(sizes.collect())
    }
}

impl Cleanup {
    /// Runs for ever. `apps` are the ids of those that existed at the version `last`. It begins with what earlier leaders have left.
    pub async fn run(mut self, apps: HashSet<String>, last: String) {
        self.scan(apps, &last).await;
        let mut notices = Vec::new();
        while self.notices.recv_many(&mut notices, BATCH).await > 0 {
            self.handle(std::mem::take(&mut notices)).await;
        }
    }

    async fn scan(&mut self, apps: HashSet<String>, last: &str) {
        let versions = self.versions.clone();
        let directories = retry(|_| versions.client.list_children(&versions.base)).await;
        let stored = directories.inspect_err(warn).unwrap_or_default().into_iter();
        let mut stored: Vec<String> = stored.map(|name| name.replace('_', "/")).collect();
        // Deleted apps come first, because their variables should be gone.
        stored.sort_by_key(|app| apps.contains(app));
        for batch in stored.chunks(BATCH) {
            let sizes = join_all(batch.iter().map(|app| retry(|_| versions.sizes(app)))).await;
            let mut notices = Vec::new();
            for (app, sizes) in batch.iter().zip(sizes) {
                let sizes = sizes.inspect_err(warn).unwrap_or_default().into_iter();
                notices.extend(sizes.map(|(version, size)| Notice::Added((app.clone(), version), size)));
                if !apps.contains(app) {
                    notices.push(Notice::Deleted((app.clone(), last.to_owned())));
                }
            }
            self.handle(notices).await;
        }
    }

    async fn handle(&mut self, notices: Vec<Notice>) {
        let (mut surplus, mut directories) = (Vec::new(), Vec::new());
        for notice in notices {
            surplus.extend(match notice {
                Notice::Added(version, size) => self.retention.add(version, size),
                Notice::Deleted((app, last)) => {
                    directories.push(self.versions.directory(&app));
                    self.retention.remove(&app, &last)
                }
            });
        }
        let paths = surplus
            .iter()
            .map(|(app, version)| self.versions.path(app, version));
        let paths: Vec<String> = paths.collect();
        for batch in paths.chunks(BATCH).chain(directories.chunks(BATCH)) {
            let deleted = batch.iter().map(|path| retry(|_| self.delete(path)));
            if let Some(error) = join_all(deleted).await.into_iter().find_map(Result::err) {
                warn(&error);
            }
        }
    }

    async fn delete(&self, path: &str) -> Result<(), zk::Error> {
        match zookeeper::delete(&self.versions.client, path).await {
            // The app was created again.
            Err(zk::Error::NotEmpty) => Ok(()),
            deleted => deleted,
        }
    }
}

fn warn(error: &StorageError) {
    tracing::warn!("cannot clean up the versions of apps, which is left to the next leader: {error}");
}
