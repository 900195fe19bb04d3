//! A client for the part of Marathon's REST API that MarathonApps need.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::http;
use mesoscloud_common::login::Access;
use reqwest::header::ACCEPT;
use reqwest::{Body, Method, Response, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;
use thiserror::Error;
use tokio::sync::OnceCell;

use super::definition::with_defaults;
use super::refusal::{explain_refusal, name_taken_id};
use super::running::RunningApp;
use crate::runtime::beginning::Beginning;
use crate::state::marathon_info::Info;
use crate::state::marathon_queue::Queue;

/// Longest wait for an answer. A new leader first reads all apps from ZooKeeper.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);
/// Most apps of a Marathon, which limits the memory that they need.
const MOST_APPS: usize = 20_000;
/// The first version that can reset missing fields to their defaults. Ports that Marathon has chosen for an app stay.
const REPLACES_APPS: Version = Version(1, 4);
/// Path of all apps, with the addresses of their tasks and the last failure.
const APPS: &str = "/v2/apps?embed=apps.counts&embed=apps.deployments&embed=apps.tasks&embed=apps.readiness\
                    &embed=apps.lastTaskFailure";

#[derive(Debug, Error)]
pub enum Error {
    #[error("Marathon does not respond: {0}")]
    Unreachable(String),
    /// It has an internal error, or is not ready.
    #[error("Marathon returned an error: {0}")]
    Failed(String),
    /// Its other deployments come first.
    #[error("{0}")]
    Busy(&'static str),
    #[error("Marathon does not have this app")]
    NotFound,
    #[error("{0}")]
    Refused(String),
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        Self::Unreachable(http::cause(&error))
    }
}

/// The leading Marathon.
#[derive(Clone, Debug)]
pub struct Marathon {
    access: Access,
    /// Its version, requested once before the first change.
    version: OnceCell<Option<Version>>,
}

impl Marathon {
    pub fn new(access: Access) -> Self {
        let version = OnceCell::new();
        Self { access, version }
    }

    /// Its address, and a number that changes with the login that it needs.
    pub fn identity(&self) -> (SocketAddr, u64) {
        (self.access.address, self.access.login)
    }

    /// All apps, by id. Only of the `declared` ones, by id too, all details are kept: an estate can have thousands of others.
    async fn apps(&self, declared: &BTreeSet<String>) -> Result<BTreeMap<String, RunningApp>, Error> {
        #[derive(Deserialize)]
        struct Apps<'a> {
            #[serde(borrow)]
            apps: Beginning<&'a RawValue, { MOST_APPS + 1 }>,
        }
        let answer = read_text(self.send(Method::GET, APPS, None).await?).await?;
        let Apps { apps } = parse(&answer)?;
        if apps.len() > MOST_APPS {
            return Err(Error::Failed(format!("it has more than {MOST_APPS} apps")));
        }
        let apps = apps.into_iter().map(|app| {
            let app: RunningApp = parse(app.get().as_bytes())?;
            let is_declared = declared.contains(&app.id);
            Ok((app.id.clone(), if is_declared { app } else { app.into_summary() }))
        });
        apps.collect()
    }

    /// Its version; `None` if the answer contains none.
    async fn version(&self) -> Result<Option<Version>, Error> {
        #[derive(Deserialize)]
        struct Program {
            version: String,
        }
        let Program { version } = read(self.send(Method::GET, "/v2/info", None).await?).await?;
        Ok(Version::parse(&version))
    }

    /// The id of its framework in Mesos; `None` while it has not registered.
    pub async fn framework(&self) -> Result<Option<String>, Error> {
        let info: Info = read(self.send(Method::GET, "/v2/info", None).await?).await?;
        Ok(info.framework())
    }

    /// Like [`Self::apps`], but also requests what tasks wait for, if one of the `declared` apps may have waiting tasks.
    pub async fn apps_and_waits(
        &self,
        declared: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, RunningApp>, Error> {
        let mut running = self.apps(declared).await?;
        let mut declared = declared.iter().filter_map(|id| running.get(id));
        if declared.any(RunningApp::may_wait) {
            let queue: Queue = read(self.send(Method::GET, "/v2/queue", None).await?).await?;
            for (id, reason) in queue.reasons() {
                if let Some(app) = running.get_mut(id) {
                    app.waits_for = Some(reason);
                }
            }
        }
        Ok(running)
    }

    /// Creates or replaces an app. `forced` cancels a deployment that is under way; otherwise such a deployment prevents the change. Returns
    /// the app's new version.
    pub async fn put(&self, id: &str, definition: &Value, forced: bool) -> Result<String, Error> {
        #[derive(Deserialize)]
        struct Changed {
            version: String,
        }
        let replaces = *self.version.get_or_try_init(|| self.version()).await? >= Some(REPLACES_APPS);
        let definition = if replaces {
            definition
        } else {
            &with_defaults(definition)
        };
        let path = format!("/v2/apps{id}?force={forced}&partialUpdate={}", !replaces);
        let response = self.send(Method::PUT, &path, Some(definition)).await;
        let response = response.map_err(|error| match error {
            Error::Refused(message) => Error::Refused(name_taken_id(message, id)),
            error => error,
        })?;
        let changed: Changed = read(response).await?;
        Ok(changed.version)
    }

    /// Deletes an app. `forced` cancels a deployment that is under way; otherwise such a deployment prevents the deletion.
    pub async fn delete(&self, id: &str, forced: bool) -> Result<(), Error> {
        let path = format!("/v2/apps{id}?force={forced}");
        match self.send(Method::DELETE, &path, None).await {
            // It was deleted by another client.
            Ok(_) | Err(Error::NotFound) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Its event stream. It is silent for as long as nothing happens, except for a heartbeat.
    pub async fn events(&self) -> Result<Response, Error> {
        let request = self.access.client.get(format!("{}/v2/events", self.access.url));
        judge(request.header(ACCEPT, "text/event-stream").send().await?).await
    }

    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Response, Error> {
        let url = format!("{}{path}", self.access.url);
        let mut request = self.access.client.request(method, url);
        if let Some(body) = body {
            request = request.json(body);
        }
        judge(request.timeout(REQUEST_TIMEOUT).send().await?).await
    }
}

/// Returns a successful answer, or the reason for the failure.
async fn judge(response: Response) -> Result<Response, Error> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let message = explain_refusal(status, &read_text(response).await?);
    Err(match status {
        StatusCode::NOT_FOUND => Error::NotFound,
        StatusCode::CONFLICT => Error::Busy("Marathon is deploying another change of the app"),
        StatusCode::FORBIDDEN if message.contains("running deployments") => {
            Error::Busy("Marathon has reached its limit of concurrent deployments; this change will follow")
        }
        _ if status.is_client_error() => Error::Refused(message),
        _ => Error::Failed(message),
    })
}

async fn read<T: DeserializeOwned>(response: Response) -> Result<T, Error> {
    parse(&read_text(response).await?)
}

fn parse<'a, T: Deserialize<'a>>(answer: &'a [u8]) -> Result<T, Error> {
    serde_json::from_slice(answer).map_err(|error| Error::Unreachable(error.to_string()))
}

async fn read_text(response: Response) -> Result<http::Text, Error> {
    let from = response.remote_addr().map(|address| address.ip());
    let answer = http::read(Body::from(response), from).await;
    answer.map_err(|error| Error::Unreachable(error.to_string()))
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use axum::http::Uri;
    use axum::response::{IntoResponse, Redirect};
    use axum::{Json, Router};
    use serde_json::json;
    use tokio::net::TcpListener;

    use super::*;

    /// A Marathon that gives the same answer to every request, and the requests.
    async fn serve(
        answer: impl IntoResponse + Clone + Send + Sync + 'static,
    ) -> (Marathon, Arc<Mutex<Vec<String>>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let received = requests.clone();
        let router = Router::new().fallback(async move |method: Method, uri: Uri| {
            received.lock().unwrap().push(format!("{method} {uri}"));
            answer
        });
        tokio::spawn(async move { axum::serve(listener, router).await });
        let client = http::client_builder().build().unwrap();
        (Marathon::new(Access::new(address, client)), requests)
    }

    #[tokio::test]
    async fn a_forbidden_change_is_refused_or_waits() {
        let limit = "Max number (100) of running deployments is achieved. Wait for existing deployments";
        for (message, waits) in [(limit, true), ("Not Authorized to perform this action!", false)] {
            let answer = (StatusCode::FORBIDDEN, Json(json!({"message": message})));
            let (marathon, _) = serve(answer).await;
            let error = marathon.delete("/shop", false).await.unwrap_err();
            assert_eq!(matches!(error, Error::Busy(_)), waits, "{message}");
            assert_eq!(matches!(error, Error::Refused(_)), !waits, "{message}");
        }
    }

    #[tokio::test]
    async fn newer_versions_replace_the_whole_app() {
        for (version, is_partial) in [
            ("1.1.1", true),
            ("1.4.0", false),
            ("1.11.24", false),
            ("mine", true),
        ] {
            let (marathon, requests) = serve(Json(json!({"version": version}))).await;
            let changed = marathon.put("/shop", &json!({}), false).await;
            assert_eq!(changed.unwrap(), version);
            let put = format!("PUT /v2/apps/shop?force=false&partialUpdate={is_partial}");
            assert_eq!(
                *requests.lock().unwrap(),
                ["GET /v2/info".to_owned(), put.clone()]
            );
            marathon.put("/shop", &json!({}), false).await.unwrap();
            assert_eq!(requests.lock().unwrap()[2..], [put]);
        }
    }

    /// The most memory that this process has had, in bytes, since it was last reset.
    fn peak() -> usize {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let peak = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:"))
            .unwrap();
        peak.trim().trim_end_matches(" kB").parse::<usize>().unwrap() * 1024
    }

    /// Tenants choose the Marathon that answers, and the operator's memory is shared by all clouds.
    #[tokio::test]
    async fn an_answer_with_many_small_values_does_not_fill_the_memory() {
        const LENGTH: usize = 4 * 1024 * 1024;
        const ALONE: &str = "MESOSCLOUD_TEST_ALONE";
        // In a process of its own, because other tests need memory at the same time.
        if std::env::var_os(ALONE).is_none() {
            let mut alone = std::process::Command::new(std::env::current_exe().unwrap());
            let name = "an_answer_with_many_small_values_does_not_fill_the_memory";
            let output = alone.arg(name).env(ALONE, "1").output().unwrap();
            let output = String::from_utf8_lossy(&output.stdout);
            assert!(output.contains("1 passed; 0 failed"), "{output}");
            return;
        }
        let names: Vec<_> = (0..LENGTH / 10)
            .map(|number| format!("\"{number:x}\":0"))
            .collect();
        let fields = names.join(",");
        let lists = "[0],".repeat(LENGTH / 4);
        for (what, app) in [
            ("fields", format!("{fields},\"id\":\"/web\"")),
            ("container", format!("\"id\":\"/web\",\"container\":{{{fields}}}")),
            (
                "variables",
                format!("\"id\":\"/web\",\"env\":{{\"A\":[{lists}0]}}"),
            ),
        ] {
            let (marathon, _) = serve(format!("{{\"apps\":[{{{app}}}]}}")).await;
            std::fs::write("/proc/self/clear_refs", "5").unwrap();
            let before = peak();
            let apps = marathon
                .apps_and_waits(&["/web".to_owned()].into())
                .await
                .unwrap();
            let growth = peak() - before;
            assert!(apps.contains_key("/web"));
            assert!(growth < 8 * LENGTH, "{what}: {} MiB", growth >> 20);
        }
    }

    #[tokio::test]
    async fn redirects_are_not_followed() {
        let (other, requests) = serve(Json(json!({"version": ""}))).await;
        let elsewhere = format!("http://{}/v2/apps/shop", other.identity().0);
        let (marathon, _) = serve(Redirect::temporary(&elsewhere)).await;
        let secret = json!({"env": {"PASSWORD": "open-sesame"}});
        let failed = |error: Error| error.to_string().contains("307");
        let put = marathon.put("/shop", &secret, false).await;
        assert!(put.is_err_and(failed));
        assert!(marathon.delete("/shop", false).await.is_err_and(failed));
        assert!(marathon.apps(&BTreeSet::new()).await.is_err_and(failed));
        assert!(marathon.events().await.is_err_and(failed));
        assert_eq!(
            *requests.lock().unwrap(),
            [""; 0],
            "the other server got a request"
        );
    }
}
