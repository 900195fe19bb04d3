//! The settings, and the connections that they name.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use axum::body::Body;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde_json::Value;
use zookeeper_client as zk;

const RECORDED: &str = include_str!("../../../marathon/tests/recorded/takeover-1.11.24.json");
const RECORDED_OLD: &str = include_str!("../../../marathon/tests/recorded/takeover-1.1.1.json");
pub const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The versions that differ in what a takeover meets. Those from 1.4 on have the responses and the nodes of the newest.
const VERSIONS: [&str; 4] = ["1.1.1", "1.4.11", "1.6.549", "1.11.24"];

pub struct Settings {
    /// One of [`VERSIONS`].
    pub version: String,
    /// Whether it is version 1.1.1.
    pub is_old: bool,
    /// Responses of the real one.
    pub recorded: Value,
    pub zk: String,
    pub master: String,
    pub hostname: String,
    pub port: String,
    pub role: String,
    pub framework_name: String,
    pub user: String,
}

/// A setting of the original, such as `HTTP_PORT`.
pub fn variable(name: &str) -> Option<String> {
    std::env::var(format!("MARATHON_{name}")).ok()
}

fn own_user() -> Option<String> {
    let output = std::process::Command::new("id").arg("-un").output().ok()?;
    let name = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    output.status.success().then_some(name)
}

impl Settings {
    pub fn read() -> Result<Self> {
        let version = std::env::var("ORIGINAL_VERSION").unwrap_or_else(|_| "1.11.24".to_owned());
        let is_old = version == "1.1.1";
        ensure!(
            VERSIONS.contains(&version.as_str()),
            "ORIGINAL_VERSION must be one of {VERSIONS:?}"
        );
        let required = |name| variable(name).with_context(|| format!("MARATHON_{name} is not set"));
        Ok(Self {
            version,
            is_old,
            recorded: serde_json::from_str(if is_old { RECORDED_OLD } else { RECORDED })?,
            zk: required("ZK")?,
            master: required("MASTER")?,
            hostname: required("HOSTNAME")?,
            // Kubernetes sets it to an address if there is a Service named `marathon-http`.
            port: variable("HTTP_PORT")
                .filter(|port| !port.contains(':'))
                .unwrap_or_else(|| "8080".to_owned()),
            role: variable("MESOS_ROLE").unwrap_or_else(|| "*".to_owned()),
            framework_name: variable("FRAMEWORK_NAME").unwrap_or_else(|| "marathon".to_owned()),
            user: variable("MESOS_USER")
                .or_else(own_user)
                .unwrap_or_else(|| "root".to_owned()),
        })
    }

    /// Whether instances outlast their tasks, and are stored while they wait for one. That is so from 1.8 on.
    pub fn reuses_instances(&self) -> bool {
        self.version == "1.11.24"
    }

    pub fn address(&self) -> String {
        format!("{}:{}", self.hostname, self.port)
    }
}

/// A session with the servers of `zk://user:password@host:port,…/path`, and the path.
pub async fn connect(url: &str) -> Result<(zk::Client, String)> {
    let rest = url.trim_start_matches("zk://");
    let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    let (hosts, path) = rest
        .split_once('/')
        .context("the address of ZooKeeper has no path")?;
    let timeout = variable("ZK_SESSION_TIMEOUT").map_or(Ok(10_000), |millis| millis.parse())?;
    loop {
        let mut connector = zk::Client::connector()
            .with_session_timeout(Duration::from_millis(timeout))
            .with_server_version(3, 4, 8);
        if !login.is_empty() {
            connector = connector.with_auth("digest", login.as_bytes());
        }
        match connector.connect(hosts).await {
            Ok(client) => return Ok((client, format!("/{path}"))),
            Err(error) => eprintln!("cannot connect to ZooKeeper: {error}"),
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

pub fn http() -> Client<HttpConnector, Body> {
    Client::builder(TokioExecutor::new()).build_http()
}
