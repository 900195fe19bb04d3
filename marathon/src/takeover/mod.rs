//! `mesoscloud-marathon takeover`: goes on with the apps and tasks of an original Marathon, and back.
//!
//! Definitions are read from the original's API, in the form that this Marathon reads and checks anyway. ZooKeeper then proves that they
//! have not changed, and has the tasks as they were when the original stopped. [`plan`] and [`revert`] decide, without I/O;
//! [`survey`], [`session`] and [`kill`] do the rest.
//!
//! [`crate::storage::admission`] keeps this Marathon from leading at the wrong moment.

mod changes;
mod command;
mod deployments;
mod import;
mod instances;
mod kill;
mod layout;
mod nodes;
mod plan;
mod revert;
mod session;
mod settings;
mod survey;
#[cfg(test)]
mod tests;

use std::io::Write as _;
use std::process::ExitCode;

use mesoscloud_marathon_api::takeover::{Obstacle, Outcome, Report};
use mesoscloud_marathon_api::time::Timestamp;
use tokio::signal::unix::{SignalKind, signal};

use self::command::{Command, Step};
use self::import::Import;
use self::plan::Stop;
use self::session::Session;
use self::survey::Survey;
use crate::leader::election;
use crate::leader::masters::Masters;
use crate::server::tls::Certificate;
use crate::settings::Settings;
use crate::storage::zookeeper::Ensemble;

/// The exit code of a command that has found a reason not to go on. That of an error is 1.
const EXIT_STOPPED: u8 = 2;

/// Runs a command with the arguments after `takeover`.
pub async fn main(
    variables: impl Iterator<Item = (String, String)>,
    arguments: impl Iterator<Item = String>,
) -> ExitCode {
    let (command, flags) = Command::read(arguments);
    let report = match read_settings(variables, flags) {
        Ok((settings, ensemble, masters)) => tokio::select! {
            result = run(&command, &settings, ensemble, masters) => result.unwrap_or_else(|stop| *stop.report),
            Some(()) = terminated() => Report::new(Outcome::Failed, "the command was interrupted by a signal; run it again"),
        },
        Err(error) if matches!(command.step, Some(Step::Commit | Step::Revert(_))) => {
            Report::new(Outcome::Failed, error)
        }
        Err(error) => Report::blocked(vec![Obstacle::lasting(format!(
            "MesosCloud's Marathon could not start with these settings: {error}"
        ))]),
    };
    print(&report);
    if let Some(path) = &command.report
        && let Err(error) = std::fs::write(path, report.to_short_json())
    {
        tracing::error!("cannot write the report to {}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    match report.outcome {
        outcome if outcome.is_success() => ExitCode::SUCCESS,
        Outcome::Failed => ExitCode::FAILURE,
        _ => ExitCode::from(EXIT_STOPPED),
    }
}

/// The first process of a container would otherwise ignore this signal, and could still commit after its pod was deleted.
async fn terminated() -> Option<()> {
    signal(SignalKind::terminate()).ok()?.recv().await
}

fn print(report: &Report) {
    // That nobody reads it any more is no reason to stop.
    let _ = writeln!(std::io::stdout(), "{report}");
}

/// Fails wherever Marathon would fail to start, so that this shows while the original still runs.
fn read_settings(
    variables: impl Iterator<Item = (String, String)>,
    flags: Vec<String>,
) -> Result<(Settings, Ensemble, Masters), String> {
    let settings = Settings::read(variables, flags.into_iter())?;
    let (ensemble, masters) = election::servers(&settings)?;
    if let (Some(certificate), Some(key)) = (&settings.ssl_certificate_path, &settings.ssl_key_path) {
        Certificate::open(certificate.clone(), key.clone())?;
    }
    Ok((settings, ensemble, masters))
}

async fn run(
    command: &Command,
    settings: &Settings,
    ensemble: Ensemble,
    masters: Masters,
) -> Result<Report, Stop> {
    let session = Session::open(ensemble, settings, &masters).await?;
    let (survey, wait) = (Survey::new(settings, &masters), command.wait());
    let prepare = async || {
        let (import, _) = check(&session, &survey).await?;
        session
            .carry_out(wait, |nodes| plan::prepare(nodes, &import))
            .await
    };
    let commit = || session.carry_out(wait, |nodes| plan::commit(nodes, Timestamp::now()));
    match command.step {
        Some(Step::Check) => Ok(check(&session, &survey).await?.1),
        Some(Step::Prepare) => prepare().await,
        Some(Step::Commit) => commit().await,
        Some(Step::Revert(flags)) => {
            session
                .carry_out(wait, |nodes| revert::revert(nodes, flags, Timestamp::now()))
                .await
        }
        None => {
            let nodes = session.read().await?;
            // An earlier run may have ended after the originals were stopped.
            if !(plan::require_original(&nodes)? && layout::candidates(&nodes).is_empty()) {
                print(&prepare().await?);
            }
            commit().await
        }
    }
}

async fn check(session: &Session<'_>, survey: &Survey<'_>) -> Result<(Import, Report), Stop> {
    let (began, before) = (Timestamp::now(), session.read().await?);
    plan::require_original(&before)?;
    let import = survey.read(&before).await?;
    let report = plan::check(&import, &before, &session.read().await?, began)?;
    Ok((import, report))
}
