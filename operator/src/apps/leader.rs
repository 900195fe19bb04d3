//! Finds the Marathon to which the apps of a cloud are sent, including the values of Secrets.

use std::net::SocketAddr;

use k8s_openapi::api::core::v1::Pod;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::names::{MARATHON_PORT, is_member};
use mesoscloud_common::login::Access;
use mesoscloud_common::marathon::Marathon;
use mesoscloud_crds::MesosCloud;

use super::rivals::are_known;
use crate::external::Estates;
use crate::state::member::address;

/// The Marathon that leads, if one does.
pub async fn leading_marathon(
    client: &Client,
    http: &reqwest::Client,
    estates: &Estates,
    cloud: &MesosCloud,
) -> kube::Result<Option<Marathon>> {
    let access = if cloud.spec.external.is_some() {
        // It gets nothing until it is known which other clouds share this Marathon.
        let access = estates.marathon(&ObjectRef::from_obj(cloud).into_kind_unchecked(()));
        access.filter(|_| are_known(cloud))
    } else {
        let address = leading_member(client, cloud).await?;
        address.map(|address| Access::new(address, http.clone()))
    };
    Ok(access.map(Marathon::new))
}

/// The address of the cloud's own Marathon that leads.
///
/// Every task of a cloud can write to its ZooKeeper, so the leader there is used only if it names a member. The address is that of the
/// member's pod, because users cannot choose it, while a Service can be an alias for any host.
async fn leading_member(client: &Client, cloud: &MesosCloud) -> kube::Result<Option<SocketAddr>> {
    let leader = cloud
        .status
        .as_ref()
        .and_then(|status| status.leaders.marathon.as_ref());
    let Some(leader) =
        leader.filter(|leader| is_member(&leader.name, &cloud.name_any(), Component::Marathon))
    else {
        return Ok(None);
    };
    let pods = Api::<Pod>::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
    // The address of a pod that has ended may already belong to another pod.
    let is_running =
        |pod: &Pod| pod.status.as_ref().and_then(|status| status.phase.as_deref()) == Some("Running");
    let pod = pods.get_opt(&leader.name).await?.filter(is_running);
    Ok(pod.and_then(|pod| address(&pod, MARATHON_PORT)))
}

#[cfg(test)]
mod tests {
    use axum::{Json, Router};
    use serde_json::json;

    use super::*;
    use crate::state::fixtures::reported_cloud;

    #[tokio::test]
    async fn only_a_running_member_of_the_cloud_can_lead() {
        let ip = "10.0.0.7";
        let running = json!({"phase": "Running", "podIP": ip});
        for (leader, pod, expected) in [
            ("blue-marathon-0", &running, Some("10.0.0.7:8080")),
            ("blue-marathon-0", &json!({"phase": "Failed", "podIP": ip}), None),
            ("blue-marathon-0", &json!({"phase": "Running"}), None),
            ("blue-master-0", &running, None),
            ("red-marathon-0", &running, None),
            ("red-marathon-0.theirs.svc.cluster.local", &running, None),
            ("blue-marathon-0.theirs.svc.cluster.local", &running, None),
            ("10.0.0.7", &running, None),
        ] {
            let leaders = json!({"marathon": {"name": leader, "address": ip}});
            let cloud = reported_cloud(json!({}), json!({"leaders": leaders}));
            let pod = Json(json!({"metadata": {}, "status": pod}));
            let client = Client::new(Router::new().fallback(async move || pod), "estate");
            let leading = leading_member(&client, &cloud).await;
            let leading = leading.unwrap().map(|address| address.to_string());
            assert_eq!(leading.as_deref(), expected, "{leader}");
        }
    }
}
