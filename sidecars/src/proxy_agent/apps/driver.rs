//! Makes HAProxy serve what was read from Marathon.
//!
//! HAProxy is asked for its servers whenever it is another process, or a command has failed. So it does not matter whether HAProxy or the
//! agent was restarted.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mesoscloud_common::app::routes::{AppRoutes, Routes};
use mesoscloud_common::cloud::hash::content_hash;
use tokio::sync::{mpsc, watch};
use tokio::time::{MissedTickBehavior, interval};

use super::catalog::{Tasks, Update};
use super::layout::Layout;
use super::servers::{Running, Task, servers, serving};
use crate::haproxy::apps::{Backend, base_of};
use crate::proxy_agent::config_map::Desired;
use crate::proxy_agent::health::Status;
use crate::proxy_agent::settings::{Error, Settings};
use crate::proxy_agent::socket;

/// How often HAProxy is compared with the desired state: no event reports its restart.
const CHECK: Duration = Duration::from_secs(1);
/// Shortest time between two reloads. Apps that are created together cost one.
const RELOAD_PAUSE: Duration = Duration::from_secs(1);
/// How often changed servers are written to the configuration file, which HAProxy only reads after a crash. A configuration that HAProxy
/// has rejected is also tried again then, because an outgoing connection may have had one of its ports.
const SAVE: Duration = Duration::from_secs(10);

/// A configuration for HAProxy.
struct Built {
    desired: Desired,
    layout: Arc<Layout>,
    at: Instant,
}

pub struct Driver<'a> {
    settings: Settings,
    status: &'a Status,
    /// `None` until Marathon has been read.
    layout: Option<Arc<Layout>>,
    /// The tasks that get requests, by app.
    tasks: BTreeMap<String, Tasks>,
    /// The apps whose servers in HAProxy may differ from those.
    changed: BTreeSet<String>,
    built: Option<Built>,
    /// Whether tasks have changed since it was built.
    is_unsaved: bool,
    /// The layout that HAProxy serves.
    served: Option<Arc<Layout>>,
    /// HAProxy's process and its servers, if they are known.
    running: Option<(u32, Running)>,
    next_reload: Instant,
}

impl<'a> Driver<'a> {
    pub fn new(settings: Settings, status: &'a Status) -> Self {
        Self {
            settings,
            status,
            layout: None,
            tasks: BTreeMap::new(),
            changed: BTreeSet::new(),
            built: None,
            is_unsaved: false,
            served: None,
            running: None,
            next_reload: Instant::now(),
        }
    }

