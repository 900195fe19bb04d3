//! `preflight registered`: the readiness probe of a slave.
//!
//! No cheap answer of a slave says that it is registered. `/health` is always 200, `/state` grows with every task that has run, and the
//! metric `slave/registered` is 1 as soon as the slave has found out which master leads (`Slave::_registered` in src/slave/slave.hpp). So
//! the probe also looks for the id that the first registration leaves in the work folder. It cannot tell whether a slave that has an id
//! has registered again with a new leader.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use mesoscloud_common::http;
use serde_json::Value;
use tokio::time::timeout;

use super::identity::LATEST;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// File that a slave writes into its work folder before it looks for a master.
const BOOT_ID: &str = "meta/boot_id";

/// Fails unless the slave knows the leading master, and has been registered.
pub async fn probe(slave: SocketAddr, work_dir: Option<&Path>) -> Result<(), String> {
    if knows_leader(slave).await && !work_dir.is_some_and(waits_for_id) {
        Ok(())
    } else {
        Err("not registered with a master".to_owned())
    }
}

async fn knows_leader(slave: SocketAddr) -> bool {
    let answer = timeout(ANSWER_TIMEOUT, http::get(slave, "/metrics/snapshot")).await;
    let metrics: Value = match &answer {
        Ok(Ok(metrics)) => serde_json::from_slice(metrics).unwrap_or_default(),
        _ => Value::Null,
    };
    metrics["slave/registered"].as_f64() >= Some(1.0)
}

/// A folder that no slave has used says nothing: `podOverrides` can give the slave another one as an argument.
fn waits_for_id(work_dir: &Path) -> bool {
    work_dir.join(BOOT_ID).exists() && !work_dir.join(LATEST).is_symlink()
}
