//! Lets the Docker containers of tasks see their persistent volumes.
//!
//! Mesos mounts a volume into the task's sandbox, and gives Docker the sandbox's path (`docker.cpp`). That mount only exists in the slave's
//! container, so Docker would find an empty directory there, and the task's data would be lost with its sandbox. The volume's own path in
//! the work directory is the same for both.

use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::run_arguments::RunArguments;
use crate::preflight::container_ids::subfolders;

const VOLUME: &[&str] = &["-v", "--volume"];

/// The sandbox of a task.
pub struct Sandbox {
    pub path: PathBuf,
    /// Where the container sees it.
    target: PathBuf,
    /// The paths in it that the container mounts elsewhere too, relative to the sandbox.
    pub mounted: Vec<PathBuf>,
}

impl Sandbox {
    /// Finds the sandbox among a container's mounts. Mesos names both after the container's id.
    pub fn of(run: &RunArguments, work_dir: &Path) -> Option<Self> {
        let id = run
            .values(&["--name"])
            .next()?
            .strip_prefix("mesos-")?
            .rsplit('.')
            .next()?;
        let mounts = || {
            run.values(VOLUME).filter_map(|mount| {
                let mut parts = mount.split(':').map(Path::new);
                parts.next().zip(parts.next())
            })
        };
        // The app's own volumes come first, and one of them may be the whole sandbox.
        let (path, target) = mounts()
            .filter(|(source, _)| source.starts_with(work_dir) && source.ends_with(id))
            .last()?;
        let inside = mounts().filter_map(|(source, _)| source.strip_prefix(path).ok());
        Some(Self {
            path: path.to_owned(),
            target: target.to_owned(),
            mounted: inside.map(Path::to_owned).collect(),
        })
    }

    /// Mounts the persistent volumes that are in the sandbox by their own paths. A volume's directory is named `app#path#uuid`.
    pub fn mount_volumes(&self, run: &mut RunArguments, work_dir: &Path) -> io::Result<()> {
        let inode = |path: &Path| path.metadata().ok().map(|it| (it.dev(), it.ino()));
        for role in subfolders(&work_dir.join("volumes/roles"))? {
            for volume in subfolders(&role)? {
                let id = volume.file_name().and_then(|id| id.to_str());
                let Some((name, _)) = id.and_then(|id| id.split_once('#')?.1.rsplit_once('#')) else {
                    continue;
                };
                let mount_point = self.path.join(name);
                if inode(&mount_point).is_none_or(|mounted| Some(mounted) != inode(&volume)) {
                    continue;
                }
                run.replace(VOLUME, |mount| {
                    let (source, rest) = mount.split_once(':')?;
                    let inside = Path::new(source).strip_prefix(&mount_point).ok()?;
                    Some(format!(
                        "{}:{rest}",
                        volume.iter().chain(inside).collect::<PathBuf>().display()
                    ))
                });
                run.add(&format!(
                    "--volume={}:{}",
                    volume.display(),
                    self.target.join(name).display()
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;
    use std::fs::create_dir_all;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn docker_gets_the_volumes_that_are_in_the_sandbox_by_their_own_paths() {
        let directory = tempfile::tempdir().unwrap();
        let work = directory.path();
        for path in [
            "volumes/roles/r/db#my data#1",
            "volumes/roles/r/db#my data#2",
            "run",
            "other",
        ] {
            create_dir_all(work.join(path)).unwrap();
        }
        // Here, a link is as good as a mount.
        symlink(
            work.join("volumes/roles/r/db#my data#2"),
            work.join("run/my data"),
        )
        .unwrap();
        for (arguments, expected) in [
            (
                "-v|W/run/my data:/db:rw|-v|W/run:/box|--name|mesos-run|image|W/run/my data:a  b",
                "--volume=V:/box/my data|-v|V:/db:rw|-v|W/run:/box|--name|mesos-run|image|W/run/my data:a  b",
            ),
            (
                "--name=mesos-S.run|-v|W/run/./my data/log:/log|-v|W/run:/box:rw|--volume=W/run/my data2:/2|i",
                "--volume=V:/box/my data|--name=mesos-S.run|-v|V/log:/log|-v|W/run:/box:rw|--volume=W/run/my data2:/2|i",
            ),
            (
                "-v|W/other:/box|--name|mesos-other|i",
                "-v|W/other:/box|--name|mesos-other|i",
            ),
        ] {
            let [arguments, expected] = [arguments, expected].map(|text| {
                let text = text.replace('V', "W/volumes/roles/r/db#my data#2");
                let text = text.replace('W', work.to_str().unwrap());
                text.split('|').map(OsString::from).collect::<Vec<_>>()
            });
            let mut run = RunArguments::parse(&arguments).unwrap();
            Sandbox::of(&run, work)
                .unwrap()
                .mount_volumes(&mut run, work)
                .unwrap();
            assert_eq!(run.arguments(), expected);
        }
    }
}
