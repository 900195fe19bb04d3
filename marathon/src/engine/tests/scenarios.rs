//! What a Marathon decides in single situations. In contrast to the [`super::simulation`], nothing here is random.

use std::time::Duration;

use mesoscloud_support::objects::typed;
use serde_json::{Value, json};

use crate::engine::State;
use crate::engine::tasks::probe::Outcome;
use crate::mesos::TaskState;

/// A Marathon that is registered and has these apps.
pub(super) fn marathon(apps: &Value) -> State {
    let mut state = State::for_test();
    state.rules.announces_killing = true;
    state.hear_subscribed();
    put(&mut state, apps);
    state
}

pub(super) fn put(state: &mut State, apps: &Value) {
    let update = json!({"apps": apps});
    let changed = state.change("/", false, |root| Ok(root.update_group("/", &update)?));
    changed.unwrap();
}

/// The calls of one type that Marathon makes now.
pub(super) fn calls(state: &mut State, kind: &str) -> Vec<Value> {
    state.settle();
    let calls = state.take_effects().calls;
    let calls = calls.iter().map(|call| json!(call));
    calls.filter(|call: &Value| call["type"] == kind).collect()
}

/// Lets so many seconds pass, and returns how many calls of one type Marathon makes meanwhile.
pub(super) fn count_calls(state: &mut State, seconds: usize, kind: &str) -> usize {
    let counts = (0..seconds).map(|_| {
        state.now = state.now + Duration::from_secs(1);
        state.tick();
        calls(state, kind).len()
    });
    counts.sum()
}

/// The offer of an agent with one CPU.
pub(super) fn agent(number: usize) -> Value {
    let amount = |name: &str, value: u32| json!({"name": name, "scalar": {"value": value}});
    let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31099}]}});
    json!({
        "id": {"value": format!("O{number}")}, "agent_id": {"value": format!("S{number}")}, "hostname": "h",
        "resources": [amount("cpus", 1), amount("mem", 1000), ports],
    })
}

/// Offers one agent, and returns the tasks that are launched.
pub(super) fn offer(state: &mut State) -> Vec<Value> {
    state.hear_offers(&[agent(0)]);
    let accepted = calls(state, "ACCEPT");
    let launched = accepted
        .iter()
        .filter_map(|call| call.pointer("/accept/operations/0/launch/task_infos")?.as_array());
    launched.flatten().cloned().collect()
}

pub(super) fn update(state: &mut State, task: &Value, kind: &str) {
    let status = json!({"task_id": task["task_id"], "agent_id": {"value": "S0"}, "state": kind});
    state.hear_status(&status);
    state.settle();
}

#[test]
fn an_app_that_fits_nowhere_asks_for_offers_once() {
    let app =
        |cpus: u32, instances: u32| json!([{"id": "a", "cmd": "x", "cpus": cpus, "instances": instances}]);
    let mut state = marathon(&app(8, 2));
    for (change, expected) in [(None, 1), (Some(app(8, 3)), 1), (Some(app(9, 3)), 1), (None, 0)] {
        if let Some(apps) = &change {
            let deployments: Vec<String> = state.deployments.iter().map(|it| it.id.clone()).collect();
            for deployment in deployments {
                state.give_up(&deployment);
            }
            put(&mut state, apps);
        }
        let mut count = calls(&mut state, "REVIVE").len();
        for _ in 0..20 {
            assert_eq!(offer(&mut state), Vec::<Value>::new());
            count += count_calls(&mut state, 1, "REVIVE");
        }
        assert_eq!(count, expected, "{change:?}");
    }
}

#[test]
fn a_task_that_does_not_answer_is_checked_once_at_a_time() {
    let check = json!([{"protocol": "TCP", "intervalSeconds": 1, "timeoutSeconds": 1_000_000}]);
    let mut state = marathon(&json!([{"id": "a", "cmd": "x", "healthChecks": check}]));
    start(&mut state);
    let mut due = |seconds: usize| {
        let due = (0..seconds).flat_map(|_| {
            state.now = state.now + Duration::from_secs(1);
            state.due_probes()
        });
        let due: Vec<_> = due.collect();
        for probe in &due {
            state.record_probe(probe, Outcome::Connected);
        }
        due.len()
    };
    assert_eq!([due(10), due(10)], [1, 1]);
}

