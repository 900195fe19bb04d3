//! The hidden command that reads the claim of `spec.backup`, inside a pod.

use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use clap::Subcommand;
use tokio::time::sleep;

use crate::backup::storage::volume::files;

/// After this time, a pod that nobody has deleted ends by itself.
const LIFETIME: Duration = Duration::from_secs(3600);

/// What runs in the pod.
#[derive(Debug, Subcommand)]
pub enum Volume {
    /// Keeps the pod running.
    Wait,
    /// Prints the names and sizes of a directory's files, as JSON.
    List { directory: PathBuf },
    /// Prints a file.
    Read { file: PathBuf },
}

impl Volume {
    pub async fn run(&self) -> Result<()> {
        match self {
            Self::Wait => sleep(LIFETIME).await,
            Self::List { directory } => println!("{}", serde_json::to_string(&files(directory)?)?),
            Self::Read { file } => drop(io::copy(&mut File::open(file)?, &mut io::stdout())?),
        }
        Ok(())
    }
}
