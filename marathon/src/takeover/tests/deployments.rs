//! The takeover of the five deployments that were stuck or in progress in a recording.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::takeover::Outcome;
use mesoscloud_support::objects::typed;
use serde_json::json;

use super::{NOW, commit, prepared, recorded, taken_over};
use crate::engine::State;
use crate::engine::tasks::task::Fitness;
use crate::takeover::changes::own_state;
use crate::takeover::nodes::Nodes;
use crate::takeover::plan;

const ROLLING: &str = "b4aac54a-2d10-4b7d-bde2-dde03ca1c615";
const CHAIN: &str = "9d4a6813-3813-47ca-82db-f2b4a9e41766";
const WAITING: &str = "4066b4cf-fa9a-4b29-aba3-f0d8e9ff7e6e";

/// The state of a leader that has subscribed, and looked at each app.
fn leading(nodes: &Nodes) -> State {
    let mut state = own_state(nodes).0;
    let subscribed = json!({"framework_id": {"value": state.framework}});
    state.handle_event(typed(json!({"type": "SUBSCRIBED", "subscribed": subscribed})));
    state.tick();
    state
}

/// The apps of the tasks that are being killed.
fn killed(state: &State) -> Vec<&str> {
    let tasks = state.tasks.values().filter(|task| task.killed_at.is_some());
    tasks.map(|task| task.app.as_str()).collect()
}

#[test]
fn a_stuck_deployment_is_named_and_continued_and_no_task_is_killed() {
    let (nodes, import) = recorded();
    for report in [
        plan::check(&import, &nodes, &nodes, NOW).unwrap(),
        prepared().run(commit),
    ] {
        let apps: Vec<&str> = report.deployments.iter().map(|it| it.app.as_str()).collect();
        assert_eq!(apps, ["/rolling", "/chain/a", "/chain/b", "/ending", "/waiting"]);
        assert!(
            report
                .to_string()
                .contains(&format!("continues the deployment {ROLLING}"))
        );
    }
    let mut state = leading(&taken_over());
    // The original was already killing that one.
    assert_eq!(killed(&state), ["/ending"]);
    let steps = |state: &State| {
        [ROLLING, CHAIN, WAITING].map(|id| state.deployments.with_id(id).map(|it| it.current))
    };
    assert_eq!(steps(&state), [Some(0), Some(0), Some(1)]);
    assert_eq!(
        ["/rolling", "/chain/b", "/waiting"].map(|id| state.missing_tasks(id)),
        [0, 0, 1]
    );

    // The app that depends on `/chain/a` has its turn when the new task has replaced the old one.
    let mut tasks = state.tasks_of("/chain/a");
    tasks.sort_by_key(|task| &task.version);
    let [old, new] = [0, 1].map(|index| json!({"value": tasks[index].id}));
    let report = |state: &mut State, status| {
        state.handle_event(typed(json!({"type": "UPDATE", "update": {"status": status}})));
        state.settle();
    };
    report(
        &mut state,
        json!({"task_id": new, "state": "TASK_RUNNING", "healthy": true}),
    );
    assert_eq!(killed(&state), ["/chain/a", "/ending"]);
    report(&mut state, json!({"task_id": old, "state": "TASK_KILLED"}));
    assert_eq!((steps(&state)[1], state.missing_tasks("/chain/b")), (Some(1), 1));
}

#[test]
fn a_rollback_after_the_takeover_restores_the_definition_and_keeps_its_tasks() {
    let mut state = leading(&taken_over());
    state.now = "2026-12-26T19:00:00Z".parse().unwrap();
    let serving = |state: &State| {
        let tasks = state.tasks.of("/rolling").filter(|task| task.killed_at.is_none());
        tasks
            .map(|task| task.fitness() == Fitness::Ready)
            .collect::<Vec<_>>()
    };
    assert_eq!(serving(&state).len(), 4);
    for id in [ROLLING, WAITING] {
        state.roll_back(id).unwrap();
    }
    state.settle();
    assert_eq!(
        json!(state.apps["/rolling"].health_checks[0].command),
        json!({"value": "true"})
    );
    assert_eq!(serving(&state), [true; 3]);
    assert!(!state.apps.contains_key("/waiting"));
}

#[test]
fn no_old_task_gives_way_to_one_whose_readiness_is_unknown() {
    let (mut nodes, mut import) = recorded();
    let mut app = import.tree.apps["/chain/a"].to_json();
    app["healthChecks"] = json!([]);
    app["portDefinitions"] = json!([{"port": 10_099, "name": "http"}]);
    app["readinessChecks"] = json!([{"portName": "http"}]);
    import
        .tree
        .apps
        .insert("/chain/a".to_owned(), typed::<App>(app).into());
    nodes.run(|nodes| plan::prepare(nodes, &import));
    assert_eq!(nodes.run(commit).outcome, Outcome::TakenOver);
    assert_eq!(killed(&leading(&nodes)), ["/ending"]);
}

#[test]
fn a_deployment_that_ends_after_prepare_is_not_continued() {
    let mut nodes = prepared();
    nodes.remove(&format!("state/deployment/9/{CHAIN}"));
    assert!(nodes.run(commit).deployments.iter().all(|it| it.id != CHAIN));
    let state = leading(&nodes);
    assert!(state.deployments.with_id(CHAIN).is_none());
    assert_eq!(state.missing_tasks("/chain/b"), 0);
}
