use mesoscloud_support::objects::with_fields;
use serde_json::Value;

use super::*;
use crate::marathon::schema::malformed;
use crate::output::json::items;

fn converted(app: Value) -> Result<Converted, String> {
    convert(&read(&App::from(app))?, "shop-web")
}

/// The pod's spec and the remarks, of an app with an image and these fields.
fn pod(fields: Value) -> (Value, Vec<String>) {
    let app = json!({"container": {"docker": {"image": "web:1", "network": "BRIDGE"}}});
    let Converted { objects, remarks } = converted(with_fields(app, fields)).unwrap();
    (objects[0]["spec"]["template"]["spec"].clone(), remarks)
}

#[test]
fn an_app_becomes_a_deployment_with_what_belongs_to_it() {
    let mapping = json!({"containerPort": 8080, "servicePort": 10001, "protocol": "tcp"});
    let app = json!({
        "id": "/shop/web", "instances": 2, "cpus": 0.5, "mem": 64, "env": {"COLOR": "red"}, "cmd": "serve $PORT0",
        "container": {"type": "DOCKER", "docker": {"image": "web:1", "network": "BRIDGE", "portMappings": [mapping]}},
        "healthChecks": [{"protocol": "HTTP", "path": "/up", "portIndex": 0, "gracePeriodSeconds": 60, "intervalSeconds": 10}],
    });
    let Converted { objects, remarks } = converted(app).unwrap();
    let kinds: Vec<_> = objects.iter().map(|object| &object["kind"]).collect();
    assert_eq!(kinds, ["Deployment", "Service", "PodDisruptionBudget"]);
    assert_eq!(remarks, [""; 0]);
    let container = &objects[0]["spec"]["template"]["spec"]["containers"][0];
    let requests = json!({"cpu": "500m", "memory": "64Mi"});
    assert_eq!(container["resources"]["requests"], requests);
    assert_eq!(container["command"], json!(["/bin/sh", "-c", "serve $PORT0"]));
    let env = container["env"].as_array().unwrap();
    let has = |name: &str, value: &str| env.contains(&json!({"name": name, "value": value}));
    assert!(has("PORT0", "8080") && has("PORT_8080", "8080") && has("COLOR", "red"));
    assert!(has("MARATHON_APP_ID", "/shop/web"));
    assert_eq!(env[0]["valueFrom"]["fieldRef"]["fieldPath"], "status.podIP");
    let probe = json!({"path": "/up", "port": 8080, "scheme": "HTTP"});
    assert_eq!(container["readinessProbe"]["httpGet"], probe);
    // Sixty seconds of grace, and three failures.
    assert_eq!(container["startupProbe"]["failureThreshold"], 9);
    let port = json!({"name": "port0", "port": 10001, "targetPort": 8080, "protocol": "TCP"});
    assert_eq!(objects[1]["spec"]["ports"], json!([port]));
}

#[test]
fn dollars_stay_what_they_are() {
    let (pod, _) = pod(json!({"cmd": "echo $$ > pid", "env": {"PASSWORD": "pa$$word", "PRICE": "5$"}}));
    let container = &pod["containers"][0];
    assert_eq!(container["command"][2], "echo $$$$ > pid");
    let value = |name: &str| {
        items(&container["env"])
            .find(|entry| entry["name"] == name)
            .unwrap()["value"]
            .clone()
    };
    assert_eq!(
        (value("PASSWORD"), value("PRICE")),
        (json!("pa$$$$word"), json!("5$"))
    );
}

#[test]
fn constraints_say_where_pods_run() {
    let constraints = json!([
        ["hostname", "UNIQUE"],
        ["rack", "UNIQUE"],
        ["zone", "GROUP_BY"],
        ["rack", "LIKE", "a.*"]
    ]);
    let (pod, remarks) = pod(json!({"constraints": constraints}));
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let apart = items(&pod["affinity"]["podAntiAffinity"][required]);
    let apart: Vec<_> = apart.map(|rule| &rule["topologyKey"]).collect();
    assert_eq!(apart, ["kubernetes.io/hostname", "rack"]);
    assert_eq!(pod["topologySpreadConstraints"][0]["topologyKey"], "zone");
    assert_eq!(remarks.len(), 3, "{remarks:?}");
}

