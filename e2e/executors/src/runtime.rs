//! How a task runs: as a command of this machine, or in a container of Docker.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::process::{Child, Command};
use tokio::time::sleep;

use crate::docker::Docker;
use crate::messages::{HealthCheck, HttpCheck, Task};

/// What a task has to end in order. The agent gives its executor five seconds (`executor_shutdown_grace_period`).
const GRACE_PERIOD: Duration = Duration::from_secs(3);
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub enum Runtime {
    Command,
    Docker(Docker),
}

impl Runtime {
    pub fn start(&self, task: &Task) -> Result<Child> {
        let mut process = match self {
            Self::Command => command(task)?,
            Self::Docker(docker) => docker.run(task)?,
        };
        let program = process.as_std().get_program().display().to_string();
        process
            .spawn()
            .with_context(|| format!("Failed to execute '{program}'"))
    }

    pub async fn wait_until_started(&self) {
        if let Self::Docker(docker) = self {
            while !docker.has_started().await {
                sleep(RETRY_INTERVAL).await;
            }
        }
    }

    /// Ends the task: kindly at first, after the grace period by force.
    pub async fn stop(self, process: Option<Pid>) {
        match self {
            Self::Command => {
                // The process may have ended.
                let signal = |signal| process.map(|leader| kill_process_group(leader, signal));
                signal(Signal::TERM);
                sleep(GRACE_PERIOD).await;
                signal(Signal::KILL);
            }
            Self::Docker(docker) => loop {
                let seconds = GRACE_PERIOD.as_secs().to_string();
                let _ = docker
                    .command(&["stop", "-t", &seconds, &docker.container])
                    .status()
                    .await;
                // A container that is still being created cannot be stopped yet.
                sleep(RETRY_INTERVAL).await;
            },
        }
    }

    /// Makes a health check; returns whether it succeeds in time.
    pub async fn passes(&self, check: &HealthCheck) -> bool {
        let passed = async {
            let mut command = self.check(check).await?;
            command.stdin(Stdio::null()).kill_on_drop(true);
            Some(command.status().await.ok()?.success())
        };
        let timeout = Duration::from_secs_f64(check.timeout_seconds);
        matches!(tokio::time::timeout(timeout, passed).await, Ok(Some(true)))
    }

    /// A COMMAND runs where the task does. Others are asked from the task's network, with the programs of the agent's image.
    async fn check(&self, check: &HealthCheck) -> Option<Command> {
        let mut command = match (self, &check.command) {
            (Self::Command, Some(_)) => Command::new("/bin/sh"),
            (Self::Docker(docker), Some(_)) => docker.command(&["exec", &docker.container, "sh"]),
            (Self::Command, None) => Command::new("bash"),
            (Self::Docker(docker), None) => docker.shell_in_network(check.timeout_seconds).await?,
        };
        command.arg("-c");
        if let Some(line) = &check.command {
            command.arg(&line.value);
        } else if let Some(HttpCheck { scheme, port, path }) = &check.http {
            let url = format!("{scheme}://127.0.0.1:{port}{path}");
            command.args([
                r#"curl --silent --fail --location --insecure --globoff --noproxy "*" "$0""#,
                &url,
            ]);
        } else {
            let port = check.tcp.as_ref()?.port.to_string();
            command.args(["exec 3<>/dev/tcp/127.0.0.1/$0", &port]);
        }
        Some(command)
    }

    /// How the task ended, in the words of Mesos.
    pub fn describe_end(&self, status: ExitStatus) -> String {
        let what = match self {
            Self::Command => "Command",
            Self::Docker(_) => "Container",
        };
        match (status.code(), status.signal()) {
            (Some(code), _) => format!("{what} exited with status {code}"),
            (None, Some(9)) => format!("{what} terminated with signal Killed"),
            (None, Some(15)) => format!("{what} terminated with signal Terminated"),
            (None, signal) => format!("{what} terminated with signal {}", signal.unwrap_or_default()),
        }
    }
}

/// The process of a task without a container. It leads a group, so that what it starts is ended with it.
fn command(task: &Task) -> Result<Command> {
    let command = &task.command;
    let value = command.value.as_ref().context("The command has no value")?;
    let mut process;
    if command.shell {
        process = Command::new("/bin/sh");
        process.args(["-c", value]);
    } else {
        process = Command::new(value);
        // The first argument is the name by which the program is called.
        if let Some((name, arguments)) = command.arguments.split_first() {
            process.arg0(name).args(arguments);
        }
    }
    let variables = command.environment.variables.iter();
    process.envs(variables.map(|variable| (&variable.name, &variable.value)));
    process.process_group(0);
    Ok(process)
}
