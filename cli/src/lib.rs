//! `kubectl mesos`: inspects and operates MesosClouds, and exports the apps of a Marathon.

mod backup;
mod cluster;
mod commands;
mod inspect;
mod install;
mod interruption;
mod marathon;
mod output;
mod release;

use std::process::ExitCode;

use anyhow::Result;
use clap::{CommandFactory as _, Parser, Subcommand};

use self::cluster::cloud::{Cloud, Selection};
use self::commands::backup::Backup;
use self::commands::install::Install;
use self::commands::{
    apps, backups, check, completion, control, convert, create, drain, export, logs, report, restore, status,
    teardown, ui, uninstall, verify, volume,
};
use self::interruption::interruptible;
use self::marathon::apps::id;
use self::output::format::Output;
use self::output::text::{described, escaped_lines};
use self::release::VERSION;

/// Inspects and operates MesosClouds and their apps.
#[derive(Debug, Parser)]
#[command(name = "kubectl mesos", bin_name = "kubectl mesos", version = VERSION)]
struct Cli {
    #[command(flatten)]
    selection: Selection,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Shows the whole cloud on one screen: its leaders, its apps, and every problem with its remedy.
    #[command(after_help = status::FIELDS)]
    Status(status::Status),
    /// Prints the name and address of the leading Mesos master.
    #[command(
        after_help = "Fields of `-o json`: name, address, and since (when the operator first saw this master as the leader)"
    )]
    Leader(Output),
    /// Lists all apps of the cloud's Marathon, including those without a MarathonApp.
    #[command(after_help = apps::FIELDS)]
    Apps(Output),
    /// Restarts an app: Marathon replaces its tasks.
    Restart {
        /// Id of the app, such as /shop/web.
        #[arg(value_parser = id)]
        app: String,
    },
    /// Prints the output of an app's newest task, or, if none is running, of the last one that failed.
    Logs(logs::Logs),
    /// Drains a node: removes the slaves of all clouds one at a time, and waits until their tasks run elsewhere.
    Drain(drain::Drain),
    /// Pauses reconciliation: the operator still reports the cloud's state, but changes nothing.
    Pause,
    /// Resumes reconciliation. If the pause annotation is in your Git repository, remove it there too.
    Resume,
    /// Updates the pods of a cloud to the operator's release, if an update is available. Slaves are only updated with --slaves.
    Update(control::Update),
    /// Prints the apps of a Marathon, or those in files, as MarathonApps to keep in Git. With --marathon or --from, --cloud names the cloud
    /// that will run the apps; it need not exist yet.
    Export(export::Export),
    /// Converts the apps of a Marathon, or those in files, to Deployments and Services, with a comment on everything that has no equivalent.
    Convert(convert::Convert),
    /// Prints a MesosCloud that fits the cluster, and its Namespace if that does not exist yet. It changes nothing in the cluster. If the
    /// context's namespace is `default` and --namespace is not given, the cloud is placed in `mesoscloud`.
    Create(create::Create),
    /// Checks whether the cluster can run a cloud, and whether an existing cloud has problems, with a remedy for each. It changes nothing;
    /// to test a cloud with a real app, use `verify`.
    Check(check::Check),
    /// Tests a running cloud: every member, every proxy, and a test app, which it creates and deletes. Fails if any of them does not work.
    /// For a read-only check, use `check`.
    Verify(verify::Verify),
    /// Installs the operator, or upgrades it to this release. Clouds are not changed.
    Install(Install),
    /// Uninstalls the operator. Clouds keep running, unless --delete-clouds deletes them too.
    Uninstall(uninstall::Uninstall),
    /// Saves a running cloud to one archive: its apps, its state in ZooKeeper and its Kubernetes objects.
    Backup(Backup),
    /// Lists the archives at the destination in the cloud's spec.backup.
    Backups(backups::List),
    /// Restores an archive written by `backup`. Use --namespace and --cloud to restore into another cloud, even a new one. It first prints
    /// what will change, and saves the current state.
    Restore(restore::Restore),
    /// Tears down a former Marathon framework and stops all its tasks. Use it if Marathon has lost its state and there is no backup.
    Teardown(teardown::Teardown),
    /// Reads the claim of spec.backup, inside a pod.
    #[command(hide = true, subcommand)]
    Volume(volume::Volume),
    /// Writes an archive for a bug report: the cloud's objects, events, logs and state, without Secrets.
    Report(report::Report),
    /// Serves a web page on this machine that shows the namespace's clouds, their apps and recent events, and links to the web UIs of Mesos
    /// and Marathon.
    Ui {
        /// Shows the clouds in all namespaces.
        #[arg(short = 'A', long)]
        all_namespaces: bool,
    },
    /// Prints a script that completes commands and options in your shell.
    #[command(after_help = completion::SETUP)]
    Completion(completion::Completion),
}

/// Why `install` and `uninstall` accept neither a namespace nor a cloud.
const OPERATOR_OF_ALL: &str = "the operator is always installed in its own namespace";

/// Runs the command that the arguments of the process name.
#[tokio::main(flavor = "current_thread")]
pub async fn main() -> ExitCode {
    // End quietly when the reader of a pipe, such as `head`, closes it.
    sigpipe::reset();
    // TLS for --marathon https://…; this fails only if a provider is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    match Box::pin(run(Cli::parse())).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {}", escaped_lines(&described(&error)));
            ExitCode::FAILURE
        }
    }
}

async fn run(cli: Cli) -> Result<()> {
    let selection = cli.selection;
    let find = async || Cloud::find(&selection.client().await?, &selection).await;
    match cli.command {
        Command::Status(status) => status.run(&selection).await,
        Command::Leader(output) => {
            let leader = find().await?.leading_master()?;
            output.print(&leader, || format!("{} {}\n", leader.name, leader.address))
        }
        Command::Logs(logs) => logs.run(&find().await?).await,
        Command::Apps(output) => apps::print(&find().await?, output).await,
        Command::Restart { app } => apps::restart(&find().await?, &app).await,
        Command::Drain(drain) => {
            selection.refuse_cloud("draining a node affects the slaves of all clouds")?;
            drain.run(&selection.client().await?).await
        }
        Command::Pause => control::pause(&find().await?).await,
        Command::Resume => control::resume(&find().await?).await,
        Command::Update(update) => update.run(&find().await?).await,
        Command::Export(export) => export.run(&selection).await,
        Command::Convert(convert) => convert.run(&selection).await,
        Command::Create(create) => Box::pin(create.run(&selection)).await,
        Command::Check(check) => Box::pin(check.run(&selection)).await,
        Command::Verify(verify) => verify.run(&find().await?).await,
        Command::Install(install) => {
            selection.refuse_cloud(OPERATOR_OF_ALL)?;
            install.run(selection.client()).await
        }
        Command::Uninstall(uninstall) => {
            selection.refuse_cloud(OPERATOR_OF_ALL)?;
            uninstall.run(&selection.client().await?).await
        }
        Command::Backup(backup) => interruptible(backup.run(&find().await?)).await,
        Command::Backups(list) => interruptible(list.run(&find().await?)).await,
        Command::Restore(restore) => interruptible(Box::pin(restore.run(&selection))).await,
        Command::Teardown(teardown) => teardown.run(&find().await?).await,
        Command::Volume(volume) => volume.run().await,
        Command::Report(report) => report.run(&find().await?).await,
        Command::Ui { all_namespaces } => ui::run(&selection, all_namespaces).await,
        Command::Completion(completion) => completion.run(Cli::command()),
    }
}
