//! Identifies the containers of a slave's tasks.
//!
//! Mesos assigns an id to each container, creates a folder for it in the slave's work folder, and then lets Docker start it: up to 1.3 as
//! `mesos-<slave id>.<container id>`, and from 1.4 on as `mesos-<container id>` (src/slave/paths.hpp and
//! src/slave/containerizer/docker.hpp).

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

/// The ids of the containers of a slave's tasks, including those that have ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ContainerIds(BTreeSet<String>);

impl ContainerIds {
    /// Reads the ids from a slave's work folder. It contains the tasks' sandboxes, and below `meta` the data for the recovery of tasks.
    /// Either may be removed before the other.
    pub fn read(work_dir: &Path) -> io::Result<Self> {
        let folders = [runs(work_dir)?, runs(&work_dir.join("meta"))?].concat();
        let names = folders.iter().filter_map(|run| run.file_name()?.to_str());
        Ok(Self(names.map(str::to_owned).collect()))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether this is the name of the container of one of these tasks, or of its executor. A name with a slash is a link from a task to
    /// another container.
    pub fn include(&self, container: &str) -> bool {
        container
            .strip_prefix("mesos-")
            .is_some_and(|rest| !rest.contains('/') && rest.split('.').any(|part| self.0.contains(part)))
    }
}

/// The directories of all runs of all executors, below a slave's work directory or below its `meta`.
pub fn runs(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = vec![root.to_owned()];
    for below in ["slaves", "frameworks", "executors", "runs"] {
        let inner: io::Result<Vec<_>> = folders
            .iter()
            .map(|folder| subfolders(&folder.join(below)))
            .collect();
        folders = inner?.concat();
    }
    Ok(folders)
}

/// The subfolders of a folder, without links such as `latest`; empty if the folder does not exist.
pub(super) fn subfolders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut folders = Vec::new();
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            folders.push(entry.path());
        }
    }
    Ok(folders)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn the_ids_are_the_folders_of_the_runs() {
        let dir = tempfile::tempdir().unwrap();
        let read = || ContainerIds::read(dir.path()).unwrap();
        assert!(read().is_empty());
        for run in [
            "meta/slaves/S1/frameworks/F/executors/a/runs/2f0c",
            "slaves/S1/frameworks/F/executors/a/runs/2f0c",
            // A framework without checkpointing has no data below `meta`.
            "slaves/S2/frameworks/G/executors/b/runs/77aa",
            "slaves/S2/frameworks/G/executors/c",
        ] {
            fs::create_dir_all(dir.path().join(run)).unwrap();
        }
        let runs = dir.path().join("slaves/S1/frameworks/F/executors/a/runs");
        symlink(runs.join("2f0c"), runs.join("latest")).unwrap();
        symlink("S2", dir.path().join("meta/slaves/latest")).unwrap();
        assert_eq!(read(), ContainerIds(["2f0c", "77aa"].map(str::to_owned).into()));
    }

    #[test]
    fn a_task_is_identified_by_its_container_id() {
        let ids = ContainerIds(["2f0c", "77aa"].map(str::to_owned).into());
        for (name, expected) in [
            ("mesos-20261123-S1.2f0c", true),
            ("mesos-20261123-S1.77aa.executor", true),
            ("mesos-2f0c", true),
            ("mesos-77aa.executor", true),
            ("mesos-20261123-S1.2f0c1", false),
            ("mesos-2f0c1", false),
            ("mesos-20261123-S1", false),
            ("mesos-dns", false),
            ("my-mesos-2f0c", false),
            // The name of `mesos-dns` in a task that is linked to it.
            ("mesos-20261123-S1.2f0c/dns", false),
            ("mesos-2f0c.executor/dns", false),
        ] {
            assert_eq!(ids.include(name), expected, "{name}");
        }
    }
}
