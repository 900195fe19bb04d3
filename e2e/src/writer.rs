//! A client that writes numbered nodes through a proxy of ZooKeeper, and remembers which writes were acknowledged.

use std::collections::BTreeMap;
use std::time::{Duration, Instant, UNIX_EPOCH};

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use zookeeper_client::{Acls, Client, CreateMode, Error};

use crate::{Context as _, Result};

/// The node below which it writes.
const PARENT: &str = "/e2e-writer";
/// Pause between two writes.
const WRITE_INTERVAL: Duration = Duration::from_millis(50);
/// Pause before it connects again after a failure.
const RECONNECT_DELAY: Duration = Duration::from_millis(200);
/// How long an answer may take.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// The acknowledged nodes, and when each write was acknowledged.
type Acknowledged = BTreeMap<String, Instant>;

/// Writes until it is stopped.
pub struct Writer {
    address: String,
    acknowledged: watch::Receiver<Acknowledged>,
    stop: watch::Sender<bool>,
    task: JoinHandle<()>,
}

/// The results of the writes.
#[derive(Debug)]
pub struct WriteReport {
    /// How many writes were acknowledged.
    pub acknowledged: usize,
    /// The acknowledged nodes that could not be read afterwards.
    pub lost: Vec<String>,
    /// The longest time between two acknowledged writes.
    pub longest_pause: Duration,
}

impl Writer {
    /// Starts writing through the proxy at this address.
    pub fn start(address: &str) -> Self {
        let (stop, stopped) = watch::channel(false);
        let (sender, acknowledged) = watch::channel(Acknowledged::new());
        let address = address.to_owned();
        Self {
            task: tokio::spawn(write(address.clone(), sender, stopped)),
            address,
            acknowledged,
            stop,
        }
    }

    /// Waits for a write that is acknowledged after `since`; returns when that happened first.
    pub async fn wait_for_write_after(&self, since: Instant, limit: Duration) -> Result<Instant> {
        let mut acknowledged = self.acknowledged.clone();
        let first_after = |all: &Acknowledged| all.values().filter(|at| **at > since).min().copied();
        let waiting = acknowledged.wait_for(|all| first_after(all).is_some());
        let all = timeout(limit, waiting)
            .await
            .context("no write is acknowledged")??;
        first_after(&all).context("no write was acknowledged")
    }

    /// Stops writing, lists the nodes to see which are there, and deletes them.
    pub async fn stop(self) -> Result<WriteReport> {
        self.stop.send_replace(true);
        self.task.await?;
        let acknowledged = self.acknowledged.borrow().clone();
        let client = connect(&self.address).await?;
        client.sync(PARENT).await?;
        let found = client.list_children(PARENT).await?;
        for node in &found {
            client.delete(&format!("{PARENT}/{node}"), None).await?;
        }
        client.delete(PARENT, None).await?;
        let mut times: Vec<_> = acknowledged.values().copied().collect();
        times.sort();
        let pauses = times.windows(2).map(|pair| pair[1] - pair[0]);
        Ok(WriteReport {
            acknowledged: acknowledged.len(),
            lost: acknowledged
                .into_keys()
                .filter(|node| !found.contains(node))
                .collect(),
            longest_pause: pauses.max().unwrap_or_default(),
        })
    }
}

/// Writes one node after another, and connects again whenever that fails.
async fn write(address: String, acknowledged: watch::Sender<Acknowledged>, stopped: watch::Receiver<bool>) {
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    // A test that has failed leaves its nodes behind.
    let run = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    let mut number = 0_u64;
    let mut client = None;
    while !*stopped.borrow() {
        number += 1;
        let node = format!("{run}-{number:08}");
        let writing = async {
            let open = if let Some(open) = client.take() {
                open
            } else {
                let new = connect(&address).await?;
                new.mkdir(PARENT, &options).await?;
                new
            };
            let written = open.create(&format!("{PARENT}/{node}"), b"", &options).await;
            // After a lost connection it may have been written or not. It was not acknowledged, so it may be missing.
            if matches!(written, Ok(_) | Err(Error::ConnectionLoss)) {
                client = Some(open);
            }
            written
        };
        if let Ok(Ok(_)) = timeout(ANSWER_TIMEOUT, writing).await {
            acknowledged.send_modify(|all| {
                all.insert(node, Instant::now());
            });
        }
        sleep(if client.is_some() {
            WRITE_INTERVAL
        } else {
            RECONNECT_DELAY
        })
        .await;
    }
}

async fn connect(address: &str) -> Result<Client, Error> {
    // A server of version 3.4 drops the connection of a client that uses a newer protocol.
    Client::connector()
        .with_server_version(3, 4, 8)
        .with_session_timeout(Duration::from_secs(4))
        .connect(address)
        .await
}