#[test]
fn an_app_that_waits_for_its_turn_is_kept_running_as_it_was() {
    let apps = |command: &str| {
        json!([
            {"id": "a", "cmd": command, "cpus": 0.1},
            {"id": "b", "cmd": command, "cpus": 0.1, "dependencies": ["a"]},
        ])
    };
    let mut state = marathon(&apps("old"));
    assert_eq!(start(&mut state).len(), 1);
    let second = start(&mut state).remove(0);
    assert_eq!(state.deployments.iter().count(), 0);

    put(&mut state, &apps("new"));
    // The new task of `a` never runs.
    let launched = offer(&mut state);
    assert_eq!(launched.len(), 1);
    assert_eq!(launched[0]["command"]["value"], "new");
    update(&mut state, &second, "TASK_FAILED");
    count_calls(&mut state, 5, "KILL");
    let launched = offer(&mut state);
    assert_eq!(launched.len(), 1);
    assert_eq!(launched[0]["command"]["value"], "old");
    assert_eq!(state.tasks_of("/b").len(), 1);
}

/// The states of an app's tasks.
fn states(state: &State) -> Vec<TaskState> {
    state.tasks.of("/a").map(|task| task.state).collect()
}

#[test]
fn the_tasks_of_an_unreachable_agent_are_replaced_and_forgotten_as_their_app_says() {
    let after = |inactive: u32, expunge: u32| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
    // Between which seconds no other task is launched, and when the old one is forgotten.
    for (strategy, replaced, forgotten) in [
        (after(0, 0), 0, Some(0)),
        (after(0, 60), 0, Some(60)),
        (after(30, 60), 30, Some(60)),
        (after(30, 30), 30, Some(30)),
        (json!("disabled"), 100, None),
    ] {
        let app = json!([{"id": "a", "cmd": "x", "cpus": 0.1, "unreachableStrategy": strategy}]);
        let mut state = marathon(&app);
        let old = start(&mut state).remove(0);
        let lost = json!({
            "task_id": old["task_id"], "agent_id": {"value": "S0"}, "state": "TASK_LOST",
            "unreachable_time": {"nanoseconds": 1},
        });
        state.now = state.now + Duration::from_secs(100);
        state.hear_status(&lost);
        let (mut launched, mut is_known) = (None, Vec::new());
        for second in 0..100 {
            if let Some(task) = offer(&mut state).pop() {
                assert_eq!(
                    launched.replace(second),
                    None,
                    "{strategy}: two tasks are launched"
                );
                update(&mut state, &task, "TASK_RUNNING");
            }
            if states(&state).contains(&TaskState::Unreachable) {
                is_known.push(second);
            }
            state.now = state.now + Duration::from_secs(1);
            state.tick();
        }
        assert_eq!(launched.unwrap_or(100), replaced, "{strategy}");
        assert_eq!(
            is_known,
            (0..forgotten.unwrap_or(100)).collect::<Vec<_>>(),
            "{strategy}"
        );
    }
}

#[test]
fn a_task_that_comes_back_keeps_running_instead_of_the_one_in_its_place() {
    let strategy = json!({"inactiveAfterSeconds": 0, "expungeAfterSeconds": 60});
    let mut state = marathon(&json!([{"id": "a", "cmd": "x", "cpus": 0.1, "unreachableStrategy": strategy}]));
    let old = start(&mut state).remove(0);
    state.now = state.now + Duration::from_secs(1);
    let lost = json!({
        "task_id": old["task_id"], "agent_id": {"value": "S0"}, "state": "TASK_LOST", "unreachable_time": {"nanoseconds": 1},
    });
    state.hear_status(&lost);
    let new = start(&mut state).remove(0);
    assert_eq!(calls(&mut state, "KILL"), Vec::<Value>::new());
    update(&mut state, &old, "TASK_RUNNING");
    let killed = calls(&mut state, "KILL");
    assert_eq!(killed.len(), 1);
    assert_eq!(killed[0]["kill"]["task_id"], new["task_id"]);
}

/// An agent refuses a task if its user does not exist, for example. The next one would fail as well.
#[test]
fn a_task_that_its_agent_refuses_has_failed_but_one_that_the_master_refuses_has_not() {
    for (source, has_failed) in [("SOURCE_AGENT", true), ("SOURCE_MASTER", false)] {
        let mut state = marathon(&json!([{"id": "a", "cmd": "x"}]));
        let task = offer(&mut state).remove(0);
        let status = json!({
            "task_id": task["task_id"], "agent_id": {"value": "S0"}, "state": "TASK_LOST", "source": source,
            "message": "No such user '?'",
        });
        state.hear_status(&status);
        let failure = state.failures.get("/a").map(|failure| failure.message.as_str());
        assert_eq!(failure, has_failed.then_some("No such user '?'"), "{source}");
        assert_eq!(
            offer(&mut state).is_empty(),
            has_failed,
            "{source}: whether the next one waits"
        );
    }
}

