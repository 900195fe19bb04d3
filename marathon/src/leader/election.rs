//! The election of the leading Marathon, as the original's since 1.3 (Curator's `LeaderLatch`): each candidate has an ephemeral node
//! `<zk path>/leader-curator/_c_<UUID>-latch-<10 digits>` with the data `hostname:port`, and the one with the lowest number leads.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use uuid::Uuid;
use zookeeper_client as zk;

use super::leadership::Leader;
use super::masters::Masters;
use super::metrics::Metrics;
use super::{driver, secrets};
use crate::settings::Settings;
use crate::storage::admission::check_admission;
use crate::storage::compatibility::check_revision;
use crate::storage::error::StorageError;
use crate::storage::zookeeper::{self, Ensemble};

/// The pause after a candidacy that was interrupted.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// The first pause after an error that will probably occur again. It doubles with each further one, up to the longest. Meanwhile
/// another Marathon may be able to lead.
const PAUSE: Duration = Duration::from_millis(200);
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// Who leads, as far as this Marathon knows.
#[derive(Debug, Clone)]
pub enum Leadership {
    /// This Marathon leads and is ready.
    Leading(Arc<Leader>),
    /// This Marathon does not lead. If the leader is known, this is its `hostname:port`.
    Following(Option<String>),
}

/// This Marathon as a candidate.
pub struct Candidate {
    pub settings: Arc<Settings>,
    pub ensemble: Ensemble,
    pub masters: Masters,
    pub leadership: watch::Sender<Leadership>,
    pub metrics: Arc<Metrics>,
}

/// Where the Marathons elect their leader, and where the masters are.
pub fn servers(settings: &Settings) -> Result<(Ensemble, Masters), String> {
    let ensemble = Ensemble::parse(&settings.zk).map_err(|error| format!("cannot use --zk: {error}"))?;
    let masters =
        Masters::parse(&settings.master).map_err(|error| format!("cannot use --master: {error}"))?;
    Ok((ensemble, masters))
}

/// Ends the work of a leader whenever its leadership is over.
struct Reign(Arc<Leader>);

impl Drop for Reign {
    fn drop(&mut self) {
        self.0.stop();
    }
}

impl Candidate {
    /// Takes part in the election until `shutdown` turns true. Then another Marathon can lead at once. Fails if this one cannot lead until
    /// somebody has done what the error says.
    pub async fn run(self, mut shutdown: watch::Receiver<bool>) -> Result<(), String> {
        let mut next_pause = PAUSE;
        loop {
            let timeout = self.settings.zk_session_timeout;
            let client = tokio::select! {
                client = self.ensemble.connect(timeout) => client,
                _ = shutdown.wait_for(|ends| *ends) => return Ok(()),
            };
            while !client.state().is_terminated() {
                let begun = Instant::now();
                let pause = match self.stand(&client, &mut shutdown).await {
                    Ok(()) => Duration::ZERO,
                    Err(StorageError::Interrupted(error)) => {
                        tracing::warn!("leaving the election after an error: {error}");
                        RETRY_INTERVAL
                    }
                    Err(StorageError::Lasting(error)) => {
                        let pause = if begun.elapsed() > MAX_PAUSE {
                            PAUSE
                        } else {
                            next_pause
                        };
                        next_pause = (pause * 2).min(MAX_PAUSE);
                        tracing::warn!("cannot use ZooKeeper: {error}; rejoining the election in {pause:?}");
                        pause
                    }
                    Err(StorageError::Incompatible(reason)) => return Err(reason),
                };
                tokio::select! {
                    () = sleep(pause) => {}
                    _ = shutdown.wait_for(|ends| *ends) => return Ok(()),
                }
            }
        }
    }

    fn follow(&self, leader: Option<String>) {
        self.leadership.send_replace(Leadership::Following(leader));
    }

