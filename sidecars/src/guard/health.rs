//! The guard's HTTP endpoints: the pod's readiness, metrics, and the endpoint for the replicas' answers.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use hyper::server::conn::http1;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::votes::{REPLICA_PATH, VOTES_PATH};
use mesoscloud_common::exposition::{self, register, register_seconds};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use super::recover::{ANSWER_PATH, ReplicaStatus, response, sender};
use super::replicas::{BEHIND, Replicas};

/// Longest duration of a connection. Requests take only a moment, but a client that sends nothing, or only half a request, would keep its
/// connection open indefinitely.
const LONGEST: Duration = Duration::from_secs(10);

/// Pause after a connection could not be accepted.
const PAUSE: Duration = Duration::from_millis(100);

/// The guard's metrics.
pub struct Status {
    registry: Registry,
    pub deaths: Counter,
    withdrawn: Counter,
    withdrawal: Histogram,
    voting: Gauge,
    begin: Gauge,
    end: Gauge,
}

impl Default for Status {
    fn default() -> Self {
        let mut registry = Registry::with_prefix("mesoscloud_guard");
        let all = &mut registry;
        Self {
            deaths: register(all, "neighbour_deaths", "Failures of the guarded process"),
            withdrawn: register(
                all,
                "withdrawn",
                "Failed members that the guard has removed from the election",
            ),
            withdrawal: register_seconds(
                all,
                "withdrawal",
                "Time from the failure of a member until the guard has removed it from the election",
                Histogram::new(exponential_buckets(0.001, 2.0, 14)),
            ),
            voting: register(
                all,
                "replica_voting",
                "For masters: 1 while this copy of their log is complete",
            ),
            begin: register(
                all,
                "replica_log_begin",
                "First position in this copy of the masters' log",
            ),
            end: register(
                all,
                "replica_log_end",
                "Last position in this copy of the masters' log",
            ),
            registry,
        }
    }
}

impl Status {
    /// Records that a candidacy was withdrawn, with the time since the neighbour's death.
    pub fn withdrawn(&self, after: Duration) {
        self.withdrawn.inc();
        self.withdrawal.observe(after.as_secs_f64());
    }

    fn replica(&self, status: Option<ReplicaStatus>, falls_behind: bool) {
        let (voting, begin, end) = match status {
            Some(ReplicaStatus::Voting { begin, end }) => (i64::from(!falls_behind), begin, end),
            _ => (0, 0, 0),
        };
        self.voting.set(voting);
        self.begin.set(begin.try_into().unwrap_or(i64::MAX));
        self.end.set(end.try_into().unwrap_or(i64::MAX));
    }
}

/// Serves `/livez` and `/metrics`, and beside a master also `/readyz`, `/replica`, `/votes` and the endpoint for the replicas' answers,
/// until the process ends.
pub async fn serve(
    address: SocketAddr,
    status: Arc<Status>,
    replicas: Option<Arc<Replicas>>,
) -> std::io::Result<()> {
    let metrics = status.clone();
    let mut router = Router::new().route("/livez", get(async || StatusCode::OK)).route(
        "/metrics",
        get(async move || exposition::answer(exposition::text(&metrics.registry))),
    );
    if let Some(replicas) = replicas {
        let beside_master = Router::new()
            .route("/readyz", get(ready))
            .route(REPLICA_PATH, get(replica))
            .route(VOTES_PATH, get(votes))
            .route(ANSWER_PATH, post(answered));
        router = router.merge(beside_master.with_state((replicas, status)));
    }
    listen(address, router).await
}

/// What the endpoints beside a master need.
type Master = State<(Arc<Replicas>, Arc<Status>)>;

/// Serves until the process ends.
pub async fn listen(address: SocketAddr, router: Router) -> std::io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    let service = TowerToHyperService::new(router);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // There are no free file descriptors, or the client has already disconnected.
            sleep(PAUSE).await;
            continue;
        };
        // libprocess closes a connection as soon as its message is sent, but the message still counts.
        let mut http = http1::Builder::new();
        let served = http
            .half_close(true)
            .serve_connection(TokioIo::new(stream), service.clone());
        tokio::spawn(timeout(LONGEST, served));
    }
}

/// Whether the master serves: its replica votes. The replica is a process of its own in the same program. The master answers its clients one
/// after another, which can take it many seconds.
async fn ready(State((replicas, status)): Master) -> (StatusCode, String) {
    let replica = replicas.status(replicas.neighbour).await;
    let falls_behind = replicas.neighbour_falls_behind();
    status.replica(replica, falls_behind);
    let problem = match replica {
        Some(ReplicaStatus::Voting { .. }) if falls_behind => BEHIND,
        Some(ReplicaStatus::Voting { .. }) => {
            return (StatusCode::OK, "its copy of the log is complete\n".to_owned());
        }
        Some(ReplicaStatus::Recovering) => "is catching up",
        Some(ReplicaStatus::Starting | ReplicaStatus::Empty) => {
            "is empty: it needs a quorum of complete copies to recover from"
        }
        None => "does not respond",
    };
    (
        StatusCode::SERVICE_UNAVAILABLE,
        format!("its copy of the log {problem}\n"),
    )
}

async fn replica(State((replicas, _)): Master) -> Result<&'static str, StatusCode> {
    let status = replicas.status(replicas.neighbour).await;
    status
        .map(ReplicaStatus::word)
        .ok_or(StatusCode::SERVICE_UNAVAILABLE)
}

async fn votes(State((replicas, _)): Master) -> String {
    message::write(&replicas.votes().await)
}

/// Accepts a replica's answer. libprocess puts the sender into one of two headers.
async fn answered(State((replicas, _)): Master, headers: HeaderMap, body: Bytes) -> StatusCode {
    let from = ["libprocess-from", "user-agent"]
        .iter()
        .find_map(|name| sender(headers.get(*name)?.to_str().ok()?));
    match from.zip(response(&body)) {
        Some((from, status)) => {
            replicas.inbox.put(from, status);
            StatusCode::ACCEPTED
        }
        None => StatusCode::BAD_REQUEST,
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use axum::http::Uri;
    use mesoscloud_support::released::assert_has_monitored;
    use tokio::sync::watch;

    use super::*;
    use crate::guard::election_nodes::Announced;

    #[tokio::test]
    async fn a_busy_master_is_ready() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (_announce, announced) = watch::channel(Announced::new());
        let replicas = Arc::new(Replicas::new(address, address, announced));
        let master = replicas.clone();
        let answer = async move |uri: Uri| {
            if !uri.path().starts_with("/log-replica") {
                pending::<()>().await;
            }
            master
                .inbox
                .put(address, ReplicaStatus::Voting { begin: 0, end: 1 });
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
        let (status, problem) = ready(State((replicas, Arc::default()))).await;
        assert_eq!(status, StatusCode::OK, "{problem}");
    }

    #[test]
    fn every_metric_of_the_guard_that_is_monitored_exists() {
        let metrics = exposition::text(&Status::default().registry);
        assert_has_monitored(&metrics, |name| {
            name.starts_with("mesoscloud_guard_") && !name.contains("_zookeeper_")
        });
    }
}
