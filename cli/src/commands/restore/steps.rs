//! The steps of a restore. Each is written down before it begins and can be repeated, so the same command finishes an interrupted one.

use std::env::temp_dir;

use anyhow::{Context as _, Error, Result, ensure};
use kube::api::DynamicObject;

use super::copy::Copier;
use super::plan::{Consent, Plan};
use crate::backup::archive::Archive;
use crate::backup::changes::Part;
use crate::backup::inventory::{checksum_of_apps, inventory};
use crate::backup::mark::{Mark, Named, Step};
use crate::backup::session::{Route, Session, is_transient};
use crate::backup::snapshot::Snapshot;
use crate::backup::storage::place::Place;
use crate::backup::teardown::tear_down;
use crate::backup::{marathon, objects};
use crate::cluster::annotations::is_paused;
use crate::cluster::cloud::Cloud;
use crate::interruption::on_interruption;
use crate::output::text::{counted, escaped};

/// How often the changes are tried.
const MAX_ATTEMPTS: usize = 10;

/// An archive, and where it was found.
pub struct Source {
    pub archive: Archive,
    pub name: String,
    pub place: Option<Place>,
}

pub enum Outcome {
    Done,
    /// Nothing was changed, because something would have been lost.
    Refused(Error),
}

pub struct Steps<'a> {
    cloud: &'a Cloud,
    source: &'a Source,
    part: &'a Part,
    /// What is created in Kubernetes.
    objects: &'a [DynamicObject],
    copier: &'a Copier<'a>,
    /// Whether the cloud's Marathons have to stop. Only then is the mark written.
    stops_marathon: bool,
    has_begun: bool,
    is_undoing: bool,
    mark: Mark,
}

/// The mark of a cloud. If somebody has started Marathon in the middle of a restore, its copy is out of date.
pub async fn current_mark(cloud: &Cloud) -> Result<Option<Mark>> {
    match Mark::of(&cloud.object) {
        Some(mark) if mark.step == Step::Writing && marathon::is_started(cloud).await? => Ok(Some(Mark {
            step: Step::Stopping,
            copy: None,
            ..mark
        })),
        mark => Ok(mark),
    }
}

/// Starts Marathon with what ZooKeeper has, and removes the mark.
pub async fn release(cloud: &Cloud, mark: &Mark) -> Result<()> {
    let started = marathon::start(cloud).await;
    // Otherwise the operator starts it too, so a user who may not scale it does not leave the cloud paused.
    if mark.stays_paused && !started.as_ref().is_err_and(marathon::is_forbidden) {
        started?;
    }
    mark.remove(cloud).await
}

impl<'a> Steps<'a> {
    pub async fn new(
        cloud: &'a Cloud,
        source: &'a Source,
        part: &'a Part,
        objects: &'a [DynamicObject],
        copier: &'a Copier<'a>,
    ) -> Result<Self> {
        let stops_marathon = part.has_marathon() && cloud.object.spec.external.is_none();
        let mark = current_mark(cloud).await?.filter(|_| stops_marathon);
        // Its copy has only that part.
        if let Some(mark) = mark.as_ref().filter(|mark| mark.copy.is_some()) {
            ensure!(
                mark.path == part.path,
                "{} (it covers {} in ZooKeeper): {}",
                mark.problem(),
                mark.path,
                Mark::REMEDY
            );
        }
        Ok(Self {
            cloud,
            source,
            part,
            objects,
            copier,
            stops_marathon,
            has_begun: mark.is_some(),
            is_undoing: false,
            mark: mark.unwrap_or_else(|| Mark {
                stays_paused: is_paused(&cloud.object),
                ..Mark::default()
            }),
        })
    }

    /// The same steps for the way back. They end no framework: its tasks may be older than the restore.
    #[must_use]
    pub fn undoing(mut self) -> Self {
        self.is_undoing = true;
        self
    }

    /// Whether an earlier command has left a restore unfinished.
    pub fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Whether that command has written this very archive. Marathon may have run since, so ZooKeeper stays as it is.
    pub fn has_only_to_start(&self) -> bool {
        let Mark {
            step, archive, path, ..
        } = &self.mark;
        *step == Step::Starting
            && archive.checksum == self.source.archive.manifest.checksum()
            && *path == self.part.path
    }

    /// Fails if the plan loses something without consent. The way back needs none for what the restore itself has written.
    pub fn require(&self, plan: &Plan, consent: Consent) -> Result<()> {
        if !self.is_undoing {
            return plan.require(consent);
        }
        ensure!(
            consent.replace
                || self.mark.step != Step::Starting
                || self.mark.apps == checksum_of_apps(&plan.now),
            "Marathon has run since the restore, and its apps have been changed: add --replace to save them and then replace them"
        );
        plan.require(Consent {
            replace: true,
            ..consent
        })
    }

