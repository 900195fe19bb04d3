//! More emergencies of docs/troubleshooting.md, whose commands are typed as in [`crate::emergencies`]. The app that runs before each of them
//! keeps its task.

use futures::future::try_join_all;
use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim, Secret};
use k8s_openapi::jiff::Timestamp;
use kube::Api;
use kube::api::{DeleteParams, ListParams};
use mesoscloud_crds::{MarathonApp, MesosCloudStatus, TROUBLESHOOTING};
use mesoscloud_e2e::cloud::{CONDITION_TIMEOUT, find_endpoint, small_spec};
use mesoscloud_e2e::cluster::ignore_not_found;
use mesoscloud_e2e::marathon::web_app;
use mesoscloud_e2e::marathon_app::wait_for;
use mesoscloud_e2e::reader::Reader;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Result, SAMPLE_NAME, node, test};
use mesoscloud_support::http::get;
use mesoscloud_support::objects::{create_object, declared_app, patch_object};
use serde_json::{Value, json};

use crate::assert_contains_all;

const APP: &str = "hello";
/// The page calls it so, too.
const LOST_NODE: &str = "worker2";
/// For which the proxies' certificates are valid.
const HOST: &str = "estate.example";

#[test]
fn zookeeper_keeps_its_data_on_new_disks() -> Result {
    test("emergency_disks", async |fixture| {
        let estate = Estate::start(fixture, json!({"zookeeper": {"replicas": 3}})).await?;
        let cloud = &estate.cloud;
        for member in ["cloud-zk-1", "cloud-zk-2"] {
            lose_disk(cloud, &format!("data-{member}")).await?;
            cloud.delete_pod(member, true).await?;
        }
        estate
            .breaks("has no quorum", |status| status.zookeeper.ready == 0)
            .await?;
        let seen = estate.reader.types("ZooKeeper has no quorum", &[]).await?;
        assert_contains_all(&seen, &["cloud-zk-1", node::NAME]);
        estate.recovers("Two of three disks are gone", &[]).await?;

        // The testbed's storage cannot expand volumes.
        estate.reader.types("A disk is full", &[]).await?;
        cloud
            .wait_for_condition("Stalled", "True", "VolumeExpansionUnsupported")
            .await?;
        estate
            .recovers("The StorageClass does not allow expansion", &[])
            .await?;
        let claims: Api<PersistentVolumeClaim> = fixture.cluster.api(&cloud.namespace);
        let members = ListParams::default().labels("app.kubernetes.io/component=zookeeper");
        for claim in claims.list(&members).await? {
            let capacity = claim.status.and_then(|status| status.capacity);
            assert_eq!(capacity.context("no capacity")?["storage"].0, "5Gi");
        }

        estate.reader.types("Backups", &[]).await?;
        for claim in ["data-cloud-zk-0", "data-cloud-zk-1", "data-cloud-zk-2"] {
            lose_disk(cloud, claim).await?;
        }
        estate.reader.types("All disks are gone", &[]).await?;
        cloud.wait_for_condition("Stalled", "True", "StateLost").await?;
        estate.reader.types("Marathon has lost its state", &[]).await?;
        estate.has_its_task("the backup").await
    })
}

