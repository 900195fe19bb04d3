//! The health checks that an executor makes (src/checks/checker_process.cpp and health_checker.cpp).

use std::process::Stdio;
use std::time::{Duration, Instant};

use rustix::process::Pid;
use tokio::process::Command;
use tokio::sync::mpsc::Sender;
use tokio::time::{sleep, timeout};

use crate::messages::{HealthCheck, HttpCheck};
use crate::runtime::Runtime;

/// The health check of one task.
pub struct Checker {
    pub check: HealthCheck,
    pub runtime: Runtime,
    /// The process id that Docker reports for the task's container.
    pub container_process: Option<Pid>,
}

impl Checker {
    /// Checks the task without end. Sends how many checks in a row have failed: after each failure, and after a success that is news.
    /// Until the first success, failures within the grace period do not count.
    pub async fn run(self, sender: Sender<u32>) {
        let grace_period = Duration::from_secs_f64(self.check.grace_period_seconds);
        let started = Instant::now();
        let mut failures = None;
        sleep(Duration::from_secs_f64(self.check.delay_seconds)).await;
        loop {
            let before = failures;
            if self.passes().await {
                failures = Some(0);
            } else if failures.is_some() || started.elapsed() > grace_period {
                failures = Some(failures.unwrap_or_default() + 1);
            }
            if let Some(failures) = failures.filter(|_| failures != before) {
                let _ = sender.send(failures).await;
            }
            sleep(Duration::from_secs_f64(self.check.interval_seconds)).await;
        }
    }

    async fn passes(&self) -> bool {
        let Some(mut command) = self.command() else {
            return false;
        };
        command
            .stdin(Stdio::null())
            .stdout(std::io::stderr())
            .kill_on_drop(true);
        let limit = Duration::from_secs_f64(self.check.timeout_seconds);
        let limit = if limit.is_zero() { Duration::MAX } else { limit };
        matches!(timeout(limit, command.status()).await, Ok(Ok(status)) if status.success())
    }

    /// A COMMAND check runs where the task does. Other checks run the programs of the agent's image, in the network of whichever process
    /// has the container's process id.
    fn command(&self) -> Option<Command> {
        let check = &self.check;
        let mut command = match (&check.command, &self.runtime, self.container_process) {
            (Some(_), Runtime::Command, _) => Command::new("/bin/sh"),
            (Some(_), Runtime::Docker(docker), _) => docker.command(&["exec", &docker.container, "sh"]),
            (None, _, None) => Command::new("bash"),
            (None, _, Some(process)) => {
                let mut command = Command::new("nsenter");
                command.args(["--net", "--target", &process.as_raw_nonzero().to_string(), "bash"]);
                command
            }
        };
        command.arg("-c");
        if let Some(line) = &check.command {
            command.arg(&line.value);
        } else if let Some(HttpCheck { scheme, port, path }) = &check.http {
            let url = format!("{scheme}://127.0.0.1:{port}{path}");
            command.args([
                r#"curl --silent --fail --location --insecure --globoff --output /dev/null "$0""#,
                &url,
            ]);
        } else {
            let port = check.tcp.as_ref()?.port.to_string();
            command.args(["exec 3<>/dev/tcp/127.0.0.1/$0", &port]);
        }
        Some(command)
    }
}
