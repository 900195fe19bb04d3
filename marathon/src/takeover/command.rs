//! The command line of `mesoscloud-marathon takeover`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, Subcommand};

use super::revert::Revert;

/// The longest `--wait`, in seconds.
const MAX_WAIT_SECONDS: u64 = 86_400;

/// Takes over the apps and tasks of an original Marathon, without restarting a task.
///
/// Pass the settings with which MesosCloud's Marathon will run, as flags or as MARATHON_* variables. Without a command, it prepares the
/// takeover, prints when to stop the original, and commits. Every command can safely be interrupted at any moment, and repeated.
#[derive(Debug, Parser)]
#[command(name = "mesoscloud-marathon takeover", rename_all = "snake_case")]
pub struct Command {
    #[command(subcommand)]
    pub step: Option<Step>,
    /// Also write the result to this file, as JSON of at most 4,096 bytes
    #[arg(long, global = true, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// How long to wait for every Marathon to leave the election [default: 120, or 1800 without a command]
    #[arg(long, global = true, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(..=MAX_WAIT_SECONDS))]
    wait: Option<u64>,
}

#[derive(Debug, Clone, Copy, Subcommand)]
pub enum Step {
    /// List everything that blocks the takeover, and change nothing
    Check,
    /// While the original is running: check, and store an inactive copy of its apps
    Prepare,
    /// After every instance of the original has stopped: fence it, so that MesosCloud's Marathon can start
    Commit,
    /// After every instance of MesosCloud's Marathon has stopped: return to the original
    Revert(Revert),
}

impl Command {
    /// Reads the arguments after `takeover`. Returns those that are Marathon's settings, too. Exits if they are wrong.
    pub fn read(arguments: impl Iterator<Item = String>) -> (Self, Vec<String>) {
        let (own, settings) = separate(arguments);
        (Self::parse_from([String::new()].into_iter().chain(own)), settings)
    }

    pub fn wait(&self) -> Duration {
        // Without a command, a person stops the originals meanwhile.
        let default = if self.step.is_some() { 120 } else { 1800 };
        Duration::from_secs(self.wait.unwrap_or(default))
    }
}

/// Separates the command's own arguments from Marathon's settings.
fn separate(arguments: impl Iterator<Item = String>) -> (Vec<String>, Vec<String>) {
    let (mut own, mut settings) = (Vec::new(), Vec::new());
    // Whether the last flag can still take a value, and whether it is one of the command's.
    let (mut takes_value, mut is_own) = (false, true);
    for mut argument in arguments {
        if let Some(flag) = argument.strip_prefix("--") {
            let (name, value) = flag.split_at(flag.find('=').unwrap_or(flag.len()));
            let name = name.replace('-', "_");
            let is_switch = matches!(name.as_str(), "dry_run" | "discard_changes" | "help");
            is_own = is_switch || matches!(name.as_str(), "report" | "wait");
            takes_value = !is_switch && value.is_empty();
            argument = format!("--{name}{value}");
        } else if !std::mem::take(&mut takes_value) {
            is_own = true;
        }
        if is_own { &mut own } else { &mut settings }.push(argument);
    }
    (own, settings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_can_stand_anywhere() {
        for (line, own, settings) in [
            ("--zk z --master=m", "", "--zk z --master=m"),
            ("--zk z check --report a-b", "check --report a-b", "--zk z"),
            (
                "--zk=z revert --dry-run --ha --wait=1",
                "revert --dry_run --wait=1",
                "--zk=z --ha",
            ),
            (
                "commit --framework-name check",
                "commit",
                "--framework_name check",
            ),
        ] {
            let found = separate(line.split(' ').map(str::to_owned));
            assert_eq!(
                (found.0.join(" ").as_str(), found.1.join(" ").as_str()),
                (own, settings)
            );
        }
    }
}
