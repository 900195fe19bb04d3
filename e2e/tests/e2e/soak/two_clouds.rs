//! Proves that clouds do not disturb each other: one in the sample's namespace and one of the sample's name in
//! another namespace run beside the sample. When they are deleted, nothing of them is left, not even a task, and the
//! sample is unchanged.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{DeleteParams, ListParams};
use kube::{Api, ResourceExt as _};
use mesoscloud_crds::status::MesosCloudStatus;
use mesoscloud_e2e::cloud::{find_endpoint, fixed_node_ports, small_spec};
use mesoscloud_e2e::marathon::{Marathon, web_app};
use mesoscloud_e2e::mesos::wait_for_framework;
use mesoscloud_e2e::objects::list_titles;
use mesoscloud_e2e::pod::PodIdentities;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Fixture, MESOS, Result, docker, node, test};
use mesoscloud_support::http::get;
use serde_json::json;

const APP: &str = "/e2e-orphan";

#[test]
fn clouds_run_side_by_side_and_leave_nothing_behind() -> Result {
    test("two_clouds", async |fixture| {
        let sample = fixture.sample_cloud().await?;
        let sample_before = fingerprint(&sample).await?;
        let namespace = fixture.create_namespace().await?;
        let empty = list_titles(&fixture.cluster, &namespace, "").await?;
        let beside = Cloud::new(&fixture.cluster, &sample.namespace, "beside");
        let elsewhere = Cloud::new(&fixture.cluster, &namespace, &sample.name);
        let doomed = beside.clone();
        fixture.defer(async move { delete_with_disks(&doomed).await });

        // Only the first of the two clouds keeps its disks.
        let keep = json!({"storage": {"reclaim": "Retain"}});
        let ports = json!({"mesos": 30251, "marathon": 30282, "zookeeper": 30283});
        let service = json!({"type": "NodePort", "nodePorts": ports});
        let first = json!({"proxies": {"service": service}, "zookeeper": keep, "masters": keep});
        let first = small_spec(first);
        let second = small_spec(json!({"proxies": {"service": fixed_node_ports()}}));
        beside.create(&first).await?;
        elsewhere.create(&second).await?;
        let (first, second) = tokio::try_join!(beside.wait_until_ready(), elsewhere.wait_until_ready())?;
        check_cloud(fixture, &beside, &first).await?;
        check_cloud(fixture, &elsewhere, &second).await?;
        assert_eq!(
            get(MESOS, "/state").await?.json_or_null()["cluster"],
            sample.name.as_str()
        );

        let marathon = Marathon::at_node_port(&fixture.cluster).await?;
        marathon.post(&web_app(APP)).await?;
        let task = marathon.wait_for_healthy_task(APP, None).await?;
        assert!(!node_folders(&elsewhere).await?.is_empty());
        elsewhere.delete().await?;
        docker::wait_until_task_is_removed(&task.id).await?;
        wait_until_only_left(fixture, &namespace, "", &empty.into_iter().collect::<Vec<_>>()).await?;
        eventually("its slaves leave nothing on the node", async || {
            let left = node_folders(&elsewhere).await?;
            Ok(if left.is_empty() { Ok(()) } else { Err(left) })
        })
        .await?;
        check_cloud(fixture, &beside, &first).await?;

        beside.delete().await?;
        let disks = [
            "PersistentVolumeClaim data-beside-master-0",
            "PersistentVolumeClaim data-beside-zk-0",
        ];
        wait_until_only_left(
            fixture,
            &sample.namespace,
            "app.kubernetes.io/instance=beside",
            &disks.map(str::to_owned),
        )
        .await?;

        sample.wait_until_settled().await?;
        assert_eq!(
            fingerprint(&sample).await?,
            sample_before,
            "the sample was changed"
        );
        Ok(())
    })
}

/// Checks that the cloud's own master answers at the cloud's proxy, with one slave and one Marathon.
async fn check_cloud(fixture: &Fixture, cloud: &Cloud, status: &MesosCloudStatus) -> Result {
    let proxy = find_endpoint(status, &format!("{}-mesos-proxy", cloud.name))?;
    let port = proxy.node_port.context("the proxy has no node port")?;
    let address = format!("{}:{port}", fixture.cluster.node_address().await?);
    let state = wait_for_framework(&address).await?;
    let host = format!("{}-master-0.{}.svc.cluster.local", cloud.name, cloud.namespace);
    assert_eq!(state["hostname"], host.as_str());
    assert_eq!(state["pid"], state["leader"]);
    assert_eq!(state["cluster"], cloud.name.as_str());
    assert_eq!(state["activated_slaves"].as_f64(), Some(1.0), "{state}");
    Ok(())
}

/// The folders on the node that belong to the cloud's slaves.
async fn node_folders(cloud: &Cloud) -> Result<String> {
    let name = format!("{}-*", cloud.name);
    let parent = format!("/var/lib/mesoscloud/{}", cloud.namespace);
    node::run(&["find", &parent, "-maxdepth", "1", "-name", &name], "").await
}

/// Waits until only the `expected` objects are left. Kubernetes deletes objects some time after their owner.
async fn wait_until_only_left(
    fixture: &Fixture,
    namespace: &str,
    selector: &str,
    expected: &[String],
) -> Result {
    eventually("nothing else is left of the cloud", async || {
        let left: Vec<_> = list_titles(&fixture.cluster, namespace, selector)
            .await?
            .into_iter()
            .collect();
        Ok(if left == expected {
            Ok(())
        } else {
            Err(format!("{left:?}"))
        })
    })
    .await
}

/// The identities of all pods and objects of a cloud, and the generations of the objects. Any change of the cloud
/// changes them.
async fn fingerprint(cloud: &Cloud) -> Result<(PodIdentities, Vec<String>)> {
    let pods = cloud.pod_identities().await?;
    let objects = cloud.objects().await?;
    let objects = objects.iter().map(|o| {
        format!(
            "{} {:?} {:?}",
            o.title(),
            o.content.uid(),
            o.content.metadata.generation
        )
    });
    Ok((pods, objects.collect()))
}

async fn delete_with_disks(cloud: &Cloud) -> Result {
    cloud.delete().await?;
    let claims: Api<PersistentVolumeClaim> = cloud.cluster.api(&cloud.namespace);
    let ours = ListParams::default().labels(&cloud.selector());
    claims.delete_collection(&DeleteParams::default(), &ours).await?;
    Ok(())
}
