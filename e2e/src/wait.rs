//! The waits of `mesoscloud_support`, with this crate's error type and with limits that suit a cluster.

use std::fmt::Debug;
use std::time::Duration;

use kube::{Api, Resource};
use mesoscloud_support::wait;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Result;

/// How long [`eventually`] waits, even on a busy machine.
const POLL_TIMEOUT: Duration = Duration::from_secs(300);
/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Watches the object of this name until `find` finds in it, or in its absence, what it looks for.
pub async fn wait_for_object<K, T>(
    api: Api<K>,
    name: &str,
    what: &str,
    timeout: Duration,
    find: impl FnMut(Option<&K>) -> Option<T>,
) -> Result<T>
where
    K: Resource + Clone + Debug + Serialize + DeserializeOwned + Send + 'static,
{
    Ok(Box::pin(wait::wait_for_object(api, name, what, timeout, find)).await?)
}

/// Calls `look` again and again until it finds what it looks for. Until then it returns a description of what it saw
/// instead, which becomes part of the error.
pub async fn eventually<T>(what: &str, look: impl AsyncFn() -> Result<Result<T, String>>) -> Result<T> {
    within(POLL_TIMEOUT, what, look).await
}

/// Like [`eventually`], but for at most `timeout`.
pub async fn within<T>(
    timeout: Duration,
    what: &str,
    look: impl AsyncFn() -> Result<Result<T, String>>,
) -> Result<T> {
    // While a leader changes, not every request gets a response.
    let look = async || look().await.unwrap_or_else(|error| Err(error.to_string()));
    Ok(Box::pin(wait::poll(what, timeout, POLL_INTERVAL, look)).await?)
}