#[test]
fn masters_that_hang_or_have_lost_their_log_lead_again() -> Result {
    test("emergency_masters", async |fixture| {
        let estate = Estate::start(fixture, json!({"masters": {"replicas": 3}})).await?;
        let masters = estate.cloud.pods(Some("master")).await?;
        try_join_all(masters.iter().map(|pod| node::signal_pod(pod, "SIGSTOP"))).await?;
        estate
            .breaks("has no leading master", |status| status.leaders.mesos.is_none())
            .await?;
        let seen = estate.reader.types("The cloud is not ready", &[]).await;
        let seen = seen.expect_err("the check fails").to_string();
        assert_contains_all(
            &seen,
            &["no leading Mesos master", TROUBLESHOOTING, "checks failed"],
        );
        estate.recovers("No master leads", &[]).await?;

        // Both die at the same moment. Otherwise the second could copy its replica to the first before it dies.
        let mut pids = Vec::new();
        for master in &estate.cloud.pods(Some("master")).await?[..2] {
            pids.push(node::program_pid(&node::main_container_id(master)?).await?);
        }
        let logs = pids
            .iter()
            .map(|pid| format!("/proc/{pid}/root/var/lib/mesos/replicated_log"));
        let logs = logs.collect::<Vec<_>>().join(" ");
        let script = format!("rm -r {logs} && kill -9 {}", pids.join(" "));
        node::run(&["sh", "-c", &script], "").await?;
        let stalled = estate
            .cloud
            .wait_for_condition("Stalled", "True", "LogLost")
            .await?;
        let remedy = format!(
            "(kubectl delete pvc,pod -n {} -l app.kubernetes.io/instance={SAMPLE_NAME},app.kubernetes.io/component=master ",
            estate.cloud.namespace
        );
        assert_contains_all(&stalled.message, &[&remedy]);
        estate.recovers("The masters' log is lost", &[]).await
    })
}

