//! How deployments go on, one step after another (`DeploymentActor.scala`).

use serde_json::json;

use super::deployment::{ActionKind, Deployment};
use super::effects::{Effects, Key};
use super::plan;
use super::state::State;

impl State {
    fn is_done(&self, app: &str, kind: ActionKind) -> bool {
        match (kind, self.apps.get(app)) {
            (ActionKind::Start, _) => true,
            (ActionKind::Scale | ActionKind::Restart, Some(about)) => {
                plan::is_settled(about, &self.active_tasks_of(app), !self.halted.contains(app))
            }
            _ => self.tasks_of(app).is_empty(),
        }
    }

    /// Goes on with the deployment that changes this app, if the app was the last one for which its step has waited.
    pub(super) fn advance_deployment(&mut self, app: &str) {
        let kind = self
            .deployments
            .of(app)
            .and_then(|deployment| deployment.open.get(app).copied());
        let Some(kind) = kind.filter(|kind| self.is_done(app, *kind)) else {
            return;
        };
        if kind == ActionKind::Stop {
            self.backoff.reset(app);
            self.effects
                .publish("app_terminated_event", json!({"appId": app}));
        }
        let Some(deployment) = self.deployments.of_mut(app) else {
            return;
        };
        deployment.open.remove(app);
        if !deployment.open.is_empty() {
            return;
        }
        let step = deployment.steps.get(deployment.current);
        let event = json!({"plan": deployment.plan_json(), "currentStep": step});
        self.effects.publish("deployment_step_success", event);
        deployment.current += 1;
        deployment.open_step();
        announce_step(&mut self.effects, deployment);
        self.touched.extend(deployment.open.keys().cloned());
        let version = deployment.version.clone();
        if deployment.current == deployment.steps.len()
            && let Some(complete) = self.deployments.remove(&version)
        {
            let event = json!({"plan": complete.plan_json(), "id": complete.id});
            self.effects.publish("deployment_success", event);
        }
        self.effects.changed.insert(Key::Deployment(version));
    }

    /// Gives up a deployment without undoing it. Returns whether there was one with this id.
    pub fn give_up(&mut self, id: &str) -> bool {
        let given_up = self.deployments.iter().find(|deployment| deployment.id == id);
        let version = given_up.map(|deployment| deployment.version.clone());
        let Some(deployment) = version.and_then(|version| self.deployments.remove(&version)) else {
            return false;
        };
        for app in deployment.apps() {
            self.halted.insert(app.clone());
            self.effects.changed.insert(Key::App(app.clone()));
            self.touched.insert(app.clone());
        }
        self.effects
            .changed
            .insert(Key::Deployment(deployment.version.clone()));
        let event = json!({"plan": deployment.plan_json(), "id": deployment.id});
        self.effects.publish("deployment_failed", event);
        true
    }
}

/// Publishes the present step of a deployment.
pub(super) fn announce_step(effects: &mut Effects, deployment: &Deployment) {
    let Some(step) = deployment.steps.get(deployment.current) else {
        return;
    };
    let event = json!({"plan": deployment.plan_json(), "currentStep": step});
    effects.publish("deployment_info", event);
    let apps = step.actions.iter().map(|action| &action.app);
    let apps = apps.filter(|app| deployment.begins_with(app));
    for app in apps.filter_map(|id| deployment.target.apps.get(id)) {
        for check in app.health_checks.iter() {
            let event = json!({"appId": app.id, "version": app.version, "healthCheck": check});
            effects.publish("add_health_check_event", event);
        }
    }
}
