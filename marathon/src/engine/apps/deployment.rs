//! Deployments. Every change of apps is a deployment, and an app is locked while a deployment changes it
//! (`DeploymentPlan.scala`).

use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_marathon_api::error::ValidationError;
use mesoscloud_marathon_api::shared::Shared;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::dependencies;
use super::draft::Draft;
use super::size::json_size;
use super::tree::Tree;

/// How large the definitions that one deployment changes can be as JSON, old and new ones together. They are stored as one record.
pub const MAX_CHANGED_BYTES: usize = 32 << 20;
/// The events of a step repeat the whole plan, so together they grow with the square of its size. If they would have more than about
/// this many bytes, they leave the plan's steps out.
const MAX_REPEATED_BYTES: usize = 8 << 20;
/// About the size of an action as JSON, without the id of its app.
const ACTION_BYTES: usize = 50;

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

/// The indexes of the first and the last step that concern an app, and what the last one does.
#[derive(Debug, Clone, Copy)]
struct Turn {
    first: usize,
    last: usize,
    kind: ActionKind,
}

/// A change of apps that is not complete yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Deployment {
    pub id: String,
    /// The version the change leads to.
    pub version: String,
    /// The groups and apps that change, as they were before.
    pub original: Tree,
    /// The same as they will be.
    pub target: Tree,
    pub steps: Shared<Vec<Step>>,
    /// The index of the present step.
    pub current: usize,
    /// The apps of the present step that are not done, and what happens to them.
    #[serde(skip)]
    pub open: BTreeMap<String, ActionKind>,
    #[serde(skip)]
    turns: BTreeMap<String, Turn>,
    /// About the size of the steps as JSON.
    #[serde(skip)]
    plan_bytes: usize,
}

/// The fields of an event about a deployment. They share its steps, which only become JSON if somebody subscribes to events.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DeploymentEvent {
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    plan: Plan,
    #[serde(skip_serializing_if = "Option::is_none")]
    current_step: Option<Step>,
}

#[derive(Debug, Clone, Serialize)]
struct Plan {
    id: String,
    steps: Shared<Vec<Step>>,
    version: String,
}

impl Deployment {
    /// Plans the change that a completed draft makes. It takes the place of those of the `running` deployments that change the same apps.
    pub fn plan(draft: Draft<'_>, version: String, running: &Deployments) -> Result<Self, ValidationError> {
        let steps = plan_steps(&draft, running)?.into();
        let (original, target) = draft.into_difference();
        if json_size(&(&original, &target), MAX_CHANGED_BYTES) > MAX_CHANGED_BYTES {
            let error = format!(
                "the old and new definitions of the changed apps exceed {} MiB. Change fewer apps at once",
                MAX_CHANGED_BYTES >> 20
            );
            return Err(ValidationError::invalid("/", &error));
        }
        Ok(Self::new(version, original, target, steps))
    }

    /// A deployment at the first of these steps.
    pub fn new(version: String, original: Tree, target: Tree, steps: Shared<Vec<Step>>) -> Self {
        let mut deployment = Self {
            id: Uuid::new_v4().to_string(),
            version,
            original,
            target,
            steps,
            current: 0,
            open: BTreeMap::new(),
            turns: BTreeMap::new(),
            plan_bytes: 0,
        };
        deployment.begin();
        deployment
    }

    /// Prepares what follows from the steps. All apps of the present one count as not done.
    pub fn begin(&mut self) {
        for (index, step) in self.steps.iter().enumerate() {
            for action in &step.actions {
                let first = self.turns.get(&action.app).map_or(index, |turn| turn.first);
                let (last, kind) = (index, action.kind);
                self.turns.insert(action.app.clone(), Turn { first, last, kind });
            }
        }
        let actions = self.steps.iter().flat_map(|step| &step.actions);
        self.plan_bytes = actions.map(|action| ACTION_BYTES + action.app.len()).sum();
        self.go_to_step(self.current);
    }

    /// Makes this step the present one, and counts all its apps as not done.
    pub fn go_to_step(&mut self, index: usize) {
        self.current = index;
        let actions = self.current_actions().iter();
        self.open = actions.map(|action| (action.app.clone(), action.kind)).collect();
    }

    /// The actions of the present step. There are none after the last one.
    pub fn current_actions(&self) -> &[Action] {
        self.steps.get(self.current).map_or(&[], |step| &step.actions)
    }

    /// The ids of the apps that it changes.
    pub fn apps(&self) -> impl Iterator<Item = &String> {
        self.turns.keys()
    }

    /// Whether it is not yet this app's turn.
    pub fn holds(&self, app: &str) -> bool {
        self.turns.get(app).is_some_and(|turn| turn.last > self.current)
    }

    /// Whether this app waits for its turn, or is not done with it.
    fn is_unfinished(&self, app: &str) -> bool {
        self.holds(app) || self.open.contains_key(app)
    }

    /// Whether it makes the present tasks of this app outdated, or goes on replacing those that are.
    pub fn reconfigures(&self, app: &str) -> bool {
        let [before, after] = [&self.original, &self.target]
            .map(|tree| Some(&tree.apps.get(app)?.version_info.last_config_change_at));
        before != after || self.restarts(app)
    }

