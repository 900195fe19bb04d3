//! Frameworks and slaves, as the leading Mesos master reports them.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use mesoscloud_support::http::get;
use serde_json::Value;

use crate::marathon::Task;
use crate::wait::eventually;
use crate::{Cloud, Context as _, MESOS, Result};

/// Waits until one framework is registered with the Mesos at `address`, and returns the master's state. A framework
/// registers up to two seconds after it has found the master (src/scheduler/constants.hpp @ 0.28.1).
pub async fn wait_for_framework(address: &str) -> Result<Value> {
    eventually("one framework is registered", async || {
        let state = get(address, "/state").await?.json_or_null();
        let known = state["frameworks"].as_array().map_or(0, Vec::len);
        Ok((known == 1).then_some(state).ok_or(format!("{known} frameworks")))
    })
    .await
}

/// The active slaves of the sample cloud, as the leading master shows them.
pub async fn active_slaves() -> Result<Vec<Value>> {
    let state = get(MESOS, "/state").await?.json_or_null();
    let slaves = state["slaves"].as_array().context("the leader knows no slaves")?;
    Ok(slaves.iter().filter(|s| s["active"] == true).cloned().collect())
}

/// The first and the last of the ports that a slave offers to tasks.
pub fn ports(slave: &Value) -> Result<(u64, u64)> {
    let offered = slave["resources"]["ports"]
        .as_str()
        .context("a slave offers no ports")?;
    let (first, last) = offered
        .trim_matches(['[', ']'])
        .split_once('-')
        .context(offered)?;
    Ok((first.parse()?, last.parse()?))
}

/// The pod of the slave that runs a task of the sample cloud.
pub async fn slave_pod(cloud: &Cloud, task: &Task) -> Result<Pod> {
    let slaves = active_slaves().await?;
    let slave = slaves.iter().find(|s| s["id"] == task.slave.as_str());
    let pid = slave.and_then(|s| s["pid"].as_str()).context(&task.slave)?;
    let port = pid.rsplit(':').next().context(pid)?;
    let index = (port.parse::<i32>()? - 5051).to_string();
    let mut pods = cloud.pods(Some("slave")).await?.into_iter();
    let pod = pods.find(|p| p.labels().get("mesoscloud.io/slave-index") == Some(&index));
    pod.context(format!("no pod of slave {index}"))
}
