//! What `prepare` has read from the original's API, and the records that `commit` makes of it and of the original's tasks.

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::stored::instance::ReservationState;
use mesoscloud_marathon_api::stored::original::Layout;
use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use mesoscloud_marathon_api::stored::record::encode;
use mesoscloud_marathon_api::takeover::{Original, OriginalDeployment};
use mesoscloud_marathon_api::task::IpAddress;
use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_marathon_api::validate::check_app;
use serde::{Deserialize, Serialize};

use super::instances::Instance;
use super::layout::Stamp;
use super::nodes::divide;
use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::tree::{Group, Tree};
use crate::engine::scheduling::plan::is_outdated;
use crate::engine::tasks::health::{Health, ShownHealth};
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::engine::tasks::task::{Task, TaskFailure};
use crate::engine::tasks::{ports, readiness};
use crate::engine::{Rules, State};
use crate::mesos::TaskState;
use crate::storage::versions;

/// The original as its API has shown it. It stays stored after the commit, because the way back compares with it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Import {
    pub layout: Layout,
    pub stamp: Stamp,
    pub framework: String,
    pub tree: Tree,
    /// The other definitions that tasks have or that deployments replace, by app and version.
    pub earlier: BTreeMap<String, BTreeMap<String, Shared<App>>>,
    /// The tasks that had not ended, by their ids.
    pub tasks: BTreeMap<String, ShownTask>,
    pub failures: Vec<TaskFailure>,
    #[serde(default)]
    pub deployments: Vec<OriginalDeployment>,
    /// The version that each app of these deployments had before.
    #[serde(default)]
    previous: BTreeMap<String, String>,
}

/// What the API adds to a task's node.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ShownTask {
    id: String,
    app_id: String,
    /// Ended tasks have none.
    version: Option<Timestamp>,
    pub staged_at: Option<Timestamp>,
    /// Version 1.1.1 shows none.
    state: Option<TaskState>,
    ip_addresses: Option<Vec<IpAddress>>,
    /// Early versions show `null` for a check without a result.
    health_check_results: Option<Vec<Option<ShownHealth>>>,
}

impl Import {
    /// The import of an original whose nodes had this stamp before its API was read. It has no earlier definitions yet.
    pub fn new(original: Original, stamp: Stamp) -> Self {
        let groups = original.groups.into_iter().map(|group| {
            let imported = Group {
                dependencies: group.dependencies,
                version: group.version.to_string(),
                enforce_role: group.enforce_role == Some(true),
            };
            (group.id, imported)
        });
        let shown = original.apps.iter().map(|app| &app.shown);
        let tasks = shown.clone().filter_map(|app| app["tasks"].as_array()).flatten();
        let tasks = tasks.filter_map(|task| ShownTask::deserialize(task).ok());
        let tasks =
            tasks.filter(|task| task.version.is_some() && !task.state.is_some_and(TaskState::is_terminal));
        Self {
            layout: Layout::of(original.info.version),
            stamp,
            framework: original.info.framework,
            earlier: BTreeMap::new(),
            deployments: original.deployments,
            previous: BTreeMap::new(),
            tasks: tasks.map(|task| (task.id.clone(), task)).collect(),
            failures: shown
                .filter_map(|app| TaskFailure::deserialize(&app["lastTaskFailure"]).ok())
                .collect(),
            tree: Tree {
                groups: groups.collect(),
                apps: original
                    .apps
                    .into_iter()
                    .map(|it| (it.app.id.clone(), it.app.into()))
                    .collect(),
            },
        }
    }

    /// The apps that a deployment changes.
    pub fn deployed_apps(&self) -> BTreeSet<String> {
        let apps = self.deployments.iter().flat_map(OriginalDeployment::apps);
        apps.filter(|id| self.tree.apps.contains_key(*id))
            .cloned()
            .collect()
    }

    /// Notes which of an app's versions came before the present one.
    pub fn add_versions(&mut self, app: &str, versions: &[Timestamp]) {
        let present = self.tree.apps.get(app).map(|app| &app.version);
        let versions = versions.iter().map(Timestamp::to_string);
        if let Some(previous) = versions.filter(|version| Some(version) < present).max() {
            self.previous.insert(app.to_owned(), previous);
        }
    }

    /// The definition that an app's deployment replaces, unless the original has forgotten it or this Marathon could not run it.
    pub fn previous(&self, app: &str) -> Option<&Shared<App>> {
        self.definition(app, self.previous.get(app)?)
            .filter(|app| check_app(app, None).is_ok())
    }

