//! Writes an archive of a running cloud.

use std::fs;
use std::io::{self, ErrorKind};

use anyhow::{Error, Result, bail, ensure};
use clap::Args;
use mesoscloud_crds::MesosCloud;
use mesoscloud_marathon_api::stored::inventory::Inventory;

use crate::backup::inventory::inventory;
use crate::backup::marathon;
use crate::backup::save::{write, wrong_state};
use crate::backup::session::Route;
use crate::backup::snapshot::{self, Snapshot, is_within};
use crate::backup::storage::place::Place;
use crate::backup::storage::store::Store;
use crate::cluster::cloud::Cloud;
use crate::output::text::{counted, described, escaped};

/// Where a container says how it has ended. The operator copies that to the cloud's status.
const TERMINATION_LOG: &str = "/dev/termination-log";

/// Options of `backup`.
#[derive(Debug, Args)]
pub struct Backup {
    /// The new archive: a file such as cloud.tar.gz, s3://BUCKET/PATH, or - for standard output. Default: the destination in the cloud's
    /// spec.backup, where the oldest archives are then deleted.
    #[arg(value_parser = Place::parser())]
    file: Option<Place>,
    /// Saves only this part of ZooKeeper. Default: everything, or for an external cluster, only Marathon's part.
    #[arg(long, value_parser = snapshot::path, requires = "file")]
    path: Option<String>,
    /// Adds the Secrets that the cloud and its apps refer to. Anyone who can read the archive can then read them.
    #[arg(long)]
    secrets: bool,
    /// Runs in a Job of the operator's CronJob, which has no permission to forward ports.
    #[arg(long, hide = true, conflicts_with = "file")]
    in_job: bool,
}

impl Backup {
    /// Writes the archive.
    pub async fn run(&self, cloud: &Cloud) -> Result<()> {
        let saved = Box::pin(self.save(cloud)).await;
        let saved = saved.map_err(|error| self.with_remedy(error));
        if self.in_job {
            // Without it, the end of the log counts.
            let _ = fs::write(
                TERMINATION_LOG,
                saved.as_ref().map_or_else(described, Clone::clone),
            );
        }
        let saved = escaped(&saved?);
        match self.file {
            Some(Place::Pipe) => eprintln!("{saved}"),
            _ => println!("{saved}"),
        }
        Ok(())
    }

    async fn save(&self, cloud: &Cloud) -> Result<String> {
        refuse_wrong_state(&cloud.object)?;
        if let Some(place) = &self.file {
            return self.save_to(cloud, place).await;
        }
        let store = Store::of(cloud, self.in_job)?;
        let (name, place) = store.next()?;
        let saved = self.save_to(cloud, &place).await?;
        store.prune(&name).await?;
        Ok(saved)
    }

    async fn save_to(&self, cloud: &Cloud, place: &Place) -> Result<String> {
        place.prepare(cloud).await?;
        let marathon = marathon::path(&cloud.object);
        // The ZooKeeper of an external cluster may have other users.
        let default = if cloud.object.spec.external.is_some() {
            marathon
        } else {
            "/"
        };
        let path = self.path.as_deref().unwrap_or(default);
        let route = if self.in_job {
            Route::Direct(cloud)
        } else {
            Route::Forwarded(cloud)
        };
        let nodes = Snapshot::read(route, path, &place.scratch()).await?;
        ensure!(nodes.has(path), "ZooKeeper has no {path}");
        let inventory = inventory(nodes.nodes(), marathon)?;
        // A restore may have begun meanwhile.
        let now = marathon::get(cloud).await?.object;
        refuse_wrong_state(&now)?;
        if is_within(marathon, path) {
            refuse_other_framework(&now, &inventory)?;
        }
        let (_, left_out) = write(place, cloud, path, &nodes, self.secrets).await?;
        let saved = format!(
            "{place}: {}, {}, {} in ZooKeeper",
            counted(inventory.apps.len(), "app"),
            counted(inventory.tasks.len(), "task"),
            counted(nodes.paths().count(), "node"),
        );
        if left_out.is_empty() {
            return Ok(saved);
        }
        let remedy = if self.in_job {
            ""
        } else {
            "; use --secrets to include them"
        };
        Ok(format!(
            "{saved}. The archive does not include the Secrets {}{remedy}",
            left_out.join(", ")
        ))
    }

    fn with_remedy(&self, error: Error) -> Error {
        let mut kinds = error
            .chain()
            .filter_map(|cause| cause.downcast_ref().map(io::Error::kind));
        if !kinds.any(|kind| matches!(kind, ErrorKind::StorageFull | ErrorKind::QuotaExceeded)) {
            return error;
        }
        error.context(if self.in_job {
            "the volume is full, so enlarge it, or delete archives and lower backup.keep"
        } else {
            "the disk is full, so free some space or choose another disk"
        })
    }
}

/// An archive of such a state would be the newest, and so the one that is restored.
fn refuse_wrong_state(cloud: &MesosCloud) -> Result<()> {
    wrong_state(cloud).map_or(Ok(()), |why| bail!("no backup was made, because {why}"))
}

/// Refuses a loss that the operator has not reported yet.
fn refuse_other_framework(cloud: &MesosCloud, inventory: &Inventory) -> Result<()> {
    let known = cloud
        .status
        .as_ref()
        .and_then(|status| status.framework_id.as_ref());
    // Apps without a framework are in a form that this release does not know.
    let is_other = |known: &&String| {
        inventory
            .framework
            .as_ref()
            .map_or(inventory.apps.is_empty(), |stored| stored != *known)
    };
    if let Some(known) = known.filter(is_other) {
        bail!(
            "no backup was made, because ZooKeeper no longer has the state of Marathon's framework {known}: run `kubectl mesos status` in \
             a minute to see whether the state is lost"
        );
    }
    Ok(())
}
