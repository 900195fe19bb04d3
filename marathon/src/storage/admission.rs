//! Whether this Marathon may stand for election where an original is, or was.

use mesoscloud_marathon_api::stored::original::{FENCE, STORAGE_VERSION};
use mesoscloud_marathon_api::stored::record::decode;
use mesoscloud_marathon_api::takeover::{MARK_NODE, Mark, Phase};
use zookeeper_client as zk;

use super::error::StorageError;
use super::zookeeper::Ensemble;

/// Reads the node [`MARK_NODE`].
pub fn read_mark(data: Option<&[u8]>) -> Result<Option<Mark>, String> {
    let mark = data.filter(|data| !data.is_empty()).map(decode).transpose();
    mark.map_err(|error| {
        format!(
            "ZooKeeper's node {MARK_NODE} below the path of --zk cannot be read, because {error}; use the release that wrote it, or \
             restore a backup"
        )
    })
}

/// Fails if the original may have led after the takeover. It writes its storage version when it does, so a missing one is no sign of that.
pub fn check_fence(storage_version: Option<&[u8]>) -> Result<(), String> {
    match storage_version {
        None | Some(FENCE) => Ok(()),
        Some(_) => Err(format!(
            "ZooKeeper has a takeover whose fence is gone, so the original may have changed apps and tasks since. To continue with the \
             original's data, run `mesoscloud-marathon takeover revert`; to discard that data, stop the original and delete the nodes \
             state and {MARK_NODE} below the path of --zk"
        )),
    }
}

/// Fails if a takeover forbids this Marathon to lead. Returns whether there is one.
pub fn check_takeover(mark: Option<&[u8]>, storage_version: Option<&[u8]>) -> Result<bool, String> {
    match read_mark(mark)?.map(|mark| mark.phase) {
        None => Ok(false),
        Some(Phase::Committed) => check_fence(storage_version).map(|()| true),
        Some(Phase::Void | Phase::Prepared) => Err(
            "ZooKeeper has a takeover that is not complete, so the original's data is still authoritative, and this Marathon has changed \
             nothing. Complete it with `mesoscloud-marathon takeover`, or start the original again"
                .to_owned(),
        ),
    }
}

/// Fails if the original's data is what counts. It is left alone.
pub async fn check_admission(client: &zk::Client, ensemble: &Ensemble) -> Result<(), StorageError> {
    let read = async |name: &str| match client.get_data(&format!("{}/{name}", ensemble.path)).await {
        Err(zk::Error::NoNode) => Ok(None),
        read => read.map(|(data, _)| Some(data)),
    };
    let mark = read(MARK_NODE).await?;
    let storage_version = match mark {
        Some(_) => read(STORAGE_VERSION).await?,
        None => None,
    };
    let is_taken_over = check_takeover(mark.as_deref(), storage_version.as_deref());
    let is_taken_over = is_taken_over.map_err(StorageError::Incompatible)?;
    match (client.check_stat(&ensemble.state_path()).await?, is_taken_over) {
        (Some(_), _) => Ok(()),
        (None, false) => check_no_original_apps(client, ensemble).await,
        (None, true) => Err(StorageError::Incompatible(format!(
            "ZooKeeper has a takeover whose records are gone, in {}. Restore a backup, or return to the original with `mesoscloud-marathon \
             takeover revert`",
            ensemble.state_path()
        ))),
    }
}

/// Fails if the original has apps here.
async fn check_no_original_apps(client: &zk::Client, ensemble: &Ensemble) -> Result<(), StorageError> {
    let list = async |path: String| match client.list_children(&path).await {
        Err(zk::Error::NoNode) => Ok(Vec::new()),
        listed => listed,
    };
    let path = format!("{}/state", ensemble.path);
    let names = list(path.clone()).await?;
    // Marathon up to 1.4 stores everything in one directory, newer ones in directories of directories.
    let mut has_apps = names
        .iter()
        .any(|name| name.starts_with("app:") || name.starts_with("task:"));
    for directory in ["apps", "instance", "pods"] {
        for inner in list(format!("{path}/{directory}")).await? {
            has_apps |= !list(format!("{path}/{directory}/{inner}")).await?.is_empty();
        }
    }
    if has_apps {
        return Err(StorageError::Incompatible(format!(
            "ZooKeeper has apps of the original Marathon, in {path}. This Marathon has changed nothing. To take them over, start the \
             original again, and run `mesoscloud-marathon takeover`"
        )));
    }
    Ok(())
}
