//! Tells the kubelet that the neighbour has to be restarted.
//!
//! The neighbour's liveness probe looks for a file that exists while the guard finds that the neighbour fails. If the probe asked the guard
//! itself, a guard that does not run would end a healthy neighbour.

use std::fs;
use std::io::{Error, ErrorKind, Result};
use std::path::PathBuf;

use clap::Args;

/// The file of the liveness probe.
#[derive(Clone, Debug, Default, Args)]
pub struct Failing {
    /// File that exists while the guarded process is failing.
    #[arg(long)]
    failing: Option<PathBuf>,
}

impl Failing {
    /// Creates or removes the file.
    pub fn report(&self, fails: bool) {
        if let Some(Err(error)) = self.failing.as_ref().map(|file| write(file, fails)) {
            tracing::warn!(%error, fails, "failed to update the file that the liveness probe checks");
        }
    }

    /// Fails while there is the file.
    pub fn check(&self) -> Result<()> {
        match &self.failing {
            Some(file) if file.exists() => Err(Error::other(
                "the guard has found that the guarded process is failing",
            )),
            _ => Ok(()),
        }
    }
}

fn write(file: &PathBuf, fails: bool) -> Result<()> {
    if fails {
        return fs::write(file, "");
    }
    match fs::remove_file(file) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_exists_while_the_neighbour_fails() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("failing");
        let failing = Failing {
            failing: Some(file.clone()),
        };
        for fails in [false, true, true, false] {
            failing.report(fails);
            assert_eq!(file.exists(), fails);
            assert_eq!(failing.check().is_err(), fails);
        }
    }
}
