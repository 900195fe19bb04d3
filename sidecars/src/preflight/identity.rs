//! The identity of a slave.
//!
//! A slave that restarts with another hostname, port, address, resources or attributes refuses to start: "Incompatible slave info
//! detected". If one of them was changed on purpose, this module applies the remedy that Mesos 0.28.1 recommends: it removes `latest`, so
//! that the slave registers as a new one (src/slave/slave.cpp @ 0.28.1).

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

/// File in the work folder with the identity of the slave that last used it.
const FILE: &str = "identity";
/// Link in the work folder to the id that a master has given to the slave.
pub const LATEST: &str = "meta/slaves/latest";

/// Prepares the work folder for the slave with this identity. Returns the previous identity if it was different.
pub fn adopt(work_dir: &Path, identity: &str) -> io::Result<Option<String>> {
    let file = work_dir.join(FILE);
    let former = fs::read_to_string(&file).ok().filter(|former| former != identity);
    if former.is_some() {
        match fs::remove_file(work_dir.join(LATEST)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    fs::write(file, identity)?;
    Ok(former)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_identity_forgets_the_slave() {
        let dir = tempfile::tempdir().unwrap();
        let latest = dir.path().join("meta/slaves/latest");
        fs::create_dir_all(latest.parent().unwrap()).unwrap();
        std::os::unix::fs::symlink("S1", &latest).unwrap();
        let remembered = || latest.symlink_metadata().is_ok();
        // There is no previous identity.
        assert_eq!(adopt(dir.path(), "a").unwrap(), None);
        assert!(remembered());
        assert_eq!(adopt(dir.path(), "a").unwrap(), None);
        assert!(remembered());
        assert_eq!(adopt(dir.path(), "b").unwrap().as_deref(), Some("a"));
        assert!(!remembered());
        assert_eq!(adopt(dir.path(), "c").unwrap().as_deref(), Some("b"));
    }
}
