//! The changes that the REST API makes. Every change is a deployment (`GroupManager.scala`).

use std::collections::BTreeSet;
use std::time::Duration;

use axum::http::StatusCode;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde_json::{Value, json};

use super::progress::announce_step;
use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::draft::Draft;
use crate::engine::effects::Key;
use crate::engine::state::State;
use crate::error::ApiError;

impl State {
    /// What a change would do.
    pub fn plan(
        &self,
        change: impl FnOnce(&mut Draft<'_>) -> Result<(), ApiError>,
    ) -> Result<Deployment, ApiError> {
        // Versions are times in milliseconds.
        let last: Option<Timestamp> = self.version().parse().ok();
        let next = last.map_or(self.now, |last| last + Duration::from_millis(1));
        let version = next.max(self.now).to_string();
        let mut draft = Draft::new(&self.groups, &self.apps, self.policy());
        change(&mut draft)?;
        draft.complete(&version, &self.service_ports, |changed| {
            self.deployments.unfinished_with(changed)
        })?;
        Ok(Deployment::plan(draft, version, &self.deployments)?)
    }

    /// Changes groups and apps. `group` is the one that changes, for the event. With `force`, deployments of the same
    /// apps are given up; otherwise the change is refused.
    pub fn change(
        &mut self,
        group: &str,
        force: bool,
        change: impl FnOnce(&mut Draft<'_>) -> Result<(), ApiError>,
    ) -> Result<Deployment, ApiError> {
        let deployment = self.plan(change)?;
        let locking = deployment.apps().filter_map(|app| self.deployments.of(app));
        let locking: BTreeSet<String> = locking.map(|other| other.id.clone()).collect();
        if !locking.is_empty() && !force {
            return Err(locked(&locking));
        }
        if !force {
            check_resident_roles(&deployment)?;
        }
        for id in locking {
            self.give_up(&id);
        }
        self.apply_groups(&deployment);
        for id in deployment.apps() {
            self.apply_app(id, &deployment);
        }
        let effects = &mut self.effects;
        announce_step(effects, &deployment);
        let event = json!({"groupId": group, "version": deployment.version});
        effects.publish("group_change_success", event);
        if deployment.steps.is_empty() {
            // The client may wait for the end of the deployment whose id it gets.
            effects.publish("deployment_success", deployment.final_event());
        } else {
            effects
                .changed
                .insert(Key::Deployment(deployment.version.clone()));
            self.deployments.insert(deployment.clone());
        }
        Ok(deployment)
    }

    fn apply_groups(&mut self, deployment: &Deployment) {
        let Deployment {
            original,
            target,
            version,
            ..
        } = deployment;
        for id in original.groups.keys() {
            self.groups.remove(id);
        }
        self.groups.extend(target.groups.clone());
        let groups = original.groups.keys().chain(target.groups.keys());
        self.effects.changed.extend(groups.cloned().map(Key::Group));
        let forgotten = self.history.record(version, original, target);
        let changes = forgotten.into_iter().chain([version.clone()]);
        self.effects.changed.extend(changes.map(Key::History));
    }

    /// Replaces the definition of an app, or removes it.
    fn apply_app(&mut self, id: &str, deployment: &Deployment) {
        let (old, new) = (self.apps.remove(id), deployment.target.apps.get(id));
        if let Some(old) = &old {
            self.service_ports.remove(old);
        }
        if let Some(new) = new {
            self.service_ports.add(new);
            self.apps.insert(id.to_owned(), new.clone());
            self.effects.versions.push(new.clone());
        }
        self.effects.changed.insert(Key::App(id.to_owned()));
        self.touched.insert(id.to_owned());
        // Offers that did not fit may fit now.
        self.wants_offers.insert(id.to_owned());
        let changed_at =
            |app: Option<&Shared<App>>| app.map(|app| app.version_info.last_config_change_at.clone());
        if changed_at(old.as_ref()) != changed_at(new) {
            // It may no longer fail.
            self.backoff.reset(id);
        }
        if let Some(new) = new {
            self.disown_other_volumes(new);
        } else {
            self.release_app(id);
            self.fallbacks.remove(id);
            if self.failures.remove(id).is_some() | self.kills.remove(id).is_some() {
                self.effects.changed.insert(Key::Tasks(id.to_owned()));
            }
        }
    }
}

/// Reservations keep their roles, which a client has to confirm (`RoleSettings.scala`).
fn check_resident_roles(deployment: &Deployment) -> Result<(), ApiError> {
    for (id, new) in deployment.target.apps.iter().filter(|(_, app)| app.is_resident()) {
        if let Some(old) = deployment
            .original
            .apps
            .get(id)
            .filter(|old| old.role != new.role)
        {
            let error = format!(
                "the instances of {id} would keep the role {} with their volumes, and only new ones would get the role {}. To accept \
                 that, repeat the request with ?force=true",
                old.role, new.role
            );
            return Err(ApiError::invalid("/role", &error));
        }
    }
    Ok(())
}

pub fn unknown_deployment(id: &str) -> ApiError {
    let message = format!("DeploymentPlan {id} does not exist");
    ApiError::new(StatusCode::NOT_FOUND, message).with_details()
}

fn locked(deployments: &BTreeSet<String>) -> ApiError {
    let ids: Vec<Value> = deployments.iter().map(|id| json!({"id": id})).collect();
    let message = "App is locked by one or more deployments. Override with the option '?force=true'. \
                   View details at '/v2/deployments/<DEPLOYMENT_ID>'.";
    ApiError::with_body(
        StatusCode::CONFLICT,
        json!({"message": message, "deployments": ids}),
    )
}
