//! The agent's loop: it collects events, lets [`Tracker`] decide, and executes the commands.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep};

use super::apps;
use super::config_map::Desired;
use super::election::{self, Elected};
use super::farewell::Farewell;
use super::health::Status;
use super::hold::Hold;
use super::idle_connections;
use super::leader::{Command, Event, Question, Situation, Tracker};
use super::probe;
use super::settings::{Error, Settings};
use super::socket::{self, States};
use crate::haproxy::{Kind, Place, Server};

/// How often HAProxy is compared with the desired state: no event reports its restart.
const CHECK: Duration = Duration::from_secs(1);
/// How often a new leader is asked whether it is ready, and HAProxy whether held requests can be released.
const TICK: Duration = Duration::from_millis(10);
/// The same while the new leader has a question that it has not answered yet. HAProxy's own check may be answered first.
const SLOW_TICK: Duration = Duration::from_millis(100);

/// The location of an election, and the login for ZooKeeper.
type Electorate = (Option<Place>, Option<String>);

/// The agent of one HAProxy.
pub struct Agent {
    settings: Settings,
    status: Arc<Status>,
    hold: Arc<Hold>,
    started: Instant,
    tracker: Tracker,
    farewell: Farewell,
    /// HAProxy's last report on its servers.
    states: States,
    /// Questions to members. Each ends with the answer.
    questions: JoinSet<(Question, Option<bool>)>,
}

impl Agent {
    /// The agent of the HAProxy whose files and sockets are in `dir`, and whose requests wait in `hold`.
    pub fn new(dir: &Path, status: Arc<Status>, hold: Arc<Hold>) -> Self {
        Self {
            settings: Settings::new(dir, status.clone()),
            status,
            hold,
            started: Instant::now(),
            tracker: Tracker::default(),
            farewell: Farewell::default(),
            states: States::default(),
            questions: JoinSet::new(),
        }
    }

