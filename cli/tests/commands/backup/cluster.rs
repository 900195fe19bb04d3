//! The cluster of these tests.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::process::Command;

use super::forwarding::{ApiServer, Writes, count_zookeeper_writes};
use crate::cluster::{command, kubeconfig};

pub const CLOUDS: &str = "/apis/mesoscloud.io/v1alpha1/namespaces/estate/mesosclouds";
pub const APPS: &str = "/apis/mesoscloud.io/v1alpha1/namespaces/estate/marathonapps";
pub const PODS: &str = "/api/v1/namespaces/estate/pods";
pub const SETS: &str = "/apis/apps/v1/namespaces/estate/statefulsets";

/// Objects by their path.
pub type Objects = BTreeMap<String, Value>;

/// An API server that keeps what it is sent. It also does what operator and kubelet would: a cloud is ready unless it is paused, and has
/// a Marathon if its StatefulSet says so. Tests add fields: a StatefulSet's pod can be `broken` or one that `lingers`, and what is
/// `reported` of a cloud enters its status.
pub struct Cluster {
    pub folder: TempDir,
    pub writes: Arc<Writes>,
    objects: Arc<Mutex<Objects>>,
    /// The changes that Marathon was sent.
    sent: Arc<Mutex<Vec<String>>>,
}

impl Cluster {
    pub async fn start(zookeeper: &ZooKeeper, objects: Vec<(String, Value)>) -> Self {
        let (writes, sent) = (Arc::<Writes>::default(), Arc::default());
        let marathon = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let relay = count_zookeeper_writes(zookeeper.port, writes.clone()).await;
        let ports = [relay, marathon.local_addr().unwrap().port()];
        let router = Router::new()
            .fallback(respond_as_marathon)
            .with_state(Arc::clone(&sent));
        tokio::spawn(async move { axum::serve(marathon, router).await });

        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let folder = kubeconfig(&format!("http://{}", listener.local_addr().unwrap()));
        let mut objects: Objects = objects.into_iter().collect();
        operate(&mut objects);
        let objects = Arc::new(Mutex::new(objects));
        let router = Router::new()
            .fallback(answer)
            .with_state((objects.clone(), writes.clone()));
        let server = ApiServer {
            listener,
            ports,
            writes: writes.clone(),
        };
        tokio::spawn(async move { axum::serve(server, router).await });
        Self {
            folder,
            writes,
            objects,
            sent,
        }
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn command(&self, arguments: &[&str], file: &Path) -> Command {
        let mut command = self.command_without_file(arguments);
        command.arg(file);
        command
    }

    pub fn command_without_file(&self, arguments: &[&str]) -> Command {
        let mut command = command(arguments);
        command
            .env("KUBECONFIG", self.file("config"))
            .current_dir(self.folder.path());
        command
    }

    pub async fn ask(&self, arguments: &[&str]) -> Output {
        self.command_without_file(arguments).output().await.unwrap()
    }

    /// Kills a command after so many writes, and returns what it has printed; nothing if it succeeds with fewer.
    pub async fn kill_after(&self, writes: usize, arguments: &[&str], file: &Path) -> Option<Output> {
        self.writes.left.store(writes, Ordering::SeqCst);
        let mut command = self.command(arguments, file);
        let mut program = command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let is_killed = tokio::select! {
            () = self.writes.are_over.notified() => true,
            _ = program.wait() => false,
        };
        self.writes.left.store(0, Ordering::SeqCst);
        let _ = program.start_kill();
        let output = program.wait_with_output().await.unwrap();
        assert!(is_killed || output.status.success(), "{output:?}");
        is_killed.then_some(output)
    }

    pub fn sent_to_marathon(&self) -> Vec<String> {
        self.sent.lock().unwrap().clone()
    }

    pub async fn run(&self, arguments: &[&str], file: &Path) -> Output {
        self.command(arguments, file).output().await.unwrap()
    }

    pub fn get(&self, path: &str) -> Option<Value> {
        self.objects.lock().unwrap().get(path).cloned()
    }

    pub fn change(&self, change: impl FnOnce(&mut Objects)) {
        let mut objects = self.objects.lock().unwrap();
        change(&mut objects);
        operate(&mut objects);
    }
}

/// A cloud of this name, and the pod of its proxy.
pub fn cloud(name: &str, spec: Value) -> Vec<(String, Value)> {
    let object = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud", "metadata": {"name": name, "namespace": "estate"}, "spec": spec,
    });
    let proxy = json!({
        "metadata": {"name": "proxy", "labels": {"component": "zk-proxy"}}, "status": {"phase": "Running"},
    });
    vec![
        (format!("{CLOUDS}/{name}"), object),
        (format!("{PODS}/proxy"), proxy),
    ]
}

pub fn marathon_app(name: &str) -> (String, Value) {
    let app = json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": name, "namespace": "estate", "uid": "1"},
        "spec": {"cloudRef": {"name": "cloud"}, "app": {"id": format!("/{name}")}},
    });
    (format!("{APPS}/{name}"), app)
}

