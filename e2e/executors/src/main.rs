//! The three programs that a Mesos agent starts for its tasks. The name by which it is called tells which one this is.

mod agent;
mod docker;
mod executor;
mod fetcher;
mod health;
mod messages;
mod runtime;

use anyhow::Result;

use crate::docker::Docker;
use crate::runtime::Runtime;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let _ = rustls::crypto::ring::default_provider().install_default();
    let program = std::env::args().next().unwrap_or_default();
    match program.rsplit('/').next() {
        Some("mesos-executor") => executor::run(Runtime::Command).await,
        Some("mesos-docker-executor") => executor::run(Runtime::Docker(Docker::from_flags()?)).await,
        // The agent follows a link to the fetcher, and calls it by the name that it finds.
        _ => fetcher::run().await,
    }
}
