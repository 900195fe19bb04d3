//! A real HAProxy and the agent of the apps proxy, in front of a fake Marathon and fake tasks, on loopback.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use axum::body::Body;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use futures::stream;
use mesoscloud_common::app::routes::AppRoutes;
use mesoscloud_common::login::Login;
use mesoscloud_sidecars::haproxy::{
    self, ADMIN_PORT, Access, AppsSettings, Following, Kind, RUN_DIR, Server,
};
use mesoscloud_sidecars::proxy_agent::{Agent, Desired, Hold, Status, keep_listeners};
use mesoscloud_support::wait::{LOCAL_INTERVAL, poll};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UnixStream};
use tokio::process::{Child, Command};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use crate::proxy_lab::program::HAPROXY;
use crate::{PATIENCE, free_port};

/// The state of the fake Marathon.
#[derive(Default)]
pub struct Marathon {
    /// Each app with its tasks, and its first version.
    apps: BTreeMap<String, (Value, Value)>,
    streams: Vec<mpsc::UnboundedSender<String>>,
    is_away: bool,
    /// How often all apps were read.
    pub listings: usize,
}

async fn respond(State(marathon): State<Arc<Mutex<Marathon>>>, uri: Uri) -> Response {
    let mut marathon = marathon.lock().unwrap();
    let found = match uri.path() {
        _ if marathon.is_away => return StatusCode::SERVICE_UNAVAILABLE.into_response(),
        "/v2/leader" => Some(json!({})),
        "/v2/events" => {
            let (sender, mut events) = mpsc::unbounded_channel();
            marathon.streams.push(sender);
            let next = move |context: &mut std::task::Context<'_>| {
                events
                    .poll_recv(context)
                    .map(|event| event.map(Ok::<_, Infallible>))
            };
            return Body::from_stream(stream::poll_fn(next)).into_response();
        }
        "/v2/apps" => {
            marathon.listings += 1;
            Some(json!({"apps": marathon.apps.values().map(|(app, _)| app).collect::<Vec<_>>()}))
        }
        path => {
            let id = path.trim_start_matches("/v2/apps");
            match id.strip_suffix("/versions") {
                Some(id) => marathon
                    .apps
                    .get(id)
                    .map(|(app, first)| json!({"versions": [app["version"], first]})),
                None => marathon.apps.get(id).map(|(app, _)| json!({"app": app})),
            }
        }
    };
    found.map(Json).ok_or(StatusCode::NOT_FOUND).into_response()
}

/// A server that responds to each request with its name. When it is dropped, it dies with its connections.
pub struct Task {
    pub name: String,
    port: u16,
    _serving: JoinSet<()>,
}

impl Task {
    pub async fn start(name: &str) -> Self {
        let port = free_port();
        let listener = TcpListener::bind(("127.0.0.1", port)).await.unwrap();
        let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{name}", name.len());
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                let (mut client, response) = (listener.accept().await.unwrap().0, response.clone());
                connections.spawn(async move {
                    while client.read(&mut [0; 4096]).await.is_ok_and(|length| length > 0) {
                        // So that some requests are in flight when it dies.
                        tokio::time::sleep(std::time::Duration::from_millis(2)).await;
                        let _ = client.write_all(response.as_bytes()).await;
                    }
                });
                connections.try_join_next();
            }
        });
        let name = name.to_owned();
        Self {
            name,
            port,
            _serving: serving,
        }
    }

    /// The task as Marathon shows it, with the result of its health check if there is one.
    pub fn shown(&self, is_alive: Option<bool>) -> Value {
        let results = Vec::from_iter(is_alive.map(|alive| json!({"alive": alive, "lastFailure": "1"})));
        json!({"id": self.name, "host": "localhost", "ports": [self.port], "state": "TASK_RUNNING", "healthCheckResults": results})
    }
}

/// An app with a health check of this protocol.
pub fn app(id: &str, port: u16, protocol: &str, tasks: &[Value]) -> Value {
    json!({"id": id, "version": "1", "portDefinitions": [{"port": port}], "healthChecks": [{"protocol": protocol}], "tasks": tasks})
}

