//! The apps of a Marathon, and their MarathonApps.

use anyhow::{Context as _, Result};
use kube::ResourceExt;
use kube::api::ListParams;
use mesoscloud_crds::MarathonApp;
use reqwest::Method;
use serde_json::{Map, Value};

use crate::cluster::cloud::{Cloud, request_json_if_there};
use crate::output::json::{is_empty, items};

/// Path of all apps with their tasks.
pub const APPS: &str = "/v2/apps?embed=apps.tasks&embed=apps.readiness";
/// Path of the pods, which exist since Marathon 1.4.
const PODS: &str = "/v2/pods/::status";

/// Checks the id of an app, which becomes part of a URL.
pub fn id(text: &str) -> Result<String, &'static str> {
    let id = text.trim_matches('/');
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_part = |part: &str| {
        part.contains(is_alphanumeric) && part.chars().all(|c| is_alphanumeric(c) || "-.".contains(c))
    };
    if id.split('/').all(is_part) {
        return Ok(id.to_owned());
    }
    Err("an app id can only contain lowercase letters, digits, dashes and dots, such as /shop/web")
}

/// An app of a Marathon.
#[derive(Clone, Debug, PartialEq)]
pub struct App {
    /// The app as Marathon's API returns it, which is always an object.
    pub shown: Value,
    /// Its MarathonApp, if it has one.
    pub declared: Option<MarathonApp>,
}

/// An app without a MarathonApp.
impl From<Value> for App {
    fn from(shown: Value) -> Self {
        let declared = None;
        Self { shown, declared }
    }
}

impl App {
    /// Its id, such as `/shop/web`.
    pub fn id(&self) -> &str {
        self.shown["id"].as_str().unwrap_or_default()
    }

    /// Whether this is its id, with or without the first slash.
    pub fn has_id(&self, id: &str) -> bool {
        id.trim_matches('/') == self.id().trim_matches('/')
    }

    /// Instances that should run.
    pub fn instances(&self) -> i64 {
        self.shown["instances"].as_i64().unwrap_or_default()
    }

    /// Instances that serve: the healthy ones, if the app has health checks.
    pub fn serving(&self) -> i64 {
        let is_checked = !is_empty(&self.shown["healthChecks"]);
        let number = if is_checked {
            "tasksHealthy"
        } else {
            "tasksRunning"
        };
        self.shown[number].as_i64().unwrap_or_default()
    }

    /// Whether one of its tasks runs and has passed all of its checks.
    fn is_serving(&self, task: &Value) -> bool {
        // Marathon 1.1.1 does not report the state.
        let state = task["state"].as_str();
        let is_running = state.map_or(task["startedAt"].is_string(), |state| state == "TASK_RUNNING");
        let mut checks = items(&self.shown["healthChecks"]).count();
        if task["version"].as_str() < self.shown["versionInfo"]["lastConfigChangeAt"].as_str() {
            // An earlier definition may have had fewer checks.
            checks = checks.min(1);
        }
        let results = || items(&task["healthCheckResults"]);
        let is_unready = |result: &Value| result["taskId"] == task["id"] && result["ready"] == false;
        is_running
            && results().count() >= checks
            && results().all(|result| result["alive"] == true)
            && !items(&self.shown["readinessCheckResults"]).any(is_unready)
    }

    /// The first port of each task that serves, as `host:port`.
    pub fn addresses(&self) -> Vec<String> {
        let address = |task: &Value| {
            let (host, port) = (task["host"].as_str()?, task["ports"][0].as_u64()?);
            Some(format!("{host}:{port}"))
        };
        let serving = items(&self.shown["tasks"]).filter(|task| self.is_serving(task));
        serving.filter_map(address).collect()
    }
}

/// The names of all MarathonApps in the namespace of a cloud.
pub async fn taken_names(cloud: &Cloud) -> Result<Vec<String>> {
    let declared = declared_beside(cloud).await?;
    Ok(declared.iter().map(ResourceExt::name_any).collect())
}

/// The MarathonApps in the namespace of a cloud.
async fn declared_beside(cloud: &Cloud) -> Result<Vec<MarathonApp>> {
    let declared = cloud.api::<MarathonApp>();
    Ok(declared.list(&ListParams::default()).await?.items)
}

/// The apps of a cloud, in the order of their ids.
pub async fn apps_of(cloud: &Cloud) -> Result<Vec<App>> {
    let mut declared = declared_beside(cloud).await?;
    declared.retain(|app| app.spec.cloud_ref.name == cloud.object.name_any());
    // If two MarathonApps have the same app, the older one owns it.
    declared.sort_by_key(ResourceExt::creation_timestamp);
    read(cloud.request_marathon(Method::GET, APPS).await?, &declared)
}

