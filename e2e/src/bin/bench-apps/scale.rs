//! The memory of HAProxy and its agent, and the processor time that one task's change costs them, with few and with many apps.

use std::collections::VecDeque;
use std::process::Stdio;
use std::time::Duration;

use mesoscloud_e2e::apps_lab::{Marathon, Task, app};
use mesoscloud_e2e::proxy_pod::ProxyPod;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Context as _, Error, Goals, Result};
use mesoscloud_support::free_port;
use mesoscloud_support::http::raw::Client;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::process::Command;
use tokio::time::sleep;

use crate::processes::Family;
use crate::{median, settings};

const TASKS_PER_APP: usize = 10;
/// So many that they take longer than the agent's period of reading all apps.
const CHANGES: u32 = 700;
/// The time that the proxy gets for a change.
const PAUSE: Duration = Duration::from_millis(50);
/// After its start, HAProxy checks each task once within this time (`max-spread-checks`), whether or not anything changes.
const FIRST_CHECKS: Duration = Duration::from_secs(100);
const MOST_MEGABYTES: f64 = 200.0;
/// A cost counts as the same up to this ratio.
const HIGHEST_RATIO: f64 = 1.5;

struct Measured {
    megabytes: f64,
    /// While a reload has two workers.
    peak_megabytes: f64,
    median_milliseconds: f64,
    /// It includes periodic work, which grows with the number of apps.
    mean_milliseconds: f64,
}

/// Runs a proxy until its standard input is closed.
pub async fn run_proxy(marathon: &str) -> Result {
    let _proxy = ProxyPod::for_apps(settings(), marathon).await;
    tokio::io::stdin().read_to_end(&mut Vec::new()).await?;
    Ok(())
}

pub async fn measure(goals: &mut Goals) -> Result {
    let (few, many) = (
        measure_with(10, Duration::ZERO).await?,
        measure_with(1000, FIRST_CHECKS).await?,
    );
    let (rest, peak) = (many.megabytes, many.peak_megabytes);
    goals.add(
        format!(
            "1,000 apps with 10,000 tasks: {rest:.0} MB, and {peak:.0} MB in a reload, of {MOST_MEGABYTES} MB"
        ),
        peak <= MOST_MEGABYTES,
    );
    let (before, after) = (few.median_milliseconds, many.median_milliseconds);
    goals.add(
        format!("CPU for a task's change: {before:.2} ms with 10 apps, {after:.2} ms with 1,000"),
        after <= before * HIGHEST_RATIO,
    );
    println!(
        "With periodic work, at 20 changes a second, the means are {:.2} ms with 10 apps and {:.2} ms with 1,000.",
        few.mean_milliseconds, many.mean_milliseconds
    );
    Ok(())
}

async fn measure_with(apps: usize, warm_up: Duration) -> Result<Measured> {
    let (port, mut tasks) = (free_port(), VecDeque::new());
    for number in 0..TASKS_PER_APP {
        tasks.push_back(Task::start(&format!("first-{number}")).await);
    }
    let shown = |tasks: &VecDeque<Task>| {
        tasks
            .iter()
            .map(|task| task.shown(Some(true)))
            .collect::<Vec<_>>()
    };
    let idle = Task::start("idle").await;
    let marathon = Marathon::start(
        &(1..apps)
            .map(|number| idle_app(number, idle.port))
            .collect::<Vec<_>>(),
    )
    .await;
    marathon.put(app("/web", port, "HTTP", &shown(&tasks)));
    let mut proxy = Command::new(std::env::current_exe()?);
    let mut proxy = proxy
        .args(["--proxy-for", &marathon.address])
        .stdin(Stdio::piped())
        .spawn()?;
    let family = Family(proxy.id().context("the proxy runs")?);
    wait_until_responds(port, &tasks[0]).await?;
    sleep(warm_up).await;

    let mut costs = Vec::new();
    for number in 0..CHANGES {
        tasks.pop_front();
        tasks.push_back(Task::start(&format!("task-{number}")).await);
        let before = family.cpu_milliseconds();
        marathon.put(app("/web", port, "HTTP", &shown(&tasks)));
        sleep(PAUSE).await;
        costs.push(family.cpu_milliseconds() - before);
    }
    wait_until_responds(port, &tasks[TASKS_PER_APP - 1]).await?;

    let (megabytes, new_port) = (family.memory(), free_port());
    let mut peak_megabytes = megabytes;
    // A connection keeps the former worker alive.
    let mut staying = Client::new(port);
    staying.get("web", "/").await.map_err(Error::new)?;
    marathon.put(app("/new", new_port, "HTTP", &shown(&tasks)));
    for _ in 0..100 {
        sleep(PAUSE).await;
        peak_megabytes = peak_megabytes.max(family.memory());
    }
    wait_until_responds(new_port, &tasks[0]).await?;
    // This closes its standard input.
    proxy.wait().await?;
    Ok(Measured {
        megabytes,
        peak_megabytes,
        mean_milliseconds: costs.iter().sum::<f64>() / f64::from(CHANGES),
        median_milliseconds: median(costs),
    })
}

/// An app that gets no requests, so all its tasks can be one server.
fn idle_app(number: usize, port: u16) -> Value {
    let task = |index| {
        json!({
            "id": format!("group_app-{number}.instance-0c46ba08-d5b0-4c28-8a1e-0a6bd3d1b6c{index}._app.1"),
            "host": "127.0.0.1", "ports": [port],
            "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}],
        })
    };
    let tasks: Vec<_> = (0..TASKS_PER_APP).map(task).collect();
    app(&format!("/group/app-{number}"), free_port(), "HTTP", &tasks)
}

async fn wait_until_responds(port: u16, task: &Task) -> Result {
    eventually(&format!("{} responds", task.name), async || {
        let mut names = Vec::new();
        for _ in 0..TASKS_PER_APP {
            names.extend(Client::new(port).get("web", "/").await);
        }
        Ok(names
            .contains(&task.name)
            .then_some(())
            .ok_or_else(|| names.join(" ")))
    })
    .await
}
