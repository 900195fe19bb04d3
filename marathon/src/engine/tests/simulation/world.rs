//! A simulated cluster: one leading Marathon, its ZooKeeper, and the network between it and Mesos.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::ledger::{instance_of, operands};
use super::mesos::{AGENTS, Mesos};
use super::witness::{Progress, Witness};
use crate::engine::State;
use crate::engine::tasks::instance::InstanceKey;
use crate::engine::tasks::probe::{Outcome, Probe, Purpose};

/// When Marathon reconciles after a subscription, and how often from then on, as in the driver.
const RECONCILE_DELAY: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);

pub(super) struct World {
    pub(super) random: StdRng,
    pub(super) marathon: State,
    pub(super) mesos: Mesos,
    pub(super) witness: Witness,
    pub(super) progress: Progress,
    /// The tasks whose kill has been judged, or was asked for by a user. It may be repeated.
    pub(super) condemned: BTreeSet<String>,
    /// What Marathon has stored in ZooKeeper.
    pub(super) store: BTreeMap<String, Vec<u8>>,
    /// Calls that the master has not received yet.
    calls: VecDeque<Value>,
    /// Probes that have no outcome yet.
    probes: Vec<Probe>,
    reconciles_at: Timestamp,
    /// Whether Marathon reaches nothing but ZooKeeper. It does not notice: messages only wait.
    is_cut_off: bool,
    /// Whether Marathon reaches the master, but no task.
    pub(super) is_firewalled: bool,
    /// How likely a leader ends while it stores something or calls Mesos.
    pub(super) risk: f64,
}

fn new_state(now: Timestamp, seed: u64, role: &str) -> State {
    let mut state = State::for_test();
    role.clone_into(&mut state.rules.policy.default_role);
    state.now = now;
    state.random = StdRng::seed_from_u64(seed);
    state
}

impl World {
    /// With another role than `*`, some apps have persistent volumes.
    pub(super) fn new(seed: u64, role: &str) -> Self {
        let mut world = Self {
            random: StdRng::seed_from_u64(seed),
            marathon: new_state(Timestamp::EPOCH, seed, role),
            mesos: Mesos::new(seed),
            witness: Witness::default(),
            progress: Progress::default(),
            condemned: BTreeSet::new(),
            store: BTreeMap::new(),
            calls: VecDeque::new(),
            probes: Vec::new(),
            reconciles_at: Timestamp::EPOCH,
            is_cut_off: false,
            is_firewalled: false,
            risk: 0.0,
        };
        world.subscribe();
        world
    }

    fn subscribe(&mut self) {
        self.marathon.lose_master();
        self.reconciles_at = self.marathon.now + RECONCILE_DELAY;
        self.calls.clear();
        self.witness.note_subscription();
        self.progress.interrupt();
        let roles = self.marathon.roles();
        self.marathon.accepted_roles = roles.iter().cloned().collect();
        self.mesos.subscribe(self.marathon.framework.as_deref(), roles);
    }

    /// The state that a new leader would read from these records.
    fn restore(&self, seed: u64, is_read: impl Fn(&str) -> bool) -> State {
        let mut state = new_state(self.marathon.now, seed, &self.marathon.policy().default_role);
        for (name, record) in self.store.iter().filter(|(name, _)| is_read(name)) {
            state.restore(name, record).unwrap();
        }
        state
    }

    /// The leading Marathon dies, and the next one takes over.
    pub(super) fn replace_marathon(&mut self) {
        let seed = self.random.random();
        self.marathon = self.restore(seed, |_| true);
        self.probes.clear();
        self.subscribe();
    }

    /// Stores what Marathon has decided, and then sends its calls.
    pub(super) fn carry_out(&mut self) {
        self.watch_kills(State::settle);
        let mut effects = self.marathon.take_effects();
        if !self.marathon.is_subscribed() {
            effects.calls.clear();
        }
        if self.random.random_bool(self.risk) {
            return self.replace_marathon();
        }
        self.marathon.store_in(&mut self.store, &effects);
        for call in effects.calls {
            if self.random.random_bool(self.risk) {
                return self.replace_marathon();
            }
            self.calls.push_back(json!(call));
        }
    }

