//! The place of one archive.

use std::env::temp_dir;
use std::ffi::OsString;
use std::fmt;
use std::fs::File;
use std::io::{self, IsTerminal as _, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use clap::builder::{OsStringValueParser, TypedValueParser};

use super::bucket::{Bucket, Url};
use super::unfinished;
use crate::backup::archive::{Archive, Contents};
use crate::cluster::cloud::Cloud;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    File(PathBuf),
    /// Standard input or output.
    Pipe,
    Object(Url),
}

impl Place {
    /// Reads an argument: a file, `-`, or `s3://BUCKET/PATH`.
    pub fn parse(text: OsString) -> Result<Self> {
        Ok(match text.to_str() {
            Some("-") => Self::Pipe,
            Some(url) if url.starts_with(Url::SCHEME) => {
                let object = Url::parse(url)?;
                ensure!(
                    object.names_object() && !url.ends_with('/'),
                    "the URL must include the archive's name, as in s3://BUCKET/cloud.tar.gz"
                );
                Self::Object(object)
            }
            _ => Self::File(text.into()),
        })
    }

    pub fn parser() -> impl TypedValueParser<Value = Self> {
        OsStringValueParser::new().try_map(Self::parse)
    }

    /// The directory for the temporary files of an archive that is written here.
    pub fn scratch(&self) -> PathBuf {
        match self {
            Self::File(file) => directory(file).to_owned(),
            Self::Pipe | Self::Object(_) => temp_dir(),
        }
    }

    /// Another place in the same directory.
    pub fn sibling(&self, name: &str) -> Option<Self> {
        match self {
            Self::File(file) => Some(Self::File(directory(file).join(name))),
            Self::Pipe => None,
            Self::Object(url) => Some(Self::Object(url.sibling(name))),
        }
    }

    /// The same place, named so that it is found from any directory.
    pub fn absolute(self) -> Self {
        match self {
            Self::File(file) => Self::File(std::path::absolute(&file).unwrap_or(file)),
            other => other,
        }
    }

    /// Fails if no new archive can be written here, before ZooKeeper is read for it.
    pub async fn prepare(&self, cloud: &Cloud) -> Result<()> {
        let exists = match self {
            Self::File(file) => {
                unfinished::delete_leftovers(directory(file));
                file.exists()
            }
            Self::Pipe => {
                ensure!(
                    !io::stdout().is_terminal(),
                    "cannot write an archive to a terminal: redirect the output, or name a file"
                );
                false
            }
            Self::Object(url) => Bucket::open(url, Some(cloud)).await?.has(url).await?,
        };
        ensure!(!exists, "{self} already exists: choose a new file");
        Ok(())
    }

    /// Writes a new archive. Nothing appears here before it is complete, and only its owner can read a file.
    pub async fn write(&self, cloud: &Cloud, contents: Contents<'_>) -> Result<()> {
        let written = async {
            let mut draft = unfinished::create(&self.scratch())?;
            contents.write(&draft).await?;
            draft.rewind()?;
            match self {
                Self::File(file) => {
                    draft.as_file().sync_all()?;
                    draft.persist_noclobber(file)?;
                    // Not every file system can do this for a directory.
                    let _ = File::open(directory(file)).and_then(|directory| directory.sync_all());
                }
                Self::Pipe => {
                    // A reader that ends early ends this program too, and the file would stay.
                    io::copy(&mut draft.into_file(), &mut io::stdout())?;
                    io::stdout().flush()?;
                }
                Self::Object(url) => {
                    let bucket = Bucket::open(url, Some(cloud)).await?;
                    bucket.upload(url, &draft.into_file()).await?;
                }
            }
            anyhow::Ok(())
        };
        written.await.with_context(|| format!("{self} cannot be written"))
    }

    /// Reads the archive to its end, and checks it.
    pub async fn read(&self, cloud: Option<&Cloud>) -> Result<Archive> {
        let unreadable = || format!("{self} cannot be read");
        match self {
            Self::File(file) => Archive::read(self, File::open(file).with_context(unreadable)?).await,
            Self::Pipe => {
                ensure!(
                    !io::stdin().is_terminal(),
                    "cannot read an archive from a terminal: redirect the input, or name a file"
                );
                Archive::read(&"standard input", io::stdin()).await
            }
            Self::Object(url) => {
                let mut file = tempfile::tempfile().with_context(unreadable)?;
                let bucket = Bucket::open(url, cloud).await?;
                bucket.download(url, &file).await.with_context(unreadable)?;
                file.rewind()?;
                Archive::read(self, file).await
            }
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(file) => file.display().fmt(formatter),
            Self::Pipe => formatter.write_str("-"),
            Self::Object(url) => url.fmt(formatter),
        }
    }
}

/// The directory in which a file is.
fn directory(file: &Path) -> &Path {
    let directory = file
        .parent()
        .filter(|directory| !directory.as_os_str().is_empty());
    directory.unwrap_or(Path::new("."))
}
