//! `guard`: runs beside each master, each Marathon and each slave. When its neighbour's process dies, it cleans up what the neighbour
//! leaves behind. Beside a ZooKeeper member, which leaves nothing behind, it only answers the kubelet's probes.
//!
//! For a master or Marathon, it withdraws the candidacy, so that the next leader is elected within milliseconds instead of when the session
//! expires. For a master, it also deletes the announcement of its replica, so that no leader waits for the vote of a dead one. For a slave,
//! it removes the containers of its tasks.
//!
//! Without a guard, a dead leader's election node stays for up to 4.5 s, or 12 s with ZooKeeper's usual settings, because neither Mesos
//! 0.28.1 nor a killed Marathon closes its session. Withdrawing a master's candidacy is safe even if the master is still alive: it exits
//! then, and the registry is protected by the replicas' votes. A Marathon may continue to lead without its candidacy, so that is withdrawn
//! only when the process has ended (docs/developers/originals.md).
//!
//! The guard is a native sidecar. It outlives the main container, so a crash, an OOM kill, a deleted pod and a rollout are all handled in
//! the same way. It has no token, and only needs ZooKeeper or the node's Docker.
//!
//! - `neighbour` notices the death.
//! - `candidacies` and `election_nodes` know which nodes in ZooKeeper are the neighbour's.
//! - `recover`, `progress`, `votes` and `replicas` find out whether enough replicas of the masters' log vote.
//! - `health` has the HTTP endpoints and metrics.
//! - `withdrawal` deletes the nodes.
//! - `patience`, `standstill`, `failing` and `idle_leader` end a leader that hangs.
//! - `task_containers` cleans up after a slave, and `disk` frees the disk of one with its own Docker engine.
//! - `zookeeper` answers for a ZooKeeper member.

mod candidacies;
mod disk;
mod election_nodes;
mod failing;
mod health;
mod idle_leader;
mod neighbour;
mod patience;
mod progress;
pub mod recover;
mod replicas;
mod standstill;
mod task_containers;
mod votes;
mod withdrawal;
mod zookeeper;

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use clap::{Args, Subcommand};
use futures::future::OptionFuture;
use mesoscloud_common::cloud::names::{GUARD_PORT, MARATHON_LIBPROCESS_PORT, MARATHON_PORT, MASTER_PORT};
use mesoscloud_common::election::folders::Election;
use mesoscloud_common::shutdown;
use tokio::sync::watch;

use self::disk::Disk;
use self::election_nodes::ElectionNodes;
use self::failing::Failing;
use self::health::Status;
use self::neighbour::Life;
use self::replicas::Replicas;
use self::task_containers::{Slave, TaskContainers};
use self::withdrawal::Withdrawal;

/// The program that the guard watches.
#[derive(Debug, Subcommand)]
pub enum Guard {
    /// A Mesos master.
    Master(Options),
    /// A Marathon.
    Marathon(Options),
    /// A Mesos slave.
    Slave(Slave),
    /// A ZooKeeper member.
    Zookeeper(zookeeper::Member),
    /// A liveness probe for images without a shell: fails while a guard wants the guarded process to be restarted.
    Verdict(Failing),
}

/// Options of `guard`.
#[derive(Debug, Args)]
pub struct Options {
    /// Members of the ZooKeeper ensemble, `host:port` separated by commas.
    #[arg(long)]
    zookeeper: String,
    /// Path of the masters' candidates in ZooKeeper, or Marathon's `leader` path.
    #[arg(long)]
    path: String,
    /// Address of this pod, which the guarded process shares.
    #[arg(long, env = "POD_IP")]
    ip: IpAddr,
    /// The guarded process's host name in the election, if it does not use its address.
    #[arg(long)]
    host: Option<String>,
    #[command(flatten)]
    failing: Failing,
}