/// A client that keeps its connection for as long as the server lets it.
pub struct Client {
    port: u16,
    connection: Option<TcpStream>,
}

impl Client {
    pub fn new(port: u16) -> Self {
        Self {
            port,
            connection: None,
        }
    }

    /// The body of the response if its status is 200; otherwise what went wrong.
    pub async fn get(&mut self, host: &str, path: &str) -> Result<String, String> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => TcpStream::connect(("127.0.0.1", self.port))
                .await
                .map_err(|error| error.to_string())?,
        };
        let request = format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n");
        let sent = connection.write_all(request.as_bytes()).await;
        sent.map_err(|error| error.to_string())?;
        let mut response = vec![0; 4096];
        let length = connection
            .read(&mut response)
            .await
            .map_err(|error| error.to_string())?;
        let response = String::from_utf8_lossy(&response[..length]).to_lowercase();
        if !response.contains("connection: close") {
            self.connection = Some(connection).filter(|_| length > 0);
        }
        match response.split_once("\r\n\r\n") {
            Some((head, body)) if head.starts_with("http/1.1 200") => Ok(body.to_owned()),
            _ => Err(response),
        }
    }
}

pub struct Lab {
    pub marathon: Arc<Mutex<Marathon>>,
    pub http_port: u16,
    pub admin_port: u16,
    pub status: Arc<Status>,
    desired: watch::Sender<Option<Desired>>,
    agent: JoinSet<()>,
    haproxy: Option<Child>,
    dir: TempDir,
    _server: JoinSet<()>,
}

impl Lab {
    /// Starts a proxy in front of a Marathon that has these apps.
    pub async fn start(settings: AppsSettings, apps: &[Value]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (name, address) = (
            "marathon-0".to_owned(),
            listener.local_addr().unwrap().to_string(),
        );
        let (marathon, mut server) = (Arc::<Mutex<Marathon>>::default(), JoinSet::new());
        let router = Router::new().fallback(respond).with_state(marathon.clone());
        server.spawn(async move { axum::serve(listener, router).await.unwrap() });
        let following = Following {
            place: None,
            hold_timeout_ms: 5000,
        };
        let config = haproxy::config(
            Kind::Apps,
            &[Server { name, address }],
            None,
            following,
            Access::default(),
            None,
        );
        let config = haproxy::apps::config(config.state, settings);
        let (dir, http_port, admin_port) = (tempfile::tempdir().unwrap(), free_port(), free_port());
        let cfg = config.cfg.replace(RUN_DIR, dir.path().to_str().unwrap());
        let cfg = cfg.replace(
            &format!("bind :{ADMIN_PORT}"),
            &format!("bind 127.0.0.1:{admin_port}"),
        );
        let desired = Desired {
            cfg: cfg.replace(
                &format!("bind :{}", Kind::Apps.port()),
                &format!("bind 127.0.0.1:{http_port}"),
            ),
            state: config.state,
            certificate: None,
            login: Login::default(),
            files: BTreeMap::new(),
        };
        let mut lab = Self {
            marathon,
            http_port,
            admin_port,
            status: Arc::default(),
            desired: watch::Sender::new(Some(desired)),
            agent: JoinSet::new(),
            haproxy: None,
            dir,
            _server: server,
        };
        for app in apps {
            lab.put(app.clone());
        }
        lab.restart_agent().await;
        let cfg = lab.dir.path().join("haproxy.cfg");
        lab.wait_until("there is a configuration", async || cfg.exists())
            .await;
        lab.restart_haproxy().await;
        lab.wait_until("the apps are served", async || lab.status.routes().is_some())
            .await;
        lab
    }

    pub async fn restart_agent(&mut self) {
        self.agent.shutdown().await;
        self.status = Arc::default();
        let (dir, status) = (self.dir.path().to_owned(), self.status.clone());
        let agent = Agent::new(&dir, status.clone(), Arc::new(Hold::new(status)));
        self.agent.spawn(agent.run(self.desired.subscribe()));
        self.agent.spawn(async move { keep_listeners(&dir).await });
    }

