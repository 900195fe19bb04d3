//! Which tasks are killed, which are not, and what is said about it.

use std::time::Duration;

use serde_json::{Value, json};

use super::scenarios::{
    agent, calls, count_calls, marathon, offer, only_deployment, probe_for, put, response, start, update,
};
use crate::engine::State;
use crate::engine::tasks::kill::KillReason;
use crate::engine::tasks::probe::Outcome;
use crate::engine::tasks::task::{Fitness, Task};
use crate::mesos::TaskState;

/// An app with four small tasks, and these fields.
fn app(fields: &Value) -> Value {
    let mut app = json!({"id": "a", "cmd": "x", "cpus": 0.2, "mem": 1, "instances": 4});
    json_patch::merge(&mut app, fields);
    json!([app])
}

fn check(interval: u32, max_failures: u32) -> Value {
    json!([{"intervalSeconds": interval, "timeoutSeconds": 1, "maxConsecutiveFailures": max_failures}])
}

fn killed(state: &State) -> Vec<&Task> {
    state
        .tasks
        .values()
        .filter(|task| task.killed_at.is_some())
        .collect()
}

fn last_reason(state: &State) -> Option<KillReason> {
    state.last_kill("/a").map(|kill| kill.reason)
}

pub(super) fn end_killed(state: &mut State) {
    for id in killed(state)
        .iter()
        .map(|task| task.id.clone())
        .collect::<Vec<_>>()
    {
        update(state, &json!({"task_id": {"value": id}}), "TASK_KILLED");
    }
}

/// Offers the first agent with so many free CPUs, and returns the tasks that are launched.
fn offer_cpus(state: &mut State, cpus: f64) -> Vec<Value> {
    let mut offered = agent(0);
    offered["resources"][0]["scalar"]["value"] = json!(cpus);
    state.hear_offers(&[offered]);
    let accepted = calls(state, "ACCEPT").into_iter();
    accepted
        .map(|mut call| call["accept"]["operations"][0]["launch"]["task_infos"][0].take())
        .collect()
}

#[test]
fn tasks_are_killed_as_unhealthy_only_with_the_master_at_hand_and_never_all_at_once() {
    let check = json!([{"intervalSeconds": 1, "timeoutSeconds": 1, "maxConsecutiveFailures": 2}]);
    let app =
        json!([{"id": "a", "cmd": "x", "cpus": 0.01, "mem": 1, "instances": 20, "healthChecks": check}]);
    let refused = Outcome::Failed("refused".to_owned());
    for (outcome, is_master_reachable, expected) in [
        (refused.clone(), false, 0),
        (Outcome::Inconclusive, true, 0),
        (response(302), true, 0),
        (refused, true, 2),
        (response(500), true, 2),
    ] {
        let mut state = marathon(&app);
        start(&mut state);
        probe_for(&mut state, 2, &response(200), true);
        assert_eq!(
            probe_for(&mut state, 8, &outcome, is_master_reachable),
            expected,
            "{outcome:?}"
        );
        assert_eq!(probe_for(&mut state, 8, &response(200), true), 0);
    }
}

#[test]
fn failed_checks_cost_a_waiting_upgrade_no_task_that_the_check_would_spare() {
    for (max_failures, failing_seconds) in [(3, 2), (0, 100)] {
        let checks = check(1, max_failures);
        let mut state = marathon(&app(&json!({"healthChecks": checks})));
        start(&mut state);
        probe_for(&mut state, 2, &response(200), true);
        put(&mut state, &app(&json!({"healthChecks": checks, "cpus": 0.3})));
        offer_cpus(&mut state, 0.2);
        probe_for(&mut state, 100, &response(200), true);
        probe_for(&mut state, failing_seconds, &response(500), true);
        offer_cpus(&mut state, 0.2);
        assert_eq!(killed(&state).len(), 0, "{max_failures}");
    }
}