    pub async fn run(mut self, consent: Consent) -> Result<Outcome> {
        self.mark.archive = Named {
            name: self.source.name.clone(),
            checksum: self.source.archive.manifest.checksum(),
        };
        self.mark.path.clone_from(&self.part.path);
        if self.stops_marathon {
            // A later step stays written down as it is until Marathon has stopped again.
            if self.mark.step == Step::Stopping {
                self.note(Step::Stopping)
                    .await
                    .context("the cloud cannot be paused")?;
            }
            if let Err(error) = marathon::stop(self.cloud).await {
                return self.withdraw(error).await;
            }
        }
        if let Outcome::Refused(refusal) = self.write(consent).await? {
            return self.withdraw(refusal).await;
        }
        self.note(Step::Starting).await?;
        self.finish().await
    }

    /// Ends a restore that has not changed ZooKeeper. One that has stays unfinished.
    async fn withdraw(&self, reason: Error) -> Result<Outcome> {
        if self.mark.step != Step::Stopping {
            return Err(reason);
        }
        if self.stops_marathon {
            release(self.cloud, &self.mark).await?;
        }
        Ok(Outcome::Refused(reason))
    }

    /// Decides by what ZooKeeper holds now, saves that, and changes it.
    async fn write(&mut self, consent: Consent) -> Result<Outcome> {
        let (archive, route) = (&self.source.archive, Route::Forwarded(self.cloud));
        let mut attempts = 1..MAX_ATTEMPTS;
        loop {
            let now = Snapshot::read(route, &self.part.path, &temp_dir()).await?;
            let plan = Plan::new(archive, &now, self.part).await?;
            if let Err(refusal) = self.require(&plan, consent) {
                return Ok(Outcome::Refused(refusal));
            }
            self.mark.apps = checksum_of_apps(&plan.archived);
            if plan.changes.is_empty() {
                return Ok(Outcome::Done);
            }
            if let Some(first) = &self.mark.copy
                && !self.is_undoing
            {
                eprintln!(
                    "{}",
                    escaped(&format!(
                        "The state from before this restore is saved in {}",
                        first.name
                    ))
                );
            }
            if self.mark.copy.is_none() || plan.loses_something() {
                match self.copier.save(&self.part.path, &now, None).await {
                    Ok(copy) => drop(self.mark.copy.get_or_insert(copy)),
                    Err(error) => return Ok(Outcome::Refused(error)),
                }
            }
            self.mark.former_frameworks.extend(plan.now.framework.clone());
            self.mark.touch(plan.changes.subtrees(self.part));
            self.note(Step::Writing).await?;
            let made = async {
                let session = Session::open(route).await?;
                plan.changes.make(&session.client, archive, self.part).await
            };
            match made.await {
                // The session was lost, or somebody else has written too.
                Err(error) if is_transient(&error) && attempts.next().is_some() => {}
                made => {
                    made?;
                    println!("restored {} in ZooKeeper", counted(plan.changes.number(), "node"));
                    return Ok(Outcome::Done);
                }
            }
        }
    }

    /// Everything after ZooKeeper has been written.
    pub async fn finish(self) -> Result<Outcome> {
        let cloud = self.cloud;
        if self.stops_marathon {
            let marathon = &cloud.object.spec.marathon;
            if !marathon.is_own()
                && !self.is_undoing
                && self.source.archive.cloud()?.spec.marathon.image == marathon.image
            {
                marathon::set_image_back(cloud).await?;
            }
            marathon::start(cloud).await?;
            let leading = marathon::await_leader(cloud).await?;
            println!("Marathon has a leader again");
            self.end_former_frameworks(leading).await?;
        }
        objects::create(&cloud.client, self.objects).await?;
        if self.stops_marathon {
            self.mark.remove(cloud).await?;
        }
        Ok(Outcome::Done)
    }

    async fn end_former_frameworks(&self, leading: Option<String>) -> Result<()> {
        let restored = inventory(self.source.archive.nodes()?, &self.part.marathon)?.framework;
        let former = self.mark.former_frameworks.iter();
        for former in former.filter(|former| ![&restored, &leading].contains(&&Some((*former).clone()))) {
            // An archive without a framework says nothing about the tasks that run.
            if self.is_undoing || restored.is_none() {
                let note = format!(
                    "Tasks of the framework {former} may still be running. If so, Marathon may not start any app until you stop them with \
                     `kubectl mesos teardown {former}`"
                );
                eprintln!("{}", escaped(&note));
            } else if tear_down(&marathon::get(self.cloud).await?, former).await? {
                println!(
                    "{}",
                    escaped(&format!("stopped the tasks of the former framework {former}"))
                );
            }
        }
        Ok(())
    }

    async fn note(&mut self, step: Step) -> Result<()> {
        self.mark.step = step;
        if self.stops_marathon {
            self.mark.write(self.cloud).await?;
        }
        Ok(())
    }
}

/// Carries out the steps, and says how to go on if they do not reach their end.
pub async fn finished(steps: impl Future<Output = Result<Outcome>>) -> Result<()> {
    let explain = || eprintln!("The restore has not finished: {}.", Mark::REMEDY);
    match on_interruption(Box::pin(steps), async move { explain() }).await {
        Ok(Outcome::Done) => Ok(()),
        Ok(Outcome::Refused(refusal)) => Err(refusal),
        Err(error) => {
            explain();
            Err(error)
        }
    }
}
