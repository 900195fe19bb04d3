//! Simulates MarathonApps and Marathon in memory. Others change both; Marathon refuses some apps, never finishes the deployment of others,
//! and loses answers; Marathon or the operator may die after each of the operator's writes. The cloud is paused, Marathon loses its
//! state, and Services pass to Deployments. In the end all declared apps and their Services must exist, and nothing may be left behind.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Service;
use kube::ResourceExt as _;
use mesoscloud_common::app::routes::{AppRoutes, Routes};
use mesoscloud_common::cloud::names::PAUSED_ANNOTATION;
use mesoscloud_common::election::elected::Known;
use mesoscloud_crds::app::ServiceTarget;
use mesoscloud_crds::{MarathonApp, MesosCloud};
use mesoscloud_marathon_api::outgoing::with_defaults;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, from_value, json};

use super::address::service::{Change, Wanted};
use super::address::{Addresses, Targets, needed_deployments};
use super::config::{Config, Source};
use super::plan::changes::{Changes, Decision, Observed, note_accepted, note_unchanged, sent_definition};
use super::plan::{self, Contact, Question, plan};
use super::record::Record;
use crate::state::fixtures::{cloud, live};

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
    /// A user adds, changes or removes `spec.service`.
    Expose {
        app: usize,
        target: Option<ServiceTarget>,
    },
    /// A user pauses or resumes the cloud.
    Pause(bool),
    /// The proxy and the Deployments become available or unavailable.
    Available { proxy: bool, pods: bool },
    /// Marathon starts empty, as another framework. The tasks of the former one keep running.
    LoseState,
    /// The lost state is restored.
    Restore,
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
    let targets = select(
        &[
            None,
            Some(ServiceTarget::Marathon),
            Some(ServiceTarget::Deployment),
        ][..],
    );
    prop_oneof![
        3 => (0..DECLARED.len(), 0..COMMANDS.len()).prop_map(|(app, cmd)| Event::Declare { app, cmd }),
        2 => (0..DECLARED.len()).prop_map(|app| Event::Withdraw { app }),
        2 => proptest::option::of(0..2_usize).prop_map(|value| Event::Configure { value }),
        2 => (0..IDS.len(), 0..2_usize).prop_map(|(id, cmd)| Event::Change { id, cmd }),
        2 => (0..IDS.len()).prop_map(|id| Event::Delete { id }),
        2 => (0..DECLARED.len(), targets).prop_map(|(app, target)| Event::Expose { app, target }),
        1 => proptest::bool::weighted(0.3).prop_map(Event::Pause),
        1 => any::<(bool, bool)>().prop_map(|(proxy, pods)| Event::Available { proxy, pods }),
        1 => select(&[Event::LoseState, Event::Restore, Event::Restore][..]),
        2 => Just(Event::Deployed),
        4 => (0..9_usize, select(&[Program::Operator, Program::Marathon][..]))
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
    /// The apps of the accepted framework, while Marathon is another one.
    lost: Option<BTreeMap<String, Running>>,
    services: BTreeMap<String, Arc<Service>>,
    is_paused: bool,
    is_proxy_down: bool,
    has_pods: bool,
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
            Event::Expose { app, target } => {
                if let Some(app) = self.declared.get_mut(DECLARED[app].0) {
                    app.spec.service = target.map(|target| from_value(json!({"target": target})).unwrap());
                }
            }
            Event::Pause(is_paused) => self.is_paused = is_paused,
            Event::Available { proxy, pods } => (self.is_proxy_down, self.has_pods) = (!proxy, pods),
            Event::Change { .. } | Event::Delete { .. } | Event::LoseState if self.lost.is_some() => {}
            Event::LoseState => self.lost = Some(std::mem::take(&mut self.marathon)),
            Event::Restore => self.marathon.extend(self.lost.take().into_iter().flatten()),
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
        let app = app.or_insert_with(|| from_value(new).unwrap());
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
        let mut cloud = cloud(json!({"proxies": {"apps": {}}}));
        cloud.status = from_value(json!({"frameworkId": "accepted"})).unwrap();
        cloud
            .annotations_mut()
            .insert(PAUSED_ANNOTATION.to_owned(), self.is_paused.to_string());
        let (source, mut known) = (Source::Secret("secret".to_owned()), plan::World::default());
        known.apps.declared = self.declared.values().cloned().map(Arc::new).collect();
        known.apps.config = [(source.clone(), source.content(Ok(self.secret.clone())))].into();
        known.apps.record = self.record.clone();
        known.services = self.services.values().cloned().collect();
        let before = self.is_paused.then(|| self.clone());
        loop {
            let plan = plan(&cloud, &known);
            if let Some(addresses) = plan.addresses {
                self.change_services(&cloud, addresses, writes);
            }
            if let Some(changes) = plan.changes {
                self.execute(&known.apps, changes, writes, dies);
            }
            let Some(question) = plan.question else { break };
            self.answer(question, &mut known);
        }
        assert!(before.is_none_or(|it| it == *self), "a paused cloud was changed");
        assert!(
            self.lost.is_none() || self.marathon.is_empty(),
            "an app may run twice"
        );
    }

    fn answer(&self, question: Question, known: &mut plan::World) {
        let framework = if self.lost.is_some() { "new" } else { "accepted" };
        match question {
            Question::Targets => known.targets = Some(self.targets(known)),
            Question::Leader => known.marathon = Contact::Leads,
            Question::Apps => {
                for (id, app) in &self.marathon {
                    let deployments = vec![json!({"id": id}); usize::from(app.is_deploying)];
                    let shown =
                        json!({"id": id, "version": app.version, "deployments": deployments, "env": app.env});
                    known.apps.running.insert(id.clone(), shown.into());
                }
                known.marathon = Contact::Responded;
            }
            Question::Framework => known.framework = Known::Known(Some(framework.to_owned())),
            Question::MayDelete => known.may_delete = Known::Known(true),
        }
    }

    fn targets(&self, known: &plan::World) -> Targets {
        let routes = |id: &str| AppRoutes {
            ports: [(0, service_port(id))].into(),
            tasks: 1,
            ..AppRoutes::default()
        };
        let apps = self.marathon.keys().map(|id| (id.clone(), routes(id))).collect();
        let pod = json!({"spec": {"containers": [{"name": "a", "ports": [{"containerPort": 10000}]}]}});
        let deployment: Deployment = from_value(json!({
            "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": pod}, "status": {"availableReplicas": i32::from(self.has_pods)},
        })).unwrap();
        let names = needed_deployments(&known.apps, &known.services).into_iter();
        Targets {
            routes: (!self.is_proxy_down).then_some(Routes { apps }),
            deployments: names
                .map(|name| (name, Some(deployment.clone().into())))
                .collect(),
            may_routes_lag: false,
        }
    }

    fn change_services(&mut self, cloud: &MesosCloud, plan: Addresses, writes: usize) {
        let others = plan.others.into_iter().map(|change| (None, change));
        let apps = plan
            .apps
            .into_iter()
            .filter_map(|(app, change, _)| Some((Some(app), change?)));
        for (app, change) in others.chain(apps).take(writes) {
            let is_update = matches!(change, Change::Update(..));
            match change {
                Change::Create(wanted) | Change::Update(_, wanted) => {
                    let is_known_to_serve = match wanted.target {
                        ServiceTarget::Deployment => self.has_pods,
                        ServiceTarget::Marathon => !self.is_proxy_down || !is_update,
                    };
                    assert!(is_known_to_serve, "{wanted:?}");
                    let service: Arc<Service> = live(wanted.manifest(cloud, app.as_deref()));
                    assert_eq!(
                        self.services.insert(service.name_any(), service).is_some(),
                        is_update
                    );
                }
                Change::Delete(service) => {
                    assert_eq!(
                        Wanted::of(&service).target,
                        ServiceTarget::Marathon,
                        "a Deployment loses its Service"
                    );
                    self.services.remove(&service.name_any());
                }
                Change::Release(_) => unreachable!("nobody else has changed a selector"),
            }
        }
    }

    fn execute(&mut self, observed: &Observed, plan: Changes, writes: usize, dies: Program) {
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

fn service_port(id: &str) -> u16 {
    20000 + u16::from(id.as_bytes()[1])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn marathon_has_what_is_declared_in_the_end(events in vec(event(), 0..60)) {
        let mut world = World::default();
        for event in &events {
            world.happen(event);
        }
        for event in [Event::Configure { value: Some(7) }, Event::Restore, Event::Pause(false), Event::Available { proxy: true, pods: true }] {
            world.happen(&event);
        }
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
            if let Some(asked) = app.spec.service.filter(|_| world.marathon.contains_key(id)) {
                let service = Wanted::of(&world.services[&app.name_any()]);
                let port = if asked.target == ServiceTarget::Marathon { service_port(id) } else { 10000 };
                prop_assert_eq!((service.target, json!(service.ports[0].target_port)), (asked.target, json!(port)));
            }
        }
        for (name, service) in &world.services {
            let is_wanted = name == "blue-apps" || world.declared.get(name).is_some_and(|app| app.spec.service.is_some());
            prop_assert!(is_wanted || Wanted::of(service).target == ServiceTarget::Deployment, "{} is left behind", name);
        }
        prop_assert!(world.ours.is_subset(&ids), "apps are left behind: {:?}", world.ours);
    }
}