    /// Keeps HAProxy as desired. Never ends.
    pub async fn run(mut self, mut written: watch::Receiver<Option<Desired>>) {
        let (sender, mut changes) = mpsc::unbounded_channel();
        let (elections, mut elected) = watch::channel(Elected::Unknown);
        let mut connections: Option<(Vec<Server>, JoinSet<()>)> = None;
        let mut election: Option<(Electorate, JoinSet<()>)> = None;
        let mut checks = interval(CHECK);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_leader_wanted = self.tracker.wants_leader() || self.hold.is_held();
            let pause = if self.tracker.waits_for_leader() {
                SLOW_TICK
            } else {
                TICK
            };
            let event = tokio::select! {
                // An election first: it makes other events outdated.
                biased;
                Ok(()) = elected.changed() => match *elected.borrow() {
                    Elected::Unknown => Event::Check,
                    Elected::Known(_) => Event::Elected,
                },
                Some(changed) = changes.recv() => changed,
                Some(Ok((question, leads))) = self.questions.join_next() => Event::Answered(question, leads),
                Ok(()) = written.changed() => Event::Check,
                _ = checks.tick() => Event::Check,
                () = sleep(pause), if is_leader_wanted => Event::Tick,
                () = self.hold.arrival(), if !is_leader_wanted => Event::Held,
            };
            let arrived = Instant::now();
            let Some(desired) = written.borrow().clone().or_else(|| self.settings.good().cloned()) else {
                continue;
            };
            let state = &desired.state;
            if state.kind == Kind::Apps {
                return apps::run(self.settings, self.status, desired, written).await;
            }
            if state.kind == Kind::Mesos
                && connections
                    .as_ref()
                    .is_none_or(|(servers, _)| *servers != state.servers)
            {
                let tasks = idle_connections::hold(&state.servers, &sender);
                connections = Some((state.servers.clone(), tasks));
            }
            let electorate = (state.following.place.clone(), desired.login.zookeeper.clone());
            if election
                .as_ref()
                .is_none_or(|(watched, _)| *watched != electorate)
            {
                let task = election::watch(state, electorate.1.clone(), &elections);
                election = Some((electorate, task));
            }
            self.hold.set_patience(state.following.hold_timeout_ms);
            let elected = elected.borrow().clone();
            // In front of ZooKeeper there is no election.
            let is_known = state.kind == Kind::ZooKeeper || elected != Elected::Unknown;
            self.status.election_known(is_known);
            let leader = election::leader(&elected, state);
            match self.handle(event, &desired, leader, arrived).await {
                Ok(()) => {}
                // It is starting or restarting.
                Err(Error::Haproxy(error @ socket::Error::Unreachable { .. })) => tracing::debug!(%error),
                Err(error) => tracing::warn!(%error, "HAProxy is not as desired, trying again"),
            }
        }
    }

    async fn handle(
        &mut self,
        event: Event,
        desired: &Desired,
        leader: Option<&str>,
        arrived: Instant,
    ) -> Result<(), Error> {
        if event == Event::Check && self.settings.converge(desired, arrived).await? {
            self.follow(Event::Reloaded, desired, leader, arrived).await?;
        }
        self.follow(event, desired, leader, arrived).await
    }

    /// Lets [`Tracker`] decide about an event, and executes its commands.
    async fn follow(
        &mut self,
        event: Event,
        desired: &Desired,
        leader: Option<&str>,
        arrived: Instant,
    ) -> Result<(), Error> {
        let Some(backend) = desired.state.kind.leader_backend() else {
            return Ok(());
        };
        let asked = Instant::now();
        let mut result = Ok(());
        // An answer is urgent, and HAProxy was asked right before the member.
        let are_states_current = !matches!(event, Event::Answered(..));
        if are_states_current {
            let states = self.settings.sockets.servers().await;
            self.states = states.unwrap_or_else(|error| {
                result = Err(error.into());
                States::default()
            });
        }
        let servers = desired.state.servers.iter().filter_map(|server| {
            let state = self.states.of(backend, &server.name)?;
            Some((server.name.clone(), state.up))
        });
        let situation = Situation {
            leader: leader.map(str::to_owned),
            servers: servers.collect(),
        };
        let now = arrived - self.started;
        // Every second and not only after a change, because a server can go up and down again unnoticed.
        let mut not_leading = Vec::new();
        if event == Event::Check {
            not_leading = self.states.not_leading(backend, &desired.state.servers);
        }
        for command in self.tracker.next(event, &situation, now) {
            match command {
                Command::Up(server) => {
                    self.settings.sockets.set_health(backend, &server, true).await?;
                    self.hold.release(Instant::now());
                    tracing::info!(server, "leads now");
                }
                Command::Down(server) => {
                    self.settings.sockets.set_health(backend, &server, false).await?;
                    tracing::info!(server, "no longer leads");
                    not_leading.push(server);
                }
                Command::Ask(question) => {
                    if let Some(state) = self.states.of(backend, &question.server) {
                        let member = probe::access(desired, &question.server, &state.address);
                        let kind = desired.state.kind;
                        self.questions.spawn(async move {
                            let leads = match member {
                                Ok(member) => probe::leads(kind, &member, question.is_elected).await,
                                Err(_) => Some(false),
                            };
                            (question, leads)
                        });
                    }
                }
                Command::Release => self.hold.release(asked),
                Command::Measure(cause, since) => {
                    self.status
                        .applied(cause, self.started.elapsed().saturating_sub(since));
                }
            }
        }
        if let Some(events) = desired.state.kind.events_backend() {
            for server in &not_leading {
                self.settings.sockets.end_requests(events, server).await?;
            }
        }
        let former = self.farewell.due(&situation, now);
        if are_states_current && !former.is_empty() {
            for server in former {
                for backend in desired.state.kind.backends_of_leader() {
                    self.settings.sockets.end_requests(backend, server).await?;
                }
            }
            self.farewell.done();
        }
        result
    }
}
