//! `docker stop`, with only one signal however often it is called.
//!
//! Mesos' executor kills a running `docker stop` and starts another for each kill from the framework, and every five seconds for an
//! unhealthy task. Each would signal the task again, and many programs exit at once on a second SIGTERM.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use tokio::time::sleep;

use super::error::Result;
use crate::preflight::engine::Engine;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long a deadline is kept after it has passed.
const RETENTION: Duration = Duration::from_secs(3600);

/// Signals a container unless that has been done, and kills it when the first call's grace period or this one's is over. The directory
/// `deadlines` has a file for each container that was signalled.
pub async fn stop(engine: &Engine, name: &str, grace_period: Duration, deadlines: &Path) -> Result {
    let container = engine.container(name).await?;
    if !container.state.running {
        return Ok(());
    }
    let (file, mut deadline) = (deadlines.join(&container.id), SystemTime::now() + grace_period);
    if let Some(first) = read_deadline(&file) {
        deadline = deadline.min(first);
    } else {
        let signal = container.config.stop_signal.filter(|signal| !signal.is_empty());
        engine
            .signal(name, signal.as_deref().unwrap_or("SIGTERM"))
            .await?;
        // A task has to stop even if the disk is full.
        if let Err(error) = record_deadline(deadlines, &file, deadline) {
            eprintln!("warning: failed to record that {name} is stopping: {error}");
        }
    }
    while engine.is_running(name).await? {
        match deadline.duration_since(SystemTime::now()) {
            Ok(left) => sleep(left.min(POLL_INTERVAL)).await,
            // The engine responds when the container has exited.
            Err(_) => return Ok(engine.signal(name, "SIGKILL").await?),
        }
    }
    Ok(())
}

fn read_deadline(file: &Path) -> Option<SystemTime> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

/// Also removes old deadlines, because the executor kills this process as soon as the container has exited.
fn record_deadline(deadlines: &Path, file: &Path, deadline: SystemTime) -> Result {
    fs::create_dir_all(deadlines)?;
    fs::write(file, serde_json::to_vec(&deadline)?)?;
    for other in fs::read_dir(deadlines)?.flatten() {
        if read_deadline(&other.path()).is_some_and(|deadline| deadline + RETENTION < SystemTime::now()) {
            // Another call may have been faster.
            let _ = fs::remove_file(other.path());
        }
    }
    Ok(())
}
