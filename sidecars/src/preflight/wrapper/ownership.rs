//! Gives a container that does not run as root its sandbox, its persistent volumes and its secret files.
//!
//! Mesos gives the first two to the task's user on the slave, usually root, and knows nothing of the image's `USER`.

use std::os::unix::fs::{MetadataExt as _, lchown};
use std::path::{Component, Path};
use std::{fs, io};

use mesoscloud_marathon_api::definition::SECRET_FILE_LABEL;
use tar::{Builder, EntryType, Header};

use super::error::Result;
use super::run_arguments::RunArguments;
use super::volumes::Sandbox;
use crate::preflight::engine::Engine;

/// Whether the container is known to run as root.
pub async fn runs_as_root(engine: &Engine, run: &RunArguments) -> bool {
    match run
        .values(&["--user", "-u"])
        .last()
        .filter(|user| !user.is_empty())
    {
        Some(user) => is_root(user),
        None => engine
            .image(&run.image)
            .await
            .is_ok_and(|image| is_root(&image.config.user)),
    }
}

/// The user in `USER[:GROUP]`.
fn without_group(user: &str) -> &str {
    user.split(':').next().unwrap_or_default()
}

fn is_root(user: &str) -> bool {
    matches!(without_group(user), "" | "0" | "root")
}

/// The user id of a container that has been created, unless it is root.
pub async fn user_of(engine: &Engine, name: &str) -> Result<Option<u32>> {
    let user = engine.container(name).await?.config.user;
    if is_root(&user) {
        return Ok(None);
    }
    let user = without_group(&user);
    if let Ok(uid) = user.parse() {
        return Ok(Some(uid));
    }
    let passwd = engine.read_file(name, Path::new("/etc/passwd")).await?;
    Ok(Some(
        user_id(&passwd, user).ok_or_else(|| format!("the image has no user {user}"))?,
    ))
}

fn secret_files(run: &RunArguments) -> impl Iterator<Item = &Path> {
    let labels = run.values(&["--label"]);
    labels.filter_map(|label| {
        Some(Path::new(
            label.strip_prefix(SECRET_FILE_LABEL)?.split_once('=')?.1,
        ))
    })
}

/// Gives the user each tmpfs without an owner, if the container has secret files: a tmpfs only exists once the container has started, and
/// links can lead a file into any of them. Returns whether that has changed the arguments.
pub fn give_tmpfs(run: &mut RunArguments, uid: u32) -> bool {
    let owned = |mount: &str| {
        let separator = if mount.contains(':') { ',' } else { ':' };
        (!mount.contains("uid=")).then(|| format!("{mount}{separator}uid={uid}"))
    };
    let is_needed =
        secret_files(run).next().is_some() && run.values(&["--tmpfs"]).any(|it| owned(it).is_some());
    if is_needed {
        run.replace(&["--tmpfs"], owned);
    }
    is_needed
}

/// Whether a tmpfs would hide the file. It would also take on the mode of a directory that is created for the file.
fn is_on_tmpfs(run: &RunArguments, file: &Path) -> bool {
    let mounts = run
        .values(&["--mount"])
        .filter(|mount| mount.contains("type=tmpfs"));
    // The target is the only path among their fields.
    let targets = mounts
        .flat_map(|mount| mount.split([',', '=']))
        .filter(|it| it.starts_with('/'));
    let mut targets = targets.chain(
        run.values(&["--tmpfs"])
            .filter_map(|mount| mount.split(':').next()),
    );
    targets.any(|target| file.starts_with(target))
}

/// Makes the user of a container that has not started yet the owner of its files.
pub async fn hand_over(
    engine: &Engine,
    name: &str,
    run: &RunArguments,
    sandbox: Option<&Sandbox>,
    uid: u32,
) -> Result {
    let mut result = sandbox.map_or(Ok(()), |sandbox| give_sandbox(sandbox, uid));
    for file in secret_files(run).filter(|file| !is_on_tmpfs(run, file)) {
        result = result.and(create_secret_file(engine, name, file, uid).await);
    }
    result
}

