//! What the status reports about a cloud.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use k8s_openapi::jiff::Timestamp;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::PAUSED_ANNOTATION;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::status::{Backups, Endpoint, Leaders, Members, TakeoverPhase};
use mesoscloud_crds::{MesosCloud, MesosCloudStatus};

use super::backups::{self, keep_later};
use super::conditions::{Draft, READY, RECONCILING, assess, stamp};
use super::count::{Count, count};
use super::endpoints::endpoints;
use super::lasting::wait_until_lasting;
use super::pod_trouble::troubles;
use super::revision::Revision;
use super::rivals;
use super::update_over::is_over;
use crate::objects::inputs::Resources;
use crate::state::action::Action;
use crate::state::validate::ValidatedCloud;
use crate::state::world::{Troubled, Turn, World};

/// What is known about a cloud when a pass ends.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Report {
    /// The members of each component. Without any, the cloud is not managed: it stays as it is, and so does most of its status.
    pub(super) counts: Vec<Count>,
    /// What is wrong, or under way.
    pub(super) findings: Vec<Finding>,
    pub(super) leaders: Leaders,
    pub(super) endpoints: Vec<Endpoint>,
    pub(super) revision: Revision,
    pub(super) troubled: Troubled,
    /// The id of Marathon's framework, if it is known and accepted.
    pub(super) framework: Option<String>,
    pub(super) backups: Option<Backups>,
    pub(super) disk_space: Option<Draft>,
    pub(super) takeover: Option<TakeoverPhase>,
    /// The changes that are held back, if the cloud is paused.
    pub(super) held_back: Option<Vec<String>>,
}

impl Report {
    /// Reports why a cloud cannot be managed.
    pub fn unmanaged(why: Finding) -> Self {
        Self {
            findings: vec![why],
            ..Self::default()
        }
    }

    /// Builds the report from the live objects, after their change, and from what the plan has found.
    pub(crate) fn new(
        object: &MesosCloud,
        cloud: &ValidatedCloud,
        world: &World,
        built: &Resources,
        mut findings: Vec<Finding>,
        leaders: Leaders,
        revision: Revision,
    ) -> Self {
        let mut counts = Vec::new();
        for component in Component::ALL
            .into_iter()
            .filter(|each| each.is_enabled(&cloud.spec.proxies))
        {
            let count = count(cloud, world, built, component);
            findings.extend(troubles(world, built, &count));
            if component == Component::Marathon {
                findings.extend(rivals::trouble(&world.elected, &cloud.spec.marathon.zk_path));
            }
            counts.push(count);
        }
        let report = Self {
            counts,
            findings,
            leaders,
            endpoints: endpoints(object, cloud, world),
            revision,
            ..Self::default()
        };
        report.over_time(object, world)
    }

    /// The same report with what depends on earlier passes: pods' troubles need a person only after they have lasted, an automatic
    /// update ends when it is complete, and the results of backups outlive their pods.
    #[must_use]
    pub(super) fn over_time(mut self, object: &MesosCloud, world: &World) -> Self {
        self.backups = backups::results(object, world);
        let is_over = is_over(object, &self.counts, &self.findings);
        self.revision.turn.take_if(|turn| *turn == Turn::Own && is_over);
        self.troubled = wait_until_lasting(
            &mut self.findings,
            &world.troubled,
            object.metadata.generation,
            world.now,
        );
        self
    }

    /// Which pods are in trouble, for the next pass.
    pub fn troubled(&self) -> Troubled {
        self.troubled.clone()
    }

    /// The same report for a cloud whose automatic update cannot go on, so that others need not wait for it.
    #[must_use]
    pub fn without_turn(mut self) -> Self {
        self.revision.turn = None;
        self
    }

    /// The same report with the id of Marathon's framework, or with the loss of its state, which `Stalled` shows before anything else.
    #[must_use]
    pub fn with_framework(mut self, id: Option<String>, lost: Option<Finding>) -> Self {
        self.framework = id;
        self.findings.splice(..0, lost);
        self
    }

    /// The same report with the phase of a takeover.
    #[must_use]
    pub fn with_takeover(mut self, phase: Option<TakeoverPhase>) -> Self {
        self.takeover = phase;
        self
    }

    /// The same report with the condition of the slaves' disks.
    #[must_use]
    pub(crate) fn with_disk_space(mut self, condition: Option<Draft>) -> Self {
        self.disk_space = condition;
        self
    }

    /// The same report for a paused cloud, in which these actions are held back.
    #[must_use]
    pub fn paused(mut self, actions: &[Action]) -> Self {
        self.held_back = Some(actions.iter().map(ToString::to_string).collect());
        self.findings.retain(|finding| !finding.is_under_way());
        self
    }

