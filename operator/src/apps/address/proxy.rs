//! Asks the apps proxy how it serves the apps.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use mesoscloud_common::app::routes::{ROUTES_PATH, Routes};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::names::{NAME_LABEL, PROXY_AGENT_PORT, SELECTOR, workload};
use mesoscloud_common::http;
use mesoscloud_crds::MesosCloud;
use tokio::time::timeout;

use crate::runtime::pages::list;
use crate::runtime::store::Watched;
use crate::state::member::{address, is_ready, is_terminating};

/// Time limit for one agent's response.
const TIMEOUT: Duration = Duration::from_secs(6);
/// Most agents that are asked in one pass.
const MOST_ATTEMPTS: usize = 2;
/// Longest response in bytes that is parsed. Users can run their own pods with the proxy's labels.
const LONGEST_RESPONSE_BYTES: usize = 8 << 20;

/// The routes, according to the first pod of the proxy that responds.
pub async fn routes(client: &Client, cloud: &MesosCloud) -> kube::Result<Option<Routes>> {
    let pods = Api::<Watched<Pod>>::namespaced(client.clone(), &cloud.namespace().unwrap_or_default());
    let name = workload(&cloud.name_any(), Component::AppsProxy);
    let ours = ListParams::default().labels(&format!("{SELECTOR},{NAME_LABEL}={name}"));
    let pods = list(&pods, ours, 20)
        .await?
        .into_iter()
        .filter_map(|pod| pod.read().ok());
    let serving = pods.filter(|pod| is_ready(pod) && !is_terminating(pod));
    let agents: Vec<_> = serving
        .filter_map(|pod| address(&pod, PROXY_AGENT_PORT))
        .collect();
    for agent in agents.into_iter().take(MOST_ATTEMPTS) {
        let read = async {
            let text = timeout(TIMEOUT, http::get(agent, ROUTES_PATH)).await??;
            if text.len() > LONGEST_RESPONSE_BYTES {
                return Err("the response is too long".into());
            }
            Ok::<Routes, http::Error>(message::read(&text)?)
        };
        match read.await {
            Ok(routes) => return Ok(Some(routes)),
            Err(error) => tracing::debug!(%agent, %error, "the apps proxy does not report its routes"),
        }
    }
    Ok(None)
}
