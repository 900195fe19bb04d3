use super::*;

/// The app, and how its remarks begin.
fn restricted(mut app: Value) -> (Value, Vec<String>) {
    unify_network(&mut app);
    let remarks = restrict(&mut app);
    (app, remarks)
}

#[test]
fn ports_are_in_the_fields_of_marathon_1_1() {
    let mappings = json!([{"containerPort": 80, "name": "http", "labels": {"VIP_0": "/tea:80"}}]);
    let docker = |network: Value| json!({"type": "DOCKER", "docker": {"image": "tea:1", "network": network, "portMappings": mappings}});
    let bridge = docker(json!("BRIDGE"));
    let newer = json!({"type": "MESOS", "docker": {"image": "tea:1"}, "portMappings": mappings});
    let table = [
        (
            json!({"container": newer, "networks": [{"mode": "container/bridge"}]}),
            &bridge,
            2,
        ),
        (json!({"container": newer}), &bridge, 2),
        (
            json!({"container": newer, "networks": [{"mode": "container", "name": "blue"}]}),
            &bridge,
            3,
        ),
        (
            json!({"container": docker(json!("USER")), "ipAddress": {"networkName": "blue"}}),
            &bridge,
            2,
        ),
        (json!({"container": bridge}), &bridge, 1),
    ];
    for (app, expected, remarks) in table {
        let (restricted, actual) = restricted(app.clone());
        assert_eq!(restricted, json!({"container": expected}), "{app}");
        assert_eq!(actual.len(), remarks, "{actual:?}");
    }
    let discovered = json!({"networkName": "blue", "discovery": {"ports": [{"number": 80, "name": "http", "protocol": "tcp"}]}});
    let (app, _) = restricted(
        json!({"container": {"docker": {"image": "tea:1", "network": "USER"}}, "ipAddress": discovered}),
    );
    let expected = json!([{"containerPort": 80, "name": "http", "protocol": "tcp"}]);
    assert_eq!(app["container"]["docker"]["portMappings"], expected);
    let (app, _) = restricted(
        json!({"cmd": "x", "container": {"type": "MESOS", "portMappings": [{"containerPort": 80, "hostPort": 81}]}}),
    );
    assert_eq!(app["portDefinitions"], json!([{"port": 81}]));
}

#[test]
fn unsupported_settings_are_removed_with_a_remark() {
    let plain = json!({"type": "DOCKER", "docker": {"image": "tea:1"}});
    let with_volumes =
        |volumes: Value| json!({"type": "DOCKER", "docker": {"image": "tea:1"}, "volumes": volumes});
    let table = [
        (
            json!({"env": {"A": "b", "PIN": {"secret": "s"}}, "secrets": {"s": {"source": "/tea/pin"}}}),
            json!({"env": {"A": "b"}}),
            "the variable PIN came from the secret /tea/pin",
        ),
        (
            json!({"container": with_volumes(json!([{"containerPath": "/pin", "secret": "s"}])), "secrets": {"s": {"source": "x"}}}),
            json!({"container": with_volumes(json!([]))}),
            "the file /pin came from the secret x",
        ),
        (
            json!({"container": {"docker": {"image": "tea:1", "pullConfig": {"secret": "s"}}}}),
            json!({"container": plain}),
            "the password for its registry came from the secret s",
        ),
        (
            json!({"constraints": [["@hostname", "UNIQUE"], ["@zone", "GROUP_BY", "2"], ["rack", "IS", "a"]]}),
            json!({"constraints": [["hostname", "UNIQUE"], ["rack", "CLUSTER", "a"]]}),
            "the constraint [\"@zone\",\"GROUP_BY\",\"2\"] is left out",
        ),
        (
            json!({"constraints": [["rack", "MAX_PER", "2"]]}),
            json!({"constraints": []}),
            "the constraint ",
        ),
        (
            json!({"portDefinitions": [{"port": 53, "protocol": "udp,tcp"}]}),
            json!({"portDefinitions": [{"port": 53, "protocol": "tcp"}]}),
            "port 53 is for TCP and UDP",
        ),
        (
            json!({"container": {"type": "DOCKER", "docker": {"image": "tea:1", "credential": {"principal": "ann", "secret": "sesame"}}}}),
            json!({"container": plain}),
            "the password for its registry was in the app",
        ),
        (json!({"tty": true}), json!({}), "tty: true is left out"),
        (
            json!({"role": "web"}),
            json!({}),
            "role: \"web\" is left out, because Marathon 1.1 does not support it: with the original Marathon, ",
        ),
        (
            json!({"container": with_volumes(json!([{"containerPath": "a", "persistent": {"size": 1}}])), "upgradeStrategy": {}}),
            json!({
                "container": with_volumes(json!([{"containerPath": "a", "persistent": {"size": 1}}])), "upgradeStrategy": {},
                "residency": {"taskLostBehavior": "WAIT_FOREVER"},
            }),
            "its volumes need the original Marathon",
        ),
        (
            json!({"container": {"type": "DOCKER", "docker": {"image": "tea:1"}, "linuxInfo": {"seccomp": {}}}}),
            json!({"container": plain}),
            "container.linuxInfo: {\"seccomp\":{}} is left out",
        ),
        (
            json!({"fetch": [{"uri": "http://x/a-1.sh?b=/c", "destPath": "a.sh"}, {"uri": "http://x/b", "destPath": "b"}]}),
            json!({"fetch": [{"uri": "http://x/a-1.sh?b=/c"}, {"uri": "http://x/b"}]}),
            "Marathon 1.1 does not rename fetched files (destPath): a.sh will be named a-1.sh",
        ),
        (
            json!({"container": with_volumes(json!([{"external": {"name": "casks", "size": 20, "options": {"dvdi/driver": "rexray"}}}]))}),
            json!({"container": with_volumes(json!([{"external": {"name": "casks", "options": {"dvdi/driver": "rexray"}}}]))}),
            "the volume casks needs the original Marathon with MARATHON_ENABLE_FEATURES=external_volumes, the driver of rexray",
        ),
        (
            json!({"healthChecks": [{"ipProtocol": "IPv6", "delaySeconds": 15}]}),
            json!({"healthChecks": [{}]}),
            "healthChecks.ipProtocol: \"IPv6\" is left out",
        ),
        (
            json!({"acceptedResourceRoles": ["slave_public"]}),
            json!({"acceptedResourceRoles": ["slave_public"]}),
            "it only accepts resources for the roles [\"slave_public\"]",
        ),
    ];
    for (app, expected, remark) in table {
        let (restricted, remarks) = restricted(app);
        assert_eq!(restricted, expected);
        assert!(
            remarks.len() == 1 && remarks[0].starts_with(remark),
            "{remarks:?}"
        );
    }
}

