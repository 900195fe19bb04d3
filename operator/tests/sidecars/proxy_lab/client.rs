//! A client that sends requests at a steady rate, and a count of the answers.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_support::http::Reply;
use mesoscloud_support::http::raw::request;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, MissedTickBehavior, interval};

/// A client that sends 200 requests a second, each on a new connection, until it is stopped.
pub struct Client {
    /// Each answer, and how long it took.
    answers: JoinHandle<Vec<(Option<Reply>, Duration)>>,
    stop: oneshot::Sender<()>,
}

impl Client {
    /// Starts a client that sends `GET /`.
    pub fn start(port: u16) -> Self {
        Self::start_with(port, "GET", |_| "/".to_owned())
    }

    /// Starts a client that uses this method, and for each request the path that `path` makes of its number.
    pub fn start_with(port: u16, method: &'static str, path: fn(usize) -> String) -> Self {
        let (stop, mut stopped) = oneshot::channel();
        let answers = tokio::spawn(async move {
            let mut pace = interval(Duration::from_millis(5));
            pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let mut requests = JoinSet::new();
            loop {
                let path = path(requests.len());
                let timed_request = async move {
                    let begun = Instant::now();
                    (request(port, method, &path).await, begun.elapsed())
                };
                tokio::select! {
                    _ = pace.tick() => { requests.spawn(timed_request); }
                    _ = &mut stopped => return requests.join_all().await,
                }
            }
        });
        Self { answers, stop }
    }

    /// Stops the client, and counts its answers by kind: `200 master-0 Leader`, `503`, `nothing`.
    pub async fn stop(self) -> BTreeMap<String, usize> {
        self.stop_timed().await.0
    }

    /// Stops the client, and asserts that all of its answers were of this kind.
    pub async fn stop_expecting(self, kind: &str) {
        let counts = self.stop().await;
        assert_eq!(counts.keys().collect::<Vec<_>>(), [kind], "{counts:?}");
    }

    /// Like [`Self::stop`], with the longest time that an answer took.
    pub async fn stop_timed(self) -> (BTreeMap<String, usize>, Duration) {
        self.stop.send(()).unwrap();
        let mut counts = BTreeMap::new();
        let mut slowest = Duration::ZERO;
        for (answer, took) in self.answers.await.unwrap() {
            let kind = match answer {
                Some(Reply {
                    status: 200, body, ..
                }) => format!("200 {body}"),
                Some(Reply { status, .. }) => status.to_string(),
                None => "nothing".to_owned(),
            };
            *counts.entry(kind).or_default() += 1;
            slowest = slowest.max(took);
        }
        (counts, slowest)
    }
}

pub fn assert_no_standby(counts: &BTreeMap<String, usize>) {
    assert!(
        !counts
            .keys()
            .any(|kind| kind.starts_with("200") && !kind.ends_with("Leader")),
        "a standby answered a client: {counts:?}"
    );
}

/// Asserts that HAProxy itself refused the request because nobody leads, and asked the client to try again.
pub fn assert_no_leader(reply: &Reply) {
    assert_eq!((reply.status, reply.server()), (503, None), "{reply:?}");
    assert_eq!(reply.header("retry-after"), Some("1"), "{reply:?}");
}
