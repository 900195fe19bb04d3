//! Generated deployments, and the tasks that must serve in each. The status of a MarathonApp, `kubectl mesos apps` and the apps proxy are
//! each tested against them, so they agree with each other.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

/// An app with a health check and a readiness check that is upgraded or scaled up.
#[derive(Debug)]
pub struct History {
    /// The app before the deployment, when all tasks serve, and at some moment during it.
    pub responses: [Value; 2],
    /// The addresses of the tasks that serve at that moment, in order.
    pub serving: Vec<String>,
    /// Whether a new leader has forgotten check results, so that only a reader of both responses can know this.
    pub needs_memory: bool,
}

/// The same two thousand histories each time.
pub fn histories() -> impl Iterator<Item = History> {
    let mut random = StdRng::seed_from_u64(1);
    (0..2000).map(move |_| history(&mut random))
}

fn history(random: &mut StdRng) -> History {
    const OLD: &[&str] = &[
        "healthy",
        "unchecked",
        "unhealthy",
        "KILLING",
        "UNREACHABLE",
        "LOST",
    ];
    const NEW: &[&str] = &[
        "STAGING",
        "STARTING",
        "unchecked",
        "unhealthy",
        "healthy",
        "unready",
        "ready",
    ];
    let (mut before, mut tasks, mut readiness) = (Vec::new(), Vec::new(), Vec::new());
    let (mut serving, mut last_resort, mut needs_memory) = (Vec::new(), Vec::new(), false);
    for port in 31000..random.random_range(31000..31006) {
        let (version, phases) = *[("1", OLD), ("2", NEW)].choose(random).unwrap();
        let (phase, address) = (*phases.choose(random).unwrap(), format!("10.0.0.7:{port}"));
        before.extend((version == "1").then(|| task(port, version, "healthy")));
        tasks.push(task(port, version, phase));
        if phase.ends_with("ready") {
            readiness.push(json!({"taskId": port.to_string(), "ready": phase == "ready"}));
        }
        needs_memory |= (version, phase) == ("1", "unchecked");
        match (version, phase) {
            ("1", "healthy" | "unchecked") | (_, "ready") => serving.push(address),
            (_, "healthy") => last_resort.push(address),
            _ => {}
        }
    }
    let app = |version: &str, config: &str, tasks: &[Value]| {
        json!({
            "id": "/web", "version": version, "versionInfo": {"lastConfigChangeAt": config}, "ports": [10000],
            "healthChecks": [{}], "readinessChecks": [{}], "tasks": tasks,
        })
    };
    let mut during = app("2", ["1", "2"].choose(random).unwrap(), &tasks);
    during["deployments"] = json!([{"id": "d"}]);
    during["readinessCheckResults"] = json!(readiness);
    History {
        responses: [app("1", "1", &before), during],
        serving: if serving.is_empty() { last_resort } else { serving },
        needs_memory,
    }
}

/// A task in a state of Mesos if the phase is in upper case, and otherwise a running one.
fn task(port: u16, version: &str, phase: &str) -> Value {
    let is_running = phase.starts_with(char::is_lowercase);
    let results = match phase {
        "unchecked" | "STAGING" | "STARTING" => json!([]),
        "unhealthy" => json!([{"alive": false, "lastFailure": "3"}]),
        _ => json!([{"alive": true}]),
    };
    json!({
        "id": port.to_string(), "host": "10.0.0.7", "ports": [port], "version": version, "healthCheckResults": results,
        "state": format!("TASK_{}", if is_running { "RUNNING" } else { phase }),
    })
}