#[test]
fn tasks_that_have_never_been_healthy_make_room_one_at_a_time_if_that_helps() {
    for (cpus, helps) in [(0.2, true), (0.4, true), (0.9, false)] {
        let checks = check(1, 0);
        let mut state = marathon(&app(&json!({"healthChecks": checks})));
        start(&mut state);
        state
            .force_put(
                "/",
                &json!({"apps": app(&json!({"healthChecks": checks, "cmd": "y", "cpus": cpus}))}),
            )
            .unwrap();
        offer_cpus(&mut state, 0.0);
        assert_eq!(killed(&state).len(), 0, "they may still start");
        probe_for(&mut state, 30, &response(500), true);
        let (mut free, mut launched) = (0.0, Vec::new());
        while helps && launched.is_empty() {
            for _ in 0..2 {
                offer_cpus(&mut state, free);
                assert_eq!(
                    (killed(&state).len(), last_reason(&state)),
                    (1, Some(KillReason::MakeRoom))
                );
            }
            end_killed(&mut state);
            free += 0.2;
            if free >= cpus {
                launched = offer_cpus(&mut state, free);
            }
        }
        offer_cpus(&mut state, 0.0);
        assert_eq!(
            killed(&state).len(),
            0,
            "{cpus}: a new task has to be ready first"
        );
    }
}

#[test]
fn useless_tasks_make_room_even_if_the_cluster_is_too_full_for_any_offer() {
    let health = json!({"healthChecks": check(1, 0)});
    let readiness =
        json!({"readinessChecks": [{"portName": "default", "intervalSeconds": 2, "timeoutSeconds": 1}]});
    for (checks, status, change, expected) in [
        (&health, 500, json!({"cmd": "y"}), 1),
        (&health, 500, json!({"acceptedResourceRoles": ["*"]}), 1),
        (&health, 500, json!({"cpus": 0.9}), 0),
        (&health, 200, json!({"cmd": "y"}), 0),
        (&readiness, 503, json!({"cmd": "y"}), 1),
        (&readiness, 200, json!({"cmd": "y"}), 0),
    ] {
        let mut apps = app(checks);
        let mut state = marathon(&apps);
        start(&mut state);
        probe_for(&mut state, 40, &response(status), true);
        json_patch::merge(&mut apps[0], &change);
        state.force_put("/", &json!({"apps": apps})).unwrap();
        assert_eq!(count_calls(&mut state, 20, "KILL"), 0, "an offer may still come");
        count_calls(&mut state, 60, "KILL");
        assert_eq!(killed(&state).len(), expected, "{checks} {status} {change}");
    }
}

#[test]
fn a_rollback_keeps_the_tasks_whose_checks_fail_briefly() {
    let checks = json!({"healthChecks": check(1, 30)});
    let mut state = marathon(&app(&checks));
    start(&mut state);
    probe_for(&mut state, 2, &response(200), true);
    put(
        &mut state,
        &app(&json!({"healthChecks": check(1, 30), "cpus": 9})),
    );
    probe_for(&mut state, 2, &response(500), true);
    state.roll_back(&only_deployment(&state)).unwrap();
    probe_for(&mut state, 2, &response(200), true);
    assert_eq!(offer(&mut state), Vec::<Value>::new());
    assert_eq!((killed(&state).len(), state.deployments.iter().count()), (0, 0));
}

#[test]
fn a_task_without_a_record_is_counted_once_and_gets_its_grace_period() {
    for reason in [KillReason::Wiped, KillReason::UnknownTask] {
        let mut state = marathon(&app(&json!({"instances": 1, "taskKillGracePeriodSeconds": 600})));
        let mut task = start(&mut state).remove(0);
        if reason == KillReason::Wiped {
            state.wipe_task(task["task_id"]["value"].as_str().unwrap());
        } else {
            task["task_id"]["value"] = json!("a.instance-5efc518c-2d0b-487d-beb3-770a11711498._app.1");
        }
        let mut reasons = Vec::new();
        let kills = [0, 1, 598, 1, 1].map(|seconds| {
            state.now = state.now + Duration::from_secs(seconds);
            update(&mut state, &task, "TASK_RUNNING");
            reasons.append(&mut state.effects.kills);
            calls(&mut state, "KILL").len()
        });
        assert_eq!((kills, reasons), ([1, 0, 0, 1, 0], vec![reason]));
    }
}