/// Runs the guard until it receives a signal to stop.
pub async fn run(guard: Guard) -> std::io::Result<()> {
    match guard {
        Guard::Master(options) => {
            let election = Election::of_masters(&options.path);
            candidate(options, election, &[MASTER_PORT], true).await
        }
        Guard::Marathon(options) => {
            let path = options.path.strip_suffix("/leader").unwrap_or(&options.path);
            let election = Election::of_marathons(path);
            // A Marathon that is shutting down closes the first port at once, but may lead for some time. As the leader it keeps the second
            // port open until the end.
            let ports = [MARATHON_PORT, MARATHON_LIBPROCESS_PORT];
            candidate(options, election, &ports, false).await
        }
        Guard::Slave(options) => slave(options).await,
        Guard::Zookeeper(options) => zookeeper::run(options).await,
        Guard::Verdict(failing) => failing.check(),
    }
}

/// Guards a master or a Marathon.
///
/// Mesos listens before it becomes a candidate. So all nodes that existed before a refused connection belong to a dead process, even if its
/// death was not noticed. Marathon starts both at the same time, so only the nodes that it had when it died certainly do not belong to its
/// successor.
async fn candidate(options: Options, election: Election, ports: &[i32], master: bool) -> std::io::Result<()> {
    let at = |port: i32| SocketAddr::new(options.ip, u16::try_from(port).unwrap_or_default());
    let listen = at(GUARD_PORT);
    let addresses: Vec<_> = ports.iter().copied().map(at).collect();
    let neighbour = addresses[0];
    let address = match &options.host {
        Some(host) => format!("{host}:{}", neighbour.port()),
        None => neighbour.to_string(),
    };
    let status = Arc::new(Status::default());
    let nodes = Arc::new(ElectionNodes::new(election, address, options.ip));
    let replicas = master.then(|| Arc::new(Replicas::new(neighbour, listen, nodes.announced())));
    let watch_work = async {
        match &replicas {
            Some(replicas) => {
                tokio::join!(
                    replicas.find_voters(),
                    replicas.compare(),
                    standstill::end(replicas, &nodes)
                );
            }
            None => idle_leader::end(neighbour, &nodes, &options.failing).await,
        }
    };
    let withdrawal = Withdrawal::new(nodes.clone(), replicas.clone(), status.clone());
    let (alive, life) = watch::channel(Life::Unknown);
    let watched = neighbour::watch(
        &addresses,
        &alive,
        || nodes.own(),
        |known, before, ended| {
            let died = before == Life::Alive;
            if died {
                status.deaths.inc();
            }
            if died || master {
                nodes.died(&known);
                withdrawal.schedule(known, ended);
            }
        },
    );
    tokio::select! {
        served = health::serve(listen, status.clone(), replicas.clone()) => served,
        () = nodes.follow(&options.zookeeper) => Ok(()),
        () = watched => Ok(()),
        () = watch_work => Ok(()),
        () = withdrawal.run() => Ok(()),
        ended = stop_requested(life, withdrawal.finish()) => ended,
    }
}

/// Guards a slave. A slave listens before it accepts tasks, so all tasks that exist when a connection is refused belong to a dead process.
async fn slave(options: Slave) -> std::io::Result<()> {
    let neighbour = [options.address.socket()];
    let disk = options.disk_limit.map(|limit| Disk {
        work_dir: options.work_dir.clone(),
        docker_socket: options.docker_socket.clone(),
        limit,
    });
    let maintained = OptionFuture::from(disk.as_ref().map(|disk| disk.maintain(neighbour[0].ip())));
    let containers = TaskContainers::of(options);
    let (alive, life) = watch::channel(Life::Unknown);
    let watched = neighbour::watch(
        &neighbour,
        &alive,
        || (),
        |(), before, _| {
            if before != Life::Dead {
                containers.slave_died();
            }
        },
    );
    tokio::select! {
        () = watched => Ok(()),
        () = containers.run() => Ok(()),
        Some(()) = maintained => Ok(()),
        ended = stop_requested(life, containers.finish()) => ended,
    }
}

/// Completes when the guard may end after a signal. Kubernetes sends the signal when the neighbour has ended. Other tasks then finish the
/// clean-up, and `finished` completes when they have.
async fn stop_requested(
    life: watch::Receiver<Life>,
    finished: impl Future<Output = ()>,
) -> std::io::Result<()> {
    shutdown::requested().await?;
    if neighbour::is_dead(life).await {
        finished.await;
    }
    Ok(())
}
