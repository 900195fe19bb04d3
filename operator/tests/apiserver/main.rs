//! What the operator writes, and what the API server refuses, tested against a real API server without kubelets.
#![allow(clippy::unwrap_used, clippy::panic)]

mod addresses;
mod backups;
mod chart;
mod conditions;
mod definition;
mod deletion;
mod disks;
mod earlier_releases;
mod events;
mod external;
mod lease;
mod lost_server;
mod lost_state;
mod marathon_app;
mod memory;
mod new_rules;
mod objects;
mod quantities;
mod refused;
mod restricted;
mod rights;
mod server;
mod slaves;
mod users;

use kube::api::PostParams;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_crds::MesosCloud;
use mesoscloud_support::eventually;
use serde_json::Value;
use server::{cloud, create_namespace, wait_for_object};

async fn create_cloud(client: &Client, cloud: &MesosCloud) -> MesosCloud {
    Api::namespaced(client.clone(), &cloud.namespace().unwrap())
        .create(&PostParams::default(), cloud)
        .await
        .unwrap()
}

/// Creates a cloud in a new namespace, and waits until the operator has created all of its objects.
async fn create_and_wait(client: &Client, ns: &str, name: &str, spec: Value) {
    create_namespace(client, ns).await;
    create_cloud(client, &cloud(ns, name, spec)).await;
    // The addresses are reported last.
    let clouds = Api::<MesosCloud>::namespaced(client.clone(), ns);
    wait_for_object(clouds, name, "reports its addresses", |cloud| {
        cloud
            .status
            .as_ref()
            .is_some_and(|status| !status.endpoints.is_empty())
    })
    .await;
}
