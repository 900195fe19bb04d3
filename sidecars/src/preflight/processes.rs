//! The processes of a slave that shares their ids with its node or its pod: it is not process 1, and the id of one of its dead executors may
//! belong to any other process.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use rustix::process::Pid;

use super::container_ids::runs;

/// The file in which Mesos records the process id of an executor, in the directory of its run (src/slave/paths.cpp).
const EXECUTOR_PID: &str = "pids/forked.pid";

/// The first process of the caller's container: the oldest one in its mount namespace. `proc` is where procfs is mounted.
pub fn first_in_container(proc: &Path) -> io::Result<Pid> {
    let own = fs::read_link(proc.join("self/ns/mnt"))?;
    // A process that cannot be read has just ended, or belongs to another container.
    let processes = fs::read_dir(proc)?.flatten().filter_map(|entry| {
        let pid: i32 = entry.file_name().to_str()?.parse().ok()?;
        let namespace = fs::read_link(entry.path().join("ns/mnt")).ok()?;
        let stat = (namespace == own).then(|| fs::read(entry.path().join("stat")))?;
        Some((start_time(&String::from_utf8_lossy(&stat.ok()?))?, pid))
    });
    let first = processes.min().and_then(|(_, pid)| Pid::from_raw(pid));
    first.ok_or_else(|| io::Error::other("the container has no process"))
}

/// Field 22 of `/proc/PID/stat`. The second one is the program's name in parentheses, which may contain anything.
fn start_time(stat: &str) -> Option<u64> {
    let (_, from_third) = stat.rsplit_once(')')?;
    from_third.split_whitespace().nth(22 - 3)?.parse().ok()
}

/// Removes the process ids of a previous slave's executors, which have ended with its container.
///
/// A slave that recovers kills the process with such an id if no executor registers again. Without the id, it only reports the end of the
/// executor's tasks (src/slave/containerizer/docker.cpp and mesos/containerizer.cpp, `recover`).
pub fn forget_executors(work_dir: &Path) -> io::Result<()> {
    for run in runs(&work_dir.join("meta"))? {
        match fs::remove_file(run.join(EXECUTOR_PID)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn the_first_process_is_the_oldest_of_the_own_container() {
        let proc = tempfile::tempdir().unwrap();
        // Ids are reused, so a later process can have a lower one.
        for (pid, name, namespace, started) in [
            ("1", "systemd", "node", 1),
            ("700", "mesos-agent", "other slave", 50),
            ("900", "a) b (c", "own", 100),
            ("80", "mesos-executor", "own", 200),
            ("self", "leave", "own", 300),
        ] {
            let process = proc.path().join(pid);
            fs::create_dir_all(process.join("ns")).unwrap();
            symlink(namespace, process.join("ns/mnt")).unwrap();
            let stat = format!("{pid} ({name}) S {}{started} 0 0", "0 ".repeat(18));
            fs::write(process.join("stat"), stat).unwrap();
        }
        // It has ended since it was listed.
        fs::create_dir(proc.path().join("5")).unwrap();
        assert_eq!(first_in_container(proc.path()).ok(), Pid::from_raw(900));
    }

    #[test]
    fn only_the_process_ids_of_executors_are_forgotten() {
        let work = tempfile::tempdir().unwrap();
        forget_executors(work.path()).unwrap();
        let run = work.path().join("meta/slaves/S/frameworks/F/executors/E/runs/R");
        fs::create_dir_all(run.join("pids")).unwrap();
        let files = [run.join(EXECUTOR_PID), run.join("pids/libprocess.pid")];
        for file in &files {
            fs::write(file, "57").unwrap();
        }
        for _ in 0..2 {
            forget_executors(work.path()).unwrap();
            assert_eq!(files.each_ref().map(|file| file.exists()), [false, true]);
        }
    }
}
