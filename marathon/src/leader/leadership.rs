//! One leadership: it carries out what the [`State`] decides.
//!
//! Events change the state at once. A single task then takes the [`crate::engine::Effects`] of all events since the last time, stores
//! them, and only then calls Mesos and publishes events. So one transaction in ZooKeeper serves as many events as have come meanwhile.

use std::sync::Arc;
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use tokio::sync::{Mutex, Notify, mpsc, oneshot, watch};
use tokio::time::{Instant, timeout, timeout_at};
use zookeeper_client as zk;

use super::calls::CallQueue;
use super::events::EventBus;
use super::http::{HttpClient, http_client};
use super::metrics::{Metrics, Snapshot};
use super::probe::Prober;
use crate::engine::stored::downgrade::DowngradeGuard;
use crate::engine::stored::records::Change;
use crate::engine::{Effects, Key, Rules, State};
use crate::mesos::Call;
use crate::settings::Settings;
use crate::storage::error::StorageError;
use crate::storage::store::Store;
use crate::storage::versions::Versions;
use crate::storage::zookeeper::Ensemble;

/// How often the leader looks what is due.
const TICK: Duration = Duration::from_millis(500);
/// The shortest and the longest pause after a round that has stored a large record.
const MIN_PAUSE: Duration = Duration::from_millis(10);
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// How many calls and events a round collects before those who cause them have to wait for it.
const MAX_PENDING_EFFECTS: usize = 10_000;
/// How long agents may take to accept a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// One leadership.
#[derive(Debug)]
pub struct Leader {
    pub settings: Arc<Settings>,
    pub versions: Versions,
    pub events: EventBus,
    pub state: Mutex<State>,
    /// Notified when somebody wants the leadership to end.
    pub abdicated: Notify,
    /// Why the state cannot be stored, which ends the leadership.
    failure: watch::Sender<Option<StorageError>>,
    pub http: HttpClient,
    /// The `ip:port` of the master with which the framework is registered.
    pub master: watch::Sender<Option<String>>,
    metrics: Arc<Metrics>,
    wake_up: Notify,
    prober: Prober,
    /// Who waits until everything is stored.
    waiting: mpsc::UnboundedSender<oneshot::Sender<()>>,
    stopped: watch::Sender<bool>,
    /// The time when the leadership began. Its clock only goes forward.
    began: (Timestamp, Instant),
}

/// What one round of [`Leader::run`] has to do.
struct Round {
    effects: Effects,
    records: Vec<Change>,
    deleted_apps: Vec<String>,
    /// The version of the last change. Apps that are created later have newer ones.
    version: String,
}

impl Leader {
    /// Reads the stored state and begins to lead. `node` is this Marathon's election node. Also returns the calls for Mesos.
    pub async fn start(
        settings: Arc<Settings>,
        ensemble: &Ensemble,
        client: zk::Client,
        node: &str,
        metrics: Arc<Metrics>,
    ) -> Result<(Arc<Self>, mpsc::Receiver<Call>), StorageError> {
        let mut state = State::new(Rules {
            launch_timeout: settings.task_launch_timeout,
            revive_interval: settings.revive_interval,
            announces_killing: settings.has_task_killing(),
            withholds_pull_configs: settings.withhold_pull_configs,
            policy: settings.policy(),
            principal: settings.mesos_principal.clone(),
        });
        let began = (Timestamp::now(), Instant::now());
        state.now = began.0;
        let store = Store::open(client.clone(), ensemble, node, &mut state).await?;
        let (versions, cleanup) = Versions::new(client, ensemble);
        // A version is stored beside its change, so the leader before may have left one that is newer than the state.
        let last = state.version().to_owned().max(began.0.to_string());
        let cleanup = cleanup.run(state.stored_apps().cloned().collect(), last);
        let (calls, received) = CallQueue::new();
        let (waiting, waiters) = mpsc::unbounded_channel();
        let leader = Arc::new(Self {
            settings,
            versions,
            events: EventBus::default(),
            state: Mutex::new(state),
            abdicated: Notify::new(),
            failure: watch::Sender::new(None),
            http: http_client(CONNECT_TIMEOUT, 0),
            metrics,
            master: watch::Sender::new(None),
            wake_up: Notify::new(),
            prober: Prober::default(),
            waiting,
            stopped: watch::Sender::new(false),
            began,
        });
        leader.spawn_while_leading(Arc::clone(&leader).run(store, calls, waiters));
        leader.spawn_while_leading(cleanup);
        Ok((leader, received))
    }

    /// Ends all work of this leadership. The tasks run on.
    pub fn stop(&self) {
        self.stopped.send_replace(true);
    }

    /// Waits until the state cannot be stored.
    pub async fn failure(&self) -> StorageError {
        let mut failure = self.failure.subscribe();
        loop {
            if let Some(error) = failure.borrow_and_update().clone() {
                return error;
            }
            // The sender lives as long as this leader.
            let _ = failure.changed().await;
        }
    }

    /// A value that turns true when the leadership is over.
    pub fn stopped(&self) -> watch::Receiver<bool> {
        self.stopped.subscribe()
    }

    /// Runs `work` until it returns or the leadership is over.
    pub fn spawn_while_leading(&self, work: impl Future<Output = ()> + Send + 'static) {
        let mut stopped = self.stopped();
        tokio::spawn(async move {
            tokio::select! {
                () = work => {}
                _ = stopped.wait_for(|stopped| *stopped) => {}
            }
        });
    }

