//! Removes folders that slaves have left on nodes, when no slave uses them any more.

use std::sync::Arc;

use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::batch::v1::Job;
use k8s_openapi::api::core::v1::Pod;
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};

use super::context::Context;
use crate::runtime::written::CloudRef;

/// Removes folders of nodes that are no longer used, according to the pods and DaemonSets of a cloud. `live` is the UID of the cloud,
/// unless it is being deleted or no longer exists. The Jobs are created in the background.
pub fn remove_unused_folders(
    ctx: &Context,
    cloud: &CloudRef,
    live: Option<&str>,
    pods: &[Arc<Pod>],
    sets: &[Arc<DaemonSet>],
) {
    let Some(namespace) = &cloud.namespace else { return };
    let mut memories = ctx.memories.folders();
    let folders = memories.entry(cloud.clone()).or_default();
    let removals = folders.update(namespace, &cloud.name, live, pods, sets);
    if folders.is_empty() {
        memories.remove(cloud);
    }
    if !removals.is_empty() {
        tokio::spawn(create(ctx.client.clone(), namespace.clone(), removals));
    }
}

async fn create(client: Client, namespace: String, jobs: Vec<Job>) {
    let api: Api<Job> = Api::namespaced(client, &namespace);
    for job in jobs {
        let name = job.name_any();
        match api.create(&PostParams::default(), &job).await {
            Ok(_) => tracing::info!(
                namespace,
                name,
                "removing a work directory of slaves from its node"
            ),
            // Another operator has created it.
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            // The namespace may have been deleted with the cloud.
            Err(error) => {
                tracing::warn!(namespace, name, %error, "failed to remove a work directory of slaves from its node");
            }
        }
    }
}
