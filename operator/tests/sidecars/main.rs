//! The operator's programs that run beside the members of a cloud, each tested with a real HAProxy, ZooKeeper or Mesos on loopback.
#![allow(missing_docs, clippy::unwrap_used, clippy::panic)] // tests

mod agent_supervisor;
mod docker_wrapper;
mod endless_responses;
mod guard;
mod haproxy_config;
mod haproxy_restart;
mod proxy_agent;
mod proxy_agent_streams;
mod proxy_apps;
mod proxy_cross_site;
mod proxy_crowd;
mod proxy_election;
mod proxy_external;
mod proxy_hold;
mod proxy_lab;
mod proxy_large_estate;
mod proxy_secrets;
mod proxy_silent_leader;
mod slave_readiness;
mod task_containers;
mod withdrawal;

use std::time::Duration;

use mesoscloud_support::{eventually, free_port};
use rustix::process::{Pid, Signal, kill_process};
use zookeeper_client as zk;

/// Longest wait for anything that a busy machine may delay.
const PATIENCE: Duration = Duration::from_secs(20);

fn send_signal(process_id: u32, signal: Signal) {
    let pid = Pid::from_raw(process_id.try_into().unwrap()).unwrap();
    kill_process(pid, signal).unwrap();
}

/// Creates a persistent node in ZooKeeper, and its parents.
async fn create_folder(client: &zk::Client, path: &str) {
    let options = zk::CreateMode::Persistent.with_acls(zk::Acls::anyone_all());
    client.mkdir(path, &options).await.unwrap();
}

/// Creates an ephemeral sequential node in ZooKeeper, and returns its number.
async fn create_sequential(client: &zk::Client, prefix: &str, data: &str) -> i64 {
    let options = zk::CreateMode::EphemeralSequential.with_acls(zk::Acls::anyone_all());
    let created = client.create(prefix, data.as_bytes(), &options).await;
    created.unwrap().1.into_i64()
}
