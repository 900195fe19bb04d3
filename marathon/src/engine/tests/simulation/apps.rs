//! Random apps, and what their users do to them. Every app fits the agents, until a user makes a mistake.

use mesoscloud_marathon_api::app::App;
use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use serde_json::{Value, json};

use super::world::World;
use crate::engine::apps::draft::Draft;

pub(super) const APPS: [&str; 4] = ["/a", "/b/c", "/b/d", "/e"];
/// Those that have volumes if there is a role.
pub(super) const RESIDENT_APPS: [&str; 2] = ["/a", "/b/d"];
/// The word in the command of a release that may not work.
const MISTAKE: &str = "mistake";
/// As many as there are agents.
const MAX_INSTANCES: i32 = 4;

fn one_of(random: &mut StdRng, values: &Value) -> Value {
    values.as_array().unwrap().choose(random).unwrap().clone()
}

pub(super) fn random_app(random: &mut StdRng, id: &str, role: &str) -> App {
    let constraints = json!([
        [],
        [["hostname", "UNIQUE"]],
        [["rack", "MAX_PER", "2"]],
        [["rack", "GROUP_BY", "2"]],
        [["rack", "GROUP_BY", "2"], ["hostname", "UNIQUE"]],
        [["rack", "CLUSTER", "r0"]],
        [["rack", "CLUSTER", "r1"]],
        [["rack", "CLUSTER"]],
        [["hostname", "LIKE", "h[03]"]],
    ]);
    let check = |mut check: Value, maximum: u32| {
        check["intervalSeconds"] = json!(2);
        check["timeoutSeconds"] = json!(1);
        check["gracePeriodSeconds"] = json!(10);
        check["maxConsecutiveFailures"] = json!(maximum);
        json!([check])
    };
    let (tcp, by_mesos) = (
        json!({"protocol": "TCP"}),
        json!({"protocol": "COMMAND", "command": {"value": "x"}}),
    );
    let checks = json!([
        [],
        check(tcp.clone(), 0),
        check(tcp, 2),
        check(by_mesos.clone(), 0),
        check(by_mesos, 3)
    ]);
    let readiness = json!([[], [], [{"portName": "default", "intervalSeconds": 2, "timeoutSeconds": 1}]]);
    let absences = json!([
        "disabled",
        {},
        {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 60},
        {"inactiveAfterSeconds": 6, "expungeAfterSeconds": 60},
    ]);
    let shares = json!([0, 0.3, 0.5, 1]);
    let mut definition = json!({
        "role": if id == "/b/d" || id == "/b/c" && random.random() { "b" } else { role },
        "cmd": "x",
        "instances": random.random_range(0..=MAX_INSTANCES),
        "constraints": one_of(random, &constraints),
        "healthChecks": one_of(random, &checks),
        "readinessChecks": one_of(random, &readiness),
        "unreachableStrategy": one_of(random, &absences),
        "killSelection": one_of(random, &json!(["YOUNGEST_FIRST", "OLDEST_FIRST"])),
        "upgradeStrategy": {"minimumHealthCapacity": one_of(random, &shares), "maximumOverCapacity": one_of(random, &shares)},
        "dependencies": if id == "/b/d" { json!(["/a"]) } else { json!([]) },
    });
    if role != "*" && RESIDENT_APPS.contains(&id) {
        let volume = |path: &str, size: u32| json!({"containerPath": path, "mode": "RW", "persistent": {"size": size}});
        definition["container"] = json!({"type": "MESOS", "volumes": [volume("data", 10), volume("log", 5)]});
        definition["upgradeStrategy"]["maximumOverCapacity"] = json!(0);
        definition["unreachableStrategy"] = json!("disabled");
    } else if role != "*" && definition["unreachableStrategy"] == "disabled" {
        // It would rightly wait for ever for an agent that has got a new id.
        definition["unreachableStrategy"] = json!({});
    }
    let mut app = App::read(None, Some(id), &definition).unwrap();
    app.cmd = Some(command(random, &app, None));
    app
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mistake {
    FitsNowhere,
    NeverHealthy,
    NeverReady,
}

/// One of a few commands for an app, in the words of [`super::process::Process::launch`].
fn command(random: &mut StdRng, app: &App, mistake: Option<Mistake>) -> String {
    let mut words = vec![format!("v{}", random.random_range(0..3))];
    words.extend(mistake.map(|_| MISTAKE.to_owned()));
    if !app.health_checks.is_empty() {
        words.push("checked".to_owned());
        words.extend((mistake == Some(Mistake::NeverHealthy)).then(|| "sick".to_owned()));
    }
    if !app.readiness_checks.is_empty() {
        let seconds = if mistake == Some(Mistake::NeverReady) {
            1_000_000
        } else {
            3
        };
        words.push(format!("warmup={seconds}"));
    }
    words.join(" ")
}

/// The next release of an app.
fn next_release(random: &mut StdRng, app: &App, mistake: Option<Mistake>) -> App {
    let mut app = app.clone();
    app.cmd = Some(command(random, &app, mistake));
    // The resources of an app with volumes cannot be changed.
    if !app.is_resident() {
        app.cpus = if mistake == Some(Mistake::FitsNowhere) {
            1e6
        } else {
            1.0
        };
    }
    app
}

impl World {
    /// Makes a change, unless a deployment locks it.
    pub(super) fn change(&mut self, force: bool, change: impl FnOnce(&mut Draft<'_>) -> bool) {
        let _ = self.marathon.change("/", force, |draft| {
            change(draft);
            Ok(())
        });
        self.note_definitions();
    }

    /// Forces a new release of these apps in one change. It often has a mistake, and sometimes also scales.
    pub(super) fn release(&mut self, ids: &[&str]) {
        let mistakes = [
            None,
            Some(Mistake::FitsNowhere),
            Some(Mistake::NeverHealthy),
            Some(Mistake::NeverReady),
        ];
        let mut releases = Vec::new();
        for app in ids.iter().filter_map(|id| self.marathon.apps.get(*id)) {
            let mistake = *mistakes.choose(&mut self.random).unwrap();
            let mut app = next_release(&mut self.random, app, mistake);
            if self.random.random_bool(0.2) {
                app.instances = self.random.random_range(1..=MAX_INSTANCES);
            }
            releases.push(app);
        }
        self.put_apps(releases);
    }

    pub(super) fn correct_mistakes(&mut self) {
        let apps = self.marathon.apps.values();
        let faulty = apps.filter(|app| app.cmd.as_ref().is_some_and(|it| it.contains(MISTAKE)));
        let releases = faulty
            .map(|app| next_release(&mut self.random, app, None))
            .collect();
        self.put_apps(releases);
    }

    fn put_apps(&mut self, apps: Vec<App>) {
        if !apps.is_empty() {
            self.change(true, |draft| {
                apps.into_iter().all(|app| draft.put_app(app).is_ok())
            });
        }
    }

    pub(super) fn kill(&mut self, task: &str) {
        self.condemned.insert(task.to_owned());
        self.marathon.kill_task(task);
    }

    /// Somebody changes an app, or what is done for it.
    pub(super) fn use_api(&mut self) {
        let id = *APPS.choose(&mut self.random).unwrap();
        let (force, instances) = (
            self.random.random_bool(0.3),
            self.random.random_range(0..=MAX_INSTANCES),
        );
        let deployment = self.marathon.deployments.iter().next().map(|it| it.id.clone());
        let exists = self.marathon.apps.contains_key(id);
        match (self.random.random_range(0..10), deployment) {
            (0, _) if exists => self.change(force, |draft| draft.remove_app(id)),
            (1 | 2, _) if exists => self.change(force, |draft| draft.scale_app(id, |_| instances)),
            (3, _) if exists => self.change(force, |draft| draft.restart_app(id)),
            (4, Some(deployment)) => drop(self.marathon.give_up(&deployment)),
            (5, Some(deployment)) => {
                drop(self.marathon.roll_back(&deployment));
                self.note_definitions();
            }
            (6, _) => {
                let task = self.marathon.tasks.of(id).next().map(|task| task.id.clone());
                self.kill(&task.unwrap_or_default());
            }
            _ => {
                let app = random_app(&mut self.random, id, &self.marathon.policy().default_role);
                self.change(force, |draft| draft.put_app(app).is_ok());
            }
        }
    }
}
