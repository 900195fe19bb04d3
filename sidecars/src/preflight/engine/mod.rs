//! A client for the part of Docker's API that preflight and the guards need.

mod files;
pub mod objects;

use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use futures::future::try_join_all;
use mesoscloud_common::cloud::names::POD_ENGINE_DIR;
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use mesoscloud_common::cloud::version::Version;
use mesoscloud_common::http;
use reqwest::{Client, Method, RequestBuilder, Response, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::objects::{Container, Image, ListedContainer};
use super::container_ids::ContainerIds;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// Time for a lost task to end before it is killed, in seconds. This is the default of `docker stop`.
pub const GRACE: u64 = 10;

/// A connection to a Docker engine, with the oldest and newest API that it supports.
pub struct Engine {
    http: Client,
    pub oldest: Version,
    pub newest: Version,
}

impl Engine {
    pub async fn connect(socket: &Path) -> Result<Self, PreflightFailure> {
        let failure = |why: String| {
            if socket.starts_with(POD_ENGINE_DIR) {
                return PreflightFailure::new(
                    "PreflightFailed",
                    format!("the Docker engine in the slave's pod does not respond: {why}"),
                    "see the log of the container docker",
                );
            }
            PreflightFailure::new(
                "NoDockerSocket",
                format!("Docker does not respond at the node's /var/run/docker.sock: {why}"),
                "set spec.slaves.engine to Pod, run Docker on the node, or set spec.slaves.containerizers to [mesos]",
            )
        };
        let connected = async {
            let http = client(socket)?;
            let version: Value = fetch(http.get("http://docker/version")).await?;
            let api = |key: &str| version[key].as_str().and_then(Version::parse);
            let newest = api("ApiVersion").ok_or("it does not report its API version")?;
            Ok(Self {
                http,
                newest,
                // Engines before API 1.25 do not report it.
                oldest: api("MinAPIVersion").unwrap_or(newest),
            })
        };
        connected.await.map_err(failure)
    }

    /// The engine at this socket, which is known to support this version of the API.
    pub fn with_api(socket: &Path, api: Version) -> Result<Self, String> {
        Ok(Self {
            http: client(socket)?,
            oldest: api,
            newest: api,
        })
    }

    pub async fn container(&self, name: &str) -> Result<Container, String> {
        fetch(self.request(Method::GET, &format!("containers/{name}/json"))).await
    }

    /// Whether a container exists and runs.
    pub async fn is_running(&self, name: &str) -> Result<bool, String> {
        let response = send(self.request(Method::GET, &format!("containers/{name}/json"))).await?;
        Ok(response.status() != StatusCode::NOT_FOUND && parse::<Container>(response).await?.state.running)
    }

    /// Sends a signal to a container, unless it has exited.
    pub async fn signal(&self, name: &str, signal: &str) -> Result<(), String> {
        let kill = self.request(Method::POST, &format!("containers/{name}/kill"));
        unless_gone(kill.query(&[("signal", signal)])).await
    }

    pub async fn image(&self, name: &str) -> Result<Image, String> {
        fetch(self.request(Method::GET, &format!("images/{name}/json"))).await
    }

    /// The ids of the images that no container has, not even a stopped one.
    pub async fn unused_images(&self) -> Result<Vec<String>, String> {
        let images: Vec<Image> = fetch(self.request(Method::GET, "images/json")).await?;
        let containers: Vec<ListedContainer> =
            fetch(self.request(Method::GET, "containers/json?all=true")).await?;
        let ids = images.into_iter().map(|image| image.id);
        Ok(ids
            .filter(|id| containers.iter().all(|it| it.image_id != *id))
            .collect())
    }

    /// Removes an image with all its tags, unless a container has started with it.
    pub async fn remove_image(&self, id: &str) -> Result<(), String> {
        unless_gone(self.request(Method::DELETE, &format!("images/{id}?force=true"))).await
    }

    /// The gateway of Docker's own network, which is an address of its host; `None` if that network is disabled.
    pub async fn gateway(&self) -> Option<Ipv4Addr> {
        let network: Value = fetch(self.request(Method::GET, "networks/bridge")).await.ok()?;
        let mut subnets = network["IPAM"]["Config"].as_array()?.iter();
        subnets.find_map(|subnet| subnet["Gateway"].as_str()?.parse().ok())
    }

    /// Stops and removes all containers of the tasks with these ids, in parallel. Returns their names.
    pub async fn remove_tasks(&self, ids: &ContainerIds) -> Result<Vec<String>, String> {
        let filters = json!({"name": ["mesos-"]}).to_string();
        let list = self.request(Method::GET, "containers/json");
        let containers: Vec<ListedContainer> =
            fetch(list.query(&[("all", "true"), ("filters", &filters)])).await?;
        let tasks = containers.iter().filter_map(|container| {
            let mut names = container.names.iter().filter_map(|name| name.strip_prefix('/'));
            names.find(|name| ids.include(name)).map(str::to_owned)
        });
        try_join_all(tasks.map(|name| self.remove(name))).await
    }

    async fn remove(&self, name: String) -> Result<String, String> {
        let container = format!("containers/{name}");
        let stop = self.request(Method::POST, &format!("{container}/stop"));
        unless_gone(stop.query(&[("t", GRACE)])).await?;
        let remove = self.request(Method::DELETE, &container);
        // With its anonymous volumes, as Mesos removes a container.
        unless_gone(remove.query(&[("force", true), ("v", true)])).await?;
        Ok(name)
    }

    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        self.http
            .request(method, format!("http://docker/v{}/{path}", self.newest))
    }
}

