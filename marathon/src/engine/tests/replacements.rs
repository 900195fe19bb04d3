//! Tasks that have ended are replaced, or the queue says why not.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use mesoscloud_support::objects::typed;
use serde_json::{Value, json};

use super::kills::end_killed;
use super::scenarios::{agent, calls, count_calls, marathon, offer, put, start, update};
use crate::engine::{Key, State};

fn wait(state: &mut State, seconds: u64) {
    state.now = state.now + Duration::from_secs(seconds);
}

fn delay(state: &State) -> u64 {
    state.backoff.delay("/a", state.now).as_secs()
}

fn workers(instances: u32) -> State {
    marathon(
        &json!([{"id": "a", "cmd": "x", "cpus": 0.01, "mem": 1, "instances": instances, "backoffSeconds": 10, "backoffFactor": 2}]),
    )
}

#[test]
fn tasks_that_end_together_are_at_most_one_failure() {
    for (kind, source, unreachable_time, expected) in [
        ("TASK_LOST", "SOURCE_MASTER", json!({"nanoseconds": 1}), 0),
        ("TASK_LOST", "SOURCE_MASTER", Value::Null, 0),
        ("TASK_LOST", "SOURCE_AGENT", Value::Null, 0),
        ("TASK_FAILED", "SOURCE_AGENT", Value::Null, 10),
    ] {
        let mut state = workers(30);
        for task in start(&mut state) {
            let status = json!({"task_id": task["task_id"], "state": kind, "source": source, "unreachable_time": unreachable_time});
            state.hear_status(&status);
        }
        assert_eq!(delay(&state), expected, "{kind} from {source}");
        wait(&mut state, expected);
        assert_eq!(start(&mut state).len(), 30);
    }
}

#[test]
fn each_failed_attempt_multiplies_the_delay() {
    let mut state = workers(3);
    for (run_time, expected) in [(100, 10), (100, 20), (100, 40), (400, 10)] {
        let tasks = start(&mut state);
        wait(&mut state, run_time);
        for task in &tasks {
            update(&mut state, task, "TASK_FAILED");
        }
        assert_eq!(delay(&state), expected);
        wait(&mut state, expected);
    }
}

#[test]
fn workers_that_end_steadily_are_replaced_steadily() {
    let mut state = workers(100);
    let mut running = VecDeque::from(start(&mut state));
    for second in 0..300 {
        wait(&mut state, 1);
        update(&mut state, &running.pop_front().unwrap(), "TASK_FINISHED");
        running.extend(start(&mut state));
        assert!(running.len() >= 89, "{} after {second} s", running.len());
    }
}

#[test]
fn an_app_that_waits_for_a_stuck_dependency_is_kept_alive_after_forced_changes() {
    let apps = |command: &str, cpus: f64| json!([{"id": "db", "cmd": command, "cpus": cpus}, {"id": "web", "cmd": command, "cpus": 0.1, "dependencies": ["db"]}]);
    let mut state = marathon(&apps("good", 0.1));
    start(&mut state);
    let mut task = start(&mut state).remove(0);
    for attempt in ["first", "second", "third"] {
        state
            .force_put("/", &json!({"apps": apps(attempt, 500.0)}))
            .unwrap();
        let record = state.records([&Key::App("/web".to_owned())]).remove(0);
        state.fallbacks.clear();
        state.restore(&record.0, &record.1.unwrap()).unwrap();
        update(&mut state, &task, "TASK_KILLED");
        task = start(&mut state).remove(0);
        assert_eq!(task["command"]["value"], "good", "{attempt}");
    }
    state.force_put("/", &json!({"apps": apps("last", 0.1)})).unwrap();
    for _ in 0..2 {
        for new in start(&mut state) {
            assert_eq!(new["command"]["value"], "last");
        }
        end_killed(&mut state);
    }
    assert_eq!((state.deployments.iter().count(), state.fallbacks.len()), (0, 0));
}

#[test]
fn a_forced_correction_of_a_dependency_goes_on_with_the_apps_that_it_sends_again() {
    let apps = |db: &str, cpus: f64, web: &str| json!([{"id": "db", "cmd": db, "cpus": cpus}, {"id": "web", "cmd": web, "cpus": 0.1, "dependencies": ["db"]}]);
    let commands =
        |tasks: &[Value]| json!(tasks.iter().map(|it| &it["command"]["value"]).collect::<Vec<_>>());
    for is_new in [false, true] {
        let mut state = marathon(&if is_new {
            json!([])
        } else {
            apps("db1", 0.1, "web1")
        });
        start(&mut state);
        let web = start(&mut state);
        for db in ["db2", "db3"] {
            state
                .force_put("/", &json!({"apps": apps(db, 500.0, "web2")}))
                .unwrap();
        }
        for task in &web {
            update(&mut state, task, "TASK_KILLED");
        }
        assert_eq!(commands(&start(&mut state)), commands(&web));
        state
            .force_put("/", &json!({"apps": apps("db4", 0.1, "web2")}))
            .unwrap();
        for expected in ["db4", "web2"] {
            assert_eq!(commands(&start(&mut state)), json!([expected]), "{is_new}");
            end_killed(&mut state);
        }
        assert_eq!(
            (state.deployments.iter().count(), state.tasks.values().count()),
            (0, 2)
        );
    }
}

