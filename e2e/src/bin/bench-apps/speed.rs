//! Requests per second through the proxy, and through a HAProxy with a static configuration. `wrk` sends them, and a third HAProxy is
//! the app, so that neither is the limit.

use std::fs::write;

use mesoscloud_e2e::apps_lab::{Marathon, app};
use mesoscloud_e2e::proxy_pod::ProxyPod;
use mesoscloud_e2e::{Context as _, Goals, Result, command};
use mesoscloud_support::haproxy::HAPROXY;
use mesoscloud_support::{Program, free_port};
use serde_json::json;

use crate::{median, settings};

/// The measurements take turns this often, and the median of the rounds' ratios counts.
const ROUNDS: usize = 15;
const LOWEST_RATIO: f64 = 0.9;
const DEFAULTS: &str = "defaults\n timeout connect 1s\n timeout client 1m\n timeout server 1m\n";

pub async fn measure(goals: &mut Goals) -> Result {
    let [one, other, tcp, http, static_tcp, static_http, static_reuse] = [(); 7].map(|()| free_port());
    let directory = tempfile::tempdir()?;
    let start = |name: &str, config: String| -> Result<Program> {
        let path = directory.path().join(name);
        write(&path, config)?;
        let arguments = ["-f", &path.display().to_string()];
        Ok(Program::start_with(
            &*HAPROXY,
            &arguments,
            &[("PATH", "/usr/bin:/bin")],
        ))
    };
    let respond = "mode http\n http-request return content-type text/plain string hello";
    let _tasks = start(
        "tasks",
        format!(
            "global\n nbthread 1\n{DEFAULTS}frontend tasks\n bind 127.0.0.1:{one},127.0.0.1:{other}\n {respond}\n"
        ),
    )?;
    let listen = |port, options| {
        format!(
            "listen p{port}\n bind 127.0.0.1:{port}\n {options}\n server one 127.0.0.1:{one}\n server other 127.0.0.1:{other}\n"
        )
    };
    let sections = [
        listen(static_tcp, "mode tcp"),
        // As marathon-lb configures it.
        listen(
            static_http,
            "mode http\n option forwardfor\n option http-server-close",
        ),
        listen(static_reuse, "mode http\n option forwardfor"),
    ];
    let _static = start("static", format!("{DEFAULTS}{}", sections.concat()))?;

    let tasks = [one, other].map(|port| {
        json!({"id": port.to_string(), "host": "127.0.0.1", "ports": [port], "state": "TASK_RUNNING", "healthCheckResults": [{"alive": true}]})
    });
    let marathon =
        Marathon::start(&[app("/tcp", tcp, "TCP", &tasks), app("/web", http, "HTTP", &tasks)]).await;
    let proxy = ProxyPod::for_apps(settings(), &marathon.address).await;

    for (what, ours, theirs) in [
        ("a service port in TCP mode", tcp, static_tcp),
        ("a service port in HTTP mode", http, static_http),
        ("the HTTP port", proxy.port, static_http),
    ] {
        let (rate, ratio) = compare(ours, theirs).await?;
        let result = format!("{what}: {rate:.0} requests a second, {ratio:.2} of a static configuration");
        goals.add(result, ratio >= LOWEST_RATIO);
    }
    let (_, ratio) = compare(http, static_reuse).await?;
    println!(
        "HTTP mode has {ratio:.2} of the requests a second of a static configuration that reuses connections to tasks."
    );
    Ok(())
}

/// The requests a second at the first port, and their ratio to those at the second.
async fn compare(ours: u16, theirs: u16) -> Result<(f64, f64)> {
    let (mut rates, mut ratios) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let rate = requests_per_second(ours).await?;
        ratios.push(rate / requests_per_second(theirs).await?);
        rates.push(rate);
    }
    Ok((median(rates), median(ratios)))
}

async fn requests_per_second(port: u16) -> Result<f64> {
    let url = format!("http://127.0.0.1:{port}/");
    let report = command::run(
        "wrk",
        &["-t1", "-c32", "-d1s", "-H", "Host: web.example", &url],
        "",
    )
    .await?;
    let has_failures = report.contains("Non-2xx") || report.contains("Socket errors");
    let rate = report.lines().find_map(|line| line.strip_prefix("Requests/sec:"));
    Ok(rate.filter(|_| !has_failures).context(&report)?.trim().parse()?)
}
