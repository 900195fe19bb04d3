//! `mesoscloud-operator`: one binary for the operator, its sidecars and its tools.

use std::process::ExitCode;

use clap::Parser as _;
use mesoscloud_common::telemetry;
use mesoscloud_crds::definition;
use mesoscloud_operator::command::{Cli, Command, render, run, yaml};
use mesoscloud_sidecars::{guard, preflight, proxy_agent};
use tokio::runtime::{Builder, Runtime};

fn main() -> ExitCode {
    let cli = Cli::parse();
    telemetry::init(cli.log_format, cli.log);
    let done = match runtime(&cli.command) {
        Ok(runtime) => runtime.block_on(execute(cli.command)),
        Err(error) => Err(error.into()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Only the operator has work for more than one thread. One for every core of a large node would be most of a
/// sidecar's memory.
fn runtime(command: &Command) -> std::io::Result<Runtime> {
    let mut builder = match command {
        Command::Run(_) => Builder::new_multi_thread(),
        _ => Builder::new_current_thread(),
    };
    builder.enable_all().build()
}

async fn execute(command: Command) -> Result<(), Box<dyn std::error::Error>> {
    match command {
        Command::Run(options) => Box::pin(run::run(options)).await.map_err(Into::into),
        Command::Crd => print(Ok(yaml::document(&serde_json::to_value(definition())?))),
        Command::ProxyAgent(options) => Box::pin(proxy_agent::run(options)).await,
        Command::Guard(command) => guard::run(command).await.map_err(Into::into),
        Command::Preflight(command) => preflight::run(command).await.map_err(Into::into),
        Command::Render(options) => print(render::render(&options).map_err(Into::into)),
    }
}

fn print(text: Result<String, Box<dyn std::error::Error>>) -> Result<(), Box<dyn std::error::Error>> {
    use std::io::Write as _;
    Ok(std::io::stdout().write_all(text?.as_bytes())?)
}