#[test]
fn everything_without_an_equivalent_gets_a_remark() {
    let (_, remarks) = pod(json!({
        "readinessChecks": [{"name": "x"}], "env": {"KEY": {"secret": "x"}}, "cmd": "run $MESOS_SANDBOX",
        "labels": {"two words": "x", "my_team/role": "x", "a/b/c": "x", "HAPROXY_0_VHOST": "x", "HAPROXY_GROUP": "internal", "example.org/role": "x"},
        "container": {"docker": {"image": "web:1"}},
    }));
    let all = remarks.join("\n");
    for word in [
        "readinessChecks",
        "two words",
        "my_team",
        "a/b/c",
        "KEY",
        "uses MESOS_SANDBOX",
        "Ingress for x replaces the load balancers with HAPROXY_GROUP internal",
        "node's network",
    ] {
        assert!(all.contains(word), "{word}: {all}");
    }
    assert_eq!(remarks.len(), 8, "{all}");
}

#[test]
fn ports_of_the_nodes_get_a_remark() {
    let mapping = |host: u64| json!({"container": {"docker": {"image": "web:1", "portMappings": [{"containerPort": 80, "hostPort": host}]}}});
    let defined = json!({"portDefinitions": [{"port": 8080}], "requirePorts": true});
    let table = [
        (mapping(0), false),
        (mapping(8080), true),
        (json!({"ports": [8080]}), false),
        (json!({"ports": [8080], "requirePorts": true}), true),
        (defined, true),
    ];
    for (app, is_named) in table {
        let (_, remarks) = pod(app.clone());
        let remarks = remarks.join("\n");
        assert_eq!(
            remarks.contains("port 8080 on its nodes"),
            is_named,
            "{app}: {remarks}"
        );
    }
}

#[test]
fn a_health_check_by_port_reaches_the_same_program() {
    let bridged = |host: u64| {
        json!({"docker": {"image": "web:1", "network": "BRIDGE", "portMappings": [
            {"containerPort": 443, "hostPort": 0}, {"containerPort": 80, "hostPort": host},
        ]}})
    };
    let on_node = json!({"docker": {"image": "web:1", "network": "HOST"}});
    let by_mesos = json!({"port": 8080, "protocol": "MESOS_HTTP"});
    let newer =
        json!({"docker": {"image": "web:1"}, "portMappings": [{"containerPort": 80, "hostPort": 8080}]});
    let table = [
        (bridged(8080), json!({"port": 8080}), json!(80)),
        (newer, json!({"port": 8080}), json!(80)),
        (bridged(8080), json!({"port": 8080, "protocol": "TCP"}), json!(80)),
        (bridged(8080), by_mesos, json!(8080)),
        (bridged(8080), json!({"portIndex": 1}), json!(80)),
        (bridged(8080), json!({}), json!(443)),
        (on_node, json!({"port": 8080}), json!(8080)),
        (bridged(0), json!({"port": 8080}), json!(null)),
    ];
    for (container, check, expected) in table {
        let (pod, remarks) = pod(json!({"container": container, "healthChecks": [check]}));
        let container = &pod["containers"][0];
        let is_tcp = check["protocol"] == "TCP";
        let kind = if is_tcp { "tcpSocket" } else { "httpGet" };
        for probe in ["readinessProbe", "livenessProbe", "startupProbe"] {
            assert_eq!(container[probe][kind]["port"], expected, "{check}");
        }
        let remarks = remarks.join("\n");
        assert_eq!(
            remarks.contains("port 8080 of the node,"),
            expected.is_null(),
            "{remarks}"
        );
    }
}

#[test]
fn an_app_that_is_bound_to_a_slave_gets_a_remark() {
    let (pod, remarks) =
        pod(json!({"constraints": [["hostname", "CLUSTER", "10.0.0.5"], ["rack", "CLUSTER", "a"]]}));
    let selector = json!({"kubernetes.io/hostname": "10.0.0.5", "rack": "a"});
    assert_eq!(pod["nodeSelector"], selector);
    assert!(remarks[0].contains("slave 10.0.0.5"), "{remarks:?}");
    assert!(remarks[1].contains("label rack"), "{remarks:?}");
}

