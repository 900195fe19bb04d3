//! A cluster as `kubectl mesos` sees it: an API server with one cloud, whose pods all lead to one Marathon.

use std::net::{Ipv4Addr, SocketAddr};
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse as _, Json, Response};
use axum::serve::Listener;
use futures::{SinkExt as _, StreamExt as _, stream};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::{Child, ChildStdout, Command};
use tokio_tungstenite::accept_hdr_async;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::handshake::server;

/// Protocol of a forwarded port: the first byte of a message is its channel.
const PROTOCOL: HeaderValue = HeaderValue::from_static("v4.channel.k8s.io");

/// What every container has written.
const LOG: &str =
    "starting App(/web, env=Map(PHRASE -> open sesame)) from http://ann:sesame@registry.example/web\n";

/// A Marathon that answers everything but a request for its pods with its apps, and remembers what it was asked.
#[derive(Clone)]
pub struct Marathon {
    pub address: SocketAddr,
    apps: Value,
    pods: Value,
    /// Method, path, header `Authorization`, header `Cookie` and body of each request.
    asked: Arc<Mutex<Vec<[String; 5]>>>,
}

impl Marathon {
    /// Starts one with these apps.
    pub async fn start(apps: Value) -> Self {
        Self::start_with_pods(apps, json!([])).await
    }

    /// The same, with pods as Marathon shows their status.
    pub async fn start_with_pods(apps: Value, pods: Value) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let marathon = Self {
            address: listener.local_addr().unwrap(),
            apps,
            pods,
            asked: Arc::default(),
        };
        let router = Router::new().fallback(Self::answer).with_state(marathon.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        marathon
    }

    /// What it was asked since the last call.
    pub fn asked(&self) -> Vec<[String; 5]> {
        self.asked.lock().unwrap().drain(..).collect()
    }

    async fn answer(State(marathon): State<Self>, request: Request) -> Json<Value> {
        let (head, body) = request.into_parts();
        let header = |name| {
            let value = head.headers.get(name).map(|value| value.to_str().unwrap());
            value.unwrap_or_default().to_owned()
        };
        let body = to_bytes(body, usize::MAX).await.unwrap();
        let asked = [
            head.method.to_string(),
            head.uri.to_string(),
            header(header::AUTHORIZATION),
            header(header::COOKIE),
            String::from_utf8(body.to_vec()).unwrap(),
        ];
        marathon.asked.lock().unwrap().push(asked);
        Json(match head.uri.path() {
            "/origin" => json!([header(header::HOST), header(header::ORIGIN)]),
            "/v2/pods/::status" => marathon.pods,
            path if path.starts_with("/v2/apps/") => json!({"app": marathon.apps[0]}),
            _ => json!({"apps": marathon.apps}),
        })
    }
}

/// The cluster.
pub struct Cluster {
    folder: TempDir,
    objects: Arc<Objects>,
}

/// What the API server answers from.
struct Objects {
    apps: Value,
    /// Method and path of every request that was no GET.
    changes: Mutex<Vec<String>>,
}

/// A folder with a file `config` that leads kubectl to this API server.
pub fn kubeconfig(server: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let kubeconfig = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": server}}],
        "users": [{"name": "test", "user": {}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "estate"}}],
    });
    std::fs::write(folder.path().join("config"), kubeconfig.to_string()).unwrap();
    folder
}

impl Cluster {
    /// Starts one whose pods lead to this Marathon, and which has these MarathonApps.
    pub async fn start(marathon: &Marathon, apps: Value) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        let listener = ApiServer {
            listener,
            marathon: marathon.address,
        };
        let known = Arc::new(Objects {
            apps,
            changes: Mutex::default(),
        });
        let router = Router::new().fallback(objects).with_state(known.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });

        let folder = kubeconfig(&server);
        let objects = known;
        Self { folder, objects }
    }

    /// Every change that was made, such as `DELETE /api/v1/namespaces/estate/pods/a`.
    pub fn changes(&self) -> Vec<String> {
        self.objects.changes.lock().unwrap().clone()
    }

    /// `kubectl mesos` for this cluster.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = command(arguments);
        command.env("KUBECONFIG", self.folder.path().join("config"));
        command
    }

    /// Starts a command that goes on. Returns what it prints, too.
    pub fn spawn(&self, arguments: &[&str]) -> (Child, Lines<BufReader<ChildStdout>>) {
        use tokio::io::AsyncBufReadExt as _;
        let mut program = self.command(arguments).stdout(Stdio::piped()).spawn().unwrap();
        let printed = program.stdout.take().unwrap();
        (program, BufReader::new(printed).lines())
    }
}

