//! A fake cluster: an API server with the objects that a test gives it, whose pods all lead to one Marathon and one ZooKeeper.

pub mod api;
mod marathon;
pub mod objects;
mod streams;
mod writes;

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::http::{Method, Uri, header};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, BufReader, Lines};
use tokio::net::TcpListener;
use tokio::process::{Child, ChildStdout, Command};

use self::api::Objects;
pub use self::marathon::Marathon;
use self::objects::{APPS, at, sample};
use self::streams::Streams;
use self::writes::{Writes, count_zookeeper_writes};

pub struct Cluster {
    /// The working directory of commands. It has the kubeconfig, `config`.
    pub folder: TempDir,
    pub marathon: Marathon,
    pub writes: Arc<Writes>,
    state: Arc<State>,
}

struct State {
    objects: Mutex<Objects>,
    changes: Mutex<Vec<String>>,
    controller: fn(&mut Objects),
}

impl State {
    fn change<T>(&self, change: impl FnOnce(&mut Objects) -> T) -> T {
        let mut objects = self.objects.lock().unwrap();
        let result = change(&mut objects);
        (self.controller)(&mut objects);
        result
    }
}

impl Cluster {
    /// Starts a cluster with the [`sample`] cloud, this Marathon and these MarathonApps.
    pub async fn start(marathon: &Marathon, apps: Value) -> Self {
        let mut objects = sample();
        objects.extend(apps.as_array().unwrap().iter().map(|app| at(APPS, app.clone())));
        Self::new(objects, marathon.clone(), None, |_| ()).await
    }

    /// The same, with these apps in Marathon and no MarathonApps.
    pub async fn with_apps(apps: Value) -> Self {
        Self::start(&Marathon::start(apps).await, json!([])).await
    }

    /// Starts a cluster that has only these objects.
    pub async fn with(objects: Vec<(String, Value)>) -> Self {
        Self::new(objects, Marathon::start(json!([])).await, None, |_| ()).await
    }

    /// Without the port of a `zookeeper`, Marathon responds in its place. The `controller` runs after every request and change.
    pub async fn new(
        objects: Vec<(String, Value)>,
        marathon: Marathon,
        zookeeper: Option<u16>,
        controller: fn(&mut Objects),
    ) -> Self {
        let version = ("/version".to_owned(), json!({"major": "1", "minor": "35"}));
        let state = Arc::new(State {
            objects: Mutex::new([version].into()),
            changes: Mutex::default(),
            controller,
        });
        state.change(|stored| stored.extend(objects));
        let writes = Arc::<Writes>::default();
        let streams = Streams {
            listener: TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap(),
            zookeeper: match zookeeper {
                Some(port) => count_zookeeper_writes(port, writes.clone()).await,
                None => marathon.address.port(),
            },
            marathon: marathon.address.port(),
            writes: writes.clone(),
        };
        let cluster = Self {
            folder: kubeconfig(&format!("http://{}", streams.listener.local_addr().unwrap())),
            marathon,
            writes: writes.clone(),
            state: state.clone(),
        };
        let respond = move |method: Method, uri: Uri, body: String| async move {
            let response = state.change(|objects| api::respond(objects, &method, &uri, &body));
            if method != Method::GET {
                let change = format!("{method} {uri} {body}");
                state.changes.lock().unwrap().push(change);
                writes.count().await;
            }
            // A WebSocket has to begin on a connection of its own, where it is recognised by its first line.
            ([(header::CONNECTION, "close")], response)
        };
        tokio::spawn(axum::serve(streams, Router::new().fallback(respond)).into_future());
        cluster
    }

    pub fn get(&self, path: &str) -> Option<Value> {
        self.state.objects.lock().unwrap().get(path).cloned()
    }

    pub fn change(&self, change: impl FnOnce(&mut Objects)) {
        self.state.change(change);
    }

    pub fn patch(&self, path: &str, fields: Value) {
        self.change(|objects| json_patch::merge(objects.get_mut(path).unwrap(), &fields));
    }

    pub fn remove(&self, path: &str) {
        self.change(|objects| drop(objects.remove(path)));
    }

    /// The method, URL and body of every request that was not a GET.
    pub fn changes(&self) -> Vec<String> {
        self.state.changes.lock().unwrap().clone()
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// `kubectl mesos` for this cluster.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = command(arguments);
        command
            .env("KUBECONFIG", self.file("config"))
            .current_dir(self.folder.path());
        command
    }

    pub async fn ask(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().await.unwrap()
    }

    /// Starts a command that goes on. Returns what it prints, too.
    pub fn spawn(&self, arguments: &[&str]) -> (Child, Lines<BufReader<ChildStdout>>) {
        let mut program = self.command(arguments).stdout(Stdio::piped()).spawn().unwrap();
        let printed = program.stdout.take().unwrap();
        (program, BufReader::new(printed).lines())
    }
}

/// A folder with a file `config` that leads kubectl to this API server.
fn kubeconfig(server: &str) -> TempDir {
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

/// `kubectl mesos` without a cluster: tests leave alone the one that a user's kubeconfig names.
pub fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-mesos"));
    command.args(arguments).kill_on_drop(true);
    command.env_clear().env("KUBECONFIG", "/dev/null");
    command
}

/// Runs `kubectl mesos` without a cluster.
pub async fn run(arguments: &[&str]) -> Output {
    command(arguments).output().await.unwrap()
}

/// The same, in this working directory.
pub async fn run_in(directory: &Path, arguments: &[&str]) -> Output {
    command(arguments).current_dir(directory).output().await.unwrap()
}
