//! A cloud in front of an estate outside the cluster, whose leading master is killed.

use std::time::{Duration, Instant};

use mesoscloud_e2e::cloud::{CONDITION_TIMEOUT, MESOS_NODE_PORT, fixed_node_ports};
use mesoscloud_e2e::load::{Leader, MESOS_PROXY, Outcome, Target};
use mesoscloud_e2e::{Cloud, Cluster, Context as _, Result, command, docker, estate, operator};
use mesoscloud_support::http::Reply;
use serde_json::json;

/// Interval of the requests. The next master is elected when the session of the dead one ends, after ten seconds, and a proxy lets a thousand
/// requests wait.
pub const REQUEST_INTERVAL: Duration = Duration::from_millis(50);
const NAMESPACE: &str = "bench-external";
const MASTERS: [&str; 2] = ["master1.example.com", "master2.example.com"];

/// Creates the estate and the cloud in front of it.
pub async fn open(cluster: &Cluster) -> Result<Cloud> {
    estate::start(cluster).await?;
    operator::set_external_networks(cluster, &docker::subnet().await?).await?;
    cluster.create_namespace(NAMESPACE, "restricted").await?;
    let cloud = Cloud::new(cluster, NAMESPACE, "estate");
    let proxies = json!({"holdTimeout": 30000, "service": fixed_node_ports()});
    let external = json!({"zookeeper": ["zk1.example.com:2181"]});
    cloud
        .create(&json!({"external": external, "proxies": proxies}))
        .await?;
    wait_for_masters(&cloud).await?;
    Ok(cloud)
}

/// Removes everything that [`open`] creates.
pub async fn close(cluster: &Cluster) -> Result {
    cluster.delete_namespace(NAMESPACE).await?;
    operator::set_external_networks(cluster, "").await?;
    estate::remove().await
}

/// The proxy in front of the estate's masters.
pub async fn target(cluster: &Cluster) -> Result<Target> {
    let address = format!("{}:{MESOS_NODE_PORT}", cluster.node_address().await?);
    Ok(Target {
        address: address.leak(),
        classify,
        ..MESOS_PROXY
    })
}

/// Kills the leader and returns the time of death.
pub async fn kill(leader: &Leader) -> Result<Instant> {
    let master = container(leader).await?;
    let death = Instant::now();
    command::run("docker", &["kill", master], "").await?;
    Ok(death)
}

/// Starts a killed master, and waits until it is a candidate again.
pub async fn restart(cloud: &Cloud, killed: &Leader) -> Result {
    command::run("docker", &["start", container(killed).await?], "").await?;
    wait_for_masters(cloud).await
}

/// Only a container that runs has an address, so a dead master is the one without.
async fn container(master: &Leader) -> Result<&'static str> {
    for name in MASTERS {
        let address = estate::address_of(name).await?;
        if address.is_empty() || master.name == format!("{address}:5050") {
            return Ok(name);
        }
    }
    None.context("no master has this address")
}

async fn wait_for_masters(cloud: &Cloud) -> Result {
    let has_both = cloud.wait_for_status("has two masters", CONDITION_TIMEOUT, |status| {
        (status.masters.ready == 2 && status.leaders.mesos.is_some()).then_some(())
    });
    has_both.await
}

/// The proxy names the server that it asked by its address, which is also in the master's own id.
fn classify(answer: &Reply, _cloud: &str) -> Outcome {
    let server = answer.server().unwrap_or_default();
    if answer.status == 503 {
        return Outcome::Unavailable;
    }
    let state = answer.json_or_null();
    let text = |key: &str| state[key].as_str().unwrap_or_default().to_owned();
    let (pid, leader) = (text("pid"), text("leader"));
    if answer.status == 200 && pid == leader && pid == format!("master@{server}") {
        let name = server.to_owned();
        return Outcome::Leader(Leader { name, pid });
    }
    Outcome::Wrong(format!(
        "status {} from server {server:?}: pid {pid:?}, leader {leader:?}",
        answer.status
    ))
}
