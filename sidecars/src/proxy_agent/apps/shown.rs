//! An app as Marathon returns it, in the form of any version since 1.1.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_common::app::lenient::or_default;
use mesoscloud_common::app::ports::{Declared, PortFields};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use super::ports::former_indexes;

pub type FormerPorts = BTreeMap<String, Vec<Declared>>;

/// What the proxy needs to know of an app.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ShownApp {
    pub id: String,
    /// The time of its last change. Versions sort alphabetically.
    pub version: String,
    #[serde(deserialize_with = "or_default")]
    version_info: VersionInfo,
    #[serde(deserialize_with = "or_default")]
    health_checks: Vec<HealthCheck>,
    #[serde(deserialize_with = "or_default")]
    readiness_checks: Vec<IgnoredAny>,
    #[serde(deserialize_with = "or_default")]
    readiness_check_results: Vec<Readiness>,
    #[serde(deserialize_with = "or_default")]
    deployments: Vec<IgnoredAny>,
    pub tasks: Vec<ShownTask>,
    #[serde(skip)]
    pub fields: PortFields,
    /// The ports of its earlier definitions that tasks still have, by version, as far as they are known.
    #[serde(skip)]
    pub former_ports: FormerPorts,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct VersionInfo {
    last_config_change_at: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct HealthCheck {
    protocol: Option<String>,
    port_index: Option<usize>,
    port: Option<u64>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Readiness {
    task_id: String,
    ready: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ShownTask {
    pub id: String,
    host: String,
    #[serde(deserialize_with = "or_default")]
    ports: Vec<u16>,
    #[serde(deserialize_with = "or_default")]
    ip_addresses: Vec<IpAddress>,
    version: String,
    /// Marathon 1.1 does not report it.
    state: Option<String>,
    started_at: Option<String>,
    #[serde(deserialize_with = "or_default")]
    health_check_results: Vec<Option<CheckResult>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct IpAddress {
    ip_address: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct CheckResult {
    alive: bool,
    last_failure: Option<String>,
}

/// What Marathon's checks say about a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It does not run, is being killed, or has failed a check.
    Unfit,
    /// A health check has no result: the task is new, or the original Marathon has forgotten the results in a change of its leader.
    HealthUnknown,
    /// It is healthy, but has no result of the readiness check, although a deployment is under way. The check is yet to come, or the
    /// deployment is busy with other apps.
    ReadinessUnknown,
    /// It runs, and has passed all checks.
    Fit,
}

impl ShownApp {
    pub fn parse(app: &RawValue) -> serde_json::Result<Self> {
        Ok(Self {
            fields: PortFields::of(app),
            ..Self::deserialize(app)?
        })
    }

    /// Whether a health check sends plain HTTP to this port.
    pub fn is_checked_by_http(&self, index: usize, port: &Declared) -> bool {
        self.health_checks.iter().any(|check| {
            let is_its_port = match check.port {
                Some(number) => [port.container_port, port.host_port, port.port].contains(&Some(number)),
                None => check.port_index.unwrap_or(0) == index,
            };
            is_its_port && matches!(check.protocol.as_deref(), None | Some("HTTP" | "MESOS_HTTP"))
        })
    }

    pub fn verdict(&self, task: &ShownTask) -> Verdict {
        let state = task.state.as_deref();
        let is_running = state.map_or(task.started_at.is_some(), |state| state == "TASK_RUNNING");
        let results = || task.health_check_results.iter().flatten();
        let readiness = || {
            self.readiness_check_results
                .iter()
                .filter(|result| result.task_id == task.id)
        };
        if !is_running
            || results().any(|result| !result.alive && result.last_failure.is_some())
            || readiness().any(|result| !result.ready)
        {
            return Verdict::Unfit;
        }
        let is_current = self.is_current(task);
        // An earlier definition may have had fewer checks.
        let checks = self
            .health_checks
            .len()
            .min(if is_current { usize::MAX } else { 1 });
        let passed = results().filter(|result| result.alive).count();
        if passed < checks.max(task.health_check_results.len()) {
            Verdict::HealthUnknown
        } else if is_current && self.checks_readiness() && readiness().next().is_none() {
            Verdict::ReadinessUnknown
        } else {
            Verdict::Fit
        }
    }

    fn is_current(&self, task: &ShownTask) -> bool {
        task.version >= self.version_info.last_config_change_at
    }

    /// The versions of the tasks that have an earlier definition.
    pub fn former_versions(&self) -> BTreeSet<String> {
        let former = self.tasks.iter().filter(|task| !self.is_current(task));
        former.map(|task| task.version.clone()).collect()
    }

    /// The host and the port at which a task has each of these ports, which are the app's present ones.
    pub fn endpoints<'a>(&self, task: &'a ShownTask, ports: &[Declared]) -> Vec<Option<(&'a str, u16)>> {
        let Some(former) = self.former_ports.get(&task.version) else {
            return task.endpoints(ports);
        };
        let endpoints = task.endpoints(former);
        let indexes = former_indexes(ports, former).into_iter();
        indexes.map(|index| endpoints[index?]).collect()
    }

    fn checks_readiness(&self) -> bool {
        !self.readiness_checks.is_empty() && !self.deployments.is_empty()
    }

    /// Whether the result of a readiness check is awaited, which no event reports.
    pub fn awaits_readiness(&self) -> bool {
        let is_unknown = |task| self.verdict(task) == Verdict::ReadinessUnknown;
        self.readiness_check_results.iter().any(|result| !result.ready) || self.tasks.iter().any(is_unknown)
    }
}

impl ShownTask {
    /// The host and the port at which each of these ports of its definition is reached. A port of the node is preferred to the task's own address.
    fn endpoints(&self, ports: &[Declared]) -> Vec<Option<(&str, u16)>> {
        let mut host_ports = self.ports.iter();
        let mut own = self
            .ip_addresses
            .iter()
            .filter_map(|own| own.ip_address.as_deref());
        let own = own.find(|address| !address.contains(':'));
        let endpoint = |port: &Declared| match (port.container_port, port.host_port) {
            (Some(number), None) => Some((own?, u16::try_from(number).ok()?)),
            _ => Some((self.host.as_str(), *host_ports.next()?)),
        };
        let endpoints = ports.iter().map(endpoint);
        endpoints
            .map(|found| found.filter(|(_, port)| *port > 0))
            .collect()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::value::to_raw_value;
    use serde_json::{Value, json};

    use super::*;

    pub fn shown(app: &Value) -> ShownApp {
        ShownApp::parse(&to_raw_value(app).unwrap()).unwrap()
    }

    #[test]
    fn only_a_running_task_that_has_passed_all_checks_is_fit() {
        let (alive, failed) = (
            json!({"alive": true}),
            json!({"alive": false, "lastFailure": "2"}),
        );
        let checked = |count: usize| json!({"healthChecks": vec![json!({}); count]});
        let running = |results: Value| json!({"state": "TASK_RUNNING", "healthCheckResults": results});
        let deploying = |ready: Option<bool>| {
            let results = Vec::from_iter(ready.map(|ready| json!({"taskId": "t", "ready": ready})));
            json!({"readinessChecks": [{}], "deployments": [{}], "readinessCheckResults": results})
        };
        let changed = json!({"healthChecks": [{}, {}], "versionInfo": {"lastConfigChangeAt": "2"}});
        for (mut app, mut task, expected) in [
            (checked(0), running(json!([])), Verdict::Fit),
            (checked(0), json!({"state": "TASK_STARTING"}), Verdict::Unfit),
            (
                checked(1),
                json!({"state": "TASK_KILLING", "healthCheckResults": [alive]}),
                Verdict::Unfit,
            ),
            // Marathon 1.1 has no state, and null for a result that is missing.
            (checked(0), json!({"startedAt": null}), Verdict::Unfit),
            (
                checked(1),
                json!({"startedAt": "1", "healthCheckResults": [null]}),
                Verdict::HealthUnknown,
            ),
            (
                checked(1),
                json!({"startedAt": "1", "healthCheckResults": [alive]}),
                Verdict::Fit,
            ),
            (checked(1), running(json!([])), Verdict::HealthUnknown),
            (
                checked(1),
                running(json!([{"alive": false}])),
                Verdict::HealthUnknown,
            ),
            (checked(2), running(json!([alive])), Verdict::HealthUnknown),
            (checked(2), running(json!([alive, failed])), Verdict::Unfit),
            (changed, running(json!([alive])), Verdict::Fit),
            (deploying(None), running(json!([])), Verdict::ReadinessUnknown),
            (deploying(Some(false)), running(json!([])), Verdict::Unfit),
            (deploying(Some(true)), running(json!([])), Verdict::Fit),
            (json!({"readinessChecks": [{}]}), running(json!([])), Verdict::Fit),
        ] {
            (task["id"], task["version"]) = (json!("t"), json!("1"));
            app["tasks"] = json!([task]);
            let read = shown(&app);
            assert_eq!(read.verdict(&read.tasks[0]), expected, "{app}");
        }
    }

    #[test]
    fn a_port_without_one_of_the_node_is_reached_at_the_tasks_own_address() {
        let mappings = json!([{"containerPort": 80}, {"containerPort": 81, "hostPort": 0}, {"containerPort": 82, "hostPort": 0}]);
        let own = json!([{"ipAddress": "fd00::7"}, {"ipAddress": "10.0.0.7"}]);
        let task = json!({"host": "node", "ports": [31000], "ipAddresses": own});
        let app = shown(&json!({"container": {"portMappings": mappings}, "tasks": [task]}));
        let ports: Vec<_> = app.fields.declared().collect();
        let expected = [Some(("10.0.0.7", 80)), Some(("node", 31000)), None];
        assert_eq!(app.tasks[0].endpoints(&ports), expected);
    }
}
