//! `preflight start`: starts the slave. It is the first process of the slave's container, and is replaced by the slave.
//!
//! Mesos only starts its Docker containerizer if `/proc/mounts` lists a cgroup v1 hierarchy for `cpu` (src/docker/docker.cpp:114), which
//! nodes with cgroup v2 do not have. Mesos does not use the hierarchy, because Docker sets the limits of tasks. So this process mounts a
//! copy of the table with an additional line over its own, which is visible to the slave, but not to its executors.

use std::fs;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, id};

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use rustix::mount::mount_bind;

use super::install::unusable;
use super::{image, processes};

/// Entrypoint of mesoscloud's images. It sets up credentials from `SECRET`, and then starts its arguments.
const ENTRYPOINT: &str = "/entrypoint.sh";

/// Starts the slave, with `args` if there are any. Returns only if that fails.
pub fn start(run_dir: &Path, work_dir: &Path, args: &[String]) -> PreflightFailure {
    if let Err(error) = processes::forget_executors(work_dir) {
        return unusable(work_dir, &error);
    }
    let (slave, args): (PathBuf, _) = match args.split_first() {
        Some((program, args)) => (program.into(), args),
        // Otherwise the program may be in the image's PATH.
        None => (image::slave().unwrap_or_else(|| "mesos-slave".into()), args),
    };
    let mut command = if Path::new(ENTRYPOINT).is_file() {
        let mut command = Command::new(ENTRYPOINT);
        command.arg(&slave);
        command
    } else {
        Command::new(&slave)
    };
    command.args(args);
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    if !has_v1_hierarchy(&mounts, "cpu")
        && let Err(error) = show_cpu_hierarchy(&mounts, run_dir)
    {
        return PreflightFailure::new(
            "NoCgroupV1Cpu",
            format!(
                "the node has only cgroup v2, and the hierarchy for cpu that Mesos looks for cannot be simulated: {error}"
            ),
            "allow the slaves' pods to be privileged, or select nodes with cgroup v1",
        );
    }
    // The default launcher needs freezer cgroups of v1.
    if !has_v1_hierarchy(&mounts, "freezer") && std::env::var_os("MESOS_LAUNCHER").is_none() {
        command.env("MESOS_LAUNCHER", "posix");
    }
    PreflightFailure::new(
        "PreflightFailed",
        format!(
            "the program {} cannot be started: {}",
            slave.display(),
            command.exec()
        ),
        "set spec.slaves.image to an image that has it",
    )
}

/// Makes this process and the slave see a mounted `cpu` hierarchy.
fn show_cpu_hierarchy(mounts: &str, run_dir: &Path) -> io::Result<()> {
    let (hierarchy, table) = (run_dir.join("cgroup-cpu"), run_dir.join("mounts"));
    fs::create_dir_all(&hierarchy)?;
    fs::write(
        &table,
        format!("{mounts}cgroup {} cgroup rw,cpu 0 0\n", hierarchy.display()),
    )?;
    mount_bind(&table, format!("/proc/{}/mounts", id()))?;
    Ok(())
}

/// Whether a cgroup v1 hierarchy with this subsystem is mounted, as Mesos looks for it (src/linux/cgroups.cpp @ 0.28.1).
fn has_v1_hierarchy(mounts: &str, subsystem: &str) -> bool {
    mounts.lines().any(|line| {
        let columns: Vec<_> = line.split(' ').collect();
        columns.get(2) == Some(&"cgroup")
            && columns
                .get(3)
                .is_some_and(|options| options.split(',').any(|option| option == subsystem))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_v1_hierarchy_counts() {
        for (mounts, expected) in [
            ("cgroup /sys/fs/cgroup/cpu cgroup rw,relatime,cpu 0 0\n", true),
            (
                "cgroup /sys/fs/cgroup/cpu,cpuacct cgroup rw,cpu,cpuacct 0 0\n",
                true,
            ),
            (
                "cgroup /sys/fs/cgroup/cpuset cgroup rw,relatime,cpuset 0 0\n",
                false,
            ),
            ("cgroup2 /sys/fs/cgroup cgroup2 rw,nosuid 0 0\n", false),
            ("", false),
        ] {
            assert_eq!(has_v1_hierarchy(mounts, "cpu"), expected, "{mounts}");
        }
    }
}
