//! Determines which replicas of the masters' log vote.

use std::collections::{BTreeSet, HashMap};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use futures::future::{Either, join_all, select};
use futures::stream::FuturesUnordered;
use mesoscloud_common::cloud::votes::Votes;
use mesoscloud_common::http::{Connection, connect};
use mesoscloud_common::lock;
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::election_nodes::Announced;
use super::progress::Progress;
use super::recover::{Inbox, ReplicaStatus, request};
use super::votes::{STRAGGLERS, count};

/// Longest wait for a master's answer, which normally takes a few milliseconds.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(500);
/// Time after which a request is repeated on another connection. Programs that enforce NetworkPolicies may drop the first packet of a pod
/// that is being deleted, and the kernel repeats it only after a second.
const ASK_AGAIN: Duration = Duration::from_millis(50);
/// Interval at which masters are asked that are not known to vote.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which the logs are compared.
const COMPARE_INTERVAL: Duration = Duration::from_secs(5);

/// What is wrong with a replica that stays behind.
pub const BEHIND: &str = "lacks entries that the others have written: if its volume is full or read-only, fix that, and \
    it catches up by itself";

/// The announced masters.
pub struct Replicas {
    /// The master beside this guard.
    pub neighbour: SocketAddr,
    own: SocketAddr,
    /// Receives the replicas' answers.
    pub inbox: Inbox,
    announced: watch::Receiver<Announced>,
    voters: Mutex<HashMap<SocketAddr, Voter>>,
    progress: Mutex<Progress>,
}

/// A master whose replica votes.
///
/// It votes as long as its process lives (`RecoverProcess`, Mesos src/log/recover.cpp @ 0.28.1), and the quorum is a setting of that
/// process. So this stays true while the same process answers, which is checked whenever votes are counted.
struct Voter {
    /// The quorum that it needs as the leader, if it reports it.
    quorum: Option<usize>,
    /// Opened before the replica reported that it votes, so the same process answers here.
    process: Connection,
}

impl Replicas {
    /// For the `announced` replicas. They send their answers to this guard's listener at `own`.
    pub fn new(neighbour: SocketAddr, own: SocketAddr, announced: watch::Receiver<Announced>) -> Self {
        Self {
            neighbour,
            own,
            inbox: Inbox::default(),
            announced,
            voters: Mutex::default(),
            progress: Mutex::default(),
        }
    }

