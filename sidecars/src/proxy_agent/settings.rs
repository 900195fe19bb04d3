//! Makes HAProxy run with the settings that the operator wrote.
//!
//! They are compared with what HAProxy itself reports, so it does not matter whether HAProxy or the agent was
//! restarted, or how far an earlier attempt got.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use thiserror::Error;
use tokio::time::interval;

use super::config_map::Desired;
use super::files;
use super::health::{Cause, Status};
use super::socket::{self, Sockets, States, Worker};
use crate::haproxy::CERTIFICATE_FILE;

/// How long a new worker may take to answer after a successful reload.
const HANDOVER: Duration = Duration::from_secs(5);
/// Pause before HAProxy is asked again for its new worker.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

/// Why HAProxy does not have the desired settings yet. The agent tries again every second.
#[derive(Debug, Error)]
pub enum Error {
    #[error(transparent)]
    Haproxy(#[from] socket::Error),
    #[error("failed to write HAProxy's files: {0}")]
    Files(#[from] std::io::Error),
    #[error("HAProxy reports a successful reload, but worker {0} still serves")]
    NoNewWorker(u32),
}

/// The settings of one HAProxy.
pub struct Settings {
    dir: PathBuf,
    pub sockets: Sockets,
    status: Arc<Status>,
    /// The last settings with which HAProxy ran in this pod.
    good: Option<Desired>,
    /// The settings in the files while HAProxy does not run.
    prepared: Option<Desired>,
    /// Settings that HAProxy refused, and that are not tried again.
    refused: Option<String>,
}

impl Settings {
    pub fn new(dir: &Path, status: Arc<Status>) -> Self {
        Self {
            // A previous agent may have ended in the middle of a reload.
            good: files::good(dir),
            dir: dir.to_owned(),
            sockets: Sockets::new(dir),
            status,
            prepared: None,
            refused: None,
        }
    }

    /// The last settings with which HAProxy ran in this pod.
    pub fn good(&self) -> Option<&Desired> {
        self.good.as_ref()
    }

    /// Applies the desired settings if HAProxy answers. Returns whether it has reloaded.
    pub async fn converge(&mut self, desired: &Desired, since: Instant) -> Result<bool, Error> {
        let worker = match self.sockets.worker().await {
            Ok(worker) => worker,
            Err(error) => {
                self.status.unreachable();
                let start = self.good.as_ref().unwrap_or(desired);
                files::write(&self.dir, start, &States::default())?;
                self.status.started();
                self.prepared = Some(start.clone());
                return Err(error.into());
            }
        };
        self.status.started();
        self.adopt_running(&worker, desired)?;
        let settings = &desired.state.settings;
        let is_new = worker.settings != *settings && self.refused.as_ref() != Some(settings);
        let reloaded = is_new && self.reload(desired, &worker, since).await?;
        let served = self.good.as_ref().unwrap_or(desired);
        self.status
            .serves(&served.state, &self.member_states(served).await?);
        if served.certificate.is_some() {
            self.status
                .certificate_ends(self.sockets.certificate_end(CERTIFICATE_FILE).await?);
        }
        Ok(reloaded)
    }

    /// The directory with HAProxy's files.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Lets settings that HAProxy has refused be tried again.
    pub fn forget_refusal(&mut self) {
        self.refused = None;
    }

    /// The states of the servers that are members. The apps proxy has none, but thousands of others.
    async fn member_states(&self, desired: &Desired) -> Result<States, Error> {
        if desired.state.kind.backends().is_empty() {
            return Ok(States::default());
        }
        Ok(self.sockets.servers().await?)
    }

    /// Keeps the settings of the running worker for its next start.
    fn adopt_running(&mut self, worker: &Worker, desired: &Desired) -> Result<(), Error> {
        let is_running = |known: &&Desired| known.state.settings == worker.settings;
        if is_running(&desired) {
            self.refused = None;
            self.status.accepted();
        }
        // The desired ones first, because their leader is the newest.
        let known = [Some(desired), self.good.as_ref(), self.prepared.as_ref()];
        let running = known.into_iter().flatten().find(is_running);
        if let Some(running) = running
            .filter(|known| self.good.as_ref() != Some(*known))
            .cloned()
        {
            files::write(&self.dir, &running, &States::default())?;
            files::remember(&self.dir, &running)?;
            self.good = Some(running);
        }
        Ok(())
    }

    /// Returns whether HAProxy has accepted the settings.
    async fn reload(&mut self, desired: &Desired, old: &Worker, since: Instant) -> Result<bool, Error> {
        let settings = &desired.state.settings;
        files::write(&self.dir, desired, &self.member_states(desired).await?)?;
        let answer = self.sockets.reload().await;
        if let Ok(Ok(())) = answer {
            let worker = self.await_worker_after(old).await?;
            self.adopt_running(&worker, desired)?;
            // A process that starts from now on must check the servers itself.
            files::write(&self.dir, desired, &States::default())?;
            self.status.reloaded(Ok(()));
            self.status.applied(Cause::Settings, since.elapsed());
            tracing::info!(settings, pid = worker.pid, "HAProxy reloaded");
            return Ok(true);
        }
        // HAProxy continues with the last good settings, and must also start with them.
        if let Some(good) = &self.good {
            files::write(&self.dir, good, &States::default())?;
        }
        if let Err(why) = answer? {
            tracing::error!(
                settings,
                why,
                "HAProxy rejected its new configuration, and still runs with the previous one"
            );
            self.refused = Some(settings.clone());
            self.status.reloaded(Err(why));
        }
        Ok(false)
    }

    /// The worker that a reload started. The old one may still answer for a moment.
    async fn await_worker_after(&self, old: &Worker) -> Result<Worker, Error> {
        let mut pace = interval(RETRY_PAUSE);
        let begun = Instant::now();
        loop {
            pace.tick().await;
            match self.sockets.worker().await {
                Ok(worker) if worker.pid != old.pid => return Ok(worker),
                Err(error) if begun.elapsed() > HANDOVER => return Err(error.into()),
                Ok(_) if begun.elapsed() > HANDOVER => return Err(Error::NoNewWorker(old.pid)),
                _ => {}
            }
        }
    }
}
