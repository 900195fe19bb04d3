//! The readiness probe of a slave, against a real Mesos.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use mesoscloud_common::http;
use serde_json::Value;
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::zookeeper::ZooKeeper;
use crate::{PATIENCE, eventually, free_port};

/// The folder with the programs of this version.
async fn mesos(version: &str) -> PathBuf {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../e2e/testbed/mesos");
    let output = Command::new(script).arg(version).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().trim().into()
}

/// A program in the environment of a member's container.
fn in_container(program: &Path, port: u16, work_dir: &Path) -> Command {
    let mut command = Command::new(program);
    command
        .env("MESOS_IP", "127.0.0.1")
        .env("MESOS_HOSTNAME", "127.0.0.1")
        .env("MESOS_PORT", port.to_string())
        .env("MESOS_WORK_DIR", work_dir)
        .stderr(Stdio::null())
        .kill_on_drop(true);
    command
}

fn start_slave(mesos: &Path, port: u16, work_dir: &Path, master_port: u16) -> Child {
    in_container(&mesos.join("mesos-agent"), port, work_dir)
        .env("MESOS_MASTER", format!("127.0.0.1:{master_port}"))
        .env("MESOS_REGISTRATION_BACKOFF_FACTOR", "10ms")
        .env("MESOS_RUNTIME_DIR", work_dir.join("run"))
        .env("MESOS_LAUNCHER_DIR", mesos)
        .env("MESOS_LAUNCHER", "posix")
        .env("MESOS_SYSTEMD_ENABLE_SUPPORT", "false")
        .spawn()
        .unwrap()
}

async fn is_ready(port: u16, work_dir: &Path) -> bool {
    let operator = Path::new(env!("CARGO_BIN_EXE_mesoscloud-operator"));
    let mut probe = in_container(operator, port, work_dir);
    let status = probe.args(["preflight", "registered"]).status().await;
    status.unwrap().success()
}

async fn metric(port: u16, name: &str) -> Option<f64> {
    let request = http::get(([127, 0, 0, 1], port).into(), "/metrics/snapshot");
    // While Mesos starts, it leaves some requests unanswered for good.
    let answer = timeout(Duration::from_secs(3), request).await.ok()?;
    serde_json::from_slice::<Value>(&answer.ok()?).ok()?[name].as_f64()
}

#[tokio::test]
async fn a_new_slave_is_not_ready_until_a_master_has_registered_it() {
    let zookeeper = ZooKeeper::start().await;
    for version in ["1.4.3", "1.11.0"] {
        let mesos = mesos(version).await;
        let folder = tempfile::tempdir().unwrap();
        let work_dir = folder.path().join("slave");
        let (port, master_port) = (free_port(), free_port());
        assert!(!is_ready(port, &work_dir).await);

        let _slave = start_slave(&mesos, port, &work_dir, master_port);
        eventually("the slave calls itself registered", PATIENCE, async || {
            metric(port, "slave/registered").await.filter(|is| *is > 0.0)
        })
        .await;
        assert!(!is_ready(port, &work_dir).await, "{version}: no master runs");
        // As if `podOverrides` had given the slave another work folder: the probe has only the slave's word.
        assert!(is_ready(port, folder.path()).await, "{version}");

        let master_dir = folder.path().join("master");
        let _master = in_container(&mesos.join("mesos-master"), master_port, &master_dir)
            .env("MESOS_ZK", zookeeper.url(&format!("/{version}")))
            .env("MESOS_QUORUM", "1")
            .env("MESOS_REGISTRY", "replicated_log")
            .spawn()
            .unwrap();
        eventually("the slave is ready", PATIENCE, async || {
            is_ready(port, &work_dir).await.then_some(())
        })
        .await;
        assert_eq!(metric(master_port, "master/slaves_active").await, Some(1.0));
    }
}
