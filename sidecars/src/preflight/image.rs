//! Checks the slave's own image.

use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::version::Version;
use tokio::process::Command;
use tokio::time::timeout;

use super::docker_client::Client;

/// Folders with programs, because this process has no PATH.
const PATH: [&str; 6] = [
    "/usr/local/sbin",
    "/usr/local/bin",
    "/usr/sbin",
    "/usr/bin",
    "/sbin",
    "/bin",
];
/// The first version of Mesos that does not need /sbin/init.
const WITHOUT_INIT: Version = Version(1, 1);
/// Longest wait for a program to print its version.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(60);

/// The path of a program in the image.
pub fn find(program: &str) -> Option<PathBuf> {
    PATH.into_iter()
        .map(|dir| Path::new(dir).join(program))
        .find(|path| path.is_file())
}

pub fn slave() -> Option<PathBuf> {
    ["mesos-slave", "mesos-agent"].into_iter().find_map(find)
}

/// Checks for /sbin/init. Mesos up to 1.0 looks for systemd there, regardless of its flags, and aborts if the
/// file does not exist. An unknown version may need it, too.
pub fn has_init(root: &Path, version: Option<Version>) -> Result<(), PreflightFailure> {
    if version >= Some(WITHOUT_INIT) || root.join("sbin/init").exists() {
        return Ok(());
    }
    Err(PreflightFailure::new(
        "NoSbinInit",
        "the slave's image has no /sbin/init, without which Mesos up to 1.0 aborts: Assertion `isError()' failed",
        "use an image that has one; an empty file is enough",
    ))
}

/// The version of the slave's program. This also checks that the program starts, which fails if a library is missing.
pub async fn version(program: &Path) -> Result<Option<Version>, PreflightFailure> {
    // Without its settings, which refer to files that do not exist yet.
    let Some(output) = run(Command::new(program)
        .arg("--version")
        .env_clear()
        .env("PATH", PATH.join(":")))
    .await
    else {
        return Ok(None);
    };
    let said = String::from_utf8_lossy(&output.stderr);
    match said
        .lines()
        .find(|line| line.contains("error while loading shared libraries"))
    {
        Some(line) => Err(PreflightFailure::new(
            "MissingLibrary",
            line.trim(),
            "use an image that has the library, or mount it from the node with spec.slaves.extraMounts",
        )),
        None => Ok(String::from_utf8_lossy(&output.stdout)
            .lines()
            .find_map(|line| Version::parse(line.strip_prefix("mesos ")?))),
    }
}

/// The version of a Docker client, even if the engine refuses it; `None` if it does not run.
pub async fn docker_client(path: &Path, socket: &Path) -> Option<Client> {
    let mut command = Command::new(path);
    command.arg("-H").arg(format!("unix://{}", socket.display()));
    command
        .args([
            "version",
            "--format",
            "{{.Client.Version}} {{.Client.APIVersion}}",
        ])
        .env_clear()
        .env("PATH", PATH.join(":"));
    let output = run(&mut command).await?;
    let said = String::from_utf8_lossy(&output.stdout);
    let (version, api) = said.lines().next()?.split_once(' ')?;
    Some(Client {
        path: path.to_owned(),
        version: version.to_owned(),
        api: Version::parse(api)?,
    })
}

async fn run(command: &mut Command) -> Option<Output> {
    timeout(PROGRAM_TIMEOUT, command.kill_on_drop(true).output())
        .await
        .ok()?
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn version_of(script: &str) -> Result<Option<Version>, PreflightFailure> {
        let dir = tempfile::tempdir().unwrap();
        let program = dir.path().join("mesos-slave");
        std::fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&program, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        version(&program).await
    }

    #[tokio::test]
    async fn a_missing_library_is_named() {
        let script = "echo 'mesos-slave: error while loading shared libraries: libsvn.so.1' >&2; exit 127";
        let failure = version_of(script).await.unwrap_err();
        assert_eq!(failure.reason, "MissingLibrary");
        assert!(failure.message.contains("libsvn.so.1"));
    }

    #[tokio::test]
    async fn only_an_old_or_unknown_mesos_needs_init() {
        let (without, with) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir(with.path().join("sbin")).unwrap();
        std::fs::write(with.path().join("sbin/init"), "").unwrap();
        for (script, needs_init) in [
            ("echo mesos 0.28.1", true),
            ("echo mesos 1.0.4", true),
            ("echo mesos 1.1.0", false),
            ("echo mesos 1.11.0", false),
            ("echo mesos 2.0.0-rc1", false),
            ("echo 'unknown flag' >&2; exit 1", true),
        ] {
            let version = version_of(script).await.unwrap();
            let failure = has_init(without.path(), version).err();
            let expected = needs_init.then_some("NoSbinInit");
            assert_eq!(
                failure.as_ref().map(|failure| failure.reason.as_str()),
                expected,
                "{script}"
            );
            assert!(has_init(with.path(), version).is_ok(), "{script}");
        }
    }
}
