//! Gives up an unfinished restore: whatever it has touched returns to what its copy has.

use std::env::temp_dir;

use anyhow::{Context as _, Result, ensure};

use super::copy::Copier;
use super::plan::{Consent, Outlook, Plan};
use super::steps::{self, Source, Steps, finished};
use super::target;
use crate::backup::mark::Step;
use crate::backup::session::Route;
use crate::backup::snapshot::Snapshot;
use crate::backup::storage::place::Place;
use crate::cluster::cloud::{Cloud, Selection};
use crate::output::text::escaped_lines;

/// `moved` names the copy if it is no longer where it was written.
pub async fn abort(
    cloud: &Cloud,
    selection: &Selection,
    moved: Option<Place>,
    consent: Consent,
    is_dry_run: bool,
) -> Result<()> {
    let mark = steps::current_mark(cloud).await?;
    let mark = mark.context("this cloud has no unfinished restore. To undo a finished restore, restore the copy whose name it printed")?;
    let Some(copy) = mark.copy.clone() else {
        if mark.step == Step::Writing {
            eprintln!("warning: this restore has not recorded a copy of the previous state");
        }
        println!("Marathon starts with the data that is in ZooKeeper now");
        return if is_dry_run {
            Ok(())
        } else {
            steps::release(cloud, &mark).await
        };
    };
    let place = moved.map_or_else(|| Place::parse(copy.name.clone().into()), Ok)?;
    let archive = place.read(Some(cloud)).await;
    let archive = archive.context(
        "cannot read the copy from before the restore (if it has moved, pass its new location after --abort)",
    )?;
    ensure!(
        archive.manifest.checksum() == copy.checksum,
        "{place} is not the copy from before the restore, which was {}",
        copy.name
    );
    let mut part = target::part(&archive, &cloud.object, None)?;
    if let Some(touched) = mark.touched() {
        (part.written, part.complete) = (touched.clone(), touched);
    }
    let copier = Copier::new(cloud, selection, Some(place.clone()));
    let source = Source {
        archive,
        name: copy.name,
        place: Some(place),
    };
    let steps = Steps::new(cloud, &source, &part, &[], &copier).await?.undoing();
    if !steps.has_only_to_start() {
        let now = Snapshot::read(Route::Forwarded(cloud), &part.path, &temp_dir()).await?;
        let plan = Plan::new(&source.archive, &now, &part).await?;
        let outlook = Outlook::of(cloud, &source.archive, &[]).await?;
        print!(
            "{}",
            escaped_lines(&plan.describe(&source.archive.manifest, &outlook, is_dry_run))
        );
        steps.require(&plan, consent)?;
    }
    if is_dry_run {
        return Ok(());
    }
    if steps.has_only_to_start() {
        finished(steps.finish()).await?;
    } else {
        finished(steps.run(consent)).await?;
    }
    println!("the restore was aborted");
    Ok(())
}
