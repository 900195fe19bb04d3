//! Changes `spec.marathon.implementation` in steps, of which [`next`] has the order. The two Marathons never run together, and neither
//! starts before a command has said that its data counts.

mod next;

use kube::ResourceExt as _;
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::names::BY_HAND;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::cloud::takeover::APPROVAL_ANNOTATION;
use mesoscloud_crds::MesosCloud;
use mesoscloud_crds::spec::Implementation;
use mesoscloud_crds::status::TakeoverPhase;

use self::next::{Next, Seen, next};
use crate::state::member::target;
use crate::state::takeover::{self, Record, Step, Takeover, implementation_of, marathon_of};
use crate::state::validate::ValidatedCloud;
use crate::state::world::World;

/// Decides which Marathon the cloud has for now, which from then on is what its spec says, and what happens to get the other.
pub fn advance(object: &MesosCloud, cloud: &mut ValidatedCloud, world: &World) {
    let set = world.objects.stateful_set(Component::Marathon);
    let marathon = set.and_then(marathon_of);
    let record = set.and_then(Record::of);
    let phase = object.status.as_ref().and_then(|status| status.takeover);
    // If somebody has deleted the StatefulSet, the status still says whose data counted before the change.
    let Some(present) = marathon.map(implementation_of).or(phase.map(before)) else {
        return;
    };
    let wanted = cloud.spec.marathon.implementation.clone();
    let is_record_lost = set.is_none() && phase != Some(TakeoverPhase::Completed);
    if record.is_none() && !is_record_lost && present == wanted {
        return;
    }
    let job = record.as_ref().map(|record| record.job(&cloud.id.name));
    let is_scaled_down = set.and_then(target).is_some_and(|target| target.replicas == 0);
    let seen = Seen {
        result: job.and_then(|job| takeover::result(&world.objects, &job)),
        record,
        is_record_lost,
        present: present.clone(),
        wanted,
        is_stopped: is_scaled_down && world.objects.pods_of(Component::Marathon).next().is_none(),
        approval: object.annotations().get(APPROVAL_ANNOTATION).cloned(),
        generation: object.metadata.generation,
        now: world.now,
    };
    let spec = &mut cloud.spec.marathon;
    match next(&seen) {
        Next::Stay => spec.implementation = present,
        Next::Switch(other) => (spec.implementation, cloud.takeover) = (other, Takeover::Switching),
        Next::Continue(record) => {
            spec.implementation = present;
            // ZooKeeper's settings depend on the version of the original.
            if let Some(image) = marathon.and_then(|marathon| marathon.image.clone()) {
                spec.image = image;
            }
            cloud.findings.push(finding(cloud, &record));
            cloud.takeover = Takeover::UnderWay {
                has_job: seen.has_job(&record),
                record,
            };
        }
    }
}

/// What the status says of the change.
pub fn phase(object: &MesosCloud, cloud: &ValidatedCloud) -> Option<TakeoverPhase> {
    let was_known = object
        .status
        .as_ref()
        .is_some_and(|status| status.takeover.is_some());
    match cloud.takeover.record().map(|record| record.step) {
        Some(Step::Prepare | Step::Commit) => Some(TakeoverPhase::TakingOver),
        Some(Step::Preview | Step::Confirm | Step::Revert { .. }) => Some(TakeoverPhase::Reverting),
        None => (was_known && cloud.spec.marathon.is_own()).then_some(TakeoverPhase::Completed),
    }
}

/// The Marathon that ran before the change of this phase.
fn before(phase: TakeoverPhase) -> Implementation {
    match phase {
        TakeoverPhase::TakingOver => Implementation::Mesosphere,
        TakeoverPhase::Reverting | TakeoverPhase::Completed => Implementation::MesosCloud,
    }
}

fn finding(cloud: &ValidatedCloud, record: &Record) -> Finding {
    let what = match record.step {
        Step::Prepare => "the original Marathon serves until its apps can be taken over",
        Step::Commit => "the original Marathon is stopped, and its apps are taken over",
        Step::Preview => {
            "MesosCloud's Marathon serves until the way back to the original is checked and approved"
        }
        Step::Confirm | Step::Revert { .. } => {
            "MesosCloud's Marathon is stopped, and the original gets its apps back"
        }
    };
    let Some(setback) = &record.setback else {
        return Finding::under_way(Component::Marathon, what.to_owned());
    };
    let (namespace, name) = (&cloud.id.namespace, &cloud.id.name);
    let message = format!("{what}: {}", setback.message);
    let (reason, remedy) = match (&setback.code, record.step) {
        _ if !setback.needs_person => return Finding::under_way(Component::Marathon, message),
        (Some(code), _) => (
            reason::REVERT_NOT_APPROVED,
            format!(
                "To approve that: kubectl annotate mesoscloud -n {namespace} {name} --overwrite {BY_HAND} {APPROVAL_ANNOTATION}={code}"
            ),
        ),
        (None, Step::Prepare) => (
            reason::TAKEOVER_BLOCKED,
            format!(
                "The operator keeps retrying; `kubectl mesos check -n {namespace} -c {name}` lists all obstacles"
            ),
        ),
        (None, _) => (reason::TAKEOVER_BLOCKED, "The operator keeps retrying".to_owned()),
    };
    Finding::new(reason, format!("{message}. {remedy}")).of(Component::Marathon)
}
