//! The proxy's configuration, as the operator last wrote it.

use std::collections::BTreeMap;

use futures::StreamExt as _;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client};
use mesoscloud_common::api_server;
use mesoscloud_common::cloud::message;
use mesoscloud_common::login::Login;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::haproxy::{CFG_KEY, ProxyState, STATE_KEY};

/// The desired configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Desired {
    /// HAProxy's file.
    pub cfg: String,
    /// What the agent has to know about it.
    pub state: ProxyState,
    /// HAProxy's certificate with its key, where it has one. It comes from a Secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// The passwords and certificates for an external estate. They come from a Secret.
    #[serde(default)]
    pub login: Login,
    /// Further files that the configuration names, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
}

impl Desired {
    /// Reads a ConfigMap; `None` if it is not one of the operator's.
    fn of(config_map: &ConfigMap) -> Option<Self> {
        let data = config_map.data.as_ref()?;
        let state = message::read(data.get(STATE_KEY)?.as_bytes());
        Some(Self {
            cfg: data.get(CFG_KEY)?.clone(),
            state: state
                .inspect_err(|error| tracing::warn!(%error, "{STATE_KEY} cannot be read"))
                .ok()?,
            certificate: None,
            login: Login::default(),
            files: BTreeMap::new(),
        })
    }
}

/// Watches one ConfigMap indefinitely. While it or the API server is not available, the last content is kept.
///
/// It is not mounted, because a mounted ConfigMap is updated only after a minute or more.
pub async fn follow(client: Client, namespace: &str, name: &str, desired: watch::Sender<Option<Desired>>) {
    let only = api_server::watch().fields(&format!("metadata.name={name}"));
    let events = watcher(Api::<ConfigMap>::namespaced(client, namespace), only)
        .default_backoff()
        .applied_objects();
    let mut events = std::pin::pin!(events);
    while let Some(event) = events.next().await {
        match event.map(|config_map| Desired::of(&config_map)) {
            Ok(Some(read)) => drop(desired.send_replace(Some(read))),
            Ok(None) => tracing::warn!(
                name,
                "the ConfigMap holds no proxy configuration, keeping the previous one"
            ),
            Err(error) => {
                tracing::warn!(name, %error, "failed to watch the ConfigMap, keeping the previous configuration");
            }
        }
    }
}
