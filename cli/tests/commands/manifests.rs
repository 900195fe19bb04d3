//! `convert` and `export` with MarathonApps, in files and in a cluster, and with their Services.

use mesoscloud_support::manifests::documents;
use serde_json::{Value, json};

use crate::cluster::objects::{app_object, condition};
use crate::cluster::{Cluster, Marathon, run_in};
use crate::files::{CONVERT, EXPORT, check, folder};
use crate::printed;

/// An app whose only port has this service port and protocol.
fn app(id: &str, service_port: u16, protocol: &str) -> Value {
    let mapping = json!({"containerPort": 8080, "servicePort": service_port, "protocol": protocol});
    json!({"id": id, "container": {"docker": {"image": "web:1", "network": "BRIDGE", "portMappings": [mapping]}}})
}

/// The MarathonApp of the app with this name. It lets Marathon choose the service port.
fn manifest(name: &str, service: &Value, reason: &str) -> Value {
    let mut object = app_object(name, app(&format!("/{name}"), 0, "tcp"));
    object["spec"]["service"] = service.clone();
    object["status"] = json!({"conditions": [condition("AddressReady", "True", reason, "")]});
    object
}

#[tokio::test]
async fn convert_prints_a_service_unless_that_of_the_marathon_app_leads_to_marathon() {
    for (service, reason, expected) in [
        (json!({}), "Routed", None),
        // The same port as before the handover, and not the one that Marathon has chosen.
        (json!({"target": "Deployment"}), "HandedOver", Some(8080)),
        (json!({}), "NoAppsProxy", Some(10007)),
        (json!(null), "Routed", Some(10007)),
    ] {
        let marathon = Marathon::start(json!([app("/web", 10007, "tcp")])).await;
        let cluster = Cluster::start(&marathon, json!([manifest("web", &service, reason)])).await;
        let yaml = printed(&cluster.ask(&["convert"]).await);
        let found = documents::<Value>(&yaml)
            .into_iter()
            .find(|object| object["kind"] == "Service");
        let port = found.and_then(|service| service["spec"]["ports"][0]["port"].as_u64());
        assert_eq!(port, expected, "{service} {reason}: {yaml}");
        assert_eq!(
            yaml.contains("set spec.service.target"),
            expected.is_none(),
            "{yaml}"
        );
    }
}

#[tokio::test]
async fn export_asks_for_a_service_if_an_app_has_a_tcp_port_and_keeps_the_choice_of_a_marathon_app() {
    let ids = [
        ("/dns", "udp"),
        ("/left", "tcp"),
        ("/new", "tcp"),
        ("/private", "tcp"),
    ];
    let marathon = Marathon::start(
        ids.map(|(id, protocol)| app(id, 10007, protocol))
            .into_iter()
            .collect(),
    )
    .await;
    let handed_over = json!({"target": "Deployment"});
    let declared = json!([
        manifest("left", &handed_over, "HandedOver"),
        manifest("private", &json!(null), "Routed")
    ]);
    let cluster = Cluster::start(&marathon, declared).await;
    let yaml = printed(&cluster.ask(&["export"]).await);
    let services: Value = documents::<Value>(&yaml)
        .iter()
        .map(|app| app["spec"]["service"].clone())
        .collect();
    assert_eq!(services, json!([null, handed_over, {}, null]));
}

#[tokio::test]
async fn a_marathon_app_is_converted_from_a_file_as_from_its_cluster() {
    let mut declared = manifest("web", &json!({"target": "Deployment"}), "HandedOver");
    declared["metadata"]["name"] = json!("front");
    declared["spec"]["configFrom"] = json!([{"secretRef": {"name": "db"}}]);
    let marathon = Marathon::start(json!([app("/web", 10007, "tcp")])).await;
    let cluster = Cluster::start(&marathon, json!([declared])).await;
    let expected = printed(&cluster.ask(&["convert"]).await);
    assert!(
        expected.contains("name: front\n") && expected.contains("name: db\n"),
        "{expected}"
    );
    let list = json!({"apiVersion": "v1", "kind": "List", "items": [declared]});
    for content in [declared, list] {
        let folder = folder(&[("web.yaml", &serde_yaml_ng::to_string(&content).unwrap())]);
        let output = run_in(folder.path(), CONVERT).await;
        assert_eq!(printed(&output), expected);
    }
}

#[tokio::test]
async fn marathon_apps_among_other_files_are_read_or_named() {
    const SAMPLE: &str = include_str!("../../../manifests/app.yaml");
    const PLAIN: &str = r#"{"id": "/hello", "container": {"docker": {"image": "hello:1"}}}"#;
    const WRONG: &str = "apiVersion: mesoscloud.io/v1alpha1\nkind: MarathonApp\nmetadata: {name: a}\nspec: {app: {id: a, mem: much}}";
    check(&[
        (
            &[(
                "a.yaml",
                "{apiVersion: v1, kind: marathonapp, metadata: {name: ../é}}",
            )],
            CONVERT,
            &["MarathonApp ../é: a name can only contain"],
        ),
        (
            &[("app.yaml", SAMPLE)],
            CONVERT,
            &[
                "kind: Deployment",
                "its MarathonApp has the Service hello",
                "!error",
            ],
        ),
        (
            &[("app.yaml", SAMPLE)],
            EXPORT,
            &["error: apps/app.yaml: this is already a MarathonApp"],
        ),
        (
            &[("app.yaml", SAMPLE), ("hello.json", PLAIN)],
            CONVERT,
            &[
                "hello:1",
                "apps/app.yaml: the MarathonApp of /hello, because apps/hello.json defines the same id",
            ],
        ),
        (
            &[("a.yaml", WRONG), ("hello.json", PLAIN)],
            CONVERT,
            &["error: apps/a.yaml: MarathonApp a: spec.app.mem is \"much\""],
        ),
        (
            &[("a.yaml", WRONG), ("hello.json", PLAIN)],
            EXPORT,
            &["id: /hello", "!error"],
        ),
        (
            &[("a.yaml", "kind: MarathonApp\nspec: a: b"), ("hello.json", PLAIN)],
            CONVERT,
            &["error: apps/a.yaml, line 2: invalid YAML"],
        ),
    ])
    .await;
}

#[tokio::test]
async fn a_boolean_of_a_marathon_app_may_have_any_notation() {
    for (written, expected) in [("True", true), ("yes", true), ("FALSE", false), ("off", false)] {
        let mut declared = manifest("web", &json!(null), "Routed");
        let sources = |optional: Value| json!([{"secretRef": {"name": "a", "optional": optional}}, {"configMapRef": {"name": "b", "optional": optional}}]);
        declared["spec"]["configFrom"] = sources(json!("FLAG"));
        declared["metadata"]["ownerReferences"] =
            json!([{"controller": "FLAG", "blockOwnerDeletion": "FLAG"}]);
        let yaml = serde_yaml_ng::to_string(&declared).unwrap();
        let folder = folder(&[("web.yaml", &yaml.replace("FLAG", written))]);
        let output = run_in(folder.path(), CONVERT).await;
        let objects: Vec<Value> = documents(&printed(&output));
        let container = &objects[0]["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(container["envFrom"], sources(json!(expected)), "{written}");
    }
}
