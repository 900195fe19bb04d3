//! Ctrl-C and SIGTERM.

use anyhow::{Result, bail};
use tokio::signal::ctrl_c;
use tokio::signal::unix::{SignalKind, signal};

/// Does this work, or fails as soon as the program is interrupted. Files that are not complete go with the work.
pub async fn unless_interrupted<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut terminated = signal(SignalKind::terminate())?;
    tokio::select! {
        done = work => return done,
        interrupted = ctrl_c() => interrupted?,
        _ = terminated.recv() => {}
    }
    bail!("interrupted")
}