#[test]
fn marathon_is_set_back_passwords_change_and_the_cloud_goes() -> Result {
    test("emergency_settings", async |fixture| {
        let settings = json!({
            "marathon": {"replicas": 2},
            "proxies": {"users": {"name": "people"}, "certificate": {"name": "cloud-tls"}},
        });
        let estate = Estate::start(fixture, settings).await?;
        let cloud = &estate.cloud;
        let unknown = json!({"env": [{"name": "MARATHON_HTPP_PORT", "value": "1"}]});
        cloud.patch_spec(&json!({"marathon": unknown})).await?;
        cloud
            .wait_for_condition("Stalled", "True", "MarathonCannotStart")
            .await?;
        let former = (r#"{"image": "mesosphere/marathon:v1.11.24"}"#, r#"{"env": null}"#);
        estate.recovers("An upgrade of Marathon fails", &[former]).await?;

        let people: Api<Secret> = fixture.cluster.api(&cloud.namespace);
        let set_password =
            async |password: Value| patch_object(&people, "people", json!({"data": {"bob": password}})).await;
        set_password(json!("")).await?;
        eventually("the page shows what the proxy refuses", async || {
            let seen = estate
                .reader
                .types("A proxy rejects its configuration", &[])
                .await?;
            Ok(seen.contains("the password of bob").then_some(()).ok_or(seen))
        })
        .await?;
        set_password(Value::Null).await?;

        let certificate = new_certificate(&estate.reader)?;
        estate
            .reader
            .types("A certificate expires, or a password has to change", &[])
            .await?;
        let proxy = find_endpoint(&cloud.status().await?, "cloud-marathon-proxy")?.clone();
        let (address, port) = (&proxy.address, proxy.port);
        let (url, resolve) = (
            format!("https://ann:NEW-PASSWORD@{HOST}:{port}/ping"),
            format!("{HOST}:{port}:{address}"),
        );
        eventually("the new certificate and password are used", async || {
            let trusted = ["--cacert", "/dev/stdin", "--resolve", &resolve];
            let curl = [&["curl", "-sS", "-f", "-m", "10"][..], &trusted, &[&url]].concat();
            let answer = node::run(&curl, &certificate).await;
            Ok(answer.map(drop).map_err(|error| error.to_string()))
        })
        .await?;

        estate.reader.types("Deleting a cloud", &[]).await?;
        cloud.wait_for_ready_pods(0).await?;
        let claims: Api<PersistentVolumeClaim> = fixture.cluster.api(&cloud.namespace);
        assert_eq!(claims.list(&ListParams::default()).await?.items, []);
        eventually("the app has ended", async || {
            let answer = get(&estate.address, "/").await;
            Ok(answer.map_or(Ok(()), |answer| Err(answer.status.to_string())))
        })
        .await
    })
}

#[test]
fn a_lost_node_is_deleted_and_its_member_gets_a_new_disk() -> Result {
    test("emergency_node", async |fixture| {
        // Only these may use the other node.
        let tolerations = json!([{"operator": "Exists"}]);
        let settings = json!({"zookeeper": {"replicas": 3, "tolerations": tolerations}});
        let estate = Estate::start(fixture, settings).await?;
        let cloud = &estate.cloud;
        move_to_lost_node(fixture, cloud, "cloud-zk-2").await?;
        let lost = cloud
            .wait_for_condition("ZooKeeperReady", "False", "NodeNotReady")
            .await?;
        assert_contains_all(
            &lost.message,
            &["cloud-zk-2", &format!("(kubectl delete node {LOST_NODE})")],
        );
        estate
            .breaks("lacks a member", |status| status.zookeeper.ready == 2)
            .await?;
        estate.reader.types("A node is gone", &[]).await?;
        let lost = cloud
            .wait_for_condition("ZooKeeperReady", "False", "Unschedulable")
            .await?;
        assert_contains_all(
            &lost.message,
            &["cloud-zk-2", "kubectl delete pvc data-cloud-zk-2"],
        );
        estate.reader.types_next("A node is gone").await?;
        estate.has_its_task("a new disk").await
    })
}

/// A cloud with the names of the page, and its app.
struct Estate {
    cloud: Cloud,
    reader: Reader,
    apps: Api<MarathonApp>,
    /// Where the app's task answers. Another task would have another port.
    address: String,
}

impl Estate {
    async fn start(fixture: &Fixture, settings: Value) -> Result<Self> {
        let cloud = Cloud::new(&fixture.cluster, &fixture.create_namespace().await?, SAMPLE_NAME);
        let reader = Reader::in_emergency(&cloud).await?;
        new_certificate(&reader)?;
        let file = |name| std::fs::read_to_string(reader.file(name));
        let secrets: Api<Secret> = fixture.cluster.api(&cloud.namespace);
        for (name, type_, data) in [
            ("people", "Opaque", json!({"ann": "OLD-PASSWORD"})),
            (
                "cloud-tls",
                "kubernetes.io/tls",
                json!({"tls.crt": file("tls.crt")?, "tls.key": file("tls.key")?}),
            ),
        ] {
            let secret = json!({"metadata": {"name": name}, "type": type_, "stringData": data});
            create_object(&secrets, secret).await?;
        }
        cloud.create(&small_spec(settings)).await?;
        cloud.wait_until_settled().await?;
        let mut definition = web_app("/hello");
        // A slave has room for two.
        definition["cpus"] = json!(0.1);
        let app = declared_app(APP, &cloud.name, definition);
        let apps: Api<MarathonApp> = fixture.cluster.api(&cloud.namespace);
        create_object(&apps, app).await?;
        let status = wait_for(&apps, APP, "Ready", "AppReady", 1).await?;
        Ok(Self {
            cloud,
            reader,
            apps,
            address: status.addresses[0].clone(),
        })
    }

    /// Waits until the status shows the emergency, in which the app still answers.
    async fn breaks(&self, what: &str, is_broken: impl Fn(&MesosCloudStatus) -> bool) -> Result {
        self.cloud
            .wait_for_status(what, CONDITION_TIMEOUT, |status| is_broken(status).then_some(()))
            .await?;
        assert_eq!(get(&self.address, "/").await?.status, 200);
        Ok(())
    }

    /// Types the commands of this section, after which the cloud is ready, and the app has its task.
    async fn recovers(&self, heading: &str, names: &[(&str, &str)]) -> Result {
        self.reader.types(heading, names).await?;
        self.has_its_task(heading).await
    }

    /// Waits until the cloud is ready, as the page says, and the app has the task that it had at first.
    async fn has_its_task(&self, remedy: &str) -> Result {
        self.reader.types("Troubleshooting", &[]).await?;
        self.cloud.wait_until_settled().await?;
        eventually(&format!("the app has its task after {remedy}"), async || {
            let status = wait_for(&self.apps, APP, "Ready", "AppReady", 1).await?;
            let is_same = status.addresses == [self.address.as_str()];
            Ok(is_same.then_some(()).ok_or(format!("{:?}", status.addresses)))
        })
        .await?;
        assert_eq!(get(&self.address, "/").await?.status, 200);
        Ok(())
    }
}

/// Moves a member to a node that has stopped: its kubelet has registered it, and is never heard of again. So is the member's disk.
async fn move_to_lost_node(fixture: &Fixture, cloud: &Cloud, member: &str) -> Result {
    let client = &cloud.cluster.client;
    let nodes = Api::<Node>::all(client.clone());
    let volumes = Api::<PersistentVolume>::all(client.clone());
    let (doomed_nodes, doomed_volumes) = (nodes.clone(), volumes.clone());
    fixture.defer(async move {
        ignore_not_found(doomed_nodes.delete(LOST_NODE, &DeleteParams::default()).await)?;
        ignore_not_found(doomed_volumes.delete(LOST_NODE, &DeleteParams::default()).await)
    });
    let now = Timestamp::now();
    let resources = json!({"cpu": "1", "memory": "1Gi", "pods": "10"});
    let ready = json!({
        "type": "Ready", "status": "True", "reason": "KubeletReady", "message": "", "lastHeartbeatTime": now, "lastTransitionTime": now,
    });
    let registered = json!({
        "metadata": {"name": LOST_NODE, "labels": {"kubernetes.io/hostname": LOST_NODE, "kubernetes.io/os": "linux"}},
        "spec": {"taints": [{"key": "mesoscloud.io/e2e", "effect": "NoSchedule"}]},
        "status": {"capacity": resources, "allocatable": resources, "conditions": [ready]},
    });
    create_object(&nodes, registered).await?;

    let name = format!("data-{member}");
    let claims: Api<PersistentVolumeClaim> = cloud.cluster.api(&cloud.namespace);
    let claim = claims.get(&name).await?.spec.context("no claim")?;
    let is_there = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [LOST_NODE]});
    let disk = json!({
        "metadata": {"name": LOST_NODE},
        "spec": {
            "capacity": {"storage": "1Ti"}, "accessModes": claim.access_modes, "storageClassName": claim.storage_class_name,
            "local": {"path": "/data"}, "claimRef": {"namespace": cloud.namespace, "name": name},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [is_there]}]}},
        },
    });
    create_object(&volumes, disk).await?;
    claims.delete(&name, &DeleteParams::default()).await?;
    cloud.delete_pod(member, false).await
}

/// Makes a disk unusable, as if it were lost.
async fn lose_disk(cloud: &Cloud, claim: &str) -> Result {
    let claims: Api<PersistentVolumeClaim> = cloud.cluster.api(&cloud.namespace);
    let claim = claims.get(claim).await?;
    let volume = claim
        .spec
        .and_then(|spec| spec.volume_name)
        .context("no volume")?;
    let volume = Api::<PersistentVolume>::all(cloud.cluster.client.clone())
        .get(&volume)
        .await?;
    let folder = volume.spec.and_then(|spec| spec.host_path).context("no folder")?;
    // No pod can mount a file.
    let script = r#"rm -r "$0" && touch "$0""#;
    node::run(&["sh", "-c", script, &folder.path], "").await.map(drop)
}

/// Puts a new certificate for [`HOST`] into the reader's folder; returns it.
fn new_certificate(reader: &Reader) -> Result<String> {
    let certified = rcgen::generate_simple_self_signed([HOST.to_owned()])?;
    std::fs::write(reader.file("tls.crt"), certified.cert.pem())?;
    std::fs::write(reader.file("tls.key"), certified.signing_key.serialize_pem())?;
    Ok(certified.cert.pem())
}
