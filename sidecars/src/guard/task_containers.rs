//! Removes the containers of a dead slave's tasks. When the slave's own container ends, Mesos leaves them running, and they keep their
//! ports, but their executors have ended with the slave, so nothing manages them any more (docs/developers/originals.md, "Slaves").

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use mesoscloud_common::cloud::disk_usage::DISK_LIMIT_VARIABLE;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::preflight::SlaveAddress;
use crate::preflight::container_ids::ContainerIds;
use crate::preflight::engine::{self, Engine};
use crate::preflight::work_folder::is_locked_by_other;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Longest time for which the guard delays its own end to finish the clean-up.
const LONGEST_DELAY: Duration = Duration::from_secs(engine::GRACE + 5);

/// The slave and the location of its data.
#[derive(Debug, Args)]
pub struct Slave {
    #[command(flatten)]
    pub address: SlaveAddress,
    /// The slave's work directory.
    #[arg(long, env = "MESOS_WORK_DIR")]
    pub work_dir: PathBuf,
    /// Docker's socket.
    #[arg(long, env = "MESOSCLOUD_DOCKER_SOCKET")]
    pub docker_socket: PathBuf,
    /// For a slave with its own Docker engine, the disk space that the pod may use, in bytes. The guard then frees space.
    #[arg(long, env = DISK_LIMIT_VARIABLE)]
    pub disk_limit: Option<u64>,
}

pub struct TaskContainers {
    slave: Slave,
    /// The ids of the containers that existed when the slave was found dead, until these are removed.
    left: watch::Sender<ContainerIds>,
}

impl TaskContainers {
    pub fn of(slave: Slave) -> Self {
        Self {
            slave,
            left: watch::Sender::default(),
        }
    }

    /// Records the existing containers after the slave has died. Containers with other ids belong to its successor.
    pub fn slave_died(&self) {
        if is_locked_by_other(&self.slave.work_dir, self.slave.address.socket()) {
            tracing::error!("the work directory belongs to another slave, whose containers are left alone");
            return;
        }
        match ContainerIds::read(&self.slave.work_dir) {
            Ok(ids) => drop(self.left.send_replace(ids)),
            Err(error) => {
                tracing::error!(%error, "cannot remove the dead slave's containers, because its work directory cannot be read");
            }
        }
    }

    /// Stops and removes the recorded containers, never those of a successor. Never ends.
    pub async fn run(&self) {
        let mut left = self.left.subscribe();
        loop {
            // This struct owns the sender, so the channel stays open.
            let ids = left.wait_for(|ids| !ids.is_empty()).await;
            let ids = ids.map(|ids| ids.clone()).unwrap_or_default();
            match self.remove(&ids).await {
                Ok(removed) => {
                    for name in removed {
                        tracing::info!(name, "removed a container of the dead slave");
                    }
                    // Its successor may have died, too.
                    self.left.send_modify(|left| {
                        if *left == ids {
                            *left = ContainerIds::default();
                        }
                    });
                }
                Err(error) => {
                    tracing::warn!(error, "containers of the dead slave cannot be removed yet");
                    sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    /// Completes when all recorded containers are removed.
    pub async fn finish(&self) {
        let mut left = self.left.subscribe();
        let _ = timeout(LONGEST_DELAY, left.wait_for(ContainerIds::is_empty)).await;
    }

    async fn remove(&self, ids: &ContainerIds) -> Result<Vec<String>, String> {
        let engine = Engine::connect(&self.slave.docker_socket).await;
        engine.map_err(|failure| failure.message)?.remove_tasks(ids).await
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn containers_of_a_successor_are_not_recorded() {
        let work = tempfile::tempdir().unwrap();
        let containers = TaskContainers::of(Slave {
            address: SlaveAddress {
                ip: [127, 0, 0, 1].into(),
                port: 5051,
            },
            work_dir: work.path().to_owned(),
            docker_socket: "/nowhere".into(),
            disk_limit: None,
        });
        let start = |run: &str| {
            let runs = "slaves/S1/frameworks/F/executors/a/runs";
            fs::create_dir_all(work.path().join(runs).join(run)).unwrap();
        };
        start("2f0c");
        containers.slave_died();
        start("77aa");
        let left = containers.left.borrow().clone();
        assert!(left.include("mesos-2f0c") && !left.include("mesos-77aa"));
    }
}
