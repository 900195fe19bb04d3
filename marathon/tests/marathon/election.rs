//! The election, and what a standby does. The limits leave room for a busy machine.

use std::time::Instant;

use http_body_util::BodyExt as _;
use mesoscloud_support::marathon::Site;
use mesoscloud_support::mesos::Mesos;
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};

use crate::stored::succeed;

#[tokio::test]
async fn a_standby_passes_requests_on_to_the_leader() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let (leader, mut standby) = site.start_pair().await;
    let own = http::get(leader.port, "/ping").await.unwrap();
    let passed_on = http::get(standby.port, "/ping").await.unwrap();
    let (url, via) = (
        format!("http://{}", leader.address()),
        format!("1.1 {}", standby.address()),
    );
    for (reply, via) in [(own, None), (passed_on, Some(via.as_str()))] {
        assert_eq!(reply.header("x-marathon-leader"), Some(url.as_str()));
        assert_eq!(reply.header("x-marathon-via"), via);
    }
    // What this standby has already passed on is not passed on again.
    let headers = [("x-marathon-via", via.as_str())];
    let looping = http::send("GET", standby.port, "/ping", &headers, "")
        .await
        .unwrap();
    assert_eq!(looping.status, 502);

    // The stream of events, too.
    let headers = [("accept", "text/event-stream")];
    let stream = http::open("GET", standby.port, "/v2/events", &headers, "").await;
    let first = stream.unwrap().into_body().frame().await.unwrap();
    let first = first.unwrap().into_data().unwrap();
    assert!(first.starts_with(b"event: event_stream_attached"), "{first:?}");

    standby.program.send_signal("TERM");
    assert_eq!(standby.program.wait(), Some(0));
    assert_eq!(site.nodes_of(standby.port).await, [""; 0]);
}

#[tokio::test]
async fn a_request_waits_for_a_leader_but_not_for_ever() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    // It leads, but nobody listens at its address.
    let dead = site.create_candidate(free_port()).await;
    let marathon = site.start();
    let listens = async || tokio::net::TcpStream::connect(marathon.address()).await.ok();
    eventually("it listens", seconds(10), listens).await;
    let begun = Instant::now();
    let refused = http::get(marathon.port, "/ping").await.unwrap();
    assert_eq!(refused.status, 503);
    assert!(refused.json()["message"].is_string(), "{refused:?}");
    assert!(begun.elapsed() < seconds(20), "{:?}", begun.elapsed());

    let waiting = tokio::spawn(http::get(marathon.port, "/ping"));
    tokio::time::sleep(seconds(1)).await;
    site.client.delete(&dead, None).await.unwrap();
    assert_eq!(waiting.await.unwrap().unwrap().status, 200);
}

#[tokio::test]
async fn only_a_request_that_reads_outlasts_a_silent_leader() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    // It leads, and the kernel accepts its connections, but it never answers.
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let node = site.create_candidate(silent.local_addr().unwrap().port()).await;
    let marathon = site.start_at(free_port(), &[("MARATHON_LEADER_PROXY_READ_TIMEOUT", "500")]);
    let listens = async || tokio::net::TcpStream::connect(marathon.address()).await.ok();
    eventually("it listens", seconds(10), listens).await;
    // The leader may have begun with a change, so that is not sent again.
    let change = http::send("DELETE", marathon.port, "/v2/apps/a", &[], "").await;
    assert_eq!(change.unwrap().status, 504);

    let waiting = tokio::spawn(http::get(marathon.port, "/ping"));
    tokio::time::sleep(seconds(2)).await;
    site.client.delete(&node, None).await.unwrap();
    assert_eq!(waiting.await.unwrap().unwrap().status, 200);
}

