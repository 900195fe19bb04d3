//! Port forwarding to pods, as in `kubectl port-forward`: it needs no password of a proxy, and NetworkPolicies do not apply. All users of a
//! machine can connect to its TCP ports, so this uses Unix sockets that only their owner can open.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use anyhow::{Context as _, Result};
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use reqwest::{Client, ClientBuilder};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{UnixListener, UnixStream};
use tokio::task::JoinSet;

use crate::output::text::{described, escaped};

/// Where connections are forwarded to.
#[derive(Clone, Debug)]
pub enum Destination {
    /// The pod of this name.
    Pod(String),
    /// A pod with these labels, chosen for each connection.
    Selected(String),
}

/// A socket that is forwarded to a pod until this is dropped.
pub struct Forward {
    folder: TempDir,
    _connections: JoinSet<()>,
}

impl Forward {
    /// Opens a socket that is forwarded to a port of a pod.
    pub fn open(pods: Api<Pod>, destination: Destination, port: i32) -> Result<Self> {
        let port = u16::try_from(port)?;
        let mut folder = tempfile::Builder::new();
        let folder = folder.permissions(Permissions::from_mode(0o700)).tempdir()?;
        let listener = UnixListener::bind(socket(&folder))?;
        let mut connections = JoinSet::new();
        connections.spawn(async move {
            let mut open = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                let (pods, destination) = (pods.clone(), destination.clone());
                open.spawn(async move {
                    if let Err(error) = forward(&pods, destination, port, client).await {
                        eprintln!("a forwarded connection failed: {}", escaped(&described(&error)));
                    }
                });
            }
        });
        Ok(Self {
            folder,
            _connections: connections,
        })
    }

    /// Connects to the port.
    pub async fn connect(&self) -> Result<UnixStream> {
        Ok(UnixStream::connect(socket(&self.folder)).await?)
    }

    /// The answer to one of the four-letter words of ZooKeeper.
    pub async fn ask_zookeeper(&self, word: &str) -> Result<String> {
        let mut connection = self.connect().await?;
        connection.write_all(word.as_bytes()).await?;
        let mut answer = String::new();
        connection.read_to_string(&mut answer).await?;
        Ok(answer)
    }

    /// An HTTP client that sends every request to this port, whatever host the URL names.
    pub fn client(&self) -> ClientBuilder {
        // Neither this machine's HTTP proxy nor its password must be used.
        Client::builder().no_proxy().unix_socket(socket(&self.folder))
    }
}

fn socket(folder: &TempDir) -> PathBuf {
    folder.path().join("socket")
}

async fn forward(pods: &Api<Pod>, destination: Destination, port: u16, mut client: UnixStream) -> Result<()> {
    let pod = match destination {
        Destination::Pod(name) => name,
        Destination::Selected(labels) => {
            let found = pods.list(&ListParams::default().labels(&labels)).await?;
            let running = found.iter().find(|pod| is_running(pod));
            let running = running.with_context(|| format!("no pod with the labels {labels} is running"))?;
            running.name_any()
        }
    };
    let mut forwarder = pods.portforward(&pod, &[port]).await?;
    let mut stream = forwarder.take_stream(port).context("the port was not opened")?;
    // An error on one side only means that the connection has ended, and so does whatever follows an answer.
    if matches!(copy_bidirectional(&mut client, &mut stream).await, Ok((_, 1..))) {
        return Ok(());
    }
    drop(stream);
    let ended = forwarder.join().await;
    ended.with_context(|| format!("port {port} of {pod}"))
}

fn is_running(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    phase == Some("Running") && pod.metadata.deletion_timestamp.is_none()
}
