//! Persistent volumes and secrets.

use mesoscloud_marathon_api::validate::check_resident_update;
use serde_json::{Value, json};

use crate::rules::assert_rejected;
use crate::{definition, errors, patch, put, with_fields};

/// The fields of an app with these volumes, and a secret `s`.
pub fn with_volumes(volumes: &Value) -> Value {
    json!({"container": {"type": "MESOS", "volumes": volumes}, "secrets": {"s": {"source": "/db/password"}}})
}

pub fn persistent(path: &str, persistent: &Value) -> Value {
    json!({"containerPath": path, "mode": "RW", "persistent": persistent})
}

fn resident(more: &Value) -> Value {
    let fields = with_volumes(&json!([persistent("data", &json!({"size": 10}))]));
    with_fields(fields, more)
}

#[test]
fn a_resident_app_has_its_own_defaults_and_can_be_sent_back_as_it_is_shown() {
    let app = put(None, &definition(&resident(&json!({})))).unwrap();
    let shown = app.to_json();
    assert_eq!(
        shown["upgradeStrategy"],
        json!({"maximumOverCapacity": 0.0, "minimumHealthCapacity": 0.5})
    );
    assert_eq!(shown["unreachableStrategy"], "disabled");
    assert_eq!(shown["residency"]["taskLostBehavior"], "WAIT_FOREVER");
    assert_eq!(put(Some(&app), &shown).unwrap(), app);

    let strategy = json!({"upgradeStrategy": {"minimumHealthCapacity": 0.0, "maximumOverCapacity": 0.0}});
    let app = patch(&app, &strategy).unwrap();
    assert_eq!(patch(&app, &resident(&json!({}))).unwrap(), app);
}

#[test]
fn volumes_that_mesos_could_not_make_are_rejected() {
    let disk = |fields: Value| with_volumes(&json!([persistent("data", &fields)]));
    let at = |path: &str| with_volumes(&json!([persistent(path, &json!({"size": 1}))]));
    let volume = persistent("data", &json!({"size": 1}));
    assert_rejected(&json!([
        [
            at("/data"),
            "/container/volumes(0)/containerPath: value must not contain"
        ],
        [
            at(".."),
            "/container/volumes(0)/containerPath: must be the name of a directory"
        ],
        [
            at("a#b"),
            "/container/volumes(0)/containerPath: must be the name of a directory"
        ],
        [
            at(&"a".repeat(217)),
            "/container/volumes(0)/containerPath: has 217 bytes, but at most 216"
        ],
        [
            with_volumes(&json!([volume, volume])),
            "/container/volumes(1)/containerPath: must be unique"
        ],
        [
            with_volumes(&json!([{"containerPath": "a", "persistent": {"size": 1}}])),
            "/container/volumes(0)/mode: 'mode' is undefined"
        ],
        [
            with_volumes(
                &json!([{"containerPath": "a", "mode": "RW", "hostPath": "b", "persistent": {"size": 1}}])
            ),
            "/container/volumes(0): can only have one"
        ],
        [
            disk(json!({})),
            "/container/volumes(0)/persistent/size: 'size' is undefined"
        ],
        [
            disk(json!({"size": 0})),
            "/container/volumes(0)/persistent/size: got 0"
        ],
        [
            disk(json!({"size": 2, "maxSize": 3})),
            "/container/volumes(0)/persistent: Only mount"
        ],
        [
            disk(json!({"size": 2, "maxSize": 2, "type": "mount"})),
            "/container/volumes(0)/persistent: Max size"
        ],
        [
            disk(json!({"size": 1, "constraints": [["path", "LIKE", "a"]]})),
            "/container/volumes(0)/persistent: Constraints on root"
        ],
        [
            disk(json!({"size": 1, "type": "path", "constraints": [["rack", "LIKE", "a"]]})),
            "/container/volumes(0)/persistent: constraints of"
        ],
        [
            disk(json!({"size": 1, "type": "path", "constraints": [["path", "LIKE", "("]]})),
            "/container/volumes: "
        ],
        [
            resident(&json!({"upgradeStrategy": {"maximumOverCapacity": 1}})),
            "/upgradeStrategy/maximumOverCapacity: got 1.0"
        ],
        [
            resident(&json!({"unreachableStrategy": {}})),
            "/: unreachableStrategy must be disabled"
        ],
        [
            resident(&json!({"acceptedResourceRoles": ["prod"]})),
            "/acceptedResourceRoles: A resident app"
        ],
    ]));
}

#[test]
fn a_change_must_fit_the_reservations() {
    let old = put(None, &definition(&resident(&json!({})))).unwrap();
    for (change, path) in [
        (
            json!({"cmd": "y", "instances": 3, "cpus": 1.000_000_1, "ports": [10_000]}),
            None,
        ),
        (json!({"mem": 64}), Some("/mem")),
        (json!({"ports": [0, 0]}), Some("/portDefinitions")),
        (
            json!({"ports": [80], "requirePorts": true}),
            Some("/portDefinitions"),
        ),
        (with_volumes(&json!([])), Some("/container/volumes")),
        (
            with_volumes(&json!([persistent("data", &json!({"size": 20}))])),
            Some("/container/volumes"),
        ),
    ] {
        let new = patch(&old, &change).unwrap();
        for found in [
            errors(check_resident_update(&old, &new)),
            errors(check_resident_update(&new, &old)),
        ] {
            assert_eq!(
                found.first().and_then(|it| it.split(':').next()),
                path,
                "{change}"
            );
        }
    }
}

#[test]
fn secrets_that_could_not_reach_a_task_are_rejected() {
    let file = |path: &str| with_volumes(&json!([{"containerPath": path, "secret": "s"}]));
    let source = |source: &str| json!({"secrets": {"s": {"source": source}}});
    let mut of_entrypoint = file("/etc/password");
    (of_entrypoint["cmd"], of_entrypoint["container"]["docker"]) = (Value::Null, json!({"image": "i"}));
    let pulled = json!({"container": {"docker": {"image": "i", "pullConfig": {"secret": "s"}}}, "secrets": {"s": {"source": "a"}}});
    let beside = |path: &str, other: Value| {
        let mut app = file(path);
        app["container"]["volumes"].as_array_mut().unwrap().push(other);
        app
    };
    let overlaps = "/container/volumes(0)/containerPath: must not be in another volume";
    assert_rejected(&json!([
        [beside("data/s", json!({"containerPath": "data/", "hostPath": "/srv", "mode": "RW"})), overlaps],
        [beside("a", json!({"containerPath": "a/b", "hostPath": "/srv", "mode": "RW"})), overlaps],
        [{"env": {"A": {"secret": "s"}}}, "/env/A/secret: references an undefined secret"],
        [with_volumes(&json!([{"containerPath": "a", "secret": "x"}])), "/container/volumes(0)/secret: references an undefined"],
        [source(""), "/secrets/s/source: error.minLength"],
        [source("../a"), "/secrets/s/source: must be the path of a file in"],
        [source("//etc/passwd"), "/secrets/s/source: must be the path of a file in"],
        [source(&"a".repeat(254)), "/secrets/s/source: must be the path of a file in"],
        [file("../a"), "/container/volumes(0)/containerPath: must be the path of a file"],
        [file("stdout"), "/container/volumes(0)/containerPath: must not be stdout or stderr"],
        [file("/etc/password"), "/container/volumes(0)/containerPath: must be relative"],
        [of_entrypoint, "/container/volumes(0): a secret's file is written by"],
        [pulled, "/container/docker/pullConfig: pullConfig is not supported with Docker"],
    ]));
}