#[tokio::test]
async fn the_next_leads_when_a_leader_ends_abdicates_or_is_killed() {
    let mesos = Mesos::shared().await;
    let site = mesos.site().await;
    let (mut first, second) = site.start_pair().await;
    let node = site.nodes_of(first.port).await.remove(0);
    first.program.send_signal("TERM");
    assert_eq!(first.program.wait(), Some(0));
    assert_eq!(site.client.check_stat(&node).await.unwrap(), None);
    let leader = http::get(second.port, "/v2/leader").await.unwrap().json();
    assert_eq!(leader["leader"], second.address());

    // One that abdicates is a candidate again.
    let mut third = site.start();
    third.wait_until_ready().await;
    let node = site.nodes_of(second.port).await.remove(0);
    let abdicated = http::send("DELETE", third.port, "/v2/leader", &[], "").await;
    assert_eq!(abdicated.unwrap().status, 200);
    eventually(
        "the third leads, and the second stands again",
        seconds(5),
        async || {
            let leader = http::get(second.port, "/v2/leader").await.ok()?.json();
            let nodes = site.nodes_of(second.port).await;
            (leader["leader"] == third.address() && nodes.len() == 1 && nodes[0] != node).then_some(())
        },
    )
    .await;

    // The node of one that was killed stays until its session ends, or somebody deletes it.
    let node = site.nodes_of(third.port).await.remove(0);
    third.program.send_signal("KILL");
    third.program.wait();
    let begun = Instant::now();
    site.client.delete(&node, None).await.unwrap();
    let leader = http::get(second.port, "/v2/leader").await.unwrap().json();
    assert_eq!(leader["leader"], second.address());
    assert!(begun.elapsed() < seconds(2), "{:?}", begun.elapsed());

    // One whose node is deleted by somebody else stands again, too.
    let node = site.nodes_of(second.port).await.remove(0);
    site.client.delete(&node, None).await.unwrap();
    eventually("it leads again", seconds(5), async || {
        let nodes = site.nodes_of(second.port).await;
        let reply = http::get(second.port, "/ping").await.ok()?;
        (nodes.len() == 1 && nodes[0] != node && reply.status == 200).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_marathon_outlives_zookeeper() {
    let mut zookeeper = ZooKeeper::start().await;
    let site = Site::new(&zookeeper, "/mesos").await;
    zookeeper.stop();
    let marathon = site.start();
    tokio::time::sleep(seconds(1)).await;
    zookeeper.start_again().await;
    marathon.wait_until_ready().await;
    zookeeper.stop();
    // Another one could lead when the session has ended.
    let unknown = async || {
        let reply = http::get(marathon.port, "/ping").await.ok()?;
        (reply.status == 503).then_some(())
    };
    eventually("nobody leads", seconds(30), unknown).await;
    zookeeper.start_again().await;
    marathon.wait_until_ready().await;
}

/// marathon-lb sends requests only to tasks that have results, all of which are successes.
#[tokio::test(flavor = "multi_thread")]
async fn healthy_tasks_stay_healthy_when_the_leader_changes() {
    let mesos = Mesos::shared().await;
    let (first, second) = mesos.site().await.start_pair().await;
    // It stands in for the ports of the tasks.
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let app = |id: &str, check: Value| json!({"id": id, "cmd": "sleep 600", "cpus": 0.01, "mem": 32, "portDefinitions": [], "healthChecks": [check]});
    let by_marathon = json!({"protocol": "TCP", "port": port, "intervalSeconds": 60});
    let by_mesos = json!({"protocol": "COMMAND", "command": {"value": "true"}, "intervalSeconds": 60, "delaySeconds": 0});
    let apps = [app("/by-marathon", by_marathon), app("/by-mesos", by_mesos)];
    tokio::join!(first.start_app(&apps[0]), first.start_app(&apps[1]));
    // The response to a change comes when all that was known before is stored.
    succeed(&first, "PUT", "/v2/groups/empty", json!({})).await;

    first.program.send_signal("TERM");
    let mut responses_of_second = 0;
    while responses_of_second < 20 {
        let reply = http::get(second.port, "/v2/apps?embed=apps.tasks").await.unwrap();
        let shown = reply.json();
        let apps = shown["apps"].as_array().unwrap().iter();
        let tasks = apps.flat_map(|app| app["tasks"].as_array().unwrap());
        let results = tasks.map(|task| task["healthCheckResults"].as_array().unwrap());
        let healthy =
            results.filter(|results| !results.is_empty() && results.iter().all(|it| it["alive"] == true));
        assert_eq!(healthy.count(), 2, "{shown}");
        responses_of_second += usize::from(reply.header("x-marathon-via").is_none());
        tokio::time::sleep(seconds(1) / 20).await;
    }
}
