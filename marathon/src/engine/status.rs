//! What Mesos reports of tasks.

use mesoscloud_marathon_api::definition::Absence;
use serde_json::{Value, json};

use super::effects::Key;
use super::state::State;
use super::task::Task;

/// The states in which a task has ended. Any other one, also one that is not known here, leaves it as it is.
const ENDED: [&str; 9] = [
    "TASK_FINISHED",
    "TASK_FAILED",
    "TASK_KILLED",
    "TASK_ERROR",
    "TASK_LOST",
    "TASK_DROPPED",
    "TASK_GONE",
    "TASK_GONE_BY_OPERATOR",
    "TASK_UNKNOWN",
];

impl State {
    /// Handles a task's status, which Mesos sends when it changes, or when it was asked for.
    pub(super) fn update_task(&mut self, status: &Value) {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (id, kind) = (text(&status["task_id"]["value"]), text(&status["state"]));
        let message = text(&status["message"]);
        let has_ended = ENDED.contains(&kind.as_str());
        // Mesos only says since when if the agent may come back.
        let is_unreachable = kind == "TASK_LOST" && status["unreachable_time"].is_object();
        if kind == "TASK_LOST" {
            // The task may still run there when the agent comes back.
            self.agents.remove(&text(&status["agent_id"]["value"]));
        }
        if let Some(mut task) = self.tasks.get(&id).cloned() {
            let app = task.app.clone();
            let since = task.unreachable_since;
            task.unreachable_since = is_unreachable.then(|| since.unwrap_or(self.now));
            if task.unreachable_since != since {
                self.effects.changed.insert(Key::Tasks(app.clone()));
            }
            let absence = self.absence(&task);
            task.is_inactive = absence == Some(Absence::Replaced);
            let (kind, has_ended) = match absence {
                Some(Absence::Awaited | Absence::Replaced) => ("TASK_UNREACHABLE".to_owned(), false),
                Some(Absence::Expunged) | None => (kind, has_ended),
            };
            let is_news = kind != task.state;
            task.state.clone_from(&kind);
            let addresses = ip_addresses(status);
            if !addresses.is_empty() {
                task.ip_addresses = addresses;
            }
            if has_ended {
                self.tasks.remove(&id);
                self.effects.changed.insert(Key::Tasks(app.clone()));
                // A launch that the master refused says nothing about the app. What an agent refuses would fail there again.
                let was_refused = task.started_at.is_none() && status["source"] == "SOURCE_MASTER";
                if kind != "TASK_LOST" || !was_refused {
                    self.record_end(&task, &kind, &message);
                }
                // Constraints may allow what they refused.
                self.asked_for.remove(&app);
            } else if is_news {
                if kind == "TASK_RUNNING" && task.started_at.is_none() {
                    task.started_at = Some(self.now);
                    self.effects.changed.insert(Key::Tasks(app.clone()));
                }
                self.tasks.insert(task.clone());
            }
            if is_news {
                self.publish_status(&task, &kind, &message);
                if task.is_inactive {
                    self.publish_instance(&task, "UnreachableInactive");
                }
            }
            // Mesos makes the COMMAND checks itself.
            if let Some(is_healthy) = status["healthy"].as_bool().filter(|_| !has_ended) {
                for (index, check) in task.checks.iter().enumerate() {
                    if !check.is_made_by_marathon() {
                        let result = if is_healthy { Ok(()) } else { Err(message.clone()) };
                        self.record_health(&id, index, result);
                    }
                }
            }
            self.touched.insert(app);
        } else if !has_ended && kind != "TASK_KILLING" && kind != "TASK_UNREACHABLE" {
            // Its launch was never stored, or Mesos has said before that it was lost.
            tracing::warn!("killing the unknown task {id}");
            let call = json!({"type": "KILL", "kill": {"task_id": status["task_id"], "agent_id": status["agent_id"]}});
            self.effects.call(&call);
        }
        // It is sent again until it is acknowledged.
        if status["uuid"].is_string() {
            self.effects.call(&json!({"type": "ACKNOWLEDGE", "acknowledge": {
                "task_id": status["task_id"], "agent_id": status["agent_id"], "uuid": status["uuid"],
            }}));
        }
    }

    /// Publishes a change of a task. `kind` is Mesos' word for its new state.
    fn publish_status(&mut self, task: &Task, kind: &str, message: &str) {
        self.effects.publish(
            "status_update_event",
            json!({
                "slaveId": task.slave, "taskId": task.id, "taskStatus": kind, "message": message, "appId": task.app,
                "host": task.host, "ipAddresses": task.ip_addresses, "ports": task.ports, "version": task.version,
            }),
        );
        let condition = kind.strip_prefix("TASK_").unwrap_or(kind).to_lowercase();
        let first = condition.get(..1).unwrap_or_default().to_uppercase();
        let condition = format!("{first}{}", condition.get(1..).unwrap_or_default());
        self.publish_instance(task, &condition);
    }

    /// Publishes the condition of an instance. While it is scheduled, nobody knows where it will run.
    pub(super) fn publish_instance(&mut self, task: &Task, condition: &str) {
        let is_placed = condition != "Scheduled";
        self.effects.publish(
            "instance_changed_event",
            json!({
                "instanceId": task.instance_id(), "condition": condition, "runSpecId": task.app,
                "agentId": is_placed.then_some(&task.slave), "host": is_placed.then_some(&task.host),
                "runSpecVersion": task.version,
            }),
        );
    }

    /// Delays the next launch if a task has ended by itself, and keeps a failure to show it with the app.
    fn record_end(&mut self, task: &Task, kind: &str, message: &str) {
        let Some(app) = self.apps.get(&task.app) else {
            return;
        };
        if kind != "TASK_KILLED" {
            self.backoff.increase(app, self.now);
        }
        // Another task of the same instance follows, unless there are enough instances.
        let count = self.active_tasks_of(&app.id).len();
        let vacant = self.vacant.entry(app.id.clone()).or_default();
        let count = count + vacant.len();
        if i32::try_from(count).is_ok_and(|count| count < app.instances) {
            vacant.extend(task.next_id());
        }
        if !matches!(kind, "TASK_KILLED" | "TASK_FINISHED") {
            self.record_failure(task, kind, message);
        }
    }

    /// Keeps how a task failed, to show it with the app.
    pub(super) fn record_failure(&mut self, task: &Task, kind: &str, message: &str) {
        let failure = json!({
            "appId": task.app, "host": task.host, "message": message, "state": kind, "taskId": task.id,
            "timestamp": self.now, "version": task.version, "slaveId": task.slave,
        });
        self.failures.insert(task.app.clone(), failure);
        self.effects.changed.insert(Key::Tasks(task.app.clone()));
    }
}

/// The addresses of a task's container, as Marathon's API shows them.
fn ip_addresses(status: &Value) -> Vec<Value> {
    let networks = status["container_status"]["network_infos"].as_array();
    let networks = networks.into_iter().flatten();
    let addresses = networks.filter_map(|network| network["ip_addresses"].as_array());
    addresses
        .flatten()
        .map(|address| {
            let protocol = address["protocol"].as_str().unwrap_or("IPv4");
            json!({"ipAddress": address["ip_address"], "protocol": protocol})
        })
        .collect()
}
