//! Proves that with the manifest for Mesos-DNS, and the manual's zone in CoreDNS, a pod resolves tasks and the leading master, also after
//! another master has begun to lead. The cloud has an old Mesos, because this Mesos-DNS requests `/master/state.json`.

use k8s_openapi::api::core::v1::{ConfigMap, Pod, Service};
use kube::api::{Patch, PatchParams};
use mesoscloud_e2e::cloud::fixed_node_ports;
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{CONTEXT, Cluster, Context as _, Result, command, node, test};
use serde_json::json;

const MANIFEST: &str = include_str!("../../../../manifests/mesos-dns/mesos-dns.yaml");
const PAGE: &str = include_str!("../../../../docs/apps-proxy.md");
/// What the manifest calls the image, and the page the Service's address.
const IMAGE: &str = "mesosphere/mesos-dns:v0.6.0";
const ADDRESS: &str = "10.96.0.53";
const OLD_MESOS: &str = "localhost/mesos:1.4.3";

#[test]
fn a_pod_resolves_the_names_of_mesos_dns() -> Result {
    test("mesos_dns", async |fixture| {
        let image = command::testbed("mesos-dns", &[]).await?;
        node::load_image(&image).await?;
        let settings = json!({
            "masters": {"image": OLD_MESOS},
            "slaves": {"image": OLD_MESOS, "containerizers": ["mesos"]},
            "proxies": {"service": fixed_node_ports()},
        });
        let cloud = fixture.run_small_cloud("cloud", settings).await?;
        let namespace = format!("namespace: {}", cloud.namespace);
        let manifest = MANIFEST
            .replace(IMAGE, &image)
            .replace("namespace: mesoscloud", &namespace);
        kubectl("apply -f -", &manifest).await?;

        let service = fixture
            .cluster
            .api::<Service>(&cloud.namespace)
            .get("mesos-dns")
            .await?;
        let address = service
            .spec
            .and_then(|spec| spec.cluster_ip)
            .context("an address")?;
        let zone = &PAGE[PAGE.find("mesos:53 {").context("the page has the zone")?..];
        let zone = zone
            .split_once("```")
            .context("its block ends")?
            .0
            .replace(ADDRESS, &address);
        let settings = fixture
            .cluster
            .api::<ConfigMap>("kube-system")
            .get("coredns")
            .await?;
        let before = settings
            .data
            .unwrap_or_default()
            .remove("Corefile")
            .context("a Corefile")?;
        fixture.defer(set_corefile(fixture.cluster.clone(), before.clone()));
        set_corefile(fixture.cluster.clone(), format!("{before}\n{zone}")).await?;

        let app = json!({"id": "/shop/web", "cmd": "sleep 600", "cpus": 0.1, "mem": 16});
        Marathon::at_node_port(&fixture.cluster).await?.post(&app).await?;
        let client = cloud.pods(Some("zookeeper")).await?.pop().context("a pod")?;
        let slave = cloud.pods(Some("slave")).await?.pop().context("a slave")?;
        // Mesos-DNS names the address of the task's slave, whatever host name that has.
        wait_until_resolves(&client, "web-shop.marathon.mesos", &pod_address(&slave)?).await?;
        let master = async || pod_address(&cloud.pod_api().get("cloud-master-0").await?);
        wait_until_resolves(&client, "leader.mesos", &master().await?).await?;
        cloud.delete_pod("cloud-master-0", true).await?;
        cloud.wait_until_settled().await?;
        wait_until_resolves(&client, "leader.mesos", &master().await?).await?;
        Ok(())
    })
}

async fn kubectl(line: &str, input: &str) -> Result {
    let arguments = ["--context", CONTEXT].into_iter().chain(line.split(' '));
    command::run("kubectl", &arguments.collect::<Vec<_>>(), input)
        .await
        .map(drop)
}

/// CoreDNS would notice the change by itself, after up to two minutes.
async fn set_corefile(cluster: Cluster, text: String) -> Result {
    let (maps, patch) = (
        cluster.api::<ConfigMap>("kube-system"),
        json!({"data": {"Corefile": text}}),
    );
    maps.patch("coredns", &PatchParams::default(), &Patch::Merge(patch))
        .await?;
    kubectl("-n kube-system delete pod -l k8s-app=kube-dns --wait=false", "").await?;
    kubectl("-n kube-system rollout status deployment/coredns", "").await
}

async fn wait_until_resolves(client: &Pod, name: &str, expected: &str) -> Result {
    let container = node::main_container_id(client)?;
    eventually(&format!("{name} is {expected}"), async || {
        let found = node::exec_in_container(&container, &["getent", "hosts", name]).await;
        Ok(match found {
            Ok(found) if found.split_whitespace().next() == Some(expected) => Ok(()),
            other => Err(format!("{other:?}")),
        })
    })
    .await
}