#[test]
fn tasks_are_looked_for_on_an_agent_that_comes_back() {
    let mut state = marathon(&json!([{"id": "a", "cmd": "x"}]));
    let task = start(&mut state).remove(0);
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 2, "of a new agent");
    offer(&mut state);
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 0, "of the same one");
    update(&mut state, &task, "TASK_LOST");
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 0, "while it is away");
    offer(&mut state);
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 2, "when it is back");
}

/// Launches the tasks that fit one offer, and lets them run.
pub(super) fn start(state: &mut State) -> Vec<Value> {
    let tasks = offer(state);
    for task in &tasks {
        update(state, task, "TASK_RUNNING");
    }
    tasks
}

/// Lets so many seconds pass, in which every probe has this outcome and the master responds or not. Returns how many tasks are killed.
pub(super) fn probe_for(
    state: &mut State,
    seconds: usize,
    outcome: &Outcome,
    is_master_reachable: bool,
) -> usize {
    let killed = |state: &State| {
        state
            .tasks
            .values()
            .filter(|task| task.killed_at.is_some())
            .count()
    };
    let before = killed(state);
    for _ in 0..seconds {
        state.now = state.now + Duration::from_secs(1);
        for probe in state.due_probes() {
            state.record_probe(&probe, outcome.clone());
        }
        for call in calls(state, "RECONCILE").iter().filter(|_| is_master_reachable) {
            update(state, &call["reconcile"]["tasks"][0], "TASK_RUNNING");
        }
    }
    killed(state) - before
}

pub(super) fn response(status: u16) -> Outcome {
    Outcome::Response {
        status,
        content_type: "text/plain".to_owned(),
        body: "é".repeat(10_000),
    }
}

#[test]
fn a_new_leader_shows_the_health_that_the_last_one_knew() {
    let mut state = marathon(&json!([{"id": "a", "cmd": "x", "healthChecks": [{}]}]));
    start(&mut state);
    state.now = state.now + Duration::from_secs(5);
    let probe = state.due_probes().remove(0);
    state.take_effects();
    state.record_probe(&probe, response(200));
    let changed = state.take_effects().changed;
    let mut next = marathon(&json!([]));
    for (name, record) in state.records(&changed) {
        next.restore(&name, &record.unwrap()).unwrap();
    }
    let view = |state: &State| json!(state.tasks_of("/a")[0].view());
    assert_eq!(view(&next), view(&state));
    assert_eq!(view(&next)["healthCheckResults"][0]["alive"], true);
}

#[test]
fn a_deployment_waits_for_the_readiness_check_and_shows_its_last_response() {
    let check = json!([{"portName": "default", "intervalSeconds": 2, "timeoutSeconds": 1, "preserveLastResponse": true}]);
    let mut state = marathon(&json!([{"id": "a", "cmd": "x", "readinessChecks": check}]));
    start(&mut state);
    probe_for(&mut state, 5, &response(503), true);
    let results = json!(state.readiness_results("/a"));
    assert_eq!(
        (&results[0]["ready"], &results[0]["lastResponse"]["status"]),
        (&json!(false), &json!(503))
    );
    assert_eq!(
        results[0]["lastResponse"]["body"].as_str().map(str::len),
        Some(4096)
    );
    probe_for(&mut state, 2, &response(200), true);
    assert_eq!(state.deployments.iter().count(), 0);
    state.now = state.now + Duration::from_secs(60);
    assert!(state.due_probes().is_empty() && state.readiness_results("/a").is_empty());
}

#[test]
fn a_container_with_its_own_address_is_checked_there_unless_it_has_a_host_port() {
    let checks = json!([{"portIndex": 0}, {"portIndex": 1}, {"port": 9}]);
    let container = json!({"docker": {"image": "i"}, "portMappings": [{"containerPort": 80}, {"containerPort": 81, "hostPort": 31007}]});
    let mut state = marathon(
        &json!([{"id": "a", "container": container, "networks": [{"name": "n"}], "healthChecks": checks}]),
    );
    let task = offer(&mut state).remove(0);
    let networks = json!({"network_infos": [{"ip_addresses": [{"ip_address": "10.0.0.7"}]}]});
    let status = json!({"task_id": task["task_id"], "state": "TASK_RUNNING", "container_status": networks});
    state.hear_status(&status);
    state.now = state.now + Duration::from_secs(5);
    let targets = state
        .due_probes()
        .into_iter()
        .map(|probe| format!("{}:{}", probe.host, probe.port));
    assert_eq!(
        targets.collect::<Vec<_>>(),
        ["10.0.0.7:80", "h:31007", "10.0.0.7:9"]
    );
}

