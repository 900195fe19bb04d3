//! What is known of a cloud, also for programs.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use mesoscloud_crds::status::{Leader, Members};
use mesoscloud_crds::{MarathonApp, MesosCloud, MesosCloudStatus};
use serde::Serialize;

use crate::backup::mark::Mark;
use crate::cluster::conditions::is_problem;

/// What `--help` says about the fields of a cloud.
pub const FIELDS: &str = "\
Fields of `-o json` (with --all-namespaces, of each cloud in a list):
  namespace, name  the cloud's namespace and name
  ready, reason    whether it is ready, true or false, and why
  components       each has its name, the numbers of its ready and desired members (null if not known), and its leader (null if there
                   is none) with name, address, and since (when the operator first saw it as the leader)
  apps             the cloud's MarathonApps: name, ready, reason, summary (how many of the desired instances are serving), address (where
                   pods reach it, or null) and addresses (those of its tasks)
  problems         each has its type, reason and message, and the name of the app that it concerns, or null";

/// A cloud, as programs get it.
#[derive(Debug, Serialize)]
pub struct State {
    pub namespace: String,
    pub name: String,
    pub ready: bool,
    pub reason: String,
    pub components: [Component; 5],
    pub apps: Vec<App>,
    pub problems: Vec<Problem>,
}

#[derive(Debug, Serialize)]
pub struct Component {
    pub name: &'static str,
    pub ready: Option<i32>,
    pub desired: Option<i32>,
    pub leader: Option<Leader>,
}

#[derive(Debug, Serialize)]
pub struct App {
    pub name: String,
    pub ready: bool,
    pub reason: String,
    pub summary: String,
    pub address: Option<String>,
    pub addresses: Vec<String>,
}

/// A condition that is not as it should be.
#[derive(Debug, Serialize)]
pub struct Problem {
    pub app: Option<String>,
    #[serde(rename = "type")]
    pub type_: String,
    pub reason: String,
    pub message: String,
}

impl State {
    /// What the statuses of a cloud and of its apps say. `apps` may have those of other clouds too.
    pub fn new(cloud: &MesosCloud, apps: &[MarathonApp]) -> Self {
        let (name, status) = (cloud.name_any(), cloud.status.clone().unwrap_or_default());
        let leaders = status.leaders;
        let mut problems = problems(None, &status.conditions);
        if let Some(mark) = Mark::of(cloud) {
            let unfinished = Problem {
                app: None,
                type_: "Restore".to_owned(),
                reason: "Unfinished".to_owned(),
                message: format!("{}: {}", mark.problem(), Mark::REMEDY),
            };
            problems.insert(0, unfinished);
        }
        let is_its_own = |app: &&MarathonApp| {
            app.metadata.namespace == cloud.metadata.namespace && app.spec.cloud_ref.name == name
        };
        let apps = apps.iter().filter(is_its_own).map(|app| {
            let (name, status) = (app.name_any(), app.status.clone().unwrap_or_default());
            problems.extend(self::problems(Some(&name), &status.conditions));
            App {
                name,
                ready: status.is_ready(),
                reason: reason(&status.conditions),
                summary: status.summary,
                address: status.address,
                addresses: status.addresses,
            }
        });
        let apps = apps.collect();
        Self {
            namespace: cloud.namespace().unwrap_or_default(),
            ready: cloud.status.as_ref().is_some_and(MesosCloudStatus::is_ready),
            reason: reason(&status.conditions),
            components: [
                Component::new("ZooKeeper", &status.zookeeper, leaders.zookeeper),
                Component::new("masters", &status.masters, leaders.mesos),
                Component::new("Marathon", &status.marathon, leaders.marathon),
                Component::new("slaves", &status.slaves, None),
                Component::new("proxies", &status.proxies, None),
            ],
            name,
            apps,
            problems,
        }
    }
}

impl Component {
    fn new(name: &'static str, members: &Members, leader: Option<Leader>) -> Self {
        // The operator has not counted them yet if there is no summary.
        let is_known = !members.summary.is_empty();
        Self {
            name,
            ready: is_known.then_some(members.ready),
            desired: is_known.then_some(members.desired),
            leader,
        }
    }

    /// How many members serve, such as `2/3`.
    pub fn summary(&self) -> String {
        let numbers = self.ready.zip(self.desired);
        numbers
            .map(|(ready, desired)| format!("{ready}/{desired}"))
            .unwrap_or_default()
    }
}

impl Problem {
    /// The problem in one sentence.
    pub fn line(&self) -> String {
        let problem = format!("{} ({}): {}", self.type_, self.reason, self.message);
        match &self.app {
            Some(app) => format!("{app} {problem}"),
            None => problem,
        }
    }
}

/// Why something is ready, or is not.
fn reason(conditions: &[Condition]) -> String {
    let ready = conditions.iter().find(|condition| condition.type_ == "Ready");
    ready.map(|ready| ready.reason.clone()).unwrap_or_default()
}

/// The problems that conditions report, each message once.
fn problems(app: Option<&String>, conditions: &[Condition]) -> Vec<Problem> {
    let mut messages = BTreeSet::new();
    let problems = conditions.iter().filter(|condition| is_problem(condition));
    let problems = problems.filter(|condition| messages.insert(&condition.message));
    let problem = |condition: &Condition| Problem {
        app: app.cloned(),
        type_: condition.type_.clone(),
        reason: condition.reason.clone(),
        message: condition.message.clone(),
    };
    problems.map(problem).collect()
}