#[test]
fn an_app_without_an_image_is_told_that_it_loses_its_network() {
    for (mode, count) in [("host", 0), ("container/bridge", 1), ("container", 1)] {
        let (app, remarks) = translate(json!({"cmd": "x", "networks": [{"mode": mode}]}));
        assert_eq!((app, remarks.len()), (json!({"cmd": "x"}), count), "{remarks:?}");
    }
}

#[test]
fn marathon_runs_the_health_checks_of_mesos() {
    let container = json!({"type": "DOCKER", "docker": {"image": "tea:1", "network": "BRIDGE", "portMappings": [{"containerPort": 1}, {"containerPort": 80}]}});
    let checks = json!([{"protocol": "MESOS_HTTP", "port": 80, "path": "/up", "delaySeconds": 15, "ipProtocol": "IPv4"}, {"protocol": "MESOS_TCP", "portIndex": 0}]);
    let (app, remarks) = restricted(json!({"container": container, "healthChecks": checks}));
    let expected =
        json!([{"protocol": "HTTP", "portIndex": 1, "path": "/up"}, {"protocol": "TCP", "portIndex": 0}]);
    assert_eq!((&app["healthChecks"], remarks.len()), (&expected, 2));
}

#[test]
fn an_app_with_an_own_address_is_reached_at_ports_of_its_node() {
    let in_network = |mappings: Value, checks: Value| {
        let docker = json!({"image": "tea:1", "network": "USER", "portMappings": mappings});
        json!({"container": {"docker": docker}, "ipAddress": {"networkName": "blue"}, "healthChecks": checks})
    };
    let (checked, by_index) = (json!([{"port": 80}]), json!([{"portIndex": 0}]));
    for (mappings, checks, expected, expected_checks, remark) in [
        (
            json!(null),
            &checked,
            json!([{"containerPort": 80}]),
            &by_index,
            "only the port of its health check",
        ),
        (
            json!([{"containerPort": 80}]),
            &checked,
            json!([{"containerPort": 80}]),
            &by_index,
            "through ports on its node",
        ),
        (
            json!(null),
            &json!([]),
            json!([]),
            &json!([]),
            "it is unreachable",
        ),
    ] {
        let (app, remarks) = restricted(in_network(mappings, checks.clone()));
        assert_eq!(app["container"]["docker"]["portMappings"], expected);
        assert_eq!(app["healthChecks"], *expected_checks);
        assert!(remarks.len() == 1 && remarks[0].contains(remark), "{remarks:?}");
    }
}
