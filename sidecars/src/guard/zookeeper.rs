//! Answers the kubelet's probes for a ZooKeeper member, because ZooKeeper's image has no suitable program.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use clap::Args;
use mesoscloud_common::cloud::names::{GUARD_PORT, MEMBER_LIVES_PATH, ZOOKEEPER_PORT};
use mesoscloud_common::election::ensemble::ask_member;
use mesoscloud_common::election::four_letter;
use mesoscloud_common::exposition::{self, register};
use mesoscloud_common::shutdown;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio::time::sleep;

use super::failing::Failing;
use super::health;

/// Interval at which the member is checked for its liveness probe.
const PAUSE: Duration = Duration::from_secs(5);

/// Options of `guard zookeeper`.
#[derive(Debug, Args)]
pub struct Member {
    /// Address of this pod, and so of the member.
    #[arg(long, env = "POD_IP")]
    ip: IpAddr,
    /// File that the member writes to when one of its essential threads has died.
    #[arg(long)]
    errors: PathBuf,
    #[command(flatten)]
    failing: Failing,
}

/// Serves until it receives a signal to stop.
pub async fn run(Member { ip, errors, failing }: Member) -> std::io::Result<()> {
    let at = |port| SocketAddr::new(ip, u16::try_from(port).unwrap_or_default());
    let member = at(ZOOKEEPER_PORT).to_string();
    let endpoints = endpoints(member.clone(), errors.clone());
    let watch = async {
        loop {
            let (status, _) = check(&member, &errors, false).await;
            failing.report(status != StatusCode::OK);
            sleep(PAUSE).await;
        }
    };
    tokio::select! {
        () = watch => Ok(()),
        served = health::listen(at(GUARD_PORT), endpoints) => served,
        ended = shutdown::requested() => ended,
    }
}

/// The member's address, and the file with its errors.
type Checked = State<Arc<(String, PathBuf)>>;

fn endpoints(member: String, errors: PathBuf) -> Router {
    let ready = async |State(member): Checked| check(&member.0, &member.1, true).await;
    let alive = async |State(member): Checked| check(&member.0, &member.1, false).await;
    let metrics = async |State(member): Checked| exposition::answer(metrics(&member.0, &member.1).await);
    Router::new()
        .route("/livez", get(async || StatusCode::OK))
        .route("/readyz", get(ready))
        .route(MEMBER_LIVES_PATH, get(alive))
        .route("/metrics", get(metrics))
        .with_state(Arc::new((member, errors)))
}

async fn metrics(member: &str, errors: &Path) -> String {
    let (status, _) = check(member, errors, true).await;
    let mut registry = Registry::with_prefix("mesoscloud_guard");
    let serving: Gauge = register(
        &mut registry,
        "zookeeper_serving",
        "1 while the member takes part in a quorum and can write",
    );
    serving.set(i64::from(status == StatusCode::OK));
    exposition::text(&registry)
}

/// A member is alive when it answers and can still write. If a write fails in 3.4.8, for example because the disk is full, the writing
/// thread ends, but the member still answers every request except changes (ZOOKEEPER-2247).
///
/// It is also ready when it reports a mode. The answer to `ruok` is `imok` even without a quorum.
async fn check(member: &str, errors: &Path, must_be_ready: bool) -> (StatusCode, &'static str) {
    let problem = match ask_member(member, "srvr").await {
        _ if has_lost_a_thread(errors) => "it cannot write any more\n",
        None => "it does not respond\n",
        Some(answer) if must_be_ready && four_letter::mode(&answer).is_none() => {
            "it is not part of a quorum\n"
        }
        Some(_) => return (StatusCode::OK, "it is ready\n"),
    };
    (StatusCode::SERVICE_UNAVAILABLE, problem)
}

/// Whether a thread has ended for good. A follower's processor of requests ends with its leader, and there is a new one for the next leader.
fn has_lost_a_thread(errors: &Path) -> bool {
    let errors = std::fs::read(errors).unwrap_or_default();
    let errors = String::from_utf8_lossy(&errors);
    let mut threads = errors
        .lines()
        .filter_map(|line| line.split_once(", from thread : "));
    threads.any(|(_, thread)| !thread.starts_with("FollowerRequestProcessor"))
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::released::assert_has_monitored;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    /// A member that gives this answer to every request.
    async fn member(answer: &'static str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                stream.read_exact(&mut [0; 4]).await.unwrap();
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
        });
        address
    }

    #[tokio::test]
    async fn every_metric_that_is_monitored_exists() {
        let metrics = metrics(&member("Mode: leader\n").await, Path::new("")).await;
        assert_has_monitored(&metrics, |name| name.starts_with("mesoscloud_guard_zookeeper_"));
    }

    #[tokio::test]
    async fn a_member_is_judged_by_its_mode_and_by_its_threads() {
        let folder = tempfile::tempdir().unwrap();
        let [well, hurt, led] = ["none", "errors", "led"].map(|name| folder.path().join(name));
        std::fs::write(&hurt, "Severe unrecoverable error, from thread : SyncThread:1").unwrap();
        let leader_died = "Severe unrecoverable error, from thread : FollowerRequestProcessor:1\n\
             java.net.SocketException: Socket closed\n\tat java.base/sun.nio.ch.NioSocketImpl.beginWrite(NioSocketImpl.java:362)\n";
        std::fs::write(&led, leader_died).unwrap();
        let (ok, not) = (StatusCode::OK, StatusCode::SERVICE_UNAVAILABLE);
        let electing = "This ZooKeeper instance is not currently serving requests\n";
        for (answer, errors, ready, alive) in [
            ("Zookeeper version: 3.4.8\nMode: follower\n", &well, ok, ok),
            (electing, &well, not, ok),
            ("Zookeeper version: 3.9.3\nMode: follower\n", &led, ok, ok),
            ("Zookeeper version: 3.4.8\nMode: leader\n", &hurt, not, not),
        ] {
            let member = member(answer).await;
            assert_eq!(check(&member, errors, true).await.0, ready, "{answer}");
            assert_eq!(check(&member, errors, false).await.0, alive, "{answer}");
            let text = metrics(&member, errors).await;
            let serving = format!(
                "\nmesoscloud_guard_zookeeper_serving {}\n",
                i32::from(ready == ok)
            );
            assert!(text.contains(&serving), "{text}");
        }
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let closed = listener.local_addr().unwrap().to_string();
        drop(listener);
        assert_eq!(check(&closed, &well, false).await.0, not);
    }
}
