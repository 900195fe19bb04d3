//! What `preflight check` leaves for the wrapper. Executors do not inherit the slave's environment, so it is a file.

use std::path::{Path, PathBuf};
use std::{fs, io};

use mesoscloud_common::cloud::version::Version;
use serde::{Deserialize, Serialize};

use crate::preflight::install::{PROGRAM, make_executable};

const FILE: &str = "docker.json";

#[derive(Debug, Serialize, Deserialize)]
pub struct Settings {
    /// The real client.
    pub client: PathBuf,
    /// Its version, such as `26.1.5+dfsg1`.
    pub client_version: String,
    /// The version of Docker's API that the client, the engine and Mesos share.
    pub api: Version,
    pub has_pull_secrets: bool,
    /// Options for each container without DNS settings of its own.
    pub dns: Vec<String>,
    pub work_dir: PathBuf,
    /// Whether the process ids that the engine reports are valid for the slave.
    pub sees_containers: bool,
}

impl Settings {
    /// Writes the settings, and the script `docker`.
    pub fn install(&self, run_dir: &Path) -> io::Result<()> {
        fs::write(run_dir.join(FILE), serde_json::to_vec(self)?)?;
        // An executor has its task's variables, which are not meant for this program.
        let script = format!(
            "#!/bin/sh\nunset MESOSCLOUD_LOG MESOSCLOUD_LOG_FORMAT\nexec \"${{0%/*}}/{PROGRAM}\" preflight docker --run-dir \"${{0%/*}}\" -- \"$@\"\n"
        );
        let path = run_dir.join("docker");
        fs::write(&path, script)?;
        make_executable(&path)
    }

    pub(super) fn read(run_dir: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(run_dir.join(FILE))?)?)
    }
}
