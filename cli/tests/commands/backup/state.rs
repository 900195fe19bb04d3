//! States of MesosCloud's Marathon in ZooKeeper, and clouds that have them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Output;

use mesoscloud_marathon_api::stored::record::encode;
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};
use zookeeper_client::{Acls, Client, CreateMode};

use super::cluster::cloud;
use super::{MARATHON, content, remove};
use crate::cluster::Cluster;
use crate::cluster::objects::{CLOUDS, SETS};
use crate::printed;

/// A cloud, its ZooKeeper, and a place for an archive.
pub struct Site {
    pub cluster: Cluster,
    pub client: Client,
    pub file: PathBuf,
    _zookeeper: ZooKeeper,
}

impl Site {
    pub async fn start(spec: Value, others: Vec<(String, Value)>) -> Self {
        let zookeeper = ZooKeeper::start().await;
        let mut spec = spec;
        spec["marathon"] = json!({"implementation": "MesosCloud"});
        let cluster = Cluster::with_zookeeper(&zookeeper, [cloud("cloud", spec), others].concat()).await;
        Self {
            client: zookeeper.client().await,
            file: cluster.file("cloud.tar.gz"),
            cluster,
            _zookeeper: zookeeper,
        }
    }

    /// Gives ZooKeeper the state of this framework, in which each app has this command and one task. Returns its content.
    pub async fn hold(&self, framework: &str, apps: &[(&str, &str)]) -> BTreeMap<String, String> {
        self.empty().await;
        self.write("framework", &encode(&framework)).await;
        for (name, cmd) in apps {
            self.post(name, cmd).await;
        }
        self.content().await
    }

    pub async fn post(&self, name: &str, cmd: &str) {
        let app =
            json!({"app": {"id": format!("/{name}"), "cmd": cmd, "version": "2026-01-01T00:00:00.000Z"}});
        self.write(&format!("apps/_{name}"), &encode(&app)).await;
        let tasks = json!({"tasks": [{"id": format!("{name}.{cmd}")}]});
        self.write(&format!("tasks/_{name}"), &encode(&tasks)).await;
    }

    pub async fn write(&self, name: &str, data: &[u8]) {
        let path = format!("{MARATHON}/mesoscloud/{name}");
        let open = CreateMode::Persistent.with_acls(Acls::anyone_all());
        self.client.mkdir(&path, &open).await.unwrap();
        self.client.set_data(&path, data, None).await.unwrap();
    }

    pub async fn empty(&self) {
        remove(&self.client, self.content().await.keys()).await;
    }

    pub async fn content(&self) -> BTreeMap<String, String> {
        self.client.sync("/").await.unwrap();
        content(&self.client).await
    }

    /// Runs a command with the archive as its last argument.
    pub async fn run(&self, arguments: &[&str]) -> Output {
        self.cluster.run(arguments, &self.file).await
    }

    pub async fn kill_after(&self, writes: usize, arguments: &[&str]) -> Option<Output> {
        self.cluster.kill_after(writes, arguments, &self.file).await
    }

    pub async fn back_up(&self) -> String {
        printed(&self.run(&["backup"]).await)
    }

    /// The copies that restores have made, the oldest first.
    pub fn copies(&self) -> Vec<PathBuf> {
        let files = self
            .cluster
            .folder
            .path()
            .read_dir()
            .unwrap()
            .map(|file| file.unwrap().path());
        let mut copies: Vec<_> = files
            .filter(|file| file.to_string_lossy().contains("before-restore"))
            .collect();
        copies.sort();
        copies
    }

    pub fn annotations(&self) -> Value {
        let cloud = self.cluster.get(&format!("{CLOUDS}/cloud")).unwrap();
        Value::Object(
            cloud["metadata"]["annotations"]
                .as_object()
                .cloned()
                .unwrap_or_default(),
        )
    }

    /// Whether Marathon runs, and the cloud is neither paused nor marked by a restore.
    pub fn is_in_service(&self) -> bool {
        self.marathon_runs() && self.annotations() == json!({})
    }

    pub fn marathon_runs(&self) -> bool {
        self.cluster.get(&format!("{SETS}/cloud-marathon")).unwrap()["spec"]["replicas"] == 2
    }
}