fn operate(objects: &mut Objects) {
    let clouds = objects.range(format!("{CLOUDS}/")..);
    let clouds = clouds.take_while(|(path, _)| path.starts_with(CLOUDS));
    for name in clouds
        .map(|(_, cloud)| cloud["metadata"]["name"].as_str().unwrap().to_owned())
        .collect::<Vec<_>>()
    {
        let cloud = &objects[&format!("{CLOUDS}/{name}")];
        let is_paused = cloud["metadata"]["annotations"]["mesoscloud.io/paused"] == "true";
        let set = objects.entry(format!("{SETS}/{name}-marathon"));
        let set = set.or_insert_with(
            || json!({"metadata": {"name": "set"}, "spec": {"replicas": 2, "selector": {}, "template": {}}}),
        );
        if !is_paused {
            set["spec"]["replicas"] = json!(2);
        }
        let runs = set["spec"]["replicas"] != 0 && set["broken"].is_null() || set["lingers"] == true;
        let pod = format!("{PODS}/{name}-marathon");
        if runs {
            let labels = json!({"component": "marathon"});
            objects.insert(pod, json!({"metadata": {"name": "marathon", "labels": labels}}));
        } else {
            objects.remove(&pod);
        }
        let cloud = objects.get_mut(&format!("{CLOUDS}/{name}")).unwrap();
        let condition = |type_: &str, status: &str, reason: &str| json!({"type": type_, "status": status, "reason": reason, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let reason = if is_paused { "Paused" } else { "Done" };
        let leader = json!({"name": "cloud-marathon-0", "address": "10.0.0.1:8080"});
        cloud["status"] = json!({
            "conditions": [condition("Ready", "True", "Ready"), condition("Reconciling", "False", reason)],
            "leaders": {"mesos": {"name": "cloud-master-0", "address": "10.0.0.2:5050"}, "marathon": runs.then_some(leader)},
        });
        if let Some(reported) = cloud.get("reported").cloned() {
            merge(&mut cloud["status"], reported);
        }
    }
}

async fn respond_as_marathon(
    State(sent): State<Arc<Mutex<Vec<String>>>>,
    method: Method,
    uri: Uri,
    body: String,
) -> Json<Value> {
    if method != Method::GET {
        sent.lock().unwrap().push(format!("{method} {uri} {body}"));
    }
    Json(json!({"frameworkId": "the-only-one"}))
}

async fn answer(
    State((objects, writes)): State<(Arc<Mutex<Objects>>, Arc<Writes>)>,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let body = to_bytes(body, usize::MAX).await.unwrap();
    let sent = serde_json::from_slice(&body).unwrap_or_default();
    let (path, query) = (head.uri.path(), head.uri.query().unwrap_or_default());
    let (status, found) = {
        let mut objects = objects.lock().unwrap();
        let replied = reply(&mut objects, &head.method, path, query, sent);
        operate(&mut objects);
        replied
    };
    if head.method != Method::GET {
        writes.count().await;
    }
    // A forwarded port has to begin on a connection of its own, where it can be told by its first line.
    (status, [(header::CONNECTION, "close")], Json(found)).into_response()
}

fn reply(
    objects: &mut Objects,
    method: &Method,
    path: &str,
    query: &str,
    mut sent: Value,
) -> (StatusCode, Value) {
    let refused = |code: StatusCode, reason: &str| {
        let status = json!({"kind": "Status", "status": "Failure", "message": path, "reason": reason, "code": code.as_u16()});
        (code, status)
    };
    if method == Method::POST {
        let name = format!("{path}/{}", sent["metadata"]["name"].as_str().unwrap());
        if objects.contains_key(&name) {
            return refused(StatusCode::CONFLICT, "AlreadyExists");
        }
        sent["metadata"]["namespace"] = json!("estate");
        if path == PODS {
            sent["status"] = json!({"phase": "Running"});
        }
        objects.insert(name, sent.clone());
        return (StatusCode::CREATED, sent);
    }
    if path.rsplit('/').nth(1) == Some("estate") {
        let is_selected = |object: &&Value| {
            let component = object["metadata"]["labels"]["component"].as_str();
            component.is_none_or(|component| query.ends_with(&format!("component%3D{component}")))
        };
        let below = format!("{path}/");
        let items = objects.iter().filter(|(path, _)| path.starts_with(&below));
        let items: Vec<_> = items.map(|(_, object)| object).filter(is_selected).collect();
        return (
            StatusCode::OK,
            json!({"metadata": {"resourceVersion": "1"}, "items": items}),
        );
    }
    let Some(object) = objects.get_mut(path.trim_end_matches("/scale")) else {
        return refused(StatusCode::NOT_FOUND, "NotFound");
    };
    if method == Method::PATCH {
        merge(object, sent);
    }
    let object = object.clone();
    if method == Method::DELETE {
        objects.remove(path);
    }
    (StatusCode::OK, object)
}

pub fn merge(into: &mut Value, change: Value) {
    let Value::Object(change) = change else {
        *into = change;
        return;
    };
    for (field, value) in change {
        if value.is_null() {
            into.as_object_mut().map(|fields| fields.remove(&field));
        } else {
            merge(&mut into[&field], value);
        }
    }
}
