//! The readiness probe of a slave, against a real Mesos.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use mesoscloud_common::http;
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{Program, mesos};
use serde_json::Value;
use tokio::process::Command;
use tokio::time::timeout;

use crate::{PATIENCE, eventually, free_port};

fn start_slave(programs: &Path, port: u16, work_dir: &Path, master_port: u16) -> Program {
    let (master, runtime_dir) = (format!("127.0.0.1:{master_port}"), work_dir.join("run"));
    let settings = [
        ("MESOS_MASTER", master.as_str()),
        ("MESOS_REGISTRATION_BACKOFF_FACTOR", "10ms"),
        ("MESOS_RUNTIME_DIR", runtime_dir.to_str().unwrap()),
        ("MESOS_LAUNCHER_DIR", programs.to_str().unwrap()),
        ("MESOS_LAUNCHER", "posix"),
        ("MESOS_SYSTEMD_ENABLE_SUPPORT", "false"),
    ];
    mesos::launch(&programs.join("mesos-agent"), port, work_dir, &settings)
}

/// Runs the probe in the environment of the slave's container.
async fn is_ready(port: u16, work_dir: &Path) -> bool {
    let status = Command::new(env!("CARGO_BIN_EXE_mesoscloud-operator"))
        .args(["preflight", "registered"])
        .envs(mesos::environment(port, work_dir))
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .status();
    status.await.unwrap().success()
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
        let programs = mesos::programs(version);
        let folder = tempfile::tempdir().unwrap();
        let work_dir = folder.path().join("slave");
        let (port, master_port) = (free_port(), free_port());
        assert!(!is_ready(port, &work_dir).await);

        let _slave = start_slave(&programs, port, &work_dir, master_port);
        eventually("the slave calls itself registered", PATIENCE, async || {
            metric(port, "slave/registered").await.filter(|is| *is > 0.0)
        })
        .await;
        assert!(!is_ready(port, &work_dir).await, "{version}: no master runs");
        // As if `podOverrides` had given the slave another work folder: the probe has only the slave's word.
        assert!(is_ready(port, folder.path()).await, "{version}");

        let master_dir = folder.path().join("master");
        let url = zookeeper.url(&format!("/{version}"));
        let settings = [
            ("MESOS_ZK", url.as_str()),
            ("MESOS_QUORUM", "1"),
            ("MESOS_REGISTRY", "replicated_log"),
        ];
        let _master = mesos::launch(
            &programs.join("mesos-master"),
            master_port,
            &master_dir,
            &settings,
        );
        eventually("the slave is ready", PATIENCE, async || {
            is_ready(port, &work_dir).await.then_some(())
        })
        .await;
        assert_eq!(metric(master_port, "master/slaves_active").await, Some(1.0));
    }
}