fn user_id(passwd: &str, user: &str) -> Option<u32> {
    passwd.lines().find_map(|line| {
        let mut fields = line.trim().split(':');
        fields.next().filter(|name| *name == user)?;
        fields.nth(1)?.parse().ok()
    })
}

fn give_sandbox(sandbox: &Sandbox, uid: u32) -> Result {
    // Mesos passes a link if the sandbox's path has a colon.
    let root = sandbox.path.canonicalize()?;
    // Persistent volumes are mounted in it.
    give_tree(&root, uid)?;
    // Docker creates the missing source of a mount for root.
    for mounted in &sandbox.mounted {
        let mut path = root.clone();
        for name in mounted
            .components()
            .take_while(|it| matches!(it, Component::Normal(_)))
        {
            path.push(name);
            if path.is_symlink() {
                break;
            }
            if !path.exists() {
                fs::create_dir(&path)?;
            }
            give_tree(&path, uid)?;
        }
    }
    Ok(())
}

/// Changes the owner of a tree, without following links. A directory that the user owns is skipped, so a large volume is only walked when
/// its user changes. Each directory is changed after its content, so the next start completes an interrupted change.
fn give_tree(path: &Path, uid: u32) -> io::Result<()> {
    let metadata = path.symlink_metadata()?;
    if metadata.uid() == uid {
        return Ok(());
    }
    if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            give_tree(&entry?.path(), uid)?;
        }
    }
    lchown(path, Some(uid), None)
}

/// Creates an empty file that the task's shell can write its secret to, and the directories that are missing above it.
async fn create_secret_file(engine: &Engine, container: &str, file: &Path, uid: u32) -> Result {
    let mut missing = vec![(file, EntryType::Regular, 0o600)];
    let mut existing = Path::new("/");
    for directory in file.ancestors().skip(1) {
        if engine.has_path(container, directory).await? {
            existing = directory;
            break;
        }
        missing.push((directory, EntryType::Directory, 0o755));
    }
    let mut archive = Builder::new(Vec::new());
    for (path, kind, mode) in missing.into_iter().rev() {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_uid(uid.into());
        header.set_gid(0);
        header.set_size(0);
        archive.append_data(&mut header, path.strip_prefix(existing)?, io::empty())?;
    }
    let extracted = engine.extract(container, existing, archive.into_inner()?).await;
    Ok(extracted.map_err(|error| format!("{}: {error}", file.display()))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_found_by_its_whole_name() {
        let passwd = "# users\nroot:x:0:0::/:/bin/sh\napps:x:7:7::/:\r\napp:x:1000:100::/:\nbroken:x\n";
        for (user, expected) in [
            ("app", Some(1000)),
            ("apps:app", Some(7)),
            ("ap", None),
            ("broken", None),
        ] {
            assert_eq!(user_id(passwd, without_group(user)), expected, "{user}");
        }
        assert_eq!(
            ["", ":5", "0:5", "root", "5:0", "rooted"].map(is_root),
            [true, true, true, true, false, false]
        );
    }

    #[test]
    fn a_secret_file_on_a_tmpfs_is_left_to_the_owner_of_that() {
        let file = "/run/secrets/k";
        for (option, changed, is_hidden) in [
            ("--tmpfs=/run", Some("--tmpfs=/run:uid=7"), true),
            (
                "--tmpfs=/run/secret:size=1m",
                Some("--tmpfs=/run/secret:size=1m,uid=7"),
                false,
            ),
            ("--tmpfs=/run/secrets:uid=8", None, true),
            ("--mount=type=tmpfs,dst=/run/secrets", None, true),
            ("--mount=type=bind,src=/run,dst=/host", None, false),
        ] {
            let label = format!("--label={SECRET_FILE_LABEL}0={file}");
            let mut run = RunArguments::parse(&[option, &label, "image"].map(Into::into)).unwrap();
            assert_eq!(give_tmpfs(&mut run, 7), changed.is_some(), "{option}");
            assert_eq!(run.arguments()[0], changed.unwrap_or(option));
            assert_eq!(is_on_tmpfs(&run, Path::new(file)), is_hidden, "{option}");
        }
    }
}