/// `kubectl mesos` without a cluster: tests leave alone the one that a user's kubeconfig names.
pub fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
    command.args(arguments).kill_on_drop(true);
    command.env_clear().env("KUBECONFIG", "/dev/null");
    command
}

/// Two slaves on the node `old`, and one on `new`, without those that were deleted.
fn slaves(changes: &[String]) -> Value {
    let slaves = [("a", "old"), ("b", "old"), ("c", "new")];
    let is_there = |(name, _): &(&str, &str)| {
        let deleted = format!("DELETE /api/v1/namespaces/estate/pods/{name}");
        !changes.contains(&deleted)
    };
    let slave = |(name, node)| {
        json!({
            "metadata": {"name": name, "uid": name, "namespace": "estate", "labels": {"app.kubernetes.io/instance": "cloud"}},
            "spec": {"nodeName": node, "containers": []},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]},
        })
    };
    slaves.into_iter().filter(is_there).map(slave).collect()
}

/// Objects, and lists of them. A watch is silent.
async fn objects(State(known): State<Arc<Objects>>, request: Request) -> Response {
    let uri = request.uri();
    let mut changes = known.changes.lock().unwrap();
    if request.method() != Method::GET {
        changes.push(format!("{} {}", request.method(), uri.path()));
    }
    if uri.path().contains("/namespaces/forbidden/") {
        let refusal = json!({"kind": "Status", "status": "Failure", "message": "Unauthorized", "reason": "Unauthorized", "code": 401});
        return (StatusCode::UNAUTHORIZED, Json(refusal)).into_response();
    }
    let kind = uri.path().rsplit('/').next().unwrap_or_default();
    let cloud = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud",
        "metadata": {"name": "cloud", "namespace": "estate", "uid": "1"}, "spec": {},
        "status": {"leaders": {"marathon": {"name": "cloud-marathon-0", "address": "10.0.0.1:8080"}}},
    });
    let items = match kind {
        "version" => return close(json!({"major": "1", "minor": "35"})),
        "kubernetes" => return close(json!({"metadata": {}, "spec": {"clusterIP": "10.96.0.1"}})),
        "storageclasses" => {
            json!([{"metadata": {"name": "fast"}, "provisioner": "disks", "allowVolumeExpansion": true}])
        }
        "nodes" => {
            return refuse(
                StatusCode::FORBIDDEN,
                "nodes is forbidden: User \"ann\" cannot list resource \"nodes\"",
            );
        }
        "blue" => return refuse(StatusCode::NOT_FOUND, "there is no cloud blue"),
        definition if definition.ends_with(".mesoscloud.io") => {
            return refuse(StatusCode::NOT_FOUND, "no definition");
        }
        // A pod that is only tried.
        "pods" if uri.query().is_some_and(|query| query.contains("dryRun=All")) => {
            return close(json!({"metadata": {}}));
        }
        "own" => {
            let (mut own, marathon) = (cloud, json!({"implementation": "MesosCloud"}));
            (own["metadata"]["name"], own["spec"]["marathon"]) = (json!("own"), marathon);
            return close(own);
        }
        "cloud" => return ([(header::CONNECTION, "close")], Json(cloud)).into_response(),
        "old" | "a" | "b" => return Json(json!({"metadata": {"name": kind}})).into_response(),
        "mesosclouds" => json!([cloud]),
        "marathonapps" => known.apps.clone(),
        "pods" if uri.query().is_some_and(|query| query.contains("slave")) => slaves(&changes),
        // Only a command that waits for the end of a pod asks for it by its name.
        "pods" if uri.query().is_some_and(|query| query.contains("metadata.name")) => json!([]),
        "pods" => {
            let pod = |name: &str, component: &str, state: Value| {
                let container = json!({
                    "name": component, "image": "", "imageID": "", "ready": true, "restartCount": 0, "state": state,
                });
                let labels = json!({"app.kubernetes.io/component": component});
                json!({
                    "metadata": {"name": name, "namespace": "estate", "labels": labels},
                    "spec": {"nodeName": name, "containers": []},
                    "status": {"phase": "Running", "containerStatuses": [container]},
                })
            };
            json!([
                pod("cloud-marathon-0", "marathon", json!({"running": {}})),
                pod("cloud-zk-0", "zookeeper", json!({"running": {}})),
                pod(
                    "cloud-master-0",
                    "master",
                    json!({"waiting": {"reason": "ContainerCreating"}})
                ),
                pod("cloud-master-1", "master", json!({"running": {}})),
            ])
        }
        // Its node does not answer.
        "log" if uri.path().contains("cloud-master-1") => {
            return Body::from_stream(stream::pending::<Result<String, std::io::Error>>()).into_response();
        }
        "log" => return ([(header::CONNECTION, "close")], LOG).into_response(),
        _ => json!([]),
    };
    if uri.query().is_some_and(|query| query.contains("watch=true")) {
        return Body::from_stream(stream::pending::<Result<String, std::io::Error>>()).into_response();
    }
    let list =
        json!({"apiVersion": "v1", "kind": "List", "metadata": {"resourceVersion": "1"}, "items": items});
    // A forwarded port has to begin on a connection of its own, where it can be told by its first line.
    ([(header::CONNECTION, "close")], Json(list)).into_response()
}

