//! The status of a MarathonApp.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use mesoscloud_common::app::compatibility::{HOST_PATH_NOT_MOUNTED, Incompatibility};
use mesoscloud_crds::app::TaskFailure;
use mesoscloud_crds::{MarathonApp, MarathonAppStatus};
use mesoscloud_marathon_api::responses::app::Task;

use super::plan::changes::Outcome;
use super::reason;
use super::running::RunningApp;
use crate::status::conditions::{Draft, READY, RECONCILING, STALLED, draft, manual_action_required, stamp};

/// Most addresses in a status.
const ADDRESSES: usize = 10;
/// Type of the condition that says whether an app has the addresses that it asks for.
pub const ADDRESS_READY: &str = "AddressReady";

/// The part of a status that describes the app's address.
#[derive(Clone, Debug)]
pub struct Address {
    pub address: Option<String>,
    pub condition: Draft,
}

/// An app's status without the part about its address, which is written on its own.
pub fn without_address(app: &MarathonApp) -> MarathonAppStatus {
    let mut status = app.status.clone().unwrap_or_default();
    status.address = None;
    status
        .conditions
        .retain(|condition| condition.type_ != ADDRESS_READY);
    status
}

/// The status after a pass. `running` is the app in Marathon before the pass; if it is unknown, its previous state stays in the status.
pub fn status(
    app: &MarathonApp,
    outcome: Outcome,
    running: Option<&RunningApp>,
    obstacle: Option<Incompatibility>,
    now: &Time,
) -> MarathonAppStatus {
    let before = without_address(app);
    let mut status = MarathonAppStatus {
        observed_generation: app.metadata.generation,
        // The UID, because a name can be too long for a label.
        selector: format!("mesoscloud.io/marathon-app={}", app.uid().unwrap_or_default()),
        ..before
    };
    if let Some(running) = running {
        status.addresses = addresses(running, &status);
        status.instances = running.tasks_running;
        status.healthy = running.tasks_healthy;
        status.staged = running.tasks_staged;
        status.version.clone_from(&running.version);
        status.summary = format!("{}/{}", running.serving(), running.instances);
        let failures = running.tasks.iter().filter_map(Task::failed_check);
        let failures = failures.chain(running.last_task_failure.clone());
        status.last_failure = failures
            .map(|it| TaskFailure {
                message: it.message,
                task_id: it.task_id,
                host: it.host,
                timestamp: it.timestamp,
            })
            .chain(status.last_failure.take())
            .filter(|failure| failure.timestamp >= running.version)
            .max_by(|one, other| one.timestamp.cmp(&other.timestamp));
    }
    // A task that runs with the current definition proves that the slaves can do more than the spec shows.
    let has_started = !matches!(outcome, Outcome::Sent) && running.is_some_and(RunningApp::has_current_task);
    let mut drafts = judge(app, outcome, running, &status);
    if let Some(obstacle) = obstacle.filter(|it| !(it.is_fatal() && has_started)) {
        drafts = with_obstacle(drafts, &obstacle);
    }
    status.conditions = stamp(drafts.into(), &status.conditions, app.metadata.generation, now);
    status
}

/// The addresses of the first tasks that serve. A task whose health is not known stays listed if the status `before` has it, so that a
/// change of Marathon's leader empties no load balancer.
fn addresses(running: &RunningApp, before: &MarathonAppStatus) -> Vec<String> {
    // A task of a newer version has only taken over the port of a listed one.
    let mut addresses = running.addresses(|task| {
        task.version <= before.version && task.address().is_some_and(|it| before.addresses.contains(&it))
    });
    addresses.truncate(ADDRESSES);
    addresses.sort();
    addresses
}

/// The event for a change of the status: the app serves, no longer serves, or needs a person. Returns the reason, whether it is a warning,
/// and the message.
pub fn status_event(
    before: Option<&MarathonAppStatus>,
    after: &MarathonAppStatus,
) -> Option<(String, bool, String)> {
    let was_ready = before.is_some_and(MarathonAppStatus::is_ready);
    let obstacle = stalled_reason(after);
    let warns = if obstacle.is_some() && obstacle != before.and_then(stalled_reason) {
        true
    } else if was_ready != after.is_ready() {
        was_ready
    } else {
        return None;
    };
    let mut conditions = after.conditions.iter();
    let ready = conditions.find(|condition| condition.type_ == READY)?;
    let warns = warns || ready.reason == HOST_PATH_NOT_MOUNTED;
    Some((ready.reason.clone(), warns, ready.message.clone()))
}

/// Why the app needs a person, if it does.
pub fn stalled_reason(status: &MarathonAppStatus) -> Option<&str> {
    let mut conditions = status.conditions.iter();
    let stalled = conditions.find(|condition| condition.type_ == STALLED && condition.status == "True");
    stalled.map(|condition| condition.reason.as_str())
}

