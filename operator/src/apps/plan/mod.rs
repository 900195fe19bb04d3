//! Decides what happens next to the apps of one cloud. A pure function: it has neither client nor clock.
//!
//! A plan contains what can be done with the information that is known. If more is needed, it ends with a [`Question`], and another plan is
//! made with the answer. That way, the record and the Services never wait for Marathon.

pub mod changes;

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::{MarathonApp, MesosCloud};

use self::changes::{Changes, Decision, Observed, Outcome, changes, note_orphans};
use super::address::{Addresses, Targets};
use super::obstacle::wrong_architecture;
use super::reason;
use super::record::Record;
use super::status::is_as_declared;
use crate::plan::is_paused;

/// Pause before a failed pass is retried.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Interval of passes while an app does not serve, because no event reports the reason.
const POLL_INTERVAL: Duration = Duration::from_secs(30);

/// What is known about the apps of a cloud.
#[derive(Default)]
pub struct World {
    pub apps: Observed,
    /// The Services that the operator has created for the apps.
    pub services: Vec<Arc<Service>>,
    pub targets: Option<Targets>,
    pub marathon: Contact,
    /// The id with which Marathon has registered, if it has.
    pub framework: Known<Option<String>>,
    pub may_delete: Known<bool>,
}

/// What has come of asking Marathon.
#[derive(Debug, Default, PartialEq, Eq)]
pub enum Contact {
    #[default]
    NotAsked,
    NoLeader,
    /// There is a leader, whose apps have not been requested.
    Leads,
    Failed(String),
    /// [`Observed::running`] has its apps.
    Responded,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Where can the Services lead?
    Targets,
    /// Which Marathon leads?
    Leader,
    /// Which apps does it have?
    Apps,
    /// Which framework of Mesos is it?
    Framework,
    /// Are the cloud and its namespace going to stay?
    MayDelete,
}

/// What to do next.
#[derive(Debug, Default)]
pub struct Plan {
    /// The record to save first. If that fails, Marathon is not changed.
    pub record: Option<Record>,
    pub addresses: Option<Addresses>,
    pub changes: Option<Changes>,
    /// The apps that wait if the pass cannot continue. The others keep running, and their status is not changed.
    pub waiting: Vec<Arc<MarathonApp>>,
    /// Why the pass cannot continue: a reason and a message.
    pub obstacle: Option<(&'static str, String)>,
    pub question: Option<Question>,
    /// When another pass is needed, even if no watch reports a change.
    pub requeue: Option<Duration>,
}

impl World {
    fn has_apps(&self) -> bool {
        !self.apps.declared.is_empty() || !self.apps.record.is_empty()
    }

    /// Whether changes in Marathon matter. With a proxy, those of undeclared apps change a Service.
    pub fn follows_marathon(&self, cloud: &MesosCloud) -> bool {
        self.has_apps() || cloud.spec.proxies.apps.is_some()
    }
}

pub fn plan(cloud: &MesosCloud, world: &World) -> Plan {
    let mut plan = Plan {
        waiting: waiting(&world.apps, |_| false),
        ..Plan::default()
    };
    match (&world.marathon, &world.targets) {
        (Contact::NotAsked, None) => {
            // Even while the cloud is paused, because the setting of a MarathonApp is lost when it is deleted.
            let mut record = world.apps.record.clone();
            note_orphans(&mut record, &world.apps.declared);
            plan.record = world.has_apps().then_some(record);
            if is_paused(cloud) {
                let message = "the MesosCloud is paused, and so are its apps";
                plan.obstacle = Some((reason::PAUSED, message.to_owned()));
            } else {
                plan.question = Some(Question::Targets);
            }
        }
        (Contact::NotAsked, Some(targets)) => {
            let addresses = Addresses::plan(cloud, &world.apps, &world.services, targets);
            plan.requeue = addresses.is_waiting.then_some(RETRY_INTERVAL);
            plan.addresses = Some(addresses);
            plan.question = world.follows_marathon(cloud).then_some(Question::Leader);
        }
        (Contact::NoLeader, _) => {
            let cause = wrong_architecture(cloud).map(|cause| format!(": {cause}"));
            let message = format!("no Marathon leads yet{}", cause.unwrap_or_default());
            plan.obstacle = Some((reason::NO_MARATHON, message));
        }
        (Contact::Leads, _) => plan.question = world.has_apps().then_some(Question::Apps),
        (Contact::Failed(error), _) => {
            plan.obstacle = Some((reason::NO_MARATHON, error.clone()));
            plan.requeue = Some(RETRY_INTERVAL);
        }
        (Contact::Responded, _) => return in_marathon(cloud, world),
    }
    plan
}

fn in_marathon(cloud: &MesosCloud, world: &World) -> Plan {
    let (apps, changes) = (&world.apps, changes(&world.apps));
    let mut plan = Plan {
        waiting: waiting(apps, |app| changes.sends(app)),
        ..Plan::default()
    };
    // A Marathon that has lost its state lacks apps that still run. They must be neither sent again nor forgotten.
    let trusts_marathon = apps.declared.iter().any(|app| changes.sends(app))
        || apps.record.keys().any(|id| !changes.record.contains_key(id));
    let accepted = cloud.status.as_ref().and_then(|it| it.framework_id.as_ref());
    let (checks_framework, deletes) = (
        trusts_marathon && accepted.is_some(),
        !changes.deletions.is_empty(),
    );
    match (&world.framework, &world.may_delete) {
        (Known::Unknown, _) if checks_framework => plan.question = Some(Question::Framework),
        // The next pass begins when the cloud's status accepts the new framework.
        (Known::Known(framework), _) if checks_framework && framework.as_ref() != accepted => {
            let message = "Marathon may have lost its state, so the app could run twice: the MesosCloud's conditions say what to do";
            plan.obstacle = Some((reason::STATE_LOST, message.to_owned()));
            plan.requeue = Some(POLL_INTERVAL);
        }
        (_, Known::Unknown) if deletes => plan.question = Some(Question::MayDelete),
        (_, Known::Known(false)) if deletes => {}
        _ => {
            plan.requeue = (!is_settled(apps, &changes)).then_some(POLL_INTERVAL);
            plan.record = Some(changes.record.clone());
            plan.changes = Some(changes);
        }
    }
    plan
}

/// The apps that are not as declared. Only `is_sent` reveals that Marathon has lost or changed an app whose status is still `Ready`.
fn waiting(apps: &Observed, is_sent: impl Fn(&MarathonApp) -> bool) -> Vec<Arc<MarathonApp>> {
    let waiting = apps
        .declared
        .iter()
        .filter(|app| !is_as_declared(app) || is_sent(app));
    waiting.cloned().collect()
}

/// Whether everything that the apps wait for is reported by a watch or an event. A change of another cloud's apps is not.
fn is_settled(apps: &Observed, changes: &Changes) -> bool {
    let serves = |app: &Arc<MarathonApp>| {
        let may_get_app = matches!(
            changes.decisions[&app.name_any()],
            Decision::Claimed(Outcome::Waiting(..))
        );
        let running = apps.running.get(&app.app_id());
        !may_get_app && running.is_some_and(|running| running.serving() >= running.instances)
    };
    apps.declared.iter().all(serves) && apps.rivals.is_empty()
}
