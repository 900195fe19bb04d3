//! Writes an archive, and decides whether a cloud's state is worth one.

use anyhow::Result;
use kube::ResourceExt as _;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::MesosCloud;

use super::archive::{Contents, Manifest};
use super::mark::Mark;
use super::objects;
use super::snapshot::Snapshot;
use super::storage::place::Place;
use crate::cluster::cloud::Cloud;

/// Writes an archive with these nodes and the cloud's objects. Returns its checksum, and the names of the Secrets that are left out.
pub async fn write(
    place: &Place,
    cloud: &Cloud,
    path: &str,
    nodes: &Snapshot,
    with_secrets: bool,
) -> Result<(String, Vec<String>)> {
    let (objects, left_out) = objects::collect(cloud, with_secrets).await?;
    let (name, namespace) = (cloud.object.name_any(), cloud.object.namespace());
    let manifest = Manifest::new(name, namespace.unwrap_or_default(), path.to_owned());
    let contents = Contents::new(manifest, &objects, nodes).await?;
    let checksum = contents.manifest.checksum();
    place.write(cloud, contents).await?;
    Ok((checksum, left_out))
}

/// Why ZooKeeper does not have the state that the cloud should have, with the remedy.
pub fn wrong_state(cloud: &MesosCloud) -> Option<String> {
    if let Some(mark) = Mark::of(cloud) {
        return Some(format!("{}: {}", mark.problem(), Mark::REMEDY));
    }
    let mut conditions = cloud.status.iter().flat_map(|status| &status.conditions);
    let lost = conditions.find(|condition| condition.reason == reason::STATE_LOST);
    lost.map(|lost| lost.message.clone())
}
