//! The nodes of a cluster, what runs on them, and how much room they have for a cloud.

use k8s_openapi::api::core::v1::{ConfigMap, Node, Pod};
use kube::api::ListParams;
use kube::{Api, Client};
use mesoscloud_crds::spec::{MesosCloudSpec, PodSettings};
use tokio::join;

use super::answer::{Answer, answer, list};
use super::finding::Finding;
use super::room::{admits, free, has_karpenter, room};
use super::size::Size;

/// Where cluster-autoscaler says how it is.
const AUTOSCALER: &str = "cluster-autoscaler-status";

/// What the API server says about them.
pub struct Machines {
    pub nodes: Answer<Vec<Node>>,
    pub pods: Answer<Vec<Pod>>,
    /// Whether the cluster may add nodes when pods wait.
    pub grows: bool,
}

impl Machines {
    pub async fn read(client: &Client) -> Self {
        let config_maps = Api::<ConfigMap>::namespaced(client.clone(), "kube-system");
        let running = ListParams::default().fields("status.phase!=Succeeded,status.phase!=Failed");
        let everything = ListParams::default();
        let (nodes, pods, autoscaler) = join!(
            list::<Node>(client, &everything),
            list::<Pod>(client, &running),
            answer(config_maps.get_opt(AUTOSCALER)),
        );
        // Who may not read that does not know it either.
        let grows = autoscaler != Ok(None) || nodes.as_ref().is_ok_and(|nodes| has_karpenter(nodes));
        Self { nodes, pods, grows }
    }

    /// Whether a cloud has room, beside all pods but its own.
    pub fn room(&self, spec: &MesosCloudSpec, is_own: impl Fn(&Pod) -> bool) -> Finding {
        match (&self.nodes, &self.pods) {
            (Ok(nodes), Ok(pods)) => {
                let others = pods.iter().filter(|pod| !is_own(pod));
                room(spec, free(nodes, others), self.grows)
            }
            (Err(why), _) | (_, Err(why)) => {
                Finding::unknown("whether the nodes have room for the cloud", why)
            }
        }
    }

    /// What each of the nodes that admit such pods has left at least; nothing if that is not known.
    pub fn left_everywhere(&self, settings: &PodSettings) -> Option<Size> {
        let (Ok(nodes), Ok(pods)) = (&self.nodes, &self.pods) else {
            return None;
        };
        let free = free(nodes, pods.iter());
        let admitting = free.iter().filter(|free| admits(free.node, settings));
        admitting.map(|free| free.left).reduce(Size::min)
    }
}
