//! Everything that a leader knows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::time::Timestamp;
use mesoscloud_marathon_api::validate::Policy;
use rand::rngs::StdRng;

use super::apps::deployment::{Deployment, Deployments};
use super::apps::history::History;
use super::apps::service_ports::ServicePorts;
use super::apps::tree::{self, Group};
use super::effects::{Effects, Key};
use super::scheduling::backoff::Backoff;
use super::scheduling::guarantees::Kills;
use super::scheduling::plan::is_outdated;
use super::scheduling::queue::Queue;
use super::scheduling::roles::RoleOffers;
use super::scheduling::secrets::Secrets;
use super::tasks::collection::Tasks;
use super::tasks::instance::InstanceKey;
use super::tasks::reservation::Reservations;
use super::tasks::task::{Task, TaskFailure};
use super::tasks::unknown::UnknownTasks;

/// The settings that matter for decisions.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    /// A task that does not run after this time is killed.
    pub launch_timeout: Duration,
    /// For each role, offers of all agents are asked for at most once in this time.
    pub revive_interval: Duration,
    /// Whether a kill is published as a status `TASK_KILLING`.
    pub announces_killing: bool,
    /// Whether tasks with a `pullConfig` are held back.
    pub withholds_pull_configs: bool,
    /// What apps are allowed.
    pub policy: Policy,
    /// The framework's principal, which Mesos wants to find in its reservations.
    pub principal: Option<String>,
}

/// Everything a leader knows.
#[derive(Debug)]
pub struct State {
    pub(super) rules: Rules,
    /// When the last event happened.
    pub now: Timestamp,
    /// The framework's id, given by the master. A new leader uses it, too.
    pub framework: Option<String>,
    pub apps: BTreeMap<String, Shared<App>>,
    /// Groups by id, with the root.
    pub groups: BTreeMap<String, Group>,
    /// Their earlier versions.
    pub history: History,
    pub(super) service_ports: ServicePorts,
    pub tasks: Tasks,
    pub(super) unknown_tasks: UnknownTasks,
    pub reservations: Reservations,
    /// Those with volumes that Mesos has offered, and of which there is no record.
    pub(super) unknown_reservations: BTreeSet<InstanceKey>,
    pub(super) secrets: Secrets,
    /// The roles for which the master does not register the framework, and why.
    pub refused_roles: BTreeMap<String, String>,
    /// The roles of the present subscription.
    pub accepted_roles: BTreeSet<String>,
    /// Deployments that are not complete yet.
    pub deployments: Deployments,
    /// Apps whose deployment was given up. Their outdated tasks are not replaced.
    pub(super) halted: BTreeSet<String>,
    /// For apps whose deployment was given up, until another one has replaced their tasks: the definition that they ran before. `None` if
    /// they have not run yet.
    pub(super) fallbacks: BTreeMap<String, Option<Shared<App>>>,
    pub backoff: Backoff,
    /// The last failure of each app.
    pub failures: BTreeMap<String, TaskFailure>,
    /// When the present master has registered the framework.
    pub(super) registered_at: Option<Timestamp>,
    /// The region of the present master, if it has one.
    pub(super) home_region: Option<String>,
    pub(super) role_offers: BTreeMap<String, RoleOffers>,
    /// Apps that may fit offers which were declined.
    pub(super) wants_offers: BTreeSet<String>,
    /// When the present master was first asked for all tasks.
    pub(super) reconciled_at: Option<Timestamp>,
    /// The agents that have made offers since the last time that one of their tasks was lost.
    pub(super) agents: BTreeSet<String>,
    /// Since when there are others, on which tasks may run that were lost before.
    pub(super) new_agents_since: Option<Timestamp>,
    pub(super) reviewed_at: Option<Timestamp>,
    /// Apps to which something has happened.
    pub(super) touched: BTreeSet<String>,
    /// Apps that need more tasks, and how many.
    pub(super) short: BTreeMap<String, usize>,
    /// Why they still need them.
    pub queue: Queue,
    /// The ids that the next tasks of each app will have, the next one last. A new leader does not know them, and begins new instances.
    pub(super) scheduled: BTreeMap<String, Vec<String>>,
    pub(super) kills: BTreeMap<String, Kills>,
    /// The records that cannot be read, and why.
    pub(super) unreadable: BTreeMap<Key, String>,
    pub(super) effects: Effects,
    /// Where the ids of new tasks come from.
    pub(super) random: StdRng,
}

