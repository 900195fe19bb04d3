//! `preflight check`: finds everything that would prevent the slave from starting, and prepares its start.

use std::error::Error;
use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use clap::Args;
use mesoscloud_common::cloud::names::PULL_SECRETS_DIR;
use mesoscloud_common::cloud::preflight_failure::PreflightFailure;

use super::container_ids::ContainerIds;
use super::engine::Engine;
use super::install::{CLIENT_REMEDY, DOCKER_CLIENT, unusable};
use super::wrapper::proxy_process;
use super::wrapper::settings::Settings;
use super::{dns, docker_client, hostname, identity, image, work_folder};

/// File from which Kubernetes reads a container's termination message.
pub const TERMINATION_LOG: &str = "/dev/termination-log";

/// Options of `preflight check`.
#[derive(Debug, Args)]
pub struct Check {
    /// Directory shared with the slave.
    #[arg(long, env = "MESOSCLOUD_RUN_DIR")]
    run_dir: PathBuf,
    /// The slave's work directory.
    #[arg(long, env = "MESOS_WORK_DIR")]
    work_dir: PathBuf,
    /// The slave's containerizers.
    #[arg(long, env = "MESOS_CONTAINERIZERS", value_delimiter = ',')]
    containerizers: Vec<String>,
    /// Docker's socket.
    #[arg(long, env = "MESOSCLOUD_DOCKER_SOCKET")]
    docker_socket: PathBuf,
    /// Address of the node.
    #[arg(long, env = "MESOSCLOUD_NODE_IP")]
    node_ip: Ipv4Addr,
    /// The slave's port.
    #[arg(long, env = "MESOS_PORT")]
    port: u16,
    /// The resources that the slave offers.
    #[arg(long, env = "MESOS_RESOURCES")]
    resources: String,
    /// The slave's attributes.
    #[arg(long, env = "MESOS_ATTRIBUTES", default_value = "")]
    attributes: String,
    /// The slave's hostname. Default: detected automatically.
    #[arg(long, env = "MESOSCLOUD_HOSTNAME")]
    hostname: Option<String>,
    /// Gives the containers of tasks the resolver of this pod.
    #[arg(long, env = "MESOSCLOUD_CLUSTER_DNS")]
    cluster_dns: bool,
    /// File for failures, which the operator reads.
    #[arg(long, default_value = TERMINATION_LOG)]
    pub termination_log: PathBuf,
}

/// All obstacles, the most fundamental first; empty if the slave can start.
pub async fn check(options: &Check) -> Vec<PreflightFailure> {
    let mut failures = Vec::new();
    let mut version = None;
    if let Some(slave) = image::slave() {
        match image::version(&slave).await {
            Ok(found) => version = found,
            Err(failure) => failures.push(failure),
        }
    }
    failures.extend(image::has_init(Path::new("/"), version).err());
    let locked = match writable(&options.work_dir) {
        Ok(()) => work_folder::lock(&options.work_dir).await,
        Err(failure) => Err(failure),
    };
    let _locked = match locked {
        Ok(locked) => locked,
        Err(failure) => {
            // The content of the folder may belong to another slave.
            failures.push(failure);
            return failures;
        }
    };
    let mut gateway = None;
    if options.containerizers.iter().any(|c| c == "docker") {
        match prepare_docker(options).await {
            Ok(found) => gateway = found,
            Err(failure) => failures.push(failure),
        }
    }
    let hostname = options.hostname.clone().unwrap_or_else(|| {
        let own = hostname::own_addresses(&read("/proc/net/fib_trie"));
        let default = hostname::default_gateway(&read("/proc/net/route"));
        hostname::task_host(options.node_ip, gateway, &own, default).to_string()
    });
    println!("tasks can be reached at {hostname}");
    let file = options.run_dir.join("hostname");
    let written = fs::write(&file, &hostname);
    failures.extend(written.err().map(|error| unusable(&file, &error)));
    // Last, because a slave that cannot start must keep its identity.
    if failures.is_empty() {
        failures.extend(adopt(options, &hostname).err());
    }
    failures
}

