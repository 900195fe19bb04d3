//! Ctrl-C and SIGTERM, for the commands that have something to clean up. The others simply end by the signal.
//!
//! A signal handler cannot be removed again, so it is installed once, around the whole command.

use std::sync::Mutex;
use std::time::Duration;
use std::{process, thread};

use anyhow::{Result, bail};
use futures::future::BoxFuture;
use mesoscloud_common::lock;
use tokio::runtime::Builder;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;
use tokio::time::timeout;

/// How long an interrupted command can take to end. A second signal ends it at once.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);

/// What has to be done if the command is interrupted now, the innermost last.
static CLEANUPS: Mutex<Vec<BoxFuture<'static, ()>>> = Mutex::new(Vec::new());

/// Runs a command. A signal drops it, which deletes its incomplete files, and then runs its cleanups.
pub async fn interruptible(command: impl Future<Output = Result<()>>) -> Result<()> {
    let interrupted = listen()?;
    tokio::select! {
        result = Box::pin(command) => return result,
        _ = interrupted => {}
    }
    let cleanups = std::mem::take(&mut *lock(&CLEANUPS));
    for cleanup in cleanups.into_iter().rev() {
        cleanup.await;
    }
    bail!("interrupted")
}

/// Does a part of an [`interruptible`] command. `cleanup` only runs if the command is interrupted meanwhile. Calls can be nested, but must
/// not run concurrently.
pub async fn on_interruption<T>(
    work: impl Future<Output = T>,
    cleanup: impl Future<Output = ()> + Send + 'static,
) -> T {
    lock(&CLEANUPS).push(Box::pin(cleanup));
    let result = work.await;
    lock(&CLEANUPS).pop();
    result
}

/// Reports the first signal. This needs a thread of its own, because the command's can be blocked by a pipe.
fn listen() -> Result<oneshot::Receiver<()>> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let (report, interrupted) = oneshot::channel();
    let mut signals = {
        let _context = runtime.enter();
        (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
    };
    thread::spawn(move || {
        let mut next = async || {
            tokio::select! {
                _ = signals.0.recv() => {}
                _ = signals.1.recv() => {}
            }
        };
        runtime.block_on(async {
            next().await;
            let _ = report.send(());
            let _ = timeout(CLEANUP_TIMEOUT, next()).await;
        });
        eprintln!("error: interrupted");
        process::exit(1);
    });
    Ok(interrupted)
}
