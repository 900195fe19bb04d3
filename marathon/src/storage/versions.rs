//! Earlier versions of apps, in ZooKeeper below `<zk path>/mesoscloud/versions`. People can return to them. Nothing else depends on them,
//! so they are no part of the transactions.

use futures::future::try_join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use zookeeper_client as zk;

use super::zookeeper::{self, Ensemble};
use crate::engine::records::{decode, encode};

/// How many versions are kept of each app.
const MAX_VERSIONS: usize = 25;
/// How many apps are handled at the same time.
const AT_A_TIME: usize = 64;

#[derive(Debug, Clone)]
pub struct Versions {
    client: zk::Client,
    acl: zk::Acls<'static>,
    base: String,
}

impl Versions {
    pub fn new(client: zk::Client, ensemble: &Ensemble) -> Self {
        Self {
            client,
            acl: ensemble.acl(),
            base: format!("{}/versions", ensemble.state_path()),
        }
    }

    fn folder(&self, app: &str) -> String {
        format!("{}/{}", self.base, app.replace('/', "_"))
    }

    /// The names of an app's versions, the newest first.
    async fn list(&self, app: &str) -> Result<Vec<String>, zk::Error> {
        match self.client.list_children(&self.folder(app)).await {
            Ok(mut names) => {
                names.sort_unstable_by(|one, other| other.cmp(one));
                Ok(names)
            }
            Err(zk::Error::NoNode) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// The last versions of an app, the newest first.
    pub async fn of(&self, app: &str) -> Result<Vec<App>, zk::Error> {
        let names = self.list(app).await?.into_iter();
        let paths: Vec<String> = names.map(|name| format!("{}/{name}", self.folder(app))).collect();
        let read = try_join_all(paths.iter().map(|path| self.client.get_data(path))).await?;
        let versions = read.into_iter().map(|(content, _)| decode(&content));
        let readable = |version: Result<App, String>| {
            version
                .inspect_err(|error| tracing::warn!("cannot read a version of {app}: {error}"))
                .ok()
        };
        Ok(versions.filter_map(readable).collect())
    }

    /// Adds new versions.
    pub async fn add(&self, versions: &[Shared<App>]) -> Result<(), zk::Error> {
        let nodes = versions.iter().map(|app| {
            let folder = self.folder(&app.id);
            (format!("{folder}/{}", app.version), folder, encode(app))
        });
        // All are encoded before the first request, because the session may not go on in between.
        let nodes: Vec<_> = nodes.collect();
        let added = nodes
            .iter()
            .map(|(version, folder, content)| self.create(folder, version, content));
        try_join_all(added).await?;
        Ok(())
    }

    async fn create(&self, folder: &str, version: &str, content: &[u8]) -> Result<(), zk::Error> {
        let options = zk::CreateMode::Persistent.with_acls(self.acl);
        loop {
            // Both requests are sent at once, and ZooKeeper handles them in this order.
            let created = [
                self.client.create(folder, &[], &options),
                self.client.create(version, content, &options),
            ];
            let [folder, version] = created;
            match (folder.await, version.await) {
                (Ok(_) | Err(zk::Error::NodeExists), Ok(_) | Err(zk::Error::NodeExists)) => return Ok(()),
                // Between the two, the folder of a deleted app with this id was removed.
                (Err(zk::Error::NodeExists), Err(zk::Error::NoNode)) => {}
                (Err(error), _) | (_, Err(error)) => return Err(error),
            }
        }
    }

    /// Forgets the oldest versions of these apps.
    pub async fn prune(self, apps: Vec<Shared<App>>) {
        for app in apps {
            for name in self
                .list(&app.id)
                .await
                .unwrap_or_default()
                .iter()
                .skip(MAX_VERSIONS)
            {
                let path = format!("{}/{name}", self.folder(&app.id));
                // If this fails, it is tried again after the next change.
                let _ = zookeeper::delete(&self.client, &path).await;
            }
        }
    }

    /// Forgets the versions of apps that were deleted. `last` is the version of their deletion: newer ones are of apps that were created
    /// again. Those that stay after an error do no harm.
    pub async fn remove(self, apps: Vec<String>, last: String) {
        let removed: Vec<_> = apps.iter().map(|app| self.remove_one(app, &last)).collect();
        let removed = stream::iter(removed).buffer_unordered(AT_A_TIME);
        if let Err(error) = removed.try_collect::<()>().await {
            tracing::warn!("cannot delete the versions of deleted apps: {error}");
        }
    }

    async fn remove_one(&self, app: &str, last: &str) -> Result<(), zk::Error> {
        let folder = self.folder(app);
        let names = self.list(app).await?.into_iter();
        let names = names.filter(|name| name.as_str() <= last);
        let nodes: Vec<String> = names.map(|name| format!("{folder}/{name}")).collect();
        try_join_all(nodes.iter().map(|node| zookeeper::delete(&self.client, node))).await?;
        match zookeeper::delete(&self.client, &folder).await {
            Err(zk::Error::NotEmpty) => Ok(()),
            deleted => deleted,
        }
    }
}
