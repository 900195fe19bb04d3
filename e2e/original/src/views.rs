//! The bodies of responses, in the forms that were recorded. Everything is embedded, whether or not the request asks for it.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::{Value, json};

use crate::settings::Settings;
use crate::state::{State, Task, merged, shown};

pub struct Views<'a> {
    pub state: &'a State,
    pub settings: &'a Settings,
}

impl Views<'_> {
    pub fn info(&self) -> Value {
        let own = json!({"leader": self.settings.address(), "frameworkId": self.state.framework, "version": self.settings.version});
        let mut info = merged(self.settings.recorded["info"].clone(), &own);
        if self.settings.role != "*" {
            info["marathon_config"]["mesos_role"] = json!(self.settings.role);
        }
        info["marathon_config"]["framework_name"] = json!(self.settings.framework_name);
        info["marathon_config"]["mesos_user"] = json!(self.settings.user);
        info
    }

    pub fn app(&self, id: &str) -> Option<Value> {
        let count = |is_counted: fn(&Task) -> bool| {
            self.state
                .tasks_of(id)
                .filter(|task| task.is_active() && is_counted(task))
                .count()
        };
        let deployments: Vec<Value> = self
            .state
            .deployments
            .get(id)
            .iter()
            .map(|id| json!({"id": id}))
            .collect();
        let more = json!({
            "tasksStaged": count(|task| task.started_at.is_none()), "tasksRunning": count(|task| task.started_at.is_some()),
            "tasksHealthy": count(|task| task.is_healthy == Some(true)), "tasksUnhealthy": count(|task| task.is_healthy == Some(false)),
            "deployments": deployments, "tasks": self.tasks(Some(id)),
        });
        Some(merged(self.state.app(id)?.clone(), &more))
    }

    pub fn apps(&self) -> impl Iterator<Item = Value> {
        self.state.apps.keys().filter_map(|id| self.app(id))
    }

    pub fn tasks(&self, app: Option<&str>) -> Vec<Value> {
        let is_shown = |task: &Task| !self.settings.is_old || task.is_active() || task.volume.is_some();
        let tasks = self.state.tasks.iter();
        let tasks = tasks.filter(|(_, task)| app.is_none_or(|app| task.app == app) && is_shown(task));
        tasks.map(|(instance, task)| self.task(instance, task)).collect()
    }

    fn task(&self, instance: &str, task: &Task) -> Value {
        let mut view = json!({"id": task.id, "appId": task.app, "slaveId": task.agent, "host": task.host});
        let mut add = |fields: Value| view = merged(view.take(), &fields);
        let now = shown(Timestamp::now());
        let result = task.is_healthy.filter(|_| task.is_active()).map(|alive| {
            let result =
                json!({"alive": alive, "consecutiveFailures": 0, "firstSuccess": now, "lastSuccess": now});
            let own = if self.settings.is_old {
                json!({"taskId": task.id, "lastFailure": null, "lastFailureCause": null})
            } else {
                json!({"instanceId": format!("instance [{instance}]")})
            };
            merged(result, &own)
        });
        if !self.settings.is_old {
            add(json!({
                "state": task.state, "role": self.settings.role, "ports": [], "servicePorts": [], "ipAddresses": [],
                "localVolumes": [], "healthCheckResults": [],
            }));
        }
        if task.is_active() {
            add(json!({"stagedAt": shown(task.staged_at), "version": task.version, "ports": task.ports}));
        }
        if let Some(time) = task.started_at.filter(|_| task.is_active()) {
            add(json!({"startedAt": shown(time)}));
        }
        if let Some(result) = result {
            add(json!({"healthCheckResults": [result]}));
        }
        if let Some((path, _)) = &task.volume {
            add(json!({"localVolumes": [{"containerPath": path, "persistenceId": task.persistence_id()}]}));
        }
        view
    }

    /// `path` is the group's id, with a slash at its end.
    pub fn group(&self, path: &str) -> Value {
        let inside = self.state.apps.keys().filter_map(|id| id.strip_prefix(path));
        let groups: BTreeSet<&str> = inside
            .clone()
            .filter_map(|rest| Some(rest.split_once('/')?.0))
            .collect();
        let groups: Vec<Value> = groups
            .iter()
            .map(|name| self.group(&format!("{path}{name}/")))
            .collect();
        let apps = inside.filter(|rest| !rest.contains('/'));
        let apps: Vec<Value> = apps
            .filter_map(|name| self.app(&format!("{path}{name}")))
            .collect();
        let (id, version) = (
            format!("/{}", path.trim_matches('/')),
            shown(self.state.version.unwrap_or_default()),
        );
        let mut group =
            json!({"id": id, "dependencies": [], "version": version, "apps": apps, "groups": groups});
        if !self.settings.is_old {
            group["pods"] = json!([]);
        }
        group
    }

    pub fn deployments(&self) -> Value {
        let deployments = self.state.deployments.iter().map(|(app, id)| {
            let kinds: &[&str] = match self.state.apps.get(app).map(Vec::as_slice) {
                None | Some([]) => &["StopApplication"],
                Some([_]) => &["StartApplication", "ScaleApplication"],
                Some([.., last]) if last["versionInfo"]["lastConfigChangeAt"] == last["version"] => &["RestartApplication"],
                Some(_) => &["ScaleApplication"],
            };
            let field = if self.settings.is_old { "type" } else { "action" };
            let steps: Vec<Value> = kinds.iter().map(|kind| json!({"actions": [{field: kind, "app": app}]})).collect();
            let action = json!({"action": kinds.last(), "app": app, "readinessCheckResults": []});
            let mut own = json!({
                "id": id, "affectedApps": [app], "steps": steps, "currentActions": [action], "currentStep": kinds.len(),
                "totalSteps": kinds.len(),
            });
            if let Some(app) = self.state.app(app) {
                own["version"] = app["version"].clone();
            }
            merged(self.settings.recorded["deployments"][0].clone(), &own)
        });
        deployments.collect()
    }
}