#[test]
fn a_malformed_app_is_converted_or_refused_with_a_known_reason() {
    for app in malformed() {
        if let Err(reason) = converted(app.clone()) {
            let known = [
                "without an image",
                "operator must be",
                "missing field `secret`",
                "unknown protocol",
                "add it to volumes",
            ];
            assert!(
                known.iter().any(|known| reason.contains(known)),
                "{reason}: {app}"
            );
        }
    }
}

#[test]
fn an_app_that_cannot_run_is_refused_with_the_reason() {
    let plain = converted(json!({"cmd": "x"}));
    assert!(plain.unwrap_err().contains("without an image"));
    let volume = json!({"containerPath": "data", "mode": "RW", "persistent": {"type": "mount"}});
    let app = json!({"container": {"docker": {"image": "db:1"}, "volumes": [volume]}});
    assert!(converted(app).unwrap_err().contains("persistent.size"));
}

#[test]
fn tasks_with_their_own_volumes_become_a_stateful_set() {
    // Docker's containers are given such a volume at its real place by a second one.
    let volumes = json!([
        {"containerPath": "data", "mode": "RW", "persistent": {"size": 100}},
        {"containerPath": "/var/lib/db", "hostPath": "data", "mode": "RW"},
        {"containerPath": "/etc/db", "hostPath": "/etc/db", "mode": "RO"},
    ]);
    let app = json!({
        "id": "/db", "instances": 3, "residency": {"taskLostBehavior": "WAIT_FOREVER"},
        "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0},
        "container": {"docker": {"image": "db:1", "network": "BRIDGE"}, "volumes": volumes},
    });
    let Converted { objects, remarks } = converted(app).unwrap();
    let (set, spec) = (&objects[0], &objects[0]["spec"]);
    assert!(set["kind"] == "StatefulSet" && spec["replicas"] == 3, "{set}");
    assert_eq!(spec["strategy"], json!(null), "a StatefulSet has none");
    let claims = json!([{"metadata": {"name": "volume0"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "100Mi"}},
    }}]);
    assert_eq!(spec["volumeClaimTemplates"], claims);
    let pod = &spec["template"]["spec"];
    let mounts = items(&pod["containers"][0]["volumeMounts"]);
    let mounts: Vec<_> = mounts
        .map(|mount| json!([mount["name"], mount["mountPath"]]))
        .collect();
    let expected = json!([
        ["volume0", "/mnt/mesos/sandbox/data"],
        ["volume0", "/var/lib/db"],
        ["volume2", "/etc/db"]
    ]);
    assert_eq!(json!(mounts), expected);
    let volume = json!({"name": "volume2", "hostPath": {"path": "/etc/db"}});
    assert_eq!(pod["volumes"], json!([volume]));
    assert!(
        remarks.len() == 2 && remarks[0].contains("copy the data"),
        "{remarks:?}"
    );
}

#[test]
fn no_port_is_lost() {
    let bridged = |mapping: Value| json!({"container": {"docker": {"image": "web:1", "network": "BRIDGE", "portMappings": [mapping]}}});
    let on_node = |more: Value| {
        let app =
            json!({"container": {"docker": {"image": "web:1", "network": "HOST", "portMappings": null}}});
        with_fields(app, more)
    };
    let two = json!({"containerPort": 53, "servicePort": 10740, "protocol": "udp,tcp"});
    for (app, expected) in [
        (bridged(two), "port0 10740 UDP, port0-tcp 10740 TCP"),
        (
            on_node(json!({"ports": [10700, 10701]})),
            "port0 10700 TCP, port1 10701 TCP",
        ),
        // Marathon would choose these.
        (
            on_node(json!({"ports": [0, 0]})),
            "port0 10000 TCP, port1 10001 TCP",
        ),
        (on_node(json!({"cmd": "sleep 5"})), "port0 10000 TCP"),
        (on_node(json!({"ports": [], "cmd": "serve $PORT"})), ""),
    ] {
        let Converted { objects, .. } = converted(app.clone()).unwrap();
        let service = objects.iter().find(|object| object["kind"] == "Service");
        let ports = service
            .into_iter()
            .flat_map(|service| items(&service["spec"]["ports"]));
        let text = |value: &Value| value.to_string().replace('"', "");
        let named = ports.map(|port| {
            ["name", "port", "protocol"]
                .map(|field| text(&port[field]))
                .join(" ")
        });
        assert_eq!(named.collect::<Vec<_>>().join(", "), expected, "{app}");
    }
}

