//! A session with a cloud's ZooKeeper.

use std::env;
use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context as _, Result};
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::backup::LOGIN_VARIABLE;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::ZOOKEEPER_PORT;
use mesoscloud_common::cloud::names::workload;
use tokio::io::copy_bidirectional;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use zookeeper_client::Client;

use crate::cluster::cloud::Cloud;
use crate::cluster::forward::{Destination, Forward};

/// Longest wait for a session.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The way to a cloud's proxy, which leads to a member of the quorum, also in an external cluster.
#[derive(Clone, Copy)]
pub enum Route<'a> {
    /// Through the API server.
    Forwarded(&'a Cloud),
    /// Through the API server, without the credentials of an external cluster.
    Anonymous(&'a Cloud),
    /// To its Service, from a pod in the same namespace.
    Direct(&'a Cloud),
}

/// The session, and the connection that it needs.
pub struct Session {
    /// The client.
    pub client: Client,
    _connection: JoinSet<Result<()>>,
}

impl Session {
    /// Opens a session.
    pub async fn open(route: Route<'_>) -> Result<Self> {
        let mut connection = JoinSet::new();
        let (login, address) = match route {
            Route::Forwarded(cloud) => (login(cloud).await?, forward(cloud, &mut connection).await?),
            Route::Anonymous(cloud) => (None, forward(cloud, &mut connection).await?),
            Route::Direct(cloud) => {
                let service = workload(&cloud.object.name_any(), Component::ZkProxy);
                let port = cloud.object.spec.proxies.service.ports.zookeeper;
                (env::var(LOGIN_VARIABLE).ok(), format!("{service}:{port}"))
            }
        };
        // A server of version 3.4 drops the connection of a client that uses a newer protocol.
        let mut connector = Client::connector().with_server_version(3, 4, 8);
        if let Some(login) = login {
            connector = connector.with_auth("digest", login.trim_end_matches(['\r', '\n']).as_bytes());
        }
        let opened = async {
            let client = connector.connect(&address).await?;
            // A member may be behind the others.
            client.sync("/").await?;
            anyhow::Ok(client)
        };
        let client = timeout(TIMEOUT, opened).await.map_err(Into::into).flatten();
        let client = client.context("ZooKeeper does not respond: `kubectl mesos status` shows why")?;
        Ok(Self {
            client,
            _connection: connection,
        })
    }
}

/// Whether another session may succeed where this error has ended one.
pub fn is_transient(error: &anyhow::Error) -> bool {
    error.is::<zookeeper_client::Error>() || error.is::<Elapsed>()
}

/// Forwards a local port to the proxy, and returns its address.
async fn forward(cloud: &Cloud, connection: &mut JoinSet<Result<()>>) -> Result<String> {
    let proxy = Destination::Selected(cloud.selector(Component::ZkProxy));
    let forward = Forward::open(cloud.api(), proxy, ZOOKEEPER_PORT)?;
    // This client only supports TCP. All users of the machine can connect to the port, so it accepts a single connection.
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?.to_string();
    connection.spawn(async move {
        let (mut client, _) = listener.accept().await?;
        drop(listener);
        client.set_nodelay(true)?;
        copy_bidirectional(&mut client, &mut forward.connect().await?).await?;
        Ok(())
    });
    Ok(address)
}

/// The login that an estate's ZooKeeper asks for, if there is one.
async fn login(cloud: &Cloud) -> Result<Option<String>> {
    let estate = cloud.object.spec.external.as_ref();
    let Some(name) = estate.and_then(|estate| estate.credentials_secret.as_ref()) else {
        return Ok(None);
    };
    let secret = cloud.api::<Secret>().get(name).await;
    let secret = secret
        .with_context(|| format!("cannot read the credentials for ZooKeeper from the Secret {name}"))?;
    let login = secret.data.unwrap_or_default().remove("zookeeper");
    Ok(login.map(|login| String::from_utf8(login.0)).transpose()?)
}
