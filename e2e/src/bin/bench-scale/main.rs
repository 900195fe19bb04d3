//! `make bench-scale`: measures the processor time, memory and requests that the operator needs for one, a hundred and a
//! thousand clouds, and compares them. Prints which goals are met; fails when one is missed.
//!
//! The API server, etcd, Kubernetes' controllers and ZooKeeper are the real ones. The kubelet is simulated: a pod becomes
//! ready as soon as it exists, and the first master and Marathon of a cloud are then elected. `e2e/testbed/scale` starts
//! this program.

mod control_plane;
mod kubelet;
mod operator;
mod report;

use std::time::{Duration, Instant};

use clap::Parser;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use mesoscloud_crds::status::MesosCloudStatus;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{Cloud, Error, Result};
use mesoscloud_support::http;
use serde_json::json;

use self::control_plane::ControlPlane;
use self::operator::Operator;
use self::report::{Measured, Report, Usage};

/// How many clouds there are at the same time, before there are the most.
const FEWER: [usize; 2] = [1, 100];
/// How long the benchmark waits for a cloud.
const TIMEOUT: Duration = Duration::from_secs(3600);
/// After this time without a write, the operator is considered idle.
const QUIET: Duration = Duration::from_secs(10);
/// How many clouds are created, changed or checked at the same time.
const CONCURRENCY: usize = 16;

/// Measures the resources that the operator needs for many clouds.
#[derive(Parser)]
struct Arguments {
    /// The most clouds
    #[arg(long, default_value_t = 1000)]
    clouds: usize,
    /// For how many seconds the operator is observed while nothing happens
    #[arg(long, default_value_t = 60)]
    rest: u64,
}

#[tokio::main]
async fn main() -> Result {
    let Arguments { clouds: most, rest } = Arguments::parse();
    let mut report = Report::default();
    for clouds in FEWER.into_iter().filter(|fewer| *fewer < most).chain([most]) {
        println!("{clouds} clouds");
        let control_plane = ControlPlane::start(&clouds.to_string()).await?;
        let measured = tokio::select! {
            measured = measure(&control_plane, clouds, Duration::from_secs(rest)) => measured?,
            ended = kubelet::run(&control_plane.cluster.client) => {
                return Err(Error::new(format!("the simulated kubelet ended: {ended:?}")));
            }
        };
        println!("{measured:#?}");
        report.0.push(measured);
    }
    println!("\n{report}");
    report.goals().check()
}

/// Measures four phases: creating the clouds, idling, restarting the operator, and changing each cloud.
async fn measure(control_plane: &ControlPlane, count: usize, rest: Duration) -> Result<Measured> {
    let cluster = &control_plane.cluster;
    let cloud = |ordinal| Cloud::new(cluster, &format!("c{ordinal}"), "cloud");
    let clouds: Vec<_> = (0..count).map(cloud).collect();

    let mut operator = control_plane.start_operator()?;
    let creation = async {
        for_each(&clouds, create).await?;
        for_each(&clouds, wait_until_ready).await
    };
    let creation = measure_phase(control_plane, &operator, QUIET, creation).await?;
    let rest = async {
        tokio::time::sleep(rest).await;
        Ok(())
    };
    let rest = measure_phase(control_plane, &operator, Duration::ZERO, rest).await?;
    // This waits for its exit, because the next operator needs its port.
    operator.0.kill().await?;

    let operator = control_plane.start_operator()?;
    let start = measure_phase(control_plane, &operator, QUIET, wait_for_start(count)).await?;
    let change = async {
        for_each(&clouds, change).await?;
        for_each(&clouds, wait_until_ready).await
    };
    Ok(Measured {
        clouds: count,
        creation,
        rest,
        start,
        change: measure_phase(control_plane, &operator, QUIET, change).await?,
    })
}

/// Measures the operator's resources and requests while `work` runs, and until it has written nothing for `quiet` after that.
async fn measure_phase(
    control_plane: &ControlPlane,
    operator: &Operator,
    quiet: Duration,
    work: impl Future<Output = Result>,
) -> Result<Usage> {
    let (requests, cpu) = (control_plane.requests()?, operator.cpu_time()?);
    let begun = Instant::now();
    work.await?;
    let took = begun.elapsed();
    let mut after = control_plane.requests()?;
    loop {
        tokio::time::sleep(quiet).await;
        let before = std::mem::replace(&mut after, control_plane.requests()?);
        if after.writes == before.writes {
            break;
        }
    }
    Ok(Usage {
        took,
        cpu: operator.cpu_time()?.saturating_sub(cpu),
        peak_memory: operator.peak_memory()?,
        writes: after.writes - requests.writes,
        lists: after.lists - requests.lists,
        requests: after.all - requests.all,
    })
}

/// Calls `act` with each cloud, for some of them at the same time.
async fn for_each(clouds: &[Cloud], act: impl AsyncFn(&Cloud) -> Result) -> Result {
    let act = &act;
    let clouds = stream::iter(clouds).map(Ok);
    clouds
        .try_for_each_concurrent(CONCURRENCY, |cloud| async move { act(cloud).await })
        .await
}

async fn create(cloud: &Cloud) -> Result {
    let namespace = &cloud.namespace;
    cloud.cluster.create_namespace(namespace, "privileged").await?;
    // The slaves bring their own engines, because a node has ports for only nineteen clouds otherwise. Each cloud has its own
    // paths in ZooKeeper, because all of them share one here.
    let spec = json!({
        "slaves": {"engine": "Pod"},
        "masters": {"zkPath": format!("/{namespace}/mesos")},
        "marathon": {"zkPath": format!("/{namespace}/marathon")},
    });
    Ok(cloud.create(&spec).await?)
}

/// Changes a setting that is in a ConfigMap and in no pod.
async fn change(cloud: &Cloud) -> Result {
    Ok(cloud.patch_spec(&json!({"proxies": {"holdTimeout": 9}})).await?)
}

async fn wait_until_ready(cloud: &Cloud) -> Result {
    let is_ready = |status: &MesosCloudStatus| status.is_ready().then_some(());
    cloud.wait_for_status("is Ready", TIMEOUT, is_ready).await
}

/// Waits until the operator's metrics show that it has processed every cloud since its start.
async fn wait_for_start(count: usize) -> Result {
    eventually("the operator knows that every cloud is ready", async || {
        let metrics = http::get("127.0.0.1:9100", "/metrics").await?.body;
        let is_ready = |line: &&str| line.starts_with("mesoscloud_cloud_ready{") && line.ends_with(" 1");
        let ready = metrics.lines().filter(is_ready).count();
        Ok((ready == count).then_some(()).ok_or(format!("{ready} are")))
    })
    .await
}
