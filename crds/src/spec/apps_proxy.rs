//! `spec.proxies.apps`.

use std::collections::BTreeMap;

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::common::ServiceType;

/// The proxy in front of the apps.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AppsProxy {
    /// Domain of the apps' default host names. The app `/shop/web` has the name `web.shop.DOMAIN` on the proxy's HTTP port.
    #[serde(default = "domain")]
    #[schemars(length(min = 1, max = 128))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z0-9]+([.-][a-z0-9]+)*$')")
        .message("proxies.apps.domain must be a domain name in lower case, such as apps.example.com"))]
    pub domain: String,
    /// Clients that can connect to the apps through this proxy, as in a NetworkPolicy. This gives them no access to Marathon. If
    /// left out, only the pods of the cloud's own namespace can connect, or anyone if `service.type` publishes the proxy. The cloud's
    /// tasks are always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(validation = Rule::new(
        "self.all(peer, has(peer.ipBlock) != (has(peer.podSelector) || has(peer.namespaceSelector)))"
    ).message("each entry of proxies.apps.from must have either an ipBlock, or a podSelector, a namespaceSelector or both"))]
    pub from: Vec<NetworkPolicyPeer>,
    /// The Service of the proxy's HTTP port, which routes by host.
    #[serde(default)]
    pub service: AppsService,
}

impl Default for AppsProxy {
    fn default() -> Self {
        Self {
            domain: domain(),
            from: Vec::new(),
            service: AppsService::default(),
        }
    }
}

/// The Service of the apps proxy's HTTP port.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("self.type != 'ClusterIP' || !has(self.nodePort)")
        .message("proxies.apps.service.nodePort requires proxies.apps.service.type NodePort or LoadBalancer")
)]
pub struct AppsService {
    /// How clients reach the Service. Publishing it publishes every app under its default host name.
    ///
    /// - `ClusterIP`: from inside the cluster.
    /// - `NodePort`: also at a port of every node.
    /// - `LoadBalancer`: also through your provider's load balancer.
    #[serde(default, rename = "type")]
    pub type_: ServiceType,
    /// Annotations of the Service, for example for a load balancer.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// Port of the Service.
    #[serde(default = "port")]
    #[schemars(range(min = 1, max = 65535))]
    pub port: i32,
    /// Port of the Service on every node. If its type has node ports and you leave this out, Kubernetes chooses one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: Option<i32>,
}

impl Default for AppsService {
    fn default() -> Self {
        Self {
            type_: ServiceType::default(),
            annotations: BTreeMap::new(),
            port: port(),
            node_port: None,
        }
    }
}

fn domain() -> String {
    "marathon.mesos".to_owned()
}

fn port() -> i32 {
    80
}