    /// Determines in advance which replicas vote, so that few requests are needed when the neighbour dies. Never ends.
    pub async fn find_voters(&self) {
        loop {
            let announced = self.announced();
            lock(&self.voters).retain(|address, _| announced.contains(address));
            let unknown = announced.into_iter().filter(|address| !self.is_known(address));
            join_all(unknown.map(|address| self.vote(address))).await;
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Compares the ends of all logs again and again, to find replicas that stay behind. Never ends.
    pub async fn compare(&self) {
        loop {
            self.compare_once().await;
            sleep(COMPARE_INTERVAL).await;
        }
    }

    async fn compare_once(&self) {
        let ends = self.announced().into_iter().map(async |address| {
            let end = match self.status(address).await {
                Some(ReplicaStatus::Voting { end, .. }) => Some(end),
                _ => None,
            };
            (address, end)
        });
        let ends = join_all(ends).await.into_iter().collect();
        let was_behind = self.neighbour_falls_behind();
        lock(&self.progress).see(ends, Instant::now());
        if self.neighbour_falls_behind() && !was_behind {
            tracing::warn!("the master's copy of the log {BEHIND}");
        }
    }

    /// Whether a replica is behind, so that it does not vote.
    pub fn is_behind(&self, replica: SocketAddr) -> bool {
        lock(&self.progress).is_behind(replica)
    }

    /// Whether the neighbour's replica stays behind while the others go on.
    pub fn neighbour_falls_behind(&self) -> bool {
        lock(&self.progress).is_falling_behind(self.neighbour, Instant::now())
    }

    /// Counts the voting replicas, and determines the quorum. An election without a quorum of replicas hangs until it times out after a
    /// minute (docs/developers/originals.md, "Scaling").
    pub async fn votes(&self) -> Votes {
        self.count(|_| true, ANSWER_TIMEOUT).await
    }

    /// The same without the neighbour's vote.
    pub async fn votes_of_others(&self) -> Votes {
        self.count(|replica| replica != self.neighbour, ANSWER_TIMEOUT)
            .await
    }

    /// Like [`Self::votes`], but does not wait for unreachable replicas if the others suffice. A replaced
    /// replica stays announced at its previous address until its session expires, and nothing answers there.
    pub async fn prompt_votes(&self) -> Votes {
        self.count(|_| true, STRAGGLERS).await
    }

    async fn count(&self, is_asked: impl Fn(SocketAddr) -> bool, patience: Duration) -> Votes {
        let asked = self.announced().into_iter().filter(|address| is_asked(*address));
        let answers: FuturesUnordered<_> = asked.map(|address| self.vote(address)).collect();
        count(answers, patience).await
    }

    fn announced(&self) -> BTreeSet<SocketAddr> {
        self.announced.borrow().values().copied().collect()
    }

    /// If the replica votes, the quorum of its master, if that reports it.
    async fn vote(&self, of: SocketAddr) -> Option<Option<usize>> {
        if self.is_behind(of) {
            return None;
        }
        // The entry is not needed meanwhile, and is not restored if the replica does not answer.
        let known = lock(&self.voters).remove(&of);
        let voter = timeout(ANSWER_TIMEOUT, self.voter(of, known)).await.ok()??;
        let quorum = voter.quorum;
        if quorum.is_some() {
            lock(&self.voters).insert(of, voter);
        }
        Some(quorum)
    }

    /// The master at this address, if its replica votes. Uses the `known` one if it is still alive. A firewall may have dropped an idle
    /// connection, so another connection is tried while that is silent.
    async fn voter(&self, of: SocketAddr, known: Option<Voter>) -> Option<Voter> {
        let known = async {
            let mut voter = known?;
            // Also answered while the master is busy, if only with 404.
            voter.process.request("/version").await.ok()?;
            Some(voter)
        };
        ask_twice(known, self.new_voter(of)).await
    }

    async fn new_voter(&self, of: SocketAddr) -> Option<Voter> {
        let open = || async { Connection::open(of).await.ok() };
        let mut process = ask_twice(open(), open()).await?;
        let (status, quorum) = tokio::join!(self.status(of), quorum(&mut process));
        matches!(status, Some(ReplicaStatus::Voting { .. })).then_some(Voter { quorum, process })
    }

    fn is_known(&self, address: &SocketAddr) -> bool {
        let voters = lock(&self.voters);
        voters
            .get(address)
            .is_some_and(|voter| !voter.process.is_closed())
    }

    /// The state of a replica; `None` without an answer.
    pub async fn status(&self, of: SocketAddr) -> Option<ReplicaStatus> {
        let ask = || async {
            let answer = self.inbox.expect(of);
            let mut connection = connect(of).await.ok()?;
            let request = request(&of.to_string(), &self.own.to_string());
            connection.write_all(request.as_bytes()).await.ok()?;
            answer.await.ok()
        };
        ask_twice(ask(), ask()).await
    }
}

/// The answer to a request, which is sent `again` if it fails, or is not answered within [`ASK_AGAIN`]. `None` if neither is answered in
/// time.
async fn ask_twice<T>(
    first: impl Future<Output = Option<T>>,
    again: impl Future<Output = Option<T>>,
) -> Option<T> {
    let mut first = pin!(first);
    let answer = async {
        match timeout(ASK_AGAIN, &mut first).await {
            Ok(None) => again.await,
            Ok(answer) => answer,
            Err(_) => first_answer(first, pin!(again)).await,
        }
    };
    timeout(ASK_AGAIN + ANSWER_TIMEOUT, answer).await.ok()?
}

/// The first answer; `None` if neither request is answered.
async fn first_answer<T>(
    one: impl Future<Output = Option<T>> + Unpin,
    other: impl Future<Output = Option<T>> + Unpin,
) -> Option<T> {
    match select(one, other).await {
        Either::Left((None, other)) => other.await,
        Either::Right((None, one)) => one.await,
        Either::Left((answer, _)) | Either::Right((answer, _)) => answer,
    }
}

/// A master's quorum (`/flags`, Mesos src/master/http.cpp @ 0.28.1).
async fn quorum(master: &mut Connection) -> Option<usize> {
    let answer: Value = serde_json::from_slice(&master.get("/flags").await.ok()?).ok()?;
    answer["flags"]["quorum"].as_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::sync::Arc;

    use axum::Router;
    use axum::http::Uri;
    use tokio::net::TcpListener;
    use tokio::runtime::Runtime;
    use tokio::task::spawn_blocking;

    use super::*;
    use crate::guard::candidacies::Node;

    const VOTING: ReplicaStatus = ReplicaStatus::Voting { begin: 0, end: 1 };
    const VOTES: Votes = Votes { voting: 1, quorum: 2 };

    fn replicas() -> (watch::Sender<Announced>, Arc<Replicas>) {
        let (announce, announced) = watch::channel(Announced::new());
        let own = ([127, 0, 0, 1], 1).into();
        (announce, Arc::new(Replicas::new(own, own, announced)))
    }

    fn announcement_of(address: SocketAddr) -> Announced {
        let name = "log_replicas/0".to_owned();
        [(Node { name, owner: 7 }, address)].into()
    }

    /// Starts a master with a quorum of 2 that records the requested paths. It has its own runtime, so that shutting it down closes all
    /// connections, like the end of a process.
    fn start_master(
        at: SocketAddr,
        status: ReplicaStatus,
        replicas: Arc<Replicas>,
        asked: Arc<Mutex<Vec<String>>>,
    ) -> (SocketAddr, Runtime) {
        let listener = std::net::TcpListener::bind(at).unwrap();
        listener.set_nonblocking(true).unwrap();
        let address = listener.local_addr().unwrap();
        let answer = async move |uri: Uri| {
            asked.lock().unwrap().push(uri.path().to_owned());
            if uri.path().starts_with("/log-replica") {
                replicas.inbox.put(address, status);
            }
            r#"{"flags": {"quorum": "2"}}"#
        };
        let runtime = Runtime::new().unwrap();
        runtime.spawn(async move {
            let listener = TcpListener::from_std(listener).unwrap();
            axum::serve(listener, Router::new().fallback(answer))
                .await
                .unwrap();
        });
        (address, runtime)
    }

    #[tokio::test]
    async fn a_process_that_is_known_to_vote_is_only_asked_whether_it_lives() {
        let (announce, replicas) = replicas();
        let asked = Arc::default();
        let start = |at, status| start_master(at, status, replicas.clone(), Arc::clone(&asked));
        let (address, master) = start(([127, 0, 0, 1], 0).into(), VOTING);
        announce.send_replace(announcement_of(address));
        assert_eq!(replicas.votes().await, VOTES);
        asked.lock().unwrap().clear();
        assert_eq!(replicas.votes().await, VOTES);
        assert_eq!(*asked.lock().unwrap(), ["/version"]);

        // The next process at the same address has to catch up first.
        spawn_blocking(|| drop(master)).await.unwrap();
        let (_, master) = start(address, ReplicaStatus::Recovering);
        assert_eq!(replicas.votes().await.voting, 0);
        spawn_blocking(|| drop(master)).await.unwrap();
        let (_, master) = start(address, VOTING);
        assert_eq!(replicas.votes().await, VOTES);
        spawn_blocking(|| drop(master)).await.unwrap();
        assert_eq!(replicas.votes().await.voting, 0);
    }

    #[tokio::test]
    async fn another_connection_is_tried_if_the_known_one_is_dead() {
        let (announce, replicas) = replicas();
        let any_port = ([127, 0, 0, 1], 0).into();
        let (address, master) = start_master(any_port, VOTING, replicas.clone(), Arc::default());
        announce.send_replace(announcement_of(address));
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let process = Connection::open(silent.local_addr().unwrap()).await.unwrap();
        let quorum = Some(2);
        lock(&replicas.voters).insert(address, Voter { quorum, process });
        assert_eq!(replicas.votes().await, VOTES);
        spawn_blocking(|| drop(master)).await.unwrap();
    }

    #[tokio::test]
    async fn a_lost_request_is_repeated() {
        let answer = ready(Some("answer"));
        assert_eq!(ask_twice(pending(), answer.clone()).await, Some("answer"));
        assert_eq!(ask_twice(ready(None), answer).await, Some("answer"));
    }

    /// The disk of the first one is full. It still answers that it votes.
    #[tokio::test]
    async fn a_master_that_writes_nothing_while_another_does_has_no_vote() {
        let (announce, replicas) = replicas();
        let start = |at, end| {
            let status = ReplicaStatus::Voting { begin: 0, end };
            start_master(at, status, replicas.clone(), Arc::default())
        };
        let any_port = ([127, 0, 0, 1], 0).into();
        let (full, standing) = start(any_port, 1);
        let (writing, mut master) = start(any_port, 1);
        let node = |name: &str| Node {
            name: name.to_owned(),
            owner: 7,
        };
        announce.send_replace([(node("log_replicas/0"), full), (node("log_replicas/1"), writing)].into());
        assert_eq!(replicas.votes().await.voting, 2);
        for end in 2..6 {
            spawn_blocking(|| drop(master)).await.unwrap();
            (_, master) = start(writing, end);
            replicas.compare_once().await;
        }
        assert_eq!(replicas.votes().await.voting, 1);
        spawn_blocking(|| drop((standing, master))).await.unwrap();
    }
}
