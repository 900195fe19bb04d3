//! A leader that does not answer: because it is busy, because it is stopped, or because its node is lost.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::Kind;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::PATIENCE;
use crate::proxy_lab::fakes::Role;
use crate::proxy_lab::{Lab, request};

/// Keeps a member busy with requests for its whole state, for as long as the returned tasks exist.
fn read_state_again_and_again(lab: &Lab, member: usize) -> JoinSet<()> {
    let address = &lab.fakes[member].server.address;
    let port = address.rsplit_once(':').unwrap().1.parse().unwrap();
    let dashboards = (0..4).map(|_| async move { while request(port, "GET", "/state").await.is_some() {} });
    dashboards.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_leader_gets_requests() {
    for kind in [Kind::Mesos, Kind::Marathon] {
        let lab = Lab::start(kind, 2).await;
        let _dashboards = read_state_again_and_again(&lab, 0);
        // Each check of HAProxy now takes three seconds.
        sleep(Duration::from_secs(7)).await;
        for method in ["GET", "POST"] {
            let answer = request(lab.port, method, "/").await.unwrap();
            assert_eq!(
                answer.body,
                format!("{} Leader", lab.fakes[0].server.name),
                "{method}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_agent_finds_a_busy_new_leader() {
    let mut lab = Lab::start(Kind::Mesos, 2).await;
    lab.disable_checks().await;
    let _dashboards = read_state_again_and_again(&lab, 1);
    // The agent's question has to wait behind all of them.
    sleep(Duration::from_secs(1)).await;
    lab.fakes[0].kill().await;
    lab.fakes[1].set_role(Role::Leader);
    lab.report_leader(Some(1));
    println!("found: {:?}", lab.wait_until_served_by("master-1").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_leader_is_left_when_the_next_is_elected() {
    let lab = Lab::start(Kind::Mesos, 2).await;
    lab.fakes[0].set_role(Role::Frozen);
    sleep(Duration::from_secs(4)).await;
    assert!(lab.is_up("master-0").await, "silence says nothing");
    lab.fakes[1].set_role(Role::Leader);
    lab.report_leader(Some(1));
    lab.wait_until_down("master-0").await;
    assert_eq!(lab.get("/").await.unwrap().body, "master-1 Leader");
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_agent_a_lost_leader_does_not_hide_the_next() {
    let mut lab = Lab::start(Kind::Mesos, 2).await;
    lab.kill_agent().await;
    let _lost = lab.fakes[0].lose().await;
    lab.fakes[1].set_role(Role::Leader);
    let begun = Instant::now();
    assert_eq!(lab.get("/").await.unwrap().body, "master-1 Leader");
    println!("found: {:?}", begun.elapsed());
    assert!(begun.elapsed() < Duration::from_secs(10), "{:?}", begun.elapsed());
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_to_a_stopped_leader_end_when_there_is_a_next_one() {
    for kind in [Kind::Mesos, Kind::Marathon] {
        let lab = Lab::start(kind, 2).await;
        lab.fakes[0].set_role(Role::Frozen);
        let asked = ["GET", "POST"].map(|method| tokio::spawn(request(lab.port, method, "/")));
        sleep(Duration::from_millis(500)).await;
        lab.fakes[1].set_role(Role::Leader);
        lab.report_leader(Some(1));
        for request in asked {
            let answer = timeout(PATIENCE, request)
                .await
                .expect("the request ends")
                .unwrap();
            println!("{answer:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_standby_does_not_delay_the_start_of_a_proxy() {
    let mut lab = Lab::start(Kind::Mesos, 2).await;
    lab.kill_agent().await;
    lab.kill_haproxy().await;
    lab.fakes[1].set_role(Role::Frozen);
    lab.start_agent();
    lab.start_haproxy().await;
    let begun = Instant::now();
    lab.wait_until("the proxy is ready", async |lab| lab.status.ready().0)
        .await;
    assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
}
