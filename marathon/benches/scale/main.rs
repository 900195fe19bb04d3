//! What many apps cost Marathon: `cargo bench --workspace --bench scale [-- APPS]`. It runs Marathon with a real ZooKeeper and a simulated
//! Mesos master, with 10,000 apps and with a tenth of them, and prints how much more the larger size needs. `docs/developers/scale.md`
//! has the figures.
#![allow(clippy::unwrap_used, clippy::panic)] // as tests

mod master;

use std::time::Instant;

use futures::{StreamExt as _, stream};
use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};

use crate::master::{AGENT_CPUS, Master, RACKS};

const APPS: usize = 10_000;
const APPS_PER_GROUP: usize = 10;
const TASKS_PER_APP: usize = 5;
/// How many clients send requests at the same time.
const CLIENTS: usize = 8;

/// What is measured, with its unit, and the result.
type Figures = Vec<(&'static str, f64)>;

#[tokio::main]
async fn main() {
    let apps = std::env::args().find_map(|argument| argument.parse().ok());
    let sizes = [apps.unwrap_or(APPS) / 10, apps.unwrap_or(APPS)];
    let (few, many) = (measure(sizes[0]).await, measure(sizes[1]).await);
    println!("{:>44} {:>8} {:>8} {:>8}", "apps", sizes[0], sizes[1], "ratio");
    for ((name, few), (_, many)) in few.into_iter().zip(many) {
        println!("{name:>44} {few:>8.2} {many:>8.2} {:>8.1}", many / few);
    }
}

/// In each group, the second app depends on the first, the third needs different agents, and the fourth is spread over the racks.
fn app(index: usize) -> Value {
    let group = format!("/group-{}", index / APPS_PER_GROUP);
    let mut app = json!({
        "id": format!("{group}/app-{}", index % APPS_PER_GROUP), "cmd": "sleep 1000", "cpus": 1, "mem": 32,
        "instances": TASKS_PER_APP, "env": {"A": "1", "B": "2"}, "labels": {"team": "a"},
        "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}}],
    });
    match index % APPS_PER_GROUP {
        1 => app["dependencies"] = json!([format!("{group}/app-0")]),
        2 => app["constraints"] = json!([["hostname", "UNIQUE"]]),
        3 => app["constraints"] = json!([["rack", "GROUP_BY", RACKS.to_string()]]),
        _ => {}
    }
    app
}

async fn measure(apps: usize) -> Figures {
    let tasks = apps * TASKS_PER_APP;
    // The agents grow with the apps, and end up about four fifths full.
    let master = Master::start((tasks / (AGENT_CPUS * 4 / 5)).max(2 * RACKS)).await;
    let zookeeper = ZooKeeper::start().await;
    let site = Site::new(&zookeeper, "/unused").await;
    let address = format!("127.0.0.1:{}", master.port);
    let settings = [
        ("MARATHON_MASTER", address.as_str()),
        ("MARATHON_MIN_REVIVE_OFFERS_INTERVAL", "1000"),
    ];
    let mut leader = site.start_at(free_port(), &settings);
    leader.wait_until_ready().await;
    let standby = site.start_at(free_port(), &settings);
    standby.wait_until_ready().await;

    let begun = Instant::now();
    create_apps(&leader, apps).await;
    eventually("all tasks run", seconds(1800), async || {
        (master.running_tasks() == tasks).then_some(())
    })
    .await;
    let deployments = http::get(leader.port, "/v2/deployments").await.unwrap();
    assert_eq!(deployments.body, "[]");
    let (deploying, deployed) = (begun.elapsed(), leader.program.cpu_seconds());

    check_healthy(&leader, apps).await;
    assert_eq!(http::get(leader.port, "/v2/groups").await.unwrap().status, 200);
    let (listed, memory) = (leader.program.cpu_seconds(), leader.program.memory());

    let node = site.nodes_of(leader.port).await.remove(0);
    leader.program.send_signal("KILL");
    leader.program.wait();
    // As the guard beside it would do, or ZooKeeper itself after a while.
    site.client.delete(&node, None).await.unwrap();
    let begun = Instant::now();
    eventually("the standby leads", seconds(300), async || {
        let response = http::get(standby.port, "/v2/leader").await.ok()?;
        (response.status == 200 && response.json()["leader"] == standby.address()).then_some(())
    })
    .await;
    let (takeover, taken_over) = (begun.elapsed(), standby.program.cpu_seconds());
    check_healthy(&standby, apps).await;

    vec![
        ("create apps until all tasks run, s", deploying.as_secs_f64()),
        ("next leader responds, s", takeover.as_secs_f64()),
        ("CPU: create apps and run tasks, s", deployed),
        ("CPU: list apps with tasks, and groups, s", listed - deployed),
        ("CPU: next leader takes over, s", taken_over),
        ("CPU: in all, s", listed + taken_over),
        ("peak memory of the leader, MB", memory),
        ("peak memory of the next leader, MB", standby.program.memory()),
    ]
}

/// Creates the apps, each by a request of its own.
async fn create_apps(marathon: &Marathon, apps: usize) {
    let create = async |index| {
        let (headers, body) = ([("content-type", "application/json")], app(index).to_string());
        let created = http::send("POST", marathon.port, "/v2/apps", &headers, &body).await;
        assert_eq!(created.unwrap().status, 201);
    };
    stream::iter(0..apps).for_each_concurrent(CLIENTS, create).await;
}

/// Lists all apps with their tasks, as marathon-lb does.
async fn check_healthy(marathon: &Marathon, apps: usize) {
    let listed = http::get(marathon.port, "/v2/apps?embed=apps.tasks")
        .await
        .unwrap();
    let healthy = format!("\"tasksHealthy\":{TASKS_PER_APP}");
    assert_eq!(listed.body.matches(&healthy).count(), apps);
}
