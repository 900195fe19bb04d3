//! Reads the original's API and asks the master, while the original serves.

use std::time::Duration;

use axum::body::{Body, Bytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use http_body_util::{BodyExt as _, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Method, Request, StatusCode};
use mesoscloud_marathon_api::stored::original::Layout;
use mesoscloud_marathon_api::takeover::{Obstacle, Original, Report, Responses, read_definition};
use mesoscloud_marathon_api::time::Timestamp;
use serde::Deserialize as _;
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::timeout;

use super::import::Import;
use super::layout::Stamp;
use super::nodes::Nodes;
use super::plan::{self, Stop};
use super::settings::setting_obstacles;
use crate::leader::http::{HttpClient, http_client};
use crate::leader::masters::Masters;
use crate::mesos::Frameworks;
use crate::settings::Settings;

/// How long it may take to connect, or to find the leading master.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The original takes long to show thousands of apps.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_RESPONSE_BYTES: usize = 128 << 20;
/// How many earlier versions of apps are asked for at a time.
const MAX_PENDING_REQUESTS: usize = 4;

pub struct Survey<'a> {
    settings: &'a Settings,
    masters: &'a Masters,
    http: HttpClient,
}

impl<'a> Survey<'a> {
    pub fn new(settings: &'a Settings, masters: &'a Masters) -> Self {
        Self {
            settings,
            masters,
            // The original closes idle connections, which would fail the request that has just chosen one.
            http: http_client(CONNECT_TIMEOUT, 0),
        }
    }

    /// Reads the original that leads in these nodes, or names all that stands in the way.
    pub async fn read(&self, nodes: &Nodes) -> Result<Import, Stop> {
        let leader = &plan::leader(nodes)?;
        let get = async |path| Ok::<_, Obstacle>(self.get(leader, path).await?.unwrap_or_default());
        let responses = Responses {
            info: get(Responses::INFO).await?,
            groups: get(Responses::GROUPS).await?,
            pods: self.get(leader, Responses::PODS).await?,
            deployments: get(Responses::DEPLOYMENTS).await?,
        };
        let at_master = match responses.info["frameworkId"].as_str() {
            Some(framework) => self.check_principal(framework).await.err(),
            None => None,
        };
        let read = Original::read_with(&responses, |original| setting_obstacles(self.settings, original));
        let original = match (read, at_master) {
            (Ok(original), None) => original,
            (read, at_master) => {
                let obstacles = at_master.into_iter().chain(read.err().into_iter().flatten());
                return Err(Report::blocked(obstacles.collect()).into());
            }
        };
        drop(responses);
        let (role, stamp) = (
            original.info.role.clone(),
            Stamp::of(Layout::of(original.info.version), nodes),
        );
        let mut import = Import::new(original, stamp);
        let apps = import.deployed_apps();
        let lists =
            stream::iter(&apps).map(async |app| self.get(leader, &format!("/v2/apps{app}/versions")).await);
        let lists: Vec<Option<Value>> = lists.buffered(MAX_PENDING_REQUESTS).try_collect().await?;
        for (app, list) in apps.iter().zip(lists) {
            let versions = list.and_then(|list| Vec::<Timestamp>::deserialize(&list["versions"]).ok());
            import.add_versions(app, &versions.unwrap_or_default());
        }
        let paths = import.missing_versions().into_iter();
        let paths: Vec<String> = paths
            .map(|(app, version)| format!("/v2/apps{app}/versions/{version}"))
            .collect();
        let earlier = stream::iter(&paths).map(|path| self.get(leader, path));
        let earlier: Vec<Option<Value>> = earlier.buffered(MAX_PENDING_REQUESTS).try_collect().await?;
        for shown in earlier.iter().flatten() {
            // No task is launched with it any more, so one that this Marathon could not run is no obstacle.
            if let Ok(app) = read_definition(shown, role.as_deref()) {
                import.add_earlier(app);
            }
        }
        Ok(import)
    }

