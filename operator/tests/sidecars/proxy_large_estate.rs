//! A proxy in front of masters with 20,000 tasks. While the leader writes its state, which takes seconds, everything else waits.

use std::time::Duration;

use mesoscloud_sidecars::haproxy::Kind;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::proxy_lab::fakes::Role;
use crate::proxy_lab::{Lab, request};

#[tokio::test(flavor = "multi_thread")]
async fn leaders_of_a_large_estate_die_and_no_request_fails() {
    let mut lab = Lab::start(Kind::Mesos, 3).await;
    let (stop, stopped) = watch::channel(false);
    let mut clients = JoinSet::new();
    // Four dashboards, and four people.
    for path in ["/master/state", "/"].repeat(4) {
        let (port, stopped) = (lab.port, stopped.clone());
        clients.spawn(async move {
            let (mut answers, mut slowest) = (0, Duration::ZERO);
            while !*stopped.borrow() {
                let begun = Instant::now();
                let reply = request(port, "GET", path).await.expect(path);
                assert_eq!(reply.status, 200, "{path}: {:?}", reply.headers);
                // The client has compared it with the body.
                assert!(reply.header("content-length").is_some(), "{path}");
                answers += 1;
                slowest = slowest.max(begun.elapsed());
            }
            (path, answers, slowest)
        });
    }
    for (old, new) in [(0, 1), (1, 2)] {
        // Each check of HAProxy now takes four seconds.
        sleep(Duration::from_secs(5)).await;
        lab.fakes[old].kill_between_answers().await;
        lab.fakes[new].set_role(Role::Leader);
        lab.report_leader(Some(new));
    }
    sleep(Duration::from_secs(2)).await;
    stop.send_replace(true);
    for (path, answers, slowest) in clients.join_all().await {
        println!("{path}: {answers} answers, the slowest after {slowest:?}");
        assert!(answers > 0);
    }
}
