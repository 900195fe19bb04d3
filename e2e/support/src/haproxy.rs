//! Finds a real HAProxy.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// A HAProxy of 3.0 or newer: the one that `HAPROXY` names, the one in `PATH`, or the testbed's.
pub static HAPROXY: LazyLock<PathBuf> = LazyLock::new(find);

fn find() -> PathBuf {
    let named = std::env::var_os("HAPROXY").map(PathBuf::from);
    let candidates = named.into_iter().chain([PathBuf::from("haproxy")]);
    if let Some(found) = candidates
        .into_iter()
        .find(|program| version(program) >= Some((3, 0)))
    {
        return found;
    }
    crate::testbed::install("haproxy", &[])
}

/// Major and minor version, or `None` if the program cannot be run.
fn version(program: &Path) -> Option<(u32, u32)> {
    let output = Command::new(program).arg("-v").output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let mut numbers = text.strip_prefix("HAProxy version ")?.split('.');
    Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
}
