//! Proves that only the intended pods reach a cloud's ports. Other pods try to connect to every port that a pod or
//! Service of the cloud has, except those of slaves, which use the network of their node. [`crate::pod_engine`] tries those of others.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::{Pod, Service};
use kube::ResourceExt as _;
use kube::api::{DeleteParams, ListParams};
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::pod::{is_pod_ready, pod_address};
use mesoscloud_e2e::wait::{eventually, wait_for_object};
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Result, node, test};
use mesoscloud_support::objects::create_object;
use serde_json::{Value, json};
use tokio::time::Duration;

/// Prints those of the addresses `$@` that accept a connection from the network of process `$0`.
const FIND_REACHABLE: &str = r#"
    for address; do
        nsenter -t "$0" -n timeout 2 bash -c "exec 3<>/dev/tcp/${address/://}" 2>/dev/null && echo "$address" &
    done
    wait"#;

/// Component and port of each address.
pub type Ports = BTreeMap<String, (String, i32)>;

#[test]
fn only_allowed_pods_reach_a_cloud() -> Result {
    test("network", async |fixture| {
        let cloud = fixture.sample_cloud().await?;
        let declared = declared_ports(&cloud).await?;
        // The node's own processes may connect everywhere, so they find the ports where somebody listens. At some
        // ports only a leader does.
        let open = find_reachable("1", &declared).await?;
        let ports: Ports = declared
            .clone()
            .into_iter()
            .filter(|(address, _)| open.contains(address))
            .collect();
        let kinds = |ports: &Ports| ports.values().cloned().collect::<BTreeSet<_>>();
        assert_eq!(kinds(&ports), kinds(&declared), "nobody listens at some port");
        let elsewhere = fixture.create_namespace().await?;
        let stranger = start_client(fixture, &elsewhere, "stranger", json!({})).await?;
        let neighbour = start_client(fixture, &cloud.namespace, "neighbour", json!({})).await?;
        let label = json!({"mesoscloud.io/framework-of": cloud.name});
        let framework = start_client(fixture, &cloud.namespace, "framework", label).await?;

        let none = |_: &str, _| false;
        // The proxies' clients may also read Marathon's metrics.
        let proxies =
            |component: &str, port| component.ends_with("-proxy") || (component, port) == ("marathon", 9101);
        let masters = |component: &str, port| {
            proxies(component, port) || [("zookeeper", 2181), ("master", 5050)].contains(&(component, port))
        };
        // The sample's proxies are published at ports of the node, so everybody may reach them.
        wait_until_reaches("a stranger", &stranger, &ports, proxies).await?;
        wait_until_reaches("a framework", &framework, &ports, masters).await?;

        fixture.defer_patch(&cloud, json!({"proxies": {"from": null, "apps": {"from": null}}}));
        let pods = cloud.pod_identities().await?;
        cloud
            .patch_spec(&json!({"proxies": {"from": [{"podSelector": {}}]}}))
            .await?;
        let apps = |component: &str, port| component == "apps-proxy" && [80, 9104].contains(&port);
        wait_until_reaches("a client of the apps", &stranger, &ports, apps).await?;
        cloud
            .patch_spec(&json!({"proxies": {"apps": {"from": [{"podSelector": {}}]}}}))
            .await?;
        wait_until_reaches("a stranger that is not allowed", &stranger, &ports, none).await?;
        wait_until_reaches("a neighbour", &neighbour, &ports, proxies).await?;
        cloud.wait_until_settled().await?;
        assert_eq!(cloud.pod_identities().await?, pods, "pods were replaced");
        Ok(())
    })
}

/// Every port of the cloud's pods and Services, except slaves.
async fn declared_ports(cloud: &Cloud) -> Result<Ports> {
    let mut ports = Ports::new();
    for pod in cloud.pods(None).await? {
        let component = component(pod.labels())?;
        if component == "slave" {
            continue;
        }
        let address = pod_address(&pod)?;
        let spec = pod.spec.context("a pod without a spec")?;
        let containers = spec
            .containers
            .iter()
            .chain(spec.init_containers.iter().flatten());
        for port in containers.flat_map(|container| container.ports.iter().flatten()) {
            let port = port.container_port;
            ports.insert(format!("{address}:{port}"), (component.clone(), port));
        }
    }
    let services = cloud.cluster.api::<Service>(&cloud.namespace);
    let ours = ListParams::default().labels(&cloud.selector());
    for service in services.list(&ours).await? {
        let component = component(service.labels())?;
        let spec = service.spec.context("a Service without a spec")?;
        let address = spec.cluster_ip.context("a Service without an address")?;
        for port in spec.ports.iter().flatten() {
            ports.insert(format!("{address}:{}", port.port), (component.clone(), port.port));
        }
    }
    Ok(ports)
}

fn component(labels: &BTreeMap<String, String>) -> Result<String> {
    let component = labels.get("app.kubernetes.io/component");
    component.cloned().context("it belongs to no component")
}

/// Starts a pod from whose network connections are tried. Returns the id of its process on the node.
pub async fn start_client(fixture: &Fixture, namespace: &str, name: &str, labels: Value) -> Result<String> {
    let pods = fixture.cluster.api::<Pod>(namespace);
    let container = json!({"name": "sleep", "image": "haproxy:3.0.11", "command": ["sleep", "600"]});
    let pod = json!({"metadata": {"generateName": format!("e2e-{name}-"), "labels": labels}, "spec": {
        "containers": [container], "terminationGracePeriodSeconds": 0,
    }});
    let name = create_object(&pods, pod).await?.name_any();
    let (api, doomed) = (pods.clone(), name.clone());
    fixture.defer(async move { ignore_not_found(api.delete(&doomed, &DeleteParams::default()).await) });
    let running = wait_for_object(pods, &name, "runs", Duration::from_secs(60), |pod| {
        pod.filter(|pod| is_pod_ready(pod)).cloned()
    });
    node::container_pid(&node::container_id(&running.await?, "sleep")?).await
}

/// Waits until a client reaches the ports that `expected` selects, and no others. A changed policy takes a moment to
/// work.
pub async fn wait_until_reaches(
    who: &str,
    pid: &str,
    ports: &Ports,
    expected: impl Fn(&str, i32) -> bool,
) -> Result {
    let is_expected = |(_, (component, port)): &(&String, &(String, i32))| expected(component, *port);
    let expected: BTreeSet<_> = ports
        .iter()
        .filter(is_expected)
        .map(|(address, _)| address.clone())
        .collect();
    eventually(
        &format!("{who} reaches what is open and nothing else"),
        async || {
            let reached = find_reachable(pid, ports).await?;
            let wrong = reached
                .symmetric_difference(&expected)
                .map(|address| &ports[address]);
            let wrong: Vec<_> = wrong.collect();
            Ok(if wrong.is_empty() {
                Ok(())
            } else {
                Err(format!("{wrong:?}"))
            })
        },
    )
    .await
}

/// The addresses that accept a connection from the network of this process.
async fn find_reachable(pid: &str, ports: &Ports) -> Result<BTreeSet<String>> {
    let arguments = ["bash", "-c", FIND_REACHABLE, pid].into_iter();
    let arguments: Vec<_> = arguments.chain(ports.keys().map(String::as_str)).collect();
    let reached = node::run(&arguments, "").await?;
    Ok(reached.lines().map(str::to_owned).collect())
}
