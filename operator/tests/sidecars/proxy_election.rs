//! The agent beside HAProxy follows elections in a real ZooKeeper, also when the operator does not report the new leader.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::{Following, Kind, Place};
use mesoscloud_support::zookeeper::ZooKeeper;
use tokio::time::{Instant, sleep};
use zookeeper_client as zk;

use crate::proxy_lab::client::{Client, assert_no_standby};
use crate::proxy_lab::fakes::{Fake, Role};
use crate::proxy_lab::{LEADER_UP_COMMANDS, Lab};
use crate::{PATIENCE, create_folder, create_sequential, eventually, free_port};

/// What the members' nodes in ZooKeeper begin with: those of masters, and of Marathons up to 1.2 and since 1.3.
const MASTERS: &str = "/mesos/blue/json.info_";
const MARATHONS: &str = "/marathon/blue/leader/member_";
const NEWER_MARATHONS: &str = "/marathon/blue/leader-curator/_c_0c46ba08-d5b0-4c28-8a1e-0a6bd3d1b6c8-latch-";
/// Metric that counts how often the agent has set a leader down in HAProxy because ZooKeeper named another, or none.
const LEADER_DOWN_COMMANDS: &str = "mesoscloud_proxy_applied_seconds_count{cause=\"Election\"} ";
/// Metric that is 1 while the agent knows from ZooKeeper who is elected.
const ELECTION_KNOWN: &str = "mesoscloud_proxy_election_known ";

/// A proxy in front of fake members, and the ZooKeeper in which they elect their leader.
struct Fixture {
    lab: Lab,
    zookeeper: ZooKeeper,
    candidates: Candidates,
}

/// The members' candidacies, which all belong to one session.
struct Candidates {
    /// One of the constants above.
    prefix: &'static str,
    client: zk::Client,
}

impl Fixture {
    /// Starts `count` members, of which the first leads.
    async fn start(prefix: &'static str, count: usize) -> Self {
        let zookeeper = ZooKeeper::start().await;
        let candidates = Candidates::connect(prefix, &zookeeper).await;
        let (kind, path) = match prefix {
            MASTERS => (Kind::Mesos, "/mesos/blue"),
            _ => (Kind::Marathon, "/marathon/blue"),
        };
        create_folder(&candidates.client, candidates.folder()).await;
        assert_eq!(candidates.add(0).await, 0);
        let following = Following {
            place: Some(Place {
                // The first member of the ensemble is down.
                ensemble: vec![
                    format!("127.0.0.1:{}", free_port()),
                    format!("127.0.0.1:{}", zookeeper.port),
                ],
                path: path.to_owned(),
                cloud: "blue".to_owned(),
            }),
            hold_timeout_ms: 5000,
        };
        Self {
            lab: Lab::start_with(kind, count, following).await,
            zookeeper,
            candidates,
        }
    }
}

impl Candidates {
    async fn connect(prefix: &'static str, zookeeper: &ZooKeeper) -> Self {
        let client = zookeeper.client().await;
        Self { prefix, client }
    }

    fn folder(&self) -> &'static str {
        self.prefix.rsplit_once('/').unwrap().0
    }

    /// Adds a member's candidacy with the content that Mesos 0.28.1 or Marathon writes. Returns the candidacy's number.
    async fn add(&self, member: usize) -> i64 {
        let data = if self.prefix == MASTERS {
            let host = format!("blue-master-{member}.estate.svc.cluster.local");
            format!(
                r#"{{"address":{{"hostname":"{host}","ip":"10.0.0.{member}","port":5050}},"hostname":"{host}",
                    "id":"x","ip":1,"pid":"master@10.0.0.{member}:5050","port":5050,"version":"0.28.1"}}"#
            )
        } else {
            format!("blue-marathon-{member}.estate.svc.cluster.local:8080")
        };
        create_sequential(&self.client, self.prefix, &data).await
    }

    async fn withdraw(&self, number: i64) {
        let node = format!("{}{number:010}", self.prefix);
        self.client.delete(&node, None).await.unwrap();
    }
}

