//! Liveness probes by which a guard has its neighbour restarted.

use serde_json::Value;

use super::pod::{PATIENT, Pace, exec};

/// The command only reads a file, but on an overloaded node its start alone can take long.
const LOCAL: Pace = Pace {
    timeout: 60,
    ..PATIENT
};

/// Fails while the guard's file exists. A neighbour without a guard lives.
pub fn fails_if_exists(file: &str) -> Value {
    exec(&["sh", "-c", &format!("[ ! -e {file} ]")], LOCAL)
}

/// The same for an image that has no shell, but the operator.
pub fn fails_if_exists_without_shell(file: &str) -> Value {
    exec(
        &["/mesoscloud-operator", "guard", "verdict", "--failing", file],
        LOCAL,
    )
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_neighbour_is_restarted_only_if_its_guard_says_so() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("failing");
        let probe = fails_if_exists(file.to_str().unwrap());
        let command: Vec<String> = serde_json::from_value(probe["exec"]["command"].clone()).unwrap();
        let (program, arguments) = command.split_first().unwrap();
        let lives = || Command::new(program).args(arguments).status().unwrap().success();
        // Its guard is not running.
        assert!(lives());
        std::fs::write(&file, "").unwrap();
        assert!(!lives());
    }
}
