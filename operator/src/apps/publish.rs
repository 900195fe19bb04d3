//! Publishes the results of a plan: the status of the MarathonApps, and events about the other apps.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use kube::ResourceExt as _;
use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_crds::MesosCloud;

use super::error::Error;
use super::execute::Results;
use super::obstacle::obstacle;
use super::plan::changes::{Decision, Observed, Outcome};
use super::plan::{Plan, RETRY_INTERVAL};
use super::reason;
use super::report::Reporter;

/// How long a pass writes addresses, while the apps wait to be sent to Marathon. The rest follows in the next pass.
const ADDRESSES_TIMEOUT: Duration = Duration::from_secs(10);
/// Most events that a pass publishes about apps without a MarathonApp.
const MOST_WARNINGS: usize = 10;

/// Returns when to continue with what is left, or why the pass has failed. `warned` has hashes of the warnings that were published.
pub async fn publish(
    reporter: &Reporter,
    cloud: &MesosCloud,
    plan: &Plan,
    observed: &Observed,
    mut results: Results,
    warned: &mut BTreeSet<String>,
) -> Result<Option<Duration>, Error> {
    if let Some(error) = results.unrecorded {
        reporter
            .report_waiting(&plan.waiting, reason::NOT_RECORDED, &error)
            .await?;
        return Err(error);
    }
    if let Some((reason, message)) = &plan.obstacle {
        reporter.report_waiting(&plan.waiting, reason, message).await?;
    }
    let begun = Instant::now();
    for (app, address) in &results.addresses {
        if begun.elapsed() > ADDRESSES_TIMEOUT {
            results.requeue = Some(RETRY_INTERVAL);
        } else if let Err(error) = reporter.report_address(app, address.as_ref()).await {
            tracing::warn!(app = app.name_any(), %error, "failed to write the address of an app");
            results.requeue = Some(RETRY_INTERVAL);
        }
    }
    if let Some(warnings) = plan.addresses.as_ref().and_then(|it| it.warnings.as_ref()) {
        let (before, mut room) = (std::mem::take(warned), 0..MOST_WARNINGS);
        for (reason, note) in warnings {
            let hash = content_hash(note);
            if !before.contains(&hash) {
                if room.next().is_none() {
                    results.requeue = Some(RETRY_INTERVAL);
                    continue;
                }
                reporter.events.publish(cloud, reason, true, note.clone()).await;
            }
            warned.insert(hash);
        }
    }
    let mut failure = results.failure.map(Error::from);
    for app in &observed.declared {
        let (Some(changes), Some(outcome)) = (&plan.changes, results.outcomes.remove(&app.name_any())) else {
            continue;
        };
        // If the id is claimed, the running app belongs to the other MarathonApp.
        let is_claimed = matches!(changes.decisions[&app.name_any()], Decision::Claimed(_));
        let running = observed.running.get(&app.app_id()).filter(|_| !is_claimed);
        // The failures of the former definition say nothing about one that was just sent.
        let obstacle = obstacle(app, cloud, running.filter(|_| outcome != Outcome::Sent));
        if let Err(error) = reporter.report(app, outcome, running, obstacle).await {
            failure.get_or_insert(error.into());
        }
    }
    failure.map_or(Ok(results.requeue), Err)
}
