//! A signal ends a restore wherever it waits.

use std::io::Write as _;
use std::process::Stdio;
use std::sync::atomic::Ordering;

use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::json;
use tokio::process::{Child, Command};
use tokio::task::spawn_blocking;

use super::cluster::cloud;
use crate::cluster::Cluster;
use crate::cluster::objects::PODS;
use crate::told;

pub async fn send(signal: &str, program: &Child) {
    let kill = format!("kill -s {signal} {}", program.id().unwrap());
    let status = Command::new("sh").args(["-c", &kill]).status().await;
    assert!(status.unwrap().success());
}

#[tokio::test]
async fn a_signal_ends_a_restore_that_has_read_a_claim_or_waits_for_its_input() {
    let zookeeper = ZooKeeper::start().await;
    let mut objects = cloud("cloud", json!({"backup": {"claim": "archives"}}));
    let job = json!({"spec": {"template": {"spec": {"containers": [{"name": "backup"}]}}}});
    objects.push((
        "/apis/batch/v1/namespaces/estate/cronjobs/cloud-backup".to_owned(),
        json!({"metadata": {"name": "cloud-backup"}, "spec": {"schedule": "0 3 * * *", "jobTemplate": job}}),
    ));
    let cluster = Cluster::with_zookeeper(&zookeeper, objects).await;
    for signal in ["INT", "TERM"] {
        // One pod has listed the claim and is deleted. The creation of the next one gets no response.
        cluster.writes.left.store(3, Ordering::SeqCst);
        let mut command = cluster.command(&["restore", "--latest"]);
        let mut restore = command.stderr(Stdio::piped()).spawn().unwrap();
        tokio::select! {
            () = cluster.writes.are_over.notified() => send(signal, &restore).await,
            _ = restore.wait() => {}
        }
        let output = restore.wait_with_output().await.unwrap();
        assert_eq!(told(&output), "error: interrupted\n");
        cluster.change(|objects| {
            let readers = format!("{PODS}/cloud-backup-reader");
            assert!(!objects.keys().any(|path| path.starts_with(&readers)));
        });
    }

    let (input, mut pipe) = std::io::pipe().unwrap();
    let mut command = cluster.command(&["restore", "-"]);
    let restore = command.stdin(input).stderr(Stdio::piped()).spawn().unwrap();
    // A gzip header, followed by more empty blocks than a pipe holds: once they are written, the command is reading.
    let start = [
        b"\x1f\x8b\x08\0\0\0\0\0\0\x03",
        &b"\0\0\0\xff\xff".repeat(50_000)[..],
    ]
    .concat();
    let _open = spawn_blocking(move || pipe.write_all(&start).map(|()| pipe))
        .await
        .unwrap()
        .unwrap();
    send("INT", &restore).await;
    send("TERM", &restore).await;
    let output = restore.wait_with_output().await.unwrap();
    assert_eq!(told(&output), "error: interrupted\n");
}
