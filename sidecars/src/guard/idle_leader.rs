//! Ends a Marathon that is elected but does not lead.
//!
//! Marathon notes that it is elected before it reads its apps. If an error ends that, the program may live on and keep its candidacy, and
//! then every Marathon answers every request with 503 (up to 1.5; `MarathonSchedulerService.scala`, `onElected` @ v1.1.1). Its candidacy must
//! not be withdrawn while it lives, because it could lead beside the next leader. So the kubelet restarts it.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use hyper::StatusCode;
use mesoscloud_common::http::Connection;
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::election_nodes::ElectionNodes;
use super::failing::Failing;
use super::patience::Patience;

/// Interval at which the neighbour is checked.
const PAUSE: Duration = Duration::from_secs(5);
/// Longest wait for a connection, which the kernel accepts for a busy program.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Time after which an elected Marathon has to lead. Reading thousands of apps on a busy machine takes minutes.
const PATIENCE: Duration = Duration::from_secs(300);

/// What a look at a Marathon shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Look {
    /// Nothing listens.
    Closed,
    /// It is elected, and no Marathon leads.
    Idle,
    /// Anything else.
    Well,
}

/// Watches the neighbour. Never ends.
pub async fn end(neighbour: SocketAddr, nodes: &ElectionNodes, failing: &Failing) {
    let mut patience = Patience::new(PATIENCE);
    loop {
        let look = look(neighbour, nodes.are_elected()).await;
        let is_over = patience.is_over(look == Look::Idle, Instant::now());
        if is_over {
            tracing::warn!("this Marathon is elected, but does not lead: the kubelet restarts it");
        }
        failing.report(is_over || look == Look::Closed);
        sleep(PAUSE).await;
    }
}

async fn look(marathon: SocketAddr, is_elected: bool) -> Look {
    if !matches!(
        timeout(CONNECT_TIMEOUT, TcpStream::connect(marathon)).await,
        Ok(Ok(_))
    ) {
        return Look::Closed;
    }
    if is_elected && !leads(marathon).await {
        return Look::Idle;
    }
    Look::Well
}

/// Whether the Marathon answers as a leader, or passes on the answer of one. Otherwise it has status 503, or 502 since 1.6.
async fn leads(marathon: SocketAddr) -> bool {
    let answer = async {
        let mut connection = Connection::open(marathon).await?;
        connection.request("/v2/leader").await
    };
    let answer = timeout(ANSWER_TIMEOUT, answer).await;
    matches!(answer, Ok(Ok(answer)) if answer.status() < StatusCode::INTERNAL_SERVER_ERROR)
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use mesoscloud_support::{free_port, serve_router};

    use super::*;

    #[tokio::test]
    async fn an_elected_marathon_is_asked_whether_it_leads() {
        let closed = ([127, 0, 0, 1], free_port()).into();
        assert_eq!(look(closed, true).await, Look::Closed);
        for (status, is_elected, expected) in [
            (StatusCode::OK, true, Look::Well),
            (StatusCode::UNAUTHORIZED, true, Look::Well),
            (StatusCode::SERVICE_UNAVAILABLE, true, Look::Idle),
            (StatusCode::BAD_GATEWAY, true, Look::Idle),
            (StatusCode::SERVICE_UNAVAILABLE, false, Look::Well),
        ] {
            let marathon = Router::new().fallback(move || async move { status });
            let address = serve_router(marathon).await;
            assert_eq!(look(address, is_elected).await, expected, "{status}");
        }
    }
}
