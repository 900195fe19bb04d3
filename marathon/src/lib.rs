//! MesosCloud's Marathon: it runs apps on Apache Mesos, and has the REST API of Marathon 1.11.
//!
//! Several of them elect a leader. The leader serves the API and keeps the apps' tasks running; the others pass requests on to it.
//! `docs/architecture.md` has the order in which the modules can be read.

// For the long object that `/v2/info` answers.
#![recursion_limit = "256"]

mod api;
mod engine;
mod error;
mod leader;
mod mesos;
mod server;
mod settings;
mod storage;
mod takeover;
mod ui;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::Level;

use crate::leader::election::{self, Candidate, Leadership};
use crate::leader::metrics::Metrics;
use crate::server::connections::{self, Connections, MIN_CONNECTIONS};
use crate::server::leader_proxy::LeaderProxy;
use crate::server::listener::Port;
use crate::server::tls::Certificate;
use crate::settings::Settings;

pub use crate::ui::page;

/// How long requests that are being answered may take when the process is to end, and how long ZooKeeper may take to hear of it.
const FAREWELL: Duration = Duration::from_secs(1);

/// Runs a Marathon with the arguments and the environment of the process.
// Most work needs the state, which one thread has at a time. More threads would only cost memory: the allocator keeps for each of them
// what its largest request has taken.
#[tokio::main(worker_threads = 2)]
pub async fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1).peekable();
    let is_takeover = arguments.next_if_eq("takeover").is_some();
    tracing_subscriber::fmt()
        // People read the output of a command.
        .with_max_level(if is_takeover { Level::WARN } else { Level::INFO })
        .with_target(false)
        .with_ansi(false)
        .with_writer(std::io::stderr)
        .init();
    let variables = std::env::vars_os().filter_map(|(name, value)| {
        let name = name.into_string().ok()?;
        Some((name, value.to_string_lossy().into_owned()))
    });
    if is_takeover {
        return takeover::main(variables, arguments).await;
    }
    match run(variables, arguments).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a Marathon until a signal ends it. Fails if it cannot start.
async fn run(
    variables: impl Iterator<Item = (String, String)>,
    arguments: impl Iterator<Item = String>,
) -> Result<(), String> {
    let settings = Arc::new(Settings::read(variables, arguments)?);
    settings.log_unused();
    let (ensemble, masters) = election::servers(&settings)?;
    let failed = |error| format!("cannot install the signal handlers: {error}");
    let mut terminate = signal(SignalKind::terminate()).map_err(failed)?;
    let mut interrupt = signal(SignalKind::interrupt()).map_err(failed)?;
    let address = format!("{}:{}", settings.http_address, settings.http_port);
    let listener = listen(&address).await?;
    let (leadership, known) = watch::channel(Leadership::Following(None));
    let (shutdown, ends) = watch::channel(false);
    let metrics = Arc::new(Metrics::default());
    let connections = Connections::new(connections::raise_limit());
    let proxy = Arc::new(LeaderProxy::new(&settings, known, Arc::clone(&metrics)));
    let serve = |listener, port, connections| {
        let (proxy, ends) = (Arc::clone(&proxy), ends.clone());
        tokio::spawn(server::listener::run(listener, port, connections, proxy, ends))
    };
    if let Some(port) = settings.metrics_port {
        let listener = listen(&format!("{}:{port}", settings.http_address)).await?;
        // Its clients cannot displace those of the API.
        serve(listener, Port::Metrics, Connections::new(MIN_CONNECTIONS));
    }
    if let (Some(certificate), Some(key)) = (&settings.ssl_certificate_path, &settings.ssl_key_path) {
        let certificate = Certificate::open(certificate.clone(), key.clone())?;
        let listener = listen(&format!("{}:{}", settings.https_address, settings.https_port)).await?;
        serve(
            listener,
            Port::Https(Arc::new(certificate)),
            Arc::clone(&connections),
        );
    }
    let mut server = serve(listener, Port::Http, connections);
    let candidate = Candidate {
        settings,
        ensemble,
        masters,
        leadership,
        metrics,
    };
    let mut candidacy = tokio::spawn(candidate.run(ends));
    tokio::select! {
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
        // Without these two, it would be of no use.
        _ = &mut server => return Err("the HTTP server stopped unexpectedly".to_owned()),
        ended = &mut candidacy => {
            let ended = ended.map_err(|error| error.to_string()).flatten();
            return Err(ended.err().unwrap_or_else(|| "the leader election stopped unexpectedly".to_owned()));
        }
    }
    tracing::info!("shutting down");
    shutdown.send_replace(true);
    let _ = timeout(FAREWELL, async { tokio::join!(candidacy, server) }).await;
    Ok(())
}

async fn listen(address: &str) -> Result<TcpListener, String> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|error| format!("cannot listen on {address}: {error}"))?;
    tracing::info!("listening on {address}");
    Ok(listener)
}
