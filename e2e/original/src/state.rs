//! The apps and their tasks.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::settings::Settings;

#[derive(Default, Serialize, Deserialize)]
pub struct State {
    pub framework: Option<String>,
    /// The version of the root group.
    pub version: Option<Timestamp>,
    /// All versions of each app as the API shows them, the present one last.
    pub apps: BTreeMap<String, Vec<Value>>,
    /// By the ids of their instances. An ended one stays until its instance has another, or is given up.
    pub tasks: BTreeMap<String, Task>,
    /// The id of each app's deployment.
    pub deployments: BTreeMap<String, String>,
    /// The app of each instance that a cancelled deployment has left waiting for a task. One whose own node is gone is forgotten.
    pub waiting: BTreeMap<String, String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Task {
    pub id: String,
    pub app: String,
    pub version: String,
    pub agent: String,
    pub host: String,
    /// Those of the agent's attributes that are texts.
    pub attributes: Vec<(String, String)>,
    pub ports: Vec<u64>,
    pub state: String,
    pub staged_at: Timestamp,
    pub started_at: Option<Timestamp>,
    pub is_killed: bool,
    /// The volume's path in the container, and its UUID.
    pub volume: Option<(String, String)>,
    /// As in the original, it is not stored.
    #[serde(skip)]
    pub is_healthy: Option<bool>,
}

impl Task {
    pub fn is_active(&self) -> bool {
        is_active(&self.state)
    }

