//! Executes a plan for the apps of one cloud: it saves the record, and changes the Services and the apps in Marathon.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::ResourceExt as _;
use mesoscloud_common::marathon::{Error as MarathonError, Marathon};
use mesoscloud_crds::{MarathonApp, MesosCloud};

use super::address::Addresses;
use super::address::plan::{refused, taken};
use super::address::service::Services;
use super::context::Context;
use super::error::Error;
use super::plan::changes::{
    Changes, Decision, Observed, Outcome, Refusal, circumstances, note_accepted, note_unchanged,
    sent_definition,
};
use super::plan::{Plan, RETRY_INTERVAL};
use super::reason;
use super::record::Record;
use super::status::Address;

/// Longest time in which a pass deletes apps, and in which it changes others. The rest follows in the next pass, because a pass does not
/// see new changes, nor that apps have become ready. It begins with the first success, so that apps that always fail do not keep others
/// from their turn.
const LONGEST: Duration = Duration::from_secs(10);

/// What has come of a plan.
#[derive(Default)]
pub struct Results {
    /// The address of each app whose Service is as planned, or cannot be.
    pub addresses: Vec<(Arc<MarathonApp>, Option<Address>)>,
    /// What has happened to the apps in Marathon, by the names of their MarathonApps.
    pub outcomes: BTreeMap<String, Outcome>,
    /// Why the record could not be saved.
    pub unrecorded: Option<Error>,
    /// The last failure of a request to Marathon.
    pub failure: Option<MarathonError>,
    /// When to continue with what is left.
    pub requeue: Option<Duration>,
}

/// Executes a plan. Updates the observed record, and adds Marathon's refusals to those that are known.
pub async fn execute(
    ctx: &Context,
    cloud: &MesosCloud,
    marathon: Option<&Marathon>,
    plan: &Plan,
    observed: &mut Observed,
    refusals: &mut BTreeMap<String, Refusal>,
) -> Results {
    let mut results = Results::default();
    if let Some(mut record) = plan.record.clone() {
        results.unrecorded = ctx.records.write(&ctx.client, cloud, &record).await.err();
        if let (None, Some(changes), Some(marathon)) = (&results.unrecorded, &plan.changes, marathon) {
            change_apps(marathon, observed, changes, &mut record, refusals, &mut results).await;
            results.unrecorded = ctx.records.write(&ctx.client, cloud, &record).await.err();
        }
        observed.record = record;
    }
    if let Some(addresses) = &plan.addresses {
        change_services(&Services::new(&ctx.client, cloud), addresses, &mut results).await;
    }
    results
}

/// A failure with one Service affects neither the others nor the apps in Marathon.
async fn change_services(services: &Services<'_>, plan: &Addresses, results: &mut Results) {
    let others = plan.others.iter().map(|change| (None, Some(change), &None));
    let apps = plan
        .apps
        .iter()
        .map(|(app, change, address)| (Some(app), change.as_ref(), address));
    let (all, begun): (Vec<_>, _) = (others.chain(apps).collect(), Instant::now());
    for (app, change, address) in all {
        let applied = match change {
            None => Ok(true),
            Some(_) if is_over(Some(begun)) => {
                results.requeue = Some(RETRY_INTERVAL);
                continue;
            }
            Some(change) => services.apply(change, app.map(AsRef::as_ref)).await,
        };
        match (applied, app) {
            (Ok(true), app) => results
                .addresses
                .extend(app.map(|app| (app.clone(), address.clone()))),
            (Ok(false), Some(app)) => results.addresses.push((app.clone(), Some(taken(app)))),
            (Ok(false), None) => tracing::warn!(
                "the Service for the apps' service ports already exists and does not belong to this cloud"
            ),
            // The Service has changed, which starts another pass.
            (Err(kube::Error::Api(status)), _) if status.code == 409 => {}
            (Err(kube::Error::Api(status)), Some(app)) if status.code < 500 => {
                results
                    .addresses
                    .push((app.clone(), Some(refused(app, &status.message))));
            }
            (Err(error), _) => {
                tracing::warn!(%error, "failed to change a Service of the apps");
                results.requeue = Some(RETRY_INTERVAL);
            }
        }
    }
}

/// A failure with one app does not affect the others.
async fn change_apps(
    marathon: &Marathon,
    observed: &Observed,
    plan: &Changes,
    record: &mut Record,
    refusals: &mut BTreeMap<String, Refusal>,
    results: &mut Results,
) {
    let mut first_success = None;
    for (id, forced) in &plan.deletions {
        if is_over(first_success) {
            results.requeue = Some(Duration::ZERO);
            break;
        }
        tracing::info!(app = id, "MarathonApp deleted, deleting the app");
        match marathon.delete(id, *forced).await {
            Ok(()) => {
                first_success.get_or_insert_with(Instant::now);
            }
            // When the deployment ends, an event starts the next pass.
            Err(MarathonError::Busy(_)) => {}
            Err(error) => results.failure = Some(error),
        }
    }
    let mut first_success = None;
    for app in &observed.declared {
        let id = app.app_id();
        let outcome = match &plan.decisions[&app.name_any()] {
            Decision::Keep(outcome) | Decision::Claimed(outcome) => outcome.clone(),
            // Marathon no longer answers, or there is no time left, so this app was not sent.
            Decision::Apply { .. }
                if is_over(first_success)
                    || matches!(results.failure, Some(MarathonError::Unreachable(_))) =>
            {
                note_unchanged(record, observed, &id);
                results.requeue = Some(Duration::ZERO);
                continue;
            }
            Decision::Apply { forced } => {
                let answer = marathon.put(&id, &sent_definition(app, observed), *forced).await;
                tracing::info!(app = id, ?answer, "app sent to Marathon");
                match answer {
                    Ok(version) => {
                        first_success.get_or_insert_with(Instant::now);
                        note_accepted(record, observed, app, version);
                        Outcome::Sent
                    }
                    Err(MarathonError::Refused(message)) => {
                        note_unchanged(record, observed, &id);
                        let refusal = Refusal {
                            circumstances: circumstances(app, observed),
                            message: message.clone(),
                            at: Instant::now(),
                        };
                        refusals.insert(id, refusal);
                        Outcome::Refused(reason::REFUSED, message)
                    }
                    Err(error @ (MarathonError::Busy(_) | MarathonError::NotFound)) => {
                        note_unchanged(record, observed, &id);
                        Outcome::Waiting(reason::DEPLOYING, error.to_string())
                    }
                    // Marathon may have the app.
                    Err(error @ (MarathonError::Failed(_) | MarathonError::Unreachable(_))) => {
                        let message = error.to_string();
                        results.failure = Some(error);
                        Outcome::Waiting(reason::NO_MARATHON, message)
                    }
                }
            }
        };
        results.outcomes.insert(app.name_any(), outcome);
    }
}

/// Whether a pass has had its time since the first success.
fn is_over(first_success: Option<Instant>) -> bool {
    first_success.is_some_and(|first| first.elapsed() > LONGEST)
}
