//! How full the disk of a slave with `engine: Pod` is. Its guard measures that, and the operator asks for it.

use serde::{Deserialize, Serialize};

use super::message::Message;

/// Where the guard responds with the [`DiskUsage`].
pub const DISK_PATH: &str = "/disk";
/// The directory with the images and containers of the Docker engine in a slave's pod.
pub const DOCKER_DATA_DIR: &str = "/var/lib/docker";
/// The guard's variable with the pod's limit in bytes. Only a guard that has it looks after the disk.
pub const DISK_LIMIT_VARIABLE: &str = "MESOSCLOUD_DISK_LIMIT";

/// The usage after the guard has removed what it can.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DiskUsage {
    /// In percent of the pod's limit for `ephemeral-storage`.
    pub percent_of_limit: u64,
    /// How full the file system is, which the slave usually shares with its node.
    pub percent_of_file_system: u64,
}

impl Message for DiskUsage {
    const VERSION: u32 = 1;
}
