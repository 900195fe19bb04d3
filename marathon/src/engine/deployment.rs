//! Deployments. Every change of apps is a deployment, and an app is locked while a deployment changes it
//! (`DeploymentPlan.scala`).

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use uuid::Uuid;

use super::tree::RootGroup;
use crate::error::ApiError;

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum ActionKind {
    /// A new app, without tasks yet.
    #[serde(rename = "StartApplication")]
    Start,
    /// More or fewer tasks.
    #[serde(rename = "ScaleApplication")]
    Scale,
    /// All tasks are replaced.
    #[serde(rename = "RestartApplication")]
    Restart,
    /// The app was deleted.
    #[serde(rename = "StopApplication")]
    Stop,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Action {
    #[serde(rename = "action")]
    pub kind: ActionKind,
    pub app: String,
}

/// Actions that happen at the same time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Step {
    pub actions: Vec<Action>,
}

impl Step {
    fn new<'a>(actions: impl Iterator<Item = (ActionKind, &'a App)>) -> Self {
        let actions = actions.map(|(kind, app)| Action {
            kind,
            app: app.id.clone(),
        });
        Self {
            actions: actions.collect(),
        }
    }
}

/// A change of apps that is not complete yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Deployment {
    pub id: String,
    /// The version the change leads to.
    pub version: String,
    /// The groups and apps that change, as they were before.
    pub original: RootGroup,
    /// The same as they will be.
    pub target: RootGroup,
    pub steps: Vec<Step>,
    /// The index of the present step.
    pub current: usize,
    /// The apps of the present step that are not done, and what happens to them.
    #[serde(skip)]
    pub open: BTreeMap<String, ActionKind>,
    /// The indexes of the first and the last step that concern each app.
    #[serde(skip)]
    turns: BTreeMap<String, (usize, usize)>,
}

impl Deployment {
    /// Plans a change of groups and apps. `target` is all of them, until [`Self::keep_differences`] is called.
    pub fn plan(
        original: RootGroup,
        version: &str,
        change: impl FnOnce(&mut RootGroup) -> Result<(), ApiError>,
    ) -> Result<Self, ApiError> {
        let mut target = original.clone();
        change(&mut target)?;
        target.complete(&original, version);
        if target.apps.keys().any(|app| target.groups.contains_key(app)) {
            let error = "Groups and Applications may not have the same identifier.";
            return Err(ApiError::invalid("/", error));
        }
        let mut deployment = Self {
            id: Uuid::new_v4().to_string(),
            version: version.to_owned(),
            steps: plan_steps(&original, &target)?,
            original,
            target,
            current: 0,
            open: BTreeMap::new(),
            turns: BTreeMap::new(),
        };
        deployment.begin();
        Ok(deployment)
    }

    /// Prepares what follows from the steps. All apps of the present one count as not done.
    pub fn begin(&mut self) {
        for (index, step) in self.steps.iter().enumerate() {
            for action in &step.actions {
                let turn = self.turns.entry(action.app.clone()).or_insert((index, index));
                turn.1 = index;
            }
        }
        self.open_step();
    }

    /// Counts all apps of the present step as not done.
    pub fn open_step(&mut self) {
        let step = self.steps.get(self.current).into_iter();
        let actions = step.flat_map(|step| &step.actions);
        self.open = actions.map(|action| (action.app.clone(), action.kind)).collect();
    }

    /// Forgets the groups and apps that do not change.
    pub fn keep_differences(&mut self) {
        keep_differences(&mut self.original.apps, &mut self.target.apps);
        keep_differences(&mut self.original.groups, &mut self.target.groups);
    }

    /// The ids of the apps that it changes.
    pub fn apps(&self) -> impl Iterator<Item = &String> {
        self.turns.keys()
    }

    /// Whether it is not yet this app's turn.
    pub fn holds(&self, app: &str) -> bool {
        self.turns.get(app).is_some_and(|(_, last)| *last > self.current)
    }

    /// Whether the present step is the first one that concerns this app.
    pub fn begins_with(&self, app: &str) -> bool {
        self.turns
            .get(app)
            .is_some_and(|(first, _)| *first == self.current)
    }

    /// The deployment as `/v2/deployments` shows it.
    pub fn to_json(&self) -> Value {
        let current = self.steps.get(self.current).into_iter();
        let current = current
            .flat_map(|step| &step.actions)
            .map(|action| json!({"action": action.kind, "app": action.app, "readinessCheckResults": []}));
        json!({
            "id": self.id,
            "version": self.version,
            "affectedApps": self.apps().collect::<Vec<_>>(),
            "affectedPods": [],
            "steps": self.steps,
            "currentActions": current.collect::<Vec<_>>(),
            "currentStep": self.current + 1,
            "totalSteps": self.steps.len(),
        })
    }

    /// The field `plan` of its events.
    pub fn plan_json(&self) -> Value {
        json!({"id": self.id, "steps": self.steps, "version": self.version})
    }
}

fn keep_differences<T: PartialEq>(original: &mut BTreeMap<String, T>, target: &mut BTreeMap<String, T>) {
    original.retain(|id, old| {
        let is_same = target.get(id) == Some(old);
        if is_same {
            target.remove(id);
        }
        !is_same
    });
}

/// Deleted apps are stopped first and new ones started without tasks. Then each app is changed after those on which it
/// depends.
fn plan_steps(original: &RootGroup, target: &RootGroup) -> Result<Vec<Step>, ApiError> {
    let gone = original.apps.iter();
    let gone = gone.filter(|(id, _)| !target.apps.contains_key(*id));
    let new = target.apps.iter();
    let new = new.filter(|(id, _)| !original.apps.contains_key(*id));
    let mut steps = vec![
        Step::new(gone.map(|(_, app)| (ActionKind::Stop, &**app))),
        Step::new(new.map(|(_, app)| (ActionKind::Start, &**app))),
    ];
    for apps in target.in_order()? {
        let changes = apps
            .into_iter()
            .filter_map(|app| match original.apps.get(&app.id) {
                Some(old) if old.version == app.version => None,
                Some(old) if !app.runs_like(old) => Some((ActionKind::Restart, app)),
                _ => Some((ActionKind::Scale, app)),
            });
        steps.push(Step::new(changes));
    }
    steps.retain(|step| !step.actions.is_empty());
    Ok(steps)
}

/// Deployments that are not complete, in the order in which they began.
#[derive(Debug, Default)]
pub struct Deployments {
    by_version: BTreeMap<String, Deployment>,
    /// The version of the deployment that changes an app. There is at most one.
    of_apps: BTreeMap<String, String>,
}

impl Deployments {
    pub fn iter(&self) -> impl Iterator<Item = &Deployment> {
        self.by_version.values()
    }

    /// The deployment that changes this app.
    pub fn of(&self, app: &str) -> Option<&Deployment> {
        self.by_version.get(self.of_apps.get(app)?)
    }

    pub fn of_mut(&mut self, app: &str) -> Option<&mut Deployment> {
        self.by_version.get_mut(self.of_apps.get(app)?)
    }

    pub fn get(&self, version: &str) -> Option<&Deployment> {
        self.by_version.get(version)
    }

    pub fn insert(&mut self, deployment: Deployment) {
        let version = deployment.version.clone();
        let apps = deployment.apps().map(|app| (app.clone(), version.clone()));
        self.of_apps.extend(apps);
        self.by_version.insert(version, deployment);
    }

    pub fn remove(&mut self, version: &str) -> Option<Deployment> {
        let removed = self.by_version.remove(version)?;
        for app in removed.apps() {
            self.of_apps.remove(app);
        }
        Some(removed)
    }
}
