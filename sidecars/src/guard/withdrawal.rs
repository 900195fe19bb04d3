//! Withdraws the candidacies of a dead neighbour. Beside a master, it also deletes the announcement of its replica.
//!
//! A new leader asks the replicas for their votes as soon as a quorum is announced, and only once. If some of them are dead, it waits a
//! minute for their answers. So the announcement is deleted at once, and the next leader can recover as soon as there is a quorum, whenever
//! it was elected.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::future::join_all;
use mesoscloud_common::lock;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::candidacies::Node;
use super::election_nodes::{ElectionNodes, is_announcement};
use super::health::Status;
use super::replicas::Replicas;

/// Pause before a failed attempt is repeated. It doubles each time, because every replica logs each request.
const RETRY_INTERVAL: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(250));
/// Time for which too few replicas have to vote before the guard gives up when it ends. A replica that misses a single request may only be
/// busy.
const TOO_FEW: Duration = Duration::from_millis(300);
/// Longest time for which the guard delays its own end to finish the withdrawal.
const LONGEST_DELAY: Duration = Duration::from_secs(5);

/// Withdraws the nodes of dead processes.
pub struct Withdrawal {
    nodes: Arc<ElectionNodes>,
    replicas: Option<Arc<Replicas>>,
    status: Arc<Status>,
    /// Candidacies and announcements of dead processes, with the times of death.
    scheduled: watch::Sender<BTreeMap<Node, Instant>>,
    more: Notify,
    /// The time since when too few replicas have voted.
    too_few_since: Mutex<Option<Instant>>,
}

impl Withdrawal {
    /// Creates it. Beside a master, candidacies are only withdrawn while enough of the `replicas` vote.
    pub fn new(nodes: Arc<ElectionNodes>, replicas: Option<Arc<Replicas>>, status: Arc<Status>) -> Self {
        Self {
            nodes,
            replicas,
            status,
            scheduled: watch::Sender::default(),
            more: Notify::new(),
            too_few_since: Mutex::default(),
        }
    }

    /// Adds the nodes of a process that died at `ended`.
    pub fn schedule(&self, nodes: BTreeSet<Node>, ended: Instant) {
        let more = self.scheduled.send_if_modified(|scheduled| {
            let before = scheduled.len();
            for node in nodes {
                scheduled.entry(node).or_insert(ended);
            }
            scheduled.len() > before
        });
        if more {
            *lock(&self.too_few_since) = None;
            self.more.notify_one();
        }
    }

    /// Withdraws all scheduled nodes, and repeats failed attempts until they no longer exist. Never ends.
    pub async fn run(&self) {
        let mut pause = RETRY_INTERVAL.0;
        loop {
            self.withdraw().await;
            let more = self.more.notified();
            if self.scheduled.borrow().is_empty() {
                more.await;
                pause = RETRY_INTERVAL.0;
            } else if timeout(pause, more).await.is_ok() {
                pause = RETRY_INTERVAL.0;
            } else {
                pause = (pause * 2).min(RETRY_INTERVAL.1);
            }
        }
    }

    /// Withdraws all nodes that can be withdrawn now.
    async fn withdraw(&self) {
        let scheduled = self.scheduled.borrow().clone();
        let (announcements, candidacies): (BTreeMap<_, _>, BTreeMap<_, _>) =
            scheduled.into_iter().partition(|(node, _)| is_announcement(node));
        let withdraw_candidacies = async {
            if candidacies.is_empty() {
                return;
            }
            if self.allowed().await {
                self.delete(candidacies).await;
                return;
            }
            // Nodes that no longer exist need no votes.
            let own = self.nodes.own();
            self.scheduled
                .send_modify(|scheduled| scheduled.retain(|node, _| own.contains(node)));
        };
        // ZooKeeper processes the requests of a session in order, so the announcements are deleted before a new leader is elected.
        tokio::join!(self.delete(announcements), withdraw_candidacies);
    }

