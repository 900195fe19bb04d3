//! The state of an app and of its tasks.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::envelopes::Identified;
use super::serving::{Verdict, serving};
use crate::beginning::Beginning;
use crate::lenient::nullable;
use crate::limits::{MAX_HEALTH_CHECKS, MAX_PORTS};
use crate::ports::Declared;
use crate::task::{IpAddress, TaskState};

/// An app without its definition, and with its first `TASKS` tasks.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", bound = "")]
pub struct AppState<const TASKS: usize = 100_000> {
    pub id: String,
    /// The time of the last change, in ISO 8601 with milliseconds, so that versions sort alphabetically.
    #[serde(deserialize_with = "nullable")]
    pub version: String,
    pub instances: i32,
    /// Tasks that were handed to Mesos, but are not running yet.
    #[serde(deserialize_with = "nullable")]
    pub tasks_staged: i32,
    #[serde(deserialize_with = "nullable")]
    pub tasks_running: i32,
    #[serde(deserialize_with = "nullable")]
    pub tasks_healthy: i32,
    /// Right after a change of the leader, tasks are neither healthy nor unhealthy.
    #[serde(deserialize_with = "nullable")]
    pub tasks_unhealthy: i32,
    pub tasks: Beginning<Task, TASKS>,
    pub last_task_failure: Option<Failure>,
    deployments: Beginning<Identified, 10>,
    version_info: Option<VersionInfo>,
    health_checks: Beginning<HealthCheck, MAX_HEALTH_CHECKS>,
    readiness_checks: Beginning<IgnoredAny, 1>,
    /// These results exist only during a deployment.
    readiness_check_results: Beginning<Readiness, TASKS>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct VersionInfo {
    last_config_change_at: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct HealthCheck {
    protocol: Option<String>,
    port_index: Option<i64>,
    port: Option<i64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Readiness {
    task_id: String,
    ready: bool,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Failure {
    #[serde(deserialize_with = "nullable")]
    pub message: String,
    pub task_id: String,
    #[serde(deserialize_with = "nullable")]
    pub host: String,
    pub timestamp: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Task {
    pub id: String,
    /// The version of the app that it was launched with.
    #[serde(deserialize_with = "nullable")]
    pub version: String,
    pub started_at: Option<String>,
    #[serde(deserialize_with = "nullable")]
    host: String,
    ports: Beginning<u16, MAX_PORTS>,
    ip_addresses: Beginning<IpAddress, 8>,
    /// Marathon 1.1 does not report it.
    state: Option<TaskState>,
    /// Early versions have `null` for a check without a result.
    health_check_results: Beginning<Option<CheckResult>, MAX_HEALTH_CHECKS>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct CheckResult {
    alive: bool,
    last_failure: Option<String>,
    last_failure_cause: Option<String>,
}

impl Task {
    pub fn is_running(&self) -> bool {
        self.state
            .map_or(self.started_at.is_some(), |state| state == TaskState::Running)
    }

    /// The failure of a health check, if that was its latest result. A check without a result has not failed.
    pub fn failed_check(&self) -> Option<Failure> {
        let mut results = self.health_check_results.iter().flatten();
        let failed = results.find(|result| !result.alive && result.last_failure.is_some())?;
        let cause = failed.last_failure_cause.as_deref();
        let cause = cause.unwrap_or("no reason is given");
        Some(Failure {
            message: format!("its health check failed: {cause}"),
            task_id: self.id.clone(),
            host: self.host.clone(),
            timestamp: failed.last_failure.clone()?,
        })
    }

    /// Its first port on its slave, as `host:port`.
    pub fn address(&self) -> Option<String> {
        Some(format!("{}:{}", self.host, self.ports.first()?))
    }

    /// The host and the port at which each of these ports of its definition is reached. A port of the node is preferred to the task's own address.
    pub fn endpoints(&self, ports: &[Declared]) -> Vec<Option<(&str, u16)>> {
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

impl<const TASKS: usize> AppState<TASKS> {
    /// Only the app's id, version and deployments.
    #[must_use]
    pub fn into_summary(self) -> Self {
        Self {
            id: self.id,
            version: self.version,
            deployments: self.deployments,
            ..Self::default()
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

    /// Whether a task may be waiting to start.
    pub fn may_wait(&self) -> bool {
        self.is_deploying() || self.tasks_running + self.tasks_staged < self.instances
    }

    /// Marathon's count of the healthy instances, or of the running ones if the app has no health checks, without those that fail their
    /// readiness check. Counting the tasks would miss those beyond the limit.
    pub fn serving(&self) -> i32 {
        let counted = if self.health_checks.is_empty() {
            self.tasks_running
        } else {
            // The last result of an unreachable task can still count as healthy.
            self.tasks_healthy.min(self.tasks_running)
        };
        let unready = self
            .tasks
            .iter()
            .filter(|task| self.is_ready(task) == Some(false));
        let unready = unready.map(|task| i32::from(task.is_running() && self.is_healthy(task)));
        counted.saturating_sub(unready.sum()).max(0)
    }

    /// Whether a task has the current definition, apart from the number of instances.
    pub fn is_current(&self, task: &Task) -> bool {
        let info = self.version_info.as_ref();
        info.is_none_or(|info| task.version >= info.last_config_change_at)
    }

    fn is_healthy(&self, task: &Task) -> bool {
        // An earlier definition may have had fewer checks.
        let max_checks = if self.is_current(task) { usize::MAX } else { 1 };
        let results = &task.health_check_results;
        let passed = results.iter().flatten().filter(|result| result.alive).count();
        passed >= self.health_checks.len().min(max_checks).max(results.len())
    }

    /// `None` without a result of a readiness check.
    fn is_ready(&self, task: &Task) -> Option<bool> {
        let results = self.readiness_check_results.iter();
        results
            .filter(|it| it.task_id == task.id)
            .map(|it| it.ready)
            .min()
    }

    pub fn verdict(&self, task: &Task) -> Verdict {
        let is_ready = self.is_ready(task);
        let checks_readiness = !self.readiness_checks.is_empty() && self.is_deploying();
        if !task.is_running() || task.failed_check().is_some() || is_ready == Some(false) {
            Verdict::Unfit
        } else if !self.is_healthy(task) {
            Verdict::HealthUnknown
        } else if self.is_current(task) && checks_readiness && is_ready.is_none() {
            Verdict::ReadinessUnknown
        } else {
            Verdict::Fit
        }
    }

    /// The addresses of the tasks that are [`serving`].
    pub fn addresses(&self, has_served: impl Fn(&Task) -> bool) -> Vec<String> {
        let tasks = self.tasks.iter().collect();
        let tasks = serving(tasks, |task| self.verdict(task), |task| has_served(task));
        tasks.into_iter().filter_map(Task::address).collect()
    }

    /// Whether a health check sends plain HTTP to this port.
    pub fn is_checked_by_http(&self, index: usize, port: &Declared) -> bool {
        self.health_checks.iter().any(|check| {
            let is_its_port = match check.port {
                Some(number) => {
                    [port.container_port, port.host_port, port.port].contains(&Some(number.cast_unsigned()))
                }
                None => usize::try_from(check.port_index.unwrap_or(0)) == Ok(index),
            };
            is_its_port && matches!(check.protocol.as_deref(), None | Some("HTTP" | "MESOS_HTTP"))
        })
    }

    /// Whether the result of a readiness check is awaited, which no event reports.
    pub fn awaits_readiness(&self) -> bool {
        let is_unknown = |task| self.verdict(task) == Verdict::ReadinessUnknown;
        self.readiness_check_results.iter().any(|result| !result.ready) || self.tasks.iter().any(is_unknown)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn state(app: &Value) -> AppState {
        AppState::deserialize(app).unwrap()
    }

    #[test]
    fn only_instances_that_pass_their_checks_count() {
        for (checks, is_ready, expected) in [(0, true, 3), (0, false, 2), (1, true, 1), (1, false, 1)] {
            let app = json!({
                "tasksRunning": 3, "tasksHealthy": 1, "tasksStaged": null, "healthChecks": vec![json!({}); checks],
                "tasks": [{"id": "t", "startedAt": "1", "version": null}], "readinessCheckResults": [{"taskId": "t", "ready": is_ready}],
            });
            assert_eq!(state(&app).serving(), expected, "{app}");
        }
    }

    #[test]
    fn an_unreachable_task_does_not_count_even_if_its_last_result_was_healthy() {
        let app = json!({"tasksRunning": 0, "tasksHealthy": 1, "healthChecks": [{}]});
        assert_eq!(state(&app).serving(), 0);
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
            json!({"readinessChecks": [{}], "deployments": [{"id": "d"}], "readinessCheckResults": results})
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
            let read = state(&app);
            assert_eq!(read.verdict(&read.tasks[0]), expected, "{app}");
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
