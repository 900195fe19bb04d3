//! The executors with an agent that only speaks the protocol and a `docker` that only notes its arguments, and the fetcher.

#![allow(clippy::unwrap_used)]

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use mesoscloud_support::{eventually, seconds};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::process::{Child, Command};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::UnboundedReceiverStream;

const DOCKER: &str = r#"#!/bin/sh
shift 2
case $1 in
inspect) cat "$HOME/inspection" ;;
run) echo "$*" >"$HOME/run" && until [ -e "$HOME/exit" ]; do sleep 0.1; done && exit 125 ;;
stop) echo "$*" >>"$HOME/stops" ;;
esac
"#;

const INSPECTION: &str = r#"[{
    "Id": "1", "Name": "/c", "State": {"Pid": 1, "StartedAt": "2026-01-01T00:00:00Z"}, "Config": {"Env": ["N=v"]},
    "NetworkSettings": {"IPAddress": "172.17.0.2"}
}]"#;

type Calls = UnboundedSender<Value>;
type Events = Arc<Mutex<Option<UnboundedReceiver<String>>>>;

async fn answer(State((calls, events)): State<(Calls, Events)>, call: Json<Value>) -> Response {
    calls.send(call.0).unwrap();
    match events.lock().unwrap().take() {
        Some(events) => {
            let events = UnboundedReceiverStream::new(events).map(Ok::<_, std::io::Error>);
            Body::from_stream(events).into_response()
        }
        None => StatusCode::ACCEPTED.into_response(),
    }
}

async fn serve(routes: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move { axum::serve(listener, routes).await });
    address
}

fn program(name: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mesos-executors"));
    command.arg0(name).stdin(Stdio::null()).kill_on_drop(true);
    command
}

struct Agent {
    calls: UnboundedReceiver<Value>,
    events: UnboundedSender<String>,
    executor: Child,
    /// The status that reported the start of the task.
    running: Value,
}

impl Agent {
    /// Starts an executor, gives it this task, and waits until the task runs.
    async fn launch(executor: &mut Command, mut task: Value) -> Self {
        let (sender, calls) = unbounded_channel();
        let (events, receiver) = unbounded_channel();
        let state = (sender, Arc::new(Mutex::new(Some(receiver))));
        let address = serve(
            Router::new()
                .route("/api/v1/executor", post(answer))
                .with_state(state),
        )
        .await;
        executor.env("MESOS_AGENT_ENDPOINT", address);
        executor.envs([("MESOS_FRAMEWORK_ID", "f"), ("MESOS_EXECUTOR_ID", "e")]);
        let executor = executor.spawn().unwrap();
        let mut agent = Self {
            calls,
            events,
            executor,
            running: Value::Null,
        };
        assert_eq!(agent.call().await["type"], "SUBSCRIBE");
        task["task_id"] = json!({"value": "t"});
        agent.send(&json!({"type": "LAUNCH", "launch": {"task": task}}));
        assert_eq!(agent.status().await["state"], "TASK_STARTING");
        agent.running = agent.status().await;
        assert_eq!(agent.running["state"], "TASK_RUNNING");
        agent
    }

    async fn call(&mut self) -> Value {
        let call = tokio::time::timeout(Duration::from_secs(60), self.calls.recv());
        call.await.expect("the executor calls").unwrap()
    }

    async fn status(&mut self) -> Value {
        self.call().await["update"]["status"].take()
    }

    fn send(&self, event: &Value) {
        let event = event.to_string();
        // In two parts, as a network may deliver it.
        for part in [format!("{}\n{{", event.len()), event[1..].to_owned()] {
            self.events.send(part).unwrap();
        }
    }

    /// Waits until the task has ended, and its executor too.
    async fn expect_end(mut self, state: &str, message: &str) {
        let status = self.status().await;
        assert_eq!(
            (&status["state"], &status["message"]),
            (&json!(state), &json!(message))
        );
        self.send(&json!({"type": "ACKNOWLEDGED", "acknowledged": {"uuid": status["uuid"]}}));
        assert!(self.executor.wait().await.unwrap().success());
    }
}

