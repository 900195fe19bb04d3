//! Which new definitions are accepted, and what becomes of them.

use mesoscloud_marathon_api::limits::{
    MAX_CONSTRAINTS, MAX_HEALTH_CHECKS, MAX_LIST_ENTRIES, MAX_PORTS, MAX_VIOLATIONS,
};
use mesoscloud_marathon_api::schema;
use serde_json::{Value, json};

use crate::{definition, errors, patch, put};

/// Each case is a list of the fields, a JSON pointer, and what the API shows there.
#[test]
fn accepted_definitions_are_shown_in_their_normal_form() {
    let cases = json!([
        [{"gpus": 0.0, "secrets": {}, "check": null, "storeUrls": ["a"], "colour": 1}, "/gpus", 0],
        [{"instances": 2.0}, "/instances", 2],
        [{"cpus": 0, "disk": 0.001}, "/disk", 0.001],
        [{"resourceLimits": {"cpus": "unlimited", "mem": 128, "x": [[]]}}, "/resourceLimits",
            {"cpus": "unlimited", "mem": 128.0}],
        [{"unreachableStrategy": "DISABLED"}, "/unreachableStrategy", "disabled"],
        [{"upgradeStrategy": {"minimumHealthCapacity": 0.5}}, "/upgradeStrategy/maximumOverCapacity", 1.0],
        [{"killSelection": "oldest_first"}, "/killSelection", "OLDEST_FIRST"],
        [{"container": {"type": "docker", "docker": {"image": "i", "network": "bridge"}}, "networks": []},
            "/networks", [{"mode": "container/bridge"}]],
        [{"container": {"type": "MESOS", "docker": {"image": "i", "privileged": true}}},
            "/container/docker/privileged", false],
        [{"networks": [{"mode": "container/bridge"}], "container": {"type": "MESOS", "portMappings": [
            {"hostPort": 53}, {"hostPort": 53, "protocol": "UDP"}]}}, "/container/portMappings/1/protocol", "udp"],
        [{"ipAddress": {"networkName": "n_1", "discovery": {"ports": []}}}, "/networks/0/name", "n_1"],
        [{"constraints": [["a", "UNIQUE"], ["b", "like", "(?!a).*"], ["a", "UNIQUE"]]}, "/constraints",
            [["a", "UNIQUE"], ["b", "LIKE", "(?!a).*"]]],
        [{"dependencies": ["b", "/b"]}, "/dependencies", ["/b"]],
        [{"fetch": [{"uri": "hdfs://[::1]/a%20b?c#d"}, {"uri": "/ä/b:c"}]}, "/fetch/1/extract", true],
        [{"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"},
            "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}}, "/instances", 1],
        [{"healthChecks": [{"protocol": "TCP", "path": "/a b"}]}, "/healthChecks/0/path", null],
        [{"healthChecks": [{"protocol": "HTTPS"}, {"protocol": "https"}]}, "/healthChecks/1", null],
        [{"healthChecks": [{"protocol": "MESOS_TCP", "timeoutSeconds": 0}]}, "/healthChecks/0/portIndex", null],
        [{"healthChecks": [{}], "portDefinitions": [{}]}, "/healthChecks/0/portIndex", 0],
        [{"healthChecks": [{}], "ipAddress": {"networkName": "n"}}, "/healthChecks/0/portIndex", 0],
        [{"healthChecks": [{"protocol": "COMMAND", "command": {"value": "a"}, "portIndex": 7},
            {"protocol": "COMMAND", "command": {"value": "b"}}]}, "/healthChecks/0/portIndex", null],
        [{"readinessChecks": [{"portName": "default"}]}, "/readinessChecks/0/httpStatusCodesForReady", [200]],
    ]);
    for case in cases.as_array().unwrap() {
        let shown = put(None, &definition(&case[0])).map(|app| app.to_json());
        assert!(shown.is_ok(), "{case}: {shown:?}");
        let found = shown.unwrap().pointer(case[1].as_str().unwrap()).cloned();
        assert_eq!(found.unwrap_or_default(), case[2], "{case}");
    }
}

/// Each case is a list of the fields, and the beginning of the only error.
pub fn assert_rejected(cases: &Value) {
    for case in cases.as_array().unwrap() {
        let found = errors(put(None, &definition(&case[0])));
        let is_expected = |error: &String| error.starts_with(case[1].as_str().unwrap());
        assert!(
            matches!(&found[..], [error] if is_expected(error)),
            "{case}: {found:?}"
        );
    }
}

#[test]
fn json_of_the_wrong_shape_is_rejected() {
    assert_rejected(&json!([
        [{"id": "/Web"}, "/id: error.pattern"],
        [{"id": null}, "/id: 'id' is undefined"],
        [{"instances": "2"}, "/instances: error.expected.jsnumber"],
        [{"instances": 1.5}, "/instances: error.expected.int"],
        [{"instances": -1.0}, "/instances: error.min"],
        [{"instances": 1e300}, "/instances: error.max"],
        [{"ports": [1, 70_000]}, "/ports(1): error.max"],
        [{"env": {"A": 1}}, "/env/A: error.expected.jsobject"],
        [{"env": {"A": {}}}, "/env/A/secret: 'secret' is undefined"],
        [{"killSelection": "RANDOM"}, "/killSelection: error.unknown.enum.literal"],
        [{"unreachableStrategy": "never"}, "/unreachableStrategy: error.unknown.enum.literal"],
        [{"resourceLimits": {"cpus": [[1]]}}, "/resourceLimits/cpus: error.expected.jsnumber"],
        [{"resourceLimits": {"mem": "Infinity"}}, "/resourceLimits/mem: error.unknown.enum.literal"],
        [{"portDefinitions": [{"name": "Web_1"}]}, "/portDefinitions(0)/name: error.pattern"],
        [{"networks": [{"name": "a b"}]}, "/networks(0)/name: error.pattern"],
        [{"fetch": [{"uri": "a".repeat(1025)}]}, "/fetch(0)/uri: error.maxLength"],
        [{"container": {"type": "MESOS", "volumes": [{"containerPath": "/a", "mode": "RW"}]}},
            r#"/container/volumes(0)/hostPath: 'hostPath' is undefined on object: {"containerPath":"/a","mode":"RW"}"#],
        [{"readinessChecks": [{"timeoutSeconds": 0}]}, "/readinessChecks(0)/timeoutSeconds: error.min"],
        [{"readinessChecks": [{"httpStatusCodesForReady": []}]}, "/readinessChecks(0)/httpStatusCodesForReady: error.minLength"],
        [{"readinessChecks": [{"httpStatusCodesForReady": [99]}]}, "/readinessChecks(0)/httpStatusCodesForReady: error.min"],
    ]));
}

#[test]
fn the_general_rules_are_applied() {
    let single = json!({"MARATHON_SINGLE_INSTANCE_APP": "true"});
    let strategy = |over: u8| json!({"minimumHealthCapacity": 0, "maximumOverCapacity": over});
    assert_rejected(&json!([
        [{"id": "/a/tasks"}, "/id: must not end with"],
        [{"dependencies": ["/a..b"]}, "/dependencies(0): names can only"],
        [{"args": ["a"]}, "/: AppDefinition must either"],
        [{"cmd": null}, "/: AppDefinition must either"],
        [{"env": {"": "a"}}, "/env: must not have an empty name"],
        [{"uris": ["http://a/b c"]}, "/fetch(0)/uri: URI has invalid syntax."],
        [{"uris": ["http://a/100%"]}, "/fetch(0)/uri: URI has invalid syntax."],
        [{"uris": ["git@host:a"]}, "/fetch(0)/uri: URI has invalid syntax."],
        [{"disk": 0.0001}, "/disk: must be 0 or at least 0.001"],
        [{"cpus": 2, "resourceLimits": {"cpus": 1}}, "/resourceLimits/cpus: resource limit must be greater than or equal to requested resource (2.0)"],
        [{"acceptedResourceRoles": []}, "/acceptedResourceRoles: must not be empty"],
        [{"container": {}}, "/container/docker: not defined"],
        [{"container": {"docker": {"image": "i"}}, "tty": true}, "/tty: "],
        [{"container": {"type": "MESOS", "docker": {"image": "i", "parameters": [{"key": "a", "value": ""}]}}},
            "/container/docker/parameters: must be empty"],
        [{"container": {"type": "MESOS", "docker": {"image": "i", "network": "HOST"}}}, "/container/docker/network: must be empty"],
        [{"labels": single, "upgradeStrategy": strategy(1)}, "/upgradeStrategy/maximumOverCapacity: got 1.0, expected 0.0"],
        [{"labels": single, "upgradeStrategy": strategy(0), "instances": 2}, "/: Single instance app"],
        [{"labels": {"DCOS_MIGRATION_API_VERSION": "v1"}}, "/: DCOS_PACKAGE_FRAMEWORK_NAME"],
        [{"unreachableStrategy": {"inactiveAfterSeconds": 60}}, "/unreachableStrategy/inactiveAfterSeconds: "],
        [{"constraints": [["a"]]}, "/constraints: Each constraint"],
        [{"constraints": [["a", "NEAR"]]}, "/constraints: operator must be"],
        [{"constraints": [["", "UNIQUE"]]}, "/constraints: missing field"],
        [{"constraints": [["a", "MAX_PER", "two"]]}, "/constraints: MAX_PER requires"],
        [{"constraints": [["a", "GROUP_BY", "x"]]}, "/constraints: GROUP BY must"],
        [{"constraints": [["a", "IS", "{a,b}"]]}, "/constraints: IS only supports"],
        [{"constraints": [["a", "UNLIKE", "["]]}, "/constraints: is not a valid regular expression"],
    ]));
}

#[test]
fn the_rules_for_networks_and_checks_are_applied() {
    let bridged = |mappings: Value| json!({"container": {"docker": {"image": "i", "network": "BRIDGE", "portMappings": mappings}}});
    assert_rejected(&json!([
        [{"networks": [{}]}, "/networks: Network name must be specified"],
        [{"networks": [{"mode": "host", "labels": {"a": "b"}}]}, "/networks: Host networks"],
        [{"networks": [{"mode": "container/bridge", "name": "n"}]}, "/networks: Bridge networks"],
        [{"ipAddress": {"networkName": "n"}, "portDefinitions": [{}]}, "/: cannot specify both an IP address and port"],
        [{"portDefinitions": [{"port": 53}, {"port": 53, "protocol": "udp"}]}, "/portDefinitions: Ports must be unique."],
        [bridged(json!([{"hostPort": 53}, {"hostPort": 53, "protocol": "udp,tcp"}])), "/container/portMappings: Ports must be unique."],
        [bridged(json!([{"name": "a"}, {"name": "a"}])), "/container/portMappings: Port names must be unique."],
        [bridged(json!([{"networkNames": ["n"]}])), "/container/portMappings(0)/networkNames(0): is not one of ()"],
        [{"healthChecks": [{"protocol": "COMMAND"}]}, "/healthChecks(0): a check must have a command"],
        [{"healthChecks": [{"protocol": "MESOS_TCP"}, {"protocol": "MESOS_HTTP"}]}, "/: AppDefinition can contain at most one"],
        [{"healthChecks": [{"port": 80, "portIndex": 1}]}, "/healthChecks(0): Health check port indices"],
        [{"healthChecks": [{"protocol": "MESOS_TCP"}], "ports": []}, "/healthChecks(0): Health check port indices"],
        [{"healthChecks": [{"protocol": "MESOS_TCP", "ipProtocol": "IPv6"}]}, "/healthChecks(0): IPv6"],
        [{"healthChecks": [{"port": 0}]}, "/healthChecks(0)/port: "],
        [{"healthChecks": [{"path": "/a b"}]}, "/healthChecks(0)/path: "],
        [{"healthChecks": [{"protocol": "MESOS_HTTP", "path": "health"}]}, "/healthChecks(0)/path: must start with /"],
        [{"healthChecks": [{"timeoutSeconds": 0}]}, "/healthChecks(0)/timeoutSeconds: "],
        [{"readinessChecks": [{}, {}]}, "/readinessChecks: has 2 entries"],
        [{"readinessChecks": [{"portName": "x"}]}, "/readinessChecks(0)/portName: No port definition reference for portName x"],
        [{"readinessChecks": [{"portName": "default", "intervalSeconds": 10}]}, "/readinessChecks(0)/timeoutSeconds: got 10, expected less than 10"],
        [{"readinessChecks": [{"portName": "default", "path": "/a b"}]}, "/readinessChecks(0)/path: "],
    ]));
}

#[test]
fn a_single_instance_app_cannot_be_scaled_up() {
    let fields = json!({"labels": {"MARATHON_SINGLE_INSTANCE_APP": "true"},
        "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}});
    let app = put(None, &definition(&fields)).unwrap();
    let found = errors(patch(&app, &json!({"instances": 2})));
    assert_eq!(found, ["/: Single instance app may only have one instance"]);
}

#[test]
fn an_unsupported_feature_is_named_before_any_other_error() {
    assert_rejected(&json!([
        [{"cpus": -1, "gpus": 1}, "/gpus: GPUs are not supported"],
        [{"cpus": -1, "executor": "/custom"}, "/executor: custom executors are not supported"],
        [{"cpus": -1, "networks": [{}, {}]}, "/networks: several networks are not supported"],
        [{"cpus": -1, "container": {"volumes": [{"persistent": {"profileName": "fast"}}]}},
            "/container/volumes(0)/persistent/profileName: disk profiles are not supported"],
        [{"cpus": -1, "container": {"volumes": [{"external": {}}]}}, "/container/volumes(0)/external: external volumes are not supported"],
    ]));
    for (schema, body, path) in [
        (
            schema::GROUP,
            json!({"id": 1, "groups": [{"pods": [{}]}]}),
            "/groups(0)/pods",
        ),
        (
            schema::GROUP,
            json!({"groups": [{"apps": [1, {"gpus": 1}]}]}),
            "/groups(0)/apps(1)/gpus",
        ),
        (schema::APPS, json!([{"cpus": -1}, {"gpus": 1}]), "(1)/gpus"),
    ] {
        assert_eq!(schema.check(&body).unwrap_err().violations[0].path, path);
    }
}

#[test]
fn a_definition_at_a_limit_is_accepted_and_one_beyond_it_is_not() {
    type Entry = fn(usize) -> Value;
    let cases: [(_, _, Entry); 4] = [
        ("ports", MAX_PORTS, |_| json!(0)),
        ("args", MAX_LIST_ENTRIES, |_| json!("")),
        ("constraints", MAX_CONSTRAINTS, |index| {
            json!([index.to_string(), "UNIQUE"])
        }),
        (
            "healthChecks",
            MAX_HEALTH_CHECKS,
            |index| json!({"port": index + 1}),
        ),
    ];
    for (field, max, entry) in cases {
        let errors_with = |count| {
            let entries: Value = (0..count).map(entry).collect();
            errors(put(
                None,
                &json!({"id": "/a", "container": {"docker": {"image": "i"}}, field: entries}),
            ))
        };
        assert_eq!(errors_with(max), [""; 0]);
        assert!(
            errors_with(max + 1)[0].ends_with(&format!("but at most {max} are allowed")),
            "{field}"
        );
    }
}

#[test]
fn an_error_is_small_however_wrong_the_request_is() {
    let huge = "ä".repeat(100_000);
    for (body, count) in [
        (definition(&json!({"args": vec![0; 5000]})), MAX_VIOLATIONS),
        (definition(&json!({"uris": vec!["a b"; 5000]})), MAX_VIOLATIONS),
        (definition(&json!({"labels": {&huge: 1}})), 1),
        (definition(&json!({"fetch": [{"other": huge}]})), 1),
        (json!({"cmd": huge}), 1),
        (json!([huge]), 1),
    ] {
        let found = errors(put(None, &body));
        assert_eq!(found.len(), count);
        assert!(found.iter().all(|error| error.len() < 300));
    }
}

#[test]
fn the_distinct_regular_expressions_of_a_request_are_limited() {
    let group = |pattern: fn(usize) -> String| {
        let app = |index| json!({"constraints": [["hostname", "LIKE", pattern(index)]]});
        json!({"groups": [{"apps": (0..200).map(app).collect::<Value>()}]})
    };
    assert!(schema::GROUP.check(&group(|_| "[a-z]{1,999}".to_owned())).is_ok());
    assert!(
        schema::GROUP
            .check(&group(|index| format!("rack-{index}-.*")))
            .is_ok()
    );
    let found = errors(schema::GROUP.check(&group(|index| format!("[a-z]{{1,999}}{index}"))));
    assert!(found[0].contains("total size of at most 200000"), "{found:?}");
}