    /// Tells the state that something has happened.
    pub async fn handle<T>(&self, event: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state.lock().await;
        state.now = self.now();
        let result = event(&mut state);
        let is_full = state.pending_effects() > MAX_PENDING_EFFECTS;
        drop(state);
        self.wake_up.notify_one();
        if is_full {
            self.stored().await;
        }
        result
    }

    /// The present values of all metrics.
    pub async fn metrics(&self) -> Snapshot {
        let state = self.state.lock().await;
        self.metrics.snapshot(Some((&state, self.began.1.elapsed())))
    }

    fn now(&self) -> Timestamp {
        self.began.0 + self.began.1.elapsed()
    }

    /// Waits until all that was decided before is stored. Returns whether that has succeeded, and so whether this Marathon still leads.
    pub async fn stored(&self) -> bool {
        let (done, is_done) = oneshot::channel();
        // This fails only when the leadership is over.
        let _ = self.waiting.send(done);
        self.wake_up.notify_one();
        is_done.await.is_ok()
    }

    async fn run(
        self: Arc<Self>,
        mut store: Store,
        mut calls: CallQueue,
        mut waiters: mpsc::UnboundedReceiver<oneshot::Sender<()>>,
    ) {
        let mut next_tick = Instant::now();
        let mut waiting = Vec::new();
        let mut guard = DowngradeGuard::new(&*self.state.lock().await);
        loop {
            // Their changes were made before they began to wait, so this round stores them.
            while let Ok(waiter) = waiters.try_recv() {
                waiting.push(waiter);
            }
            let is_due = Instant::now() >= next_tick;
            if is_due {
                next_tick = Instant::now() + TICK;
            }
            let round = self
                .decide(&mut guard, is_due, calls.is_behind(Instant::now()))
                .await;
            let pause = pause_after(&round.records);
            if !round.effects.is_empty() || !round.records.is_empty() || !waiting.is_empty() {
                if let Err(error) = self
                    .carry_out(&mut store, &calls, round.records, round.effects)
                    .await
                {
                    // What is stored may differ from what this leader believes. The next one reads it.
                    tracing::warn!("cannot store the state in ZooKeeper: {error}");
                    self.failure.send_replace(Some(error));
                    return;
                }
                for waiter in waiting.drain(..) {
                    let _ = waiter.send(());
                }
                for app in round.deleted_apps {
                    self.versions.forget(app, &round.version);
                }
            }
            if let Some(pause) = pause
                && let Ok(waiter) = timeout(pause, waiters.recv()).await
            {
                waiting.extend(waiter);
            }
            let _ = timeout_at(next_tick, self.wake_up.notified()).await;
        }
    }

    async fn decide(
        self: &Arc<Self>,
        guard: &mut DowngradeGuard,
        is_due: bool,
        is_master_behind: bool,
    ) -> Round {
        let mut state = self.state.lock().await;
        if is_due {
            state.now = self.now();
            if !is_master_behind {
                state.tick();
            }
            for probe in state.due_probes() {
                let leader = Arc::clone(self);
                self.spawn_while_leading(async move {
                    let outcome = leader.prober.probe(&probe).await;
                    leader.handle(|state| state.record_probe(&probe, outcome)).await;
                });
            }
        }
        state.settle();
        let mut effects = state.take_effects();
        if !state.is_subscribed() {
            // The next subscription makes up for them.
            effects.calls.clear();
        }
        let deleted = effects.changed.iter().filter_map(|key| match key {
            Key::App(id) if !state.apps.contains_key(id) && state.set_aside_because(id).is_none() => {
                Some(id.clone())
            }
            _ => None,
        });
        let mut records = state.records(&effects.changed);
        records.extend(guard.update(&state, &effects.changed));
        Round {
            records,
            deleted_apps: deleted.collect(),
            version: state.version().to_owned(),
            effects,
        }
    }

    async fn carry_out(
        &self,
        store: &mut Store,
        calls: &CallQueue,
        records: Vec<Change>,
        effects: Effects,
    ) -> Result<(), StorageError> {
        tokio::try_join!(self.versions.add(&effects.versions), store.commit(records))?;
        self.metrics
            .count_offers(effects.accepted_offers, effects.declined_offers);
        self.metrics.count_kills(&effects.kills);
        calls.extend(effects.calls);
        for (kind, fields) in effects.events {
            self.events.publish(kind, fields);
        }
        Ok(())
    }
}

/// How long events collect after a round, unless a client waits: a second for each megabyte of its largest record. All tasks of an app are
/// one record, so with thousands of instances, a round for each status would keep the state locked and ZooKeeper busy.
fn pause_after(records: &[Change]) -> Option<Duration> {
    let sizes = records
        .iter()
        .filter_map(|(_, record)| record.as_ref().map(Vec::len));
    let pause = Duration::from_micros(sizes.max()? as u64);
    (pause >= MIN_PAUSE).then(|| pause.min(MAX_PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_large_records_delay_the_next_round() {
        for (sizes, millis) in [
            (vec![], None),
            (vec![2000; 100], None),
            (vec![2000, 400_000], Some(400)),
            (vec![3_000_000], Some(1000)),
        ] {
            let records = sizes.iter().map(|size| (String::new(), Some(vec![0; *size])));
            let pause = pause_after(&records.collect::<Vec<_>>());
            assert_eq!(pause, millis.map(Duration::from_millis), "{sizes:?}");
        }
    }
}