    /// The apps and versions that tasks have or that deployments replace, and whose definitions are missing.
    pub fn missing_versions(&self) -> BTreeSet<(String, String)> {
        let tasks = self.tasks.values();
        let versions = tasks.filter_map(|task| Some((task.app_id.clone(), task.version?.to_string())));
        versions
            .chain(self.previous.clone())
            .filter(|(app, version)| self.definition(app, version).is_none())
            .collect()
    }

    pub fn add_earlier(&mut self, app: App) {
        let versions = self.earlier.entry(app.id.clone()).or_default();
        versions.insert(app.version.clone(), app.into());
    }

    fn definition(&self, app: &str, version: &str) -> Option<&Shared<App>> {
        let present = self
            .tree
            .apps
            .get(app)
            .filter(|present| present.version == version);
        present.or_else(|| self.earlier.get(app)?.get(version))
    }

    /// The state in which MesosCloud's Marathon goes on.
    pub fn state(&self, instances: Vec<Instance>, deployments: Vec<Deployment>, now: Timestamp) -> State {
        let mut state = State::new(Rules::default());
        state.framework = Some(self.framework.clone());
        state.groups.extend(self.tree.groups.clone());
        state.apps.clone_from(&self.tree.apps);
        for deployment in deployments {
            state.deployments.insert(deployment);
        }
        let failures = self
            .failures
            .iter()
            .map(|failure| (failure.app_id.clone(), failure.clone()));
        state.failures = failures.collect();
        for Instance {
            mut task,
            reservation,
        } in instances
        {
            // What is left of a deleted app is killed as unknown.
            let Some(app) = self.tree.apps.get(&task.app) else {
                continue;
            };
            task.role = task
                .role
                .or_else(|| Some(app.role.clone()))
                .filter(|role| role != ANY_ROLE);
            if let Some(reservation) = reservation.and_then(|it| reservation_of(&task, it, now)) {
                state.reservations.insert(reservation);
            }
            if !task.state.is_terminal() {
                self.complete(&mut task, app);
                // The original does not store which of a deployment's tasks are ready, and old tasks must not give way to the others.
                let is_deployed = state
                    .deployments
                    .of(&app.id)
                    .is_some_and(|it| it.open.contains_key(&app.id));
                if is_deployed && task.version >= app.version {
                    task.readiness = readiness::checked_port(app).map(|_| Box::default());
                }
                state.tasks.insert(task);
            }
        }
        state
    }

    /// Adds what follows from a task's definition, and its health.
    fn complete(&self, task: &mut Task, present: &Shared<App>) {
        // The original may have forgotten the definition. Checks that are not the task's own could kill it.
        let equal = Some(present).filter(|_| !is_outdated(present, task) && task.version <= present.version);
        if let Some(app) = self.definition(&task.app, &task.version).or(equal) {
            task.checks = app.health_checks.clone();
            task.endpoints = ports::endpoints(app, &task.ports);
        }
        let shown = self.tasks.get(&task.id);
        if task.ip_addresses.is_empty() {
            task.ip_addresses = shown.and_then(|it| it.ip_addresses.clone()).unwrap_or_default();
        }
        let results = shown.and_then(|it| it.health_check_results.as_ref());
        let results: Vec<&ShownHealth> = results.into_iter().flatten().flatten().collect();
        // Nothing tells to which check a result belongs, so the worst counts for all.
        let worst = results.iter().min_by_key(|result| result.alive);
        let health = match worst {
            Some(result) if !result.alive || results.len() >= task.checks.len() => Health::from(*result),
            _ if task.started_at.is_none() => Health::pending(),
            _ => Health::default(),
        };
        task.health = vec![health; task.checks.len()];
    }

    /// The nodes that MesosCloud's Marathon reads.
    pub fn nodes(&self, state: State) -> Vec<(String, Vec<u8>)> {
        let records = state.into_imported_records().into_iter();
        let records = records.flat_map(|(name, record)| divide(&name, &record.unwrap_or_default()));
        let apps = self
            .tree
            .apps
            .values()
            .chain(self.earlier.values().flat_map(BTreeMap::values));
        let versions = apps.map(|app| (versions::node_of(app), encode(app)));
        let nodes = records.chain(versions);
        nodes
            .map(|(name, data)| (format!("{OWN_DIRECTORY}/{name}"), data))
            .collect()
    }
}

/// One that the original was about to destroy is left out, and so is kept like any other of which there is no record.
fn reservation_of(task: &Task, state: ReservationState, now: Timestamp) -> Option<Reservation> {
    let mut reservation = Reservation::of(task, now)?;
    match state {
        ReservationState::Requested => {
            (reservation.stage, reservation.task) = (Stage::Requested, reservation.key.task_id(0));
        }
        ReservationState::InUse => {}
        ReservationState::Suspended => reservation.suspended_at = Some(now),
        ReservationState::Released => return None,
    }
    Some(reservation)
}