#[tokio::test]
async fn a_command_ends_in_the_state_that_its_end_deserves() {
    for (command, killed, state, message) in [
        ("exit 0", false, "TASK_FINISHED", "Command exited with status 0"),
        ("exit 3", false, "TASK_FAILED", "Command exited with status 3"),
        (
            "sleep 600 & wait",
            true,
            "TASK_KILLED",
            "Command terminated with signal Terminated",
        ),
    ] {
        let task = json!({"command": {"shell": true, "value": command}});
        let agent = Agent::launch(&mut program("mesos-executor"), task).await;
        if killed {
            agent.send(&json!({"type": "KILL", "kill": {"task_id": {"value": "t"}}}));
        }
        agent.expect_end(state, message).await;
    }
}

#[tokio::test]
async fn health_checks_tell_what_answers() {
    let address = serve(Router::new().route("/well", get(async || "well"))).await;
    let port: u16 = address.split(':').next_back().unwrap().parse().unwrap();
    for (check, healthy) in [
        (json!({"command": {"value": "true"}}), true),
        (json!({"command": {"value": "false"}}), false),
        (json!({"http": {"port": port, "path": "/well"}}), true),
        (json!({"http": {"port": port, "path": "/ill"}}), false),
        (json!({"tcp": {"port": port}}), true),
        (json!({"tcp": {"port": 1}}), false),
    ] {
        let mut task = json!({
            "command": {"shell": true, "value": "sleep 600"},
            "health_check": {
                "delay_seconds": 0, "interval_seconds": 60, "timeout_seconds": 20, "grace_period_seconds": 0, "consecutive_failures": 1,
            },
        });
        let health_check = task["health_check"].as_object_mut().unwrap();
        health_check.extend(check.as_object().unwrap().clone());
        let mut agent = Agent::launch(&mut program("mesos-executor"), task).await;
        assert_eq!(agent.status().await["healthy"], healthy, "{check}");
        if healthy {
            agent.send(&json!({"type": "SHUTDOWN"}));
        }
        agent
            .expect_end("TASK_KILLED", "Command terminated with signal Terminated")
            .await;
    }
}

#[tokio::test]
async fn a_container_is_run_inspected_and_stopped_with_the_commands_of_mesos() {
    let folder = TempDir::new().unwrap();
    let sandbox = folder.path().display();
    let docker = folder.path().join("docker");
    std::fs::write(&docker, DOCKER).unwrap();
    std::fs::set_permissions(&docker, Permissions::from_mode(0o755)).unwrap();
    std::fs::write(folder.path().join("inspection"), INSPECTION).unwrap();
    let task = json!({
        "kill_policy": {"grace_period": {"nanoseconds": 50_000_000_000_u64}},
        "command": {"shell": true, "value": "a b", "environment": {"variables": [{"name": "N", "value": "v"}]}},
        "container": {
            "docker": {
                "image": "i", "network": "BRIDGE", "privileged": true, "parameters": [{"key": "k", "value": "p"}],
                "port_mappings": [{"host_port": 31001, "container_port": 80, "protocol": "udp"}],
            },
            "volumes": [{"host_path": "/h", "container_path": "in", "mode": "RO"}],
        },
        "resources": [
            {"name": "cpus", "scalar": {"value": 0.1}},
            {"name": "mem", "scalar": {"value": 16}},
            {"name": "mem", "scalar": {"value": 48}},
            {"name": "ports", "ranges": {"range": [{"begin": 31001, "end": 31001}]}},
        ],
    });
    let mut executor = program("mesos-docker-executor");
    executor.args([
        format!("--docker={}", docker.display()),
        format!("--sandbox_directory={sandbox}"),
        "--docker_socket=/d.sock".to_owned(),
        "--container=c".to_owned(),
        "--mapped_directory=/m".to_owned(),
    ]);
    let agent = Agent::launch(executor.env("HOME", folder.path()), task).await;
    assert_eq!(agent.running["data"], BASE64.encode(INSPECTION));
    let network = &agent.running["container_status"]["network_infos"][0];
    assert_eq!(network["ip_addresses"][0]["ip_address"], "172.17.0.2");
    for kills in 1..=2 {
        agent.send(&json!({"type": "KILL"}));
        eventually("each kill runs docker stop", seconds(30), async || {
            let stops = std::fs::read_to_string(folder.path().join("stops")).ok()?;
            (stops == "stop -t 50 c\n".repeat(kills)).then_some(())
        })
        .await;
    }
    std::fs::write(folder.path().join("exit"), "").unwrap();
    agent
        .expect_end("TASK_KILLED", "Container exited with status 125")
        .await;
    let arguments = std::fs::read_to_string(folder.path().join("run")).unwrap();
    let expected = format!(
        "run --privileged --cpu-shares 102 --memory 67108864 -e MESOS_CONTAINER_NAME=c -e MESOS_SANDBOX=/m -e N=v -v /h:/m/in:ro \
         -v {sandbox}:/m --net bridge -p 31001:80/udp --entrypoint /bin/sh --name c --k=p i -c a b\n"
    );
    assert_eq!(arguments, expected);
}

