//! Programs that people use with Marathon also work with this one.

mod dcos;
mod library;
mod traefik;

use std::path::{Path, PathBuf};
use std::process::Command;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/marathon/clients");

/// The folder of a program, which the testbed downloads or builds. That takes all processors, so it comes before Mesos starts.
fn client(arguments: &[&str]) -> PathBuf {
    mesoscloud_support::testbed::install("client", arguments)
}

/// The packages that a file in this folder lists.
fn packages(requirements: &str) -> PathBuf {
    client(&["python", &format!("{FOLDER}/{requirements}")])
}

/// Python with such packages.
fn python(packages: &Path) -> Command {
    let mut python = Command::new("python3");
    python.env("PYTHONPATH", packages).env("no_proxy", "127.0.0.1");
    python
}
