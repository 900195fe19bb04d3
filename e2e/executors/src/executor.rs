//! Runs one task for the agent, reports its state, and exits with it (src/launcher/executor.cpp and src/docker/executor.cpp).

use std::pin::pin;

use anyhow::Result;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use rustix::process::Pid;
use serde_json::{Value, json};
use tokio::process::Child;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::agent::{Agent, Events};
use crate::docker::{INSPECT_TIMEOUT, Inspection};
use crate::health::Checker;
use crate::messages::{Event, Task};
use crate::runtime::{Runtime, Stop, watch_container};

struct Executor {
    agent: Agent,
    runtime: Runtime,
    task: Task,
    /// Whether the framework understands `TASK_KILLING`.
    reports_killing: bool,
}

pub async fn run(runtime: Runtime) -> Result<()> {
    let agent = Agent::from_environment()?;
    let mut events = agent.subscribe().await?;
    let mut reports_killing = false;
    let task = loop {
        match events.next().await? {
            Some(Event::Subscribed { subscribed }) => {
                let mut capabilities = subscribed.framework_info.capabilities.iter();
                reports_killing = capabilities.any(|it| it.kind == "TASK_KILLING_STATE");
            }
            Some(Event::Launch { launch }) => break launch.task,
            Some(Event::Kill | Event::Shutdown) | None => return Ok(()),
            Some(_) => {}
        }
    };
    eprintln!("Starting task {}", task.task_id.value);
    let executor = Executor {
        agent,
        runtime,
        task,
        reports_killing,
    };
    executor.update("TASK_STARTING", json!({})).await?;
    let (state, details) = match executor.runtime.start(&executor.task) {
        Ok(child) => executor.follow(&mut events, child).await?,
        Err(error) => ("TASK_FAILED", json!({"message": format!("{error:#}")})),
    };
    eprintln!("{}", details["message"].as_str().unwrap_or_default());
    let last = executor.update(state, details).await?;
    // To an agent that has not taken note of the end, the task is lost.
    while let Some(event) = events.next().await? {
        if matches!(event, Event::Acknowledged { acknowledged } if acknowledged.uuid == last) {
            break;
        }
    }
    Ok(())
}

impl Executor {
    async fn update(&self, state: &str, details: Value) -> Result<String> {
        self.agent.update(&self.task.task_id.value, state, details).await
    }

    /// Reports that the task runs. The status of a container has its whole inspection.
    async fn report_start(&self, inspection: Option<&Inspection>) -> Result<()> {
        let mut details = network_status(inspection);
        if let Some(inspection) = inspection {
            details["data"] = json!(BASE64.encode(&inspection.output));
        }
        self.update("TASK_RUNNING", details).await.map(drop)
    }

    /// Reports the task's state, and stops the task when the agent says so. Returns its last state, with the details of that status.
    async fn follow(&self, events: &mut Events, mut child: Child) -> Result<(&'static str, Value)> {
        let Self { runtime, task, .. } = self;
        let process = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
        let (sender, mut checked) = mpsc::channel(1);
        // All three end when this function does.
        let (mut checks, mut stopping, mut watch) = (JoinSet::new(), JoinSet::new(), JoinSet::new());
        let mut started = pin!(runtime.wait_until_started());
        let (mut is_running, mut has_agent, mut inspection, mut stopped) = (false, true, None, None);
        let ended = loop {
            let stop = tokio::select! {
                biased;
                found = &mut started, if !is_running && stopped.is_none() => {
                    (is_running, inspection) = (true, found);
                    self.report_start(inspection.as_ref()).await?;
                    let container_process = inspection.as_ref().and_then(|it| it.process);
                    if inspection.is_some() {
                        watch.spawn(watch_container(container_process));
                    }
                    if let Some(check) = task.health_check.clone() {
                        let checker = Checker { check, runtime: runtime.clone(), container_process };
                        checks.spawn(checker.run(sender.clone()));
                    }
                    None
                }
                ended = child.wait() => break ended?,
                Some(_) = watch.join_next() => {
                    return Ok(("TASK_FAILED", json!({"message": "Failed to get exit status of container"})));
                }
                event = events.next(), if has_agent => match event? {
                    Some(Event::Kill) => Some(Stop::Kill),
                    Some(Event::Shutdown) => Some(Stop::Shutdown),
                    // An agent ends with its container, and so does everything that it has started there. Containers of Docker
                    // stay; to stop them is not an executor's work.
                    event => {
                        has_agent = event.is_some();
                        None
                    }
                },
                Some(failures) = checked.recv(), if stopped.is_none() => {
                    let mut details = network_status(inspection.as_ref());
                    details["healthy"] = json!(failures == 0);
                    details["reason"] = json!("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED");
                    self.update("TASK_RUNNING", details).await?;
                    let limit = task.health_check.as_ref().map(|check| check.consecutive_failures);
                    (failures > 0 && Some(failures) >= limit).then_some(Stop::Unhealthy)
                }
            };
            // A command gets only one SIGTERM. For a container, each kill replaces the running `docker stop` with a new one.
            let Some(stop) = stop.filter(|_| stopped.is_none() || matches!(runtime, Runtime::Docker(_)))
            else {
                continue;
            };
            if stopped.is_none() && self.reports_killing {
                self.update("TASK_KILLING", json!({})).await?;
            }
            checks.abort_all();
            stopping.shutdown().await;
            let (grace_period, why) = (runtime.grace_period(task, stop), *stopped.get_or_insert(stop));
            stopping.spawn(runtime.clone().stop(process, grace_period, why, is_running));
        };
        // Even a container that exits at once is reported as running first.
        if !is_running
            && stopped.is_none()
            && let Ok(found) = timeout(INSPECT_TIMEOUT, started).await
        {
            self.report_start(found.as_ref()).await?;
        }
        let mut details = json!({"message": runtime.describe_end(ended)});
        if stopped == Some(Stop::Unhealthy) {
            details["healthy"] = json!(false);
        }
        let state = match stopped {
            Some(_) => "TASK_KILLED",
            None if ended.success() => "TASK_FINISHED",
            None => "TASK_FAILED",
        };
        Ok((state, details))
    }
}

/// The part of a status with the container's own address, if it has one.
fn network_status(inspection: Option<&Inspection>) -> Value {
    match inspection.and_then(|it| it.address.as_ref()) {
        Some(address) => {
            json!({"container_status": {"network_infos": [{"ip_addresses": [{"ip_address": address}]}]}})
        }
        None => json!({}),
    }
}
