//! What the apps proxy has beside, or instead of, the parts of the other proxies.

use mesoscloud_common::cloud::names::{APPS_HTTP_PORT, PROXY_AGENT_PORT};
use mesoscloud_common::reach::{Cluster, Networks};
use mesoscloud_crds::spec::{AppsProxy, PortRange};
use mesoscloud_sidecars::haproxy::{self, ADMIN_PORT, AppsSettings, Kind, ProxyConfig};
use serde_json::Value;

use crate::objects::inputs::Inputs;
use crate::objects::network::{self, admit, port, ports};

/// Completes the configuration of the apps proxy, and returns that of any other as it is. `reach` limits the tasks of an external cluster.
pub fn complete(inputs: &Inputs<'_>, config: ProxyConfig, reach: Option<(Networks, Cluster)>) -> ProxyConfig {
    match &inputs.cloud.spec.proxies.apps {
        Some(apps) if config.state.kind == Kind::Apps => {
            let domain = apps.domain.clone();
            haproxy::apps::config(config.state, AppsSettings { domain, reach })
        }
        _ => config,
    }
}

/// Admits the apps' clients and the tasks to every port that can lead to an app. Statistics, metrics and routes are only for the cloud's own
/// clients, and the operator.
pub fn admitted(inputs: &Inputs<'_>, apps: &AppsProxy) -> Vec<Value> {
    let served = [(1, ADMIN_PORT - 1), (APPS_HTTP_PORT, u16::MAX.into())];
    let served = served.map(|(begin, end)| ports(PortRange { begin, end }));
    vec![
        admit(network::clients_of(&apps.from, apps.service.type_), &served),
        admit(inputs.slaves.clone(), &served),
        admit(
            network::clients(inputs),
            &[port(ADMIN_PORT), port(PROXY_AGENT_PORT)],
        ),
        admit(network::operator(inputs), &[port(PROXY_AGENT_PORT)]),
    ]
}
