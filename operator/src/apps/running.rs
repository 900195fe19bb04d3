//! Apps as Marathon returns them.

use std::collections::BTreeSet;
use std::fmt::{Formatter, Result as Written};

use mesoscloud_crds::app::TaskFailure;
use serde::de::{DeserializeOwned, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use crate::runtime::beginning::Beginning;

/// Fields that Marathon 1.5 and newer accept, but return under newer names.
const RENAMED: [&str; 5] = [
    "ipAddress",
    "ports",
    "uris",
    "container.docker.network",
    "container.docker.portMappings",
];
/// Fields that contain fields with names that Marathon defines, also in lists.
const WITH_FIELDS: [&str; 7] = [
    "container",
    "container.docker",
    "container.docker.portMappings",
    "container.volumes",
    "container.volumes.persistent",
    "fetch",
    "upgradeStrategy",
];
/// More fields than any Marathon returns for an app.
const MOST_FIELDS: usize = 500;
/// Longest text of a field that is parsed into values, which need up to 40 times as much memory. Marathon cannot store longer apps in
/// ZooKeeper.
const LONGEST_FIELD: usize = 1024 * 1024;
/// Most tasks of an app that are kept.
const MOST_TASKS: usize = 100;
/// Most health checks of an app that are considered.
const MOST_CHECKS: usize = 10;

/// An app in Marathon. To save memory, only the names of most fields are kept.
#[derive(Clone, Debug, Default)]
pub struct RunningApp {
    pub id: String,
    /// Time of the last change, in ISO 8601 with milliseconds, so that its alphabetical order is that of time.
    pub version: String,
    pub instances: i32,
    /// Tasks that were handed to Mesos, but are not running yet.
    pub tasks_staged: i32,
    pub tasks_running: i32,
    pub tasks_healthy: i32,
    /// Right after a change of the leader, tasks are neither healthy nor unhealthy.
    pub tasks_unhealthy: i32,
    /// The first tasks.
    pub tasks: Beginning<Task, MOST_TASKS>,
    pub last_task_failure: Option<TaskFailure>,
    /// Why its next task is waiting.
    pub waits_for: Option<String>,
    deployments: Beginning<Deployment, 10>,
    /// The number of its health checks.
    health_checks: usize,
    /// Time of the last change other than scaling. Older tasks have an earlier definition.
    config_version: String,
    /// The results of its readiness checks, which only exist during a deployment.
    readiness: Beginning<Readiness, MOST_TASKS>,
    env: Box<RawValue>,
    /// Names of the fields that this Marathon supports, including nested ones such as `container.docker.image`. None if only the
    /// summary is known.
    fields: BTreeSet<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Deployment {
    id: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Task {
    pub id: String,
    pub host: String,
    /// Its first ports there.
    pub ports: Beginning<u16, 1>,
    /// The version of the app that it was launched with.
    pub version: String,
    /// Marathon 1.1.1 does not report it.
    state: Option<String>,
    started_at: Option<String>,
    health_check_results: Beginning<Option<CheckResult>, MOST_CHECKS>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Readiness {
    task_id: String,
    ready: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct VersionInfo {
    last_config_change_at: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct CheckResult {
    alive: bool,
    last_failure: Option<String>,
    last_failure_cause: Option<String>,
}

impl Task {
    fn is_running(&self) -> bool {
        let state = self.state.as_deref();
        state.map_or(self.started_at.is_some(), |state| state == "TASK_RUNNING")
    }

    /// The failure of a health check, if that was its latest result. A check without a result has not failed.
    pub fn failed_check(&self) -> Option<TaskFailure> {
        let mut results = self.health_check_results.iter().flatten();
        let failed = results.find(|result| !result.alive && result.last_failure.is_some())?;
        let cause = failed.last_failure_cause.as_deref();
        let cause = cause.unwrap_or("no reason is given");
        Some(TaskFailure {
            message: format!("its health check failed: {cause}"),
            task_id: self.id.clone(),
            host: self.host.clone(),
            timestamp: failed.last_failure.clone()?,
        })
    }
}

impl RunningApp {
    /// What matters of an app that no MarathonApp declares.
    pub fn into_summary(self) -> Self {
        Self {
            tasks: Beginning::default(),
            readiness: Beginning::default(),
            last_task_failure: None,
            env: Box::default(),
            fields: BTreeSet::new(),
            ..self
        }
    }

    pub fn is_deploying(&self) -> bool {
        !self.deployments.is_empty()
    }

    /// Whether a deployment that is under way changes both apps.
    pub fn shares_deployment(&self, other: &Self) -> bool {
        let mut deployments = self.deployments.iter();
        deployments.any(|deployment| other.deployments.contains(deployment))
    }

    /// Whether a task runs with the current definition.
    pub fn has_current_task(&self) -> bool {
        self.tasks
            .iter()
            .any(|task| task.is_running() && task.version >= self.config_version)
    }

    /// Whether a task may be waiting to start.
    pub fn may_wait(&self) -> bool {
        self.is_deploying() || self.tasks_running + self.tasks_staged < self.instances
    }

    /// Serving instances: the healthy ones, if the app has health checks.
    pub fn serving(&self) -> i32 {
        if self.health_checks > 0 {
            self.tasks_healthy
        } else {
            self.tasks_running
        }
    }

    /// Whether one of its tasks runs and has passed all of its checks. `None` while a health check has no result: the task is new, or the
    /// original Marathon has forgotten the results in a change of the leader.
    pub fn is_serving(&self, task: &Task) -> Option<bool> {
        let is_unready = |result: &Readiness| result.task_id == task.id && !result.ready;
        if !task.is_running() || task.failed_check().is_some() || self.readiness.iter().any(is_unready) {
            return Some(false);
        }
        // An earlier definition may have had fewer checks.
        let checks = if task.version < self.config_version {
            self.health_checks.min(1)
        } else {
            self.health_checks
        };
        let results = &task.health_check_results;
        let has_passed = |result: &Option<CheckResult>| result.as_ref().is_some_and(|result| result.alive);
        (results.len() >= checks && results.iter().all(has_passed)).then_some(true)
    }

    /// Whether its variables match this definition.
    pub fn has_variables_of(&self, definition: &Value) -> bool {
        let running: Option<Option<Map<_, _>>> = parse(&self.env);
        let defined = definition["env"].as_object().cloned().unwrap_or_default();
        running.is_some_and(|running| running.unwrap_or_default() == defined)
    }

    /// The fields of a definition that this Marathon ignores because it does not support them. It returns all fields that it supports,
    /// unless they are empty.
    pub fn ignored_fields(&self, definition: &Map<String, Value>) -> Vec<String> {
        if self.fields.is_empty() {
            return Vec::new();
        }
        let renames = self.fields.contains("networks");
        let is_shown = |field: &str| self.fields.contains(field) || renames && RENAMED.contains(&field);
        let (mut ignored, mut rest) = (Vec::new(), vec![(String::new(), definition)]);
        while let Some((path, fields)) = rest.pop() {
            for (name, value) in fields.iter().filter(|(_, value)| !is_empty(value)) {
                let field = format!("{path}{name}");
                if !is_shown(&field) {
                    ignored.push(field);
                } else if self.shows_below(&field) {
                    rest.extend(objects(value).map(|fields| (format!("{field}."), fields)));
                }
            }
        }
        // Items of a list can have the same field.
        let mut known = BTreeSet::new();
        ignored.retain(|field| known.insert(field.clone()));
        ignored
    }

    /// Whether it has fields below this one.
    fn shows_below(&self, field: &str) -> bool {
        let below = format!("{field}.");
        let next = self.fields.range(below.clone()..).next();
        WITH_FIELDS.contains(&field) && next.is_some_and(|next| next.starts_with(&below))
    }
}

/// A field's value; `None` if it is too long or of another type.
fn parse<T: DeserializeOwned>(value: &RawValue) -> Option<T> {
    let text = Some(value.get()).filter(|text| text.len() <= LONGEST_FIELD);
    serde_json::from_str(text?).ok()
}

/// The objects that a value is or contains as a list.
fn objects(value: &Value) -> impl Iterator<Item = &Map<String, Value>> {
    let items = value.as_array().into_iter().flatten();
    items.chain([value]).filter_map(Value::as_object)
}

/// Adds the fields below this one that has such.
fn add_fields(field: &str, value: &Value, all: &mut BTreeSet<String>) {
    for (name, value) in objects(value).flatten().take(MOST_FIELDS) {
        let field = format!("{field}.{name}");
        if WITH_FIELDS.contains(&field.as_str()) {
            add_fields(&field, value, all);
        }
        all.insert(field);
    }
}

/// Whether a field can be left out without changing the app.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(true) | Value::Number(_) | Value::String(_) => false,
    }
}

/// Implemented by hand, because `#[serde(flatten)]` buffers the whole app first, however long it is.
impl<'de> Deserialize<'de> for RunningApp {
    fn deserialize<D: Deserializer<'de>>(shown: D) -> Result<Self, D::Error> {
        struct Shown;
        impl<'de> Visitor<'de> for Shown {
            type Value = RunningApp;

            fn expecting(&self, f: &mut Formatter<'_>) -> Written {
                f.write_str("an app")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut shown: A) -> Result<RunningApp, A::Error> {
                let mut app = RunningApp::default();
                while let Some(field) = shown.next_key::<String>()? {
                    match field.as_str() {
                        "id" => app.id = shown.next_value()?,
                        "version" => app.version = shown.next_value()?,
                        "instances" => app.instances = shown.next_value()?,
                        "tasksStaged" => app.tasks_staged = shown.next_value()?,
                        "tasksRunning" => app.tasks_running = shown.next_value()?,
                        "tasksHealthy" => app.tasks_healthy = shown.next_value()?,
                        "tasksUnhealthy" => app.tasks_unhealthy = shown.next_value()?,
                        "tasks" => app.tasks = shown.next_value()?,
                        "lastTaskFailure" => app.last_task_failure = shown.next_value()?,
                        "deployments" => app.deployments = shown.next_value()?,
                        "healthChecks" => {
                            let checks: Beginning<IgnoredAny, MOST_CHECKS> = shown.next_value()?;
                            app.health_checks = checks.len();
                        }
                        "versionInfo" => {
                            let info: Option<VersionInfo> = shown.next_value()?;
                            app.config_version = info.unwrap_or_default().last_config_change_at;
                        }
                        "readinessCheckResults" => app.readiness = shown.next_value()?,
                        "env" => app.env = shown.next_value()?,
                        "container" | "fetch" | "upgradeStrategy" => {
                            let value: Box<RawValue> = shown.next_value()?;
                            add_fields(&field, &parse(&value).unwrap_or_default(), &mut app.fields);
                        }
                        _ => drop(shown.next_value::<IgnoredAny>()?),
                    }
                    if app.fields.len() < MOST_FIELDS {
                        app.fields.insert(field);
                    }
                }
                Ok(app)
            }
        }
        shown.deserialize_map(Shown)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn app(more: Value) -> RunningApp {
        let mut shown = json!({
            "id": "/web", "instances": 2, "tasksRunning": 2, "tasksHealthy": 1, "healthChecks": [],
            "cmd": null, "container": {"docker": {}}, "deployments": [{"id": "x"}],
        });
        shown
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().unwrap().clone());
        serde_json::from_value(shown).unwrap()
    }

    #[test]
    fn an_app_with_health_checks_serves_when_it_is_healthy() {
        assert_eq!(app(json!({})).serving(), 2);
        assert_eq!(app(json!({"healthChecks": [{"protocol": "HTTP"}]})).serving(), 1);
        assert!(app(json!({})).is_deploying());
    }

    #[test]
    fn a_task_serves_when_it_runs_and_has_passed_all_checks() {
        let (passed, pending) = (json!({"alive": true}), json!({"alive": false}));
        let failed = json!({"alive": false, "lastFailure": "3"});
        let state = |state: &str| json!({"state": state, "healthCheckResults": [passed]});
        let results = |results: Value| json!({"healthCheckResults": results});
        // The number of the app's health checks, the task, and whether it serves.
        for (checks, fields, expected) in [
            (0, json!({}), Some(true)),
            (0, json!({"startedAt": null}), Some(false)),
            (1, state("TASK_RUNNING"), Some(true)),
            (1, state("TASK_STAGING"), Some(false)),
            (1, state("TASK_STARTING"), Some(false)),
            (1, state("TASK_KILLING"), Some(false)),
            (1, state("TASK_UNREACHABLE"), Some(false)),
            (1, state("TASK_LOST"), Some(false)),
            (1, json!({}), None),
            (1, results(json!([null])), None),
            (1, results(json!([pending])), None),
            (2, results(json!([passed])), None),
            (2, results(json!([passed, passed])), Some(true)),
            (2, results(json!([pending, failed])), Some(false)),
            (
                2,
                json!({"version": "1", "healthCheckResults": [passed]}),
                Some(true),
            ),
            (2, json!({"version": "1"}), None),
            (0, json!({"id": "ready"}), Some(true)),
            (0, json!({"id": "unready"}), Some(false)),
        ] {
            let mut task = json!({"id": "web.1", "version": "2", "startedAt": "2"});
            let all = task.as_object_mut().unwrap();
            all.extend(fields.as_object().unwrap().clone());
            let app = app(json!({
                "healthChecks": vec![json!({}); checks], "versionInfo": {"lastConfigChangeAt": "2"}, "tasks": [task],
                "readinessCheckResults": [{"taskId": "ready", "ready": true}, {"taskId": "unready", "ready": false}],
            }));
            assert_eq!(
                app.is_serving(&app.tasks[0]),
                expected,
                "{checks} checks, {fields}"
            );
        }
    }

    #[test]
    fn only_unsupported_fields_are_ignored() {
        let older = json!({"ports": [0], "uris": [], "ipAddress": null});
        let newer = json!({"networks": [{"mode": "host"}], "container": {"docker": {}, "portMappings": []}});
        let bridge = json!({"networks": [{"mode": "container/bridge"}], "container": {"portMappings": [{}]}});
        let (old_names, unknown) = (json!({"ports": [80], "uris": ["x"]}), json!({"colour": "red"}));
        let empty = json!({"networks": [], "tty": false, "container": {"portMappings": []}});
        let shown_below = json!({
            "container": {"docker": {"image": "a", "network": "BRIDGE", "portMappings": []}},
            "upgradeStrategy": {"minimumHealthCapacity": 1}, "labels": {},
        });
        let newer_below = json!({"networks": [], "container": {"docker": {"image": "a"}}});
        let file = json!({"uri": "x", "extract": true});
        let shown_in_lists =
            json!({"fetch": [file], "container": {"volumes": [{"persistent": {"size": 1}}]}});
        let renamed = json!({"uri": "x", "destPath": "y"});
        let disk = json!({"persistent": {"size": 1, "type": "mount"}});
        let newer_in_lists = json!({"fetch": [renamed, renamed], "container": {"volumes": [disk]}});
        let misspelt = json!({
            "container": {"docker": {"image": "a", "portMapping": [{}]}}, "upgradeStrategy": {"minimumHealthCapcity": 0.5},
            "labels": {"a": "b"},
        });
        let unknown_below = [
            "upgradeStrategy.minimumHealthCapcity",
            "container.docker.portMapping",
        ];
        let bridged = json!({"container": {"docker": {"network": "BRIDGE", "portMappings": [{}]}}});
        for (shown, wanted, expected) in [
            (&older, &old_names, &[] as &[&str]),
            (&newer, &old_names, &[]),
            (&older, &bridge, &["networks", "container.portMappings"]),
            (&newer, &bridge, &[]),
            (&older, &empty, &[]),
            (&older, &unknown, &["colour"]),
            (&newer, &unknown, &["colour"]),
            (&shown_below, &misspelt, &unknown_below),
            (&shown_below, &bridged, &[]),
            (&newer_below, &bridged, &[]),
            (
                &shown_in_lists,
                &newer_in_lists,
                &["fetch.destPath", "container.volumes.persistent.type"],
            ),
        ] {
            let ignored = app(shown.clone()).ignored_fields(wanted.as_object().unwrap());
            assert_eq!(ignored, expected, "{shown} {wanted}");
        }
    }

    #[test]
    fn null_means_no_variables() {
        for (shown, wanted, expected) in [
            (json!(null), json!({}), true),
            (json!({"A": "1"}), json!({"A": "1"}), true),
            (json!({"A": "1"}), json!({"A": "2"}), false),
            (json!(null), json!(null), true),
            (json!({"A": "1"}), json!(null), false),
        ] {
            let is_same = app(json!({"env": shown})).has_variables_of(&json!({"env": wanted}));
            assert_eq!(is_same, expected, "{shown} {wanted}");
        }
    }

    #[test]
    fn a_check_has_failed_when_that_was_its_last_result() {
        let at = "2016-05-01T10:00:00.000Z";
        let failure = json!({"alive": false, "lastFailure": at, "lastFailureCause": "refused"});
        for (results, expected) in [
            (json!(null), None),
            (json!([null]), None),
            (json!([{"alive": true, "lastFailure": at}]), None),
            // After a change of the leader, no check has run yet.
            (json!([{"alive": false, "lastFailure": null}]), None),
            (
                json!([{"alive": true}, failure]),
                Some("its health check failed: refused"),
            ),
        ] {
            let task = json!({"id": "web.1", "host": "node", "healthCheckResults": results});
            let failed = serde_json::from_value::<Task>(task).unwrap().failed_check();
            let message = failed.map(|failure| failure.message);
            assert_eq!(message.as_deref(), expected, "{results}");
        }
    }
}