    pub fn persistence_id(&self) -> Option<String> {
        let (path, uuid) = self.volume.as_ref()?;
        Some(format!("{}#{path}#{uuid}", safe_path(&self.app)))
    }
}

pub fn is_active(state: &str) -> bool {
    [
        "TASK_STAGING",
        "TASK_STARTING",
        "TASK_RUNNING",
        "TASK_KILLING",
        "TASK_UNREACHABLE",
    ]
    .contains(&state)
}

/// `/shop/web` → `shop_web`.
pub fn safe_path(id: &str) -> String {
    id.trim_start_matches('/').replace('/', "_")
}

/// A UUID with the version of the original's, which are made from the time.
pub fn time_uuid() -> Uuid {
    uuid::Builder::from_bytes(Uuid::new_v4().into_bytes())
        .with_version(uuid::Version::Mac)
        .into_uuid()
}

pub fn instance_id(app: &str) -> String {
    format!("{}.instance-{}", safe_path(app), time_uuid())
}

pub fn shown(time: Timestamp) -> String {
    format!("{time:.3}")
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// `base` with the fields of `more`.
pub fn merged(mut base: Value, more: &Value) -> Value {
    for (name, value) in more.as_object().into_iter().flatten() {
        base[name] = value.clone();
    }
    base
}

impl State {
    pub fn app(&self, id: &str) -> Option<&Value> {
        self.apps.get(id)?.last()
    }

    pub fn tasks_of<'a>(&'a self, app: &'a str) -> impl Iterator<Item = &'a Task> {
        self.tasks.values().filter(move |task| task.app == app)
    }

    /// Begins the deployment of a change, and returns its version and its id.
    pub fn deploy(&mut self, id: &str) -> (String, String) {
        let (version, deployment) = (Timestamp::now(), Uuid::new_v4().to_string());
        self.version = Some(version);
        self.waiting.retain(|_, app| app != id);
        self.deployments.insert(id.to_owned(), deployment.clone());
        (shown(version), deployment)
    }

    /// Ends a deployment without undoing it.
    pub fn cancel(&mut self, settings: &Settings, deployment: &str) {
        for app in self.missing() {
            if settings.reuses_instances() && self.deployments.get(&app).is_some_and(|id| id == deployment) {
                self.waiting.insert(instance_id(&app), app);
            }
        }
        self.deployments.retain(|_, id| id != deployment);
    }

    /// The scale check. It counts the instances that wait, and kills those that run (`SchedulerActions.scala`).
    pub fn kill_surplus(&mut self) {
        for id in self.apps.keys().filter(|id| !self.deployments.contains_key(*id)) {
            let waiting = self.waiting.values().filter(|app| *app == id).count();
            let kept = self.instances(id).saturating_sub(waiting);
            let running = self
                .tasks
                .values_mut()
                .filter(|task| task.app == *id && task.is_active() && !task.is_killed);
            running.skip(kept).for_each(|task| task.is_killed = true);
        }
    }

    /// Creates an app, or changes the fields that `body` has.
    pub fn put(&mut self, settings: &Settings, id: &str, body: &Value) -> (String, String) {
        let (version, deployment) = self.deploy(id);
        let before = self.app(id).cloned();
        let mut app = merged(before.clone().unwrap_or_else(|| template(settings)), body);
        let first_port = 10_000 + 10 * self.apps.values().map(Vec::len).sum::<usize>();
        complete(&mut app, settings.is_old, first_port);
        let own = json!({"id": id, "version": version, "instances": app["instances"]});
        let app = merged(app, &own);
        let scaled = before
            .map(|before| merged(before, &own))
            .filter(|before| *before == app);
        let changed_at = scaled.map_or(json!(version), |it| {
            it["versionInfo"]["lastConfigChangeAt"].clone()
        });
        let info = json!({"versionInfo": {"lastScalingAt": version, "lastConfigChangeAt": changed_at}});
        self.apps
            .entry(id.to_owned())
            .or_default()
            .push(merged(app, &info));
        (version, deployment)
    }

    /// The tasks that count for an app: during a deployment, only those of its present configuration.
    fn current<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a Task> {
        let app = self.app(id).filter(|_| self.deployments.contains_key(id));
        let since = app
            .map(|app| text(&app["versionInfo"]["lastConfigChangeAt"]))
            .unwrap_or_default();
        self.tasks_of(id)
            .filter(move |task| task.is_active() && !task.is_killed && task.version >= since)
    }

    fn instances(&self, id: &str) -> usize {
        let instances = self.app(id).and_then(|app| app["instances"].as_u64());
        instances.unwrap_or_default().try_into().unwrap_or_default()
    }

    /// An app for each task that is missing.
    pub fn missing(&self) -> Vec<String> {
        let missing = |id: &String| {
            let stopped = self
                .tasks_of(id)
                .filter(|task| !task.is_active() && task.volume.is_some());
            vec![
                id.clone();
                self.instances(id)
                    .saturating_sub(self.current(id).count() + stopped.count())
            ]
        };
        self.apps.keys().flat_map(missing).collect()
    }

    /// Marks the tasks that are too many, and ends the deployments that are complete.
    pub fn settle(&mut self) {
        for id in self.deployments.keys().cloned().collect::<Vec<_>>() {
            let has_checks = self
                .app(&id)
                .is_some_and(|app| !list(&app["healthChecks"]).is_empty());
            let is_ready =
                |task: &&Task| task.started_at.is_some() && (!has_checks || task.is_healthy == Some(true));
            let kept = self.current(&id).filter(is_ready).take(self.instances(&id));
            let kept: Vec<String> = kept.map(|task| task.id.clone()).collect();
            if kept.len() == self.instances(&id) {
                let others = self
                    .tasks
                    .values_mut()
                    .filter(|task| task.app == id && !kept.contains(&task.id));
                others.for_each(|task| task.is_killed = true);
                if !self.tasks_of(&id).any(|task| task.is_killed && task.is_active()) {
                    self.deployments.remove(&id);
                }
            }
        }
        self.tasks
            .retain(|_, task| task.is_active() || task.volume.is_some() || !task.is_killed);
    }
}

/// A recorded app that has nothing but defaults.
fn template(settings: &Settings) -> Value {
    let apps = list(&settings.recorded["groups"]["apps"]);
    let app = apps
        .iter()
        .find(|app| app["id"] == "/again" || app["id"] == "/g/a");
    let mut app = merged(
        app.cloned().unwrap_or_default(),
        &json!({"instances": 1, "cpus": 1.0, "mem": 128.0}),
    );
    app["portDefinitions"][0]["port"] = json!(0);
    if !settings.is_old {
        app["role"] = json!(settings.role);
    }
    if let Some(fields) = app.as_object_mut() {
        fields.retain(|name, _| !["tasks", "deployments", "lastTaskFailure"].contains(&name.as_str()));
    }
    app
}

/// Gives ports and health checks their defaults.
fn complete(app: &mut Value, is_old: bool, first_port: usize) {
    let ports = list(&app["portDefinitions"])
        .iter()
        .zip(first_port..)
        .map(|(port, free)| {
            let mut port = merged(json!({"port": 0, "protocol": "tcp"}), port);
            if port["port"] == 0 {
                port["port"] = json!(free);
            }
            port
        });
    app["portDefinitions"] = ports.collect();
    if is_old {
        app["ports"] = list(&app["portDefinitions"])
            .iter()
            .map(|port| port["port"].clone())
            .collect();
    }
    for check in app
        .get_mut("healthChecks")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let mut defaults = json!({
            "protocol": "HTTP", "gracePeriodSeconds": 300, "intervalSeconds": 60, "timeoutSeconds": 20, "maxConsecutiveFailures": 3,
        });
        if check["protocol"] != "COMMAND" {
            defaults["portIndex"] = json!(0);
        }
        *check = merged(defaults, check);
    }
}
