//! How the user's settings are merged into a pod.

use super::*;

fn env(name: &str, value: &str) -> EnvVar {
    object(json!({"name": name, "value": value}))
}

#[test]
fn the_users_variables_win() {
    let own = [env("C", "0"), env("B", "3"), env("C", "4")];
    let merged = merge_env(vec![env("A", "1"), env("B", "2")], &own);
    assert_eq!(merged, [env("A", "1"), env("B", "3"), env("C", "4")]);
}

#[test]
fn pods_run_on_linux_unless_the_settings_say_otherwise() {
    let label = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let (linux, windows) = (
        label("kubernetes.io/os", "linux"),
        label("kubernetes.io/os", "windows"),
    );
    let zone = label("zone", "a");
    assert_eq!(node_selector(&[zone.clone()].into()), [zone, linux].into());
    assert_eq!(node_selector(&[windows.clone()].into()), [windows].into());
}

#[test]
fn only_scratch_volumes_on_a_disk_are_evictable() {
    let spec = object(json!({"containers": [], "volumes": [
        {"name": "conf", "emptyDir": {}},
        {"name": "run", "emptyDir": {"medium": "Memory"}},
        {"name": "config", "configMap": {"name": "x"}},
        {"name": "tmp", "emptyDir": {}},
    ]}));
    assert_eq!(scratch_volumes(&spec), ["conf", "tmp"]);
}

#[test]
fn tolerations_in_the_settings_win() {
    let toleration = |key: &str, effect: &str, seconds: Option<i64>| -> Toleration {
        let optional = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        object(json!({"key": optional(key), "effect": optional(effect), "tolerationSeconds": seconds}))
    };
    let own = || toleration("dead", "NoExecute", Some(5));
    for set in [
        toleration("dead", "NoExecute", Some(60)),
        toleration("dead", "", None),
        toleration("", "", None),
    ] {
        let settings = [set];
        assert_eq!(tolerations(vec![own()], &settings), settings);
    }
    for other in [
        toleration("dead", "NoSchedule", None),
        toleration("other", "NoExecute", None),
    ] {
        let both = [own(), other];
        assert_eq!(tolerations(vec![own()], &both[1..]), both);
    }
    assert_eq!(tolerations(vec![own()], &[]), [own()]);
}

/// Asserts what a field of a container is after the user's overrides are merged into it.
fn assert_merged(field: &str, own: Value, users: Value, expected: Value) {
    let [mut own, users, expected]: [PodTemplateSpec; 3] = [own, users, expected]
        .map(|value| object(json!({"spec": {"containers": [{"name": "master", field: value}]}})));
    drop_replaced_handlers(&mut own, &users);
    own.merge_from(users);
    assert_eq!(own, expected);
}

#[test]
fn a_users_probe_replaces_the_operators() {
    // What the user sets, and the liveness probe then.
    for (users, expected) in [
        (
            json!({"timeoutSeconds": 7}),
            json!({"exec": {"command": ["x"]}, "timeoutSeconds": 7}),
        ),
        (
            json!({"tcpSocket": {"port": 1}}),
            json!({"tcpSocket": {"port": 1}}),
        ),
    ] {
        let own = json!({"exec": {"command": ["x"]}});
        assert_merged("livenessProbe", own, users, expected);
    }
}

#[test]
fn what_a_user_does_before_the_end_replaces_what_the_operator_does() {
    let users = json!({"exec": {"command": ["x"]}});
    for (overrides, expected) in [
        (json!({"preStop": users}), json!({"preStop": users})),
        (
            json!({"postStart": users}),
            json!({"postStart": users, "preStop": {"sleep": {"seconds": 1}}}),
        ),
    ] {
        let own = json!({"preStop": {"sleep": {"seconds": 1}}});
        assert_merged("lifecycle", own, overrides, expected);
    }
}