    /// Whether it has yet to replace tasks of this app.
    pub fn restarts(&self, app: &str) -> bool {
        let is_restart = self
            .turns
            .get(app)
            .is_some_and(|turn| turn.kind == ActionKind::Restart);
        is_restart && self.is_unfinished(app)
    }

    /// Whether the present step is the first one that concerns this app.
    pub fn begins_with(&self, app: &str) -> bool {
        self.turns.get(app).is_some_and(|turn| turn.first == self.current)
    }

    /// The event for the beginning or the end of the present step.
    pub fn step_event(&self) -> DeploymentEvent {
        let mut event = self.final_event();
        if self.plan_bytes.saturating_mul(2 * self.steps.len()) > MAX_REPEATED_BYTES {
            event.plan.steps = Shared::default();
        }
        event.id = None;
        event.current_step = self.steps.get(self.current).cloned();
        event
    }

    /// The event for its success or its failure.
    pub fn final_event(&self) -> DeploymentEvent {
        DeploymentEvent {
            id: Some(self.id.clone()),
            plan: Plan {
                id: self.id.clone(),
                steps: self.steps.clone(),
                version: self.version.clone(),
            },
            current_step: None,
        }
    }
}

/// Deleted apps are stopped first and new ones started without tasks. Then each app is changed after those on which it
/// depends.
fn plan_steps(draft: &Draft<'_>, running: &Deployments) -> Result<Vec<Step>, ValidationError> {
    let action = |kind, app: &str| Action {
        kind,
        app: app.to_owned(),
    };
    let (mut stops, mut starts) = (Vec::new(), Vec::new());
    for change in draft.apps.changes() {
        match change {
            (id, Some(_), None) => stops.push(action(ActionKind::Stop, id)),
            (id, None, Some(_)) => starts.push(action(ActionKind::Start, id)),
            _ => {}
        }
    }
    let mut levels: BTreeMap<usize, Vec<Action>> = BTreeMap::new();
    for (level, id) in dependencies::levels(draft)? {
        // Scaling with `force` takes over an upgrade that is under way. Otherwise the app would keep its old tasks for good.
        let is_upgrading = running.of(id).is_some_and(|other| other.restarts(id));
        let replaces = draft
            .apps
            .before(id)
            .zip(draft.app(id))
            .is_some_and(|(old, new)| {
                let is_changed =
                    new.version_info.last_config_change_at != old.version_info.last_config_change_at;
                new.instances > 0 && (is_changed || is_upgrading)
            });
        let kind = if replaces {
            ActionKind::Restart
        } else {
            ActionKind::Scale
        };
        levels.entry(level).or_default().push(action(kind, id));
    }
    let steps = [stops, starts].into_iter().chain(levels.into_values());
    let steps = steps.filter(|actions| !actions.is_empty());
    Ok(steps.map(|actions| Step { actions }).collect())
}

/// Deployments that are not complete, in the order in which they began.
#[derive(Debug, Default)]
pub struct Deployments {
    by_version: BTreeMap<String, Deployment>,
    /// The version of the deployment that changes an app. There is at most one.
    of_apps: BTreeMap<String, String>,
    /// The version of the deployment that has an id.
    of_ids: BTreeMap<String, String>,
}

impl Deployments {
    pub fn iter(&self) -> impl Iterator<Item = &Deployment> {
        self.by_version.values()
    }

    /// The deployment that changes this app.
    pub fn of(&self, app: &str) -> Option<&Deployment> {
        self.by_version.get(self.of_apps.get(app)?)
    }

    /// The apps that are not done yet in the deployments of these apps.
    pub fn unfinished_with(&self, apps: &[&str]) -> BTreeSet<String> {
        let versions: BTreeSet<&String> = apps.iter().filter_map(|app| self.of_apps.get(*app)).collect();
        let deployments = versions.into_iter().filter_map(|version| self.get(version));
        let unfinished = deployments.flat_map(|it| it.apps().filter(|app| it.is_unfinished(app)));
        unfinished.cloned().collect()
    }

    pub fn of_mut(&mut self, app: &str) -> Option<&mut Deployment> {
        self.by_version.get_mut(self.of_apps.get(app)?)
    }

    pub fn get(&self, version: &str) -> Option<&Deployment> {
        self.by_version.get(version)
    }

    /// Continues a deployment at the step that was stored apart from it. Returns whether there is such a deployment.
    pub fn resume(&mut self, version: &str, step: usize) -> bool {
        let Some(deployment) = self.by_version.get_mut(version) else {
            return false;
        };
        // Older releases store the step with the plan.
        if (deployment.current..deployment.steps.len()).contains(&step) {
            deployment.go_to_step(step);
        }
        true
    }

    pub fn with_id(&self, id: &str) -> Option<&Deployment> {
        self.by_version.get(self.of_ids.get(id)?)
    }

    pub fn insert(&mut self, deployment: Deployment) {
        let version = deployment.version.clone();
        let apps = deployment.apps().map(|app| (app.clone(), version.clone()));
        self.of_apps.extend(apps);
        self.of_ids.insert(deployment.id.clone(), version.clone());
        self.by_version.insert(version, deployment);
    }

    pub fn remove(&mut self, version: &str) -> Option<Deployment> {
        let removed = self.by_version.remove(version)?;
        for app in removed.apps() {
            self.of_apps.remove(app);
        }
        self.of_ids.remove(&removed.id);
        Some(removed)
    }
}
