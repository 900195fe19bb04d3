//! How a task runs: as a command of this machine, or in a container of Docker.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use rustix::io::Errno;
use rustix::process::{Pid, Signal, kill_process_group, test_kill_process};
use serde_json::json;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use crate::docker::{Docker, INSPECT_TIMEOUT, Inspection};
use crate::messages::Task;

/// The grace period of a command without a kill policy.
const COMMAND_GRACE_PERIOD: Duration = Duration::from_secs(3);
/// The grace period of a container without a kill policy: the agent's default for `executor_shutdown_grace_period`.
const CONTAINER_GRACE_PERIOD: Duration = Duration::from_secs(5);
/// How often `docker stop` is repeated for an unhealthy task.
const STOP_RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// How long `docker run` may outlive the container's process before the task counts as failed.
const EXIT_STATUS_TIMEOUT: Duration = Duration::from_secs(60);
/// Linux's limit for one argument of a program.
const MAX_ARGUMENT_BYTES: usize = 128 << 10;

/// Why a task is stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    Kill,
    Shutdown,
    Unhealthy,
}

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

    /// Waits until the task runs, and returns the inspection of its container. After an invalid inspection, the task never counts as
    /// running.
    pub async fn wait_until_started(&self) -> Option<Inspection> {
        let Self::Docker(docker) = self else {
            return None;
        };
        match docker.wait_until_started().await {
            Ok(inspection) => Some(inspection),
            Err(error) => {
                eprintln!("Failed to inspect the container: {error:#}");
                std::future::pending().await
            }
        }
    }

    /// The time between SIGTERM and SIGKILL.
    pub fn grace_period(&self, task: &Task, why: Stop) -> Duration {
        let own = task.kill_policy.as_ref().and_then(|it| it.grace_period.as_ref());
        match (own, self, why) {
            (Some(own), _, _) => Duration::from_nanos(own.nanoseconds),
            (None, Self::Command, _) | (None, _, Stop::Shutdown) => COMMAND_GRACE_PERIOD,
            (None, Self::Docker(_), _) => CONTAINER_GRACE_PERIOD,
        }
    }

    /// Sends SIGTERM, and SIGKILL after the grace period.
    pub async fn stop(self, process: Option<Pid>, grace_period: Duration, why: Stop, is_running: bool) {
        let Self::Docker(docker) = self else {
            // The process may have ended.
            let signal = |signal| process.map(|leader| kill_process_group(leader, signal));
            signal(Signal::TERM);
            sleep(grace_period).await;
            signal(Signal::KILL);
            return;
        };
        if !is_running {
            // If the container starts even later, this kill has no effect.
            let _ = timeout(INSPECT_TIMEOUT, docker.wait_until_started()).await;
        }
        let seconds = grace_period.as_secs().to_string();
        let mut stop = docker.command(&["stop", "-t", &seconds, &docker.container]);
        stop.stdout(Stdio::null());
        if why != Stop::Unhealthy {
            let _ = stop.status().await;
            return;
        }
        loop {
            let _killed_before_the_next = stop.spawn();
            sleep(STOP_RETRY_INTERVAL).await;
        }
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

/// Completes when the executor gives up a container whose process it cannot see, because that process has exited or is in another PID
/// namespace.
pub async fn watch_container(process: Option<Pid>) {
    while process.is_some_and(|process| test_kill_process(process) != Err(Errno::SRCH)) {
        sleep(Duration::from_secs(1)).await;
    }
    sleep(EXIT_STATUS_TIMEOUT).await;
}

/// The process of a task without a container. It leads a group, so that what it starts is ended with it.
fn command(task: &Task) -> Result<Command> {
    let command = &task.command;
    let value = command.value.as_ref().context("The command has no value")?;
    // Mesos gives its launch helper one argument that has the variables twice. The status is the number of E2BIG.
    let launch_info = json!([value, command.arguments, command.environment, command.environment]);
    ensure!(
        launch_info.to_string().len() < MAX_ARGUMENT_BYTES,
        "Command exited with status 7"
    );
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
