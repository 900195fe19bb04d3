//! `make bench-apps`: measures the proxy for apps. Prints which goals are met; fails when one is missed.
//!
//! - `cluster` counts failed requests, and times the first request to a new task, in the sample cloud.
//! - `speed` compares the requests per second with those of a static configuration, on loopback.
//! - `scale` measures memory, and the cost of a change, with few and with many apps, on loopback.

mod cluster;
mod processes;
mod scale;
mod speed;

use clap::{Parser, ValueEnum};
use mesoscloud_e2e::{Goals, Result, test};
use mesoscloud_sidecars::haproxy::AppsSettings;
use tokio::runtime::{Builder, Runtime};

/// Measures the proxy for apps.
#[derive(Parser)]
struct Arguments {
    /// What to measure
    #[arg(default_values = ["speed", "scale", "cluster"])]
    parts: Vec<Part>,
    /// Only runs a proxy for the Marathon at this address, so that `scale` can measure it on its own
    #[arg(long, hide = true)]
    proxy_for: Option<String>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Part {
    Cluster,
    Speed,
    Scale,
}

fn main() -> Result {
    let Arguments { parts, proxy_for } = Arguments::parse();
    if let Some(marathon) = proxy_for {
        // The proxy agent has one thread in its pod, too.
        let runtime = Builder::new_current_thread().enable_all().build()?;
        return runtime.block_on(scale::run_proxy(&marathon));
    }
    let mut goals = Goals::default();
    for part in parts {
        match part {
            Part::Cluster => test("bench_apps", async |fixture| {
                cluster::measure(fixture, &mut goals).await
            })?,
            Part::Speed => Runtime::new()?.block_on(speed::measure(&mut goals))?,
            Part::Scale => Runtime::new()?.block_on(scale::measure(&mut goals))?,
        }
    }
    println!("\n{goals}");
    goals.check()
}

/// The settings of the proxies on loopback.
fn settings() -> AppsSettings {
    AppsSettings {
        domain: "example".to_owned(),
        reach: None,
    }
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
