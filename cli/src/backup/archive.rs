//! The archive: a compressed tar file with a manifest, the cloud's objects as `kubectl apply` reads them, and the nodes of its ZooKeeper.

use std::collections::BTreeMap;
use std::env::temp_dir;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, ErrorKind, Read, Seek as _, Write};

use anyhow::{Context as _, Result, bail, ensure};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use k8s_openapi::jiff::Timestamp;
use mesoscloud_common::yaml::documents;
use mesoscloud_crds::MesosCloud;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tokio::task::yield_now;

use super::snapshot::{Node, Snapshot};
use crate::output::yaml;
use crate::release::VERSION;

/// Archives of a later format have to be read by a later release.
const FORMAT: u64 = 1;
const MANIFEST: &str = "manifest.json";
const OBJECTS: &str = "objects.yaml";
const NODES: &str = "zookeeper.jsonl";
/// Files in a tar file begin at multiples of this.
const BLOCK: u64 = 512;
/// The most that is read into memory of the manifest, and of the objects.
const MAX_TEXT_BYTES: u64 = 256 << 20;

/// What the archive says about itself.
#[derive(Debug, Serialize, Deserialize)]
pub struct Manifest {
    format: u64,
    /// The release that has written it.
    release: String,
    /// When it was written.
    pub time: Timestamp,
    /// The cloud's name.
    pub cloud: String,
    /// The cloud's namespace.
    pub namespace: String,
    /// The part of ZooKeeper that it has.
    pub path: String,
    /// The last transaction of ZooKeeper that it has.
    zxid: String,
    /// SHA-256 of each file.
    sha256: BTreeMap<String, String>,
}

impl Manifest {
    /// Describes what is in ZooKeeper now.
    pub fn new(cloud: String, namespace: String, path: String) -> Self {
        Self {
            format: FORMAT,
            release: VERSION.to_owned(),
            time: Timestamp::now(),
            cloud,
            namespace,
            path,
            zxid: String::new(),
            sha256: BTreeMap::new(),
        }
    }

    /// What tells its nodes from those of any other archive.
    pub fn checksum(&self) -> String {
        self.sha256.get(NODES).cloned().unwrap_or_default()
    }
}

/// What a new archive will have.
pub struct Contents<'a> {
    /// With the checksums of the rest.
    pub manifest: Manifest,
    objects: String,
    nodes: &'a Snapshot,
}

impl<'a> Contents<'a> {
    pub async fn new(mut manifest: Manifest, objects: &[Value], nodes: &'a Snapshot) -> Result<Self> {
        let objects: String = objects.iter().map(yaml::document).collect();
        manifest.zxid = format!("{:#x}", nodes.zxid);
        for (name, sum) in [
            (OBJECTS, copy(objects.as_bytes(), io::sink()).await?),
            (NODES, copy(nodes.reader(), io::sink()).await?),
        ] {
            manifest.sha256.insert(name.to_owned(), sum);
        }
        Ok(Self {
            manifest,
            objects,
            nodes,
        })
    }

    /// Writes the archive.
    pub async fn write(&self, file: impl Write) -> Result<()> {
        let manifest = serde_json::to_string_pretty(&self.manifest)? + "\n";
        let mut files = tar::Builder::new(GzEncoder::new(file, Compression::default()));
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o600);
        header.set_mtime(self.manifest.time.as_second().unsigned_abs());
        let mut add = async |name: &str, size: u64, content: &mut dyn Read| {
            header.set_path(name)?;
            header.set_size(size);
            header.set_cksum();
            // The library would write the content without a pause, which nothing could interrupt.
            files.append(&header, io::empty())?;
            let padding = io::repeat(0).take(size.next_multiple_of(BLOCK) - size);
            copy(content.chain(padding), files.get_mut()).await
        };
        let (manifest, objects) = (manifest.as_bytes(), self.objects.as_bytes());
        add(MANIFEST, manifest.len() as u64, &mut &*manifest).await?;
        add(OBJECTS, objects.len() as u64, &mut &*objects).await?;
        add(NODES, self.nodes.size(), &mut self.nodes.reader()).await?;
        files.into_inner()?.finish()?;
        Ok(())
    }
}

