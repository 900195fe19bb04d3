//! Finds the leading Mesos master.

use std::convert::Infallible;
use std::time::Duration;

use serde::Deserialize;
use tokio::sync::watch;
use tokio::time::sleep;
use zookeeper_client as zk;

use crate::storage::zookeeper::{self, Ensemble};

/// The pause after a failure. ZooKeeper may reject each attempt at once.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// A master's node in ZooKeeper and its `ip:port`. A master that was restarted has another node.
pub type Master = (String, String);

/// Where to find the leading master.
#[derive(Clone)]
pub enum Masters {
    /// They elect it in ZooKeeper.
    Elected(Ensemble),
    /// There is only one, at this `host:port`.
    Single(String),
}

impl Masters {
    /// Reads `zk://host:port,…/path`, or the address of a master.
    pub fn parse(url: &str) -> Result<Self, String> {
        if url.starts_with("zk://") {
            return Ensemble::parse(url).map(Self::Elected);
        }
        let address = url.trim_start_matches("http://").trim_end_matches('/');
        match address.split_once(':') {
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok() => {
                Ok(Self::Single(address.to_owned()))
            }
            _ => Err("it must have the form zk://host:port,…/path or host:port".to_owned()),
        }
    }

    /// Publishes the leading master whenever it changes, for ever.
    pub async fn watch(self, session_timeout: Duration, detected: watch::Sender<Option<Master>>) {
        match self {
            Self::Single(address) => {
                detected.send_replace(Some((String::new(), address)));
                std::future::pending::<()>().await;
            }
            Self::Elected(masters) => loop {
                let client = masters.connect(session_timeout).await;
                let Err(error) = detect(&client, &masters, &detected).await;
                tracing::warn!("cannot find the leading master: {error}");
                sleep(RETRY_INTERVAL).await;
            },
        }
    }
}

/// Publishes the leading master until the session ends.
async fn detect(
    client: &zk::Client,
    masters: &Ensemble,
    detected: &watch::Sender<Option<Master>>,
) -> Result<Infallible, zk::Error> {
    let path = &masters.path;
    let mode = zk::CreateMode::Persistent.with_acls(masters.acl());
    client.mkdir(path, &mode).await?;
    loop {
        let (nodes, watcher) = client.list_and_watch_children(path).await?;
        let changed = zookeeper::watch(watcher);
        // Every node with a number after its last `_` is a candidate (src/zookeeper/group.cpp @ 0.28.1:743–764).
        let number = |node: &String| node.rsplit('_').next()?.parse::<u64>().ok();
        let candidates = nodes.into_iter().filter(|node| number(node).is_some());
        let master = match candidates.min_by_key(number) {
            Some(node) => match client.get_data(&format!("{path}/{node}")).await {
                Ok((data, _)) => read_address(&data).map(|address| (node, address)),
                Err(zk::Error::NoNode) => continue,
                Err(error) => return Err(error),
            },
            None => None,
        };
        detected.send_if_modified(|known| {
            // That none leads is news at first, too.
            let is_new = *known != master || master.is_none();
            *known = master;
            is_new
        });
        let _ = changed.await;
    }
}

/// The `ip:port` in a master's node.
fn read_address(info: &[u8]) -> Option<String> {
    #[derive(Deserialize)]
    struct MasterInfo {
        address: Address,
    }
    #[derive(Deserialize)]
    struct Address {
        ip: String,
        port: u16,
    }
    let info = serde_json::from_str(&String::from_utf8_lossy(info));
    let info = info
        .inspect_err(|error| tracing::warn!("cannot read the leading master's node in ZooKeeper: {error}"));
    info.ok()
        .map(|MasterInfo { address }| format!("{}:{}", address.ip, address.port))
}