#[test]
fn a_task_that_is_being_killed_says_so() {
    let mut state = marathon(&json!([{"id": "a", "cmd": "x"}]));
    let task = start(&mut state).remove(0);
    state.take_effects();
    for _ in 0..2 {
        state.kill_task(task["task_id"]["value"].as_str().unwrap());
    }
    assert_eq!(json!(state.tasks_of("/a")[0].view())["state"], "TASK_KILLING");
    let events = state.take_effects().events.into_iter();
    let statuses = events
        .filter(|(kind, _)| *kind == "status_update_event")
        .map(|(_, event)| json!(event)["taskStatus"].take());
    assert_eq!(statuses.collect::<Vec<_>>(), ["TASK_KILLING"]);
}

#[test]
fn an_agent_is_used_before_its_draining_time_and_after_its_maintenance() {
    let second = 1_000_000_000_i64;
    for (start, duration, is_used) in [
        (111 * second, None, true),
        (109 * second, None, false),
        (99 * second, None, false),
        (99 * second, Some(2 * second), false),
        (90 * second, Some(2 * second), true),
        (i64::MIN, Some(i64::MAX), true),
    ] {
        let mut state = marathon(&json!([{"id": "a", "cmd": "x"}]));
        state.now = state.now + Duration::from_secs(100);
        state.rules.policy.draining_time = Duration::from_secs(10);
        let mut offered = agent(0);
        let duration = duration.map(|duration| json!({"nanoseconds": duration}));
        offered["unavailability"] = json!({"start": {"nanoseconds": start}, "duration": duration});
        state.hear_offers(&[offered]);
        assert_eq!(state.tasks_of("/a").len(), usize::from(is_used), "{start}");
    }
}

#[test]
fn one_round_launches_a_limited_number_of_bytes_and_asks_for_the_other_offers_again() {
    let app = json!([{"id": "a", "cmd": "x".repeat(400_000), "cpus": 0.01, "mem": 1, "instances": 3000}]);
    let mut state = marathon(&app);
    let offers: Vec<Value> = (0..100).map(agent).collect();
    state.hear_offers(&offers);
    assert_eq!(state.tasks_of("/a").len(), 21);
    let declined = calls(&mut state, "DECLINE").remove(0);
    assert_eq!(declined["decline"]["filters"]["refuse_seconds"], 0);
}

#[test]
fn the_framework_is_forgotten_only_if_the_master_has_removed_it() {
    for (message, is_kept) in [
        ("Framework has been removed", false),
        ("Framework failed over", true),
        (
            "Changing framework's principal is not allowed: 'removed' has completed",
            true,
        ),
    ] {
        let mut state = marathon(&json!([]));
        state.handle_event(typed(json!({"type": "ERROR", "error": {"message": message}})));
        assert_eq!(state.framework.is_some(), is_kept, "{message}");
    }
}

pub(super) fn only_deployment(state: &State) -> String {
    state.deployments.iter().next().unwrap().id.clone()
}

#[test]
fn an_app_that_waits_for_its_turn_launches_no_definition_that_has_never_run() {
    let apps = |command: &str| json!([{"id": "a", "cmd": command, "cpus": 0.1}, {"id": "b", "cmd": command, "cpus": 0.1, "dependencies": ["a"]}]);
    let launched = |state: &mut State| {
        offer(state)
            .into_iter()
            .map(|mut task| task["name"].take())
            .collect::<Vec<_>>()
    };
    // The first deployment is replaced before it is the turn of `b`.
    let mut state = marathon(&apps("first"));
    state.force_put("/", &json!({"apps": apps("second")})).unwrap();
    assert_eq!(start(&mut state).len(), 1);
    let task = start(&mut state).remove(0);
    assert_eq!(
        (&task["name"], &task["command"]["value"]),
        (&json!("b"), &json!("second"))
    );

    // Its task ends during the rollback of a change that has never reached it.
    put(&mut state, &apps("bad"));
    assert_eq!(launched(&mut state), ["a"]);
    state.roll_back(&only_deployment(&state)).unwrap();
    update(&mut state, &task, "TASK_KILLED");
    assert_eq!(offer(&mut state).remove(0)["command"]["value"], "second");
}

#[test]
fn a_rollback_replaces_an_untouched_task_that_is_unhealthy() {
    let check = json!([{"intervalSeconds": 1, "timeoutSeconds": 1, "maxConsecutiveFailures": 0}]);
    let app = |command: &str| json!([{"id": "a", "cmd": command, "cpus": 0.1, "healthChecks": check}]);
    let mut state = marathon(&app("good"));
    start(&mut state);
    probe_for(&mut state, 2, &response(200), true);
    probe_for(&mut state, 2, &response(500), true);
    put(&mut state, &app("bad"));
    state.roll_back(&only_deployment(&state)).unwrap();
    assert_eq!(offer(&mut state).remove(0)["command"]["value"], "good");
}
