//! Simulates MarathonApps and Marathon in memory. Others change both; Marathon refuses some apps, never finishes the deployment of others,
//! and loses answers; Marathon or the operator may die after each of the operator's writes. In the end Marathon must have all declared
//! apps, and no other app may have been changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use kube::ResourceExt as _;
use mesoscloud_crds::MarathonApp;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::config::{Config, Source};
use super::definition::with_defaults;
use super::plan::{Decision, Observed, Plan, note_accepted, note_unchanged, plan, sent_definition};
use super::record::Record;

/// MarathonApps, each with the id of its app. Two of them have the same app.
const DECLARED: [(&str, &str); 3] = [("first", "/a"), ("second", "/a"), ("third", "/b")];
/// Apps that others create in Marathon. The last one has no MarathonApp.
const IDS: [&str; 3] = ["/a", "/b", "/c"];
/// Commands of the apps. Marathon refuses `wrong`, and tasks of `broken` never start.
const COMMANDS: [&str; 4] = ["one", "two", "broken", "wrong"];

#[derive(Clone, Debug)]
enum Event {
    /// A user creates or changes a MarathonApp.
    Declare { app: usize, cmd: usize },
    /// A user deletes a MarathonApp.
    Withdraw { app: usize },
    /// A user changes or deletes the Secret with variables of some apps.
    Configure { value: Option<usize> },
    /// A user creates or changes an app in Marathon itself.
    Change { id: usize, cmd: usize },
    /// A user deletes an app in Marathon itself.
    Delete { id: usize },
    /// Marathon finishes its deployments.
    Deployed,
    /// The operator runs a pass. After this number of writes the given program dies, and the last answer may be lost.
    Pass { writes: usize, dies: Program },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Program {
    Operator,
    /// The leading Marathon. The next leader continues the deployments.
    Marathon,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        (0..DECLARED.len(), 0..COMMANDS.len()).prop_map(|(app, cmd)| Event::Declare { app, cmd }),
        (0..DECLARED.len()).prop_map(|app| Event::Withdraw { app }),
        proptest::option::of(0..2_usize).prop_map(|value| Event::Configure { value }),
        (0..IDS.len(), 0..2_usize).prop_map(|(id, cmd)| Event::Change { id, cmd }),
        (0..IDS.len()).prop_map(|id| Event::Delete { id }),
        Just(Event::Deployed),
        (0..9_usize, select(&[Program::Operator, Program::Marathon][..]))
            .prop_map(|(writes, dies)| Event::Pass { writes, dies }),
    ]
}

#[derive(Clone, Debug, PartialEq)]
struct Running {
    cmd: Value,
    env: Value,
    version: String,
    is_deploying: bool,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct World {
    declared: BTreeMap<String, MarathonApp>,
    secret: Option<Config>,
    record: Record,
    marathon: BTreeMap<String, Running>,
    /// Apps that the operator has created or knowingly taken over, and not deleted.
    ours: BTreeSet<String>,
    time: u32,
}

impl World {
    fn now(&mut self) -> String {
        self.time += 1;
        format!("{:08}", self.time)
    }

    fn happen(&mut self, event: &Event) {
        match *event {
            Event::Declare { app, cmd } => self.declare(DECLARED[app], COMMANDS[cmd]),
            Event::Withdraw { app } => drop(self.declared.remove(DECLARED[app].0)),
            Event::Configure { value } => {
                let version = self.now();
                self.secret = value.map(|value| Config {
                    versions: [version].into(),
                    variables: [("VALUE".to_owned(), value.to_string())].into(),
                });
            }
            Event::Change { id, cmd } => {
                drop(self.put(IDS[id], &json!({"cmd": COMMANDS[cmd]}), true));
            }
            Event::Delete { id } => {
                self.marathon.remove(IDS[id]);
                self.ours.remove(IDS[id]);
            }
            Event::Deployed => {
                for running in self.marathon.values_mut() {
                    running.is_deploying = running.cmd == "broken";
                }
            }
            Event::Pass { writes, dies } => self.pass(writes, dies),
        }
    }

    fn declare(&mut self, (name, id): (&str, &str), cmd: &str) {
        let uid = self.now();
        let created = self.time % 60;
        let sources = vec![json!({"secretRef": {"name": "secret"}}); usize::from(id == "/b")];
        let new = json!({
            "apiVersion": "mesoscloud.io/v1alpha1", "kind": "MarathonApp",
            "metadata": {
                "name": name, "uid": uid, "generation": 0, "creationTimestamp": format!("2026-01-01T00:00:{created:02}Z"),
            },
            "spec": {"cloudRef": {"name": "blue"}, "app": {"id": id}, "configFrom": sources},
        });
        let app = self.declared.entry(name.to_owned());
        let app = app.or_insert_with(|| serde_json::from_value(new).unwrap());
        app.spec.app.insert("cmd".to_owned(), json!(cmd));
        *app.metadata.generation.as_mut().unwrap() += 1;
    }