#[test]
fn a_replacement_outside_a_deployment_is_checked_until_it_is_ready() {
    let checks = json!([{"portName": "default", "intervalSeconds": 2, "timeoutSeconds": 1}]);
    let release = |command: &str| {
        app(
            &json!({"cmd": command, "instances": 2, "readinessChecks": checks, "killSelection": "OLDEST_FIRST"}),
        )
    };
    // Without time in between, the tasks are as an earlier release has left them.
    for seconds in [2, 0] {
        let mut state = marathon(&release("good"));
        let first = start(&mut state);
        probe_for(&mut state, 2, &response(200), true);
        for task in &first {
            update(&mut state, task, "TASK_KILLED");
        }
        let serving = start(&mut state);
        probe_for(&mut state, seconds, &response(200), true);
        put(&mut state, &release("bad"));
        state.now = state.now + Duration::from_secs(1);
        start(&mut state);
        for probe in state.due_probes() {
            let serves = serving.iter().any(|task| task["task_id"]["value"] == probe.task);
            state.record_probe(&probe, response(if serves { 200 } else { 503 }));
        }
        state.force_put("/", &json!({"apps": release("worse")})).unwrap();
        state.settle();
        let fitness: Vec<Fitness> = killed(&state).iter().map(|task| task.fitness()).collect();
        assert_eq!(fitness, [Fitness::Unready; 2], "{seconds}");
    }
}

/// Lets so many seconds pass, in which killed tasks are replaced. Returns how many of the `old` ones are left.
fn replace_for(state: &mut State, seconds: usize, old: &[Value], passes: impl Fn(bool) -> bool) -> usize {
    let is_old = |id: &str| old.iter().any(|task| task["task_id"]["value"] == id);
    for _ in 0..seconds {
        state.now = state.now + Duration::from_secs(1);
        for probe in state.due_probes() {
            state.record_probe(
                &probe,
                response(if passes(is_old(&probe.task)) { 200 } else { 500 }),
            );
        }
        for call in calls(state, "RECONCILE") {
            update(state, &call["reconcile"]["tasks"][0], "TASK_RUNNING");
        }
        end_killed(state);
        start(state);
    }
    state.tasks.values().filter(|task| is_old(&task.id)).count()
}

#[test]
fn unhealthy_tasks_go_quickly_if_their_replacements_get_healthy_and_otherwise_stay() {
    let mut state = marathon(&app(
        &json!({"instances": 8, "cpus": 0.01, "healthChecks": check(60, 1)}),
    ));
    let old = start(&mut state);
    replace_for(&mut state, 5, &old, |_| true);
    assert_eq!(
        replace_for(&mut state, 1000, &old, |_| false),
        7,
        "behind a firewall"
    );
    assert_eq!(last_reason(&state), Some(KillReason::Unhealthy));
    assert_eq!(replace_for(&mut state, 200, &old, |_| true), 7, "when it is gone");
    // Two checks fail, and then one task goes every five seconds.
    assert_eq!(
        replace_for(&mut state, 120 + 7 * 5 + 15, &old, |is_old| !is_old),
        0,
        "when they hang"
    );
}

#[test]
fn another_hung_task_goes_if_no_new_task_is_left_that_could_pass_its_checks() {
    let hanging = |instances: u32| app(&json!({"instances": instances, "healthChecks": check(1, 1)}));
    let mut state = marathon(&hanging(4));
    let old = start(&mut state);
    replace_for(&mut state, 5, &old, |_| true);
    assert_eq!(replace_for(&mut state, 60, &old, |_| false), 3);
    put(&mut state, &hanging(3));
    state.settle();
    assert_eq!(replace_for(&mut state, 60, &old, |is_old| !is_old), 0);
}

