//! Clients that send a continuous load to a proxy and record which leader answers, while a test changes the cloud.

mod report;
mod target;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use mesoscloud_support::http::{Connection, Reply};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

pub use self::report::{Report, Sample};
pub use self::target::{Leader, MARATHON_PROXY, MESOS_PROXY, Outcome, Target, classify_mesos};
use crate::Result;
use crate::wait::within;

/// Usual interval of the requests that each open a new connection: 50 a second.
pub const REQUEST_INTERVAL: Duration = Duration::from_millis(20);
/// Interval of the requests on the connection that is reused.
const REUSED_CONNECTION_INTERVAL: Duration = Duration::from_millis(100);
/// At most this many requests wait for their answers at the same time.
const MAX_PENDING_REQUESTS: usize = 500;
/// Time for a settled cloud to answer as usual, even on a busy machine.
const WARM_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// After this time a load sends no more requests.
pub const MAX_LOAD_DURATION: Duration = Duration::from_secs(1200);

/// Two running clients: one opens a new connection for each request, the other reuses one connection. They end when the
/// load is stopped or dropped.
pub struct Load {
    recorder: Recorder,
    stop: watch::Sender<bool>,
    clients: JoinSet<()>,
}

impl Load {
    /// Starts both clients on the proxy of Mesos of the cloud with this name.
    pub fn start(cloud: &str) -> Self {
        Self::start_on(MESOS_PROXY, REQUEST_INTERVAL, cloud)
    }

    /// Starts both clients on a proxy. A new connection is opened at every `request_interval`.
    pub fn start_on(target: Target, request_interval: Duration, cloud: &str) -> Self {
        let (stop, stopped) = watch::channel(false);
        let recorder = Recorder {
            began: Instant::now(),
            samples: Arc::default(),
            cloud: cloud.to_owned(),
            target,
            reused_connection: false,
        };
        let reused = Recorder {
            reused_connection: true,
            ..recorder.clone()
        };
        let mut clients = JoinSet::new();
        clients.spawn(send_requests(request_interval, recorder.clone(), stopped.clone()));
        clients.spawn(send_requests(REUSED_CONNECTION_INTERVAL, reused, stopped));
        Self {
            recorder,
            stop,
            clients,
        }
    }

    /// Time since it began.
    pub fn elapsed(&self) -> Duration {
        self.recorder.began.elapsed()
    }

    /// Waits until both clients have sent enough requests to show how the cloud usually answers; returns the leader.
    pub async fn warm_up(&self) -> Result<Leader> {
        let find_leader = |samples: &[Sample]| {
            let (reused, new): (Vec<_>, Vec<_>) = samples.iter().partition(|s| s.reused_connection);
            let is_enough = new.len() >= 100 && reused.len() >= 10;
            samples
                .iter()
                .rev()
                .filter(|_| is_enough)
                .find_map(Sample::leader)
                .cloned()
        };
        self.wait_until("the load is answered", WARM_UP_TIMEOUT, find_leader)
            .await
    }

    /// Waits until both clients have been answered by another leader than `old`; returns the new leader.
    pub async fn wait_for_new_leader(&self, old: &Leader, timeout: Duration) -> Result<Leader> {
        let find_new_leader = |samples: &[Sample]| {
            let last_answer = |reused_connection| {
                let mut answers = samples
                    .iter()
                    .rev()
                    .filter(move |s| s.reused_connection == reused_connection);
                answers.find_map(|s| s.leader().filter(|l| l.pid != old.pid))
            };
            last_answer(true).and(last_answer(false)).cloned()
        };
        self.wait_until("another leader answers", timeout, find_new_leader)
            .await
    }

    /// Waits until a leader has answered a request that was sent after `since`; returns when it answered.
    pub async fn wait_for_answer_after(&self, since: Instant, timeout: Duration) -> Result<Instant> {
        let since = since.saturating_duration_since(self.recorder.began);
        let find_first_answer = |samples: &[Sample]| {
            let later = samples.iter().filter(|s| s.sent > since && s.leader().is_some());
            later.map(|s| s.ended).min()
        };
        let answered = self
            .wait_until("a leader answers", timeout, find_first_answer)
            .await?;
        Ok(self.recorder.began + answered)
    }

