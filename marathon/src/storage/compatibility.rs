//! Whether this program may use what is in ZooKeeper.
//!
//! A release that only adds fields or nodes stays compatible: older ones ignore them, and drop the fields when they write a record. A
//! release whose data they would damage increases [`REVISION`], and writes it to the node `oldest-writer` before anything else. Release
//! 1ae1563 does not know that node, and is stopped by [`crate::engine::stored::downgrade`].

use mesoscloud_marathon_api::stored::own::OLDEST_WRITER;
use zookeeper_client as zk;

use super::error::StorageError;
use super::zookeeper::Ensemble;

/// The revision of the stored data that this program understands.
const REVISION: u32 = 1;

/// Fails if a newer release has stored data that this one would damage.
pub async fn check_revision(client: &zk::Client, ensemble: &Ensemble) -> Result<(), StorageError> {
    let path = format!("{}/{OLDEST_WRITER}", ensemble.state_path());
    let content = match client.get_data(&path).await {
        Err(zk::Error::NoNode) => return Ok(()),
        read => read?.0,
    };
    match String::from_utf8_lossy(&content).trim().parse::<u32>() {
        Ok(oldest) if oldest > REVISION => Err(StorageError::Incompatible(format!(
            "ZooKeeper has data of a newer release of this Marathon: {path} requires revision {oldest}, and this one has revision \
             {REVISION}. It has changed nothing. Start the newer release again, or restore a backup from before the upgrade"
        ))),
        Ok(_) => Ok(()),
        Err(_) => {
            tracing::warn!("ignoring {path} in ZooKeeper, which does not contain a number");
            Ok(())
        }
    }
}
