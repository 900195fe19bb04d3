//! Decides which apps are sent to Marathon, and which are deleted there.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ptr;
use std::sync::Arc;
use std::time::Instant;

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use mesoscloud_crds::MarathonApp;
use mesoscloud_crds::app::{DeletionPolicy, Drift};
use mesoscloud_marathon_api::outgoing::definition;
use serde_json::Value;

use crate::apps::config::{Config, Content, Source, Unavailable, gather};
use crate::apps::reason;
use crate::apps::record::{Record, Sent};
use crate::apps::running::RunningApp;

/// Time for the older of two MarathonApps with the same app to be deleted, when a MarathonApp is renamed.
const TIME_TO_RENAME: SignedDuration = SignedDuration::from_secs(30);

/// Marathon's refusal of an app, which is sent again when the circumstances have changed.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// A hash of everything that can affect the answer.
    pub circumstances: u64,
    pub message: String,
    pub at: Instant,
}

/// The observed state of one cloud's apps.
#[derive(Clone, Debug, Default)]
pub struct Observed {
    pub now: Timestamp,
    pub declared: Vec<Arc<MarathonApp>>,
    /// Those of other clouds that share this one's Marathon.
    pub rivals: Vec<Arc<MarathonApp>>,
    /// The ConfigMaps and Secrets that they use, as far as they have been read.
    pub config: BTreeMap<Source, Content>,
    /// What is known of MarathonApps that are not read: there is no room for them, or they are invalid and their cloud is unknown.
    pub unreadable: Vec<Arc<MarathonApp>>,
    /// The last saved record.
    pub record: Record,
    /// The apps in Marathon, by id.
    pub running: BTreeMap<String, RunningApp>,
    /// Marathon's recent refusals, by the app's id.
    pub refusals: BTreeMap<String, Refusal>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Changes {
    /// The record, which has to be saved first. Otherwise an operator that stops halfway would leave apps behind, or mistake its own
    /// changes for those of others.
    pub record: Record,
    /// The ids of apps to delete in Marathon, and whether to cancel a deployment that is under way.
    pub deletions: BTreeMap<String, bool>,
    /// The decision for each MarathonApp, by name.
    pub decisions: BTreeMap<String, Decision>,
}

impl Changes {
    /// Whether this app is to be sent, because Marathon does not have it as it is declared.
    pub fn sends(&self, app: &MarathonApp) -> bool {
        matches!(self.decisions.get(&app.name_any()), Some(Decision::Apply { .. }))
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum Decision {
    /// Send the app to Marathon.
    Apply {
        /// Whether to cancel a deployment that is under way. This is only done for deployments caused by a MarathonApp, which may never
        /// finish.
        forced: bool,
    },
    /// Do not change the app, and report this.
    Keep(Outcome),
    /// An older MarathonApp has the same app. Tools that rename an object create the new one first, so this MarathonApp waits for a while.
    Claimed(Outcome),
}

/// What is reported in the status of a MarathonApp.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    Sent,
    /// Marathon already has the app.
    Applied,
    /// Marathon has the app with its previous variables, because the current ones are not available for this reason.
    AppliedWithOldConfig(String),
    /// The app was changed in Marathon, and the change stays.
    Drifted,
    /// The app has to wait for something that happens automatically.
    Waiting(&'static str, String),
    /// A person has to act.
    Refused(&'static str, String),
}

pub fn changes(observed: &Observed) -> Changes {
    let owners = owners(observed);
    let mut plan = Changes::default();
    for app in &observed.declared {
        let (id, name) = (app.app_id(), app.name_any());
        let owner = owners[&id];
        if !ptr::eq(owner, app.as_ref()) {
            plan.decisions.insert(name, claimed(app, owner, observed));
            continue;
        }
        let config = gather(&app.spec.config_from, &observed.config);
        let mut decision = decide(app, &config, observed);
        if let (Decision::Apply { .. }, Some(refusal)) = (&decision, observed.refusals.get(&id))
            && refusal.circumstances == circumstances(app, observed)
        {
            decision = Decision::Keep(Outcome::Refused(reason::REFUSED, refusal.message.clone()));
        }
        let before = observed.record.get(&id);
        let sent = match &decision {
            // An app that existed before stays when the MarathonApp is deleted, unless Marathon has accepted the MarathonApp's version.
            Decision::Apply { .. } => Some(Sent {
                by: app.uid().unwrap_or_default(),
                generation: app.metadata.generation.unwrap_or_default(),
                versions: Vec::new(),
                config: config.map(|config| config.versions).unwrap_or_default(),
                ends_with_it: !observed.running.contains_key(&id)
                    || before.is_some_and(|sent| sent.ends_with_it),
            }),
            _ => before.cloned(),
        };
        if let Some(mut sent) = sent {
            sent.ends_with_it &= app.spec.deletion_policy == DeletionPolicy::Delete;
            // The app has changed, so the version before is another definition. A restore can bring that back.
            if sent.versions.last() == observed.running.get(&id).map(|running| &running.version) {
                sent.versions.drain(..sent.versions.len().saturating_sub(1));
            }
            plan.record.insert(id, sent);
        }
        plan.decisions.insert(name, decision);
    }
    for (id, sent) in &observed.record {
        if owners.contains_key(id) || !observed.running.contains_key(id) {
            continue;
        }
        plan.record.insert(id.clone(), sent.clone());
        // One that was recreated has another UID, but still declares the app.
        let is_declared = |app: &Arc<MarathonApp>| sent.is_from(app) || app.app_id() == *id;
        if sent.ends_with_it && !observed.unreadable.iter().any(is_declared) {
            plan.deletions.insert(id.clone(), may_force(id, observed));
        }
    }
    plan
}

/// What Marathon is sent for an app. It is not a part of the plan, because many apps can have the same long variables.
pub fn sent_definition(app: &MarathonApp, observed: &Observed) -> Value {
    let config = gather(&app.spec.config_from, &observed.config).unwrap_or_default();
    definition(&app.spec.app, &config.variables)
}

/// A hash of everything that can affect Marathon's answer: the app, its variables, and the ids of the other apps.
pub fn circumstances(app: &MarathonApp, observed: &Observed) -> u64 {
    let mut hash = DefaultHasher::new();
    (app.uid(), app.metadata.generation).hash(&mut hash);
    let config = gather(&app.spec.config_from, &observed.config);
    config.map(|config| config.versions).ok().hash(&mut hash);
    observed.running.keys().for_each(|id| id.hash(&mut hash));
    hash.finish()
}

/// Records which apps stay when their MarathonApps are deleted. This takes effect at once, even if no Marathon answers.
pub fn note_orphans(record: &mut Record, declared: &[Arc<MarathonApp>]) {
    for app in declared {
        if let Some(sent) = record.get_mut(&app.app_id()).filter(|sent| sent.is_from(app)) {
            sent.ends_with_it &= app.spec.deletion_policy == DeletionPolicy::Delete;
        }
    }
}

/// Adds to the record of a plan that Marathon has accepted an app, as this version.
pub fn note_accepted(record: &mut Record, observed: &Observed, app: &MarathonApp, version: String) {
    let id = app.app_id();
    if let Some(sent) = record.get_mut(&id) {
        // If nothing changes, the app keeps its version.
        let unchanged = observed.running.get(&id).map(|running| running.version.clone());
        sent.versions = unchanged.into_iter().chain([version]).collect();
        sent.ends_with_it = app.spec.deletion_policy == DeletionPolicy::Delete;
    }
}

/// Takes back what the record of a plan says about an app that Marathon was not sent, or has refused.
pub fn note_unchanged(record: &mut Record, observed: &Observed, id: &str) {
    match (record.get_mut(id), observed.record.get(id)) {
        (Some(sent), Some(before)) => {
            *sent = Sent {
                ends_with_it: sent.ends_with_it,
                ..before.clone()
            }
        }
        _ => drop(record.remove(id)),
    }
}

/// The owner of each app: the oldest MarathonApp with its id. If two were created in the same second, the previous owner.
fn owners(observed: &Observed) -> BTreeMap<String, &MarathonApp> {
    let rank = |id: &str, app: &MarathonApp| {
        let had_it = observed.record.get(id).is_some_and(|sent| sent.is_from(app));
        (app.creation_timestamp(), !had_it, app.name_any())
    };
    let mut owners = BTreeMap::<String, &MarathonApp>::new();
    for app in &observed.declared {
        let id = app.app_id();
        let owner = owners.entry(id.clone()).or_insert(app);
        if rank(&id, app) < rank(&id, owner) {
            *owner = app;
        }
    }
    // Another cloud has to find the same, and does not know this one's record.
    let age = |app: &MarathonApp| (app.creation_timestamp(), app.uid());
    for rival in &observed.rivals {
        let owner = owners.entry(rival.app_id()).or_insert(rival);
        if age(rival) < age(owner) {
            *owner = rival;
        }
    }
    owners
}

/// The decision for an app that belongs to `owner`, which is older.
fn claimed(app: &MarathonApp, owner: &MarathonApp, observed: &Observed) -> Decision {
    let is_ours = observed.declared.iter().any(|ours| ptr::eq(owner, ours.as_ref()));
    let by = if is_ours {
        owner.name_any()
    } else {
        // It may be another tenant's.
        "of another MesosCloud in front of the same Mesos cluster".to_owned()
    };
    let message = format!("MarathonApp {by}, which is older, has the same app.id: delete one of the two");
    let created = app.creation_timestamp();
    let is_new = created.is_some_and(|created| observed.now.duration_since(created.0) < TIME_TO_RENAME);
    let outcome = if is_new {
        Outcome::Waiting
    } else {
        Outcome::Refused
    };
    Decision::Claimed(outcome(reason::CLAIMED, message))
}

fn decide(app: &MarathonApp, config: &Result<Config, Unavailable>, observed: &Observed) -> Decision {
    let id = &app.app_id();
    let apply = |forced| match config {
        Ok(_) => Decision::Apply { forced },
        // Until the variables are available, the running app is not changed.
        Err(Unavailable::Unknown(why) | Unavailable::Missing(why)) => {
            Decision::Keep(Outcome::Waiting(reason::NO_CONFIG, why.clone()))
        }
        Err(Unavailable::Refused(why)) => Decision::Keep(Outcome::Refused(reason::NO_CONFIG, why.clone())),
    };
    let Some(running) = observed.running.get(id) else {
        return apply(false);
    };
    let sent = observed.record.get(id).filter(|sent| sent.is_from(app));
    let is_ours = comes_from_us(id, observed);
    let stays_changed = !is_ours && app.spec.drift == Drift::Report;
    let is_current = sent.is_some_and(|sent| {
        let has_config = config.as_ref().map_or(true, |config| {
            // Some writes to a source do not change its entries.
            let is_same = || {
                running
                    .definition
                    .has_variables_of(&definition(&app.spec.app, &config.variables))
            };
            config.versions == sent.config || is_same()
        });
        let is_given = Some(sent.generation) == app.metadata.generation && !sent.versions.is_empty();
        // Sending new variables would undo the change in Marathon.
        is_given && (has_config || stays_changed)
    });
    match (is_current, is_ours) {
        (true, true) => Decision::Keep(match config {
            Err(Unavailable::Missing(why) | Unavailable::Refused(why)) => {
                Outcome::AppliedWithOldConfig(why.clone())
            }
            Ok(_) | Err(Unavailable::Unknown(_)) => Outcome::Applied,
        }),
        (true, false) if stays_changed => Decision::Keep(Outcome::Drifted),
        _ if !running.is_deploying() => apply(false),
        _ if may_force(id, observed) => apply(true),
        _ => {
            let message = "somebody else is changing the app in Marathon; if that deployment does not finish, cancel it in Marathon";
            Decision::Keep(Outcome::Waiting(reason::DEPLOYING, message.to_owned()))
        }
    }
}

/// Whether the running version of an app comes from its MarathonApp.
fn comes_from_us(id: &str, observed: &Observed) -> bool {
    let (sent, running) = (observed.record.get(id), observed.running.get(id));
    sent.zip(running)
        .is_some_and(|(sent, running)| sent.versions.is_empty() || sent.versions.contains(&running.version))
}

/// Whether the app's deployments come from the operator and change no other app. Only such deployments may be cancelled.
fn may_force(id: &str, observed: &Observed) -> bool {
    let Some(running) = observed.running.get(id) else {
        return false;
    };
    let mut others = observed.running.values().filter(|other| other.id != id);
    running.is_deploying()
        && comes_from_us(id, observed)
        && !others.any(|other| other.shares_deployment(running))
}

#[cfg(test)]
mod tests;
