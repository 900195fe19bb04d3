//! `preflight start-engine`: starts Docker's engine in a slave's pod. It is the first process of the engine's
//! container, and is replaced by the engine.
//!
//! A privileged container sees all cgroups of a node with cgroup v2, and the engine would create its
//! containers beside the pods, where the limits of its own pod do not apply. So it is configured to create
//! them below its own cgroup. With cgroup v1 a container sees no other.

use std::env;
use std::fs;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, id};

use mesoscloud_common::cloud::disk_usage::DOCKER_DATA_DIR;
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;

use super::image;

const CGROUPS: &str = "/sys/fs/cgroup";
/// The engine's configuration, which an image or `podOverrides` can add.
const CONFIGURATION: &str = "/etc/docker/daemon.json";
/// With fewer free bytes, the engine does not start, and logs a misleading error.
const LEAST_ROOM: usize = 1 << 20;
/// Folder of the official image with an iptables for kernels without nf_tables.
const LEGACY_IPTABLES: &str = "/usr/local/sbin/.iptables-legacy";

/// Starts `dockerd` with these arguments. Returns only if that fails.
pub fn start_engine(args: &[String]) -> PreflightFailure {
    if let Some(failure) = full_disk(Path::new(DOCKER_DATA_DIR)) {
        return failure;
    }
    // Process 1 inherits orphaned processes, and the engine would never reap them. If the pod shares its processes, Kubernetes does that.
    let mut command = match image::find("docker-init").filter(|_| id() == 1) {
        Some(init) => {
            let mut command = Command::new(init);
            command.args(["--", "dockerd"]);
            command
        }
        None => Command::new("dockerd"),
    };
    command.args(args);
    command.args(log_options(
        args,
        &fs::read_to_string(CONFIGURATION).unwrap_or_default(),
    ));
    let path = env::var("PATH").unwrap_or_default();
    command.env("PATH", path_with_iptables(path, Path::new(LEGACY_IPTABLES)));
    // Packets from its containers that are longer than the pod's network allows would be lost.
    if let Ok(mtu) = fs::read_to_string("/sys/class/net/eth0/mtu") {
        command.arg(format!("--mtu={}", mtu.trim()));
    }
    if Path::new(CGROUPS).join("cgroup.controllers").exists() {
        let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        let own = own_cgroup(&own);
        if let Err(error) = make_room(&Path::new(CGROUPS).join(own.trim_start_matches('/'))) {
            return PreflightFailure::new(
                "PreflightFailed",
                format!("the engine's cgroup {own} cannot have others below it: {error}"),
                "see the log of the container docker",
            );
        }
        command.args([
            "--exec-opt=native.cgroupdriver=cgroupfs".to_owned(),
            format!("--cgroup-parent={}/tasks", own.trim_end_matches('/')),
        ]);
    }
    PreflightFailure::new(
        "PreflightFailed",
        format!("dockerd cannot be started: {}", command.exec()),
        "set spec.slaves.podEngine.image to an image that has it, such as the default",
    )
}

/// Limits Docker's own copy of each task's output, unless logs may be configured already: `dockerd` does not start if an option is also in
/// its file, or does not suit the log driver.
fn log_options(args: &[String], configuration: &str) -> &'static [&'static str] {
    let mut settings = args.iter().map(String::as_str).chain([configuration]);
    if settings.any(|text| {
        ["log-driver", "log-opt", "--config-file"]
            .iter()
            .any(|name| text.contains(name))
    }) {
        return &[];
    }
    &["--log-opt=max-size=5m", "--log-opt=max-file=2"]
}

/// The failure if this folder's disk is full.
fn full_disk(folder: &Path) -> Option<PreflightFailure> {
    let probe = folder.join(".mesoscloud-room");
    let written = fs::write(&probe, vec![0; LEAST_ROOM]);
    // If the disk is full, a part of the file exists.
    let _ = fs::remove_file(&probe);
    let error = written.err()?;
    (error.kind() == io::ErrorKind::StorageFull).then(|| {
        PreflightFailure::new(
            "DiskFull",
            format!("the disk of Docker's engine is full: {error}"),
            "free the node's disk, or enlarge the volume docker-data",
        )
    })
}

/// The PATH with an iptables that works on this node: the one in `legacy` if the default one fails.
fn path_with_iptables(path: String, legacy: &Path) -> String {
    let default = Command::new("iptables").arg("-nL").env("PATH", &path).output();
    if legacy.exists() && !default.is_ok_and(|output| output.status.success()) {
        format!("{}:{path}", legacy.display())
    } else {
        path
    }
}

/// The cgroup of a process in its `/proc/PID/cgroup` with cgroup v2: `0::/kubepods.slice/…`.
fn own_cgroup(text: &str) -> &str {
    text.lines()
        .find_map(|line| line.strip_prefix("0::"))
        .unwrap_or("/")
}

/// Moves the processes of a cgroup into a new one below it, beside those of the tasks. A cgroup with
/// processes of its own cannot limit others below it.
fn make_room(own: &Path) -> io::Result<()> {
    let engine = own.join("engine");
    fs::create_dir_all(&engine)?;
    fs::write(engine.join("cgroup.procs"), id().to_string())?;
    for controller in fs::read_to_string(own.join("cgroup.controllers"))?.split_whitespace() {
        fs::write(own.join("cgroup.subtree_control"), format!("+{controller}"))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_kernel_without_nf_tables_gets_the_legacy_iptables() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().display().to_string();
        let legacy = folder.path().join("legacy");
        let iptables = folder.path().join("iptables");
        symlink("/bin/false", &iptables).unwrap();
        assert_eq!(path_with_iptables(path.clone(), &legacy), path);
        fs::create_dir(&legacy).unwrap();
        let with_legacy = format!("{}:{path}", legacy.display());
        assert_eq!(path_with_iptables(path.clone(), &legacy), with_legacy);
        fs::remove_file(&iptables).unwrap();
        symlink("/bin/true", &iptables).unwrap();
        assert_eq!(path_with_iptables(path.clone(), &legacy), path);
    }

    #[test]
    fn a_folder_with_room_is_left_empty() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(full_disk(folder.path()), None);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn the_cgroup_is_that_of_v2() {
        assert_eq!(
            own_cgroup("0::/kubepods.slice/pod1/c1\n"),
            "/kubepods.slice/pod1/c1"
        );
        assert_eq!(own_cgroup("1:name=systemd:/x\n0::/\n"), "/");
    }

    #[test]
    fn logs_are_limited_unless_they_are_configured() {
        for (argument, configuration, is_limited) in [
            ("--log-level=warn", r#"{"debug": true}"#, true),
            ("--log-driver=syslog", "", false),
            ("--debug", r#"{"log-opts": {"max-size": "1g"}}"#, false),
        ] {
            assert_eq!(
                !log_options(&[argument.to_owned()], configuration).is_empty(),
                is_limited,
                "{argument}"
            );
        }
    }
}
