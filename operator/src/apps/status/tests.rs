use k8s_openapi::jiff::Timestamp;
use mesoscloud_support::objects::{typed, with_fields};
use mesoscloud_support::serving::histories;
use serde_json::{Value, json};

use super::*;

fn app() -> MarathonApp {
    typed(json!({
        "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp", "metadata": {"name": "shop", "uid": "1f", "generation": 3},
        "spec": {"cloudRef": {"name": "blue"}, "app": {"id": "/shop", "instances": 2, "networks": [{"mode": "host"}]}},
    }))
}

/// The app in Marathon with this number of running tasks, out of two.
fn running(tasks: i32, more: Value) -> RunningApp {
    let shown = json!({
        "id": "/shop", "version": "2016-05-01T10:00:00.000Z", "instances": 2, "tasksRunning": tasks,
        "tasks": [
            {"id": "shop.1", "host": "node", "ports": [31002, 31003], "state": "TASK_RUNNING"},
            {"id": "shop.2", "host": "node", "ports": [31001], "state": "TASK_RUNNING"},
        ],
    });
    with_fields(shown, more).into()
}

/// The status after a pass.
fn after(app: &MarathonApp, outcome: Outcome, running: Option<&RunningApp>) -> MarathonAppStatus {
    status(app, outcome, running, None, &Time(Timestamp::UNIX_EPOCH))
}

#[test]
fn the_conditions_are_what_kstatus_expects() {
    let failure =
        |at: &str| json!({"lastTaskFailure": {"message": "no such image", "host": "node", "timestamp": at}});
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
    let deploying = "2 of 2 instances are ready, and Marathon is deploying a change; no slave has port 80";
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
    let failure =
        json!({"message": "exited with status 3", "host": "node", "timestamp": "2016-05-01T10:00:01.000Z"});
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

#[test]
fn an_obstacle_stalls_only_an_app_whose_tasks_cannot_start() {
    let (fatal, harmless) = ("ContainerNotSupported", HOST_PATH_NOT_MOUNTED);
    let upgrade = json!({"deployments": [{"id": "x"}], "versionInfo": {"lastConfigChangeAt": "2016"}});
    for (reason, outcome, running, expected) in [
        (fatal, Outcome::Sent, running(2, json!({})), (STALLED, fatal)),
        (
            fatal,
            Outcome::Applied,
            running(0, json!({"tasks": []})),
            (STALLED, fatal),
        ),
        (fatal, Outcome::Applied, running(2, upgrade), (STALLED, fatal)),
        (
            fatal,
            Outcome::Applied,
            running(0, json!({"tasks": [], "instances": 0})),
            (READY, fatal),
        ),
        (
            fatal,
            Outcome::Applied,
            running(2, json!({})),
            (READY, reason::APP_READY),
        ),
        (
            harmless,
            Outcome::Sent,
            running(2, json!({})),
            (RECONCILING, reason::DEPLOYING),
        ),
        (
            harmless,
            Outcome::Applied,
            running(2, json!({})),
            (READY, harmless),
        ),
    ] {
        let obstacle = Incompatibility {
            reason,
            problem: "why".to_owned(),
            remedy: "how".to_owned(),
        };
        let found = status(
            &app(),
            outcome,
            Some(&running),
            Some(obstacle),
            &Time(Timestamp::UNIX_EPOCH),
        )
        .conditions;
        let holding = found
            .iter()
            .filter(|it| it.status == "True")
            .map(|it| (&*it.type_, &*it.reason));
        assert_eq!(holding.collect::<Vec<_>>(), [expected]);
        assert_eq!(
            found[0].message.ends_with("why: how"),
            expected.1 != reason::APP_READY
        );
    }
}

#[test]
fn the_status_agrees_on_which_tasks_serve() {
    for history in histories() {
        let mut app = app();
        for response in &history.responses {
            app.status = Some(after(&app, Outcome::Applied, Some(&response.clone().into())));
        }
        assert_eq!(app.status.unwrap().addresses, history.serving, "{history:?}");
    }
}
