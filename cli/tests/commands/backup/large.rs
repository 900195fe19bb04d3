//! Backups that take a while, and do not always reach their end.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use mesoscloud_support::eventually;
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::json;
use tokio::process::{Child, Command};
use zookeeper_client::{Acls, Client};

use super::cluster::cloud;
use super::signals::send;
use super::{PATIENCE, content, create, remove};
use crate::cluster::Cluster;
use crate::{printed, told};

/// How many nodes of almost a megabyte there are. Compressing them takes long enough for an interruption.
const NODES: u64 = 4;
const NODE_SIZE: usize = 1_000_000;

/// The data of a large node, which hardly gets smaller.
pub fn noise(node: u64) -> String {
    let mut state = node + 1;
    let noise = std::iter::repeat_with(|| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        char::from(b'0' + (state >> 58) as u8)
    });
    noise.take(NODE_SIZE).collect()
}

/// A cloud whose ZooKeeper has so many of them.
async fn fill(zookeeper: &ZooKeeper, nodes: u64) -> (Cluster, Client) {
    // That takes a while, in which a session would be lost.
    let nodes: Vec<_> = (0..nodes).map(noise).collect();
    let client = zookeeper.client().await;
    for (node, data) in nodes.iter().enumerate() {
        create(&client, &format!("/chronos/{node}"), data, Acls::anyone_all()).await;
    }
    let cluster = Cluster::with_zookeeper(zookeeper, cloud("cloud", json!({}))).await;
    (cluster, client)
}

/// Starts a backup, and waits until it writes the archive, which has no name yet.
async fn begin(cluster: &Cluster, file: &Path) -> (Child, PathBuf) {
    let mut backup = cluster.command(&["backup"]);
    let backup = backup.arg(file).stderr(Stdio::piped()).spawn().unwrap();
    let unfinished = eventually("the archive is written", PATIENCE, async || {
        let mut files = cluster.folder.path().read_dir().unwrap();
        let name = |file: &PathBuf| file.file_name().unwrap().to_str().unwrap().starts_with('.');
        files.find_map(|file| Some(file.unwrap().path()).filter(name))
    })
    .await;
    (backup, unfinished)
}

#[tokio::test]
async fn an_interrupted_backup_leaves_nothing_for_ever() {
    let zookeeper = ZooKeeper::start().await;
    let (cluster, client) = fill(&zookeeper, NODES).await;
    let (file, before) = (cluster.file("cloud.tar.gz"), content(&client).await);

    let (backup, unfinished) = begin(&cluster, &file).await;
    send("INT", &backup).await;
    let ended = backup.wait_with_output().await.unwrap();
    assert_eq!(told(&ended), "error: interrupted\n");
    assert!(!unfinished.exists() && !file.exists());

    let (mut backup, left) = begin(&cluster, &file).await;
    backup.kill().await.unwrap();
    assert!(left.exists());
    // This one is still being written.
    let other = left.with_extension("other");
    let writer = File::create(&other).unwrap();
    writer.lock().unwrap();
    printed(&cluster.run(&["backup"], &file).await);
    assert!(!left.exists() && other.exists());

    remove(&client, before.keys()).await;
    printed(&cluster.run(&["restore"], &file).await);
    assert_eq!(content(&client).await, before);
}

#[tokio::test]
async fn a_full_disk_is_named_and_nothing_is_half_restored() {
    let zookeeper = ZooKeeper::start().await;
    let (cluster, client) = fill(&zookeeper, 1).await;
    let (file, before) = (cluster.file("cloud.tar.gz"), content(&client).await);
    // No file can have more than half a megabyte.
    let run = async |arguments: &[&str]| {
        let mut command = cluster.command(arguments);
        let command = command.arg(&file).as_std();
        let limit = r#"trap "" XFSZ; ulimit -f 512; exec "$0" "$@""#;
        let mut limited = Command::new("/bin/sh");
        limited
            .args(["-c", limit])
            .arg(command.get_program())
            .args(command.get_args());
        limited.env("KUBECONFIG", cluster.file("config"));
        told(&limited.output().await.unwrap())
    };
    let refused = run(&["backup"]).await;
    let folder = cluster.folder.path().display();
    let expected = format!("error: ZooKeeper's data cannot be written to {folder}: ");
    assert!(refused.starts_with(&expected), "{refused}");
    assert_eq!(cluster.folder.path().read_dir().unwrap().count(), 1);

    printed(&cluster.run(&["backup"], &file).await);
    remove(&client, before.keys()).await;
    let refused = run(&["restore"]).await;
    assert!(refused.contains("has no room for the contents of"), "{refused}");
    assert_eq!(content(&client).await.len(), 0);
}