#[test]
fn an_unreachable_task_is_missing_and_not_healthy_and_the_queue_says_so() {
    let check = json!([{"protocol": "COMMAND", "command": {"value": "x"}}]);
    for (strategy, remedy) in [
        (json!("disabled"), "kill it"),
        (
            json!({"inactiveAfterSeconds": 300, "expungeAfterSeconds": 600}),
            "inactiveAfterSeconds",
        ),
    ] {
        let mut state = marathon(
            &json!([{"id": "a", "cmd": "x", "healthChecks": check, "unreachableStrategy": strategy}]),
        );
        let id = start(&mut state).remove(0)["task_id"].take();
        let seen = |state: &mut State, status: Value| {
            state.hear_status(&status);
            state.settle();
            let task = state.tasks_of("/a")[0];
            let results = json!(task.view())["healthCheckResults"].as_array().unwrap().len();
            (
                task.healthy(),
                results,
                state.missing_tasks("/a"),
                state.queue.to_json("/a", false)["since"].is_string(),
            )
        };
        let running = json!({"task_id": id, "state": "TASK_RUNNING", "healthy": true});
        assert_eq!(seen(&mut state, running.clone()), (Some(true), 1, 0, false));
        let lost = json!({"task_id": id, "state": "TASK_LOST", "unreachable_time": {"nanoseconds": 1}});
        assert_eq!(seen(&mut state, lost), (None, 0, 1, true));
        let reason = state.waiting_reason("/a").unwrap();
        assert!(
            reason.contains("is unreachable") && reason.contains(remedy),
            "{reason}"
        );
        assert_eq!(offer(&mut state), Vec::<Value>::new());
        assert_eq!(seen(&mut state, running), (Some(true), 1, 0, false));
    }
}

#[test]
fn only_the_roles_that_need_offers_get_them() {
    let mut state = marathon(&json!([]));
    let teams = ["a", "b", "c"];
    for team in teams {
        let apps = json!([{"id": "web", "cmd": "x", "role": team}]);
        state
            .force_put(&format!("/{team}"), &json!({"apps": apps}))
            .unwrap();
    }
    state.hear_subscribed();
    let mut is_offered: BTreeMap<String, bool> = state.roles().into_iter().map(|role| (role, true)).collect();
    let mut offered_roles = |state: &mut State| {
        wait(state, 10);
        state.tick();
        for call in state.take_effects().calls.iter().map(|call| json!(call)) {
            for (kind, value) in [("revive", true), ("suppress", false)] {
                let roles: Option<Vec<String>> = typed(call[kind]["roles"].clone());
                is_offered.extend(roles.into_iter().flatten().map(|role| (role, value)));
            }
        }
        is_offered
            .iter()
            .filter(|(_, it)| **it)
            .map(|(role, _)| role.as_str())
            .collect::<String>()
    };
    assert_eq!(offered_roles(&mut state), "abc");
    // The last role stays, so that agents are seen when they come back.
    for (team, expected) in teams.into_iter().zip(["bc", "c", "c"]) {
        let mut offered = agent(0);
        offered["allocation_info"] = json!({"role": team});
        state.hear_offers(&[offered]);
        assert_eq!(offered_roles(&mut state), expected);
    }
    let task = state.tasks_of("/a/web")[0].reference();
    update(&mut state, &json!(task), "TASK_KILLED");
    assert_eq!(offered_roles(&mut state), "a");
}

#[test]
fn a_framework_with_one_role_names_none() {
    let mut state = marathon(&json!([{"id": "a", "cmd": "x"}]));
    assert_eq!(calls(&mut state, "REVIVE"), [json!({"type": "REVIVE"})]);
    start(&mut state);
    assert_eq!(count_calls(&mut state, 10, "SUPPRESS"), 0);
}

#[test]
fn only_an_app_that_asks_for_a_region_or_a_zone_leaves_that_of_the_masters() {
    let domain = |region: &str| json!({"fault_domain": {"region": {"name": region}, "zone": {"name": "z"}}});
    for (constraints, region, is_used) in [
        (json!([]), None, true),
        (json!([]), Some("home"), true),
        (json!([]), Some("far"), false),
        (json!([["@region", "IS", "far"]]), Some("far"), true),
        (json!([["@region", "IS", "far"]]), Some("home"), false),
        (json!([["@zone", "GROUP_BY"]]), Some("far"), true),
    ] {
        let mut state = State::for_test();
        let subscribed = json!({"framework_id": {"value": "F"}, "master_info": {"domain": domain("home")}});
        state.handle_event(typed(json!({"type": "SUBSCRIBED", "subscribed": subscribed})));
        put(
            &mut state,
            &json!([{"id": "a", "cmd": "x", "constraints": constraints}]),
        );
        let mut offered = agent(0);
        offered["domain"] = json!(region.map(domain));
        state.hear_offers(&[offered]);
        let shown: Vec<Value> = state
            .task_views("/a")
            .map(|task| json!(task)["region"].take())
            .collect();
        assert_eq!(
            shown,
            Vec::from_iter(is_used.then(|| json!(region))),
            "{constraints} in {region:?}"
        );
    }
}

#[test]
fn an_app_finds_the_one_offer_that_fits_among_more_than_the_queue_shows() {
    let apps = json!([{"id": "a", "cmd": "x", "cpus": 3}, {"id": "b", "cmd": "x", "cpus": 3}, {"id": "c", "cmd": "x", "cpus": 3}]);
    let mut state = marathon(&apps);
    let mut offers: Vec<Value> = (0..300).map(agent).collect();
    offers[299]["resources"][0]["scalar"]["value"] = json!(3);
    state.hear_offers(&offers);
    assert_eq!(state.tasks_of("/a")[0].slave, "S299");
    let summary = state.queue.to_json("/c", false)["processedOffersSummary"].take();
    assert_eq!(
        summary["rejectSummaryLastOffers"][4],
        json!({"reason": "InsufficientCpus", "declined": 100, "processed": 100})
    );
    assert_eq!(summary["processedOffersCount"], 100, "the others are skipped");
}