    /// Applies the updates, and the operator's settings. Never ends.
    pub async fn run(mut self, desired: watch::Receiver<Desired>, mut updates: mpsc::Receiver<Update>) {
        let mut checks = interval(CHECK);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_check_due = tokio::select! {
                // First, so that the servers of a HAProxy that is older than this agent are known before the first update.
                biased;
                _ = checks.tick() => true,
                Some(update) = updates.recv() => self.accept(update),
            };
            let mut result = self.apply_tasks().await;
            if is_check_due {
                let written = desired.borrow().clone();
                result = result.and(self.check(&written).await);
            }
            match result {
                Ok(()) => {}
                // It is starting or restarting.
                Err(Error::Haproxy(error @ socket::Error::Unreachable { .. })) => tracing::debug!(%error),
                Err(error) => tracing::warn!(%error, "HAProxy is not as desired, trying again"),
            }
        }
    }

    /// Notes an update. Returns whether the layout has changed.
    fn accept(&mut self, update: Update) -> bool {
        let inherited = self.running.as_ref().filter(|_| self.layout.is_none());
        let inherited = inherited.map(|(_, running)| running.keys()).unwrap_or_default();
        for (app, Tasks { all, refusal }) in update.tasks {
            let before: BTreeSet<_> = self.serving(&app).iter().map(|task| task.key.as_str()).collect();
            let all = serving(all, |key| before.contains(key) || inherited.contains(key));
            self.changed.insert(app.clone());
            if all.is_empty() && refusal.is_none() {
                self.tasks.remove(&app);
            } else {
                self.tasks.insert(app, Tasks { all, refusal });
            }
        }
        let Some(layout) = update.layout.filter(|new| self.layout.as_deref() != Some(new)) else {
            return false;
        };
        let gone = self
            .tasks
            .extract_if(.., |app, _| !layout.routes.apps.contains_key(app));
        self.changed.extend(gone.map(|(app, _)| app));
        self.layout = Some(Arc::new(layout));
        true
    }

    fn serving(&self, app: &str) -> &[Task] {
        self.tasks.get(app).map_or(&[], |tasks| &tasks.all)
    }

    /// Gives HAProxy the tasks of the apps that have changed.
    async fn apply_tasks(&mut self) -> Result<(), Error> {
        // Until the commands have succeeded, HAProxy's servers are not known.
        let Some((pid, mut running)) = self.running.take_if(|_| self.layout.is_some()) else {
            return Ok(());
        };
        let changed = take(&mut self.changed);
        let commands = changed
            .iter()
            .flat_map(|app| running.replace(app, self.serving(app)));
        let commands: Vec<_> = commands.collect();
        self.is_unsaved |= !commands.is_empty();
        let printed = self.settings.sockets.run_all(&commands).await?;
        let mut lines = printed.lines();
        if let Some(failure) = lines.find(|line| !line.is_empty() && *line != "New server registered.") {
            let (command, answer) = ("add, enable or disable server".to_owned(), failure.to_owned());
            return Err(socket::Error::Answer { command, answer }.into());
        }
        self.running = Some((pid, running));
        for app in &changed {
            if let Some(routes) = self
                .served
                .as_ref()
                .and_then(|served| served.routes.apps.get(app))
            {
                self.status.app_routes_are(app, self.with_tasks(app, routes));
            }
        }
        Ok(())
    }

    /// Starts or reloads HAProxy if that is needed, and learns which servers it has.
    async fn check(&mut self, written: &Desired) -> Result<(), Error> {
        self.build(written);
        let begun = Instant::now();
        let built = self.built.as_ref().map(|built| &built.desired);
        let earlier = self.settings.good().filter(|_| built.is_none()).cloned();
        // A new proxy does not start before it knows the apps.
        let Some(desired) = built.or(earlier.as_ref()) else {
            return Ok(());
        };
        if self.settings.converge(desired, begun).await? {
            self.next_reload = Instant::now() + RELOAD_PAUSE.max(begun.elapsed() * 2);
        }
        let worker = self.settings.sockets.worker().await?;
        if self.running.as_ref().is_none_or(|(pid, _)| *pid != worker.pid) {
            let servers = self.settings.sockets.servers().await?.into_servers();
            let running =
                Running::new(servers.map(|((backend, name), state)| (backend, name, state.enabled)));
            self.changed.extend(running.apps().cloned());
            self.running = Some((worker.pid, running));
            self.apply_tasks().await?;
        }
        let runs = |built: &&Built| built.desired.state.settings == worker.settings;
        if let Some(layout) = self.built.as_ref().filter(runs).map(|built| built.layout.clone())
            && self
                .served
                .as_ref()
                .is_none_or(|served| !Arc::ptr_eq(served, &layout))
        {
            let apps = layout.routes.apps.iter();
            let apps = apps.map(|(app, routes)| (app.clone(), self.with_tasks(app, routes)));
            self.status.routes_are(Routes { apps: apps.collect() });
            self.served = Some(layout);
        }
        if let Some((pid, mut running)) = self.running.take() {
            running.note_deletions(&self.settings.sockets.run_all(&running.deletions()).await?);
            self.running = Some((pid, running));
        }
        Ok(())
    }

    /// Builds the configuration again if it is outdated.
    fn build(&mut self, written: &Desired) {
        let Some(layout) = self.layout.clone() else { return };
        let (base, holds) = (base_of(&written.cfg), written.state.following.hold_timeout_ms > 0);
        if let Some(Built {
            desired,
            layout: built,
            at,
        }) = &self.built
        {
            let is_served = self
                .served
                .as_ref()
                .is_some_and(|served| Arc::ptr_eq(served, built));
            let is_new = !Arc::ptr_eq(built, &layout) || base_of(&desired.cfg) != base;
            // An agent that restarts while the API server is away continues with the saved state.
            let has_state =
                desired.state.apps == written.state.apps && desired.state.servers == written.state.servers;
            let is_due = (self.is_unsaved || !is_served || !has_state) && at.elapsed() > SAVE;
            if !(is_new || is_due) || Instant::now() < self.next_reload {
                return;
            }
        }
        let mut desired = written.clone();
        desired.state.settings = content_hash(&(base, &layout.routing));
        let servers = |backend: &Backend| servers(backend, self.serving(&backend.app));
        desired.cfg =
            layout
                .routing
                .config(base, self.settings.dir(), &desired.state.settings, holds, servers);
        desired.files = layout.routing.files();
        self.settings.forget_refusal();
        self.is_unsaved = false;
        let at = Instant::now();
        self.built = Some(Built { desired, layout, at });
    }

    /// The routes of an app, with what is known of its tasks.
    fn with_tasks(&self, app: &str, routes: &AppRoutes) -> AppRoutes {
        let mut routes = routes.clone();
        let is_served = !routes.ports.is_empty() || !routes.hosts.is_empty();
        if let Some(tasks) = self.tasks.get(app).filter(|_| is_served) {
            routes.tasks = tasks.all.len();
            routes.refusals.extend(tasks.refusal.clone());
        }
        routes
    }
}
