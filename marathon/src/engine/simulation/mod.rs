//! Simulated clusters. The state decides about apps while Marathons, masters, agents and tasks fail, in an order that is drawn from a seed.
//! In the end, Mesos has to run exactly the tasks that the apps want; and when only Marathons and masters fail, no task may end.

mod mesos;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::time::Timestamp;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use self::mesos::Agent;
use super::{Rules, State};
use crate::engine::draft::Draft;

const APPS: [&str; 4] = ["/a", "/b/c", "/b/d", "/e"];
const AGENTS: usize = 3;
/// When Marathon reconciles after a subscription, and how often from then on, as in [`crate::driver`].
const RECONCILE_DELAY: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);

struct World {
    random: StdRng,
    marathon: State,
    /// What Marathon has stored in ZooKeeper.
    store: BTreeMap<String, Vec<u8>>,
    /// Calls that the master has not received yet, and events that Marathon has not.
    calls: VecDeque<Value>,
    events: VecDeque<Value>,
    framework: Option<String>,
    reconciles_at: Timestamp,
    agents: Vec<Agent>,
    /// Offers that are valid, and their agents.
    offers: BTreeMap<String, usize>,
    count: usize,
    /// How likely a leader ends while it stores something or calls Mesos.
    risk: f64,
}

fn new_state(now: Timestamp, seed: u64) -> State {
    let mut state = State::new(Rules {
        launch_timeout: Duration::from_secs(300),
        revive_interval: Duration::from_secs(1),
        announces_killing: false,
    });
    state.now = now;
    state.random = StdRng::seed_from_u64(seed);
    state
}

impl World {
    fn new(seed: u64) -> Self {
        let agent = || Agent {
            is_registered: true,
            ..Agent::default()
        };
        let mut world = Self {
            random: StdRng::seed_from_u64(seed),
            marathon: new_state(Timestamp::EPOCH, seed),
            store: BTreeMap::new(),
            calls: VecDeque::new(),
            events: VecDeque::new(),
            framework: None,
            reconciles_at: Timestamp::EPOCH,
            agents: std::iter::repeat_with(agent).take(AGENTS).collect(),
            offers: BTreeMap::new(),
            count: 0,
            risk: 0.0,
        };
        world.subscribe();
        world
    }

    fn number(&mut self) -> String {
        self.count += 1;
        self.count.to_string()
    }

    fn subscribe(&mut self) {
        self.marathon.lose_master();
        self.reconciles_at = self.marathon.now + RECONCILE_DELAY;
        self.calls.clear();
        self.events.clear();
        self.offers.clear();
        if self.framework.is_none() || self.marathon.framework != self.framework {
            // The master has ended the tasks of the one before.
            assert!(
                self.alive().is_empty() || self.marathon.framework.is_some(),
                "the framework was forgotten"
            );
            self.framework = Some(self.number());
        }
        let id = json!({"value": self.framework});
        self.events
            .push_back(json!({"type": "SUBSCRIBED", "subscribed": {"framework_id": id}}));
        for agent in 0..AGENTS {
            self.send_updates(agent);
        }
    }

    fn restore(&mut self) -> State {
        let mut state = new_state(self.marathon.now, self.random.random());
        for (name, record) in &self.store {
            state.restore(name, record).unwrap();
        }
        state
    }

    /// The leading Marathon dies, and the next one takes over.
    fn replace_marathon(&mut self) {
        self.marathon = self.restore();
        self.subscribe();
    }

    /// Stores what Marathon has decided, and then sends its calls.
    fn carry_out(&mut self) {
        self.marathon.settle();
        let effects = self.marathon.take_effects();
        if self.random.random_bool(self.risk) {
            return self.replace_marathon();
        }
        for (name, record) in self.marathon.records(&effects.changed) {
            match record {
                Some(record) => drop(self.store.insert(name, record)),
                None => drop(self.store.remove(&name)),
            }
        }
        for call in effects.calls {
            if self.random.random_bool(self.risk) {
                return self.replace_marathon();
            }
            self.calls.push_back(json!(call));
        }
    }

