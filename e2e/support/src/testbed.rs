//! Locations of the programs that tests run.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The path of a script in `e2e/testbed`.
pub fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../testbed")
        .join(name)
}

/// Runs a script that installs a program unless it is in the cache, and returns the location that the script prints.
pub fn install(name: &str, arguments: &[&str]) -> PathBuf {
    let output = Command::new(script(name)).args(arguments).output().unwrap();
    assert!(
        output.status.success(),
        "e2e/testbed/{name} {arguments:?} failed:\n{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap().trim().into()
}

/// A program of this workspace, from the same build as the running test or benchmark, which cargo keeps in `deps`.
pub fn built(name: &str) -> PathBuf {
    let test = std::env::current_exe().unwrap();
    test.parent().unwrap().with_file_name(name)
}

/// Builds a program of this workspace that cargo does not build for the running test.
pub fn build(name: &str) {
    let mut build = Command::new(env!("CARGO"));
    // With `--workspace`, the dependencies are those that other commands have built.
    build.args(["build", "-q", "--workspace", "--bin", name]);
    remove_package_variables(&mut build);
    assert!(build.status().unwrap().success(), "{name} is built");
}

/// Removes the variables by which `cargo test` describes the test's package. If the command runs cargo, build scripts would take them for
/// a change, and half of the dependencies would be compiled again.
pub fn remove_package_variables(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
}
