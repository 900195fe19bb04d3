//! What a round of offers from all agents costs while many apps wait for resources.

use mesoscloud_support::marathon::{Marathon, Site};
use mesoscloud_support::zookeeper::ZooKeeper;
use mesoscloud_support::{eventually, free_port, http, seconds};
use serde_json::{Value, json};

use crate::allocator::Resources;
use crate::master::{Master, RACKS};
use crate::{Figures, check_target, print_table, put_apps};

const APPS: usize = 10_000;
const APPS_PER_AGENT: usize = 10;
const APPS_PER_REQUEST: usize = 500;
/// Rounds are repeated until they have taken this much CPU time, which is counted in hundredths of a second.
const MIN_CPU_SECONDS: f64 = 2.0;
const MIN_ROUNDS: usize = 3;
const MAX_RATIO: f64 = 20.0;

/// Compares a number of apps and agents with a tenth of both. Returns whether the target is met.
pub async fn run(apps: Option<usize>) -> bool {
    let sizes = [apps.unwrap_or(APPS) / 10, apps.unwrap_or(APPS)];
    let (few, many) = (measure(sizes[0]).await, measure(sizes[1]).await);
    print_table("waiting apps", sizes, &few, &many);
    let ratios = few.iter().zip(&many).map(|(few, many)| many.1 / few.1);
    check_target("largest ratio", ratios.fold(0.0, f64::max), MAX_RATIO)
}

/// Half of the agents have 9 to 16 free CPUs and less than 4 GB of free memory. The others have 1 to 4 CPUs, and 8 to 16 GB.
fn agents(count: usize, round: usize) -> Vec<Resources> {
    let agents = (0..count).map(|agent| {
        let variation = (agent * 37 + round * 101) as u64;
        if agent % 2 == 0 {
            Resources::new(9 + variation % 8, 1024 + variation % 3000)
        } else {
            Resources::new(1 + variation % 4, 8192 + variation % 8000)
        }
    });
    agents.collect()
}

/// An app that fits no agent. No two apps have the same demand, and three in ten also have a constraint.
fn app(index: usize) -> Value {
    let variation = f64::from(u32::try_from(index).unwrap()) / 1000.0;
    let (cpus, mem) = match index % 3 {
        0 => (17.0, 128.0),
        1 => (0.1, 20_000.0),
        // Some agents have the CPUs and others the memory, but none has both.
        _ => (5.0, 4096.0),
    };
    let constraints = match index % 10 {
        0 => json!([["hostname", "UNIQUE"]]),
        1 => json!([["rack", "GROUP_BY", RACKS.to_string()]]),
        2 => json!([["rack", "LIKE", format!("rack-[0-{}]", index / 10 % RACKS)]]),
        _ => json!([]),
    };
    json!({
        "id": format!("/group-{}/app-{}", index / 10, index % 10), "cmd": "serve", "instances": 1 + index % 4,
        "cpus": cpus + variation, "mem": mem + 100.0 * variation, "constraints": constraints,
    })
}

async fn measure(apps: usize) -> Figures {
    let count = (apps / APPS_PER_AGENT).max(1);
    let master = Master::start(Vec::new()).await;
    let zookeeper = ZooKeeper::start().await;
    let site = Site::new(&zookeeper, "/unused").await;
    let marathon = site.start_at(free_port(), &[("MARATHON_MASTER", &master.address)]);
    marathon.framework_id().await;
    let definitions: Vec<Value> = (0..apps).map(app).collect();
    for definitions in definitions.chunks(APPS_PER_REQUEST) {
        put_apps(&marathon, definitions).await;
    }
    let queue = http::get(marathon.port, "/v2/queue").await.unwrap().json();
    assert_eq!(queue["queue"].as_array().unwrap().len(), apps);
    eventually("Marathon wants offers", seconds(30), async || {
        master.wants_offers().then_some(())
    })
    .await;

    let changed = cpu_per_round(&master, &marathon, |round| agents(count, round)).await;
    let same = cpu_per_round(&master, &marathon, |_| agents(count, 0)).await;
    assert_eq!(master.running_tasks(), 0);
    vec![
        ("CPU: a round of changed offers, ms", changed),
        ("CPU: a round of the same offers, ms", same),
    ]
}

/// Marathon's CPU time for one offer of each agent, in milliseconds.
async fn cpu_per_round(
    master: &Master,
    marathon: &Marathon,
    agents: impl Fn(usize) -> Vec<Resources>,
) -> f64 {
    let (cpu_before, offers_before) = (marathon.program.cpu_seconds(), master.offers_made());
    let cpu = || marathon.program.cpu_seconds() - cpu_before;
    let mut round = 0;
    while round < MIN_ROUNDS || cpu() < MIN_CPU_SECONDS {
        master.offer_again(agents(round)).await;
        round += 1;
    }
    // A `REVIVE` adds a round.
    let offers = f64::from(master.offers_made() - offers_before);
    let rounds = offers / f64::from(u32::try_from(agents(0).len()).unwrap());
    1000.0 * cpu() / rounds
}
