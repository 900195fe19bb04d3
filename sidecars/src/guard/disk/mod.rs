//! Keeps a slave with `engine: Pod` within its disk space, beyond which Kubernetes would evict it with all its tasks. Neither Mesos nor
//! Docker knows the pod's limit, rotates the tasks' output, or removes images.

mod measure;
mod output;
mod policy;

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use mesoscloud_common::cloud::disk_usage::{DISK_PATH, DOCKER_DATA_DIR, DiskUsage};
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::names::{GUARD_PORT, SLAVE_RUN_DIR};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::health;
use crate::preflight::container_ids::runs;
use crate::preflight::engine::Engine;

const ROTATION_INTERVAL: Duration = Duration::from_secs(10);
/// The kubelet measures a pod's volumes as often.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

/// Since when each image has been unused, by its id.
type UnusedImages = BTreeMap<String, Instant>;

/// The disk of one slave.
#[derive(Clone)]
pub struct Disk {
    pub work_dir: PathBuf,
    pub docker_socket: PathBuf,
    /// The pod's limit in bytes.
    pub limit: u64,
}

impl Disk {
    /// Frees space, and reports the usage at this address. Never ends.
    pub async fn maintain(&self, ip: IpAddr) {
        let (measured, usage) = watch::channel(None::<DiskUsage>);
        let report = async move || {
            usage
                .borrow()
                .as_ref()
                .map(message::write)
                .ok_or(StatusCode::SERVICE_UNAVAILABLE)
        };
        let serve = async {
            let address = SocketAddr::new(ip, u16::try_from(GUARD_PORT).unwrap_or_default());
            if let Err(error) = health::listen(address, Router::new().route(DISK_PATH, get(report))).await {
                tracing::error!(%error, "the disk usage cannot be reported to the operator");
            }
        };
        let rotate = async {
            loop {
                if let Err(error) = self.in_thread(Self::rotate_output).await {
                    tracing::warn!(%error, "failed to rotate the output of tasks");
                }
                sleep(ROTATION_INTERVAL).await;
            }
        };
        let clean_up = async {
            let mut unused = UnusedImages::new();
            loop {
                let usage = self.clean_up(&mut unused).await;
                measured.send_replace(
                    usage
                        .inspect_err(|error| tracing::warn!(%error, "failed to measure the disk"))
                        .ok(),
                );
                sleep(CLEANUP_INTERVAL).await;
            }
        };
        tokio::join!(serve, rotate, clean_up);
    }

    /// Work on files must not delay the guard's reaction to the slave's death.
    async fn in_thread<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let disk = self.clone();
        spawn_blocking(move || work(&disk)).await?
    }

    fn rotate_output(&self) -> io::Result<()> {
        for file in runs(&self.work_dir)?
            .iter()
            .flat_map(|run| output::FILES.map(|name| run.join(name)))
        {
            if let Err(error) = output::rotate(&file) {
                tracing::warn!(%error, file = %file.display(), "failed to rotate a task's output");
            }
        }
        Ok(())
    }

    fn measure(&self) -> io::Result<DiskUsage> {
        measure::usage(
            &[
                &self.work_dir,
                Path::new(DOCKER_DATA_DIR),
                Path::new(SLAVE_RUN_DIR),
            ],
            Path::new(SLAVE_RUN_DIR),
            self.limit,
        )
    }

    /// Removes images before sandboxes, because images can be pulled again. Returns the usage afterwards.
    async fn clean_up(&self, unused: &mut UnusedImages) -> io::Result<DiskUsage> {
        let mut usage = self.in_thread(Self::measure).await?;
        match self.remove_images(unused, policy::image_retention(usage)).await {
            Ok(0) => {}
            Ok(_) => usage = self.in_thread(Self::measure).await?,
            Err(error) => tracing::warn!(error, "failed to find the unused images"),
        }
        match policy::excess_bytes(usage, self.limit) {
            0 => Ok(usage),
            excess => {
                self.in_thread(move |disk| disk.remove_sandboxes(excess).and_then(|()| disk.measure()))
                    .await
            }
        }
    }

    /// Returns how many images have been unused for too long.
    async fn remove_images(&self, unused: &mut UnusedImages, retention: Duration) -> Result<usize, String> {
        let engine = Engine::connect(&self.docker_socket)
            .await
            .map_err(|failure| failure.message)?;
        let (images, mut count) = (engine.unused_images().await?, 0);
        unused.retain(|image, _| images.contains(image));
        for image in images {
            if unused.entry(image.clone()).or_insert_with(Instant::now).elapsed() >= retention {
                count += 1;
                match engine.remove_image(&image).await {
                    Ok(()) => tracing::info!(image, "removed an unused image"),
                    Err(error) => tracing::warn!(error, image, "failed to remove an unused image"),
                }
            }
        }
        Ok(count)
    }

    /// This cannot reach a persistent volume, which is a link in the sandbox, or is mounted there only in the slave's container.
    fn remove_sandboxes(&self, excess_bytes: u64) -> io::Result<()> {
        for path in policy::sandboxes_to_remove(measure::finished_sandboxes(&self.work_dir)?, excess_bytes) {
            let sandbox = path.display();
            match output::clear_sandbox(&path) {
                Ok(()) => tracing::info!(%sandbox, "removed files of a finished task"),
                Err(error) => {
                    tracing::warn!(%error, %sandbox, "failed to remove files of a finished task");
                }
            }
        }
        Ok(())
    }
}
