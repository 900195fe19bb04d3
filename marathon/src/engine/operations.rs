//! The changes that the REST API makes. Every change is a deployment (`GroupManager.scala`).

use std::time::Duration;

use axum::http::StatusCode;
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use serde_json::{Value, json};

use super::deployment::Deployment;
use super::effects::Key;
use super::progress::announce_step;
use super::state::State;
use super::tree::RootGroup;
use crate::error::ApiError;

/// The largest definition of an app. Mesos and ZooKeeper accept messages up to 1 MB.
const MAX_DEFINITION: usize = 512 * 1024;
/// How many versions are known of each group.
const MAX_VERSIONS: usize = 25;

impl State {
    /// What a change would do.
    pub fn plan(
        &self,
        change: impl FnOnce(&mut RootGroup) -> Result<(), ApiError>,
    ) -> Result<Deployment, ApiError> {
        // Versions are times in milliseconds.
        let last: Option<Timestamp> = self.version().parse().ok();
        let next = last.map_or(self.now, |last| last + Duration::from_millis(1));
        let version = next.max(self.now).to_string();
        let deployment = Deployment::plan(self.root(), &version, change)?;
        for id in deployment.apps() {
            let app = deployment.target.apps.get(id);
            let size = app.map_or(0, |app| serde_json::to_string(&**app).unwrap_or_default().len());
            if size > MAX_DEFINITION {
                let error =
                    format!("the definition of {id} has {size} bytes, and {MAX_DEFINITION} are allowed");
                return Err(ApiError::invalid("/", &error));
            }
        }
        Ok(deployment)
    }

    /// Changes groups and apps. `group` is the one that changes, for the event. With `force`, deployments of the same
    /// apps are given up; otherwise the change is refused.
    pub fn change(
        &mut self,
        group: &str,
        force: bool,
        change: impl FnOnce(&mut RootGroup) -> Result<(), ApiError>,
    ) -> Result<Deployment, ApiError> {
        let mut deployment = self.plan(change)?;
        let locking = deployment.apps().filter_map(|app| self.deployments.of(app));
        let mut locking: Vec<String> = locking.map(|other| other.id.clone()).collect();
        locking.sort_unstable();
        locking.dedup();
        if !locking.is_empty() && !force {
            return Err(locked(&locking));
        }
        for id in locking {
            self.give_up(&id);
        }
        self.apps.clone_from(&deployment.target.apps);
        self.groups.clone_from(&deployment.target.groups);
        deployment.keep_differences();
        let RootGroup { groups, apps } = &deployment.target;
        let effects = &mut self.effects;
        effects.versions.extend(apps.values().cloned());
        for id in deployment.original.groups.keys().chain(groups.keys()) {
            effects.changed.insert(Key::Group(id.clone()));
            if let Some(group) = groups.get(id) {
                let versions = self.group_versions.entry(id.clone()).or_default();
                if versions.first() != Some(&group.version) {
                    versions.insert(0, group.version.clone());
                    versions.truncate(MAX_VERSIONS);
                }
            } else {
                self.group_versions.remove(id);
            }
        }
        for id in deployment.original.apps.keys().chain(apps.keys()) {
            effects.changed.insert(Key::App(id.clone()));
            self.halted.remove(id);
            self.touched.insert(id.clone());
            // Offers that did not fit may fit now.
            self.wants_offers.insert(id.clone());
            let changed_at =
                |app: Option<&Shared<App>>| app.map(|app| app.version_info.last_config_change_at.clone());
            if changed_at(deployment.original.apps.get(id)) != changed_at(apps.get(id)) {
                // It may no longer fail.
                self.backoff.reset(id);
            }
            if !apps.contains_key(id) && self.failures.remove(id).is_some() {
                effects.changed.insert(Key::Tasks(id.clone()));
            }
        }
        if !deployment.steps.is_empty() {
            effects
                .changed
                .insert(Key::Deployment(deployment.version.clone()));
            announce_step(effects, &deployment);
            self.deployments.insert(deployment.clone());
        }
        let event = json!({"groupId": group, "version": deployment.version});
        effects.publish("group_change_success", event);
        Ok(deployment)
    }

    /// Undoes a deployment by another one.
    pub fn roll_back(&mut self, id: &str) -> Result<Deployment, ApiError> {
        let undone = self.deployments.iter().find(|deployment| deployment.id == id);
        let undone = undone.cloned().ok_or_else(|| unknown_deployment(id))?;
        let revert = |root: &mut RootGroup| {
            root.revert(&undone.original, &undone.target);
            Ok(())
        };
        self.change("/", true, revert)
    }
}

pub fn unknown_deployment(id: &str) -> ApiError {
    let message = format!("DeploymentPlan {id} does not exist");
    ApiError::new(StatusCode::NOT_FOUND, message).with_details()
}

fn locked(deployments: &[String]) -> ApiError {
    let ids: Vec<Value> = deployments.iter().map(|id| json!({"id": id})).collect();
    let message = "App is locked by one or more deployments. Override with the option '?force=true'. \
                   View details at '/v2/deployments/<DEPLOYMENT_ID>'.";
    ApiError::with_body(
        StatusCode::CONFLICT,
        json!({"message": message, "deployments": ids}),
    )
}