#[tokio::test]
async fn a_command_is_checked_after_its_delay_and_gets_one_signal_and_its_grace_period() {
    let directory = TempDir::new().unwrap();
    // It needs longer than the default grace period, and a second SIGTERM would make it exit with 2.
    let script = "trap 'trap \"exit 2\" TERM; touch stopping; sleep 4; exit 1' TERM; sleep 0.2; touch up; sleep 600 & wait";
    let task = json!({
        "command": {"shell": true, "value": script},
        "kill_policy": {"grace_period": {"nanoseconds": 50_000_000_000_u64}},
        "health_check": {
            "command": {"value": "test -e up"},
            "delay_seconds": 3, "interval_seconds": 60, "timeout_seconds": 0, "grace_period_seconds": 0, "consecutive_failures": 1,
        },
    });
    let mut agent = Agent::launch(program("mesos-executor").current_dir(&directory), task).await;
    assert_eq!(agent.status().await["healthy"], true);
    agent.send(&json!({"type": "KILL"}));
    let is_stopping = async || directory.path().join("stopping").exists().then_some(());
    eventually("the task gets SIGTERM", seconds(30), is_stopping).await;
    agent.send(&json!({"type": "KILL"}));
    agent
        .expect_end("TASK_KILLED", "Command exited with status 1")
        .await;
}

#[tokio::test]
async fn archives_are_fetched_and_unpacked() {
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join("file"), "text").unwrap();
    let tar = Command::new("tar")
        .args(["-cz", "file"])
        .current_dir(folder.path())
        .output();
    let archive = tar.await.unwrap().stdout;
    let address = serve(Router::new().route("/a.tgz", get(async || archive))).await;
    for (query, output_file, cache_filename, expected) in [
        ("", None, None, "a.tgz file"),
        ("", None, Some("c1-a.tgz"), "file"),
        ("?v=1", None, None, "a.tgz?v=1"),
        ("?v=1", Some("in/b.tgz"), None, "file in/b.tgz"),
        ("", Some("b"), None, "b"),
    ] {
        let sandbox = TempDir::new().unwrap();
        let info = json!({
            "sandbox_directory": sandbox.path(), "cache_directory": folder.path().join("cache"),
            "items": [{
                "uri": {"value": format!("http://{address}/a.tgz{query}"), "executable": false, "extract": true, "output_file": output_file},
                "action": cache_filename.map_or("BYPASS_CACHE", |_| "DOWNLOAD_AND_CACHE"), "cache_filename": cache_filename,
            }],
        });
        let mut fetcher = program("mesos-fetcher");
        fetcher.env("MESOS_FETCHER_INFO", info.to_string());
        assert!(fetcher.status().await.unwrap().success());
        let expected: Vec<_> = expected.split(' ').collect();
        assert_eq!(
            std::fs::read_dir(&sandbox).unwrap().count(),
            expected.len(),
            "{info}"
        );
        for file in expected {
            let content = std::fs::read(sandbox.path().join(file)).unwrap();
            assert_eq!(content == b"text", file == "file", "{info}");
        }
    }
    assert!(folder.path().join("cache/c1-a.tgz").exists());
}