#[test]
fn an_app_that_defines_no_ports_has_the_variables_of_the_one_it_gets() {
    let (pod, _) = pod(json!({}));
    let variables = pod["containers"][0]["env"].as_array().unwrap().iter();
    let names: Vec<_> = variables
        .filter_map(|variable| variable["name"].as_str())
        .collect();
    for name in ["PORT", "PORT0", "PORTS", "PORT_10000", "PORT_DEFAULT"] {
        assert!(names.contains(&name), "{name}: {names:?}");
    }
}

#[test]
fn a_command_checks_health_with_the_quotes_that_mesos_adds() {
    let check = |kind: &str, command: &str| {
        let check = json!({"protocol": "COMMAND", "command": {"value": command}});
        let (pod, _) =
            pod(json!({"healthChecks": [check], "container": {"type": kind, "docker": {"image": "web:1"}}}));
        pod["containers"][0]["livenessProbe"]["exec"]["command"][2].clone()
    };
    assert_eq!(check("DOCKER", "test -e /up"), "test -e /up");
    let quoted = r#"sh -c " bash -c \"</dev/tcp/1/2\" ""#;
    assert_eq!(check("DOCKER", r#"bash -c \"</dev/tcp/1/2\""#), quoted);
    assert_eq!(check("MESOS", r#"bash -c "x""#), r#"bash -c "x""#);
}

#[test]
fn secrets_of_marathon_are_entries_of_a_secret() {
    let (pod, remarks) = pod(json!({
        "secrets": {"pin": {"source": "/web/pin"}}, "env": {"PIN": {"secret": "pin"}},
        "container": {
            "docker": {"image": "registry.example:5000/web:1", "network": "BRIDGE", "pullConfig": {"secret": "pin"}},
            "volumes": [{"containerPath": "/etc/pin", "secret": "pin"}],
        },
    }));
    let container = &pod["containers"][0];
    let expected =
        json!({"name": "PIN", "valueFrom": {"secretKeyRef": {"name": "shop-web-secrets", "key": "pin"}}});
    assert_eq!(container["env"][2], expected);
    assert_eq!(container["volumeMounts"][0]["mountPath"], "/etc/pin");
    assert_eq!(pod["volumes"][0]["secret"]["secretName"], "shop-web-secrets");
    assert_eq!(pod["imagePullSecrets"], json!([{"name": "registry"}]));
    assert_eq!(remarks.len(), 3, "{remarks:?}");
    assert!(remarks[0].contains("/web/pin") && remarks[2].contains("registry.example:5000"));
}

#[test]
fn zones_and_listed_nodes_have_equivalents() {
    let constraints = json!([
        ["@hostname", "UNIQUE"],
        ["@zone", "GROUP_BY", "2"],
        ["@region", "IS", "north"],
        ["hostname", "LIKE", "a|b.example"],
    ]);
    let (pod, remarks) = pod(json!({"constraints": constraints}));
    let required = "requiredDuringSchedulingIgnoredDuringExecution";
    let apart = &pod["affinity"]["podAntiAffinity"][required][0];
    assert_eq!(apart["topologyKey"], "kubernetes.io/hostname");
    let spread = &pod["topologySpreadConstraints"][0];
    assert_eq!(spread["topologyKey"], "topology.kubernetes.io/zone");
    assert_eq!(spread["minDomains"], 2);
    let selector = json!({"topology.kubernetes.io/region": "north"});
    assert_eq!(pod["nodeSelector"], selector);
    let nodes = &pod["affinity"]["nodeAffinity"][required]["nodeSelectorTerms"][0]["matchExpressions"][0];
    assert_eq!(nodes["values"], json!(["a", "b.example"]));
    assert!(
        remarks.len() == 1 && remarks[0].contains("slave a|b.example"),
        "{remarks:?}"
    );
}
