//! What it costs to create many apps, to run and list their tasks, and to fail over.

use std::time::Instant;

use futures::{StreamExt as _, stream};
use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};

use crate::allocator::Resources;
use crate::master::{Master, RACKS};
use crate::{Figures, check_target, print_table};

const APPS: usize = 10_000;
const APPS_PER_GROUP: usize = 10;
const TASKS_PER_APP: usize = 5;
/// Each task needs one CPU. The agents grow with the apps, and end up about four fifths full.
const AGENT: Resources = Resources::new(64, 64 << 10);
const TASKS_PER_AGENT: usize = 51;
/// How many clients send requests at the same time.
const CLIENTS: usize = 8;
const LEADER_MEMORY: &str = "peak memory of the leader, MB";
const NEXT_LEADER_MEMORY: &str = "peak memory of the next leader, MB";
const MAX_MEMORY_MB: f64 = 250.0;

/// Compares a number of apps with a tenth of them. Returns whether the target is met.
pub async fn run(apps: Option<usize>) -> bool {
    let sizes = [apps.unwrap_or(APPS) / 10, apps.unwrap_or(APPS)];
    let (few, many) = (measure(sizes[0]).await, measure(sizes[1]).await);
    print_table("apps", sizes, &few, &many);
    let memory = many
        .iter()
        .filter(|(name, _)| [LEADER_MEMORY, NEXT_LEADER_MEMORY].contains(name));
    let peak = memory.map(|(_, megabytes)| *megabytes).fold(0.0, f64::max);
    check_target("peak memory, MB", peak, MAX_MEMORY_MB)
}

/// In each group, the second app depends on the first, the third needs different agents, and the fourth is spread over the racks.
fn app(index: usize) -> Value {
    let group = format!("/group-{}", index / APPS_PER_GROUP);
    let mut app = json!({
        "id": format!("{group}/app-{}", index % APPS_PER_GROUP), "cmd": "serve", "cpus": 1, "mem": 32,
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
    let agents_per_rack = (tasks / TASKS_PER_AGENT).div_ceil(RACKS).max(2);
    let master = Master::start(vec![AGENT; agents_per_rack * RACKS]).await;
    let zookeeper = ZooKeeper::start().await;
    let site = Site::new(&zookeeper, "/unused").await;
    let settings = [
        ("MARATHON_MASTER", master.address.as_str()),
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
    // As the guard next to it would do, or ZooKeeper itself after a while.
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
        (LEADER_MEMORY, memory),
        (NEXT_LEADER_MEMORY, standby.program.memory()),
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
