//! How Marathon scales: `cargo bench --workspace --bench scale [-- PART [SIZE]]`. It runs Marathon with a real ZooKeeper and a simulated
//! Mesos master. Each part compares a small case with a large one, and has a target; the benchmark fails if a target is missed.
//! `docs/developers/scale.md` has the figures.
//!
//! | `PART` | `SIZE` |
//! |---|---|
//! | `apps` | the number of apps in the large case |
//! | `roles` | how often a task is replaced |
//! | `waiting` | the number of apps in the large case |
#![allow(clippy::unwrap_used, clippy::panic)] // as tests

mod allocator;
mod apps;
mod master;
mod roles;
mod waiting;

use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use mesoscloud_support::http;
use mesoscloud_support::marathon::Marathon;
use serde_json::{Value, json};

/// What is measured, with its unit, and the result.
type Figures = Vec<(&'static str, f64)>;

#[derive(Parser)]
struct Arguments {
    /// Without a part, all of them run.
    part: Option<Part>,
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    size: Option<u16>,
    /// Cargo passes this flag to every benchmark.
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

#[derive(Clone, Copy, PartialEq, ValueEnum)]
enum Part {
    Apps,
    Roles,
    Waiting,
}

#[tokio::main]
async fn main() -> ExitCode {
    let Arguments { part, size, .. } = Arguments::parse();
    let size = size.map(usize::from);
    let mut exit_code = ExitCode::SUCCESS;
    for part in Part::value_variants()
        .iter()
        .filter(|it| part.is_none_or(|part| part == **it))
    {
        let is_met = match part {
            Part::Apps => apps::run(size).await,
            Part::Roles => roles::run(size).await,
            Part::Waiting => waiting::run(size).await,
        };
        if !is_met {
            exit_code = ExitCode::FAILURE;
        }
    }
    exit_code
}

fn print_table(subject: &str, sizes: [usize; 2], small: &Figures, large: &Figures) {
    println!("\n{subject:>44} {:>8} {:>8} {:>8}", sizes[0], sizes[1], "ratio");
    for ((name, small), (_, large)) in small.iter().zip(large) {
        println!("{name:>44} {small:>8.2} {large:>8.2} {:>8.1}", large / small);
    }
}

/// Prints and returns whether a result is within its limit.
fn check_target(name: &str, result: f64, limit: f64) -> bool {
    let is_met = result <= limit;
    let verdict = if is_met { "met" } else { "MISSED" };
    println!("{name}: {result:.1}; the target of at most {limit} is {verdict}");
    is_met
}

/// Creates apps with one request.
async fn put_apps(marathon: &Marathon, apps: &[Value]) {
    let response = http::request("PUT", marathon.port, "/v2/apps", Some(&json!(apps))).await;
    let response = response.unwrap();
    assert_eq!(response.status, 200, "{}", response.body);
}
