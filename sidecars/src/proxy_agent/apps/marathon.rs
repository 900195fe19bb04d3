//! A client for the part of Marathon's API that the proxy reads.

use std::time::Duration;

use mesoscloud_common::app::ports::PortFields;
use mesoscloud_common::http::Error;
use mesoscloud_common::login::Access;
use reqwest::header::ACCEPT;
use reqwest::{Response, StatusCode};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::events::TYPES;
use super::shown::ShownApp;

/// Time limit of a request. A new leader first reads all apps from ZooKeeper.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Longest response in bytes, as for the operator.
const LONGEST_RESPONSE_BYTES: usize = 32 << 20;

/// The leading Marathon.
pub struct Marathon(pub Access);

impl Marathon {
    /// Its event stream.
    pub async fn events(&self) -> Result<Response, Error> {
        let types = TYPES.map(|name| ("event_type", name));
        let request = self
            .0
            .client
            .get(format!("{}/v2/events", self.0.url))
            .query(&types);
        Ok(request
            .header(ACCEPT, "text/event-stream")
            .send()
            .await?
            .error_for_status()?)
    }

    /// All apps with their tasks. Of one that cannot be read, only the id is returned, as the error.
    pub async fn apps(&self) -> Result<Vec<Result<ShownApp, String>>, Error> {
        #[derive(Deserialize)]
        struct Apps<'a> {
            #[serde(borrow)]
            apps: Vec<&'a RawValue>,
        }
        #[derive(Deserialize)]
        struct Identified {
            id: String,
        }
        let text = self
            .get("/v2/apps?embed=apps.tasks&embed=apps.deployments&embed=apps.readiness")
            .await?;
        let text = text.ok_or("/v2/apps is not found")?;
        let read = |app: &RawValue| match ShownApp::parse(app) {
            Ok(app) => Some(Ok(app)),
            Err(error) => {
                let Identified { id } = Identified::deserialize(app).ok()?;
                tracing::warn!(app = id, %error, "failed to read an app, so it keeps its servers");
                Some(Err(id))
            }
        };
        let Apps { apps } = serde_json::from_slice(&text)?;
        Ok(apps.into_iter().filter_map(read).collect())
    }

    /// One app with its tasks. `None` if the response is not that app: it was deleted, or its id ends like another route of the API.
    pub async fn app(&self, id: &str) -> Result<Option<ShownApp>, Error> {
        #[derive(Deserialize)]
        struct One<'a> {
            #[serde(borrow)]
            app: &'a RawValue,
        }
        let path = format!("/v2/apps{id}?embed=app.tasks&embed=app.deployments&embed=app.readiness");
        let text = self.get(&path).await?.unwrap_or_default();
        let app = serde_json::from_slice(&text).and_then(|One { app }| ShownApp::parse(app));
        Ok(app.ok().filter(|app| app.id == id))
    }

    /// The oldest version of an app that Marathon has kept.
    pub async fn first_version(&self, id: &str) -> Result<Option<String>, Error> {
        #[derive(Default, Deserialize)]
        struct Versions {
            versions: Vec<String>,
        }
        let text = self
            .get(&format!("/v2/apps{id}/versions"))
            .await?
            .unwrap_or_default();
        let Versions { versions } = serde_json::from_slice(&text).unwrap_or_default();
        Ok(versions.into_iter().min())
    }

    /// The ports of an earlier version of an app, if Marathon has kept it.
    pub async fn ports_of(&self, id: &str, version: &str) -> Result<Option<PortFields>, Error> {
        let is_time = version.len() <= 40 && version.starts_with(|c: char| c.is_ascii_digit());
        if !is_time || !version.chars().all(|c| c.is_ascii_digit() || "-:.TZ".contains(c)) {
            return Ok(None);
        }
        let text = self.get(&format!("/v2/apps{id}/versions/{version}")).await?;
        Ok(text.and_then(|text| serde_json::from_slice(&text).ok()))
    }

    /// The body of a successful response, or `None` for 404.
    async fn get(&self, path: &str) -> Result<Option<Vec<u8>>, Error> {
        let request = self.0.client.get(format!("{}{path}", self.0.url));
        let mut response = request.timeout(TIMEOUT).send().await?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::NOT_FOUND => return Ok(None),
            status => return Err(format!("{path} returns {status}").into()),
        }
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            if body.len() + chunk.len() > LONGEST_RESPONSE_BYTES {
                return Err(format!("{path} returns more than {} MiB", LONGEST_RESPONSE_BYTES >> 20).into());
            }
            body.extend_from_slice(&chunk);
        }
        Ok(Some(body))
    }
}