/// Reads the answer of Marathon's API, and finds the MarathonApp of each app.
pub fn read(mut shown: Value, declared: &[MarathonApp]) -> Result<Vec<App>> {
    let apps = serde_json::from_value(shown.get_mut("apps").map(Value::take).unwrap_or_default());
    let apps: Vec<Map<String, Value>> =
        apps.context("the server is not a Marathon: its response has no apps")?;
    let with_marathon_app = |shown| {
        let mut app = App::from(Value::Object(shown));
        let is_its_own = |declared: &&MarathonApp| {
            let id = declared.spec.app.get("id").and_then(Value::as_str);
            id.is_some_and(|id| app.has_id(id))
        };
        app.declared = declared.iter().find(is_its_own).cloned();
        app
    };
    let mut apps: Vec<_> = apps.into_iter().map(with_marathon_app).collect();
    // Marathon returns them in any order, but the output, including the generated names, has to be the same each time.
    apps.sort_by(|a, b| a.id().cmp(b.id()));
    Ok(apps)
}

/// A pod of Marathon: containers that run side by side. There are no MarathonApps for pods.
#[derive(Debug, PartialEq)]
pub struct Pod {
    /// Its id, such as `/shop/db`.
    pub id: String,
    /// Instances that serve.
    pub serving: i64,
    /// Instances that should run.
    pub instances: i64,
    /// The pod as it was defined.
    pub definition: Value,
}

impl Pod {
    /// Reads what Marathon shows of its status.
    fn read(shown: &Value) -> Self {
        let stable = items(&shown["instances"]).filter(|instance| instance["status"] == "STABLE");
        Self {
            id: shown["id"].as_str().unwrap_or_default().to_owned(),
            serving: stable.count().try_into().unwrap_or_default(),
            instances: shown["spec"]["scaling"]["instances"].as_i64().unwrap_or_default(),
            definition: shown["spec"].clone(),
        }
    }
}

/// The pods of a cloud.
pub async fn pods_of(cloud: &Cloud) -> Result<Vec<Pod>> {
    let (_forward, request) = cloud.marathon(Method::GET, PODS)?;
    let shown = request_json_if_there(request).await?.unwrap_or_default();
    Ok(items(&shown).map(Pod::read).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn instances_of_a_pod_serve_when_they_are_stable() {
        let pod = json!({
            "id": "/shop/db", "spec": {"scaling": {"kind": "fixed", "instances": 3}},
            "instances": [{"status": "STABLE"}, {"status": "DEGRADED"}],
        });
        let expected = Pod {
            id: "/shop/db".to_owned(),
            serving: 1,
            instances: 3,
            definition: pod["spec"].clone(),
        };
        assert_eq!(Pod::read(&pod), expected);
    }

    #[test]
    fn only_tasks_that_serve_have_an_address() {
        let task = |host: &str, state: Option<&str>, version: &str, alive: &[bool]| {
            let results: Vec<_> = alive.iter().map(|alive| json!({"alive": alive})).collect();
            json!({
                "id": host, "host": host, "ports": [80], "state": state, "startedAt": (host != "staged").then_some("2"),
                "version": version, "healthCheckResults": results,
            })
        };
        let running = Some("TASK_RUNNING");
        let tasks = [
            task("healthy", running, "2", &[true, true]),
            task("stateless", None, "2", &[true, true]),
            task("earlier", running, "1", &[true]),
            task("staged", None, "2", &[]),
            task("starting", Some("TASK_STARTING"), "2", &[]),
            task("killing", Some("TASK_KILLING"), "2", &[true, true]),
            task("unreachable", Some("TASK_UNREACHABLE"), "2", &[true, true]),
            task("unchecked", running, "2", &[true]),
            task("unhealthy", running, "2", &[true, false]),
            task("unready", running, "2", &[true, true]),
        ];
        let mut app = App::from(json!({
            "healthChecks": [{}, {}], "versionInfo": {"lastConfigChangeAt": "2"}, "tasks": tasks,
            "readinessCheckResults": [{"taskId": "unready", "ready": false}],
        }));
        assert_eq!(app.addresses(), ["healthy:80", "stateless:80", "earlier:80"]);
        app.shown["healthChecks"] = json!([]);
        let unchecked = ["healthy:80", "stateless:80", "earlier:80", "unchecked:80"];
        assert_eq!(app.addresses(), unchecked);
    }

    #[test]
    fn instances_serve_when_they_run_and_pass_their_checks() {
        let serving = |checks: Value| {
            let shown = json!({"instances": 2, "tasksRunning": 2, "tasksHealthy": 1, "healthChecks": checks});
            App::from(shown).serving()
        };
        assert_eq!((serving(json!([])), serving(json!([{}]))), (2, 1));
    }
}
