//! What a Marathon decides in single situations. In contrast to the [`super::simulation`], nothing here is random.

use std::time::Duration;

use serde_json::{Value, json};

use super::probe::Outcome;
use super::{Rules, State};
use crate::mesos::TaskState;

/// A Marathon that is registered and has these apps.
fn marathon(apps: &Value) -> State {
    let mut state = State::new(Rules {
        launch_timeout: Duration::from_secs(300),
        revive_interval: Duration::from_secs(1),
        announces_killing: true,
    });
    let id = json!({"framework_id": {"value": "F"}});
    handle(&mut state, json!({"type": "SUBSCRIBED", "subscribed": id}));
    put(&mut state, apps);
    state
}

fn handle(state: &mut State, event: Value) {
    state.handle_event(serde_json::from_value(event).unwrap());
}

fn put(state: &mut State, apps: &Value) {
    let update = json!({"apps": apps});
    let changed = state.change("/", false, |root| Ok(root.update_group("/", &update)?));
    changed.unwrap();
}

/// The calls of one type that Marathon makes now.
fn calls(state: &mut State, kind: &str) -> Vec<Value> {
    state.settle();
    let calls = state.take_effects().calls;
    let calls = calls.iter().map(|call| json!(call));
    calls.filter(|call: &Value| call["type"] == kind).collect()
}

/// Lets so many seconds pass, and returns how many calls of one type Marathon makes meanwhile.
fn count_calls(state: &mut State, seconds: usize, kind: &str) -> usize {
    let counts = (0..seconds).map(|_| {
        state.now = state.now + Duration::from_secs(1);
        state.tick();
        calls(state, kind).len()
    });
    counts.sum()
}

/// Offers an agent with one CPU, and returns the tasks that are launched.
fn offer(state: &mut State) -> Vec<Value> {
    let amount = |name: &str, value: u32| json!({"name": name, "scalar": {"value": value}});
    let ports = json!({"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31099}]}});
    handle(
        state,
        json!({"type": "OFFERS", "offers": {"offers": [{
            "id": {"value": "O"}, "agent_id": {"value": "S"}, "hostname": "h",
            "resources": [amount("cpus", 1), amount("mem", 1000), ports],
        }]}}),
    );
    let accepted = calls(state, "ACCEPT");
    let launched = accepted
        .iter()
        .filter_map(|call| call.pointer("/accept/operations/0/launch/task_infos")?.as_array());
    launched.flatten().cloned().collect()
}

fn update(state: &mut State, task: &Value, kind: &str) {
    let status = json!({"task_id": task["task_id"], "agent_id": {"value": "S"}, "state": kind});
    handle(state, json!({"type": "UPDATE", "update": {"status": status}}));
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
    let task = offer(&mut state).remove(0);
    update(&mut state, &task, "TASK_RUNNING");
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
    let first = offer(&mut state).remove(0);
    update(&mut state, &first, "TASK_RUNNING");
    let second = offer(&mut state).remove(0);
    update(&mut state, &second, "TASK_RUNNING");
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
        let old = offer(&mut state).remove(0);
        update(&mut state, &old, "TASK_RUNNING");
        let lost = json!({
            "task_id": old["task_id"], "agent_id": {"value": "S"}, "state": "TASK_LOST",
            "unreachable_time": {"nanoseconds": 1},
        });
        state.now = state.now + Duration::from_secs(100);
        handle(&mut state, json!({"type": "UPDATE", "update": {"status": lost}}));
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
    let old = offer(&mut state).remove(0);
    update(&mut state, &old, "TASK_RUNNING");
    state.now = state.now + Duration::from_secs(1);
    let lost = json!({
        "task_id": old["task_id"], "agent_id": {"value": "S"}, "state": "TASK_LOST", "unreachable_time": {"nanoseconds": 1},
    });
    handle(&mut state, json!({"type": "UPDATE", "update": {"status": lost}}));
    let new = offer(&mut state).remove(0);
    update(&mut state, &new, "TASK_RUNNING");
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
            "task_id": task["task_id"], "agent_id": {"value": "S"}, "state": "TASK_LOST", "source": source,
            "message": "No such user '?'",
        });
        handle(
            &mut state,
            json!({"type": "UPDATE", "update": {"status": status}}),
        );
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
    let task = offer(&mut state).remove(0);
    update(&mut state, &task, "TASK_RUNNING");
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 2, "of a new agent");
    offer(&mut state);
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 0, "of the same one");
    update(&mut state, &task, "TASK_LOST");
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 0, "while it is away");
    offer(&mut state);
    assert_eq!(count_calls(&mut state, 60, "RECONCILE"), 2, "when it is back");
}
