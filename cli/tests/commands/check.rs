//! `check`, as somebody who may not list nodes.

use std::process::Output;

use serde_json::json;

use crate::cluster::api::failure;
use crate::cluster::objects::{CLOUDS, app_object, condition};
use crate::cluster::{Cluster, Marathon};
use crate::{printed, told};

/// A cloud that does not exist yet, and whose class does.
const CLOUD: &str = "
apiVersion: mesoscloud.io/v1alpha1
kind: MesosCloud
metadata: {name: blue, namespace: estate}
spec:
  zookeeper: {storage: {storageClassName: CLASS}}
  masters: {storage: {storageClassName: CLASS}}
  slaves: {engine: Pod}
";

async fn check_file(cluster: &Cluster, text: &str) -> Output {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), text).unwrap();
    let check = ["check", "-f", file.path().to_str().unwrap()];
    cluster.ask(&check).await
}

#[tokio::test]
async fn a_cluster_is_checked_for_the_cloud_in_a_file() {
    let cluster = Cluster::with_apps(json!([])).await;
    let found = printed(&check_file(&cluster, &CLOUD.replace("CLASS", "fast")).await);
    let expected = r#"the cluster, for MesosCloud blue
✓ Kubernetes 1.35 is new enough
✓ pods and Services have IPv4 addresses
! not known: whether the nodes have room for the cloud
  nodes is forbidden: User "ann" cannot list resource "nodes"
✓ StorageClass fast exists, and allows volume expansion
✓ namespace estate allows privileged pods
✓ the nodes need no Docker, because each slave has its own (slaves.engine: Pod)
! not known: whether the cluster enforces NetworkPolicies
"#;
    assert!(found.starts_with(expected), "{found}");
    // Neither the definitions nor the cloud are missed.
    let end = "\nthe operator\n! no operator is installed: no clouds are created, and no members of running clouds are replaced\n  \
               `kubectl mesos install` installs it\n";
    assert!(found.ends_with(end), "{found}");
    // Only a pod that the API server does not keep.
    let (changes, tried) = (
        cluster.changes(),
        "POST /api/v1/namespaces/estate/pods?&dryRun=All",
    );
    assert!(changes.len() == 1 && changes[0].starts_with(tried), "{changes:?}");

    let missing = check_file(&cluster, &CLOUD.replace("CLASS", "slow")).await;
    let found = String::from_utf8(missing.stdout.clone()).unwrap();
    let remedy = "✗ there is no StorageClass slow\n  name one of these in storage.storageClassName: fast\n";
    assert!(!missing.status.success() && found.contains(remedy), "{found}");
    assert!(told(&missing).starts_with("error: 1 of "), "{missing:?}");

    let invalid = check_file(&cluster, &CLOUD.replace("{engine: Pod}", "{perNode: 0}")).await;
    assert!(
        invalid.stdout.is_empty() && told(&invalid).contains("slaves.perNode must be"),
        "{invalid:?}"
    );
}

#[tokio::test]
async fn a_cloud_is_checked_with_its_apps() {
    let text = "\u{1b}]0;taken over\u{7}\u{202e}";
    let app = json!({"id": format!("/{text}"), "instances": 2, "tasksRunning": 1});
    let cluster = Cluster::with_apps(json!([app])).await;
    let output = cluster.ask(&["check"]).await;
    let found = String::from_utf8(output.stdout.clone()).unwrap();
    for expected in [
        "\nMesosCloud cloud in namespace estate\n",
        "✗ no operator has reconciled the cloud yet\n",
        "! no backups are scheduled\n",
        "✗ there is no leading ZooKeeper member, and no leading Mesos master\n",
        "taken over\\u0007\\u202e has 1 of 2 instances\n",
    ] {
        assert!(found.contains(expected), "{expected}: {found}");
    }
    assert!(!output.status.success());
    assert!(
        !found.contains(|c: char| c != '\n' && (c.is_control() || c == '\u{202e}')),
        "{found:?}"
    );
}

#[tokio::test]
async fn without_a_namespace_the_cloud_is_looked_for_where_create_puts_it() {
    let undefined = |namespace| {
        (
            CLOUDS.replace("estate", namespace),
            failure(404, "NotFound", "no definition"),
        )
    };
    let api = Cluster::with(["default", "mesoscloud"].map(undefined).into()).await;
    let config = api.file("config");
    std::fs::write(
        &config,
        std::fs::read_to_string(&config)
            .unwrap()
            .replace("estate", "default"),
    )
    .unwrap();
    for (arguments, namespace) in [
        (&["check"][..], "mesoscloud"),
        (&["check", "-n", "default"], "default"),
    ] {
        let found = String::from_utf8(api.ask(arguments).await.stdout).unwrap();
        assert!(found.contains(&format!("namespace {namespace} ")), "{found}");
    }
}

#[tokio::test]
async fn a_marathon_app_that_cannot_work_is_listed_once() {
    let problem = "the slaves cannot run a container of type MESOS with an image";
    let app = json!({"id": "/web", "container": {"type": "MESOS", "docker": {"image": "web:1"}}});
    for ready in [
        condition("Ready", "False", "ContainerNotSupported", problem),
        condition("Ready", "True", "ContainerNotSupported", problem),
        condition("Ready", "False", "Deploying", "0 of 1 instances"),
    ] {
        let mut declared = app_object("web", app.clone());
        declared["status"] = json!({"conditions": [ready]});
        let cluster = Cluster::start(&Marathon::start(json!([app])).await, json!([declared])).await;
        let found = String::from_utf8(cluster.ask(&["check"]).await.stdout).unwrap();
        assert_eq!(found.matches(problem).count(), 1, "{found}");
    }
}
