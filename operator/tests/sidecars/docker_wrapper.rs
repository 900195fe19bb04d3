//! What Mesos gets from the `docker` that preflight writes, here with a fake engine and a client that prints its arguments.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::sync::{Arc, Mutex};

use axum::http::{StatusCode, Uri};
use axum::response::IntoResponse as _;
use axum::{Json, Router};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::UnixListener;
use tokio::process::Command;
use tokio::time::timeout;

use crate::task_containers::run_check;
use crate::{PATIENCE, eventually};

const CLIENT: &str = r#"#!/bin/sh
case "$*" in
*--format*) echo 26.1.5+dfsg1 1.999 ;;
*) IFS='|'; echo "$DOCKER_API_VERSION $*" ;;
esac
"#;

struct Docker {
    directory: TempDir,
    /// The signals that the container `c` has got. It ignores all but SIGKILL.
    signals: Arc<Mutex<Vec<String>>>,
}

impl Docker {
    async fn start() -> Self {
        let (directory, signals) = (TempDir::new().unwrap(), Arc::<Mutex<Vec<String>>>::default());
        let received = signals.clone();
        let router = Router::new().fallback(async move |uri: Uri| {
            let mut signals = received.lock().unwrap();
            let body = match uri.path() {
                "/version" => json!({"ApiVersion": "1.52", "MinAPIVersion": "1.44"}),
                "/v1.44/images/registry:5000/app:1/json" => json!({"Id": "i", "Config": null}),
                "/v1.44/containers/c/json" => container(!signals.iter().any(|it| it == "SIGKILL")),
                "/v1.44/containers/c/kill" => {
                    signals.push(uri.query().unwrap().replace("signal=", ""));
                    Value::Null
                }
                _ => return StatusCode::NOT_FOUND.into_response(),
            };
            Json(body).into_response()
        });
        let path = |name| directory.path().join(name);
        tokio::spawn(axum::serve(UnixListener::bind(path("docker.sock")).unwrap(), router).into_future());
        symlink(
            env!("CARGO_BIN_EXE_mesoscloud-operator"),
            path("mesoscloud-operator"),
        )
        .unwrap();
        fs::write(path("docker-client"), CLIENT).unwrap();
        fs::set_permissions(path("docker-client"), fs::Permissions::from_mode(0o755)).unwrap();
        run_check(directory.path()).await;
        Self { directory, signals }
    }

    fn host(&self) -> String {
        format!("unix://{}/docker.sock", self.directory.path().display())
    }

    /// A call as an executor makes it: without PATH, and with the variables of its task.
    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(self.directory.path().join("docker"));
        command.args(["-H", &self.host()]).args(arguments.split('|'));
        command
            .env_clear()
            .env("MESOSCLOUD_LOG_FORMAT", "the app's")
            .kill_on_drop(true);
        command
    }

    /// What a call prints, if it succeeds.
    async fn output(&self, arguments: &str) -> Option<String> {
        let output = timeout(PATIENCE, self.command(arguments).output())
            .await
            .unwrap()
            .unwrap();
        output
            .status
            .success()
            .then(|| String::from_utf8(output.stdout).unwrap())
    }
}

fn container(is_running: bool) -> Value {
    json!({
        "Id": "1f", "Name": "/c", "Image": "i", "Args": ["secret"],
        "State": {"Running": is_running, "Pid": 77, "StartedAt": "2026-01-01T00:00:00Z", "Health": {"Log": [{"Output": "secret"}]}},
        "Config": {"Env": ["A=secret"], "Labels": null, "StopSignal": "SIGQUIT"},
        "HostConfig": {"NetworkMode": "bridge", "Dns": null, "LogConfig": {"Config": {"token": "secret"}}},
        "NetworkSettings": {"Networks": {"bridge": {"IPAddress": "172.17.0.2"}}},
    })
}

#[tokio::test]
async fn mesos_can_parse_the_responses_and_finds_no_secret_in_them() {
    let docker = Docker::start().await;
    assert_eq!(
        docker.output("--version").await.unwrap(),
        "Docker version 26.1.5, build unknown\n"
    );
    for inspect in ["inspect|c", "inspect|--type=container|c"] {
        let text = docker.output(inspect).await.unwrap();
        assert!(!text.contains("secret"), "{text}");
        let [shown]: [Value; 1] = serde_json::from_str(&text).unwrap();
        for field in [
            "/Id",
            "/Name",
            "/State/Pid",
            "/State/StartedAt",
            "/HostConfig/NetworkMode",
            "/NetworkSettings",
        ] {
            assert_eq!(shown.pointer(field), container(true).pointer(field), "{field}");
        }
    }
    let image: Value =
        serde_json::from_str(&docker.output("inspect|registry:5000/app:1").await.unwrap()).unwrap();
    // Mesos reads the first, and ClusterD the second.
    for field in ["ContainerConfig", "Config"] {
        assert_eq!(image[0][field], json!({"Entrypoint": null, "Env": null}));
    }
    for missing in ["inspect|other", "inspect|other:1", "stop|-t|1|other"] {
        assert_eq!(docker.output(missing).await, None, "{missing}");
    }
}

#[tokio::test]
async fn other_commands_reach_the_client_unchanged() {
    let docker = Docker::start().await;
    for arguments in [
        "pull|app:1",
        "exec|c|sh|-c|a  b",
        "run|-e|--user=5|--name|c|registry:5000/app:1|--||--help|--version",
    ] {
        assert_eq!(
            docker.output(arguments).await,
            Some(format!("1.44 -H|{}|{arguments}\n", docker.host()))
        );
    }
}

#[tokio::test]
async fn a_container_is_signalled_once_and_killed_at_the_earlier_deadline() {
    for (first, second) in [(2, 3600), (3600, 0)] {
        let docker = Docker::start().await;
        let mut stopping = docker.command(&format!("stop|-t|{first}|c")).spawn().unwrap();
        let deadline = docker.directory.path().join("stopping/1f");
        eventually("the first call waits", PATIENCE, async || {
            fs::read(&deadline).ok().filter(|it| !it.is_empty())
        })
        .await;
        stopping.kill().await.unwrap();
        docker.output(&format!("stop|-t|{second}|c")).await.unwrap();
        assert_eq!(*docker.signals.lock().unwrap(), ["SIGQUIT", "SIGKILL"]);
    }
}
