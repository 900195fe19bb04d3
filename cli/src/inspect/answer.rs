//! Requests to the API server whose failure is a finding, and does not end the command.

use std::fmt::Debug;
use std::time::Duration;

use anyhow::Error;
use kube::api::ListParams;
use kube::{Api, Client, Resource};
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::output::text::described;

/// Longest wait for one answer. That with all pods of a large cluster is slow.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// An answer, or why there is none.
pub type Answer<T> = Result<T, String>;

/// Waits for an answer, but not without an end.
pub async fn answer<T, E: Into<Error>>(question: impl Future<Output = Result<T, E>>) -> Answer<T> {
    match timeout(TIMEOUT, question).await {
        Ok(answer) => answer.map_err(|error| described(&error.into())),
        Err(_) => Err(format!("no response within {} s", TIMEOUT.as_secs())),
    }
}

/// All objects of a kind.
pub async fn list<K>(client: &Client, params: &ListParams) -> Answer<Vec<K>>
where
    K: Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned,
{
    let objects = Api::<K>::all(client.clone());
    answer(objects.list(params)).await.map(|list| list.items)
}
