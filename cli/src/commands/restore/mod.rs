//! Puts an archive's state back into a cloud.
//!
//! There is one rule: what would be lost is decided by what ZooKeeper holds after Marathon has stopped. That is saved first, and nothing is
//! lost without `--replace`. `target` finds the cloud, `plan` says what would change, and `steps` changes it.
//! `app` restores one app, and `abort` gives a restore up.

mod abort;
mod app;
mod copy;
mod plan;
mod steps;
mod target;

use std::env::temp_dir;

use anyhow::{Context as _, Result, bail, ensure};
use clap::{ArgGroup, Args};
use kube::Client;

use self::copy::Copier;
use self::plan::{Consent, Plan};
use self::steps::{Source, Steps, finished};
use self::target::Target;
use crate::backup::mark::Mark;
use crate::backup::session::Route;
use crate::backup::snapshot::{self, Snapshot};
use crate::backup::storage::place::Place;
use crate::backup::storage::retention;
use crate::backup::storage::store::Store;
use crate::backup::{marathon, objects};
use crate::cluster::cloud::{Cloud, Selection};
use crate::marathon::apps;
use crate::output::text::{escaped, escaped_lines};

/// Options of `restore`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("source").required(true).multiple(true))]
pub struct Restore {
    /// An archive written by `kubectl mesos backup`: a file, s3://BUCKET/PATH, or - for standard input.
    #[arg(value_parser = Place::parser(), group = "source")]
    file: Option<Place>,
    /// Restores the newest archive from the destination in the cloud's spec.backup. Archives of other clouds with the same name are only
    /// considered if this cloud has none of its own.
    #[arg(long, group = "source", conflicts_with_all = ["file", "backup"])]
    latest: bool,
    /// Restores this archive from the destination in the cloud's spec.backup. `kubectl mesos backups` lists the names.
    #[arg(long, value_name = "NAME", group = "source", conflicts_with = "file")]
    backup: Option<String>,
    /// Aborts an unfinished restore, and returns to the previous state. If the copy that the restore made has moved, pass its new location
    /// as the archive.
    #[arg(long, group = "source", conflicts_with_all = ["latest", "backup", "path", "app"])]
    abort: bool,
    /// Only prints what would change.
    #[arg(long)]
    dry_run: bool,
    /// Restores only this app, such as /shop/web, without stopping Marathon. This requires MesosCloud's own Marathon.
    #[arg(long, value_name = "ID", value_parser = apps::id, conflicts_with = "path")]
    app: Option<String>,
    /// Restores only this part of ZooKeeper, and no Kubernetes objects.
    #[arg(long, value_parser = snapshot::path)]
    path: Option<String>,
    /// Replaces the cloud's current apps and data, after saving them to another archive.
    #[arg(long)]
    replace: bool,
    /// Allows the original Marathon to destroy the persistent volumes that were created after the backup. Their data is not in any archive.
    #[arg(long, requires = "replace")]
    destroy_volumes: bool,
}

impl Restore {
    /// Restores the archive, or changes nothing if that cannot succeed.
    pub async fn run(&self, selection: &Selection) -> Result<()> {
        let client = selection.client().await?;
        if self.abort {
            let cloud = Cloud::find(&client, selection).await?;
            return Box::pin(abort::abort(
                &cloud,
                selection,
                self.file.clone(),
                self.consent(),
                self.dry_run,
            ))
            .await;
        }
        let source = self.source(&client, selection).await?;
        let archive = &source.archive;
        if let Some(path) = &self.path {
            let mut nodes = archive.nodes()?;
            let is_there = nodes.any(|node| node.is_ok_and(|node| node.path == *path));
            ensure!(is_there, "the archive has no {path}");
        }
        let is_whole = self.path.is_none() && self.app.is_none();
        let (cloud, is_new) = match target::find(archive, &client, selection, is_whole).await? {
            Target::Existing(cloud) => (*cloud, false),
            Target::Missing(missing) => {
                print!("{}", escaped_lines(&missing.describe(archive)?));
                if self.dry_run {
                    return Ok(());
                }
                (missing.create(&client).await?, true)
            }
        };
        let cloud = target::await_creation(&cloud).await?;
        let copier = Copier::new(&cloud, selection, source.place.clone());
        match &self.app {
            Some(id) => {
                Box::pin(app::restore(
                    &cloud,
                    archive,
                    &format!("/{id}"),
                    &copier,
                    self.consent(),
                    self.dry_run,
                ))
                .await
            }
            None => Box::pin(self.restore(&cloud, &source, &copier, is_new)).await,
        }
    }

