//! Marathons are killed at random moments of deployments, and ZooKeeper and the leading master with them. Afterwards Mesos has to run
//! exactly the tasks that the apps want.
//!
//! `SURVIVAL_ROUNDS` is how often that happens, and `SURVIVAL_SEED` decides when.

use std::collections::BTreeSet;
use std::time::Duration;

use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::mesos::{Agent, Master, new_path, wait_for_leader};
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, http, seconds};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use tokio::time::sleep;

fn number(variable: &str, default: u64) -> u64 {
    let given = std::env::var(variable);
    given.map_or(default, |given| given.parse().unwrap())
}

/// What the apps of one round are. Most of them restart or scale the apps of the round before.
fn apps(random: &mut StdRng) -> Value {
    let apps = ["a", "b", "c"].map(|id| {
        let length = 1000 + random.random_range(0..3);
        let instances = random.random_range(0..5);
        let strategy = json!({"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.5});
        json!({
            "id": id, "cmd": format!("sleep {length}"), "cpus": 0.1, "mem": 32, "instances": instances,
            "upgradeStrategy": strategy, "backoffSeconds": 0,
        })
    });
    json!({"apps": apps})
}

async fn get(marathons: &[Marathon], path: &str) -> Option<Value> {
    let reply = http::get(marathons[0].port, path).await.ok()?;
    (reply.status == 200).then(|| reply.json())
}

/// The ids of the tasks that Mesos runs, if they are those that Marathon knows and its apps want.
async fn settled_tasks(marathons: &[Marathon], masters: &[Master]) -> Option<BTreeSet<String>> {
    let ids = |tasks: &Value| -> BTreeSet<String> {
        let ids = tasks.as_array().into_iter().flatten();
        ids.map(|task| task["id"].as_str().unwrap().to_owned()).collect()
    };
    let deployments = get(marathons, "/v2/deployments").await?;
    let apps = get(marathons, "/v2/apps").await?;
    let known = ids(&get(marathons, "/v2/tasks").await?["tasks"]);
    let mut apps = apps["apps"].as_array()?.iter();
    let is_complete = apps.all(|app| app["tasksRunning"] == app["instances"] && app["tasksStaged"] == 0);
    let framework = get(marathons, "/v2/info").await?["frameworkId"].clone();
    let leading = wait_for_leader(masters).await;
    let master = masters.iter().find(|master| master.port == leading)?;
    let running = ids(&master.framework(framework.as_str()?).await?["tasks"]);
    (deployments == json!([]) && is_complete && running == known).then_some(running)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_task_is_lost_or_doubled() {
    let seed = number("SURVIVAL_SEED", 1);
    let mut random = StdRng::seed_from_u64(seed);
    let (mut zookeeper, path) = (ZooKeeper::start().await, new_path());
    let url = zookeeper.url(&path);
    let mut masters: Vec<Master> = (0..3).map(|_| Master::start(&url, "2", &[])).collect();
    let _agent = Agent::start(&url);
    wait_for_leader(&masters).await;
    let site = Site::new(&zookeeper, &path).await;
    let mut marathons = vec![site.start(), site.start()];
    for round in 0..number("SURVIVAL_ROUNDS", 4) {
        let group = apps(&mut random);
        eventually("the apps are changed", seconds(60), async || {
            let changed = http::request("PUT", marathons[1].port, "/v2/groups/?force=true", Some(&group));
            changed.await.ok().filter(|reply| reply.status == 200)
        })
        .await;
        sleep(Duration::from_millis(random.random_range(0..1500))).await;
        let leader = eventually("a Marathon leads", seconds(60), async || {
            let leader = get(&marathons, "/v2/leader").await?["leader"].clone();
            marathons.iter().position(|marathon| leader == marathon.address())
        })
        .await;
        marathons[leader].program.send_signal("KILL");
        if random.random_bool(0.3) {
            zookeeper.stop();
            zookeeper.start_again().await;
        }
        if random.random_bool(0.3) {
            // Their log is lost if two of them have empty disks at the same time.
            eventually("all masters have the log", seconds(90), async || {
                masters.iter().all(Master::has_log).then_some(())
            })
            .await;
            let leading = wait_for_leader(&masters).await;
            masters.retain(|master| master.port != leading);
            masters.push(Master::start(&url, "2", &[]));
        }
        marathons.remove(leader);
        marathons.push(site.start());
        let what = format!("round {round} of seed {seed}: Mesos runs what the apps want");
        eventually(&what, seconds(180), async || {
            settled_tasks(&marathons, &masters).await
        })
        .await;
    }
}
