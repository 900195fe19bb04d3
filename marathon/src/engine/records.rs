//! How the state is stored: as records, each with a name and everything that belongs to one [`Key`]. A record begins with the number of
//! its format. Format 1 is JSON, compressed with LZ4.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::shared::Shared;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::deployment::Deployment;
use super::effects::Key;
use super::state::State;
use super::task::{Task, TaskFailure};
use super::tree::Group;

const FORMAT: u8 = 1;

/// A record, or its removal.
pub type Change = (String, Option<Vec<u8>>);

/// The folders in which records are.
pub const FOLDERS: [&str; 6] = ["apps", "groups", "tasks", "deployments", "steps", "history"];

#[derive(Serialize, Deserialize)]
struct AppRecord {
    app: Shared<App>,
    is_halted: bool,
}

#[derive(Serialize, Deserialize)]
struct GroupRecord {
    id: String,
    group: Group,
    versions: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct TasksRecord<T> {
    app: String,
    /// The health checks of the versions that the tasks have.
    #[serde(default)]
    checks: BTreeMap<String, Shared<Vec<HealthCheck>>>,
    tasks: Vec<T>,
    failure: Option<TaskFailure>,
}

impl Key {
    /// The record's name. Ids contain no `_`.
    fn name(&self) -> String {
        let name = |folder: &str, id: &str| format!("{folder}/{}", id.replace('/', "_"));
        match self {
            Self::Framework => "framework".to_owned(),
            Self::App(id) => name("apps", id),
            Self::Group(id) => name("groups", id),
            Self::Tasks(id) => name("tasks", id),
            Self::Deployment(version) => name("deployments", version),
            Self::Step(version) => name("steps", version),
            Self::History(version) => name("history", version),
        }
    }
}

impl State {
    /// What is to be written after changes.
    pub fn records<'a>(&self, changed: impl IntoIterator<Item = &'a Key>) -> Vec<Change> {
        let changed = changed.into_iter();
        changed.map(|key| (key.name(), self.record(key))).collect()
    }

    fn record(&self, key: &Key) -> Option<Vec<u8>> {
        match key {
            Key::Framework => self.framework.as_ref().map(encode),
            Key::App(id) => self.apps.get(id).map(|app| {
                let app = app.clone();
                let is_halted = self.halted.contains(id);
                encode(&AppRecord { app, is_halted })
            }),
            Key::Group(id) => self.groups.get(id).map(|group| {
                let (id, group) = (id.clone(), group.clone());
                let versions = self.history.versions(&id).to_vec();
                encode(&GroupRecord { id, group, versions })
            }),
            Key::Tasks(id) => {
                let (tasks, failure) = (self.tasks_of(id), self.failures.get(id).cloned());
                let app = id.clone();
                let is_empty = tasks.is_empty() && failure.is_none();
                let checks = tasks.iter().filter(|task| !task.checks.is_empty());
                let checks = checks
                    .map(|task| (task.version.clone(), task.checks.clone()))
                    .collect();
                (!is_empty).then(|| {
                    encode(&TasksRecord {
                        app,
                        checks,
                        tasks,
                        failure,
                    })
                })
            }
            Key::Deployment(version) => self.deployments.get(version).map(encode),
            Key::Step(version) => self.deployments.get(version).map(|it| encode(&it.current)),
            Key::History(version) => self.history.change(version).map(encode),
        }
    }

    /// Restores a part of the state from its record.
    pub fn restore(&mut self, name: &str, record: &[u8]) -> Result<(), String> {
        match name.split_once('/').map_or(name, |(folder, _)| folder) {
            "framework" => self.framework = Some(decode(record)?),
            "apps" => {
                let AppRecord { app, is_halted } = decode(record)?;
                if is_halted {
                    self.halted.insert(app.id.clone());
                }
                self.service_ports.add(&app);
                self.apps.insert(app.id.clone(), app);
            }
            "groups" => {
                let GroupRecord { id, group, versions } = decode(record)?;
                self.groups.insert(id.clone(), group);
                self.history.restore_versions(id, versions);
            }
            "tasks" => {
                let record: TasksRecord<Task> = decode(record)?;
                for mut task in record.tasks {
                    task.app.clone_from(&record.app);
                    if let Some(checks) = record.checks.get(&task.version) {
                        task.checks = checks.clone();
                    }
                    self.tasks.insert(task);
                }
                if let Some(failure) = record.failure {
                    self.failures.insert(record.app, failure);
                }
            }
            "deployments" => {
                let mut deployment: Deployment = decode(record)?;
                deployment.begin();
                self.deployments.insert(deployment);
            }
            // Marathon can do without these two, so one that is unreadable or left over is removed.
            "steps" => {
                let version = name.trim_start_matches("steps/");
                if !decode(record).is_ok_and(|step| self.deployments.resume(version, step)) {
                    self.effects.changed.insert(Key::Step(version.to_owned()));
                }
            }
            "history" => {
                if decode(record).map(|undo| self.history.insert(undo)).is_err() {
                    let version = name.trim_start_matches("history/");
                    self.effects.changed.insert(Key::History(version.to_owned()));
                }
            }
            _ => return Err("it belongs to nothing that is known".to_owned()),
        }
        Ok(())
    }
}

pub fn encode(value: &impl Serialize) -> Vec<u8> {
    // Everything that is stored can be written as JSON.
    let json = serde_json::to_vec(value).unwrap_or_default();
    let mut record = vec![FORMAT];
    record.extend(lz4_flex::compress_prepend_size(&json));
    record
}

pub fn decode<T: DeserializeOwned>(record: &[u8]) -> Result<T, String> {
    let Some((&FORMAT, content)) = record.split_first() else {
        return Err("it was written by a newer version of this program".to_owned());
    };
    let json = lz4_flex::decompress_size_prepended(content).map_err(|error| error.to_string())?;
    serde_json::from_slice(&json).map_err(|error| error.to_string())
}
