//! Ends a framework of Mesos, with all its tasks.

use anyhow::{Result, ensure};
use mesoscloud_common::cloud::component::Component;

use crate::cluster::cloud::Cloud;

/// Has the leading master end the framework `$0`, with all its tasks. A master only listens at its own address.
const TEARDOWN: &str = r#"exec 3<>"/dev/tcp/$MESOS_IP/5050"
body="frameworkId=$0"
printf 'POST /master/teardown HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s' "${#body}" "$body" >&3
timeout 10 cat <&3"#;

/// Returns whether the master knew the framework.
pub async fn tear_down(cloud: &Cloud, framework: &str) -> Result<bool> {
    let master = cloud.leading_master()?.name;
    let program = ["bash", "-c", TEARDOWN, framework];
    let response = cloud
        .run_in(&master, Component::Master.container(), &program)
        .await?;
    let status = response.lines().next().unwrap_or_default();
    let was_known = status.contains(" 200 ");
    ensure!(
        was_known || response.contains("No framework found"),
        "{master} did not tear down framework {framework}: {status}"
    );
    Ok(was_known)
}
