//! `proxy-agent`: runs beside each HAProxy, loads its configuration, and sets the leader up.
//!
//! It follows the election in ZooKeeper itself, and holds requests while there is no leader. It needs the API
//! server only for changed members. HAProxy also serves without the agent: its own checks find the leader
//! within a second.
//!
//! - `config_map` and `secrets` bring the desired settings.
//! - `socket` and `files` talk to HAProxy, `health` has the agent's metrics, and `settings` makes HAProxy run as desired.
//! - `election`, `idle_connections` and `probe` observe the members.
//! - `leader` and `farewell` decide what follows from that, and `hold` lets requests wait meanwhile.
//! - `apps` does all this for the apps proxy, whose servers are tasks.
//! - `agent` connects all of these.
//! - `listeners` keeps HAProxy's sockets while it restarts.
//! - `supervisor` keeps the agent running, from a process of its own.

mod agent;
mod apps;
mod config_map;
mod election;
mod farewell;
mod files;
mod health;
mod hold;
mod idle_connections;
mod leader;
mod listeners;
mod probe;
mod secrets;
mod settings;
mod socket;
mod supervisor;

pub use agent::Agent;
pub use config_map::Desired;
pub use health::Status;
pub use hold::Hold;
pub use listeners::keep_listeners;
use mesoscloud_common::api_server::limit_silence;
use mesoscloud_common::shutdown;
pub use secrets::Secrets;

use std::error::Error;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use kube::{Client, Config};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::haproxy::{HOLD_PORT, RUN_DIR};

/// Options of `proxy-agent`.
#[derive(Debug, Args)]
pub struct ProxyAgent {
    /// Namespace of the cloud.
    #[arg(long)]
    namespace: String,
    /// Name of the ConfigMap with this proxy's configuration.
    #[arg(long)]
    config_map: String,
    /// Directory shared with HAProxy.
    #[arg(long, default_value = RUN_DIR)]
    run_dir: PathBuf,
    #[command(flatten)]
    secrets: Secrets,
    /// Where health endpoints and metrics are served.
    #[arg(long, default_value = "0.0.0.0:9102")]
    listen: SocketAddr,
    /// Runs the agent itself, not the process that keeps it alive.
    #[arg(long = supervisor::CHILD, hide = true)]
    child: bool,
}

/// Keeps an agent running, in a separate process, until a signal to stop.
pub async fn run(options: ProxyAgent) -> Result<(), Box<dyn Error>> {
    if !options.child {
        // The last log line becomes the pod's message. A proxy that has served before keeps its settings.
        if files::good(&options.run_dir).is_none() {
            options.secrets.read()?;
        }
        return Ok(supervisor::run(options.listen).await?);
    }
    let config = Config::infer().await.map_err(kube::Error::InferConfig);
    let client = config.and_then(|config| Client::try_from(limit_silence(config)));
    let client = client.map_err(|error| format!("failed to create a client for the API server: {error}"))?;
    let status = Arc::new(Status::default());
    let (sender, written) = watch::channel(None);
    let (complete, desired) = watch::channel(None);
    let hold = Arc::new(Hold::new(status.clone()));
    let waiting = TcpListener::bind((Ipv4Addr::LOCALHOST, HOLD_PORT)).await?;
    let agent = Agent::new(&options.run_dir, status.clone(), hold.clone());
    tokio::select! {
        served = health::serve(options.listen, status) => Ok(served?),
        held = hold.serve(waiting) => Ok(held?),
        () = config_map::follow(client, &options.namespace, &options.config_map, sender) => Ok(()),
        () = options.secrets.follow(written, complete) => Ok(()),
        () = agent.run(desired) => Ok(()),
        () = keep_listeners(&options.run_dir) => Ok(()),
        asked = shutdown::requested() => Ok(asked?),
    }
}
