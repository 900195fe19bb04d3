//! Properties of generated definitions, which are mostly valid, and of mutations of them.

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::schema;
use proptest::collection::{btree_map, vec};
use proptest::prelude::{Just, Strategy, any, prop_oneof};
use proptest::sample::{Index, select, subsequence};
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::{definition, patch, put};

const CASES: usize = 1000;

/// Pieces of definitions, most of which fit together.
fn pieces() -> Vec<Value> {
    let pieces = json!([
        {"cmd": null, "args": ["a", ""]},
        {"instances": 3.0, "cpus": 0.25, "mem": 64, "disk": 0.001, "user": "u", "role": "*"},
        {"env": {"A": "1", "b.c": "ä\u{0}"}, "labels": {"A": ""}},
        {"resourceLimits": {"cpus": "unlimited", "mem": 512}},
        {"constraints": [["hostname", "UNIQUE"], ["rack", "LIKE", "(?!a)\\w+"], ["hostname", "UNIQUE"], ["a", "MAX_PER", "2"]]},
        {"uris": ["http://a/b.tgz"]},
        {"fetch": [{"uri": "http://a/b.tgz", "cache": true, "destPath": "c"}]},
        {"ports": [0, 80], "requirePorts": true},
        {"portDefinitions": [{"port": 0, "name": "default", "labels": {"a": "b"}}, {"port": 80, "protocol": "udp,tcp"}]},
        {"networks": [{"mode": "container/bridge"}]},
        {"networks": [{"name": "n", "labels": {"a": "b"}}]},
        {"ipAddress": {"networkName": "n", "groups": ["g"], "discovery": {"ports": [{"number": 80, "name": "web"}]}}},
        {"container": {"docker": {"image": "i", "network": "BRIDGE", "portMappings": [{"containerPort": 80, "name": "default"}],
            "parameters": [{"key": "a", "value": "b"}]}}},
        {"container": {"type": "MESOS", "docker": {"image": "i", "privileged": true}, "portMappings": [{"hostPort": 0}],
            "volumes": [{"containerPath": "/a", "hostPath": "/b", "mode": "RO"}]}},
        {"healthChecks": [{"protocol": "TCP", "path": "/", "delaySeconds": 1}, {"protocol": "MESOS_HTTP", "port": 80}, {}, {"portIndex": 0}]},
        {"healthChecks": [{"protocol": "COMMAND", "command": {"value": "a"}, "portIndex": 0}]},
        {"readinessChecks": [{"portName": "default", "httpStatusCodesForReady": [200, 204, 200]}]},
        {"dependencies": ["../b", "/b", "c/d"], "acceptedResourceRoles": ["*"]},
        {"upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0}, "killSelection": "OLDEST_FIRST"},
        {"unreachableStrategy": {"inactiveAfterSeconds": 1, "expungeAfterSeconds": 2}, "backoffFactor": 2},
        {"unreachableStrategy": "disabled", "taskKillGracePeriodSeconds": 0, "tty": false},
    ]);
    pieces.as_array().unwrap().clone()
}

fn any_json() -> impl Strategy<Value = Value> {
    let deep = (0..120).fold(json!(1), |inner, _| json!([inner]));
    let samples = json!([
        null,
        true,
        0,
        1,
        -1,
        0.5,
        1e-9,
        65_536,
        1e308,
        u64::MAX,
        "",
        "a b",
        "/",
        "..",
        "tcp",
        "host",
        "mesos",
        "unlimited",
        "\\",
        [],
        {},
        deep
    ]);
    let leaf =
        prop_oneof![4 => select(samples.as_array().unwrap().clone()), 1 => ".{0,8}".prop_map(Value::from)];
    leaf.prop_recursive(1, 4, 2, |inner| {
        prop_oneof![
            8 => inner.clone(),
            1 => vec(inner.clone(), 0..3).prop_map(Value::from),
            1 => btree_map(Just("name"), inner, 0..2).prop_map(|fields| json!(fields)),
        ]
    })
}

/// The JSON pointers of a value and of everything in it.
fn pointers(value: &Value) -> Vec<String> {
    let inner: Vec<(String, &Value)> = match value {
        Value::Array(values) => (0..).map(|index| format!("{index}")).zip(values).collect(),
        Value::Object(fields) => fields.iter().map(|(name, value)| (name.clone(), value)).collect(),
        _ => Vec::new(),
    };
    let below = inner.into_iter().flat_map(|(name, value)| {
        let rests = pointers(value).into_iter();
        rests.map(move |rest| format!("/{name}{rest}"))
    });
    below.chain([String::new()]).collect()
}

/// Seeded bodies of requests, each with up to two values replaced.
fn bodies() -> impl Iterator<Item = Value> {
    let strategy = (
        subsequence(pieces(), 0..6),
        vec((any::<Index>(), any_json()), 0..3),
    );
    let mut runner = TestRunner::deterministic();
    (0..CASES).map(move |_| {
        let (pieces, mutations) = strategy.new_tree(&mut runner).unwrap().current();
        let fields = pieces.iter().flat_map(|piece| piece.as_object().unwrap().clone());
        let mut body = definition(&fields.collect());
        for (index, value) in mutations {
            let pointer = index.get(&pointers(&body)).clone();
            if let Some(place) = body.pointer_mut(&pointer) {
                *place = value;
            }
        }
        body
    })
}

fn assert_stable(app: &App, body: &Value) {
    // Records have apps inside of groups inside of deployments.
    let record = format!("{}{}{}", "[".repeat(16), app.to_json(), "]".repeat(16));
    let record: Value = serde_json::from_str(&record).unwrap();
    let restored = App::deserialize(record.pointer(&"/0".repeat(16)).unwrap()).unwrap();
    assert_eq!(restored, *app, "{body}");
    let shown = app.to_json();
    assert_eq!(put(Some(app), &shown).unwrap(), *app, "{body}");
    assert_eq!(patch(app, &shown).unwrap(), *app, "{body}");
    assert_eq!(patch(app, &json!({})).unwrap(), *app, "{body}");
    assert!(put(None, &shown).is_ok(), "{body}");
}

#[test]
fn an_accepted_app_can_be_stored_and_sent_back_without_a_change() {
    let (mut created, mut updated) = (0, 0);
    let mut previous = put(None, &definition(&json!({}))).unwrap();
    for body in bodies() {
        let in_group = schema::GROUP.check(&json!({"groups": [{"apps": [body]}]}));
        if let Ok(app) = patch(&previous, &body) {
            assert_stable(&app, &body);
            updated += 1;
        }
        if let Ok(app) = put(None, &body) {
            assert_stable(&app, &body);
            assert_eq!(put(Some(&app), &body).unwrap(), app, "{body}");
            assert!(in_group.is_ok(), "{body}");
            (created, previous) = (created + 1, app);
        }
    }
    for count in [created, updated] {
        assert!(
            (CASES / 5..CASES * 4 / 5).contains(&count),
            "{count} were accepted"
        );
    }
}