fn adopt(options: &Check, hostname: &str) -> Result<(), PreflightFailure> {
    let Check {
        work_dir,
        node_ip,
        port,
        resources,
        attributes,
        ..
    } = options;
    let identity = format!("{hostname} {node_ip}:{port} {resources} [{attributes}]");
    let former = identity::adopt(work_dir, &identity).map_err(|error| unusable(work_dir, &error))?;
    if let Some(former) = former {
        println!(
            "the slave's identity has changed from {former} to {identity}, so it registers as a new slave"
        );
    }
    Ok(())
}

/// Writes the wrapper, and removes containers that the slave left behind. Returns the gateway of Docker's own
/// network.
async fn prepare_docker(options: &Check) -> Result<Option<Ipv4Addr>, PreflightFailure> {
    let engine = Engine::connect(&options.docker_socket).await?;
    let client = async |path: Option<PathBuf>| image::docker_client(&path?, &options.docker_socket).await;
    let own = client(image::find("docker")).await;
    let copy = options.run_dir.join(DOCKER_CLIENT);
    let additional = client(Some(copy.clone())).await;
    if copy.exists() && additional.is_none() {
        return Err(PreflightFailure::new(
            "NoDockerClient",
            "the additional Docker client does not run in the slave's image",
            CLIENT_REMEDY,
        ));
    }
    let (client, api) = docker_client::choose((engine.oldest, engine.newest), own, additional)?;
    println!("using the Docker client {} with API {api}", client.path.display());
    let gateway = engine.gateway().await;
    let own_addresses = hostname::own_addresses(&read("/proc/net/fib_trie"));
    let is_outside = gateway.is_some_and(|gateway| !own_addresses.contains(&gateway));
    let sees_peer = proxy_process::sees_peer(&options.docker_socket).await;
    let settings = Settings {
        client: client.path,
        client_version: client.version,
        api,
        has_pull_secrets: Path::new(PULL_SECRETS_DIR).exists(),
        dns: dns_options(options, is_outside),
        work_dir: options.work_dir.clone(),
        // The peer may be a relay to an engine outside the node.
        sees_containers: !is_outside
            && sees_peer.map_err(|error| unusable(&options.docker_socket, &error))?,
    };
    if !settings.sees_containers {
        println!(
            "the slave cannot see Docker's processes, so a process of its own represents each container"
        );
        proxy_process::install(&options.work_dir)?;
    }
    settings
        .install(&options.run_dir)
        .map_err(|error| unusable(&options.run_dir, &error))?;
    // Normally the guard has already removed them, but not if the machine lost power.
    match remove_left_tasks(&engine, &options.work_dir).await {
        Ok(removed) => removed
            .iter()
            .for_each(|name| println!("removed {name}, which the slave left behind")),
        Err(error) => eprintln!("containers that the slave left behind could not be removed: {error}"),
    }
    Ok(gateway)
}

/// The DNS options for the containers of tasks. `is_outside`: whether Docker runs outside the node.
fn dns_options(options: &Check, is_outside: bool) -> Vec<String> {
    if !options.cluster_dns {
        return Vec::new();
    }
    if is_outside {
        println!(
            "tasks keep Docker's resolver, because Docker runs outside this node, where no Service can be reached"
        );
        return Vec::new();
    }
    dns::docker_options(&read("/etc/resolv.conf"))
}

/// A file of the system; empty if it cannot be read.
fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

async fn remove_left_tasks(engine: &Engine, work_dir: &Path) -> Result<Vec<String>, Box<dyn Error>> {
    let ids = ContainerIds::read(work_dir)?;
    Ok(engine.remove_tasks(&ids).await?)
}

fn writable(work_dir: &Path) -> Result<(), PreflightFailure> {
    let probe = work_dir.join(".preflight");
    let written = fs::write(&probe, "").and_then(|()| fs::remove_file(&probe));
    written.map_err(|error| {
        PreflightFailure::new(
            "WorkDirNotWritable",
            format!(
                "the slave cannot write to its work directory {}: {error}",
                work_dir.display()
            ),
            "free or repair the node's disk, or set spec.slaves.workDir when the cloud is created",
        )
    })
}
