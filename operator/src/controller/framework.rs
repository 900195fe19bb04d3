//! Asks Marathon which framework of Mesos it is, and the master what has become of the former one.

use std::net::SocketAddr;

use mesoscloud_common::election::elected::Known;
use mesoscloud_common::http::{self, client_builder};
use mesoscloud_common::login::Access;
use mesoscloud_marathon_api::beginning::Beginning;
use mesoscloud_marathon_api::responses::info::Info;
use reqwest::{Body, StatusCode};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::state::world::Framework;

/// A master's `/state`, or its `/state-summary`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Master {
    frameworks: Beginning<Registered, 1000>,
    /// Before Mesos 1.2, the tasks of frameworks that have not registered with this master.
    orphan_tasks: Beginning<Orphan, 10_000>,
    /// Slaves that have not told this master of their tasks yet.
    recovered_slaves: Beginning<IgnoredAny, 1>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Registered {
    id: String,
    tasks: Beginning<IgnoredAny, 1>,
    unreachable_tasks: Beginning<IgnoredAny, 1>,
    #[serde(rename = "TASK_RUNNING")]
    running: usize,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Orphan {
    framework_id: String,
}

impl Master {
    fn has_tasks_of(&self, id: &str) -> Known<bool> {
        let mut frameworks = self.frameworks.iter().filter(|framework| framework.id == id);
        let has_tasks = frameworks.any(|it| it.running + it.tasks.len() + it.unreachable_tasks.len() > 0)
            || self.orphan_tasks.iter().any(|task| task.framework_id == id);
        if has_tasks || self.recovered_slaves.is_empty() {
            Known::Known(has_tasks)
        } else {
            Known::Unknown
        }
    }
}

/// Asks a Marathon, with `access` if it is in an external cluster. The master is only asked if the framework has changed.
pub async fn ask(
    marathon: SocketAddr,
    access: Option<Access>,
    master: Option<SocketAddr>,
    former: Option<String>,
) -> Option<Framework> {
    let info: Info = match access {
        Some(access) => get(&access, Info::PATH).await.ok()?,
        None => serde_json::from_slice(&http::get(marathon, Info::PATH).await.ok()?).ok()?,
    };
    let id = info.framework();
    let former_has_tasks = match (master, former) {
        (Some(master), Some(former)) if id.as_ref() != Some(&former) => has_tasks(master, &former).await,
        _ => Known::Unknown,
    };
    Some(Framework { id, former_has_tasks })
}

async fn has_tasks(master: SocketAddr, framework: &str) -> Known<bool> {
    let Ok(client) = client_builder().build() else {
        return Known::Unknown;
    };
    let access = Access::new(master, client);
    // The state of a large cluster is too long to be read.
    for path in ["/state", "/state-summary"] {
        match get::<Master>(&access, path).await {
            Ok(master) => return master.has_tasks_of(framework),
            // It would never be known, and no app would be sent again.
            Err(Some(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)) => {
                tracing::warn!(%master, framework, "the master requires credentials, so tasks of Marathon's former \
                    framework may run unnoticed");
                return Known::Known(false);
            }
            Err(_) => {}
        }
    }
    Known::Unknown
}

/// The error has the status of the response, if there was one.
async fn get<T: DeserializeOwned>(access: &Access, path: &str) -> Result<T, Option<StatusCode>> {
    let response = access.client.get(format!("{}{path}", access.url)).send().await;
    let response = response.map_err(|_| None)?;
    if !response.status().is_success() {
        return Err(Some(response.status()));
    }
    let body = http::read(Body::from(response), Some(access.address.ip())).await;
    serde_json::from_slice(&body.map_err(|_| None)?).map_err(|_| None)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tasks_are_found_in_the_state_of_every_master() {
        let (yes, no) = (Known::Known(true), Known::Known(false));
        for (state, expected) in [
            (json!({"frameworks": [{"id": "a", "tasks": [{}, {}]}]}), yes),
            (
                json!({"frameworks": [{"id": "a", "tasks": [], "unreachable_tasks": [{}]}]}),
                yes,
            ),
            (json!({"frameworks": [{"id": "a", "TASK_RUNNING": 2}]}), yes),
            (
                json!({"frameworks": [], "orphan_tasks": [{"framework_id": "a"}]}),
                yes,
            ),
            (
                json!({"frameworks": [{"id": "a", "tasks": []}, {"id": "b", "tasks": [{}]}]}),
                no,
            ),
            (json!({"completed_frameworks": [{"id": "a", "tasks": [{}]}]}), no),
            (
                json!({"frameworks": [], "recovered_slaves": [{}]}),
                Known::Unknown,
            ),
        ] {
            assert_eq!(
                Master::deserialize(&state).unwrap().has_tasks_of("a"),
                expected,
                "{state}"
            );
        }
    }
}
