//! What the tests of the takeover do again and again.

use std::collections::BTreeMap;
use std::process::Command;

use mesoscloud_marathon_api::takeover::{Outcome, Report};
use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::{Program, eventually, http, seconds};
use serde_json::{Value, json};
use tempfile::{NamedTempFile, TempDir};
use tokio::task::spawn_blocking;

pub const NEW: &str = "1.11.24";
pub const OLD: &str = "1.1.1";
/// Makes the original reconcile its tasks and check its apps' scale after one second, instead of fifteen.
pub const SOON: (&str, &str) = ("MARATHON_RECONCILIATION_INITIAL_DELAY", "1000");

/// Runs a command to its end.
pub async fn takeover(site: &Site, line: &str, settings: &[(&str, &str)]) -> Report {
    let file = NamedTempFile::new().unwrap();
    let mut arguments: Vec<&str> = line.split_whitespace().collect();
    arguments.extend(["--report", file.path().to_str().unwrap()]);
    let (code, log) = ended(site.start_takeover(&arguments, settings)).await;
    let report: Report = serde_json::from_slice(&std::fs::read(file).unwrap()).expect(&log);
    assert_eq!(code == Some(0), report.outcome.is_success(), "{log}");
    assert!(log.contains(&report.to_string()), "{log}");
    report
}

pub async fn expect(site: &Site, line: &str, outcome: Outcome) -> Report {
    let report = takeover(site, line, &[]).await;
    assert_eq!(report.outcome, outcome, "{line}: {report}");
    report
}

pub async fn ready(marathon: Marathon) -> Marathon {
    marathon.framework_id().await;
    marathon
}

/// Returns the exit code.
pub async fn ended(mut program: Program) -> (Option<i32>, String) {
    spawn_blocking(move || (program.wait(), program.log()))
        .await
        .unwrap()
}

pub async fn stop(marathon: Marathon) {
    marathon.program.send_signal("TERM");
    ended(marathon.program).await;
}

pub async fn get(marathon: &Marathon, path: &str) -> Value {
    http::get(marathon.port, path).await.unwrap().json()
}

pub async fn send(marathon: &Marathon, method: &str, path: &str, body: Value) {
    let response = http::request(method, marathon.port, path, Some(&body))
        .await
        .unwrap();
    assert!(response.status < 300, "{method} {path}: {}", response.body);
}

pub async fn cancel_deployment(marathon: &Marathon) {
    if let Some(id) = get(marathon, "/v2/deployments").await[0]["id"].as_str() {
        send(
            marathon,
            "DELETE",
            &format!("/v2/deployments/{id}?force=true"),
            json!({}),
        )
        .await;
    }
}

/// Where each task writes the id of its process.
pub struct Processes(TempDir);

impl Processes {
    pub fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    pub fn app(&self, id: &str, instances: u32) -> Value {
        let cmd = format!(
            "echo $$ > {}/$MESOS_TASK_ID; exec sleep 1000",
            self.0.path().display()
        );
        json!({"id": id, "cmd": cmd, "cpus": 0.1, "mem": 32, "instances": instances})
    }

    /// Waits until exactly so many live, and returns them by the ids of their tasks.
    pub async fn living(&self, count: usize) -> BTreeMap<String, String> {
        eventually(&format!("{count} processes live"), seconds(60), async || {
            let files = std::fs::read_dir(self.0.path()).unwrap().map(Result::unwrap);
            let all = files.map(|file| {
                (
                    file.file_name().into_string().unwrap(),
                    std::fs::read_to_string(file.path()).unwrap(),
                )
            });
            let lives = |process: &str| {
                std::fs::read(format!("/proc/{}/cmdline", process.trim()))
                    .is_ok_and(|it| it.starts_with(b"sleep"))
            };
            Some(
                all.filter(|(_, process)| lives(process))
                    .collect::<BTreeMap<_, _>>(),
            )
            .filter(|living| living.len() == count)
        })
        .await
    }
}

/// What a load balancer needs to know of an app's tasks.
pub async fn servers(marathon: &Marathon, app: &str) -> Vec<Value> {
    let app = get(marathon, &format!("/v2/apps{app}")).await;
    let tasks = app["app"]["tasks"].as_array().unwrap().iter();
    let server = |task: &Value| {
        json!([
            task["id"],
            task["host"],
            task["ports"],
            task["version"],
            task["healthCheckResults"][0]["alive"]
        ])
    };
    tasks.map(server).collect()
}

/// Ends the process of a task. Returns the ids of its app's tasks when it has been replaced.
pub async fn crash(marathon: &Marathon, app: &str, task: &str, process: &str) -> Vec<String> {
    assert!(
        Command::new("/bin/kill")
            .arg(process.trim())
            .status()
            .unwrap()
            .success()
    );
    eventually("the task is replaced", seconds(60), async || {
        Some(marathon.wait_for_tasks(app).await).filter(|ids| ids.iter().all(|id| id != task))
    })
    .await
}
