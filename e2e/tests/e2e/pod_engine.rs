//! Proves that slaves with a Docker engine in their pods (`engine: Pod`) run tasks at the pod's address, use nothing
//! of the node, answer only those who need them, and recover when the slave, the engine or the pod dies. A condition names
//! the label with which a namespace lets them in.

use std::path::Path;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use mesoscloud_e2e::cloud::{fixed_node_ports, small_spec};
use mesoscloud_e2e::command::kubectl;
use mesoscloud_e2e::images::sample_images;
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Result, command, node, test};
use serde_json::{Value, json};

use crate::network::{Ports, start_client, wait_until_reaches};
use crate::{assert_contains_all, unprivileged};

/// The Docker client in the container of a slave's engine.
pub const ENGINE_CLIENT: [&str; 3] = [
    "/run/mesoscloud/docker-client",
    "-H",
    "unix:///run/docker-engine/docker.sock",
];
/// Prints the name of the app's program if the memory of the program counts for the container `$0`.
const FIND_APP_IN_CGROUP: &str = r#"
    for process in $(pgrep -x httpd); do
        grep -Eq "(memory|^0:).*$0" "/proc/$process/cgroup" && cat "/proc/$process/comm"
    done"#;

#[test]
fn apps_run_in_the_slaves_pods_and_end_with_them() -> Result {
    test("pod_engine", async |fixture| {
        // First the namespace does not let slaves in.
        let namespace = fixture.create_namespace_enforcing("baseline").await?;
        let cloud = Cloud::new(&fixture.cluster, &namespace, "podded");
        let mut settings = settings_with_pod_engine().await?;
        (settings["slaves"]["clusterDns"], settings["proxies"]["apps"]) = (json!(true), json!({}));
        let has_own_marathon = sample_images()["marathon"]["implementation"] == "MesosCloud";
        if has_own_marathon {
            settings["marathon"]["appSecrets"] = json!("app-secrets");
            unprivileged::create_secret(fixture, &namespace).await?;
        }
        cloud.create(&small_spec(settings)).await?;
        let refused = cloud
            .wait_for_condition("Stalled", "True", "PodsForbidden")
            .await?;
        let privileged = "pod-security.kubernetes.io/enforce=privileged";
        let remedy = format!("kubectl label namespace {namespace} {privileged}");
        assert_contains_all(&refused.message, &["violates PodSecurity", &remedy]);
        label_namespace(&namespace, privileged).await?;
        cloud.wait_until_settled().await?;

        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        let old = marathon.start_app(fixture, "/e2e-podded").await?;
        let pod = only_slave(&cloud).await?;
        assert_eq!(old.host, pod_address(&pod)?);
        let page = node::curl(&format!("http://{}/", old.address())).await?;
        assert!(!page.is_empty());
        assert_eq!(engine_containers(&pod).await?.len(), 1);
        // A task reaches an app, here its own, by the name of a Service.
        let container = engine_containers(&pod).await?.remove(0);
        let url = format!("http://podded-apps.{namespace}:10000/");
        eventually("the task reaches its service port", async || {
            let response = engine_client(&pod, &["exec", &container, "wget", "-qO-", "-T5", &url]).await;
            Ok(response.map_err(|error| error.to_string()))
        })
        .await
        .map(|response| assert_eq!(response, page))?;
        // The limits of the pod also apply to its tasks.
        let engine = node::container_id(&pod, "docker")?;
        let cgroup = node::run(&["sh", "-c", FIND_APP_IN_CGROUP, &engine], "").await?;
        assert_eq!(cgroup.trim(), "httpd");
        let spec = pod.spec.clone().context("a spec")?;
        let is_host_path = |volume: &k8s_openapi::api::core::v1::Volume| volume.host_path.is_some();
        assert!(spec.host_network.is_none() && !spec.volumes.iter().flatten().any(is_host_path));

        if has_own_marathon {
            unprivileged::run_app(fixture, &cloud).await?;
        }

        // The proxies are published, so everybody may use the apps too. The slave itself is for its cloud and for frameworks.
        let ports = Ports::from([
            (old.address(), ("task".to_owned(), 0)),
            (format!("{}:5051", old.host), ("slave".to_owned(), 5051)),
        ]);
        let (cluster, elsewhere) = (fixture.cluster.clone(), "e2e-frameworks");
        cluster.create_namespace(elsewhere, "privileged").await?;
        fixture.defer(async move { cluster.delete_namespace(elsewhere).await });
        let admitted = format!("mesoscloud.io/framework-namespace-of={}", cloud.namespace);
        label_namespace(elsewhere, &admitted).await?;
        let stranger = start_client(fixture, elsewhere, "stranger", json!({})).await?;
        let label = json!({"mesoscloud.io/framework-of": cloud.name});
        let framework = start_client(fixture, elsewhere, "framework", label).await?;
        wait_until_reaches("a stranger", &stranger, &ports, |component, _| {
            component == "task"
        })
        .await?;
        wait_until_reaches("a framework", &framework, &ports, |_, _| true).await?;

        eventually(
            "the operator has heard from the guard how full the disk is",
            async || {
                let conditions = cloud.status().await?.conditions;
                let is_known = conditions.iter().any(|it| it.type_ == "DiskSpaceAvailable");
                Ok(is_known.then_some(()).ok_or(format!("{conditions:?}")))
            },
        )
        .await?;

        // Only the slave dies. The container of the lost task is removed.
        node::crash_container(&node::main_container_id(&pod)?).await?;
        let new = marathon
            .wait_for_healthy_task("/e2e-podded", Some(&old.id))
            .await?;
        assert_eq!(new.host, old.host);
        eventually("only the new container is left", async || {
            let left = engine_containers(&pod).await?;
            Ok((left.len() == 1).then_some(()).ok_or(format!("{left:?}")))
        })
        .await?;

        // Only the engine dies. It restarts, and so does the app.
        node::crash_container(&node::container_id(&pod, "docker")?).await?;
        let last = marathon
            .wait_for_healthy_task("/e2e-podded", Some(&new.id))
            .await?;
        cloud.wait_until_settled().await?;

        // The pod is deleted. Its successor is a new slave.
        cloud.delete_pod(&pod.name_any(), false).await?;
        let moved = marathon
            .wait_for_healthy_task("/e2e-podded", Some(&last.id))
            .await?;
        assert_ne!(moved.slave, last.slave);
        cloud.wait_until_settled().await.map(drop)
    })
}