    /// `None` is a 404.
    async fn get(&self, leader: &str, path: &str) -> Result<Option<Value>, Obstacle> {
        let failed = |error: String| {
            Obstacle::transient(format!(
                "cannot GET {path} from the original at {leader}: {error}; try again"
            ))
        };
        let login = self.settings.http_credentials.clone();
        let sent = self
            .send(Method::GET, format!("http://{leader}{path}"), login, "")
            .await;
        match sent.map_err(failed)? {
            (StatusCode::OK, body) => Ok(Some(serde_json::from_slice(&body).unwrap_or_default())),
            (StatusCode::NOT_FOUND, _) => Ok(None),
            (status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN), _) => {
                Err(Obstacle::lasting(format!(
                    "the original at {leader} responds with {status}; pass its user name and password with --http_credentials"
                )))
            }
            (status, _) => Err(failed(format!("it responds with {status}"))),
        }
    }

    /// The master would reject MesosCloud's Marathon if it had another principal than the framework.
    async fn check_principal(&self, framework: &str) -> Result<(), Obstacle> {
        let failed =
            |error: String| Obstacle::transient(format!("cannot query the Mesos master: {error}; try again"));
        let master = leading_master(self.settings, self.masters)
            .await
            .ok_or_else(|| failed("there is no leader".to_owned()))?;
        let own = self.settings.mesos_principal.as_deref();
        let secret = self.settings.mesos_secret().map_err(Obstacle::lasting)?;
        let login = own
            .zip(secret)
            .map(|(principal, secret)| format!("{principal}:{secret}"));
        let sent = self
            .send(
                Method::POST,
                format!("http://{master}/api/v1"),
                login,
                Frameworks::REQUEST,
            )
            .await;
        let (status, body) = sent.map_err(failed)?;
        if status.is_server_error() {
            return Err(failed(format!("it responds with {status}")));
        }
        let frameworks = serde_json::from_str::<Frameworks>(&String::from_utf8_lossy(&body)).ok();
        let named = |principal: Option<&str>| {
            principal.map_or("no principal".to_owned(), |name| {
                format!("the principal {name:?}")
            })
        };
        match frameworks.as_ref().map(|all| all.info(framework)) {
            Some(Some(info)) if info.principal.as_deref() == own => Ok(()),
            Some(Some(info)) => Err(Obstacle::lasting(format!(
                "the original has registered with {}, but this Marathon has {}, and Mesos does not allow changing it; use the original's \
                 --mesos_authentication_principal",
                named(info.principal.as_deref()),
                named(own)
            ))),
            Some(None) => Err(Obstacle::transient(format!(
                "the Mesos master {master} does not list the framework {framework}; wait until the original has registered there, \
                 and check that the master's ACLs let {} view it",
                named(own)
            ))),
            None => Err(Obstacle::lasting(format!(
                "the Mesos master {master} responds to GET_FRAMEWORKS with {status}; check that --master names the leading master, and \
                 that it accepts --mesos_authentication_principal and its secret over HTTP"
            ))),
        }
    }

    async fn send(
        &self,
        method: Method,
        url: String,
        login: Option<String>,
        body: &'static str,
    ) -> Result<(StatusCode, Bytes), String> {
        let mut request = Request::builder().method(method).uri(url);
        for name in [ACCEPT, CONTENT_TYPE] {
            request = request.header(name, "application/json");
        }
        if let Some(login) = login {
            request = request.header(AUTHORIZATION, format!("Basic {}", STANDARD.encode(login)));
        }
        let exchange = async {
            let response = self.http.request(request.body(Body::from(body))?).await?;
            let status = response.status();
            let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES)
                .collect()
                .await;
            let body = body.map_err(|error| {
                format!("{error} (a response can have at most {MAX_RESPONSE_BYTES} bytes)")
            })?;
            Ok::<_, Box<dyn std::error::Error>>((status, body.to_bytes()))
        };
        let result = timeout(RESPONSE_TIMEOUT, exchange).await;
        let result = result.map_err(|_| format!("no response within {RESPONSE_TIMEOUT:?}"))?;
        result.map_err(|error| error.to_string())
    }
}

/// The address of the leading master.
pub async fn leading_master(settings: &Settings, masters: &Masters) -> Option<String> {
    let (sender, mut detected) = watch::channel(None);
    tokio::select! {
        () = masters.clone().watch(settings.zk_session_timeout, sender) => None,
        found = timeout(CONNECT_TIMEOUT, detected.wait_for(Option::is_some)) => {
            found.ok()?.ok()?.clone().map(|(_, address)| address)
        }
    }
}