    /// Marathon handles an event. It may not launch more tasks than an app wants, not even for a moment. Others may come back.
    fn handle(&mut self, event: &Value) {
        let count = |state: &State| APPS.map(|app| state.active_tasks_of(app).len());
        let before = count(&self.marathon);
        self.marathon
            .handle_event(serde_json::from_value(event.clone()).unwrap());
        for ((app, before), now) in APPS.iter().zip(before).zip(count(&self.marathon)) {
            let wanted = self.marathon.apps.get(*app).map_or(0, |app| app.instances);
            // Half as many more, or one, while others are replaced.
            let most = usize::try_from(wanted + (wanted / 2).max(1)).unwrap();
            assert!(
                now <= before.max(most) || event["type"] != "OFFERS",
                "{now} tasks of {app}, which wants {wanted}"
            );
        }
    }

    fn wait(&mut self, time: Duration) {
        self.marathon.now = self.marathon.now + time;
        if self.marathon.now >= self.reconciles_at {
            self.marathon.reconcile();
            self.reconciles_at = self.marathon.now + RECONCILE_INTERVAL;
        }
        self.marathon.tick();
        for probe in self.marathon.due_probes() {
            self.marathon
                .record_probe(&probe, super::probe::Outcome::Connected);
        }
    }

    /// Somebody changes an app, or what is done for it.
    fn use_api(&mut self) {
        let id = APPS[self.random.random_range(0..APPS.len())];
        let (kind, instances) = (self.random.random_range(0..9), self.random.random_range(0..5));
        let force = self.random.random_bool(0.3);
        let change = |draft: &mut Draft<'_>| {
            match (kind, draft.app(id)) {
                (0, Some(_)) => drop(draft.remove_app(id)),
                (1 | 2, Some(_)) => drop(draft.scale_app(id, |_| instances)),
                (3, Some(_)) => drop(draft.restart_app(id)),
                _ => {
                    let check = json!([{"protocol": "TCP", "intervalSeconds": 1}]);
                    let definition = json!({
                        "cmd": format!("sleep {instances}"), "instances": instances,
                        "healthChecks": if id == "/a" { check } else { json!([]) },
                        "unreachableStrategy": match instances {
                            0 => json!("disabled"),
                            1 => json!({}),
                            _ => json!({"inactiveAfterSeconds": 2 * instances, "expungeAfterSeconds": 20 * instances}),
                        },
                        "dependencies": if id == "/b/d" { json!(["/a"]) } else { json!([]) },
                        "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.5},
                    });
                    draft.put_app(App::read(None, Some(id), &definition)?)?;
                }
            }
            Ok(())
        };
        let deployment = self.marathon.deployments.iter().next().map(|it| it.id.clone());
        match (kind, deployment) {
            (6, Some(deployment)) => drop(self.marathon.give_up(&deployment)),
            (7, Some(deployment)) => drop(self.marathon.roll_back(&deployment)),
            (8, _) => {
                let task = self.marathon.tasks.of(id).next().map(|task| task.id.clone());
                self.marathon.kill_task(&task.unwrap_or_default());
            }
            // Others may lock it.
            _ => drop(self.marathon.change("/", force, change)),
        }
    }

    /// Something of what happens all the time.
    fn go_on(&mut self) {
        match self.random.random_range(0..12) {
            0..4 => {
                if let Some(event) = self.events.pop_front() {
                    self.handle(&event);
                }
            }
            4..6 => self.answer_call(),
            6..8 => self.carry_out(),
            8 => {
                let time = self.random.random_range(0..2000);
                self.wait(Duration::from_millis(time));
            }
            9 => self.offer(),
            10 => self.start_task(),
            _ => {
                let agent = self.random.random_range(0..AGENTS);
                self.register(agent);
            }
        }
    }

    /// The leading Marathon, the master or the connection between them ends.
    fn fail_over(&mut self) {
        match self.random.random_range(0..3) {
            0 => self.replace_marathon(),
            1 => self.subscribe(),
            _ => {
                for agent in self.agents.iter_mut().filter(|agent| !agent.is_lost) {
                    agent.is_registered = false;
                }
                self.subscribe();
            }
        }
    }

    /// A task ends by itself, an agent is lost, or the master removes the framework.
    fn lose_tasks(&mut self) {
        let agent = self.random.random_range(0..AGENTS);
        match self.random.random_range(0..8) {
            0 => self.lose_agent(agent),
            1 => {
                for agent in &mut self.agents {
                    agent.tasks.clear();
                }
                self.framework = None;
                let message = json!({"message": "Framework has been removed"});
                self.handle(&json!({"type": "ERROR", "error": message}));
                self.subscribe();
            }
            _ => {
                let alive = self.agents[agent].tasks.iter().find(|(_, task)| task.is_alive());
                if let Some(id) = alive.map(|(id, _)| id.clone()) {
                    self.change_task(agent, &id, "TASK_FAILED");
                }
            }
        }
    }

    /// Lets everything come to rest, which must not take as long as until the next regular reconciliation.
    fn rest(&mut self, seed: u64) {
        self.risk = 0.0;
        for second in 0..RECONCILE_INTERVAL.as_secs() - 100 {
            for agent in 0..AGENTS {
                self.register(agent);
            }
            self.offer();
            self.start_task();
            self.wait(Duration::from_secs(1));
            while !self.events.is_empty() || !self.calls.is_empty() {
                while let Some(event) = self.events.pop_front() {
                    self.handle(&event);
                }
                self.carry_out();
                self.answer_call();
            }
            self.carry_out();
            if second % 20 == 19 && self.is_at_rest() {
                return;
            }
        }
        let wanted = self.marathon.apps.iter().map(|(id, app)| (id, app.instances));
        panic!(
            "seed {seed}: no rest: {:?} wanted, {:?} run, deployments: {:?}",
            wanted.collect::<Vec<_>>(),
            self.alive(),
            self.marathon.deployments
        );
    }

    fn is_at_rest(&self) -> bool {
        let alive = self.alive();
        let known: BTreeSet<String> = self.marathon.tasks.values().map(|task| task.id.clone()).collect();
        let apps = self.marathon.apps.values();
        let wanted: i32 = apps.clone().map(|app| app.instances).sum();
        let mut counts = apps.map(|app| (app.instances, self.marathon.tasks.of(&app.id).count()));
        alive == known
            && i32::try_from(alive.len()) == Ok(wanted)
            && counts.all(|(instances, count)| i32::try_from(count) == Ok(instances))
            && self.marathon.deployments.iter().next().is_none()
    }
}

#[test]
fn no_task_is_lost_or_doubled_whatever_fails_at_any_moment() {
    let only = std::env::var("SIMULATION_SEED")
        .ok()
        .map(|seed| seed.parse().unwrap());
    for seed in only.map_or(0..100, |seed: u64| seed..seed + 1) {
        let mut world = World::new(seed);
        for _ in 0..1000 {
            world.risk = 0.01;
            match world.random.random_range(0..100) {
                0..3 => world.use_api(),
                3 => world.fail_over(),
                4 => world.lose_tasks(),
                _ => world.go_on(),
            }
        }
        world.rest(seed);

        // An agent comes back while its tasks are replaced.
        world.lose_agent(0);
        world.rest(seed);

        // Now only Marathons and masters fail.
        let before = world.alive();
        for _ in 0..300 {
            world.risk = 0.01;
            match world.random.random_range(0..20) {
                0 => world.fail_over(),
                _ => world.go_on(),
            }
        }
        world.rest(seed);
        assert_eq!(
            world.alive(),
            before,
            "seed {seed}: tasks were replaced without need"
        );
    }
}
