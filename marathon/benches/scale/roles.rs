//! How long it takes to replace a task of the largest role, while another team's app finishes every few seconds.

use std::time::{Duration, Instant};

use mesoscloud_support::marathon::Site;
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::allocator::Resources;
use crate::master::Master;
use crate::{Figures, check_target, print_table, put_apps};

const TEAMS: usize = 13;
/// With fewer agents than roles, one allocation does not reach every role.
const AGENTS: [Resources; 3] = [Resources::new(100, 100 << 10); 3];
const REPLACEMENTS: usize = 40;
/// A replacement that takes longer counts as this time, and is the last one.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(60);
/// Marathon's default, in milliseconds.
const REVIVE_INTERVAL: &str = "1000";
/// About the time from one start of the job to the next.
const MAX_PAUSE_MILLIS: u64 = 3000;
const MAX_RATIO: f64 = 2.0;

/// Compares a role for each team with one role for all. Returns whether the target is met.
pub async fn run(replacements: Option<usize>) -> bool {
    let replacements = replacements.unwrap_or(REPLACEMENTS);
    let zookeeper = ZooKeeper::start().await;
    // Both cases mostly wait, so they can run at the same time.
    let (one, many) = tokio::join!(
        measure(&zookeeper, false, replacements),
        measure(&zookeeper, true, replacements)
    );
    print_table("roles", [1, TEAMS], &one, &many);
    check_target("ratio of the mean times", many[0].1 / one[0].1, MAX_RATIO)
}

/// Every team has a web app, and `prod` also has a large database.
fn apps(has_roles: bool) -> Vec<Value> {
    let app = |team: &str, name: &str, cmd: &str, cpus: f64| {
        let role = if has_roles { team } else { "*" };
        json!({"id": format!("/{team}/{name}"), "role": role, "cmd": cmd, "cpus": cpus, "mem": 32, "backoffFactor": 1})
    };
    let webs = (1..TEAMS).map(|team| app(&format!("team-{team}"), "web", "serve", 0.1));
    let others = [
        app("prod", "web", "serve", 0.1),
        app("prod", "db", "serve", 8.0),
        app("team-1", "job", "sleep 2", 0.1),
    ];
    webs.chain(others).collect()
}

async fn measure(zookeeper: &ZooKeeper, has_roles: bool, replacements: usize) -> Figures {
    let master = Master::start(AGENTS.into()).await;
    let settings = [
        ("MARATHON_MASTER", master.address.as_str()),
        ("MARATHON_MIN_REVIVE_OFFERS_INTERVAL", REVIVE_INTERVAL),
    ];
    let marathon = Site::new(zookeeper, "/unused")
        .await
        .start_at(free_port(), &settings);
    marathon.framework_id().await;
    let mut apps = apps(has_roles);
    let job = apps.split_off(apps.len() - 1);
    put_apps(&marathon, &apps).await;
    for app in &apps {
        marathon.wait_for_tasks(app["id"].as_str().unwrap()).await;
    }
    put_apps(&marathon, &job).await;
    eventually("the job runs", seconds(60), async || {
        master.running_task("team-1_job.")
    })
    .await;

    let mut times = Vec::new();
    while times.len() < replacements && times.last() != Some(&REPLACEMENT_TIMEOUT) {
        // Otherwise each kill would come at the same moment between two allocations, and between two calls of `REVIVE`.
        sleep(Duration::from_millis(rand::random_range(0..MAX_PAUSE_MILLIS))).await;
        let (old, begun) = (master.running_task("prod_web.").unwrap(), Instant::now());
        let killed = http::request("DELETE", marathon.port, "/v2/apps/prod/web/tasks", None).await;
        assert_eq!(killed.unwrap().status, 200);
        let replaced = eventually("the task is replaced", 2 * REPLACEMENT_TIMEOUT, async || {
            master.running_task("prod_web.").filter(|id| *id != old)
        });
        let replaced = timeout(REPLACEMENT_TIMEOUT, replaced).await;
        times.push(replaced.map_or(REPLACEMENT_TIMEOUT, |_| begun.elapsed()));
    }
    let mean = times.iter().sum::<Duration>() / times.len().try_into().unwrap();
    vec![
        ("mean time to replace a task, s", mean.as_secs_f64()),
        (
            "longest time to replace a task, s",
            times.iter().max().unwrap().as_secs_f64(),
        ),
    ]
}
