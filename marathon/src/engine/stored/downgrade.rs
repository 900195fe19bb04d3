//! Keeps the build 1ae1563 from leading with a state whose tasks it would kill, or whose volumes and secrets it would forget.
//!
//! That build checks no revision, but it exits if it cannot read a record. So while any app needs a later release, there is one more
//! record among the deployments, which is not a deployment. Another format for the apps' own records would also hide these apps from
//! 36158ed2, which can run them. That build only logs the extra record, and deletes it with its first change.

use std::collections::BTreeSet;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::definition::{CheckProtocol, HealthCheck};
use mesoscloud_marathon_api::stored::record::encode;

use crate::engine::effects::Key;
use crate::engine::state::State;
use crate::engine::tasks::ports::Endpoint;
use crate::engine::tasks::task::Task;

/// The name of the record.
pub const GUARD: &str = "deployments/downgrade-guard";
/// Its content, which 1ae1563 quotes in its error.
const MESSAGE: &str =
    "this Marathon is too old for the stored apps, and would kill their tasks: start release 0.2.0 or newer";

/// Decides when a leader writes and removes the record.
#[derive(Debug)]
pub struct DowngradeGuard {
    /// The ids of the apps that need it.
    apps: BTreeSet<String>,
    /// Whether it exists. That is not known before the first update.
    is_stored: Option<bool>,
}

impl DowngradeGuard {
    pub fn new(state: &State) -> Self {
        // Tasks outlive an app that is being deleted.
        let apps: BTreeSet<_> = state
            .apps
            .keys()
            .chain(state.tasks.values().map(|task| &task.app))
            .collect();
        let apps = apps
            .into_iter()
            .filter(|id| is_endangered(state, id))
            .cloned()
            .collect();
        Self {
            apps,
            is_stored: None,
        }
    }

    /// The record or its removal, if that has to be stored in one transaction with these changes.
    pub fn update(&mut self, state: &State, changed: &BTreeSet<Key>) -> Option<(String, Option<Vec<u8>>)> {
        for key in changed {
            let (Key::App(id) | Key::Tasks(id)) = key else {
                continue;
            };
            if is_endangered(state, id) {
                self.apps.insert(id.clone());
            } else {
                self.apps.remove(id);
            }
        }
        let is_needed = !self.apps.is_empty();
        let has_changed = self.is_stored.replace(is_needed) != Some(is_needed);
        has_changed.then(|| (GUARD.to_owned(), is_needed.then(|| encode(&MESSAGE))))
    }
}

fn is_endangered(state: &State, id: &str) -> bool {
    state.apps.get(id).is_some_and(|app| would_be_run_wrongly(app)) || state.tasks.of(id).any(would_be_killed)
}

/// Persistent volumes imply a role. Without the readiness check, an upgrade kills the old tasks before the new ones serve.
fn would_be_run_wrongly(app: &App) -> bool {
    app.role != ANY_ROLE
        || !app.secrets.is_empty()
        || app.health_checks.iter().any(is_https)
        || (app.instances > 0 && !app.readiness_checks.is_empty())
}

/// 1ae1563 knows one form of task id and only the role `*`, and sends every health check to the agent's address, without TLS.
fn would_be_killed(task: &Task) -> bool {
    let misses_container = |check: &HealthCheck| {
        let has_container_port = |endpoints: &Vec<Endpoint>| {
            check.port.is_some()
                || endpoints
                    .iter()
                    .any(|endpoint| matches!(endpoint, Endpoint::Container(_)))
        };
        check.is_made_by_marathon() && task.endpoints.as_ref().is_some_and(has_container_port)
    };
    !task.id.contains(".instance-")
        || task.role.is_some()
        || task
            .checks
            .iter()
            .any(|check| is_https(check) || misses_container(check))
}

fn is_https(check: &HealthCheck) -> bool {
    check.protocol == CheckProtocol::Https
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::engine::tests::stored_release::{open, stored_records};

    #[test]
    fn the_record_exists_exactly_while_an_app_or_a_task_needs_it() {
        let https = json!([{"protocol": "HTTPS"}]);
        let checked =
            |protocol, endpoint| json!({"checks": [{"protocol": protocol}], "endpoints": [endpoint]});
        let mut state = open(&stored_records());
        let mut guard = DowngradeGuard::new(&state);
        let changed = BTreeSet::from([Key::Tasks("/a".to_owned())]);
        let mut writes = |state: &State| guard.update(state, &changed).map(|(_, record)| record.is_some());
        assert_eq!(writes(&state), Some(false), "1ae1563 can return to its own state");
        for (app, fields, is_needed) in [
            (json!({}), json!({"grace_period_seconds": 5}), false),
            (json!({"role": "shop"}), json!({}), true),
            (json!({"secrets": {"s": {"source": "s"}}}), json!({}), true),
            (json!({"healthChecks": https}), json!({}), true),
            (
                json!({"healthChecks": [{"protocol": "MESOS_HTTPS"}]}),
                json!({}),
                false,
            ),
            (json!({"readinessChecks": [{}]}), json!({}), true),
            (json!({"readinessChecks": [{}], "instances": 0}), json!({}), false),
            (json!({}), json!({"id": "a.0c46ba08-d5b0"}), true),
            (json!({}), json!({"role": "shop"}), true),
            (json!({}), json!({"checks": https}), true),
            (json!({}), checked("TCP", Endpoint::Container(80)), true),
            (json!({}), checked("TCP", Endpoint::Host(80)), false),
            (json!({}), checked("MESOS_TCP", Endpoint::Container(80)), false),
        ] {
            let mut task: Value = json!(Task::default());
            (task["id"], task["app"]) = (json!("a.instance-0c46ba08-d5b0._app.1"), json!("/a"));
            json_patch::merge(&mut task, &fields);
            state
                .apps
                .insert("/a".to_owned(), serde_json::from_value(app.clone()).unwrap());
            state.tasks.insert(serde_json::from_value(task.clone()).unwrap());
            assert_eq!(writes(&state), is_needed.then_some(true), "{app} {fields}");
            assert_eq!(writes(&state), None);
            state.apps.remove("/a");
            state.tasks.remove(task["id"].as_str().unwrap());
            assert_eq!(writes(&state), is_needed.then_some(false), "{app} {fields}");
        }
    }
}
