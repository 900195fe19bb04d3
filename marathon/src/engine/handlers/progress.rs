//! How deployments go on, one step after another (`DeploymentActor.scala`).

use serde_json::json;

use crate::engine::apps::deployment::{ActionKind, Deployment};
use crate::engine::effects::{Effects, Key};
use crate::engine::scheduling::plan;
use crate::engine::state::State;

impl State {
    fn is_done(&self, app: &str, kind: ActionKind) -> bool {
        match (kind, self.apps.get(app)) {
            (ActionKind::Start, _) => true,
            (ActionKind::Scale | ActionKind::Restart, Some(about)) => {
                // Only an app whose upgrade was given up keeps outdated tasks, and then its deployment only scales it.
                plan::is_settled(about, &self.active_tasks_of(app), !self.halted.contains(app))
            }
            _ => self.tasks_of(app).is_empty(),
        }
    }

    /// Goes on with the deployment that changes this app, if the app was the last one for which its step has waited.
    pub(in crate::engine) fn advance_deployment(&mut self, app: &str) {
        let kind = self
            .deployments
            .of(app)
            .and_then(|deployment| deployment.open.get(app).copied());
        let Some(kind) = kind.filter(|kind| self.is_done(app, *kind)) else {
            return;
        };
        let Some(deployment) = self.deployments.of_mut(app) else {
            return;
        };
        if kind == ActionKind::Stop {
            self.backoff.reset(app);
            let stopped = deployment.original.apps.get(app);
            for _ in 0..stopped.map_or(0, |stopped| stopped.health_checks.len()) {
                self.effects
                    .publish("remove_health_check_event", json!({"appId": app}));
            }
            self.effects
                .publish("app_terminated_event", json!({"appId": app}));
        }
        deployment.open.remove(app);
        if !deployment.open.is_empty() {
            return;
        }
        self.effects
            .publish("deployment_step_success", deployment.step_event());
        deployment.go_to_step(deployment.current + 1);
        announce_step(&mut self.effects, deployment);
        self.touched.extend(deployment.open.keys().cloned());
        let version = deployment.version.clone();
        if deployment.open.is_empty() {
            self.end_deployment(version, "deployment_success");
        } else if !self.effects.changed.contains(&Key::Deployment(version.clone())) {
            // The plan is stored once, however many steps it has.
            self.effects.changed.insert(Key::Step(version));
        }
    }

    /// Gives up a deployment without undoing it. Returns whether there was one with this id.
    pub fn give_up(&mut self, id: &str) -> bool {
        let Some(deployment) = self.deployments.with_id(id) else {
            return false;
        };
        for app in deployment.apps() {
            if self.apps.contains_key(app) {
                self.halted.insert(app.clone());
                self.effects.changed.insert(Key::App(app.clone()));
            }
            self.touched.insert(app.clone());
        }
        self.end_deployment(deployment.version.clone(), "deployment_failed");
        true
    }

    fn end_deployment(&mut self, version: String, event: &'static str) {
        if let Some(deployment) = self.deployments.remove(&version) {
            self.effects.publish(event, deployment.final_event());
        }
        let records = [Key::Step(version.clone()), Key::Deployment(version)];
        self.effects.changed.extend(records);
    }
}

/// Publishes the present step of a deployment.
pub(in crate::engine) fn announce_step(effects: &mut Effects, deployment: &Deployment) {
    if deployment.current_actions().is_empty() {
        return;
    }
    effects.publish("deployment_info", deployment.step_event());
    let apps = deployment.current_actions().iter().map(|action| &action.app);
    let apps = apps.filter(|app| deployment.begins_with(app));
    for app in apps.filter_map(|id| deployment.target.apps.get(id)) {
        for check in app.health_checks.iter() {
            let event = json!({"appId": app.id, "version": app.version, "healthCheck": check});
            effects.publish("add_health_check_event", event);
        }
    }
}
