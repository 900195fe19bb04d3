//! The place that a cloud's `spec.backup` names for its archives.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::backup::{self, VOLUME_PATH};

use super::bucket::{Bucket, Url};
use super::place::Place;
use super::retention::{self, Entry, Writer};
use super::volume::{self, Reader};
use crate::backup::archive::Archive;
use crate::cluster::cloud::Cloud;

/// The archives of one cloud.
pub struct Store<'a> {
    cloud: &'a Cloud,
    location: Location,
    keep: usize,
}

enum Location {
    Bucket(Url),
    /// The claim is mounted here.
    Directory(PathBuf),
    /// A claim, and the directory in a pod that mounts it.
    Claim(String, PathBuf),
}

impl<'a> Store<'a> {
    /// That of a cloud. Its Jobs have the claim mounted.
    pub fn of(cloud: &'a Cloud, is_in_job: bool) -> Result<Self> {
        let (name, namespace) = (
            cloud.object.name_any(),
            cloud.object.namespace().unwrap_or_default(),
        );
        let setting = cloud.object.spec.backup.as_ref();
        let setting = setting
            .with_context(|| format!("MesosCloud {name} has no spec.backup: set it, or name an archive"))?;
        let directory = Path::new(VOLUME_PATH).join(&name);
        let location = match (&setting.s3, &setting.claim) {
            (Some(s3), _) => Location::Bucket(Url::parse(&s3.url)?.join(&namespace).join(&name)),
            (None, Some(_)) if is_in_job => Location::Directory(directory),
            (None, Some(claim)) => Location::Claim(claim.clone(), directory),
            (None, None) => {
                bail!("this release does not support the destination in spec.backup: use a newer release")
            }
        };
        let keep = usize::try_from(setting.keep)?;
        Ok(Self {
            cloud,
            location,
            keep,
        })
    }

    /// The name and the place of a new archive.
    pub fn next(&self) -> Result<(String, Place)> {
        let name = self.writer().name(Timestamp::now());
        if let Location::Directory(directory) = &self.location {
            let created = fs::create_dir_all(directory);
            created.with_context(|| format!("{self} cannot be created"))?;
        }
        let place = self.place(&name).with_context(|| {
            let (cloud, namespace) = (self.cloud.object.name_any(), self.cloud.client.default_namespace());
            format!(
                "only a pod can write to {self}: name a file, or run `kubectl create job -n {namespace} --from=cronjob/{} NAME`",
                backup::name(&cloud)
            )
        })?;
        Ok((name, place))
    }

    /// Where an archive is, unless only a pod reaches it.
    pub fn place(&self, name: &str) -> Option<Place> {
        match &self.location {
            Location::Bucket(url) => Some(Place::Object(url.join(name))),
            Location::Directory(directory) => Some(Place::File(directory.join(name))),
            Location::Claim(..) => None,
        }
    }

    /// The archives, the oldest first.
    pub async fn list(&self) -> Result<Vec<Entry>> {
        let files = match &self.location {
            Location::Bucket(url) => Bucket::open(url, Some(self.cloud)).await?.list(url).await,
            Location::Directory(directory) => volume::files(directory),
            Location::Claim(claim, directory) => Reader::of(self.cloud, claim).list(directory).await,
        };
        let files = files.with_context(|| format!("{self} cannot be listed"))?;
        Ok(self.writer().entries(files))
    }

    /// Reads one of them, and checks it.
    pub async fn read(&self, name: &str) -> Result<Archive> {
        match (&self.location, self.place(name)) {
            (Location::Claim(claim, directory), _) => {
                let file = Reader::of(self.cloud, claim).fetch(&directory.join(name)).await;
                let file = file.with_context(|| format!("{name} cannot be read from {self}"))?;
                Archive::read(&name, file).await
            }
            (_, place) => {
                place
                    .context("the archive's location is unknown")?
                    .read(Some(self.cloud))
                    .await
            }
        }
    }

    /// Reads a new archive back, and only then deletes those that are too old.
    pub async fn prune(&self, new: &str) -> Result<()> {
        let verified = self.read(new).await;
        verified.context("the new archive cannot be read back, so no older archive was deleted")?;
        for entry in retention::expired(&self.list().await?, new, self.keep) {
            let deleted = match self.place(&entry.name) {
                Some(Place::Object(url)) => Bucket::open(&url, Some(self.cloud)).await?.delete(&url).await,
                Some(Place::File(file)) => fs::remove_file(file).map_err(Into::into),
                Some(Place::Pipe) | None => continue,
            };
            deleted.with_context(|| {
                format!(
                    "{new} was written, but the older archive {} cannot be deleted",
                    entry.name
                )
            })?;
        }
        Ok(())
    }

    fn writer(&self) -> Writer {
        let cloud = &self.cloud.object;
        let framework = cloud
            .status
            .as_ref()
            .and_then(|status| status.framework_id.as_deref());
        Writer::new(&cloud.uid().unwrap_or_default(), framework.unwrap_or_default())
    }
}

impl fmt::Display for Store<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.location {
            Location::Bucket(url) => url.fmt(formatter),
            Location::Directory(directory) => directory.display().fmt(formatter),
            Location::Claim(claim, _) => write!(formatter, "the claim {claim}"),
        }
    }
}
