//! `completion`, as bash and kubectl use it.

use std::process::Command;

use crate::cluster::run;
use crate::printed;

#[tokio::test]
async fn the_script_for_bash_answers_kubectl() {
    let script = printed(&run(&["completion", "bash"]).await);
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("kubectl_complete-mesos");
    std::fs::write(&program, &script).unwrap();
    // kubectl passes on what somebody has typed after `kubectl mesos`, also an empty word.
    for (words, expected, not) in [
        (&["sta"][..], &["status"][..], "apps"),
        (&[""], &["status", "apps", "check"], "--force"),
        (&["status", "--w"], &["--watch"], "status"),
        (
            &["drain", "node-1", "--"],
            &["--force", "--undo", "--context"],
            "--watch",
        ),
    ] {
        let answer = printed(&Command::new("bash").arg(&program).args(words).output().unwrap());
        let answers: Vec<_> = answer.lines().collect();
        for expected in expected {
            assert!(answers.contains(expected), "{words:?}: {answer}");
        }
        assert!(!answers.contains(&not), "{words:?}: {answer}");
    }
}

#[tokio::test]
async fn other_shells_get_scripts_of_their_own() {
    for (shell, beginning) in [("zsh", "#compdef kubectl-mesos"), ("fish", "# Print an optspec")] {
        let script = printed(&run(&["completion", shell]).await);
        assert!(script.starts_with(beginning), "{script}");
    }
}
