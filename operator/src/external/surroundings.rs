//! Resolves names, and checks their addresses: they must be outside the cluster, in a network that the operator may connect to.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use ipnet::Ipv4Net;
use k8s_openapi::api::core::v1::{Node, Pod, Service};
use k8s_openapi::api::networking::v1::ServiceCIDR;
use kube::api::{ListParams, PostParams};
use kube::{Api, Client};
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::lock;
use serde_json::json;
use tokio::net::lookup_host;
use tokio::time::timeout;

use mesoscloud_common::reach::{Cluster, Destination, Networks, admit};

/// Longest wait for a name server.
const PATIENCE: Duration = Duration::from_secs(5);
/// How long answers of the API server are cached: an administrator may add a network for Services, and a pod may get an address that was
/// free.
const CACHED_FOR: Duration = Duration::from_secs(300);
/// The words before the network of Services in the API server's refusal of an address outside it.
const SERVICE_RANGE: &str = "The range of valid IPs is ";

/// What decides whether an address is allowed.
pub struct Surroundings {
    client: Client,
    /// The networks that estates may be in.
    pub networks: Networks,
    /// The only namespace whose pods the operator sees; `None` for all.
    watched_namespace: Option<String>,
    /// The networks of the nodes' pods.
    pods: Mutex<Vec<Ipv4Net>>,
    services: Mutex<Option<(Instant, Vec<Ipv4Net>)>>,
    /// Whether a pod has an address, and the time of that answer.
    pods_at: Mutex<HashMap<Ipv4Addr, (Instant, bool)>>,
}

impl Surroundings {
    /// Allows addresses in these networks.
    pub fn new(client: Client, networks: Networks, watched_namespace: Option<String>) -> Self {
        Self {
            client,
            networks,
            watched_namespace,
            pods: Mutex::default(),
            services: Mutex::default(),
            pods_at: Mutex::default(),
        }
    }

    /// Updates the networks of pods from these nodes.
    pub fn note_nodes(&self, nodes: &[Arc<Node>]) {
        *lock(&self.pods) = pod_networks(nodes);
    }

    /// The cluster's networks. While they are unknown, the operator connects to nothing. `namespace` has one of the operator's clouds:
    /// Kubernetes before 1.33 is asked there.
    pub async fn cluster(&self, namespace: &str) -> Result<Cluster, Finding> {
        let known = lock(&self.services).clone();
        let known = known.filter(|(since, _)| since.elapsed() < CACHED_FOR);
        let services = if let Some((_, services)) = known {
            services
        } else {
            let services = service_networks(&self.client, namespace).await.map_err(unknown)?;
            *lock(&self.services) = Some((Instant::now(), services.clone()));
            services
        };
        let pods = lock(&self.pods).clone();
        Ok(Cluster { pods, services })
    }

    /// All addresses of `host:port`, sorted, unless one of them is refused.
    pub async fn find(&self, name: &str, cluster: &Cluster) -> Result<Vec<Destination>, Finding> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".-_:".contains(c);
        if !name.chars().all(is_allowed) {
            let message = format!("{name:?} is not host:port");
            return Err(Finding::new(reason::UNREACHABLE, message));
        }
        let found = timeout(PATIENCE, lookup_host(name)).await;
        let found = found.unwrap_or_else(|_| Err(std::io::ErrorKind::TimedOut.into()));
        let unresolved = |error| format!("the operator cannot resolve {name}: {error}");
        let found = found.map_err(|error| Finding::new(reason::UNREACHABLE, unresolved(error)))?;
        let mut destinations = Vec::new();
        for address in of_one_family(found) {
            destinations.push(self.admit(name, address, cluster).await?);
        }
        Ok(destinations)
    }

    /// Checks an address of this name.
    pub async fn admit(
        &self,
        name: &str,
        address: SocketAddr,
        cluster: &Cluster,
    ) -> Result<Destination, Finding> {
        let mut cluster = cluster.clone();
        cluster.pods.extend(self.pod_at(address.ip()).await?);
        admit(address, &self.networks, &cluster).map_err(|refusal| {
            let message = format!(
                "the operator does not connect to {name}: {} {refusal}",
                address.ip()
            );
            Finding::new(reason::ADDRESS_REFUSED, message)
        })
    }

    /// This address as a network, if a pod has it. With many network plugins, pods have addresses that no node lists.
    async fn pod_at(&self, ip: IpAddr) -> Result<Option<Ipv4Net>, Finding> {
        let IpAddr::V4(ip) = ip.to_canonical() else {
            return Ok(None);
        };
        let known = lock(&self.pods_at).get(&ip).copied();
        if let Some((_, is_pods)) = known.filter(|(since, _)| since.elapsed() < CACHED_FOR) {
            return Ok(is_pods.then(|| ip.into()));
        }
        let pods: Api<Pod> = match &self.watched_namespace {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        };
        // From the API server's cache, because it has to look at every pod.
        let with_address = format!("status.podIP={ip}");
        let with_address = ListParams::default().match_any().fields(&with_address);
        let pods = pods.list(&with_address).await.map_err(unknown)?;
        // Pods on their node's network have the node's address.
        let has_own_address = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.host_network) != Some(true);
        let is_pods = pods.iter().any(has_own_address);
        let mut known = lock(&self.pods_at);
        known.retain(|_, (since, _)| since.elapsed() < CACHED_FOR);
        known.insert(ip, (Instant::now(), is_pods));
        Ok(is_pods.then(|| ip.into()))
    }
}