/// An object, and the end of the connection.
fn close(object: Value) -> Response {
    ([(header::CONNECTION, "close")], Json(object)).into_response()
}

/// Kubernetes' way to say no.
fn refuse(code: StatusCode, message: &str) -> Response {
    let reason = code.canonical_reason().unwrap_or_default().replace(' ', "");
    let refusal = json!({
        "kind": "Status", "status": "Failure", "message": message, "reason": reason, "code": code.as_u16(),
    });
    (code, [(header::CONNECTION, "close")], Json(refusal)).into_response()
}

/// Forwards ports itself, and leaves all else to the router.
struct ApiServer {
    listener: TcpListener,
    marathon: SocketAddr,
}

impl Listener for ApiServer {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            let (stream, address) = self.listener.accept().await.unwrap();
            let mut start = [0; 1000];
            let length = stream.peek(&mut start).await.unwrap_or_default();
            let start = String::from_utf8_lossy(&start[..length]);
            if start.contains("/exec?") {
                let is_tail = start.contains("tail");
                tokio::spawn(async move { execute(stream, is_tail).await.map_err(drop) });
                continue;
            }
            let Some((_, ports)) = start.split_once("/portforward?") else {
                return (stream, address);
            };
            let port = if ports.contains("2181") { 2181 } else { 8080 };
            let marathon = TcpStream::connect(self.marathon).await.unwrap();
            // How it ends is for its two ends to say.
            tokio::spawn(async move { forward(stream, marathon, port).await.map_err(drop) });
        }
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

/// Finds a task's output. The connection is lost while `tail` prints it.
async fn execute(client: TcpStream, is_tail: bool) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let mut client = accept_hdr_async(client, choose_protocol).await?;
    // Channel 1 is for the output, 3 for the status.
    if is_tail {
        return Ok(client
            .send(Message::binary(b"\x01the first line\n".as_slice()))
            .await?);
    }
    client
        .send(Message::binary(b"\x01/sandbox/stdout\n".as_slice()))
        .await?;
    client
        .send(Message::binary(b"\x03{\"status\": \"Success\"}".as_slice()))
        .await?;
    Ok(client.close(None).await?)
}

#[expect(
    clippy::result_large_err,
    clippy::unnecessary_wraps,
    reason = "the library's signature"
)]
pub fn choose_protocol(
    _: &server::Request,
    mut response: server::Response,
) -> Result<server::Response, server::ErrorResponse> {
    let headers = response.headers_mut();
    headers.insert(header::SEC_WEBSOCKET_PROTOCOL, PROTOCOL);
    Ok(response)
}

/// Forwards a port to a program, as an API server does for a pod.
pub async fn forward(
    client: TcpStream,
    mut server: TcpStream,
    port: u16,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let mut client = accept_hdr_async(client, choose_protocol).await?;
    // Channel 0 is for data, 1 for errors. Each begins with the number of the port.
    let port = port.to_le_bytes();
    for channel in [0, 1] {
        client
            .send(Message::binary(vec![channel, port[0], port[1]]))
            .await?;
    }
    let mut answer = vec![0; 1 << 16];
    loop {
        tokio::select! {
            asked = client.next() => match asked.transpose()? {
                Some(Message::Binary(asked)) => server.write_all(&asked[1..]).await?,
                _ => return Ok(()),
            },
            length = server.read(&mut answer) => match length? {
                0 => return Ok(client.close(None).await?),
                length => client.send(Message::binary([&[0], &answer[..length]].concat())).await?,
            },
        }
    }
}
