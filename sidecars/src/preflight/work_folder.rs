//! Locks the slave's work folder. Nodes can share its storage, as several nodes of kind do. Two slaves in the same folder would replace
//! each other, and remove each other's tasks as leftovers.

use std::fs::{self, File, TryLockError};
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use rustix::io::{FdFlags, fcntl_setfd};
use tokio::time::{sleep, timeout};

use super::install::unusable;

/// File in the work folder that a running slave keeps locked. It contains the slave's address.
const FILE: &str = "slave.lock";
/// Time for the previous slave to end.
const PATIENCE: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Locks the folder until the file is closed. Fails if another slave has it.
pub async fn lock(work_dir: &Path) -> Result<File, PreflightFailure> {
    let path = work_dir.join(FILE);
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path);
    let file = file.map_err(|error| unusable(&path, &error))?;
    let taken = async {
        // Storage without support for locks is assumed to belong to the node alone.
        while matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
            sleep(RETRY_INTERVAL).await;
        }
    };
    if timeout(PATIENCE, taken).await.is_err() {
        let user = fs::read_to_string(&path).unwrap_or_default();
        return Err(PreflightFailure::new(
            "WorkDirShared",
            format!(
                "the slave {user} uses the same work directory {}: the nodes share its storage",
                work_dir.display()
            ),
            "use separate storage for each node, select only one of these nodes with spec.slaves.nodeSelector, or set \
             spec.slaves.engine to Pod",
        ));
    }
    Ok(file)
}

/// Locks the folder for the slave at this address, which replaces this process.
pub async fn lock_for_slave(work_dir: &Path, slave: SocketAddr) -> Result<File, PreflightFailure> {
    let file = lock(work_dir).await?;
    let path = work_dir.join(FILE);
    fs::write(&path, slave.to_string()).map_err(|error| unusable(&path, &error))?;
    // The file stays open in the slave that replaces this process.
    fcntl_setfd(&file, FdFlags::empty()).map_err(|error| unusable(&path, &error.into()))?;
    Ok(file)
}

/// Whether the folder was locked by a slave other than the one at this address.
pub fn is_locked_by_other(work_dir: &Path, slave: SocketAddr) -> bool {
    let user = fs::read_to_string(work_dir.join(FILE)).unwrap_or_default();
    !user.is_empty() && user != slave.to_string()
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[tokio::test]
    async fn a_folder_is_locked_for_as_long_as_its_slave_lives() {
        let folder = tempfile::tempdir().unwrap();
        let slave = ([10, 0, 0, 7], 5051).into();
        let taken = lock_for_slave(folder.path(), slave).await.unwrap();
        // Like the slave, it inherits open files.
        let mut program = Command::new("sh");
        let mut lives = program
            .args(["-c", "read end"])
            .stdin(Stdio::piped())
            .spawn()
            .unwrap();
        drop(taken);
        let refused = lock(folder.path()).await.unwrap_err();
        assert_eq!(refused.reason, "WorkDirShared");
        assert!(refused.message.contains("10.0.0.7:5051"), "{}", refused.message);
        assert!(!is_locked_by_other(folder.path(), slave));
        assert!(is_locked_by_other(folder.path(), ([10, 0, 0, 8], 5051).into()));
        drop(lives.stdin.take());
        lives.wait().unwrap();
        lock(folder.path()).await.unwrap();
    }
}