/// Whether the app serves in the current version of its MarathonApp, according to the status.
pub fn is_as_declared(app: &MarathonApp) -> bool {
    let status = app.status.as_ref();
    status.is_some_and(|status| status.is_ready() && status.observed_generation == app.metadata.generation)
}

/// The conditions. `status` has the last failure.
fn judge(
    app: &MarathonApp,
    outcome: Outcome,
    running: Option<&RunningApp>,
    status: &MarathonAppStatus,
) -> [Draft; 3] {
    let (running, ready, remark) = match (outcome, running) {
        (Outcome::Refused(reason, message), _) => return stalled(reason, message),
        (Outcome::Waiting(reason, message), _) => return reconciling(reason, message),
        (Outcome::Sent, _) | (_, None) => {
            return reconciling(reason::DEPLOYING, "the app was sent to Marathon".to_owned());
        }
        (Outcome::Applied, Some(running)) => (running, reason::APP_READY, None),
        (Outcome::AppliedWithOldConfig(why), Some(running)) => {
            let remark = format!("{why}, so the app keeps its current environment variables");
            (running, reason::APP_READY, Some(remark))
        }
        (Outcome::Drifted, Some(running)) => {
            let at = &running.version;
            let remark = format!("the app was changed in Marathon at {at}, and spec.drift keeps the change");
            (running, reason::CHANGED_IN_MARATHON, Some(remark))
        }
    };
    // After a change of the leader, no health check has run yet. Until then, the app stays as healthy as it was.
    let was_ready = app.status.as_ref().is_some_and(MarathonAppStatus::is_ready);
    let is_unchecked = running.tasks_healthy + running.tasks_unhealthy == 0;
    let serving = if was_ready && is_unchecked {
        running.tasks_running
    } else {
        running.serving()
    };
    let is_serving = serving >= running.instances;
    let serving = format!("{serving} of {} instances are ready", running.instances);
    let ignored = running.definition.ignored_fields(&app.spec.app);
    if ignored.iter().any(|field| field == "container.portMappings") {
        let message = "this Marathon does not support container.portMappings, so the app cannot be reached: write \
                       container.docker.network: BRIDGE and container.docker.portMappings";
        return stalled(reason::PORTS_IGNORED, message.to_owned());
    }
    let ignored = ignored.join(", ");
    let ignores = || format!("this Marathon ignores fields that it does not support: {ignored}");
    let remark = remark.or_else(|| (!ignored.is_empty()).then(ignores));
    let clause = |words: String| format!("; {words}");
    let remark = remark.map(clause).unwrap_or_default();
    let waits_for = running.waits_for.clone().map(clause).unwrap_or_default();
    if !is_serving {
        let why = status.last_failure.as_ref().map(|failure| {
            let (host, message, id) = (&failure.host, &failure.message, app.app_id());
            let still_runs = running.tasks.iter().any(|task| task.id == failure.task_id);
            let option = if still_runs { "" } else { " --previous" };
            format!("; the last task that failed, on {host}: {message} (kubectl mesos logs {id}{option})")
        });
        // A failure explains more than what the next attempt waits for, which may be nothing in a moment.
        let message = serving + &remark + &why.unwrap_or_default() + &waits_for;
        return reconciling(reason::INSTANCES_NOT_READY, message);
    }
    if running.is_deploying() {
        let message = format!("{serving}, and Marathon is deploying a change{remark}{waits_for}");
        return reconciling(reason::DEPLOYING, message);
    }
    [
        draft(READY, true, ready, serving + &remark),
        draft(RECONCILING, false, reason::SETTLED, String::new()),
        draft(STALLED, false, reason::SETTLED, String::new()),
    ]
}

/// An app that waits for tasks which cannot start has stalled. Otherwise the obstacle is a warning, and changes no condition's status.
fn with_obstacle(mut drafts: [Draft; 3], obstacle: &Incompatibility) -> [Draft; 3] {
    let [ready, ..] = &mut drafts;
    let message = format!("{}: {}", obstacle.problem, obstacle.remedy);
    if obstacle.is_fatal() && [reason::DEPLOYING, reason::INSTANCES_NOT_READY].contains(&ready.reason) {
        return stalled(obstacle.reason, message);
    }
    ready.message = format!("{}; {message}", ready.message);
    if ready.reason == reason::APP_READY {
        ready.reason = obstacle.reason;
    }
    drafts
}

fn reconciling(reason: &'static str, message: String) -> [Draft; 3] {
    [
        draft(READY, false, reason, message.clone()),
        draft(RECONCILING, true, reason, message),
        draft(STALLED, false, reason::SETTLED, String::new()),
    ]
}

fn stalled(reason: &'static str, message: String) -> [Draft; 3] {
    // kstatus checks Reconciling first, so it must not hide that manual action is required.
    [
        draft(READY, false, reason, message.clone()),
        draft(RECONCILING, false, reason, manual_action_required()),
        draft(STALLED, true, reason, message),
    ]
}

#[cfg(test)]
mod tests;