    /// One candidacy, from its node's creation to its deletion.
    async fn stand(
        &self,
        client: &zk::Client,
        shutdown: &mut watch::Receiver<bool>,
    ) -> Result<(), StorageError> {
        check_revision(client, &self.ensemble).await?;
        check_admission(client, &self.ensemble).await?;
        let parent = format!("{}/leader-curator", self.ensemble.path);
        let directory = zk::CreateMode::Persistent.with_acls(self.ensemble.acl());
        client.mkdir(&parent, &directory).await?;
        for name in client.list_children(&parent).await? {
            // It is from an earlier candidacy, whose end was not confirmed.
            let node = format!("{parent}/{name}");
            let about = client.check_stat(&node).await?;
            if about.is_some_and(|about| about.ephemeral_owner == client.session_id().0) {
                zookeeper::delete(client, &node).await?;
            }
        }
        let label = format!("_c_{}-latch-", Uuid::new_v4());
        let prefix = format!("{parent}/{label}");
        let mode = zk::CreateMode::EphemeralSequential.with_acls(self.ensemble.acl());
        let address = self.settings.host_port();
        let created = client.create(&prefix, address.as_bytes(), &mode);
        let own = format!("{label}{}", created.await?.1);
        tracing::info!("joined the election as {own}");
        let ended = tokio::select! {
            ended = self.wait_for_turn(client, &parent, &own) => ended,
            _ = shutdown.wait_for(|ends| *ends) => Ok(()),
        };
        self.follow(None);
        let deleted = zookeeper::delete(client, &format!("{parent}/{own}")).await;
        ended.and(deleted.map_err(StorageError::from))
    }

    /// Follows others until it is this candidate's turn, and then leads. Returns when the candidacy or the leadership has ended.
    async fn wait_for_turn(&self, client: &zk::Client, parent: &str, own: &str) -> Result<(), StorageError> {
        loop {
            let (names, watcher) = client.list_and_watch_children(parent).await?;
            let changed = zookeeper::watch(watcher);
            let candidates = in_order(names);
            if !candidates.iter().any(|name| name == own) {
                return Ok(());
            }
            let first = format!("{parent}/{}", candidates[0]);
            if candidates[0] == own {
                return self.lead(client, &first).await;
            }
            match client.get_data(&first).await {
                Ok((data, _)) => self.follow(Some(String::from_utf8_lossy(&data).into_owned())),
                Err(zk::Error::NoNode) => continue,
                Err(error) => return Err(error.into()),
            }
            tokio::select! {
                _ = changed => {}
                () = zookeeper::session_end(client) => return Err(zk::Error::SessionExpired.into()),
            }
        }
    }

    /// Leads until the leadership ends.
    async fn lead(&self, client: &zk::Client, node: &str) -> Result<(), StorageError> {
        let (found, watcher) = client.check_and_watch_stat(node).await?;
        let gone = zookeeper::watch(watcher);
        if found.is_none() {
            return Ok(());
        }
        let (settings, metrics) = (Arc::clone(&self.settings), Arc::clone(&self.metrics));
        let leader = Leader::start(settings, &self.ensemble, client.clone(), node, metrics);
        let (leader, calls) = leader.await?;
        leader.spawn_while_leading(driver::run(Arc::clone(&leader), self.masters.clone(), calls));
        leader.spawn_while_leading(secrets::run(Arc::clone(&leader)));
        let reign = Reign(leader);
        tracing::info!("this Marathon is now the leader");
        self.leadership
            .send_replace(Leadership::Leading(Arc::clone(&reign.0)));
        let why = tokio::select! {
            _ = gone => "its election node in ZooKeeper was deleted",
            () = zookeeper::session_end(client) => "ZooKeeper has not responded for too long",
            () = reign.0.abdicated.notified() => "it was asked to step down",
            error = reign.0.failure() => return Err(error),
        };
        tracing::info!("this Marathon is no longer the leader: {why}");
        Ok(())
    }
}

/// The candidates among the nodes of a directory, the leading one first.
fn in_order(mut names: Vec<String>) -> Vec<String> {
    let number = |name: &str| {
        name.split_once("-latch-")
            .map(|(_, number)| number.to_owned())
            .unwrap_or_default()
    };
    names.retain(|name| !number(name).is_empty());
    names.sort_by_key(|name| number(name));
    names
}
