//! Ends a leading master that hangs.
//!
//! A new leader asks the replicas for their votes only once. If one of them is dead but still announced, because its guard died with it,
//! the leader may wait for a minute, even if a quorum votes again by then. Such a leader reports that it is recovering, and the masters
//! elect another one as soon as its candidacy is withdrawn.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use hyper::StatusCode;
use mesoscloud_common::http::{Connection, Error};
use tokio::time::{sleep, timeout};

use super::election_nodes::{ElectionNodes, is_announcement};
use super::patience::Patience;
use super::replicas::Replicas;

/// Interval at which the neighbour is checked.
const PAUSE: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// How long a leader may be recovering while the others are a quorum, before it is ended. Normally recovery takes a tenth of a
/// second.
const PATIENCE: Duration = Duration::from_secs(10);

/// Watches the neighbour. Never ends.
pub async fn end(replicas: &Replicas, nodes: &ElectionNodes) {
    let neighbour = replicas.neighbour;
    let mut patience = Patience::new(PATIENCE);
    loop {
        sleep(PAUSE).await;
        // The others have to suffice, because the leader's own vote is lost when it ends, and the next leader would wait for it.
        let hangs = is_recovering(neighbour).await && replicas.votes_of_others().await.suffice();
        let is_over = patience.is_over(hangs, Instant::now());
        // A master whose replica cannot write does not recover.
        let is_stuck = hangs && replicas.is_behind(neighbour);
        if !is_over && !is_stuck {
            continue;
        }
        let own = nodes.own();
        // It may have recovered while the votes were counted.
        if !is_recovering(neighbour).await {
            continue;
        }
        for node in own.iter().filter(|node| !is_announcement(node)) {
            let withdrawn = nodes.delete(node).await;
            tracing::warn!(
                node.name,
                ?withdrawn,
                "the leader does not finish its recovery, although the other masters form a quorum"
            );
            if matches!(withdrawn, Ok(true)) {
                patience.renew();
            }
        }
    }
}

/// Whether the master reports that it leads and is still recovering. The message is the same in all versions since 0.28.1.
async fn is_recovering(master: SocketAddr) -> bool {
    let answer = async {
        let mut connection = Connection::open(master).await?;
        let answer = connection.request("/master/api/v1/scheduler").await?;
        let is_unavailable = answer.status() == StatusCode::SERVICE_UNAVAILABLE;
        Ok::<_, Error>(is_unavailable && **answer.body() == *b"Master has not finished recovery")
    };
    matches!(timeout(ANSWER_TIMEOUT, answer).await, Ok(Ok(true)))
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use mesoscloud_support::serve_router;

    use super::*;

    #[tokio::test]
    async fn only_a_recovering_leader_is_recognised() {
        for (status, text, expected) in [
            (
                StatusCode::SERVICE_UNAVAILABLE,
                "Master has not finished recovery",
                true,
            ),
            (StatusCode::SERVICE_UNAVAILABLE, "Not the leading master", false),
            (StatusCode::SERVICE_UNAVAILABLE, "No leader elected", false),
            (StatusCode::METHOD_NOT_ALLOWED, "", false),
        ] {
            let master = Router::new().fallback(move || async move { (status, text) });
            let address = serve_router(master).await;
            assert_eq!(is_recovering(address).await, expected, "{text}");
        }
    }
}