fn client(socket: &Path) -> Result<Client, String> {
    let builder = http::client_builder()
        .unix_socket(socket)
        .timeout(REQUEST_TIMEOUT)
        .read_timeout(REQUEST_TIMEOUT);
    builder.build().map_err(|error| http::cause(&error))
}

async fn send(request: RequestBuilder) -> Result<Response, String> {
    request.send().await.map_err(|error| http::cause(&error))
}

async fn successful(response: Response) -> Result<Response, String> {
    if response.status().is_success() {
        return Ok(response);
    }
    Err(refusal(response).await)
}

async fn parse<T: DeserializeOwned>(response: Response) -> Result<T, String> {
    successful(response)
        .await?
        .json()
        .await
        .map_err(|error| http::cause(&error))
}

async fn fetch<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, String> {
    parse(send(request).await?).await
}

/// Changes a container, unless it is already stopped, already gone, or being removed.
async fn unless_gone(request: RequestBuilder) -> Result<(), String> {
    let answer = send(request).await?;
    match answer.status() {
        StatusCode::NOT_MODIFIED | StatusCode::NOT_FOUND | StatusCode::CONFLICT => Ok(()),
        _ => successful(answer).await.map(drop),
    }
}

async fn refusal(answer: Response) -> String {
    let status = answer.status();
    let answer: Value = answer.json().await.unwrap_or_default();
    answer["message"]
        .as_str()
        .map_or_else(|| format!("it responds with {status}"), str::to_owned)
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::http::Uri;
    use axum::response::IntoResponse as _;
    use tempfile::TempDir;
    use tokio::net::UnixListener;

    use super::*;

    /// An engine of 2016 with the container `mesos-a`. It gives this answer to requests to stop or remove one,
    /// as long as the folder with its socket exists.
    async fn engine(status: StatusCode, body: &'static str) -> (Engine, TempDir) {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("docker.sock");
        let listener = UnixListener::bind(&socket).unwrap();
        let router = Router::new().fallback(async move |uri: Uri| match uri.path() {
            "/version" => r#"{"ApiVersion": "1.24"}"#.into_response(),
            "/v1.24/networks/bridge" => {
                r#"{"IPAM": {"Config": [{"Subnet": "fd00::/64"}, {"Gateway": "172.17.0.1"}]}}"#
                    .into_response()
            }
            "/v1.24/containers/json" => r#"[{"Names": null}, {"Names": ["/mesos-a"]}]"#.into_response(),
            _ => (status, body).into_response(),
        });
        tokio::spawn(async { axum::serve(listener, router).await });
        (Engine::connect(&socket).await.unwrap(), folder)
    }

    #[tokio::test]
    async fn an_engine_of_2016_reports_its_gateway() {
        let (engine, _folder) = engine(StatusCode::OK, "").await;
        assert_eq!((engine.oldest, engine.newest), (Version(1, 24), Version(1, 24)));
        assert_eq!(engine.gateway().await, Some(Ipv4Addr::new(172, 17, 0, 1)));
    }

    #[tokio::test]
    async fn a_container_that_is_gone_counts_as_removed() {
        let removed = || Ok(vec!["mesos-a".to_owned()]);
        let work = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(work.path().join("slaves/S/frameworks/F/executors/E/runs/a")).unwrap();
        let ids = ContainerIds::read(work.path()).unwrap();
        let problem = r#"{"message": "device or resource busy"}"#;
        for (status, body, expected) in [
            (StatusCode::NO_CONTENT, "", removed()),
            (StatusCode::NOT_MODIFIED, "", removed()),
            (StatusCode::NOT_FOUND, problem, removed()),
            (StatusCode::CONFLICT, problem, removed()),
            (
                StatusCode::INTERNAL_SERVER_ERROR,
                problem,
                Err("device or resource busy"),
            ),
            (
                StatusCode::BAD_GATEWAY,
                "<html>",
                Err("it responds with 502 Bad Gateway"),
            ),
        ] {
            let (engine, _folder) = engine(status, body).await;
            let answer = engine.remove_tasks(&ids).await;
            assert_eq!(answer, expected.map_err(str::to_owned), "{status}");
        }
    }
}
