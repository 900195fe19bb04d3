//! `preflight`: prepares a slave's pod before the slave starts, and reports everything that would prevent the start.
//!
//! - `docker_client` and `image` look for the programs of the slave's image, and `install` adds others.
//! - `work_folder`, `container_ids` and `identity` read what the slave's previous life has left.
//! - `processes` tells the slave's processes from those of its node or pod.
//! - `engine` talks to Docker, and `hostname` finds where that publishes ports. `dns` has the resolver for its containers.
//! - `wrapper` is what Mesos calls as `docker`.
//! - `check` uses all of these before the slave starts, and `start` starts it.
//! - `readiness` is the probe of the running slave.
//! - `start_engine` and `credentials` are for the Docker engine in a slave's pod.

mod check;
pub(super) mod container_ids;
mod credentials;
mod dns;
mod docker_client;
pub(super) mod engine;
mod hostname;
mod identity;
mod image;
mod install;
mod processes;
mod readiness;
mod start;
mod start_engine;
pub(super) mod work_folder;
mod wrapper;

use std::ffi::OsString;
use std::fs;
use std::future::pending;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use mesoscloud_common::cloud::message;
use mesoscloud_common::cloud::names::PULL_SECRETS_DIR;
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;
use rustix::process::{Signal, kill_process};

use self::check::{Check, TERMINATION_LOG};
use self::engine::Engine;

/// Subcommands of `preflight`.
#[derive(Debug, Subcommand)]
pub enum Preflight {
    /// Copies this program into a directory, so that it can run in the slave's own image.
    Install {
        /// The target directory.
        #[arg(long)]
        to: PathBuf,
    },
    /// Copies the Docker client of this container's image into a directory, so that it can run in the slave's own image.
    DockerClient {
        /// The target directory.
        #[arg(long)]
        to: PathBuf,
    },
    /// Starts the Docker engine in a slave's pod, within the pod's limits.
    StartEngine {
        /// Arguments of `dockerd`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// Succeeds if a Docker engine responds.
    Engine {
        /// Its socket.
        #[arg(long)]
        socket: PathBuf,
    },
    /// Checks the node and the image, writes the files that the slave needs, and removes containers that it left behind.
    Check(Check),
    /// Creates the configuration of the Docker client from the pull secrets in the slave's pod.
    Credentials {
        /// The target directory.
        #[arg(long)]
        to: PathBuf,
    },
    /// Runs a Docker command for Mesos.
    Docker {
        /// The directory that `check` has written to.
        #[arg(long)]
        run_dir: PathBuf,
        /// Arguments of `docker`.
        #[arg(last = true)]
        args: Vec<OsString>,
    },
    /// Sends this container's network namespace to the process that represents a task on its slave.
    SendNetwork {
        /// The socket of that process.
        #[arg(long)]
        to: PathBuf,
    },
    /// Starts the slave, on nodes with cgroup v1 or v2.
    Start {
        /// Directory shared with preflight.
        #[arg(long, env = "MESOSCLOUD_RUN_DIR")]
        run_dir: PathBuf,
        /// The slave's work directory.
        #[arg(long, env = "MESOS_WORK_DIR")]
        work_dir: PathBuf,
        /// The slave's address.
        #[command(flatten)]
        address: SlaveAddress,
        /// The slave's program and its arguments, if `podOverrides` set them.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        args: Vec<String>,
    },
    /// Succeeds if the slave is registered with a master.
    Registered {
        /// The slave's address.
        #[command(flatten)]
        address: SlaveAddress,
        /// The slave's work directory.
        #[arg(long, env = "MESOS_WORK_DIR")]
        work_dir: Option<PathBuf>,
    },
    /// Makes the slave in this container, which is its first process, unregister and exit, and waits for that.
    Leave,
}

/// Address of the slave in this pod.
#[derive(Clone, Copy, Debug, Args)]
pub struct SlaveAddress {
    /// The slave's address.
    #[arg(long, env = "MESOS_IP")]
    pub ip: IpAddr,
    /// The slave's port.
    #[arg(long, env = "MESOS_PORT")]
    pub port: u16,
}

impl SlaveAddress {
    /// Its address and port.
    pub fn socket(self) -> SocketAddr {
        SocketAddr::new(self.ip, self.port)
    }
}

/// Runs a subcommand. Fails if the slave cannot start, or is not registered.
pub async fn run(command: Preflight) -> Result<(), String> {
    let or_report = |done: Result<(), PreflightFailure>| {
        done.map_err(|failure| report(&[failure], Path::new(TERMINATION_LOG)))
    };
    match command {
        Preflight::Install { to } => or_report(install::program(&to)),
        Preflight::DockerClient { to } => or_report(install::docker_client(&to)),
        Preflight::StartEngine { args } => or_report(Err(start_engine::start_engine(&args))),
        Preflight::Engine { socket } => match Engine::connect(&socket).await {
            Ok(_) => Ok(()),
            Err(failure) => Err(failure.message),
        },
        Preflight::Check(options) => match check::check(&options).await.as_slice() {
            [] => Ok(()),
            failures => Err(report(failures, &options.termination_log)),
        },
        Preflight::Credentials { to } => credentials::collect(Path::new(PULL_SECRETS_DIR), &to)
            .map_err(|error| install::unusable(&to, &error).message),
        Preflight::Docker { run_dir, args } => wrapper::run(&run_dir, &args)
            .await
            .map_err(|error| error.to_string()),
        Preflight::SendNetwork { to } => {
            wrapper::proxy_process::send_network(&to).map_err(|error| install::unusable(&to, &error).message)
        }
        Preflight::Start {
            run_dir,
            work_dir,
            address,
            args,
        } => {
            let locked = work_folder::lock_for_slave(&work_dir, address.socket()).await;
            or_report(locked.and_then(|_locked| Err(start::start(&run_dir, &work_dir, &args))))
        }
        Preflight::Registered { address, work_dir } => {
            readiness::probe(address.socket(), work_dir.as_deref()).await
        }
        Preflight::Leave => leave().await,
    }
}

/// Writes the first, most fundamental failure to the termination log for the operator. Returns all as text.
fn report(failures: &[PreflightFailure], termination_log: &Path) -> String {
    if let Err(error) = fs::write(termination_log, message::write(&failures[0])) {
        return install::unusable(termination_log, &error).message;
    }
    let failures = failures.iter();
    let lines = failures.map(|f| format!("{}: {} {}", f.reason, f.message, f.remedy));
    lines.collect::<Vec<_>>().join("\n")
}

/// On SIGUSR1 the slave unregisters, so that the master removes it at once instead of after 75 s, ends its executors, and exits (Mesos
/// 0.28.1, src/slave/slave.cpp:178-188, 689-743). That also ends this container.
async fn leave() -> Result<(), String> {
    processes::first_in_container(Path::new("/proc"))
        .and_then(|slave| Ok(kill_process(slave, Signal::USR1)?))
        .map_err(|error| format!("failed to send the slave a signal to unregister: {error}"))?;
    pending().await
}
