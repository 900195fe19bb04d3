//! `export` and `convert` keep the meaning of an app on their target, or say what changes.

use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::objects::{CLOUDS, at, mesos_cloud};
use crate::files::{CONVERT, EXPORT, check, folder};
use crate::{printed, told};

const FOR_OWN: &[&str] = &[
    "export",
    "--cloud",
    "cloud",
    "--from",
    "apps",
    "--implementation",
    "mesoscloud",
];
const QUEUE: &str = r#"{"id": "/queue", "taskKillGracePeriodSeconds": 120, "killSelection": "OLDEST_FIRST",
    "constraints": [["hostname", "MAX_PER", "2"]], "healthChecks": [{"protocol": "MESOS_HTTPS", "path": "/ping"}],
    "container": {"type": "DOCKER", "docker": {"image": "queue:1", "network": "BRIDGE", "portMappings": [{"containerPort": 5672, "name": "amqp"}]}}}"#;

#[tokio::test]
async fn an_export_is_for_the_marathon_of_its_cloud() {
    let cluster = Cluster::with_apps(json!([])).await;
    let spec = json!({"marathon": {"implementation": "MesosCloud"}});
    cluster.change(|objects| objects.extend([at(CLOUDS, mesos_cloud("own", spec, json!({})))]));
    let folder = folder(&[("queue.json", QUEUE)]);
    for (options, is_unchanged, is_guessed) in [
        (&["--cloud", "own"][..], true, false),
        (
            &["--cloud", "own", "--implementation", "Mesosphere"],
            false,
            false,
        ),
        (&["--cloud", "cloud"], false, false),
        (&["--cloud", "blue"], false, true),
        (
            &["--cloud", "blue", "--implementation", "MesosCloud"],
            true,
            false,
        ),
    ] {
        let mut command = cluster.command(&[&["export", "--from", "apps"], options].concat());
        let output = command.current_dir(folder.path()).output().await.unwrap();
        let yaml = printed(&output);
        let manifest: Value = serde_yaml_ng::from_str(&yaml).unwrap();
        let original: Value = serde_json::from_str(QUEUE).unwrap();
        assert_eq!(
            manifest["spec"]["app"] == original,
            is_unchanged,
            "{options:?}: {yaml}"
        );
        assert_eq!(yaml.starts_with('#'), !is_unchanged, "{options:?}: {yaml}");
        assert_eq!(
            told(&output).contains("add --implementation"),
            is_guessed,
            "{output:?}"
        );
    }
}

#[tokio::test]
async fn an_export_names_every_change_of_meaning() {
    const GPU: &str = r#"{"id": "/a", "cmd": "x", "gpus": 1, "cpu": 2, "storeUrls": []}"#;
    check(&[
        (
            &[("queue.json", QUEUE)],
            EXPORT,
            &[
                "no cluster is configured",
                "MESOS_HTTPS health check becomes HTTPS",
                "MAX_PER\",\"2\"] is left out",
            ],
        ),
        (
            &[("a.json", GPU)],
            FOR_OWN,
            &[
                "gpus is left out, because GPUs",
                "cpu is left out",
                "!storeUrls",
                "!reject",
                "!gpus:",
            ],
        ),
        (
            &[("a.json", r#"{"id": "/a", "cmd": "x", "args": ["y"]}"#)],
            FOR_OWN,
            &["# /a: MesosCloud's Marathon will reject it: "],
        ),
    ])
    .await;
}

#[tokio::test]
async fn a_conversion_changes_no_meaning_silently() {
    const ONCE: &str = r#"{"id": "/a", "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}, "container": {"docker": {"image": "a:1"}}}"#;
    const LOWER_CASE: &str = r#"{"id": "/a", "healthChecks": [{"protocol": "tcp"}], "constraints": [["hostname", "unique"]], "container": {
        "docker": {"image": "a:1", "network": "bridge", "portMappings": [{"containerPort": 53, "protocol": "UDP,TCP"}]},
        "volumes": [{"containerPath": "/a", "hostPath": "a", "mode": "ro"}]}}"#;
    const HOST: &str = r#"{"id": "/a", "networks": [{"mode": "HOST"}], "container": {"docker": {"image": "a:1"}, "portMappings": [{"containerPort": 80}]}}"#;
    const NONE: &str = r#"{"id": "/a", "storeUrls": ["http://x"], "container": {"docker": {"image": "a:1", "network": "none"}}}"#;
    const ZERO: &str = r#"{"id": "/a", "container": {"docker": {"image": "a:1"}, "portMappings": [{"containerPort": 8080, "labels": {"VIP_0": "/a:0"}}]}}"#;
    const POD: &str = r#"{"id": "/a", "containers": [{"image": {"id": "a:1"}, "healthCheck": {"exec": {"command": {"argv": ["grep", "a b"]}}}}]}"#;
    check(&[
        (
            &[("a.json", ONCE)],
            CONVERT,
            &["type: Recreate", "!rollingUpdate"],
        ),
        (
            &[("a.json", LOWER_CASE)],
            CONVERT,
            &[
                "tcpSocket",
                "podAntiAffinity",
                "protocol: UDP",
                "readOnly: true",
                "!# -",
            ],
        ),
        (&[("a.json", HOST)], CONVERT, &["it used the node's network"]),
        (
            &[("a.json", NONE)],
            CONVERT,
            &["it had no network", "storeUrls is left out"],
        ),
        (
            &[("a.json", ZERO)],
            CONVERT,
            &[
                "port: 8080",
                "!port: 0",
                "\"/a:0\" does not contain a valid port, so its Service has port 8080",
            ],
        ),
        (&[("a.json", POD)], CONVERT, &["grep 'a b'"]),
        (
            &[(
                "a.json",
                r#"{"id": "/a", "cmd": "x", "healthChecks": [{"protocol": "GRPC"}]}"#,
            )],
            CONVERT,
            &["error: apps/a.json: /a: healthChecks[0].protocol is \"GRPC\": write HTTP or HTTPS or TCP"],
        ),
    ])
    .await;
}