    /// The same report after these changes have failed. Those that need a person are one finding, because `Stalled` shows only the first.
    #[must_use]
    pub fn with_failures(mut self, failures: &[Finding]) -> Self {
        let (refused, passing): (Vec<_>, Vec<_>) =
            failures.iter().cloned().partition(|failure| failure.needs_person);
        if !refused.is_empty() {
            let messages: Vec<_> = refused.into_iter().map(|failure| failure.message).collect();
            self.findings
                .push(Finding::new(reason::APPLY_FAILED, messages.join("; ")));
        }
        // The latest failure says more than what was under way before.
        self.findings.splice(..0, passing.into_iter().rev());
        self
    }

    /// The status at `now`.
    pub fn status(&self, object: &MesosCloud, now: Timestamp) -> MesosCloudStatus {
        let previous = object.status.clone().unwrap_or_default();
        self.status_after(previous, object.metadata.generation, now)
    }

    /// The status at `now` of a cloud that had this one.
    pub fn status_after(
        &self,
        previous: MesosCloudStatus,
        generation: Option<i64>,
        now: Timestamp,
    ) -> MesosCloudStatus {
        if self.counts.is_empty() {
            return unmanaged(previous, &self.findings, generation, now);
        }
        let mut drafts = assess(&self.counts, &self.findings, &self.leaders, was_ready(&previous));
        let is_ready = drafts.iter().any(|draft| draft.type_ == READY && draft.holds);
        drafts.push(self.revision.update_available(is_ready));
        let backup = self.backups.clone().map(|seen| {
            // The pass may have begun with an older status.
            let mut results = previous.backup.clone().unwrap_or_default();
            keep_later(&mut results.last_success, seen.last_success);
            keep_later(&mut results.last_failure, seen.last_failure);
            results
        });
        drafts.extend(backup.as_ref().map(backups::condition));
        drafts.extend(self.disk_space.clone());
        if let Some(held_back) = &self.held_back {
            let message = match &held_back[..] {
                [] => format!("paused by the annotation {PAUSED_ANNOTATION}; there are no pending changes"),
                [first, ..] => format!(
                    "paused by the annotation {PAUSED_ANNOTATION}; pending changes: {}, the first: {first}",
                    held_back.len()
                ),
            };
            // While changes wait, the cloud does not match its spec.
            let says_paused = |type_| type_ == RECONCILING || type_ == READY && !held_back.is_empty();
            for draft in drafts.iter_mut().filter(|draft| says_paused(draft.type_)) {
                (draft.holds, draft.reason) = (false, reason::PAUSED);
                draft.message.clone_from(&message);
            }
        }
        MesosCloudStatus {
            observed_generation: generation,
            conditions: stamp(drafts, &previous.conditions, generation, &Time(now)),
            zookeeper: self.members(&[Component::ZooKeeper]),
            masters: self.members(&[Component::Master]),
            marathon: self.members(&[Component::Marathon]),
            slaves: self.members(&[Component::Slave]),
            proxies: self.members(&Component::PROXIES),
            endpoints: self.endpoints.clone(),
            leaders: self.leaders.clone(),
            revision: self.revision.made_by.clone(),
            framework_id: self.framework.clone().or(previous.framework_id),
            backup,
            takeover: self.takeover,
        }
    }

    /// The members of these components together.
    fn members(&self, components: &[Component]) -> Members {
        let mut counts = self.counts.clone();
        counts.retain(|count| components.contains(&count.component));
        if counts.is_empty() {
            // The slaves of an estate outside of the cluster are not counted.
            return Members::default();
        }
        let sum = |number: fn(&Count) -> i32| counts.iter().map(number).sum::<i32>();
        let (desired, ready) = (
            sum(|count| count.desired.unwrap_or_default()),
            sum(|count| count.ready),
        );
        Members {
            desired,
            ready,
            updated: sum(|count| count.updated),
            outdated: sum(|count| count.outdated),
            summary: format!("{ready}/{desired}"),
        }
    }
}

/// The status of a cloud that is not managed, for these reasons.
fn unmanaged(
    previous: MesosCloudStatus,
    why: &[Finding],
    generation: Option<i64>,
    now: Timestamp,
) -> MesosCloudStatus {
    let drafts = assess(&[], why, &previous.leaders, was_ready(&previous));
    let mut conditions = stamp(drafts, &previous.conditions, generation, &Time(now));
    let mut others = previous.conditions.clone();
    others.retain(|old| conditions.iter().all(|new| new.type_ != old.type_));
    // Other clouds need not wait until this one is updated.
    for updating in others.iter_mut().filter(|old| old.reason == reason::UPDATING) {
        reason::MADE_BY_ANOTHER.clone_into(&mut updating.reason);
    }
    conditions.extend(others);
    MesosCloudStatus {
        observed_generation: generation,
        conditions,
        ..previous
    }
}

/// Whether the cloud has been ready before.
fn was_ready(previous: &MesosCloudStatus) -> bool {
    let is_creating = |c: &Condition| c.type_ == RECONCILING && c.reason == reason::CREATING;
    previous.conditions.iter().any(|c| c.type_ == READY) && !previous.conditions.iter().any(is_creating)
}
