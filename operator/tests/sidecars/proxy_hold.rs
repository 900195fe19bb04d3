//! Requests that find no leader: the agent beside HAProxy holds those that may be repeated, and HAProxy refuses the others.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::{Following, HOLD_LIMIT, Kind};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::PATIENCE;
use crate::proxy_lab::client::{Client, assert_no_leader, assert_no_standby};
use crate::proxy_lab::fakes::Role;
use crate::proxy_lab::{LEADER_UP_COMMANDS, Lab, request};

/// Starts a proxy in front of three masters, and kills the leader. No other master leads yet.
async fn start_without_leader(hold_timeout_ms: u32) -> Lab {
    let following = Following {
        place: None,
        hold_timeout_ms,
    };
    let mut lab = Lab::start_with(Kind::Mesos, 3, following).await;
    lab.fakes[0].kill().await;
    lab.wait_until_down("master-0").await;
    lab
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_request_is_refused_after_the_hold_timeout() {
    let lab = start_without_leader(800).await;
    for method in ["GET", "HEAD", "OPTIONS"] {
        let begun = Instant::now();
        let answer = request(lab.port, method, "/").await.unwrap();
        let took = begun.elapsed();
        println!("{method}: {took:?}");
        assert!(took >= Duration::from_millis(800), "{method}: {took:?}");
        assert!(
            took < Duration::from_millis(1600),
            "the request was held more than once: {took:?}"
        );
        assert_no_leader(&answer);
        let body = if method == "HEAD" {
            ""
        } else {
            "No Mesos master leads at the moment.\n"
        };
        assert_eq!(answer.body, body);
    }
    assert_eq!(
        lab.metric("mesoscloud_proxy_holds_total{outcome=\"TimedOut\"} "),
        3
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_must_not_be_repeated_is_refused_at_once() {
    let lab = start_without_leader(5000).await;
    for method in ["POST", "PUT", "DELETE"] {
        let begun = Instant::now();
        let answer = request(lab.port, method, "/once").await.unwrap();
        let took = begun.elapsed();
        assert!(took < Duration::from_secs(1), "{method}: {took:?}");
        assert_no_leader(&answer);
    }
    assert!(lab.fakes.iter().all(|fake| fake.posts().is_empty()));
    lab.fakes[1].set_role(Role::Leader);
    lab.wait_until_served_by("master-1").await;
    request(lab.port, "POST", "/once").await.unwrap();
    assert_eq!(lab.fakes[1].posts(), ["/once"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_brings_a_live_leader_back_at_once() {
    const ROUNDS: usize = 12;
    let lab = Lab::start(Kind::Mesos, 3).await;
    let up_commands_before = lab.metric(LEADER_UP_COMMANDS);
    for _ in 0..ROUNDS {
        // A single failed connection has the same effect.
        lab.run_command("set server mesos/master-0 health down")
            .await
            .unwrap();
        request(lab.port, "POST", "/once").await.unwrap();
        lab.wait_until("the leader is back", async |lab| lab.is_up("master-0").await)
            .await;
    }
    // Sometimes HAProxy's own check is faster than the agent, so the agent need not have acted in every round. Without the
    // requests the agent would look only once a second.
    let by_agent = lab.metric(LEADER_UP_COMMANDS) - up_commands_before;
    println!("brought back by the agent: {by_agent} of {ROUNDS}");
    assert!(
        by_agent > ROUNDS * 2 / 3,
        "brought back by the agent: {by_agent} of {ROUNDS}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn held_requests_are_limited_and_the_next_leader_serves_them_all() {
    const TOO_MANY: usize = 50;
    let lab = start_without_leader(30_000).await;
    let mut waiting = JoinSet::new();
    for _ in 0..HOLD_LIMIT {
        waiting.spawn(request(lab.port, "GET", "/"));
    }
    lab.wait_until("as many requests as possible are held", async |lab| {
        lab.metric("mesoscloud_proxy_held ") == HOLD_LIMIT
    })
    .await;
    for _ in 0..TOO_MANY {
        let answer = lab.get("/").await.unwrap();
        assert_no_leader(&answer);
    }
    assert_eq!(
        lab.metric("mesoscloud_proxy_holds_total{outcome=\"Refused\"} "),
        TOO_MANY
    );
    lab.report_leader(Some(1));
    lab.fakes[1].set_role(Role::Leader);
    let begun = Instant::now();
    let answers = waiting.join_all().await;
    println!("{HOLD_LIMIT} released: {:?}", begun.elapsed());
    let served = answers
        .iter()
        .flatten()
        .filter(|answer| answer.body == "master-1 Leader");
    assert_eq!(served.count(), HOLD_LIMIT);
    assert_eq!(lab.metric("mesoscloud_proxy_held "), 0);
    // On a slow machine some requests are held and released twice.
    assert!(lab.metric("mesoscloud_proxy_holds_total{outcome=\"Released\"} ") >= HOLD_LIMIT);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_agent_haproxy_finds_the_leader_or_reports_that_nobody_leads() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    lab.kill_agent().await;
    let client = Client::start(lab.port);
    lab.fakes[0].kill().await;
    lab.fakes[1].set_role(Role::Leader);
    println!("checks alone: {:?}", lab.wait_until_served_by("master-1").await);
    let (counts, slowest) = client.stop_timed().await;
    println!("{counts:?}, slowest {slowest:?}");
    assert_no_standby(&counts);
    lab.fakes[1].kill().await;
    for method in ["GET", "POST"] {
        let begun = Instant::now();
        let answer = request(lab.port, method, "/").await.unwrap();
        println!("{method} while nobody leads: {:?}", begun.elapsed());
        // HAProxy tries ten times, with 0.3 s between two tries.
        assert!(begun.elapsed() < Duration::from_secs(4), "{:?}", begun.elapsed());
        assert_no_leader(&answer);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_a_dead_leader_refuses_is_held_at_once() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    // Nobody tells HAProxy that the leader is dead.
    lab.kill_agent().await;
    let hold = TcpListener::bind(("127.0.0.1", lab.hold_port)).await.unwrap();
    lab.fakes[0].kill().await;
    let request = tokio::spawn(request(lab.port, "GET", "/"));
    timeout(PATIENCE, hold.accept()).await.unwrap().unwrap();
    assert!(
        lab.is_up("master-0").await,
        "HAProxy must not wait until it knows that the leader is dead"
    );
    request.abort();
}