    fn deliver_event(&mut self) {
        if let Some(event) = self.mesos.events.pop_front() {
            let status = &event["update"]["status"];
            let task = status["task_id"]["value"].as_str();
            let is_back = task
                .and_then(|id| self.marathon.tasks.get(id))
                .is_some_and(|task| task.is_inactive);
            let is_status = task.is_some();
            if is_status {
                self.witness.note_status(status);
            }
            let handle = |state: &mut State| state.handle_event(serde_json::from_value(event).unwrap());
            if is_back {
                // Constraints may not allow it beside its replacement, and then one of the two goes.
                handle(&mut self.marathon);
            } else if is_status {
                self.watch_kills(handle);
            } else {
                self.watch_launches(handle);
            }
        }
    }

    fn deliver_call(&mut self) {
        let Some(call) = self.calls.pop_front() else {
            return;
        };
        // As in the driver.
        let is_lacking = |role: &String| !self.mesos.allocator.roles.contains(role);
        if call["type"] == "REVIVE" && self.marathon.roles().iter().any(is_lacking) {
            return self.subscribe();
        }
        let launched = self.mesos.handle(&call, self.marathon.now);
        let operations = call["accept"]["operations"].as_array().into_iter().flatten();
        let reserved: Vec<_> = operations
            .filter(|it| it["type"] == "RESERVE")
            .flat_map(operands)
            .collect();
        if !launched.is_empty() || !reserved.is_empty() {
            let stored = self.restore(0, |name| name.starts_with("tasks/"));
            for instance in reserved.into_iter().filter_map(instance_of) {
                let is_stored = stored
                    .reservations
                    .get(&InstanceKey::of(instance).unwrap())
                    .is_some();
                assert!(is_stored, "{instance} was not stored before its reservation");
            }
            for id in launched {
                // While the call was on its way, the task may have been wiped, or its volumes offered by another agent.
                let reservation = InstanceKey::of(&id).and_then(|key| stored.reservations.get(&key));
                let is_over =
                    reservation.is_some_and(|it| !it.is_usable() || !self.mesos.alive().contains(&id));
                assert!(
                    stored.tasks.get(&id).is_some() || is_over,
                    "{id} was not stored before its launch"
                );
            }
        }
    }

    fn wait(&mut self, time: Duration) {
        self.finish_probes();
        let is_calm = !self.is_cut_off && self.mesos.events.is_empty() && self.calls.is_empty();
        let is_calm = is_calm && self.marathon.effects.changed.is_empty();
        self.marathon.now = self.marathon.now + time;
        self.observe(if is_calm { time } else { Duration::ZERO });
        if self.marathon.now >= self.reconciles_at {
            self.marathon.reconcile();
            self.reconciles_at = self.marathon.now + RECONCILE_INTERVAL;
        }
        self.watch_kills(State::tick);
        self.probes = self.marathon.due_probes();
    }

    fn finish_probes(&mut self) {
        for probe in std::mem::take(&mut self.probes) {
            let is_reachable = !self.is_cut_off && !self.is_firewalled;
            let responds = match probe.purpose {
                Purpose::Readiness => is_reachable && self.mesos.serves(&probe.task, self.marathon.now),
                Purpose::Health(_) => self.mesos.check(&probe.task, is_reachable),
            };
            let response = Outcome::Response {
                status: 200,
                content_type: String::new(),
                body: String::new(),
            };
            let outcome = if responds {
                response
            } else {
                Outcome::Failed("refused".to_owned())
            };
            self.watch_kills(|state| state.record_probe(&probe, outcome));
        }
    }

    fn observe(&mut self, calm: Duration) {
        self.witness.observe(&self.mesos, self.marathon.now, calm);
    }

    fn run_executors(&mut self) {
        self.mesos.run_executors();
        self.observe(Duration::ZERO);
    }

    /// Something of what happens all the time.
    pub(super) fn go_on(&mut self) {
        self.progress.interrupt();
        match self.random.random_range(0..14) {
            0..4 => self.deliver_event(),
            4..7 => self.deliver_call(),
            7..9 => self.carry_out(),
            9 => {
                let time = self.random.random_range(0..2000);
                self.wait(Duration::from_millis(time));
            }
            10 => self.mesos.offer(self.marathon.now),
            11 => self.run_executors(),
            12 => self.finish_probes(),
            _ => self.mesos.register(self.random.random_range(0..AGENTS)),
        }
    }