async fn label_namespace(namespace: &str, label: &str) -> Result {
    let done = kubectl(&["label", "--overwrite", "namespace", namespace, label], "").await?;
    assert!(done.status.success(), "{done:?}");
    Ok(())
}

/// Settings for slaves with a Docker engine in their pods, which pulls images from a registry of this machine.
pub async fn settings_with_pod_engine() -> Result<Value> {
    let registry = Path::new(env!("CARGO_MANIFEST_DIR")).join("testbed/registry");
    let mirror = command::run(&registry.to_string_lossy(), &["up", "mesoscloud/testapp:1"], "").await?;
    Ok(json!({
        "slaves": {"engine": "Pod", "podEngine": {"registryMirrors": [mirror.trim()]}},
        "proxies": {"service": fixed_node_ports()},
    }))
}

/// The pod of the only slave of a cloud.
pub async fn only_slave(cloud: &Cloud) -> Result<Pod> {
    cloud.pods(Some("slave")).await?.pop().context("no slave")
}

/// Names of the containers that run on the engine in a slave's pod.
async fn engine_containers(pod: &Pod) -> Result<Vec<String>> {
    let output = engine_client(pod, &["ps", "--format", "{{.Names}}"]).await?;
    Ok(output.lines().map(str::to_owned).collect())
}

/// Runs the Docker client for that engine.
pub async fn engine_client(pod: &Pod, arguments: &[&str]) -> Result<String> {
    node::exec_in_container(
        &node::container_id(pod, "docker")?,
        &[&ENGINE_CLIENT, arguments].concat(),
    )
    .await
}
