//! Bounds the files with a task's output. Their writers keep them open and append, so they are shortened in place.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rustix::fs::{FallocateFlags, Mode, OFlags, fallocate, open};

/// Their names in a sandbox.
pub const FILES: [&str; 2] = ["stdout", "stderr"];
/// A longer file is rotated.
const MAX_FILE_BYTES: u64 = 10 << 20;
/// How much is kept in `NAME.1`. A file can grow beyond its limit between two rotations.
const MAX_ROTATED_BYTES: u64 = 2 * MAX_FILE_BYTES;

/// Moves the content of a file that is too long to `NAME.1`. The task can change its sandbox, so no link is followed.
pub fn rotate(path: &Path) -> io::Result<()> {
    let is_too_long = |metadata: &fs::Metadata| metadata.is_file() && metadata.len() > MAX_FILE_BYTES;
    let Some(metadata) = path.symlink_metadata().ok().filter(is_too_long) else {
        return Ok(());
    };
    let file = File::from(open(
        path,
        OFlags::RDWR | OFlags::NOFOLLOW | OFlags::NONBLOCK,
        Mode::empty(),
    )?);
    // Only whole blocks can be cut out, and not the last one.
    let end = (metadata.len() - 1) / metadata.blksize() * metadata.blksize();
    // If the disk is full, it is all the more important to go on.
    let rotated = copy_until(&file, end, &path.with_extension("1"));
    // On ext4 and XFS, this loses nothing that is appended meanwhile.
    if fallocate(&file, FallocateFlags::COLLAPSE_RANGE, 0, end).is_ok() {
        return rotated.map(drop);
    }
    let rest = rotated.and_then(|mut rotated| io::copy(&mut (&file).take(MAX_FILE_BYTES), &mut rotated));
    file.set_len(0).and(rest.map(drop))
}

fn copy_until(mut file: &File, end: u64, to: &Path) -> io::Result<File> {
    match fs::remove_file(to) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut copy = File::create_new(to)?;
    let start = file.seek(SeekFrom::Start(end.saturating_sub(MAX_ROTATED_BYTES)))?;
    io::copy(&mut file.take(end - start), &mut copy)?;
    Ok(copy)
}

/// Removes everything from a sandbox except for the output, which may show why its task has failed. If there is nothing else, removes the
/// sandbox.
pub fn clear_sandbox(sandbox: &Path) -> io::Result<()> {
    let mut has_other_files = false;
    for entry in fs::read_dir(sandbox)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else if FILES.iter().any(|name| entry.file_name() == *name) {
            continue;
        } else {
            fs::remove_file(entry.path())?;
        }
        has_other_files = true;
    }
    if has_other_files {
        Ok(())
    } else {
        fs::remove_dir_all(sandbox)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn the_two_files_are_bounded_and_have_the_end_of_the_output() {
        // A tmpfs cannot cut out blocks.
        for parent in [std::env::temp_dir(), "/dev/shm".into()] {
            let sandbox = tempfile::tempdir_in(parent).unwrap();
            let path = sandbox.path().join("stdout");
            let mut writer = File::options().create(true).append(true).open(&path).unwrap();
            let mut written = Vec::new();
            for lines in [1, 900_000, 10, 1_700_000, 3] {
                let text = format!("{lines:012}\n").repeat(lines);
                writer.write_all(text.as_bytes()).unwrap();
                written.extend_from_slice(text.as_bytes());
                rotate(&path).unwrap();
                assert!(path.metadata().unwrap().len() <= MAX_FILE_BYTES);
                let kept = [path.with_extension("1"), path.clone()]
                    .map(|it| fs::read(it).unwrap_or_default())
                    .concat();
                assert!(
                    written.ends_with(&kept) && (written.len().min(20 << 20)..21 << 20).contains(&kept.len()),
                    "{lines}"
                );
            }
        }
    }

    #[test]
    fn a_link_in_the_sandbox_changes_no_other_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        for name in ["database", "stderr"] {
            File::create(path(name))
                .unwrap()
                .set_len(3 * MAX_FILE_BYTES)
                .unwrap();
        }
        for (link, output) in [("stdout", "stdout"), ("stderr.1", "stderr")] {
            symlink(path("database"), path(link)).unwrap();
            rotate(&path(output)).unwrap();
            assert_eq!(path("database").metadata().unwrap().len(), 3 * MAX_FILE_BYTES);
        }
    }

    #[test]
    fn the_output_is_removed_last_and_a_volume_never() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name| directory.path().join(name);
        let files = ["volume/data", "sandbox/stderr", "sandbox/fetched/file"].map(path);
        for file in &files {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        symlink(path("volume"), path("sandbox/volume")).unwrap();
        for expected in [[true, true, false], [true, false, false]] {
            clear_sandbox(&path("sandbox")).unwrap();
            assert_eq!(files.each_ref().map(|file| file.exists()), expected);
        }
    }
}
