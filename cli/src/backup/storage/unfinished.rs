//! Archives that are being written. They get their names when they are complete.

use std::fs::{OpenOptions, remove_file};
use std::io;
use std::path::Path;

use tempfile::NamedTempFile;

use crate::output::text::escaped;

/// How these files are called until then.
const PREFIX: &str = ".kubectl-mesos-backup-";

/// Creates one, which is deleted unless it gets a name. While this program runs, it locks the file.
pub fn create(folder: &Path) -> io::Result<NamedTempFile> {
    loop {
        let file = tempfile::Builder::new().prefix(PREFIX).tempfile_in(folder)?;
        // Not every file system has locks. Where there are none, nothing counts as left over.
        let _ = file.as_file().lock();
        // Another backup may have deleted it before it was locked.
        if file.path().exists() {
            return Ok(file);
        }
    }
}

/// Deletes the files of programs that were killed. They would take the room that a new archive needs.
pub fn delete_leftovers(folder: &Path) {
    for entry in folder.read_dir().into_iter().flatten().flatten() {
        let name = entry.file_name();
        if !name.as_encoded_bytes().starts_with(PREFIX.as_bytes()) {
            continue;
        }
        // On network file systems, only a file that is open for writing can be locked.
        let file = OpenOptions::new().write(true).open(entry.path());
        if file.is_ok_and(|file| file.try_lock().is_ok() && remove_file(entry.path()).is_ok()) {
            let name = escaped(&name.to_string_lossy());
            eprintln!("deleted {name}, which an interrupted backup left behind");
        }
    }
}
