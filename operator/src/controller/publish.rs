//! Writes the status of clouds.

use std::borrow::Cow;

use k8s_openapi::jiff::Timestamp;
use kube::api::{ApiResource, Patch, PatchParams};
use kube::core::Object;
use kube::{Api, Client, Resource as _, ResourceExt as _};
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_crds::{MesosCloud, MesosCloudStatus};
use serde::de::IgnoredAny;
use serde_json::json;

use super::events::publish_changes;
use crate::runtime::events::Publisher;
use crate::runtime::written::WrittenCloud;
use crate::status::Report;

/// Writes the status of a cloud that follows from `report` at `now`, and publishes events about its changes. Returns the status.
pub async fn publish(
    client: &Client,
    events: &Publisher,
    cloud: &MesosCloud,
    report: &Report,
    now: Timestamp,
) -> kube::Result<MesosCloudStatus> {
    let name = cloud.name_any();
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
    let mut cloud = Cow::Borrowed(cloud);
    loop {
        let status = report.status(&cloud, now);
        if cloud.status.as_ref() == Some(&status) {
            return Ok(status);
        }
        let patch = json!({
            "apiVersion": MesosCloud::api_version(&()),
            "kind": MesosCloud::kind(&()),
            "metadata": {"resourceVersion": cloud.metadata.resource_version},
            "status": status,
        });
        let params = PatchParams::apply("mesoscloud-operator/status").force();
        match clouds.patch_status(&name, &params, &Patch::Apply(&patch)).await {
            Ok(_) => {
                let before = cloud.status.clone().unwrap_or_default();
                publish_changes(events, &cloud, &before, &status).await;
                return Ok(status);
            }
            // The cloud was deleted in the meantime.
            Err(kube::Error::Api(refusal)) if refusal.code == 404 => return Ok(status),
            // The pass began with an outdated MesosCloud, for example without the status of the previous pass. Compared with an older
            // status, each change would be reported twice.
            Err(kube::Error::Api(refusal)) if refusal.code == 409 => {
                let current = clouds.get_opt(&name).await?;
                let Some(current) = current.filter(|current| current.uid() == cloud.uid()) else {
                    return Ok(status);
                };
                let cloud = cloud.to_mut();
                cloud.metadata.resource_version = current.metadata.resource_version;
                cloud.status = current.status;
            }
            Err(error) => {
                events.explain_refused_status(cloud.as_ref(), &error).await;
                return Err(error);
            }
        }
    }
}

/// Reports a MesosCloud that cannot be read, for example because it is from another version. Its objects stay as they are.
pub async fn refuse_unreadable(
    client: &Client,
    events: &Publisher,
    object: &WrittenCloud,
    error: &str,
) -> kube::Result<()> {
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    tracing::warn!(namespace, name, error, "unreadable MesosCloud");
    let resource = ApiResource::erase::<MesosCloud>(&());
    let clouds =
        Api::<Object<IgnoredAny, MesosCloudStatus>>::namespaced_with(client.clone(), &namespace, &resource);
    let Some(found) = clouds.get_opt(&name).await? else {
        return Ok(());
    };
    let message = format!("this MesosCloud cannot be read and is left as it is: {error}");
    let report = Report::unmanaged(Finding::new(reason::INVALID_SPEC, message.clone()));
    let before = found.status.unwrap_or_default();
    let status = report.status_after(before.clone(), found.metadata.generation, Timestamp::now());
    if status != before {
        events.publish(object, "Unreadable", true, message).await;
        // Server-side apply would need a valid object.
        let patch = json!({"status": {
            "observedGeneration": status.observed_generation, "conditions": status.conditions,
        }});
        let (params, patch) = (PatchParams::default(), Patch::Merge(&patch));
        clouds.patch_status(&name, &params, &patch).await?;
    }
    Ok(())
}