    async fn source(&self, client: &Client, selection: &Selection) -> Result<Source> {
        if let Some(place) = &self.file {
            // A cloud may know the bucket's address and credentials.
            let cloud = match place {
                Place::Object(_) => Cloud::find(client, selection).await.ok(),
                Place::File(_) | Place::Pipe => None,
            };
            return Ok(Source {
                archive: place.read(cloud.as_ref()).await?,
                name: place.to_string(),
                place: Some(place.clone()),
            });
        }
        let cloud = Cloud::find(client, selection).await;
        let cloud = cloud
            .context("the location of the backups is in the cloud's spec, so create the cloud first or name an archive")?;
        let store = Store::of(&cloud, false)?;
        let entries = store.list().await?;
        let entry = match &self.backup {
            Some(name) => {
                let found = entries.iter().find(|entry| entry.name == *name);
                found.with_context(|| {
                    format!("{store} has no archive {name}: `kubectl mesos backups` lists them")
                })?
            }
            None => retention::latest(&entries).with_context(|| format!("{store} has no archives"))?,
        };
        let name = entry.name.clone();
        let writer = if entry.own {
            ""
        } else {
            ", which was written by another cloud with the same name"
        };
        println!("{}", escaped(&format!("Reading {name}{writer}.")));
        Ok(Source {
            archive: store.read(&name).await?,
            place: store.place(&name),
            name,
        })
    }

    async fn restore(&self, cloud: &Cloud, source: &Source, copier: &Copier<'_>, is_new: bool) -> Result<()> {
        let archive = &source.archive;
        let part = target::part(archive, &cloud.object, self.path.as_deref())?;
        let objects = match self.path {
            None => objects::missing(&cloud.client, &cloud.object, archive).await?,
            Some(_) => Vec::new(),
        };
        let steps = Steps::new(cloud, source, &part, &objects, copier).await?;
        if steps.has_only_to_start() {
            println!("ZooKeeper has already been restored; all that remains is to start Marathon");
            return if self.dry_run {
                Ok(())
            } else {
                finished(steps.finish()).await
            };
        }
        let now = Snapshot::read(Route::Forwarded(cloud), &part.path, &temp_dir()).await?;
        let plan = Plan::new(archive, &now, &part).await?;
        plan.require_readable_by(&cloud.object)?;
        let outlook = plan::Outlook::of(cloud, archive, &objects).await?;
        print!(
            "{}",
            escaped_lines(&plan.describe(&archive.manifest, &outlook, self.dry_run))
        );
        let permitted = plan.require(self.consent());
        if self.dry_run {
            if let Err(refusal) = permitted {
                println!("This would be refused, because {}", escaped(&refusal.to_string()));
            } else if plan.changes.is_empty() && objects.is_empty() {
                println!("Nothing would change.");
            }
            return Ok(());
        }
        if let (Err(refusal), true) = (&permitted, is_new) {
            bail!(
                "the new cloud found the data of an earlier cloud, so creating it may be all that you needed. Otherwise, {refusal}"
            );
        }
        if permitted.is_err() && steps.has_begun() {
            eprintln!(
                "An earlier restore has not finished, so Marathon may be stopped: {}.",
                Mark::REMEDY
            );
        }
        permitted?;
        if plan.changes.is_empty() && !steps.has_begun() {
            println!("ZooKeeper already matches the archive");
            return objects::create(&cloud.client, &objects).await;
        }
        if part.has_marathon() && cloud.object.spec.external.is_some() {
            marathon::require_end(cloud).await?;
        }
        finished(steps.run(self.consent())).await
    }

    fn consent(&self) -> Consent {
        Consent {
            replace: self.replace,
            destroy_volumes: self.destroy_volumes,
        }
    }
}