    /// Deletes nodes, as far as that is possible now. The values are the times of death.
    async fn delete(&self, nodes: BTreeMap<Node, Instant>) {
        let delete = async |(node, died): (Node, Instant)| {
            match self.nodes.delete(&node).await {
                Ok(true) if is_announcement(&node) => {
                    tracing::info!(
                        node.name,
                        "deleted the ZooKeeper node that announced the master's replica"
                    );
                }
                Ok(true) => {
                    let after = died.elapsed();
                    self.status.withdrawn(after);
                    let after_ms = after.as_millis();
                    tracing::info!(node.name, after_ms, "its candidacy is withdrawn");
                }
                Ok(false) => {}
                Err(error) => {
                    tracing::debug!(node.name, %error, "the node cannot be deleted yet");
                    return;
                }
            }
            self.scheduled.send_modify(|scheduled| {
                scheduled.remove(&node);
            });
        };
        join_all(nodes.into_iter().map(delete)).await;
    }

    /// Completes when no more nodes can be withdrawn.
    pub async fn finish(&self) {
        let mut scheduled = self.scheduled.subscribe();
        let done = async {
            // Announcements do not need a quorum.
            let _ = scheduled
                .wait_for(|scheduled| !scheduled.keys().any(is_announcement))
                .await;
            tokio::select! {
                _ = scheduled.wait_for(BTreeMap::is_empty) => {}
                // The replica comes back with the next pod, which is only created after this one has ended.
                () = self.too_few() => {}
            }
        };
        let _ = timeout(LONGEST_DELAY, done).await;
    }

    /// Completes when too few replicas have voted for some time.
    async fn too_few(&self) {
        while lock(&self.too_few_since).is_none_or(|since| since.elapsed() < TOO_FEW) {
            sleep(RETRY_INTERVAL.0).await;
        }
    }

    async fn allowed(&self) -> bool {
        let Some(replicas) = &self.replicas else {
            return true;
        };
        let votes = replicas.prompt_votes().await;
        let mut since = lock(&self.too_few_since);
        if votes.suffice() {
            *since = None;
        } else if since.is_none() {
            *since = Some(Instant::now());
            tracing::warn!(%votes, "too few replicas are voting: keeping the candidacy until the guarded master's replica is back");
        }
        votes.suffice()
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use mesoscloud_common::election::folders::Election;

    use super::*;

    /// Beside a master whose log has no voting replica. There is no ZooKeeper.
    fn without_a_quorum() -> (Arc<ElectionNodes>, Withdrawal) {
        let address = SocketAddr::from(([10, 0, 0, 7], 5050));
        let election = Election::of_masters("/mesos");
        let nodes = Arc::new(ElectionNodes::new(election, address.to_string(), address.ip()));
        let replicas = Arc::new(Replicas::new(address, address, nodes.announced()));
        let withdrawal = Withdrawal::new(nodes.clone(), Some(replicas), Arc::default());
        (nodes, withdrawal)
    }

    fn candidacy(number: u8) -> Node {
        let name = format!("json.info_{number:010}");
        Node { name, owner: 7 }
    }

    #[tokio::test]
    async fn without_a_quorum_the_end_is_delayed_briefly() {
        let (nodes, withdrawal) = without_a_quorum();
        let ends = async {
            for number in 1..3 {
                nodes.see([candidacy(number)].into());
                let begun = Instant::now();
                withdrawal.schedule([candidacy(number)].into(), begun);
                withdrawal.finish().await;
                let delay = begun.elapsed();
                assert!(delay >= TOO_FEW && delay < LONGEST_DELAY, "{delay:?}");
                // The candidacy ends with its session.
                nodes.see(Vec::new());
                let mut left = withdrawal.scheduled.subscribe();
                let _ = left.wait_for(BTreeMap::is_empty).await;
            }
        };
        tokio::select! {
            () = withdrawal.run() => {}
            () = ends => {}
        }
    }

    #[tokio::test]
    async fn nodes_that_disappear_on_their_own_cause_no_delay() {
        let (nodes, withdrawal) = without_a_quorum();
        nodes.see([candidacy(1)].into());
        withdrawal.schedule([candidacy(1)].into(), Instant::now());
        let ends = async {
            let begun = Instant::now();
            let finished = withdrawal.finish();
            nodes.see(Vec::new());
            finished.await;
            assert!(begun.elapsed() < TOO_FEW);
        };
        tokio::select! {
            () = withdrawal.run() => {}
            () = ends => {}
        }
    }
}