/// Copies everything, and returns its SHA-256. That may take minutes, in which the program can be interrupted.
async fn copy(mut from: impl Read, mut to: impl Write) -> io::Result<String> {
    let (mut sum, mut part) = (Sha256::new(), vec![0; 1 << 16]);
    loop {
        match from.read(&mut part)? {
            0 => return Ok(format!("{:x}", sum.finalize())),
            length => {
                sum.update(&part[..length]);
                to.write_all(&part[..length])?;
            }
        }
        yield_now().await;
    }
}

/// An archive that is complete and unchanged.
pub struct Archive {
    /// What it says about itself.
    pub manifest: Manifest,
    /// The cloud and what belongs to it.
    pub objects: Vec<Value>,
    /// Lines in a file without a name: the archive itself may change.
    nodes: File,
}

impl Archive {
    /// Reads an archive to its end.
    pub async fn read(name: &dyn Display, file: impl Read) -> Result<Self> {
        let mut files = tar::Archive::new(GzDecoder::new(BufReader::new(file)));
        let mut entries = files.entries()?;
        let manifest = entries.next().and_then(Result::ok).and_then(|entry| {
            let is_first = entry.path().is_ok_and(|path| path.as_os_str() == MANIFEST);
            is_first.then(|| serde_json::from_reader::<_, Value>(entry.take(MAX_TEXT_BYTES)).ok())?
        });
        let manifest = manifest.with_context(|| {
            format!("{name} is not an archive written by `kubectl mesos backup`, or is truncated")
        })?;
        let format = manifest["format"].as_u64().unwrap_or_default();
        ensure!(
            format <= FORMAT,
            "{name} was written by a newer release, {}: restore it with that release",
            manifest["release"].as_str().unwrap_or_default()
        );
        let damaged = || format!("{name} is damaged or truncated, so nothing was restored");
        let temporary = temp_dir();
        let no_room = || {
            let folder = temporary.display();
            format!("{folder} has no room for the contents of {name}: set TMPDIR to another directory")
        };
        let nodes = tempfile::tempfile_in(&temporary).with_context(no_room)?;
        let extracted = extract(entries, &nodes).await;
        let (objects, sums) = extracted.map_err(|error| match error.downcast_ref().map(io::Error::kind) {
            Some(ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge) => {
                error.context(no_room())
            }
            _ => error.context(damaged()),
        })?;
        let read = || -> Result<_> {
            let manifest: Manifest = serde_json::from_value(manifest)?;
            // A sum of the whole archive is at its end.
            io::copy(&mut files.into_inner(), &mut io::sink())?;
            ensure!(sums == manifest.sha256, "its checksums do not match its contents");
            let objects = documents(str::from_utf8(&objects)?)?;
            let archive = Self {
                manifest,
                objects,
                nodes,
            };
            for node in archive.nodes()? {
                node?
                    .content()
                    .context("a ZooKeeper node in the archive is unreadable")?;
            }
            Ok(archive)
        };
        read().with_context(damaged)
    }

    /// The nodes, parents before their children.
    pub fn nodes(&self) -> Result<impl Iterator<Item = Result<Node>>> {
        let mut file = self.nodes.try_clone()?;
        file.rewind()?;
        let lines = BufReader::new(file).lines();
        Ok(lines.map(|line| Ok(serde_json::from_str(&line?)?)))
    }

    /// The cloud as it was.
    pub fn cloud(&self) -> Result<MesosCloud> {
        let cloud = self.objects.iter().find(|object| object["kind"] == "MesosCloud");
        Ok(MesosCloud::deserialize(
            cloud.context("the archive has no MesosCloud")?,
        )?)
    }
}

/// Reads the files after the manifest. Returns the objects, and the SHA-256 of each file.
async fn extract(
    entries: tar::Entries<'_, impl Read>,
    nodes: &File,
) -> Result<(Vec<u8>, BTreeMap<String, String>)> {
    let (mut objects, mut sums) = (Vec::new(), BTreeMap::new());
    for entry in entries {
        let entry = entry?;
        let name = entry.path()?.display().to_string();
        let sum = match name.as_str() {
            OBJECTS => copy(entry.take(MAX_TEXT_BYTES), &mut objects).await?,
            NODES => copy(entry, nodes).await?,
            _ => bail!("it contains the unexpected file {name}"),
        };
        sums.insert(name, sum);
    }
    Ok((objects, sums))
}
