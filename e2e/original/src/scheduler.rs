//! The framework: launches tasks, kills them, and checks their health.

use std::collections::BTreeSet;
use std::process::exit;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use axum::body::Body;
use axum::http::{HeaderValue, Request, Response};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http_body_util::BodyExt as _;
use jiff::Timestamp;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::{Instant, interval, interval_at, sleep, timeout};

use crate::launch::launch;
use crate::leader::{EXIT_LEADERSHIP_LOST, Leader};
use crate::settings::{RETRY_INTERVAL, Settings, connect, http, variable};
use crate::state::{State, Task, is_active, list, merged, text};

/// How often kills are sent, and ports are checked.
const TICK: Duration = Duration::from_millis(200);
/// Until then, the original knows nothing of what has happened to tasks while it did not lead. Its first scale check is at the same time.
const RECONCILIATION_DELAY_MILLIS: u64 = 15_000;
const SCALE_CHECK_INTERVAL: Duration = Duration::from_secs(300);

struct Subscription {
    /// The ids of the unknown tasks that were killed. The original repeats these kills, which hits a task of its own with such an id.
    unknown: BTreeSet<String>,
    leader: Arc<Leader>,
    master: String,
    stream: Option<HeaderValue>,
}

pub async fn run(leader: Arc<Leader>) {
    loop {
        let mut subscription = Subscription {
            leader: Arc::clone(&leader),
            master: String::new(),
            stream: None,
            unknown: BTreeSet::new(),
        };
        if let Err(error) = subscription.run().await {
            eprintln!("not subscribed: {error:#}");
        }
        if subscription.stream.is_some() && !leader.settings.is_old {
            exit(EXIT_LEADERSHIP_LOST);
        }
        sleep(RETRY_INTERVAL).await;
    }
}

async fn find_master(url: &str) -> Result<String> {
    let (client, path) = connect(url).await?;
    let names = client.list_children(&path).await?.into_iter();
    let name = names.filter(|name| name.starts_with("json.info_")).min();
    let (info, _) = client
        .get_data(&format!("{path}/{}", name.context("no master leads")?))
        .await?;
    let address = &serde_json::from_slice::<Value>(&info)?["address"];
    Ok(format!("{}:{}", text(&address["ip"]), address["port"]))
}

/// `MarathonSchedulerDriver.scala`.
fn framework_info(settings: &Settings, id: Option<&String>) -> Value {
    let mut info = json!({
        "name": settings.framework_name,
        "user": settings.user,
        "hostname": settings.hostname, "webui_url": format!("http://{}", settings.address()),
        "failover_timeout": 604_800, "checkpoint": true,
    });
    if settings.is_old {
        info["role"] = json!(settings.role);
    } else {
        info["roles"] = json!([settings.role]);
        info["capabilities"] =
            json!(["PARTITION_AWARE", "REGION_AWARE", "MULTI_ROLE"].map(|it| json!({"type": it})));
    }
    if let Some(principal) = variable("MESOS_AUTHENTICATION_PRINCIPAL") {
        info["principal"] = json!(principal);
    }
    if let Some(id) = id {
        info["id"] = json!({"value": id});
    }
    info
}

impl Subscription {
    async fn run(&mut self) -> Result<()> {
        self.master = find_master(&self.leader.settings.master).await?;
        let info = framework_info(
            &self.leader.settings,
            self.leader.state().await.framework.as_ref(),
        );
        let response = self.call("subscribe", json!({"framework_info": info})).await?;
        self.stream = response.headers().get("mesos-stream-id").cloned();
        let (mut body, mut buffer, mut ticks) = (response.into_body(), Vec::new(), interval(TICK));
        let delay = variable("RECONCILIATION_INITIAL_DELAY")
            .map_or(Ok(RECONCILIATION_DELAY_MILLIS), |millis| millis.parse())?;
        let mut reviews = interval_at(
            Instant::now() + Duration::from_millis(delay),
            SCALE_CHECK_INTERVAL,
        );
        loop {
            tokio::select! {
                _ = reviews.tick() => self.review().await?,
                frame = body.frame() => buffer.extend(frame.context("the master has left")??.into_data().unwrap_or_default()),
                _ = ticks.tick() => self.tick().await?,
            }
            // RecordIO: a length, a line end, and the event.
            while let Some(end) = buffer.iter().position(|byte| *byte == b'\n')
                && let length = str::from_utf8(&buffer[..end])?.parse::<usize>()?
                && buffer.len() > end + length
            {
                let record: Vec<u8> = buffer.drain(..=end + length).skip(end + 1).collect();
                self.handle(&serde_json::from_str(&String::from_utf8_lossy(&record))?)
                    .await?;
            }
        }
    }