impl State {
    /// The state of a Marathon without apps.
    pub fn new(rules: Rules) -> Self {
        Self {
            service_ports: ServicePorts::new(rules.policy.service_ports.clone()),
            rules,
            now: Timestamp::default(),
            framework: None,
            apps: BTreeMap::new(),
            groups: tree::only_root(),
            history: History::default(),
            tasks: Tasks::default(),
            unknown_tasks: UnknownTasks::default(),
            reservations: Reservations::default(),
            unknown_reservations: BTreeSet::new(),
            secrets: Secrets::default(),
            refused_roles: BTreeMap::new(),
            accepted_roles: BTreeSet::new(),
            deployments: Deployments::default(),
            halted: BTreeSet::new(),
            fallbacks: BTreeMap::new(),
            backoff: Backoff::default(),
            failures: BTreeMap::new(),
            registered_at: None,
            home_region: None,
            role_offers: BTreeMap::new(),
            wants_offers: BTreeSet::new(),
            reconciled_at: None,
            agents: BTreeSet::new(),
            new_agents_since: None,
            reviewed_at: None,
            touched: BTreeSet::new(),
            short: BTreeMap::new(),
            queue: Queue::default(),
            scheduled: BTreeMap::new(),
            kills: BTreeMap::new(),
            unreadable: BTreeMap::new(),
            effects: Effects::default(),
            random: rand::make_rng(),
        }
    }

    /// The version of the last change, which is that of the root group. No two changes have the same, and each has a newer one.
    pub fn version(&self) -> &str {
        self.groups.get("/").map_or("", |root| root.version.as_str())
    }

    pub fn policy(&self) -> &Policy {
        &self.rules.policy
    }

    /// Whether the top-level group of an app enforces its role.
    pub fn is_role_enforced(&self, app: &str) -> bool {
        let stored = |group: &str| self.groups.get(group).map(|group| group.enforce_role);
        self.policy().is_role_enforced(app, stored)
    }

    /// The tasks of one app.
    pub fn tasks_of(&self, app: &str) -> Vec<&Task> {
        self.tasks.of(app).collect()
    }

    /// How many tasks of an app are still to be launched.
    pub(super) fn tasks_to_launch(&self, app: &str) -> usize {
        self.short.get(app).copied().unwrap_or_default()
    }

    /// The deployment in which it is not yet this app's turn.
    pub(super) fn held_by(&self, app: &str) -> Option<&Deployment> {
        self.deployments
            .of(app)
            .filter(|deployment| deployment.holds(app))
    }

    /// The definition by which an app's tasks are launched now. While it waits for its turn, that is the one that it has run so far.
    pub(super) fn present(&self, app: &str) -> Option<&Shared<App>> {
        match (self.held_by(app), self.fallbacks.get(app)) {
            (None, _) => self.apps.get(app),
            (Some(deployment), None) => deployment.original.apps.get(app),
            (Some(_), Some(fallback)) => fallback.as_ref(),
        }
    }

    /// The definition that a task was launched with, if it is still known.
    pub(super) fn definition_of(&self, task: &Task) -> Option<&Shared<App>> {
        let current = self.apps.get(&task.app).filter(|app| !is_outdated(app, task));
        let original = self
            .deployments
            .of(&task.app)
            .and_then(|it| it.original.apps.get(&task.app));
        let mut earlier = original
            .into_iter()
            .chain(self.fallbacks.get(&task.app).into_iter().flatten());
        current.or_else(|| earlier.find(|app| !is_outdated(app, task) && task.version <= app.version))
    }

    /// How many calls and events wait until the state is stored.
    pub fn pending_effects(&self) -> usize {
        self.effects.calls.len() + self.effects.events.len()
    }

    /// Takes what is to be done since the last time.
    pub fn take_effects(&mut self) -> Effects {
        std::mem::take(&mut self.effects)
    }

    /// Publishes an event when all that was decided before has been stored.
    pub fn publish(&mut self, kind: &'static str, fields: serde_json::Value) {
        self.effects.publish(kind, fields);
    }

    /// Whether a master has registered the framework, and is still connected.
    pub fn is_subscribed(&self) -> bool {
        self.registered_at.is_some()
    }

    /// Whether an app's outdated tasks are replaced now.
    pub(super) fn replaces(&self, app: &str) -> bool {
        !self.halted.contains(app) && self.held_by(app).is_none()
    }
}
