//! The client with which the operator and the apps proxy use Marathon's REST API.

use std::net::SocketAddr;
use std::time::Duration;

use mesoscloud_marathon_api::outgoing::with_defaults;
use mesoscloud_marathon_api::ports::PortFields;
use mesoscloud_marathon_api::responses::envelopes::{APPS, Apps, Changed, One, Versions, app_path};
use mesoscloud_marathon_api::responses::events::{EventStream, Subject};
use mesoscloud_marathon_api::responses::info::Info;
use mesoscloud_marathon_api::responses::queue::Queue;
use mesoscloud_marathon_api::responses::refusal::{explain_refusal, is_deployment_limit, name_taken_id};
use reqwest::header::ACCEPT;
use reqwest::{Body, Method, Response, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_json::value::RawValue;
use thiserror::Error;
use tokio::sync::OnceCell;

use crate::cloud::version::Version;
use crate::http::{self, Text};
use crate::login::Access;

/// Longest wait for an answer. A new leader first reads all apps from ZooKeeper.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(25);
/// The first version that can reset missing fields to their defaults. Ports that Marathon has chosen for an app stay.
const REPLACES_APPS: Version = Version(1, 4);

/// Why a request has failed.
#[derive(Debug, Error)]
pub enum Error {
    /// There is no readable response.
    #[error("Marathon does not respond: {0}")]
    Unreachable(String),
    /// It has an internal error, or is not ready.
    #[error("Marathon returned an error: {0}")]
    Failed(String),
    /// Its other deployments come first.
    #[error("{0}")]
    Busy(&'static str),
    /// The response has status 404.
    #[error("Marathon does not have this app")]
    NotFound,
    /// It rejects the request.
    #[error("{0}")]
    Refused(String),
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        Self::Unreachable(http::cause(&error))
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::Unreachable(error.to_string())
    }
}

/// An open event stream.
pub struct Events(Response, EventStream);

impl Events {
    /// Waits for the next events, and returns their subjects. Nothing is lost if the wait is cancelled.
    pub async fn next(&mut self) -> Result<Vec<Subject>, Error> {
        while let Some(piece) = self.0.chunk().await? {
            let subjects = self.1.read(&piece);
            if !subjects.is_empty() {
                return Ok(subjects);
            }
        }
        Err(Error::Unreachable("it has closed its event stream".to_owned()))
    }
}

/// The leading Marathon.
#[derive(Clone, Debug)]
pub struct Marathon {
    access: Access,
    timeout: Option<Duration>,
    /// Its version, requested once before the first change.
    version: OnceCell<Option<Version>>,
}

impl Marathon {
    /// A client with timeouts that keep a slow Marathon from delaying other clouds.
    pub fn new(access: Access) -> Self {
        Self {
            access,
            timeout: None,
            version: OnceCell::new(),
        }
    }

    /// Allows each response this much time, however large it is.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Its address, and a number that changes with the login that it needs.
    pub fn identity(&self) -> (SocketAddr, u64) {
        (self.access.address, self.access.login)
    }

    /// What `read` makes of each app. `embed` is appended to the query. Fails if there are more than `max` apps.
    pub async fn apps<T>(
        &self,
        embed: &str,
        max: usize,
        read: impl FnMut(&RawValue) -> serde_json::Result<T>,
    ) -> Result<Vec<T>, Error> {
        let response = self.send(Method::GET, &format!("{APPS}{embed}"), None).await?;
        let Apps { apps } = parse(&response)?;
        let apps = apps.ok_or_else(|| Error::Failed("its response has no list of apps".to_owned()))?;
        if apps.len() > max {
            return Err(Error::Failed(format!("it has more than {max} apps")));
        }
        Ok(apps.into_iter().map(read).collect::<Result<_, _>>()?)
    }

    /// One app. `None` if it was deleted, or if its id ends like another route of the API.
    pub async fn app(&self, id: &str) -> Result<Option<Box<RawValue>>, Error> {
        Ok(self.get_optional(&app_path(id)).await?.map(|One { app }| app))
    }

    /// The oldest version of an app that Marathon has kept.
    pub async fn first_version(&self, id: &str) -> Result<Option<String>, Error> {
        let kept = self.get_optional(&format!("/v2/apps{id}/versions")).await?;
        Ok(kept.and_then(|Versions { versions }| versions.into_iter().min()))
    }

    /// The ports of an earlier version of an app, if Marathon has kept it.
    pub async fn ports_of(&self, id: &str, version: &str) -> Result<Option<PortFields>, Error> {
        let is_time = version.len() <= 40 && version.starts_with(|c: char| c.is_ascii_digit());
        if !is_time || !version.chars().all(|c| c.is_ascii_digit() || "-:.TZ".contains(c)) {
            return Ok(None);
        }
        self.get_optional(&format!("/v2/apps{id}/versions/{version}"))
            .await
    }

    /// Its version and its framework.
    pub async fn info(&self) -> Result<Info, Error> {
        parse(&self.send(Method::GET, Info::PATH, None).await?)
    }

    /// The apps that wait for tasks.
    pub async fn queue(&self) -> Result<Queue, Error> {
        parse(&self.send(Method::GET, Queue::PATH, None).await?)
    }

    /// Creates or replaces an app. `forced` cancels a deployment that is under way; otherwise such a deployment prevents the change. Returns
    /// the app's new version.
    pub async fn put(&self, id: &str, definition: &Value, forced: bool) -> Result<String, Error> {
        let version = || async { self.info().await.map(|info| Version::parse(&info.version)) };
        let replaces = *self.version.get_or_try_init(version).await? >= Some(REPLACES_APPS);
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
        let changed: Changed = parse(&response)?;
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

    /// Opens its event stream, with the arguments of [`EventStream::new`].
    pub async fn events(
        &self,
        types: &'static [&'static str],
        max_line_bytes: usize,
    ) -> Result<Events, Error> {
        let query: Vec<_> = types.iter().map(|name| ("event_type", name)).collect();
        let request = self.access.client.get(format!("{}/v2/events", self.access.url));
        let request = request.query(&query).header(ACCEPT, "text/event-stream");
        let response = self.judge(request.send().await?).await?;
        Ok(Events(response, EventStream::new(types, max_line_bytes)))
    }

    /// `None` if the path is not found, or leads to something else.
    async fn get_optional<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Error> {
        match self.send(Method::GET, path, None).await {
            Err(Error::NotFound) => Ok(None),
            response => Ok(parse(&response?).ok()),
        }
    }

    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Text, Error> {
        let url = format!("{}{path}", self.access.url);
        let mut request = self.access.client.request(method, url);
        if let Some(body) = body {
            request = request.json(body);
        }
        let request = request.timeout(self.timeout.unwrap_or(REQUEST_TIMEOUT));
        self.read(self.judge(request.send().await?).await?).await
    }

    /// Returns a successful response, or the reason for the failure.
    async fn judge(&self, response: Response) -> Result<Response, Error> {
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let message = explain_refusal(status, &self.read(response).await?);
        Err(match status {
            StatusCode::NOT_FOUND => Error::NotFound,
            StatusCode::CONFLICT => Error::Busy("Marathon is deploying another change of the app"),
            StatusCode::FORBIDDEN if is_deployment_limit(&message) => Error::Busy(
                "Marathon has reached its limit of concurrent deployments; this change will follow",
            ),
            _ if status.is_client_error() => Error::Refused(message),
            _ => Error::Failed(message),
        })
    }

    async fn read(&self, response: Response) -> Result<Text, Error> {
        let from = response.remote_addr().map(|address| address.ip());
        let limit = self.timeout.unwrap_or(http::LONG_TIME);
        let text = http::read_within(Body::from(response), from, limit).await;
        text.map_err(|error| Error::Unreachable(error.to_string()))
    }
}

fn parse<'a, T: Deserialize<'a>>(response: &'a [u8]) -> Result<T, Error> {
    Ok(serde_json::from_slice(response)?)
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
        assert!(marathon.apps("", 1, |_| Ok(())).await.is_err_and(failed));
        assert!(marathon.events(&[], 0).await.is_err_and(failed));
        assert_eq!(
            *requests.lock().unwrap(),
            [""; 0],
            "the other server got a request"
        );
    }

    #[tokio::test]
    async fn only_a_complete_list_of_apps_is_accepted() {
        for (apps, expected) in [(json!([]), Some(0)), (json!(null), None), (json!([{}, {}]), None)] {
            let (marathon, _) = serve(Json(json!({"apps": apps}))).await;
            let read = marathon.apps("", 1, |_| Ok(())).await;
            assert_eq!(read.ok().map(|apps| apps.len()), expected, "{apps}");
        }
    }
}
