//! Replaces an agent that ends or hangs, from a separate process.
//!
//! A sidecar that ends, even for a moment, makes its pod unready. The proxy then leaves its Service for
//! seconds, or for minutes if Kubernetes delays the restart, although HAProxy serves all the time. And an
//! agent that hangs holds every request for which there is no leader. So the agent is the child of a process
//! that only supervises it.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::process::ExitStatus;
use std::time::Duration;

use mesoscloud_common::http::get;
use mesoscloud_common::shutdown;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::time::{interval, sleep, timeout};

/// Option that makes a process the agent itself.
pub const CHILD: &str = "child";
/// How often the agent's health is checked, and how long it may take to answer.
const CHECK: Duration = Duration::from_secs(1);
/// Number of consecutive failed checks after which the agent counts as hanging.
const FAILED_CHECKS: u32 = 3;
/// How long the agent may take until its first answer. A busy node needs some time, and an agent that is
/// killed too early has to start from the beginning.
const START: Duration = Duration::from_secs(15);
/// How long the agent may take to end after a signal, which does nothing if it hangs.
const END: Duration = Duration::from_secs(3);
/// Pause before the agent is started again, and between checks until its first answer.
const PAUSE: Duration = Duration::from_millis(50);

/// Runs this program as the agent, which serves `/livez` at `health`, until a signal to stop. An agent that
/// was killed or hangs is replaced. If it fails, it has logged the reason, and this fails, too.
pub async fn run(health: SocketAddr) -> io::Result<()> {
    let mut stop = pin!(shutdown::requested());
    loop {
        let mut child = Command::new(std::env::current_exe()?)
            .args(std::env::args_os().skip(1))
            .arg(format!("--{CHILD}"))
            .kill_on_drop(true)
            .spawn()?;
        tokio::select! {
            ended = child.wait() => failure(ended?)?,
            () = hangs(health) => {
                tracing::error!("proxy-agent does not respond, restarting it");
                child.kill().await?;
            }
            requested = &mut stop => {
                requested?;
                return end(child).await;
            }
        }
        sleep(PAUSE).await;
    }
}

/// Fails if proxy-agent failed, and not if it was killed.
fn failure(ended: ExitStatus) -> io::Result<()> {
    const FAILURE: i32 = 1;
    if ended.code() == Some(FAILURE) {
        return Err(io::Error::other("proxy-agent failed"));
    }
    tracing::error!(%ended, "proxy-agent has exited, restarting it");
    Ok(())
}

async fn end(mut child: Child) -> io::Result<()> {
    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)) {
        kill_process(pid, Signal::TERM)?;
    }
    match timeout(END, child.wait()).await {
        Ok(ended) => ended.map(drop),
        Err(_) => child.kill().await,
    }
}

/// Completes when the process at this address no longer answers, or has not answered in time after its start.
async fn hangs(health: SocketAddr) {
    let started = async {
        while !answers(health).await {
            sleep(PAUSE).await;
        }
    };
    if timeout(START, started).await.is_err() {
        return;
    }
    let mut pace = interval(CHECK);
    let mut failed = 0;
    while failed < FAILED_CHECKS {
        pace.tick().await;
        failed = if answers(health).await { 0 } else { failed + 1 };
    }
}

async fn answers(health: SocketAddr) -> bool {
    matches!(timeout(CHECK, get(health, "/livez")).await, Ok(Ok(_)))
}
