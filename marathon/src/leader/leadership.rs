//! One leadership: it carries out what the [`State`] decides.
//!
//! Events change the state at once. A single task then takes the [`crate::engine::Effects`] of all events since the last time, stores
//! them, and only then calls Mesos and publishes events. So one transaction in ZooKeeper serves as many events as have come meanwhile.

use std::sync::Arc;
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use tokio::sync::{Mutex, Notify, mpsc, oneshot, watch};
use tokio::time::{Instant, timeout_at};
use zookeeper_client as zk;

use super::events::EventBus;
use super::http::{HttpClient, http_client};
use super::metrics::{Metrics, Snapshot};
use super::probe::check;
use crate::engine::records::Change;
use crate::engine::{Effects, Key, Rules, State};
use crate::mesos::Call;
use crate::settings::Settings;
use crate::storage::store::{Store, Trouble};
use crate::storage::versions::Versions;
use crate::storage::zookeeper::Ensemble;

/// How often the leader looks what is due.
const TICK: Duration = Duration::from_millis(500);
/// How long tasks may take to accept a connection.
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
    /// Notified when the leadership must end because the state cannot be stored.
    pub failed: Notify,
    pub http: HttpClient,
    /// The `ip:port` of the master with which the framework is registered.
    pub master: watch::Sender<Option<String>>,
    metrics: Arc<Metrics>,
    wake_up: Notify,
    calls: mpsc::UnboundedSender<Call>,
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
    ) -> Result<(Arc<Self>, mpsc::UnboundedReceiver<Call>), Trouble> {
        let mut state = State::new(Rules {
            launch_timeout: settings.task_launch_timeout,
            revive_interval: settings.revive_interval,
            announces_killing: settings.has_task_killing(),
        });
        let began = (Timestamp::now(), Instant::now());
        state.now = began.0;
        let store = Store::open(client.clone(), ensemble, node, &mut state).await?;
        let (calls, received) = mpsc::unbounded_channel();
        let (waiting, waiters) = mpsc::unbounded_channel();
        let leader = Arc::new(Self {
            settings,
            versions: Versions::new(client, ensemble),
            events: EventBus::default(),
            state: Mutex::new(state),
            abdicated: Notify::new(),
            failed: Notify::new(),
            http: http_client(CONNECT_TIMEOUT, 0),
            metrics,
            master: watch::Sender::new(None),
            wake_up: Notify::new(),
            calls,
            waiting,
            stopped: watch::Sender::new(false),
            began,
        });
        leader.spawn_while_leading(Arc::clone(&leader).run(store, waiters));
        Ok((leader, received))
    }

    /// Ends all work of this leadership. The tasks run on.
    pub fn stop(&self) {
        self.stopped.send_replace(true);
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
        let answer = event(&mut state);
        drop(state);
        self.wake_up.notify_one();
        answer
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
        mut waiters: mpsc::UnboundedReceiver<oneshot::Sender<()>>,
    ) {
        let mut next_tick = Instant::now();
        loop {
            // Their changes were made before they began to wait, so this round stores them.
            let mut waiting = Vec::new();
            while let Ok(waiter) = waiters.try_recv() {
                waiting.push(waiter);
            }
            let is_due = Instant::now() >= next_tick;
            if is_due {
                next_tick = Instant::now() + TICK;
            }
            let round = self.decide(is_due).await;
            if !round.effects.is_empty() || !waiting.is_empty() {
                if let Err(error) = self.carry_out(&mut store, round.records, round.effects).await {
                    // What is stored may differ from what this leader believes. The next one reads it.
                    tracing::warn!("cannot store the state in ZooKeeper: {error}");
                    self.failed.notify_one();
                    return;
                }
                for waiter in waiting {
                    let _ = waiter.send(());
                }
                if !round.deleted_apps.is_empty() {
                    // This takes long if there are many.
                    let versions = self.versions.clone();
                    self.spawn_while_leading(versions.remove(round.deleted_apps, round.version));
                }
            }
            let _ = timeout_at(next_tick, self.wake_up.notified()).await;
        }
    }

    async fn decide(self: &Arc<Self>, is_due: bool) -> Round {
        let mut state = self.state.lock().await;
        if is_due {
            state.now = self.now();
            state.tick();
            for probe in state.due_probes() {
                let leader = Arc::clone(self);
                self.spawn_while_leading(async move {
                    let outcome = check(&leader.http, &probe).await;
                    leader.handle(|state| state.record_probe(&probe, outcome)).await;
                });
            }
        }
        state.settle();
        let effects = state.take_effects();
        let deleted = effects.changed.iter().filter_map(|key| match key {
            Key::App(id) if !state.apps.contains_key(id) => Some(id.clone()),
            _ => None,
        });
        Round {
            records: state.records(&effects.changed),
            deleted_apps: deleted.collect(),
            version: state.version().to_owned(),
            effects,
        }
    }

    async fn carry_out(
        &self,
        store: &mut Store,
        records: Vec<Change>,
        effects: Effects,
    ) -> Result<(), zk::Error> {
        let versions = effects.versions;
        tokio::try_join!(self.versions.add(&versions), store.commit(records))?;
        if !versions.is_empty() {
            self.spawn_while_leading(self.versions.clone().prune(versions));
        }
        self.metrics
            .count_offers(effects.accepted_offers, effects.declined_offers);
        for call in effects.calls {
            // This fails only when the leadership is over.
            let _ = self.calls.send(call);
        }
        for (kind, fields) in effects.events {
            self.events.publish(kind, fields);
        }
        Ok(())
    }
}
