//! Scripts that complete commands and options in a shell.

use std::io::{Write as _, stdout};

use anyhow::Result;
use clap::{Args, Command};
use clap_complete::{Shell, generate};

/// Name of the program.
const PROGRAM: &str = "kubectl-mesos";
/// Its name for bash: clap_complete's script for a name with a hyphen completes nothing after a command.
const PROGRAM_IN_BASH: &str = "kubectl_mesos";
/// Makes bash's script complete the program by its real name, and makes it the program that kubectl asks. That gets the words after `kubectl
/// mesos`, the last of which is to be completed.
const FOR_KUBECTL: &str = r#"
complete -F _kubectl_mesos -o bashdefault -o default kubectl-mesos
if [[ ${0##*/} == kubectl_complete-mesos ]]; then
    COMP_WORDS=(kubectl-mesos "$@") COMP_CWORD=$#
    _kubectl_mesos kubectl-mesos "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
    printf '%s\n' "${COMPREPLY[@]}"
fi
"#;

/// What `--help` says about the way to set it up.
pub const SETUP: &str = "\
kubectl completes a plugin with a program named kubectl_complete-mesos on the PATH. Install the bash script under that name, whichever
shell you use. kubectl's own completion must also be set up in your shell (`kubectl completion --help`):

  kubectl mesos completion bash >kubectl_complete-mesos
  sudo install kubectl_complete-mesos /usr/local/bin/

If you run the program directly as kubectl-mesos, load the script for your shell:

  bash  source <(kubectl-mesos completion bash)
  zsh   source <(kubectl-mesos completion zsh)
  fish  kubectl-mesos completion fish | source";

/// Options of `completion`.
#[derive(Debug, Args)]
pub struct Completion {
    /// Shell to print the script for.
    shell: Shell,
}

impl Completion {
    /// Prints the script for this program.
    pub fn run(&self, mut program: Command) -> Result<()> {
        let mut script = Vec::new();
        if self.shell == Shell::Bash {
            script.extend(b"#!/usr/bin/env bash\n");
            generate(self.shell, &mut program, PROGRAM_IN_BASH, &mut script);
            script.extend(FOR_KUBECTL.as_bytes());
        } else {
            generate(self.shell, &mut program, PROGRAM, &mut script);
        }
        Ok(stdout().write_all(&script)?)
    }
}
