//! The whole output of `convert` and `export` for the apps in this directory.

use std::fs;
use std::path::Path;

use crate::cluster::command;
use crate::told;

const INPUTS: [&str; 4] = ["host", "newer", "pod", "shop"];
/// The commands, by the names of their snapshots.
const COMMANDS: &[(&str, &[&str])] = &[
    ("convert", &["convert"]),
    ("export", &["export", "--cloud", "cloud"]),
    (
        "export-own",
        &["export", "--cloud", "cloud", "--implementation", "MesosCloud"],
    ),
];

#[tokio::test]
async fn convert_and_export_print_what_their_snapshots_have() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/commands/snapshots");
    let mut changed = Vec::new();
    for input in INPUTS {
        for (name, arguments) in COMMANDS {
            let mut command = command(arguments);
            command.args(["--from", &format!("{input}.json")]);
            let output = command.current_dir(&directory).output().await.unwrap();
            let messages = told(&output);
            let messages = messages.lines().map(|line| format!("# stderr: {line}\n"));
            let mut now = String::from_utf8(output.stdout).unwrap();
            now.extend(messages);
            let snapshot = directory.join(format!("{input}.{name}.snap"));
            if std::env::var_os("UPDATE_GENERATED").is_some() {
                fs::write(&snapshot, &now).unwrap();
            }
            if fs::read_to_string(&snapshot).unwrap_or_default() != now {
                changed.push(snapshot);
            }
        }
    }
    assert!(
        changed.is_empty(),
        "{changed:?} differ: accept that with `UPDATE_GENERATED=1 cargo test --workspace --test commands snapshots`, and read `git diff`"
    );
}
