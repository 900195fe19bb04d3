//! Reads and sets the annotations of a cloud that control the operator.

use anyhow::Result;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use mesoscloud_common::cloud::names::PAUSED_ANNOTATION;
use mesoscloud_crds::MesosCloud;
use serde_json::{Value, json};

use super::cloud::Cloud;

/// The field manager of the annotations. Flux removes those of kubectl's own field managers.
const BY_HAND: &str = "manual";

/// Whether the operator leaves the cloud as it is.
pub fn is_paused(cloud: &MesosCloud) -> bool {
    let paused = cloud.annotations().get(PAUSED_ANNOTATION);
    paused.is_some_and(|paused| paused == "true")
}

/// Sets annotations of the cloud, and removes those that are null.
pub async fn annotate(cloud: &Cloud, annotations: Value) -> Result<()> {
    let params = PatchParams {
        field_manager: Some(BY_HAND.to_owned()),
        ..PatchParams::default()
    };
    let change = Patch::Merge(json!({"metadata": {"annotations": annotations}}));
    let clouds = cloud.api::<MesosCloud>();
    clouds.patch(&cloud.object.name_any(), &params, &change).await?;
    Ok(())
}
