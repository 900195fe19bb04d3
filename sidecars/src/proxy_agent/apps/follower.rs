//! Stays connected to the leading Marathon, and reads the apps that its events are about. While none leads, it reports nothing, so HAProxy
//! keeps its servers.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::pending;
use std::sync::Mutex;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use mesoscloud_common::http::Error;
use mesoscloud_common::lock;
use mesoscloud_common::marathon::{Events, Marathon};
use mesoscloud_marathon_api::responses::events::Subject;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::catalog::{Catalog, Update};
use crate::haproxy::{AppsSettings, Kind, Server};
use crate::proxy_agent::config_map::Desired;
use crate::proxy_agent::election::{self, Elected};
use crate::proxy_agent::health::Status;
use crate::proxy_agent::probe;

/// Pause before a Marathon is asked again whether it leads, or which tasks are ready.
const POLL: Duration = Duration::from_millis(200);
/// How long the search for a leader may last before it is logged.
const SEARCH: Duration = Duration::from_secs(60);
/// How often all apps are read. Some changes have no event of their own, such as a new app without instances in a group.
const RESYNC: Duration = Duration::from_secs(30);
/// If more apps have changed, it is cheaper to read all.
const MOST_CHANGED: usize = 100;
/// Time limit of a request. A new leader first reads all apps from ZooKeeper.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The events that follow a change of an app or of its tasks. Those of deployments are left out, because each can have all apps.
const TYPES: [&str; 6] = [
    "api_post_event",
    "app_terminated_event",
    "health_status_changed_event",
    "instance_changed_event",
    "instance_health_changed_event",
    "status_update_event",
];
/// Longest line that is read. Marathon cannot store a larger app.
const LONGEST_LINE: usize = 2 << 20;

/// Sends what it reads to `found`. Never ends.
pub async fn run(mut desired: watch::Receiver<Desired>, found: mpsc::Sender<Update>, status: &Status) {
    let mut catalog = Catalog::default();
    loop {
        let current = desired.borrow_and_update().clone();
        let is_other = |new: &Desired| {
            let mut state = new.state.clone();
            // The election is watched here, and the stream of a former leader ends without the operator.
            state.leader.clone_from(&current.state.leader);
            state != current.state || new.login != current.login
        };
        tokio::select! {
            () = follow_leaders(&current, &mut catalog, &found, status) => {}
            Ok(()) = async { desired.wait_for(is_other).await.map(drop) } => {}
        }
    }
}

async fn follow_leaders(
    desired: &Desired,
    catalog: &mut Catalog,
    found: &mpsc::Sender<Update>,
    status: &Status,
) {
    let Some(settings) = &desired.state.apps else {
        return pending().await;
    };
    let (elections, mut elected) = watch::channel(Elected::Unknown);
    let _election = election::watch(&desired.state, desired.login.zookeeper.clone(), &elections);
    let report_election = async {
        let mut elected = elections.subscribe();
        while elected.changed().await.is_ok() {
            status.election_known(*elected.borrow() != Elected::Unknown);
        }
    };
    let follow_each = async {
        loop {
            status.follows_marathon(false);
            let Ok((server, marathon)) = timeout(SEARCH, find_leader(desired)).await else {
                tracing::warn!("no Marathon responds as the leader, so the apps keep their servers");
                continue;
            };
            // A leader whose node is lost, or that is deposed, does not close its stream.
            let deposed = async {
                while elected.changed().await.is_ok() {
                    let elected = elected.borrow();
                    let leader = election::leader(&elected, &desired.state);
                    if *elected != Elected::Unknown && leader.is_some_and(|leader| leader != server) {
                        return;
                    }
                }
            };
            tokio::select! {
                Err(error) = follow(&marathon, settings, catalog, found, status) => {
                    tracing::warn!(server, %error, "lost the connection to Marathon, so the apps keep their servers");
                    status.follows_marathon(false);
                    sleep(POLL).await;
                }
                () = deposed => tracing::info!(server, "no longer leads"),
            }
        }
    };
    tokio::join!(report_election, follow_each);
}

/// Waits until one of the Marathons responds as the leader. Each is asked on its own, so that one that hangs delays no other.
async fn find_leader(desired: &Desired) -> (&str, Marathon) {
    let servers = desired.state.servers.iter();
    let mut asked: FuturesUnordered<_> = servers.map(|server| wait_until_leads(desired, server)).collect();
    match asked.next().await {
        Some(leader) => leader,
        None => pending().await,
    }
}

async fn wait_until_leads<'a>(desired: &Desired, server: &'a Server) -> (&'a str, Marathon) {
    let access = match probe::access(desired, &server.name, &server.address) {
        Ok(access) => access,
        Err(error) => {
            tracing::warn!(server = server.name, %error, "request to a Marathon failed");
            return pending().await;
        }
    };
    while probe::leads(Kind::Apps, &access, false).await != Some(true) {
        sleep(POLL).await;
    }
    (&server.name, Marathon::new(access).with_timeout(TIMEOUT))
}

/// The apps that have changed since they were read.
#[derive(Default)]
struct Changed {
    /// `None` if all have to be read.
    apps: Mutex<Option<BTreeSet<String>>>,
    notice: Notify,
}

/// Follows one Marathon until that fails. The stream is opened first, so that no change is missed.
async fn follow(
    marathon: &Marathon,
    settings: &AppsSettings,
    catalog: &mut Catalog,
    found: &mpsc::Sender<Update>,
    status: &Status,
) -> Result<Infallible, Error> {
    let (events, changed) = (marathon.events(&TYPES, LONGEST_LINE).await?, Changed::default());
    let read = async {
        let mut resync = Instant::now();
        loop {
            let begun = Instant::now();
            let ids = lock(&changed.apps).replace(BTreeSet::new());
            let update = if let Some(mut ids) = ids.filter(|_| begun < resync) {
                ids.extend(catalog.unready.iter().take(MOST_CHANGED).cloned());
                catalog.read(&ids, marathon, settings).await?
            } else {
                resync = begun + RESYNC;
                catalog.read_all(marathon, settings).await?
            };
            let took = begun.elapsed();
            found.send(update).await?;
            status.follows_marathon(true);
            // A storm of events must not keep Marathon busy with this proxy.
            sleep(took.min(POLL)).await;
            let next = if catalog.unready.is_empty() {
                resync
            } else {
                Instant::now() + POLL
            };
            tokio::select! {
                () = changed.notice.notified() => {}
                () = sleep_until(next) => {}
            }
        }
    };
    tokio::select! {
        ended = note_events(events, &changed) => ended,
        ended = read => ended,
    }
}

async fn note_events(mut events: Events, changed: &Changed) -> Result<Infallible, Error> {
    loop {
        for subject in events.next().await? {
            let mut apps = lock(&changed.apps);
            match (subject, apps.as_mut()) {
                (Subject::App(id), Some(ids)) if ids.len() < MOST_CHANGED => drop(ids.insert(id)),
                _ => *apps = None,
            }
            changed.notice.notify_one();
        }
    }
}
