//! The operator in the simulated cluster: it plans with the real planner, and its actions change the cluster in memory.

use std::collections::{BTreeMap, VecDeque};

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::SignedDuration;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::{CloudId, ordinal};
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;
use mesoscloud_operator::plan::{Settings, Step, external, plan};
use mesoscloud_operator::state::action::Action;
use mesoscloud_operator::state::world::{Objects, Troubled, World};
use serde_json::json;

use super::cluster::copies::copy;
use super::cluster::{Cluster, MEMBER_COMPONENTS};
use super::estate::Estate;

/// How often one pass may plan again after a question or a change. A pass that needs more would never end.
const MAX_PLANS_PER_PASS: usize = 30;

/// Kinds of objects that the operator watches.
pub const WATCHED_KINDS: usize = 12;

/// A cloud, the cluster that it runs in, and the operator that manages it.
#[derive(Clone, Debug)]
pub struct Simulation {
    pub cloud: MesosCloud,
    pub id: CloudId,
    pub cluster: Cluster,
    /// What the cloud's proxies are in front of, if it has no members of its own.
    pub estate: Estate,
    /// The cluster's objects before each of the last events, the newest first. Late watches show these.
    pub history: VecDeque<Objects>,
    /// Image of the running operator.
    pub operator_image: &'static str,
    /// The namespace that it runs in.
    pub operator_namespace: &'static str,
    /// Whether it is the turn of other clouds to be updated automatically.
    pub are_others_first: bool,
    /// Whether the programs' answers come too late.
    pub are_answers_late: bool,
    /// The generation of the spec whose every setting an undisturbed pass has noted.
    pub noted_generation: Option<i64>,
    /// Whether the operator knows the leaders. It does not know them right after its start.
    pub knows_leaders: bool,
    /// Which objects the operator knows to be altered by a webhook.
    pub altered: BTreeMap<String, i64>,
    /// Which pods the operator knows to be in trouble.
    pub troubled: Troubled,
    /// Whether another operator has worked since the present pass began.
    pub is_overtaken: bool,
    /// The next interruption, and after how many more writes it comes.
    pub interruption: Option<(usize, Interruption)>,
}

/// The conditions under which the operator makes a pass.
#[derive(Clone, Copy, Debug)]
pub struct Pass {
    /// By how many events the watch of each kind is late, in the order in which [`Objects`] has them.
    pub watch_delays: [usize; WATCHED_KINDS],
    /// By how many seconds the operator's clock is ahead of the cluster's.
    pub clock_ahead: i64,
}

