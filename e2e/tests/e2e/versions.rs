//! Proves that clouds also run on other versions than the sample: Mesos 1.4.3, which behaves like 0.28.1, and ZooKeeper 3.4.8.

use mesoscloud_crds::status::Leader;
use mesoscloud_e2e::cloud::{CONDITION_TIMEOUT, find_endpoint, fixed_node_ports, zookeeper_mode};
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Context as _, Fixture, Result, docker, node, test};
use serde_json::{Value, json};

use crate::assert_contains_all;

const OLDER_ZOOKEEPER: &str = "localhost/zookeeper:3.4.8";
const OLDER_MESOS: &str = "localhost/mesos:1.4.3";

#[test]
fn a_cloud_of_older_versions_replaces_what_dies() -> Result {
    test("versions", async |fixture| {
        replace_what_dies(fixture, OLDER_ZOOKEEPER, OLDER_MESOS).await
    })
}

/// Runs an app in a cloud with these images, whose tags are their versions, and kills the leading Marathon and the app's slave.
pub async fn replace_what_dies(fixture: &Fixture, zookeeper: &str, mesos: &str) -> Result {
    let cloud = fixture
        .create_small_cloud("older", with_images(zookeeper, mesos))
        .await?;
    cloud.wait_until_settled().await?;
    replace_marathon(&cloud).await?;

    assert_versions(&cloud, tag(zookeeper), tag(mesos)).await?;
    let marathon = Marathon::at_node_port(&fixture.cluster).await?;
    let old = marathon.start_app(fixture, "/e2e-older").await?;
    let slave = cloud.pods(Some("slave")).await?.pop().context("no slave")?;
    node::crash_container(&node::main_container_id(&slave)?).await?;
    docker::wait_until_task_is_removed(&old.id).await?;
    marathon
        .wait_for_healthy_task("/e2e-older", Some(&old.id))
        .await
        .map(drop)
}

fn tag(image: &str) -> &str {
    image.rsplit_once(':').map_or(image, |(_, tag)| tag)
}

/// A cloud with older programs, reached at the node ports.
pub fn older_versions() -> Value {
    with_images(OLDER_ZOOKEEPER, OLDER_MESOS)
}

fn with_images(zookeeper: &str, mesos: &str) -> Value {
    json!({
        "zookeeper": {"replicas": 3, "image": zookeeper},
        "masters": {"image": mesos},
        "marathon": {"replicas": 2},
        "slaves": {"image": mesos},
        "proxies": {"service": fixed_node_ports()},
    })
}

/// Makes sure that three members of ZooKeeper with this version are an ensemble, and that a master of this version leads.
pub async fn assert_versions(cloud: &Cloud, zookeeper: &str, mesos: &str) -> Result {
    let mut modes = Vec::new();
    for member in cloud.pods(Some("zookeeper")).await? {
        let answer = node::netcat(&pod_address(&member)?, 2181, "srvr").await?;
        let version = format!("Zookeeper version: {zookeeper}");
        assert!(answer.starts_with(&version), "{answer}");
        modes.push(zookeeper_mode(&answer).context("no mode")?.to_owned());
    }
    modes.sort();
    assert_eq!(modes, ["follower", "follower", "leader"]);

    let leader = cloud.mesos_leader().await?;
    let state: Value = serde_json::from_str(&node::curl(&format!("http://{}/state", leader.address)).await?)?;
    assert_eq!(state["version"], mesos);
    Ok(())
}

/// Kills the leading Marathon. Its guard has to find its candidacy, and operator and proxy have to find the next leader.
async fn replace_marathon(cloud: &Cloud) -> Result {
    let status = cloud.status().await?;
    let proxy = find_endpoint(&status, &format!("{}-marathon-proxy", cloud.name))?;
    let url = format!("http://{}:{}/v2/info", proxy.address, proxy.port);
    let old = status.leaders.marathon.context("no Marathon leads")?;
    wait_for_answer(&url, &old).await?;
    node::signal_pod(&cloud.pod_api().get(&old.name).await?, "SIGKILL").await?;
    let new = cloud.wait_for_status("has another leading Marathon", CONDITION_TIMEOUT, |status| {
        let leader = status.leaders.marathon.as_ref()?;
        (leader.name != old.name).then(|| leader.clone())
    });
    wait_for_answer(&url, &new.await?).await?;
    // The candidacy did not end with the session.
    let log = cloud.log(&old.name, "guard").await?;
    assert_contains_all(&log, &["its candidacy is withdrawn"]);
    cloud.wait_until_settled().await.map(drop)
}

/// Waits until this leader answers at this URL.
async fn wait_for_answer(url: &str, leader: &Leader) -> Result {
    eventually(&format!("{} answers", leader.name), async || {
        let info: Value = serde_json::from_str(&node::curl(url).await?)?;
        let is_leader = info["leader"] == leader.address.as_str();
        Ok(is_leader.then_some(()).ok_or_else(|| info.to_string()))
    })
    .await
}
