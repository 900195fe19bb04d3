//! Follows the estates of all clouds, each in its own ZooKeeper.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use k8s_openapi::api::core::v1::Node;
use kube::Client;
use mesoscloud_common::lock;
use mesoscloud_common::login::Access;
use mesoscloud_crds::spec::External;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::estate::Estate;
use super::follower::{Follower, Report};
use super::surroundings::Surroundings;
use crate::runtime::written::CloudRef;
use mesoscloud_common::reach::Networks;

/// The estates that are followed.
pub struct Estates {
    client: Client,
    surroundings: Arc<Surroundings>,
    followed: Mutex<HashMap<CloudRef, Followed>>,
}

struct Followed {
    external: External,
    estate: watch::Receiver<Estate>,
    marathon: watch::Receiver<Option<Access>>,
    /// Aborts its task when it is dropped.
    _task: JoinSet<()>,
}

impl Estates {
    /// Follows no estate yet. Estates may be in these networks. The operator can see the pods of `watched_namespace`, or of all namespaces.
    pub fn new(client: Client, networks: Networks, watched_namespace: Option<String>) -> Self {
        let surroundings = Surroundings::new(client.clone(), networks, watched_namespace);
        Self {
            client,
            surroundings: Arc::new(surroundings),
            followed: Mutex::default(),
        }
    }

    /// The state of a cloud's estate; `None` while external estates are disabled. The first call starts following it; from then on, `changed`
    /// receives the cloud whenever the state changes.
    pub fn follow(
        &self,
        cloud: &CloudRef,
        external: &External,
        nodes: &[Arc<Node>],
        changed: &mpsc::UnboundedSender<CloudRef>,
    ) -> Option<Estate> {
        if self.surroundings.networks.is_empty() {
            return None;
        }
        self.surroundings.note_nodes(nodes);
        let mut followed = lock(&self.followed);
        let known = followed.get(cloud);
        let state = known
            .map(|known| known.estate.borrow().clone())
            .unwrap_or_default();
        if known.is_some_and(|known| known.external == *external) {
            return Some(state);
        }
        let (report_estate, estate) = watch::channel(state.clone());
        let (report_marathon, marathon) = watch::channel(None);
        let report = Report {
            estate: report_estate,
            marathon: report_marathon,
            changed: changed.clone(),
        };
        let (client, surroundings) = (self.client.clone(), self.surroundings.clone());
        let follower = Follower::new(client, surroundings, cloud.clone(), external.clone(), report);
        let mut task = JoinSet::new();
        task.spawn(follower.run());
        let known = Followed {
            external: external.clone(),
            estate,
            marathon,
            _task: task,
        };
        followed.insert(cloud.clone(), known);
        Some(state)
    }

    /// Access to the leading Marathon of a cloud's estate, if there is one and its address is allowed.
    pub fn marathon(&self, cloud: &CloudRef) -> Option<Access> {
        lock(&self.followed).get(cloud)?.marathon.borrow().clone()
    }

    /// Stops following the estate of a cloud.
    pub fn forget(&self, cloud: &CloudRef) {
        lock(&self.followed).remove(cloud);
    }
}