/// What can happen between two writes of the operator.
#[derive(Clone, Copy, Debug)]
pub enum Interruption {
    /// The operator is killed.
    Killed,
    /// The API server carries out the write, but its answer is lost.
    NoAnswer,
    /// Another operator, of this image, makes a whole pass. Then the first one goes on, because it has lost its Lease and
    /// does not know that yet.
    Overtaken(&'static str),
}

/// A pass with current watches and a correct clock.
pub const UNDISTURBED: Pass = Pass {
    watch_delays: [0; WATCHED_KINDS],
    clock_ahead: 0,
};

impl Simulation {
    pub fn new() -> Self {
        let cloud: MesosCloud = serde_json::from_value(json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MesosCloud",
            "metadata": {"name": "blue", "namespace": "estate", "uid": "cloud", "generation": 1}, "spec": {},
        }))
        .unwrap();
        let id = CloudId {
            namespace: "estate".to_owned(),
            name: "blue".to_owned(),
            cluster_domain: "cluster.local".to_owned(),
        };
        Self {
            cloud,
            cluster: Cluster::new(id.clone()),
            estate: Estate::SOUND,
            id,
            history: VecDeque::new(),
            operator_image: "operator:1",
            operator_namespace: "mesoscloud-system",
            are_others_first: false,
            are_answers_late: false,
            noted_generation: None,
            knows_leaders: true,
            altered: BTreeMap::new(),
            troubled: Troubled::default(),
            is_overtaken: false,
            interruption: None,
        }
    }

    /// One pass of the operator. Returns how many writes it made, or `None` if it was killed.
    pub fn pass(&mut self, pass: Pass) -> Option<usize> {
        let writes_before = self.cluster.writes;
        self.is_overtaken = false;
        let mut world = World {
            now: self.cluster.now + SignedDuration::from_secs(pass.clock_ahead),
            objects: self.watched_objects(pass.watch_delays),
            nodes: self.cluster.nodes(),
            elected: self.elected(),
            troubled: self.troubled.clone(),
            ..World::default()
        };
        let settings = Settings {
            operator_image: self.operator_image.to_owned(),
            cluster_domain: self.id.cluster_domain.clone(),
            operator_namespace: self.operator_namespace.to_owned(),
            watched_namespace: None,
            concurrent_updates: 1,
        };
        let now = world.now;
        let cloud = self.cloud.clone();
        let mut built = None;
        let estate = self.estate.seen();
        let mut plan = |world: &World| match &cloud.spec.external {
            Some(external) => external::plan(&cloud, external, estate.as_ref(), world, &settings),
            None => plan(&cloud, world, &settings, &mut built),
        };
        for _ in 0..MAX_PLANS_PER_PASS {
            match plan(&world) {
                Step::Finish { replacements, report } => {
                    let mut failures = world.answers.changed.unwrap_or_default();
                    failures.extend(self.execute(&replacements, &mut world.objects)?);
                    if failures.is_empty() && pass.watch_delays == UNDISTURBED.watch_delays {
                        self.noted_generation = cloud.metadata.generation;
                    }
                    let report = report.with_failures(&failures);
                    self.troubled = report.troubled();
                    self.altered.clone_from(&world.objects.altered);
                    let status = report.status(&self.cloud, now);
                    if self.cloud.status.as_ref() != Some(&status) {
                        if matches!(self.next_interruption(), Some(Interruption::Killed)) {
                            return None;
                        }
                        self.cluster.writes += 1;
                        self.cloud.status = Some(status);
                    }
                    return Some(self.cluster.writes - writes_before);
                }
                Step::Ask(question) => self.answer(question, &mut world),
                Step::Withdraw(withdrawal) => {
                    let mut members = self.cluster.members.iter();
                    let lives = members.any(|m| {
                        self.id.member(m.component, m.ordinal) == withdrawal.pod && self.cluster.serves(m)
                    });
                    assert!(
                        !lives,
                        "{withdrawal:?} is the candidacy of a pod that serves: {self:#?}"
                    );
                    world.answers.withdrawn.insert(withdrawal.node);
                }
                Step::Change {
                    actions,
                    is_first_half,
                } => {
                    let failures = self.execute(&actions, &mut world.objects)?;
                    world.note_change(failures, is_first_half);
                }
            }
        }
        panic!("the plan never ends: {:?}", plan(&world));
    }

    /// The objects as the watch of each kind showed them this many events ago.
    fn watched_objects(&self, delays: [usize; WATCHED_KINDS]) -> Objects {
        let past = |delay: usize| {
            let past = delay.checked_sub(1).and_then(|at| self.history.get(at));
            past.unwrap_or(&self.cluster.objects)
        };
        let [
            pods,
            claims,
            service_accounts,
            roles,
            role_bindings,
            config_maps,
            services,
            stateful_sets,
            deployments,
            daemon_sets,
            disruption_budgets,
            network_policies,
        ] = delays.map(past);
        self.with_copies(Objects {
            pods: pods.pods.clone(),
            claims: claims.claims.clone(),
            service_accounts: service_accounts.service_accounts.clone(),
            roles: roles.roles.clone(),
            role_bindings: role_bindings.role_bindings.clone(),
            config_maps: config_maps.config_maps.clone(),
            services: services.services.clone(),
            stateful_sets: stateful_sets.stateful_sets.clone(),
            deployments: deployments.deployments.clone(),
            daemon_sets: daemon_sets.daemon_sets.clone(),
            disruption_budgets: disruption_budgets.disruption_budgets.clone(),
            network_policies: network_policies.network_policies.clone(),
            cron_jobs: Vec::new(),
            jobs: deployments.jobs.clone(),
            altered: self.altered.clone(),
        })
    }

    /// These objects with the copies that others have made, as the operator reads them.
    pub fn with_copies(&self, mut objects: Objects) -> Objects {
        if self.cluster.are_objects_copied {
            copy(&mut objects);
        }
        objects
    }

    /// Counts down to the interruption before each write, and returns it when it is due.
    fn next_interruption(&mut self) -> Option<Interruption> {
        match &mut self.interruption {
            Some((0, _)) => self.interruption.take().map(|(_, interruption)| interruption),
            Some((writes, _)) => {
                *writes -= 1;
                None
            }
            None => None,
        }
    }

    /// Carries out actions as `controller::execute` does. Returns the failures, or `None` if the operator was killed.
    fn execute(&mut self, actions: &[Action], objects: &mut Objects) -> Option<Vec<Finding>> {
        let mut failures: Vec<Finding> = Vec::new();
        for action in actions {
            let failed = failures.iter().filter_map(|failure| failure.component).collect();
            if action.is_held_up(&failed) {
                continue;
            }
            let interruption = self.next_interruption();
            if let Some(Interruption::Overtaken(image)) = interruption {
                let own_image = std::mem::replace(&mut self.operator_image, image);
                self.pass(UNDISTURBED);
                self.operator_image = own_image;
                self.is_overtaken = true;
            }
            self.assert_is_asked_for(action);
            self.assert_task_loss_is_announced(action);
            self.cluster.assert_place_is_kept(action);
            self.assert_one_is_replaced_at_a_time(action);
            self.assert_estate_is_reached(action);
            let had_quorum = MEMBER_COMPONENTS.map(|component| self.cluster.has_quorum(component));
            let failure = |needs_person| Finding {
                component: action.component(),
                needs_person,
                ..Finding::new(reason::APPLY_FAILED, format!("failed to {action}"))
            };
            match interruption {
                Some(Interruption::Killed) => return None,
                Some(Interruption::NoAnswer) => {
                    // The operator cannot know whether the write took effect, and gives the remaining actions up.
                    let _ = self.cluster.execute(action);
                    self.assert_quorums_are_kept(had_quorum, action);
                    failures.push(failure(false));
                    break;
                }
                _ => {}
            }
            match self.cluster.execute(action) {
                Ok(answer) => match (action, answer) {
                    (Action::Apply(desired), Some(answer)) => objects.put_applied(desired, answer),
                    (Action::Delete(deleted), _) => objects.remove(deleted),
                    _ => {}
                },
                Err(()) => failures.push(failure(!matches!(action, Action::Evict(_)))),
            }
            self.assert_quorums_are_kept(had_quorum, action);
        }
        Some(failures)
    }

    /// Whether this condition of the cloud is true.
    pub fn has_condition(&self, type_: &str) -> bool {
        let status = self.cloud.status.as_ref();
        let mut conditions = status.iter().flat_map(|status| &status.conditions);
        conditions.any(|c| c.type_ == type_ && c.status == "True")
    }

    /// Whether the status calls the cloud ready, and refers to the current spec.
    pub fn is_reported_ready(&self) -> bool {
        let status = self.cloud.status.as_ref();
        let observed = status.and_then(|status| status.observed_generation);
        observed == self.cloud.metadata.generation && self.has_condition("Ready")
    }

    /// Whether every member exists, runs the current spec and serves.
    pub fn matches_spec(&self) -> bool {
        let spec = &self.cloud.spec;
        if spec.external.is_some() {
            return self.leads_to_estate();
        }
        let wanted = [
            spec.zookeeper.replicas,
            spec.masters.replicas,
            spec.marathon.replicas,
        ];
        MEMBER_COMPONENTS
            .into_iter()
            .zip(wanted)
            .all(|(component, wanted)| {
                let pods: Vec<_> = self.cluster.objects.pods_of(component).collect();
                let set = self.cluster.objects.stateful_set(component);
                let revision = set.and_then(|set| set.status.as_ref()?.update_revision.clone());
                let is_current = |pod: &&Pod| {
                    let labels = pod.metadata.labels.as_ref().unwrap();
                    let ordinal = ordinal(pod.metadata.name.as_ref().unwrap()).unwrap();
                    let member = self.cluster.member(component, ordinal).unwrap();
                    labels.get("controller-revision-hash") == revision.as_ref() && self.cluster.serves(member)
                };
                i32::try_from(pods.len()) == Ok(wanted) && pods.iter().all(is_current)
            })
    }
}
