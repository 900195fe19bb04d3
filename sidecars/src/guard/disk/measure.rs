//! Measures what a slave has on its disk.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

use mesoscloud_common::cloud::disk_usage::DiskUsage;
use rustix::fs::statvfs;

use super::policy::FinishedSandbox;
use crate::preflight::container_ids::runs;

/// The file by which Mesos records that an executor has exited, in the directory of its run below `meta` (src/slave/paths.cpp).
const SENTINEL: &str = "executor.sentinel";

/// The usage of these volumes. Only those on the file system of the `emptyDir` at `ephemeral` count towards the limit, because
/// `podOverrides` can put one on another disk. A limit of 0 is none.
pub fn usage(volumes: &[&Path], ephemeral: &Path, limit: u64) -> io::Result<DiskUsage> {
    let percent = |part: u64, whole: u64| (part * 100).checked_div(whole).unwrap_or(0);
    let (mut bytes, mut percent_of_file_system) = (0, 0);
    for volume in volumes {
        let file_system = statvfs(*volume)?;
        let used = file_system.f_blocks - file_system.f_bfree;
        percent_of_file_system = percent(used, used + file_system.f_bavail).max(percent_of_file_system);
        if volume.metadata()?.dev() == ephemeral.metadata()?.dev() {
            bytes += used_bytes(volume);
        }
    }
    Ok(DiskUsage {
        percent_of_limit: percent(bytes, limit),
        percent_of_file_system,
    })
}

/// The blocks below a directory, as the kubelet counts them. Files come and go meanwhile, so errors are ignored.
fn used_bytes(directory: &Path) -> u64 {
    let (mut bytes, mut pending) = (0, vec![directory.to_owned()]);
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let Ok(metadata) = entry.metadata() else { continue };
            let names = if metadata.is_dir() {
                1
            } else {
                metadata.nlink().max(1)
            };
            bytes += metadata.blocks() * 512 / names;
            pending.extend(metadata.is_dir().then(|| entry.path()));
        }
    }
    bytes
}

/// The sandboxes whose executors are known to have exited.
pub fn finished_sandboxes(work_dir: &Path) -> io::Result<Vec<FinishedSandbox>> {
    let finished = runs(work_dir)?.into_iter().filter_map(|path| {
        let sentinel = work_dir
            .join("meta")
            .join(path.strip_prefix(work_dir).ok()?)
            .join(SENTINEL);
        let age = sentinel
            .metadata()
            .ok()?
            .modified()
            .ok()?
            .elapsed()
            .unwrap_or_default();
        Some(FinishedSandbox {
            bytes: used_bytes(&path),
            path,
            age,
        })
    });
    Ok(finished.collect())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_file_counts_once_and_only_a_sentinel_finishes_a_sandbox() {
        let work = tempfile::tempdir().unwrap();
        let run = |root: &str, id: &str| {
            let path = work
                .path()
                .join(root)
                .join("slaves/S/frameworks/F/executors/E/runs")
                .join(id);
            fs::create_dir_all(&path).unwrap();
            path
        };
        let (running, finished) = (run("", "running"), run("", "finished"));
        run("meta", "running");
        run("", "without-checkpoints");
        fs::write(run("meta", "finished").join(SENTINEL), "").unwrap();
        fs::write(running.join("a"), vec![1; 3 << 20]).unwrap();
        fs::hard_link(running.join("a"), running.join("b")).unwrap();
        symlink(&running, finished.join("volume")).unwrap();
        for (limit, expected) in [(100 << 20, 3), (0, 0)] {
            assert_eq!(
                usage(&[work.path()], work.path(), limit)
                    .unwrap()
                    .percent_of_limit,
                expected
            );
        }
        let found = finished_sandboxes(work.path()).unwrap();
        assert!(
            matches!(&found[..], [only] if only.path == finished && only.bytes < 1 << 20),
            "{found:?}"
        );
    }
}
