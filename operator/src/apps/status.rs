//! The status of a MarathonApp.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use mesoscloud_crds::{MarathonApp, MarathonAppStatus};

use super::plan::Outcome;
use super::reason;
use super::running::{RunningApp, Task};
use crate::status::conditions::{Draft, READY, RECONCILING, STALLED, draft, manual_action_required, stamp};

/// Most addresses in a status.
const ADDRESSES: usize = 10;
/// Type of the condition that says whether an app has the addresses that it asks for.
pub const ADDRESS_READY: &str = "AddressReady";

/// The part of a status that describes the app's address.
#[derive(Debug)]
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
        let known = [running.last_task_failure.clone(), status.last_failure.take()];
        let failures = failures.chain(known.into_iter().flatten());
        status.last_failure = failures
            .filter(|failure| failure.timestamp >= running.version)
            .max_by(|one, other| one.timestamp.cmp(&other.timestamp));
    }
    let drafts = judge(app, outcome, running, &status);
    status.conditions = stamp(drafts.into(), &status.conditions, app.metadata.generation, now);
    status
}

/// The addresses of the first tasks that serve. A task whose health is not known stays listed if the status `before` has it, so that a
/// change of Marathon's leader empties no load balancer.
fn addresses(running: &RunningApp, before: &MarathonAppStatus) -> Vec<String> {
    let address = |task: &Task| {
        let address = format!("{}:{}", task.host, task.ports.first()?);
        // A task of a newer version has only taken over the port of a listed one.
        let was_listed = task.version <= before.version && before.addresses.contains(&address);
        running.is_serving(task).unwrap_or(was_listed).then_some(address)
    };
    let mut addresses: Vec<_> = running.tasks.iter().filter_map(address).take(ADDRESSES).collect();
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
    let ignored = running.ignored_fields(&app.spec.app);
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
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use serde_json::{Value, json};

    use super::*;

    fn app() -> MarathonApp {
        serde_json::from_value(json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "shop", "uid": "1f", "generation": 3},
            "spec": {"cloudRef": {"name": "blue"}, "app": {"id": "/shop", "instances": 2, "networks": [{"mode": "host"}]}},
        }))
        .unwrap()
    }

    /// The app in Marathon with this number of running tasks, out of two.
    fn running(tasks: i32, more: Value) -> RunningApp {
        let mut shown = json!({
            "id": "/shop", "version": "2016-05-01T10:00:00.000Z", "instances": 2, "tasksRunning": tasks,
            "tasks": [
                {"id": "shop.1", "host": "node", "ports": [31002, 31003], "state": "TASK_RUNNING"},
                {"id": "shop.2", "host": "node", "ports": [31001], "state": "TASK_RUNNING"},
            ],
        });
        for (field, value) in more.as_object().unwrap() {
            shown[field] = value.clone();
        }
        serde_json::from_value(shown).unwrap()
    }

    /// The status after a pass.
    fn after(app: &MarathonApp, outcome: Outcome, running: Option<&RunningApp>) -> MarathonAppStatus {
        status(app, outcome, running, &Time(Timestamp::UNIX_EPOCH))
    }

    #[test]
    fn the_conditions_are_what_kstatus_expects() {
        let failure = |at: &str| json!({"lastTaskFailure": {"message": "no such image", "host": "node", "timestamp": at}});
        let table = [
            (
                Outcome::Applied,
                Some(running(2, json!({}))),
                "Ready",
                "ignores fields that it does not support: networks",
            ),
            (
                Outcome::Applied,
                Some(running(2, json!({"deployments": [{"id": "x"}]}))),
                "Reconciling",
                "deploying a change",
            ),
            (
                Outcome::Applied,
                Some(running(1, failure("2016-05-01T10:00:01.000Z"))),
                "Reconciling",
                "on node: no such image (kubectl mesos logs /shop --previous)",
            ),
            // The failure belongs to an earlier version of the app.
            (
                Outcome::Applied,
                Some(running(1, failure("2016-05-01T09:00:00.000Z"))),
                "Reconciling",
                "1 of 2 instances are ready; this Marathon ignores fields that it does not support: networks",
            ),
            (
                Outcome::Drifted,
                Some(running(2, json!({}))),
                "Ready",
                "was changed in Marathon at 2016",
            ),
            (
                Outcome::AppliedWithOldConfig("there is no Secret db".to_owned()),
                Some(running(2, json!({}))),
                "Ready",
                "there is no Secret db, so the app keeps",
            ),
            (
                Outcome::Refused(reason::REFUSED, "no cmd".to_owned()),
                None,
                "Stalled",
                "no cmd",
            ),
            (
                Outcome::Waiting(reason::NO_CLOUD, "no cloud".to_owned()),
                None,
                "Reconciling",
                "no cloud",
            ),
        ];
        for (outcome, running, expected, words) in table {
            let what = format!("{outcome:?}");
            let status = after(&app(), outcome, running.as_ref());
            let holding: Vec<_> = status.conditions.iter().filter(|c| c.status == "True").collect();
            assert_eq!(holding.len(), 1, "{what}: {holding:?}");
            assert_eq!(holding[0].type_, expected, "{what}");
            assert!(holding[0].message.contains(words), "{what}: {holding:?}");
            assert_eq!(status.observed_generation, Some(3));
        }
    }

    #[test]
    fn an_app_without_its_ports_is_not_ready() {
        let mut app = app();
        let container = json!({"docker": {"image": "web:1"}, "portMappings": [{"containerPort": 80}]});
        app.spec.app.insert("container".to_owned(), container);
        let running = running(2, json!({"container": {"docker": {"image": "web:1"}}}));
        let status = after(&app, Outcome::Applied, Some(&running));
        let stalled = status.conditions.iter().find(|c| c.type_ == STALLED).unwrap();
        assert_eq!(
            (stalled.status.as_str(), stalled.reason.as_str()),
            ("True", "PortsIgnored")
        );
        assert!(stalled.message.contains("container.docker.portMappings") && !status.is_ready());
    }

    #[test]
    fn an_app_says_what_it_waits_for() {
        let mut app = app();
        app.spec.app.remove("networks");
        let deploying =
            "2 of 2 instances are ready, and Marathon is deploying a change; no slave has port 80";
        for (tasks, deployments, expected) in [
            (1, json!([]), "1 of 2 instances are ready; no slave has port 80"),
            (2, json!([{"id": "x"}]), deploying),
            (2, json!([]), "2 of 2 instances are ready"),
        ] {
            let mut running = running(tasks, json!({"deployments": deployments}));
            running.waits_for = Some("no slave has port 80".to_owned());
            let status = after(&app, Outcome::Applied, Some(&running));
            assert_eq!(status.conditions[0].message, expected);
        }
        let failure = json!({"message": "exited with status 3", "host": "node", "timestamp": "2016-05-01T10:00:01.000Z"});
        let mut running = running(0, json!({"lastTaskFailure": failure}));
        running.waits_for = Some("no slave has port 80".to_owned());
        let status = after(&app, Outcome::Applied, Some(&running));
        let message = &status.conditions[0].message;
        let positions = ["exited with status 3", "no slave has port 80"].map(|words| message.find(words));
        assert!(positions[0].is_some() && positions[0] < positions[1], "{message}");
    }

    #[test]
    fn a_task_whose_check_fails_has_no_address_and_its_failure_outlives_it() {
        let result = json!({"alive": false, "lastFailure": "2016-05-01T10:00:09.000Z", "lastFailureCause": "Connection refused"});
        let tasks = json!({"healthChecks": [{}], "tasksHealthy": 1, "tasks": [
            {"id": "shop.0", "host": "dead", "ports": [31001], "state": "TASK_RUNNING", "healthCheckResults": [result]},
            {"id": "shop.1", "host": "node", "ports": [31001], "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}]},
        ]});
        let failing = after(&app(), Outcome::Applied, Some(&running(2, tasks)));
        assert_eq!(failing.addresses, ["node:31001"]);
        let message = &failing.conditions[0].message;
        let cause = "on dead: its health check failed: Connection refused (kubectl mesos logs /shop)";
        assert!(message.ends_with(cause), "{message}");

        let mut app = app();
        app.status = Some(failing);
        let replaced = after(&app, Outcome::Applied, Some(&running(1, json!({}))));
        let message = &replaced.conditions[0].message;
        let cause = "Connection refused (kubectl mesos logs /shop --previous)";
        assert!(message.contains(cause), "{message}");
    }

    #[test]
    fn an_address_is_listed_from_the_first_passed_check_until_its_task_stops_serving() {
        let (old, new) = ("2016-05-01T10:00:00.000Z", "2016-05-01T11:00:00.000Z");
        let mut app = app();
        for (what, version, state, results, is_listed) in [
            ("starting", old, "TASK_STARTING", 0, false),
            ("not checked yet", old, "TASK_RUNNING", 0, false),
            ("healthy", old, "TASK_RUNNING", 1, true),
            ("after an election", old, "TASK_RUNNING", 0, true),
            ("still not checked", old, "TASK_RUNNING", 0, true),
            ("replaced at the same port", new, "TASK_RUNNING", 0, false),
            ("healthy again", new, "TASK_RUNNING", 1, true),
            ("being killed", new, "TASK_KILLING", 1, false),
        ] {
            let results = vec![json!({"alive": true}); results];
            let task = json!({"host": "node", "ports": [80], "version": version, "state": state, "healthCheckResults": results});
            let shown = json!({"version": version, "healthChecks": [{}], "tasks": [task]});
            let status = after(&app, Outcome::Applied, Some(&running(1, shown)));
            assert_eq!(status.addresses == ["node:80"], is_listed, "{what}");
            app.status = Some(status);
        }
    }

    #[test]
    fn an_app_that_was_changed_is_no_longer_as_declared() {
        let mut app = app();
        assert!(!is_as_declared(&app));
        app.status = Some(after(&app, Outcome::Applied, Some(&running(2, json!({})))));
        assert!(is_as_declared(&app));
        app.metadata.generation = Some(4);
        assert!(!is_as_declared(&app));
        let paused = Outcome::Waiting(reason::PAUSED, "paused".to_owned());
        let paused = after(&app, paused, None);
        assert_eq!((paused.is_ready(), paused.observed_generation), (false, Some(4)));
    }

    #[test]
    fn an_event_reports_once_that_an_app_serves_or_does_not() {
        let status = |outcome, tasks| after(&app(), outcome, Some(&running(tasks, json!({}))));
        let refused = |message: &str| status(Outcome::Refused(reason::REFUSED, message.to_owned()), 2);
        let (ready, waiting) = (status(Outcome::Applied, 2), status(Outcome::Applied, 1));
        let table = [
            (None, &waiting, None),
            (None, &ready, Some(("AppReady", false))),
            (Some(&ready), &ready, None),
            (Some(&ready), &waiting, Some(("InstancesNotReady", true))),
            (Some(&waiting), &refused("a"), Some(("RefusedByMarathon", true))),
            (Some(&refused("a")), &refused("b"), None),
        ];
        for (before, after, expected) in table {
            let event = status_event(before, after);
            let event = event.as_ref().map(|(reason, warns, _)| (reason.as_str(), *warns));
            assert_eq!(event, expected, "{before:?} {after:?}");
        }
    }

    #[test]
    fn an_app_that_was_just_sent_is_not_ready_yet_and_its_addresses_are_sorted() {
        // The running tasks may still belong to the previous version.
        let status = after(&app(), Outcome::Sent, Some(&running(2, json!({}))));
        assert_eq!(status.conditions[0].status, "False");
        assert_eq!(status.addresses, ["node:31001", "node:31002"]);
        assert_eq!(status.selector, "mesoscloud.io/marathon-app=1f");
    }
}