    /// Marathon's reaction to a PUT: the new version, unless it refuses the app.
    fn put(&mut self, id: &str, change: &Value, forced: bool) -> Option<String> {
        let version = self.now();
        let running = self.marathon.get(id);
        let is_locked = running.is_some_and(|running| running.is_deploying) && !forced;
        if is_locked || change["cmd"] == "wrong" {
            return None;
        }
        let before = running.map_or(&Value::Null, |running| &running.env);
        let (cmd, env) = (&change["cmd"], change.get("env").unwrap_or(before));
        if running.is_none_or(|running| running.cmd != *cmd || running.env != *env) {
            let changed = Running {
                cmd: cmd.clone(),
                env: env.clone(),
                version: version.clone(),
                is_deploying: true,
            };
            self.marathon.insert(id.to_owned(), changed);
        }
        Some(version)
    }

    fn pass(&mut self, writes: usize, dies: Program) {
        let running = self.marathon.iter().map(|(id, running)| {
            let deployments = vec![json!({"id": id}); usize::from(running.is_deploying)];
            let shown =
                json!({"id": id, "version": running.version, "deployments": deployments, "env": running.env});
            (id.clone(), serde_json::from_value(shown).unwrap())
        });
        let source = Source::Secret("secret".to_owned());
        let observed = Observed {
            declared: self.declared.values().cloned().map(Arc::new).collect(),
            config: [(source.clone(), source.content(Ok(self.secret.clone())))].into(),
            record: self.record.clone(),
            running: running.collect(),
            ..Observed::default()
        };
        self.execute(&observed, plan(&observed), writes, dies);
    }

    fn execute(&mut self, observed: &Observed, plan: Plan, writes: usize, dies: Program) {
        let mut left = 0..writes;
        if left.next().is_none() {
            return;
        }
        self.record = plan.record.clone();
        for (id, forced) in plan.deletions {
            match (left.next(), dies) {
                (None, Program::Operator) => return,
                (None, Program::Marathon) => continue,
                _ => {}
            }
            let is_locked = self.marathon[&id].is_deploying && !forced;
            if !is_locked {
                self.marathon.remove(&id);
                self.ours.remove(&id);
            }
        }
        let (mut record, mut taken_over) = (plan.record, Vec::new());
        for app in &observed.declared {
            let Decision::Apply { forced } = &plan.decisions[&app.name_any()] else {
                continue;
            };
            let id = &app.app_id();
            match (left.next(), dies) {
                (None, Program::Operator) => return,
                (None, Program::Marathon) => {
                    note_unchanged(&mut record, observed, id);
                    continue;
                }
                _ => {}
            }
            let answer = self.put(id, &with_defaults(&sent_definition(app, observed)), *forced);
            let is_lost = left.is_empty();
            if answer.is_some() && !observed.running.contains_key(id) {
                self.ours.insert(id.clone());
            }
            match answer {
                _ if is_lost => {}
                Some(version) => {
                    note_accepted(&mut record, observed, app, version);
                    taken_over.push(id.clone());
                }
                None => note_unchanged(&mut record, observed, id),
            }
        }
        if left.next().is_some() || dies == Program::Marathon {
            self.record = record;
            self.ours.extend(taken_over);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn marathon_has_what_is_declared_in_the_end(events in vec(event(), 0..40)) {
        let mut world = World::default();
        for event in &events {
            world.happen(event);
        }
        world.happen(&Event::Configure { value: Some(7) });
        for _ in 0..4 {
            world.happen(&Event::Deployed);
            world.pass(usize::MAX, Program::Operator);
        }
        let settled = world.clone();
        world.pass(usize::MAX, Program::Operator);
        world.time = settled.time;
        prop_assert_eq!(&world, &settled, "the operator still changes something");
        let mut ids = BTreeSet::new();
        for app in world.declared.values() {
            let id = app.spec.app["id"].as_str().unwrap();
            ids.insert(id.to_owned());
            let claims = world.declared.values().filter(|other| other.spec.app["id"] == id);
            let oldest = claims.min_by_key(|app| (app.creation_timestamp(), app.name_any())).unwrap();
            let cmd = &oldest.spec.app["cmd"];
            if cmd != "wrong" {
                prop_assert_eq!(&world.marathon[id].cmd, cmd);
                prop_assert_eq!(&world.marathon[id].env, &if id == "/b" { json!({"VALUE": "7"}) } else { json!({}) });
            }
        }
        prop_assert!(world.ours.is_subset(&ids), "apps are left behind: {:?}", world.ours);
    }
}