    async fn call(&self, kind: &str, fields: Value) -> Result<Response<Body>> {
        let mut call = json!({"type": kind.to_uppercase(), kind: fields});
        if let Some(id) = &self.leader.state().await.framework {
            call["framework_id"] = json!({"value": id});
        }
        let mut request = Request::post(format!("http://{}/api/v1/scheduler", self.master));
        request = request.header("content-type", "application/json");
        if let Some(stream) = &self.stream {
            request = request.header("mesos-stream-id", stream);
        }
        if let (Some(principal), Some(secret)) = (
            variable("MESOS_AUTHENTICATION_PRINCIPAL"),
            variable("MESOS_AUTHENTICATION_SECRET"),
        ) {
            request = request.header(
                "authorization",
                format!("Basic {}", STANDARD.encode(format!("{principal}:{secret}"))),
            );
        }
        let response = http().request(request.body(call.to_string().into())?).await?;
        ensure!(response.status().is_success(), "{} to {call}", response.status());
        Ok(response.map(Body::new))
    }

    async fn review(&self) -> Result<()> {
        self.leader.change(State::kill_surplus).await;
        let known: Vec<Value> = self.active_tasks().await.iter().map(reference).collect();
        for tasks in [known, Vec::new()] {
            self.call("reconcile", json!({"tasks": tasks})).await?;
        }
        Ok(())
    }

    async fn handle(&mut self, event: &Value) -> Result<()> {
        match event["type"].as_str().unwrap_or_default() {
            "SUBSCRIBED" => {
                let id = text(&event["subscribed"]["framework_id"]["value"]);
                self.leader.change(|state| state.framework = Some(id)).await;
            }
            "OFFERS" => {
                for offer in list(&event["offers"]["offers"]) {
                    let settings = &self.leader.settings;
                    let operations = self.leader.change(|state| {
                        let apps = state.missing();
                        let mut offer = offer.clone();
                        apps.iter()
                            .filter_map(|app| launch(state, settings, app, &mut offer))
                            .flatten()
                            .collect::<Vec<_>>()
                    });
                    let accept = json!({"offer_ids": [offer["id"]], "operations": operations.await, "filters": {"refuse_seconds": 0.2}});
                    self.call("accept", accept).await?;
                }
            }
            "UPDATE" => self.update(&event["update"]["status"]).await?,
            "ERROR" => bail!("the master reports {}", event["error"]),
            _ => {}
        }
        Ok(())
    }

    async fn update(&mut self, status: &Value) -> Result<()> {
        let id = text(&status["task_id"]["value"]);
        // It cannot parse such an id, and neither kills the task nor acknowledges the status (`Task.scala`).
        if self.leader.settings.version == "1.6.549" && id.contains("._app.") {
            return Ok(());
        }
        let reported = text(&status["state"]);
        let known = self.leader.change(|state| {
            let task = state
                .tasks
                .values_mut()
                .find(|task| task.id == status["task_id"]["value"]);
            let task = task.filter(|task| task.is_active())?;
            if reported == "TASK_RUNNING" {
                task.started_at.get_or_insert_with(Timestamp::now);
            }
            task.state.clone_from(&reported);
            task.is_healthy = status["healthy"].as_bool().or(task.is_healthy);
            Some(task.clone())
        });
        let ids = json!({"task_id": status["task_id"], "agent_id": status["agent_id"]});
        match known.await {
            Some(task) => self.leader.publish(
                "status_update_event",
                &json!({
                    "appId": task.app, "taskId": task.id, "taskStatus": task.state, "slaveId": task.agent, "host": task.host,
                    "ports": task.ports, "version": task.version, "message": text(&status["message"]),
                }),
            ),
            None if is_active(&reported) => {
 self.call("kill", ids.clone()).await?;
 self.unknown.insert(id);
 }
            None => {}
        }
        if let Some(uuid) = status.get("uuid") {
            self.call("acknowledge", merged(ids, &json!({"uuid": uuid})))
                .await?;
        }
        Ok(())
    }

    async fn active_tasks(&self) -> Vec<Task> {
        let state = self.leader.state().await;
        state
            .tasks
            .values()
            .filter(|task| task.is_active())
            .cloned()
            .collect()
    }

    /// Every check but a command only connects to the task's first port.
    async fn tick(&self) -> Result<()> {
        for task in self.active_tasks().await {
            if task.is_killed || self.unknown.contains(&task.id) {
                self.call("kill", reference(&task)).await?;
            }
            let protocol = self
                .leader
                .state()
                .await
                .app(&task.app)
                .map(|app| text(&app["healthChecks"][0]["protocol"]));
            let port = task
                .ports
                .first()
                .filter(|_| protocol.is_some_and(|it| !it.is_empty() && it != "COMMAND"));
            let Some(port) = port.filter(|_| task.started_at.is_some() && task.is_healthy.is_none()) else {
                continue;
            };
            if let Ok(Ok(_)) = timeout(TICK, TcpStream::connect(format!("{}:{port}", task.host))).await {
                let note = |other: &mut Task| other.is_healthy = Some(true);
                self.leader
                    .change(|state| {
                        state
                            .tasks
                            .values_mut()
                            .find(|other| other.id == task.id)
                            .map(note)
                    })
                    .await;
                let event =
                    json!({"appId": task.app, "taskId": task.id, "version": task.version, "alive": true});
                self.leader.publish("health_status_changed_event", &event);
            }
        }
        Ok(())
    }
}

fn reference(task: &Task) -> Value {
    json!({"task_id": {"value": task.id}, "agent_id": {"value": task.agent}})
}