    pub async fn restart_haproxy(&mut self) {
        if let Some(mut haproxy) = self.haproxy.take() {
            haproxy.kill().await.unwrap();
            self.wait_until("the worker is gone", async || {
                self.command("show info").await.is_none()
            })
            .await;
        }
        let path = |name: &str| self.dir.path().join(name).display().to_string();
        let log = std::fs::File::create(path("haproxy.log")).unwrap();
        let mut haproxy = Command::new(&*HAPROXY);
        haproxy.args([
            "-W",
            "-db",
            "-S",
            &path("master.sock"),
            "-x",
            &path("listeners.sock"),
            "-f",
            &path("haproxy.cfg"),
        ]);
        haproxy
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        self.haproxy = Some(haproxy.kill_on_drop(true).spawn().unwrap());
    }

    /// Creates or changes an app, with an event.
    pub fn put(&self, app: Value) {
        let id = app["id"].as_str().unwrap().to_owned();
        let mut marathon = self.marathon.lock().unwrap();
        let first = marathon
            .apps
            .get(&id)
            .map_or(&app["version"], |(_, first)| first)
            .clone();
        marathon.apps.insert(id.clone(), (app, first));
        drop(marathon);
        self.announce(&id);
    }

    pub fn delete(&self, id: &str) {
        self.marathon.lock().unwrap().apps.remove(id);
        self.announce(id);
    }

    fn announce(&self, id: &str) {
        let event = format!(
            "event: status_update_event\r\ndata: {}\r\n\r\n",
            json!({"appId": id})
        );
        let mut marathon = self.marathon.lock().unwrap();
        marathon
            .streams
            .retain(|stream| stream.send(event.clone()).is_ok());
    }

    pub fn set_away(&self, is_away: bool) {
        let mut marathon = self.marathon.lock().unwrap();
        marathon.is_away = is_away;
        marathon.streams.clear();
    }

    pub async fn command(&self, command: &str) -> Option<String> {
        let mut socket = UnixStream::connect(self.dir.path().join("admin.sock"))
            .await
            .ok()?;
        socket.write_all(format!("{command}\n").as_bytes()).await.ok()?;
        let mut printed = String::new();
        socket.read_to_string(&mut printed).await.ok()?;
        Some(printed)
    }

    pub async fn worker(&self) -> String {
        let info = self.command("show info").await.unwrap();
        info.lines()
            .find(|line| line.starts_with("Pid: "))
            .unwrap()
            .to_owned()
    }

    /// Waits until the agent reports routes of this app that are as `expected`, and returns them.
    pub async fn routes(&self, id: &str, expected: impl Fn(&AppRoutes) -> bool) -> AppRoutes {
        let routes = || self.status.routes()?.apps.remove(id).filter(&expected);
        self.wait_until(&format!("{id} has its routes"), async || routes().is_some())
            .await;
        routes().unwrap()
    }

    /// Waits until these tasks, and no others, respond at a service port.
    pub async fn wait_until_served_by(&self, port: u16, expected: &str) {
        self.wait_until(&format!("{expected} responds"), async || {
            self.responders(port).await == expected
        })
        .await;
    }

    /// The names of the tasks that respond to some connections.
    pub async fn responders(&self, port: u16) -> String {
        let mut names = std::collections::BTreeSet::new();
        for _ in 0..6 {
            names.insert(
                Client::new(port)
                    .get("any", "/")
                    .await
                    .unwrap_or_else(|error| error),
            );
        }
        Vec::from_iter(names).join(" ")
    }

    pub async fn wait_until(&self, what: &str, condition: impl AsyncFn() -> bool) {
        let look = async || condition().await.then_some(()).ok_or_else(String::new);
        if let Err(error) = poll(what, PATIENCE, LOCAL_INTERVAL, look).await {
            let log = std::fs::read_to_string(self.dir.path().join("haproxy.log")).unwrap_or_default();
            panic!("{error}\n{:?}\n{log:.3000}", self.status.ready());
        }
    }
}
