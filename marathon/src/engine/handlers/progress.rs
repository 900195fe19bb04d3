//! How deployments go on, one step after another (`DeploymentActor.scala`).

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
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
                let [before, after] =
                    [&deployment.original, &deployment.target].map(|tree| tree.apps.get(app));
                let has_run = match (deployment.holds(app), deployment.open.contains_key(app)) {
                    (true, _) => before,
                    (false, true) => before.or(after),
                    (false, false) => after,
                };
                self.fallbacks.entry(app.clone()).or_insert(has_run.cloned());
                self.halted.insert(app.clone());
                self.effects.changed.insert(Key::App(app.clone()));
            }
            self.touched.insert(app.clone());
        }
        self.end_deployment(deployment.version.clone(), "deployment_failed");
        true
    }

    /// An app whose deployment was given up stays halted until it has all its tasks anyway, or until it has its turn in a deployment that
    /// replaces them. Scaling does not resume it.
    pub(super) fn review_halt(&mut self, id: &str) {
        if !self.halted.contains(id) || self.held_by(id).is_some() {
            return;
        }
        let is_over = self.apps.get(id).is_none_or(|app| {
            let is_complete = i32::try_from(self.tasks.count(id)) == Ok(app.instances)
                && !self.tasks.of(id).any(|task| plan::is_outdated(app, task));
            is_complete
                || self
                    .deployments
                    .of(id)
                    .is_some_and(|deployment| deployment.reconfigures(id))
        });
        if is_over {
            self.halted.remove(id);
            self.effects.changed.insert(Key::App(id.to_owned()));
        }
    }

    /// Drops an app's fallback when its present definition has been deployed. Until then, the fallback follows its scaling.
    pub(super) fn review_fallback(&mut self, id: &str) {
        let app = self.apps.get(id).filter(|_| self.held_by(id).is_none());
        let Some((app, fallback)) = app.zip(self.fallbacks.get_mut(id)) else {
            return;
        };
        let is_deploying = self.deployments.of(id).is_some_and(|it| it.open.contains_key(id));
        if !is_deploying && !self.halted.contains(id) {
            self.fallbacks.remove(id);
        } else if fallback.as_ref().is_none_or(|it| it.instances != app.instances) {
            fallback.get_or_insert_with(|| app.clone()).instances = app.instances;
        } else {
            return;
        }
        self.effects.changed.insert(Key::App(id.to_owned()));
    }

    /// Earlier releases and the takeover have stored no fallbacks. Only a task shows that a halted app's definition has ever run.
    pub(in crate::engine) fn infer_fallbacks(&mut self) {
        let without = self.halted.iter().filter(|id| !self.fallbacks.contains_key(*id));
        let inferred = without.map(|id| {
            let has_run = |app: &&Shared<App>| self.tasks.of(id).any(|task| !plan::is_outdated(app, task));
            (id.clone(), self.present(id).filter(has_run).cloned())
        });
        let inferred: Vec<_> = inferred.collect();
        self.fallbacks.extend(inferred);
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