    /// The leading Marathon, the master or the connection between them ends.
    pub(super) fn fail_over(&mut self) {
        match self.random.random_range(0..3) {
            0 => self.replace_marathon(),
            1 => self.subscribe(),
            _ => {
                self.mesos.replace_master();
                self.subscribe();
            }
        }
    }

    /// For some seconds, Marathon reaches neither the master nor any task.
    pub(super) fn partition(&mut self) {
        // What the master has sent before still arrives.
        while !self.mesos.events.is_empty() {
            self.deliver_event();
        }
        self.is_cut_off = true;
        for _ in 0..self.random.random_range(1..30) {
            self.wait(Duration::from_secs(1));
            self.carry_out();
        }
        self.finish_probes();
        self.is_cut_off = false;
        // A network that only works between the checks could not be told from failing tasks.
        (0..3).for_each(|_| self.work_for_a_second());
    }

    /// A second in which every message arrives.
    pub(super) fn work_for_a_second(&mut self) {
        self.mesos.offer(self.marathon.now);
        self.run_executors();
        self.finish_probes();
        self.deliver_all();
        self.wait(Duration::from_secs(1));
        self.deliver_all();
    }

    fn deliver_all(&mut self) {
        self.carry_out();
        while !self.mesos.events.is_empty() || !self.calls.is_empty() {
            self.deliver_event();
            self.carry_out();
            self.deliver_call();
        }
    }

    /// A task ends by itself or falls ill, a check fails once, an agent is lost, or the master removes the framework.
    pub(super) fn harm_tasks(&mut self) {
        let task = self.mesos.alive().into_iter().choose(&mut self.random);
        match (self.random.random_range(0..16), task) {
            (0 | 1, _) => self.mesos.lose_agent(self.random.random_range(0..AGENTS)),
            (2, _) => {
                self.mesos.remove_framework();
                self.deliver_event();
                self.subscribe();
            }
            (3..6, Some(task)) => self.mesos.fail(&task),
            (6..10, Some(task)) => self.mesos.glitch(&task),
            (_, Some(task)) => self.mesos.set_sick(&task, true),
            (_, None) => {}
        }
        self.observe(Duration::ZERO);
    }

    /// Lets everything come to rest, which must not take as long as until the next regular reconciliation. Users correct their
    /// mistakes. Sick tasks of an app's present configuration recover, since its deployment can wait for them; earlier ones do not.
    pub(super) fn rest(&mut self) {
        (self.risk, self.mesos.ledger.loss) = (0.0, 0.0);
        self.mesos.fill_up(false);
        self.correct_mistakes();
        let mut calm_seconds = 0;
        for _ in 0..RECONCILE_INTERVAL.as_secs() - 100 {
            (0..AGENTS).for_each(|agent| self.mesos.register(agent));
            for app in self.marathon.apps.values() {
                for task in self
                    .marathon
                    .tasks
                    .of(&app.id)
                    .filter(|task| task.version >= app.version_info.last_config_change_at)
                {
                    self.mesos.set_sick(&task.id, false);
                }
            }
            self.work_for_a_second();
            self.watch_progress();
            calm_seconds = if self.is_at_rest() { calm_seconds + 1 } else { 0 };
            // Long enough for a sick task to be killed.
            if calm_seconds == 20 {
                return;
            }
        }
        let wanted = self
            .marathon
            .apps
            .values()
            .map(|app| (&app.id, app.instances, &app.constraints));
        let deploying = self
            .marathon
            .deployments
            .iter()
            .map(|deployment| &deployment.open);
        panic!(
            "no rest: {:?} are wanted, {:?} run, and deployments wait for {:?}",
            wanted.collect::<Vec<_>>(),
            self.mesos.alive(),
            deploying.collect::<Vec<_>>()
        );
    }

    fn is_at_rest(&self) -> bool {
        let known: BTreeSet<String> = self.marathon.tasks.values().map(|task| task.id.clone()).collect();
        let apps = self.marathon.apps.values();
        let wanted: i32 = apps.clone().map(|app| app.instances).sum();
        let mut counts = apps.map(|app| (app.instances, self.marathon.tasks.of(&app.id).count()));
        self.mesos.alive() == known
            && i32::try_from(known.len()) == Ok(wanted)
            && counts.all(|(instances, count)| i32::try_from(count) == Ok(instances))
            && self.marathon.deployments.iter().next().is_none()
    }
}
