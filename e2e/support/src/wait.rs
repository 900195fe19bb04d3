//! Waiting with an overall time limit: by watch for a Kubernetes object, by polling for everything else.

use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;

use futures::TryStreamExt as _;
use kube::runtime::WatchStreamExt as _;
use kube::runtime::watcher::watch_object;
use kube::{Api, Resource};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::{sleep, timeout};

/// The polling interval for servers on loopback.
pub const LOCAL_INTERVAL: Duration = Duration::from_millis(20);

/// A wait has reached its time limit.
#[derive(Debug, thiserror::Error)]
#[error("timed out after {limit:?} waiting until {what}; last seen: {seen}")]
pub struct TimedOut {
    limit: Duration,
    what: String,
    seen: String,
}

/// A short way to write a time limit.
pub const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// Calls `look` until it returns `Ok`. Until then it returns a description of what it saw instead, which becomes part of the error.
/// The limit also ends a call that never returns.
pub async fn poll<T>(
    what: &str,
    limit: Duration,
    interval: Duration,
    mut look: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, TimedOut> {
    let mut seen = "nothing, because the first attempt did not end".to_owned();
    let polling = async {
        loop {
            match look().await {
                Ok(found) => return found,
                Err(instead) => seen = instead,
            }
            sleep(interval).await;
        }
    };
    let found = timeout(limit, polling).await;
    found.map_err(|_| TimedOut {
        limit,
        what: what.to_owned(),
        seen,
    })
}

/// Calls `look` until it finds something, and panics if that takes longer than `limit`.
pub async fn eventually<T>(what: &str, limit: Duration, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let look = async || look().await.ok_or_else(|| "not yet".to_owned());
    let found = poll(what, limit, LOCAL_INTERVAL, look).await;
    found.unwrap_or_else(|error| panic!("{error}"))
}

/// Watches the object of this name until `find` finds what it looks for in the object, or in its absence.
pub async fn wait_for_object<K, T>(
    api: Api<K>,
    name: &str,
    what: &str,
    limit: Duration,
    mut find: impl FnMut(Option<&K>) -> Option<T>,
) -> Result<T, TimedOut>
where
    K: Resource + Clone + Debug + Serialize + DeserializeOwned + Send + 'static,
{
    let mut last = None;
    let watching = async {
        let mut states = pin!(watch_object(api, name).default_backoff());
        // After an error, such as one of a restarting API server, the watch resumes by itself.
        loop {
            if let Ok(Some(state)) = states.try_next().await {
                if let Some(found) = find(state.as_ref()) {
                    return found;
                }
                last = state;
            }
        }
    };
    let found = timeout(limit, watching).await;
    found.map_err(|_| {
        let object = json!(last);
        TimedOut {
            limit,
            what: format!("{name} {what}"),
            seen: format!("{:#}", object.get("status").unwrap_or(&object)),
        }
    })
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test]
    #[should_panic(expected = "waiting until it responds; last seen: nothing")]
    async fn a_wait_ends_even_if_an_attempt_does_not() {
        let look = async || pending::<Option<()>>().await;
        eventually("it responds", Duration::from_millis(10), look).await;
    }

    #[tokio::test]
    async fn a_timeout_reports_the_last_attempt_that_ended() {
        let mut attempts = ["503"].into_iter();
        let look = async || match attempts.next() {
            Some(status) => Err::<(), _>(status.to_owned()),
            None => pending().await,
        };
        let waited = poll("it responds", Duration::from_millis(10), Duration::ZERO, look).await;
        assert_eq!(
            waited.unwrap_err().to_string(),
            "timed out after 10ms waiting until it responds; last seen: 503"
        );
    }
}