fn unknown(error: impl Display) -> Finding {
    let message = format!(
        "the operator does not connect to any external address, because the API server does not report the cluster's own \
         addresses: {error}"
    );
    Finding::new(reason::UNREACHABLE, message)
}

/// Only the IPv4 addresses, if there are any, because Mesos needs IPv4.
fn of_one_family(found: impl Iterator<Item = SocketAddr>) -> BTreeSet<SocketAddr> {
    let is_v4 = |address: &SocketAddr| address.ip().to_canonical().is_ipv4();
    let (v4, others): (BTreeSet<_>, BTreeSet<_>) = found.partition(is_v4);
    if v4.is_empty() { others } else { v4 }
}

/// The networks that the nodes have for their pods.
fn pod_networks(nodes: &[Arc<Node>]) -> Vec<Ipv4Net> {
    let specs = nodes.iter().filter_map(|node| node.spec.as_ref());
    let networks = specs.flat_map(|spec| spec.pod_cidrs.iter().flatten());
    let networks: Vec<_> = networks.filter_map(|network| network.parse().ok()).collect();
    Ipv4Net::aggregate(&networks)
}

/// The networks of the cluster's Services. Kubernetes before 1.33 has no object for them: there, only the refusal of a Service at an address
/// outside them names them. That request is a dry run, so nothing is created.
async fn service_networks(client: &Client, namespace: &str) -> Result<Vec<Ipv4Net>, String> {
    let networks = Api::<ServiceCIDR>::all(client.clone());
    match networks.list(&ListParams::default()).await {
        // The API server has not created the first one yet.
        Ok(all) if all.items.is_empty() => return Err("it does not list a Service network yet".to_owned()),
        Ok(all) => {
            let specs = all.items.into_iter().filter_map(|network| network.spec);
            let networks = specs.flat_map(|spec| spec.cidrs.unwrap_or_default());
            return Ok(networks.filter_map(|network| network.parse().ok()).collect());
        }
        Err(kube::Error::Api(status)) if status.code == 404 => {}
        Err(error) => return Err(error.to_string()),
    }
    let nowhere = json!({
        "metadata": {"generateName": "mesoscloud-"}, "spec": {"clusterIP": "0.0.0.0", "ports": [{"port": 1}]},
    });
    let nowhere = serde_json::from_value(nowhere).map_err(|error| error.to_string())?;
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    let services = Api::<Service>::namespaced(client.clone(), namespace);
    let answer = match services.create(&dry_run, &nowhere).await {
        Err(error) => error.to_string(),
        Ok(_) => "it accepted a dry run of a Service at 0.0.0.0".to_owned(),
    };
    range_in(&answer).map(|network| vec![network]).ok_or(answer)
}

fn range_in(message: &str) -> Option<Ipv4Net> {
    let (_, range) = message.split_once(SERVICE_RANGE)?;
    let end = range.find(|c: char| !(c.is_ascii_digit() || "./".contains(c)));
    range[..end.unwrap_or(range.len())].parse().ok()
}

#[cfg(test)]
mod tests {
    use axum::extract::State;
    use axum::http::{Method, StatusCode, Uri};
    use axum::{Json, Router};
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_networks_of_pods_are_those_of_the_nodes() {
        let node = |networks: Value| {
            Arc::new(serde_json::from_value(json!({"metadata": {}, "spec": {"podCIDRs": networks}})).unwrap())
        };
        let nodes = [
            node(json!(["10.244.0.0/24", "fd00::/64"])),
            node(json!(["10.244.1.0/24"])),
            node(json!(null)),
        ];
        assert_eq!(pod_networks(&nodes), ["10.244.0.0/23".parse().unwrap()]);
    }

    /// An API server, older than 1.33 or newer.
    async fn answer(State(is_old): State<bool>, method: Method, uri: Uri) -> (StatusCode, Json<Value>) {
        let refused = |code: u16, message: &str| {
            let status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": message, "code": code});
            (StatusCode::from_u16(code).unwrap(), Json(status))
        };
        if method == Method::POST {
            assert!(uri.to_string().contains("dryRun=All"), "{uri}");
            return refused(
                422,
                "Service \"x\" is invalid: spec.clusterIPs: Invalid value: []string{\"0.0.0.0\"}: failed to allocate IP 0.0.0.0: \
                 the provided IP (0.0.0.0) is not in the valid range. The range of valid IPs is 10.96.0.0/12",
            );
        }
        if is_old {
            return refused(404, "the server could not find the requested resource");
        }
        let network =
            json!({"metadata": {"name": "kubernetes"}, "spec": {"cidrs": ["10.96.0.0/12", "fd00::/108"]}});
        let list = json!({"kind": "ServiceCIDRList", "apiVersion": "networking.k8s.io/v1", "metadata": {}, "items": [network]});
        (StatusCode::OK, Json(list))
    }

    #[tokio::test]
    async fn old_and_new_api_servers_report_the_network_of_services() {
        for is_old in [true, false] {
            let api_server = Router::new().fallback(answer).with_state(is_old);
            let client = Client::new(api_server, "estate");
            let networks = service_networks(&client, "estate").await.unwrap();
            assert_eq!(networks, ["10.96.0.0/12".parse().unwrap()], "{is_old}");
        }
    }
}
