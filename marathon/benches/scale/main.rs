//! What many apps cost: `cargo bench --workspace --bench scale`. It runs Marathon with a real ZooKeeper and a simulated Mesos master, with
//! a thousand apps and with a quarter of them, and prints how much more the thousand need. Nothing should grow by more than their number.
#![allow(clippy::unwrap_used, clippy::panic)] // as tests

mod master;

use std::time::{Duration, Instant};

use mesoscloud_support::marathon::Site;
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};

use crate::master::Master;

const APPS: [usize; 2] = [250, 1000];
const TASKS: usize = 10;

/// The columns: what is measured, and its unit.
const COLUMNS: [&str; 5] = [
    "create apps, s",
    "all tasks run, s",
    "list apps with tasks, ms",
    "next leader answers, ms",
    "memory, MB",
];

#[tokio::main]
async fn main() {
    let zookeeper = ZooKeeper::start().await;
    println!("{:>32} {:>8} {:>8} {:>8}", "apps", APPS[0], APPS[1], "ratio");
    let (few, many) = (
        measure(&zookeeper, APPS[0]).await,
        measure(&zookeeper, APPS[1]).await,
    );
    for (column, (few, many)) in COLUMNS.iter().zip(few.iter().zip(many)) {
        println!("{column:>32} {few:>8.1} {many:>8.1} {:>8.1}", many / few);
    }
}

async fn measure(zookeeper: &ZooKeeper, apps: usize) -> [f64; 5] {
    let master = Master::start().await;
    let site = Site::new(zookeeper, "/unused").await;
    let masters = format!("127.0.0.1:{}", master.port);
    let settings = [("MARATHON_MASTER", masters.as_str())];
    let mut leader = site.start_at(free_port(), &settings);
    leader.wait_until_ready().await;
    let standby = site.start_at(free_port(), &settings);
    standby.wait_until_ready().await;

    let begun = Instant::now();
    for index in 0..apps {
        let (group, check) = (
            index / 10,
            json!([{"protocol": "COMMAND", "command": {"value": "true"}}]),
        );
        let app = json!({
            "id": format!("/group-{group}/app-{index}"), "cmd": "sleep 1000", "cpus": 0.1, "mem": 32,
            "instances": TASKS, "healthChecks": check, "env": {"A": "1", "B": "2"}, "labels": {"team": "a"},
        });
        let headers = [("content-type", "application/json")];
        let created = http::send("POST", leader.port, "/v2/apps", &headers, &app.to_string()).await;
        assert_eq!(created.unwrap().status, 201);
    }
    let created = begun.elapsed();
    eventually("all tasks run", seconds(600), async || {
        let deployments = http::get(leader.port, "/v2/deployments").await.ok()?;
        (deployments.body == "[]" && master.tasks() == apps * TASKS).then_some(())
    })
    .await;
    let running = begun.elapsed();

    let begun = Instant::now();
    let path = "/v2/apps?embed=apps.tasks&embed=apps.counts";
    let listed = http::get(leader.port, path).await.unwrap();
    let listing = begun.elapsed();
    let listed: Value = serde_json::from_str(&listed.body).unwrap();
    assert_eq!(listed["apps"].as_array().unwrap().len(), apps);

    let memory = leader.program.memory();
    let node = site.nodes_of(leader.port).await.remove(0);
    leader.program.send_signal("KILL");
    leader.program.wait();
    // As the guard beside it would do, or ZooKeeper itself after a while.
    site.client.delete(&node, None).await.unwrap();
    let begun = Instant::now();
    let answer = http::get(standby.port, "/v2/leader").await.unwrap();
    let takeover = begun.elapsed();
    assert_eq!(answer.json()["leader"], standby.address());

    let milliseconds = |time: Duration| time.as_secs_f64() * 1000.0;
    let (created, running) = (created.as_secs_f64(), running.as_secs_f64());
    [
        created,
        running,
        milliseconds(listing),
        milliseconds(takeover),
        memory,
    ]
}
