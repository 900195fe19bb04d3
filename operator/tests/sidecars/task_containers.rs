//! The containers of a dead slave's tasks are stopped and removed, here in a fake Docker: by the slave's guard before it ends,
//! and by preflight before the next slave starts.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::{Path as RequestPath, State};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use serde_json::json;
use tempfile::TempDir;
use tokio::net::{TcpListener, UnixListener};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

use crate::PATIENCE;
use crate::guard::{end_neighbour_and_guard, start_guard};

/// What is asked of the containers of the slave's two tasks.
const REMOVED: [&str; 4] = ["mesos-S1.old", "mesos-S1.old/stop", "mesos-new", "mesos-new/stop"];

/// A slave's work folder, with a Docker's socket in it.
struct Slave {
    work: TempDir,
    /// Paths of the requests that changed a container.
    requests: Requests,
}

type Requests = Arc<Mutex<Vec<String>>>;

impl Slave {
    /// Has run two tasks, whose containers have the ids `old` and `new`.
    fn start() -> Self {
        let work = tempfile::tempdir().unwrap();
        for run in [
            "meta/slaves/S1/frameworks/F/executors/a/runs/old",
            "slaves/S1/frameworks/F/executors/b/runs/new",
        ] {
            std::fs::create_dir_all(work.path().join(run)).unwrap();
        }
        let requests = Requests::default();
        let router = Router::new()
            .route("/{*path}", axum::routing::any(answer_as_docker))
            .with_state(requests.clone());
        let engine = UnixListener::bind(work.path().join("docker.sock")).unwrap();
        tokio::spawn(async move { axum::serve(engine, router).await.unwrap() });
        Self { work, requests }
    }

    fn path(&self, name: &str) -> String {
        self.work.path().join(name).to_string_lossy().into_owned()
    }

    fn removed(&self) -> Vec<String> {
        let requests = self.requests.lock().unwrap();
        let changes = requests.iter().filter_map(|path| path.split_once("/containers/"));
        let mut changes: Vec<_> = changes.map(|(_, change)| change.to_owned()).collect();
        changes.sort_unstable();
        changes
    }
}

/// Answers as a Docker that has the slave's containers, as Mesos up to 1.3 and from 1.4 on names them, and those of others.
/// It takes two seconds to stop one.
async fn answer_as_docker(
    State(requests): State<Requests>,
    RequestPath(path): RequestPath<String>,
    uri: Uri,
) -> Response {
    match path.as_str() {
        list if list.ends_with("containers/json") => Json(json!([
            {"Names": ["/mesos-S1.old"], "Created": 1},
            // Made before the node's clock was set back.
            {"Names": ["/mesos-new"], "Created": 99_999_999_999_i64},
            {"Names": ["/mesos-S2.other"], "Created": 1},
            {"Names": ["/mesos-other"], "Created": 1},
            // A task is linked to it.
            {"Names": ["/mesos-dns", "/mesos-S1.old/dns"], "Created": 1},
        ]))
        .into_response(),
        change if change.contains("containers/") => {
            if change.ends_with("/stop") {
                sleep(Duration::from_secs(2)).await;
            }
            requests.lock().unwrap().push(uri.path().to_owned());
            StatusCode::NO_CONTENT.into_response()
        }
        _ => Json(json!({"ApiVersion": "1.43", "MinAPIVersion": "1.24"})).into_response(),
    }
}

/// Lets the slave beside a guard end, and then the guard.
async fn end_slave(slave: &Slave) {
    let neighbour = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = neighbour.local_addr().unwrap().port().to_string();
    let guard = start_guard(&[
        "slave",
        "--ip",
        "127.0.0.1",
        "--port",
        &port,
        "--work-dir",
        &slave.path(""),
        "--docker-socket",
        &slave.path("docker.sock"),
    ]);
    end_neighbour_and_guard(neighbour, guard).await;
}

#[tokio::test]
async fn a_guard_removes_its_slaves_tasks_before_it_ends() {
    let slave = Slave::start();
    end_slave(&slave).await;
    assert_eq!(slave.removed(), REMOVED);
}

/// The nodes share the storage of the work folder, and the slave of another one was first.
#[tokio::test]
async fn the_tasks_of_another_nodes_slave_stay() {
    let slave = Slave::start();
    let lock = std::fs::File::create(slave.path("slave.lock")).unwrap();
    std::fs::write(slave.path("slave.lock"), "10.0.0.7:5051").unwrap();
    lock.lock().unwrap();
    end_slave(&slave).await;
    check(&slave).await;
    assert_eq!(slave.removed(), [""; 0]);
    let said = std::fs::read_to_string(slave.path("termination-log")).unwrap();
    assert!(
        said.contains("WorkDirShared") && said.contains("10.0.0.7:5051"),
        "{said}"
    );
}

#[tokio::test]
async fn preflight_removes_what_the_slaves_previous_life_left() {
    let slave = Slave::start();
    check(&slave).await;
    assert_eq!(slave.removed(), REMOVED);
}

/// Runs preflight's check. Whether a slave could start on this machine does not matter.
async fn check(slave: &Slave) {
    // The client that is brought, where the image has none.
    let client = Path::new(&slave.path("docker-client")).to_owned();
    std::fs::write(&client, "#!/bin/sh\necho 26.1.5 1.45\n").unwrap();
    std::fs::set_permissions(&client, std::fs::Permissions::from_mode(0o755)).unwrap();
    run_check(slave.work.path()).await;
}

/// Runs preflight's check in a directory that has Docker's socket and a client.
pub async fn run_check(directory: &Path) {
    let path = |name: &str| directory.join(name).display().to_string();
    let preflight = Command::new(env!("CARGO_BIN_EXE_mesoscloud-operator"))
        .args(["preflight", "check", "--containerizers", "docker"])
        .args([
            "--node-ip",
            "127.0.0.1",
            "--port",
            "5051",
            "--resources",
            "cpus:1",
        ])
        .args(["--work-dir", &path(""), "--run-dir", &path("")])
        .args(["--docker-socket", &path("docker.sock")])
        .args(["--termination-log", &path("termination-log")])
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .status();
    timeout(PATIENCE, preflight).await.unwrap().unwrap();
}