#[test]
fn no_reason_of_marathon_s_own_takes_an_app_below_its_minimum() {
    for (reason, expected) in [
        (KillReason::Upgrade, 2),
        (KillReason::ScaleDown, 2),
        (KillReason::MakeRoom, 0),
        (KillReason::LaunchTimeout, 0),
        (KillReason::Unhealthy, 1),
        (KillReason::Requested, 4),
    ] {
        let mut state = marathon(&app(&json!({"upgradeStrategy": {"minimumHealthCapacity": 0.5}})));
        start(&mut state);
        let ids: Vec<String> = state.tasks.values().map(|task| task.id.clone()).collect();
        state.kill_known(&ids, reason);
        assert_eq!(calls(&mut state, "KILL").len(), expected, "{reason:?}");
    }
}

#[test]
fn each_kill_is_counted_once_and_its_reason_is_stored() {
    type Cause<'a> = &'a dyn Fn(&mut State, &str);
    fn report(state: &mut State, id: &str, kind: TaskState, healthy: Option<bool>) {
        state.hear_status(&json!({"task_id": {"value": id}, "state": kind, "healthy": healthy}));
    }
    let one = |fields: Value| app(&fields);
    let cases: [(KillReason, Cause<'_>); 8] = [
        (KillReason::Requested, &|state, id| state.kill_task(id)),
        (KillReason::Wiped, &|state, id| state.wipe_task(id)),
        (KillReason::ScaleDown, &|state, _| {
            put(state, &one(json!({"instances": 0})));
        }),
        (KillReason::Upgrade, &|state, _| {
            put(
                state,
                &one(json!({"instances": 1, "upgradeStrategy": {"minimumHealthCapacity": 0}})),
            );
        }),
        (KillReason::AppDeleted, &|state, _| put(state, &json!([]))),
        (KillReason::UnknownTask, &|state, id| {
            report(state, &format!("{id}1"), TaskState::Running, None);
        }),
        (KillReason::MesosHealthCheck, &|state, id| {
            report(state, id, TaskState::Killed, Some(false));
        }),
        (KillReason::Mesos, &|state, id| {
            report(state, id, TaskState::Killed, None);
        }),
    ];
    for (reason, cause) in cases {
        let mut state = marathon(&one(json!({"instances": 1})));
        let task = start(&mut state).remove(0);
        let mut records = [].into();
        state.take_effects();
        cause(&mut state, task["task_id"]["value"].as_str().unwrap());
        state.settle();
        // Late enough for the kill to be repeated.
        state.now = state.now + Duration::from_secs(20);
        state.tick();
        let effects = state.take_effects();
        assert_eq!(effects.kills, [reason]);
        state.store_in(&mut records, &effects);
        let mut next = State::for_test();
        for (name, record) in &records {
            next.restore(name, record).unwrap();
        }
        assert_eq!(
            last_reason(&next),
            (reason != KillReason::AppDeleted).then_some(reason)
        );
    }
}

#[test]
fn a_task_that_does_not_start_is_killed_after_the_launch_timeout() {
    let mut state = marathon(&app(&json!({"instances": 1})));
    offer(&mut state);
    assert_eq!(
        [299, 1].map(|seconds| count_calls(&mut state, seconds, "KILL")),
        [0, 1]
    );
    assert_eq!(last_reason(&state), Some(KillReason::LaunchTimeout));
}

#[test]
fn an_upgrade_to_another_role_kills_nothing_until_the_master_has_accepted_it() {
    for is_accepted in [false, true] {
        let strategy = json!({"minimumHealthCapacity": 0});
        let in_group = |role: &str| json!({"apps": app(&json!({"upgradeStrategy": strategy, "role": role}))});
        let mut state = marathon(&json!([]));
        state.force_put("/shop", &in_group("*")).unwrap();
        start(&mut state);
        state.force_put("/shop", &in_group("shop")).unwrap();
        assert_eq!(count_calls(&mut state, 5, "KILL"), 0);
        if !is_accepted {
            state.refused_roles.insert("shop".to_owned(), "no".to_owned());
        }
        state.hear_subscribed();
        assert_eq!(
            count_calls(&mut state, 5, "KILL"),
            if is_accepted { 4 } else { 0 }
        );
    }
}