/// Kills one leader after another under steady load. Only ZooKeeper shows the proxy who leads next.
async fn kill_leaders_under_load(prefix: &'static str, count: usize) {
    let Fixture {
        mut lab,
        candidates,
        zookeeper: _zookeeper,
    } = Fixture::start(prefix, count).await;
    let worker = lab.worker_pid().await;
    let first_in_file = lab.first_server_in_file();
    let client = Client::start(lab.port);
    let posts = Client::start_with(lab.port, "POST", |n| format!("/post/{n}"));
    let (mut since_kill, mut since_ready) = (Vec::new(), Vec::new());
    for round in 0..10 {
        let (old, new) = (round % count, (round + 1) % count);
        let next = candidates.add(new).await;
        let killed = Instant::now();
        lab.fakes[old].kill().await;
        lab.fakes[new].set_role(Role::Recovering);
        // The guard needs a moment to notice the death, and withdraws the candidacy.
        sleep(Duration::from_millis(20)).await;
        candidates.withdraw(next - 1).await;
        // The next leader needs a moment to recover.
        sleep(Duration::from_millis(60)).await;
        let ready = Instant::now();
        lab.fakes[new].set_role(Role::Leader);
        let name = lab.fakes[new].server.name.clone();
        lab.wait_until_served_by(&name).await;
        since_kill.push(killed.elapsed());
        since_ready.push(ready.elapsed());
        // The container of the killed member restarts.
        lab.fakes[old].restart(Role::Standby).await;
        sleep(Duration::from_millis(200)).await;
    }
    let (counts, slowest) = client.stop_timed().await;
    let posted = posts.stop().await;
    since_kill.sort();
    since_ready.sort();
    println!("{counts:?}, slowest {slowest:?}\nPOST: {posted:?}");
    println!("killed → served (ready at 80 ms): {since_kill:?}\nready → served: {since_ready:?}");
    assert_no_standby(&counts);
    assert!(
        counts.keys().all(|kind| kind.starts_with("200")),
        "a request failed: {counts:?}"
    );
    assert_eq!(lab.worker_pid().await, worker, "HAProxy must not reload");
    assert_eq!(
        lab.first_server_in_file(),
        first_in_file,
        "the operator must not have reported a leader"
    );
    let mut delivered: Vec<_> = lab.fakes.iter().flat_map(Fake::posts).collect();
    let deliveries = delivered.len();
    delivered.sort();
    delivered.dedup();
    assert_eq!(delivered.len(), deliveries, "a POST was delivered twice");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_masters_death_delays_requests_but_fails_none() {
    kill_leaders_under_load(MASTERS, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_marathons_death_delays_requests_but_fails_none() {
    kill_leaders_under_load(MARATHONS, 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newer_marathons_death_delays_requests_but_fails_none() {
    kill_leaders_under_load(NEWER_MARATHONS, 2).await;
}

/// A Marathon answers so while its leader refuses connections.
#[tokio::test(flavor = "multi_thread")]
async fn a_marathon_that_answers_502_gets_no_requests() {
    let Fixture {
        lab,
        candidates,
        zookeeper: _zookeeper,
    } = Fixture::start(NEWER_MARATHONS, 2).await;
    lab.fakes[0].set_role(Role::Orphaned);
    lab.wait_until_down("marathon-0").await;
    let next_leads = async {
        candidates.add(1).await;
        candidates.withdraw(0).await;
        lab.fakes[1].set_role(Role::Leader);
    };
    let (answer, ()) = tokio::join!(lab.get("/"), next_leads);
    let answer = answer.unwrap();
    assert_eq!((answer.status, answer.server()), (200, Some("marathon-1")));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deposed_leader_is_taken_down_at_once() {
    let Fixture {
        lab,
        candidates,
        zookeeper: _zookeeper,
    } = Fixture::start(MASTERS, 3).await;
    lab.wait_until("no leader was taken down", async |lab| {
        lab.metric(LEADER_DOWN_COMMANDS) == 0
    })
    .await;
    // The old leader lives and still claims to lead, like one that is cut off from ZooKeeper. No check would notice.
    candidates.withdraw(0).await;
    lab.wait_until("the old leader is taken down", async |lab| {
        lab.metric(LEADER_DOWN_COMMANDS) > 0
    })
    .await;
    candidates.add(2).await;
    lab.fakes[0].set_role(Role::Standby);
    lab.fakes[2].set_role(Role::Leader);
    lab.wait_until_served_by("master-2").await;
    assert_eq!(
        lab.first_server_in_file(),
        "master-0",
        "the operator must not have reported a leader"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_agent_follows_the_operator_while_zookeeper_is_down() {
    let Fixture {
        lab,
        mut zookeeper,
        candidates,
    } = Fixture::start(MASTERS, 3).await;
    lab.wait_until("the agent knows the election", async |lab| {
        lab.metric(ELECTION_KNOWN) == 1
    })
    .await;
    drop(candidates);
    zookeeper.stop();
    lab.wait_until("the agent has lost ZooKeeper", async |lab| {
        lab.metric(ELECTION_KNOWN) == 0
    })
    .await;
    assert_agent_follows(&lab, async |next| lab.report_leader(Some(next))).await;
    zookeeper.start_again().await;
    lab.wait_until("the agent knows the election again", async |lab| {
        lab.metric(ELECTION_KNOWN) == 1
    })
    .await;
    let candidates = Candidates::connect(MASTERS, &zookeeper).await;
    eventually("the old session has ended", PATIENCE, async || {
        let (children, _) = candidates.client.get_children(candidates.folder()).await.unwrap();
        children.is_empty().then_some(())
    })
    .await;
    assert_agent_follows(&lab, async |next| {
        let number = candidates.add(next).await;
        if number > 1 {
            candidates.withdraw(number - 1).await;
        }
    })
    .await;
}

/// Lets one master after another lead, which `announce` makes known, and asserts that the agent follows. Sometimes
/// HAProxy's own check is faster than the agent, but not every time.
async fn assert_agent_follows(lab: &Lab, announce: impl AsyncFn(usize)) {
    let up_commands_before = lab.metric(LEADER_UP_COMMANDS);
    for round in 0..5 {
        let (old, new) = (round % 3, (round + 1) % 3);
        lab.fakes[old].set_role(Role::Standby);
        announce(new).await;
        lab.wait_until_down(&lab.fakes[old].server.name).await;
        lab.fakes[new].set_role(Role::Leader);
        lab.wait_until_served_by(&lab.fakes[new].server.name).await;
    }
    lab.fakes[2].set_role(Role::Standby);
    lab.fakes[0].set_role(Role::Leader);
    assert!(
        lab.metric(LEADER_UP_COMMANDS) > up_commands_before,
        "the agent never acted"
    );
}
