//! The command line.

pub mod render;
pub mod run;
mod schema;
pub mod yaml;

use clap::{Parser, Subcommand};
use mesoscloud_common::telemetry::LogFormat;
use mesoscloud_sidecars::{guard, preflight, proxy_agent};
use tracing_subscriber::filter::Targets;

/// Kubernetes operator that runs Apache Mesos clouds, each defined by a MesosCloud.
#[derive(Debug, Parser)]
#[command(name = "mesoscloud-operator", version)]
pub struct Cli {
    /// Format of the log.
    #[arg(
        long,
        value_enum,
        default_value_t,
        global = true,
        env = "MESOSCLOUD_LOG_FORMAT"
    )]
    pub log_format: LogFormat,
    /// Log level, and different levels for some modules, such as `info,kube=warn`.
    #[arg(
        long,
        default_value = "info,zookeeper_client=warn",
        global = true,
        env = "MESOSCLOUD_LOG"
    )]
    pub log: Targets,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// The subcommands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Runs the operator.
    Run(run::Run),
    /// Prints the CustomResourceDefinition of MesosCloud. `kubectl mesos install --print` also prints that of MarathonApp.
    Crd,
    /// Prints every object of a cloud, without a cluster.
    Render(render::Render),
    /// Runs as a sidecar of each HAProxy of a cloud.
    ProxyAgent(proxy_agent::ProxyAgent),
    /// Runs as a sidecar of each member of a cloud, detects when the member fails, and responds to probes.
    #[command(subcommand)]
    Guard(guard::Guard),
    /// Prepares a slave's pod.
    #[command(subcommand)]
    Preflight(preflight::Preflight),
}
