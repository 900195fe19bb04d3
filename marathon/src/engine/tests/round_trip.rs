//! Whatever accepted changes lead to, the next leader reads the same state from the records that were written on the way.

use std::time::Duration;

use mesoscloud_support::objects::with_fields;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::stored_release::{Records, handle, offer, open};
use crate::engine::State;

/// An app with some of its fields, many of them at the ends of their ranges. The API may refuse it.
fn random_app(random: &mut StdRng, id: &str) -> Value {
    let text = *["", "a", "\"\\\n\0", "ü\u{2028}😀", "[{"].choose(random).unwrap();
    let whole = *[0, 1, 2, 60, 2_147_483_647_u64].choose(random).unwrap();
    let fraction: f64 = random.random_range(0.001..1.0);
    let number = *[0.0, fraction, 1e-300, 1e15].choose(random).unwrap();
    let nested = (0..random.random_range(110..126)).fold(json!(1), |inner, _| json!([inner]));
    let docker = json!({"image": "i", "parameters": [{"key": "k", "value": text}]});
    let options = [
        json!({"instances": random.random_range(0..4)}),
        json!({"cmd": null, "args": [text, "b"], "user": "u"}),
        json!({"env": {"A": text}, "labels": {text: text}}),
        json!({"cpus": fraction, "mem": 32.0 + fraction, "disk": number}),
        json!({"backoffFactor": 1.0 + number, "backoffSeconds": whole, "maxLaunchDelaySeconds": whole}),
        json!({"constraints": [["rack", "GROUP_BY"], ["hostname", "MAX_PER", "9"], ["rack", "UNLIKE", "\\d+"]]}),
        json!({"fetch": [{"uri": "http://files.example/a", "extract": false, "destPath": "a"}]}),
        json!({"ports": [0, 0], "killSelection": "OLDEST_FIRST", "taskKillGracePeriodSeconds": whole}),
        json!({"portDefinitions": [{"name": "http-api", "protocol": "udp,tcp", "labels": {"a": text}}],
            "readinessChecks": [{"preserveLastResponse": true, "httpStatusCodesForReady": [200, 999]}]}),
        json!({"container": {"docker": docker, "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}]}, "tty": true}),
        json!({"networks": [{"mode": "container/bridge"}], "container": {"docker": docker, "portMappings": [{"containerPort": 80}]}}),
        json!({"networks": [{"name": "n", "labels": {"a": text}}], "container": {"type": "MESOS"}}),
        json!({"healthChecks": [{"protocol": "HTTPS", "gracePeriodSeconds": whole}, {"protocol": "MESOS_TCP", "ipProtocol": "IPv6"}]}),
        json!({"healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "maxConsecutiveFailures": whole}]}),
        json!({"upgradeStrategy": {"minimumHealthCapacity": fraction, "maximumOverCapacity": fraction}}),
        json!({"unreachableStrategy": "disabled", "acceptedResourceRoles": ["*"]}),
        json!({"unreachableStrategy": {"inactiveAfterSeconds": 1, "expungeAfterSeconds": whole}}),
        json!({"resourceLimits": {"cpus": "unlimited", "mem": 1000.0 + fraction}}),
        json!({"resourceLimits": {"cpus": nested}, "instances": 0}),
        json!({"dependencies": ["/g/a"]}),
    ];
    let mut app = json!({"id": id, "cmd": "x", "cpus": 0.1, "mem": 32});
    for _ in 0..random.random_range(0..4) {
        app = with_fields(app, options.choose(random).unwrap());
    }
    app.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    app
}

/// Does something as a client or as Mesos. Returns whether it was a change that was accepted.
fn act(state: &mut State, random: &mut StdRng) -> bool {
    let deployments: Vec<String> = state.deployments.iter().map(|it| it.id.clone()).collect();
    let tasks: Vec<_> = state.tasks.values().cloned().collect();
    match (
        random.random_range(0..10),
        deployments.choose(random),
        tasks.choose(random),
    ) {
        (0, Some(deployment), _) => return state.roll_back(deployment).is_ok(),
        (1, Some(deployment), _) => return state.give_up(deployment),
        (2 | 3, ..) => handle(state, offer(random.random_range(0..3))),
        (4..=6, _, Some(task)) => {
            let kinds = [
                "TASK_RUNNING",
                "TASK_RUNNING",
                "TASK_FAILED",
                "TASK_KILLED",
                "TASK_LOST",
            ];
            let status = json!({"task_id": {"value": task.id}, "agent_id": {"value": task.slave}, "message": "\"ü\"",
                "state": kinds.choose(random), "healthy": random.random_bool(0.8), "unreachable_time": {"nanoseconds": 1}});
            state.hear_status(&status);
        }
        _ => {
            let group = *["/", "/g", "/g/h"].choose(random).unwrap();
            let apps = ["a", "b.c"][..random.random_range(0..=2)].iter();
            let apps: Vec<Value> = apps.map(|id| random_app(random, id)).collect();
            let updates = [
                json!({"apps": apps}),
                json!({"apps": apps, "groups": []}),
                json!({"dependencies": ["/a"]}),
            ];
            let update = updates.choose(random).unwrap();
            return state.force_put(group, update).is_ok();
        }
    }
    false
}

#[test]
fn every_state_is_read_back_as_it_was() {
    let (mut accepted, mut deployments, mut tasks) = (0, 0, 0);
    for seed in 0..8 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut records = Records::new();
        let mut state = open(&records);
        state.groups.get_mut("/").unwrap().version = state.now.to_string();
        state.random = StdRng::seed_from_u64(seed);
        state.hear_subscribed();
        state
            .change("/", true, |draft| Ok(draft.update_group("/g", &json!({}))?))
            .unwrap();
        for step in 0..50 {
            state.now = state.now + Duration::from_secs(1);
            accepted += usize::from(act(&mut state, &mut random));
            state.tick();
            let effects = state.take_effects();
            state.store_in(&mut records, &effects);
            let read = open(&records);
            assert_eq!(read.unreadable_records(), 0, "seed {seed}, step {step}");
            assert_eq!(read.apps, state.apps, "seed {seed}, step {step}");
            assert_eq!(summary(&read), summary(&state), "seed {seed}, step {step}");
            for (read, held) in read.deployments.iter().zip(state.deployments.iter()) {
                assert_eq!((&read.original, &read.target), (&held.original, &held.target));
                deployments += 1;
            }
            tasks += read.tasks.values().count();
        }
    }
    assert!(
        accepted > 100 && deployments > 100 && tasks > 100,
        "{accepted}, {deployments}, {tasks}"
    );
}

/// What the next leader must know, besides the apps.
fn summary(state: &State) -> Value {
    let deployments = state
        .deployments
        .iter()
        .map(|it| json!([it.id, it.version, it.steps, it.current]));
    let tasks = state.tasks.values().map(|task| {
        let times = json!([
            task.staged_at,
            task.started_at,
            task.killed_at.is_some(),
            task.unreachable_since
        ]);
        json!([
            task.id,
            task.app,
            task.version,
            task.ports,
            task.checks,
            task.is_inactive,
            times
        ])
    });
    let groups = state
        .groups
        .iter()
        .map(|(id, group)| json!([id, group, state.history.versions(id)]));
    let halted = state.halted.iter().filter(|id| state.apps.contains_key(*id));
    json!({
        "framework": state.framework, "groups": groups.collect::<Vec<_>>(), "halted": halted.collect::<Vec<_>>(),
        "deployments": deployments.collect::<Vec<_>>(), "tasks": tasks.collect::<Vec<_>>(), "failures": state.failures,
    })
}