    /// Waits until `find` finds in the samples what it looks for.
    async fn wait_until<T>(
        &self,
        what: &str,
        timeout: Duration,
        find: impl Fn(&[Sample]) -> Option<T>,
    ) -> Result<T> {
        within(timeout, what, async || {
            let found = find(&self.recorder.samples());
            Ok(found.ok_or_else(|| self.report().to_string()))
        })
        .await
    }

    /// Stops the clients, waits for the answers that are still to come, and reports all requests.
    pub async fn stop(mut self) -> Result<Report> {
        self.stop.send_replace(true);
        while let Some(ended) = self.clients.join_next().await {
            ended?;
        }
        Ok(self.report())
    }

    fn report(&self) -> Report {
        Report {
            began: self.recorder.began,
            samples: self.recorder.samples().clone(),
        }
    }
}

/// Records the requests of one client.
#[derive(Clone)]
struct Recorder {
    began: Instant,
    samples: Arc<Mutex<Vec<Sample>>>,
    cloud: String,
    target: Target,
    reused_connection: bool,
}

impl Recorder {
    fn record(&self, sent: Instant, answer: &Result<Reply>) {
        let outcome = match answer {
            Ok(answer) => (self.target.classify)(answer, &self.cloud),
            Err(error) => Outcome::Broken(error.to_string()),
        };
        let sample = Sample {
            sent: sent.saturating_duration_since(self.began),
            ended: self.began.elapsed(),
            reused_connection: self.reused_connection,
            outcome,
        };
        self.samples().push(sample);
    }

    fn samples(&self) -> MutexGuard<'_, Vec<Sample>> {
        self.samples.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sends a request at every interval: on connections of their own, also while earlier ones wait for their answers; on the one
/// that is reused, after the answer to the one before.
async fn send_requests(request_interval: Duration, recorder: Recorder, mut stopped: watch::Receiver<bool>) {
    let reused = recorder.reused_connection;
    let mut tick = interval(request_interval);
    if reused {
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    }
    let pending = Arc::new(Semaphore::new(if reused { 1 } else { MAX_PENDING_REQUESTS }));
    let connection = Arc::new(tokio::sync::Mutex::new(None));
    let mut requests = JoinSet::new();
    while recorder.began.elapsed() < MAX_LOAD_DURATION {
        tokio::select! {
            _ = tick.tick() => {}
            _ = stopped.changed() => break,
        }
        while requests.try_join_next().is_some() {}
        let Ok(permit) = pending.clone().acquire_owned().await else {
            break;
        };
        let (recorder, connection) = (recorder.clone(), connection.clone());
        requests.spawn(async move {
            let sent = Instant::now();
            let answer = if reused {
                fetch(&recorder.target, &mut *connection.lock().await).await
            } else {
                fetch(&recorder.target, &mut None).await
            };
            recorder.record(sent, &answer);
            drop(permit);
        });
    }
    while requests.join_next().await.is_some() {}
}

/// Sends a request, and sends it once more if its connection breaks and the target allows that.
async fn fetch(target: &Target, connection: &mut Option<Connection>) -> Result<Reply> {
    match fetch_once(target, connection).await {
        Err(_) if target.resends => fetch_once(target, connection).await,
        answer => answer,
    }
}

/// Sends a request on the open connection, or on a new one if there is none.
async fn fetch_once(target: &Target, connection: &mut Option<Connection>) -> Result<Reply> {
    let mut open = match connection.take() {
        Some(open) => open,
        None => Connection::open(target.address, target.user.as_ref()).await?,
    };
    let answer = open.request("GET", target.path, None).await?;
    // HAProxy closes the connection after an error page of its own.
    *connection = (answer.header("connection") != Some("close")).then_some(open);
    Ok(answer)
}
