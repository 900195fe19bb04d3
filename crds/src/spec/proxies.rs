//! `spec.proxies`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{LocalObjectReference, ResourceRequirements};
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::apps_proxy::AppsProxy;
use super::common::{PodSettings, ServiceType, checked_quantities, resources};

/// The HAProxy Deployments: in front of Mesos (always the leader), Marathon, ZooKeeper and, if you ask for it, the apps.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Proxies {
    /// Number of pods of each proxy. A HorizontalPodAutoscaler can scale above it, but not below.
    #[serde(default = "replicas")]
    #[schemars(range(max = 9))]
    #[x_kube(validation = Rule::new("self >= 1").message("proxies.replicas must be at least 1"))]
    pub replicas: i32,
    /// Image with HAProxy 2.7 or newer. Older versions do not report whether a reload has succeeded.
    #[serde(default = "image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// CPU and memory of each HAProxy.
    #[serde(default = "default_resources")]
    #[schemars(transform = checked_quantities)]
    pub resources: ResourceRequirements,
    /// Milliseconds for which a request waits for a new leader before it gets a 503. Only GET, HEAD and OPTIONS requests wait. With
    /// 0, no request waits. The clients of an app that has no task wait about as long.
    #[serde(default = "hold_timeout")]
    #[schemars(range(min = 0, max = 30000))]
    pub hold_timeout: i32,
    /// The Services in front of the proxies of Mesos, Marathon and ZooKeeper.
    #[serde(default)]
    pub service: ProxyService,
    /// Clients that can connect to the proxies, and to tasks with `slaves.engine: Pod`, as in a NetworkPolicy. If left out, only
    /// the pods of the cloud's own namespace can connect, or anyone if `service.type` publishes the proxies outside of the cluster.
    /// If it is set, published proxies respond only on the nodes where their pods run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(validation = Rule::new(
        "self.all(peer, has(peer.ipBlock) != (has(peer.podSelector) || has(peer.namespaceSelector)))"
    ).message("each entry of proxies.from must have either an ipBlock, or a podSelector, a namespaceSelector or both"))]
    pub from: Vec<NetworkPolicyPeer>,
    /// Secret with the users of the Mesos and Marathon proxies. Each key is a user's name, and its value the password. These
    /// proxies then reject all other clients. The ZooKeeper proxy has no users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("has(self.name) && self.name != ''")
        .message("proxies.users.name must name a Secret"))]
    pub users: Option<LocalObjectReference>,
    /// Secret of type `kubernetes.io/tls`, with which the Mesos and Marathon proxies serve HTTPS. cert-manager creates such
    /// Secrets. A renewed certificate is in use within minutes. Clients need TLS 1.2 or newer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("has(self.name) && self.name != ''")
        .message("proxies.certificate.name must name a Secret"))]
    pub certificate: Option<LocalObjectReference>,
    /// The proxy in front of the apps, which gives each app an address. `apps: {}` enables it, and restarts nothing:
    /// <https://github.com/mesoscloud/operator/blob/HEAD/docs/apps-proxy.md>
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apps: Option<Box<AppsProxy>>,
    /// How the pods are run.
    #[serde(flatten)]
    pub pod: PodSettings,
}

impl Default for Proxies {
    fn default() -> Self {
        Self {
            replicas: replicas(),
            image: image(),
            resources: default_resources(),
            hold_timeout: hold_timeout(),
            service: ProxyService::default(),
            from: Vec::new(),
            users: None,
            certificate: None,
            apps: None,
            pod: PodSettings::default(),
        }
    }
}

/// The Services in front of the proxies.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("self.type != 'ClusterIP' || \
         !(has(self.nodePorts.mesos) || has(self.nodePorts.marathon) || has(self.nodePorts.zookeeper))")
        .message("proxies.service.nodePorts require proxies.service.type NodePort or LoadBalancer")
)]
pub struct ProxyService {
    /// How clients reach the Services.
    ///
    /// - `ClusterIP`: from inside the cluster.
    /// - `NodePort`: also at a port of every node.
    /// - `LoadBalancer`: also through your provider's load balancer.
    #[serde(default, rename = "type")]
    pub type_: ServiceType,
    /// Annotations of the Services, for example for a load balancer.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
    /// Ports of the Services.
    #[serde(default)]
    pub ports: ProxyPorts,
    /// Ports of the Services on every node. If the Services' type has node ports, Kubernetes chooses those that you leave out.
    #[serde(default)]
    pub node_ports: ProxyNodePorts,
}

/// The port of each proxy's Service.
#[derive(KubeSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ProxyPorts {
    /// Port of Mesos, which routes to the leading master.
    #[serde(default = "mesos_port")]
    #[schemars(range(min = 1, max = 65535))]
    pub mesos: i32,
    /// Port of Marathon.
    #[serde(default = "marathon_port")]
    #[schemars(range(min = 1, max = 65535))]
    pub marathon: i32,
    /// Port of ZooKeeper. Mesos and Marathon do not use it: they connect to ZooKeeper directly.
    #[serde(default = "zookeeper_port")]
    #[schemars(range(min = 1, max = 65535))]
    pub zookeeper: i32,
}

impl Default for ProxyPorts {
    fn default() -> Self {
        Self {
            mesos: mesos_port(),
            marathon: marathon_port(),
            zookeeper: zookeeper_port(),
        }
    }
}

/// The port of each proxy on every node.
#[derive(KubeSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new(
        "(!has(self.mesos) || !has(self.marathon) || self.mesos != self.marathon) && \
         (!has(self.mesos) || !has(self.zookeeper) || self.mesos != self.zookeeper) && \
         (!has(self.marathon) || !has(self.zookeeper) || self.marathon != self.zookeeper)"
    ).message("the proxies' node ports must differ from each other")
)]
pub struct ProxyNodePorts {
    /// Node port of the Mesos proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub mesos: Option<i32>,
    /// Node port of the Marathon proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub marathon: Option<i32>,
    /// Node port of the ZooKeeper proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 65535))]
    pub zookeeper: Option<i32>,
}

fn replicas() -> i32 {
    1
}

fn image() -> String {
    "haproxy:3.0.11".to_owned()
}

fn default_resources() -> ResourceRequirements {
    resources("50m", "32Mi", "256Mi")
}

fn hold_timeout() -> i32 {
    5000
}

fn mesos_port() -> i32 {
    5050
}

fn marathon_port() -> i32 {
    8080
}

fn zookeeper_port() -> i32 {
    2181
}
