//! How the state is stored: as records, each with a name and everything that belongs to one [`Key`].
//! [`mesoscloud_marathon_api::stored::record`] has their bytes, and [`super::unreadable`] says what happens if one is damaged.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::HealthCheck;
use mesoscloud_marathon_api::shared::Shared;
use mesoscloud_marathon_api::stored::record::{decode, encode};
use serde::{Deserialize, Serialize};

use super::downgrade::GUARD;
use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::tree::Group;
use crate::engine::effects::Key;
use crate::engine::scheduling::guarantees::Kills;
use crate::engine::state::State;
use crate::engine::tasks::reservation::Reservation;
use crate::engine::tasks::task::{Task, TaskFailure};

/// A record, or its removal.
pub type Change = (String, Option<Vec<u8>>);

#[derive(Serialize, Deserialize)]
struct AppRecord {
    app: Shared<App>,
    is_halted: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fallback: Option<Fallback>,
}

#[derive(Serialize, Deserialize)]
struct Fallback {
    app: Option<Shared<App>>,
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
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    reservations: Vec<Reservation>,
    failure: Option<TaskFailure>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    kills: Option<Kills>,
}

impl State {
    /// What is to be written after changes.
    pub fn records<'a>(&self, changed: impl IntoIterator<Item = &'a Key>) -> Vec<Change> {
        let changed = changed.into_iter().filter(|key| !self.is_protected(key));
        changed.map(|key| (key.name(), self.record(key))).collect()
    }

    fn record(&self, key: &Key) -> Option<Vec<u8>> {
        match key {
            Key::Framework => self.framework.as_ref().map(encode),
            Key::App(id) => self.apps.get(id).map(|app| {
                let app = app.clone();
                let is_halted = self.halted.contains(id);
                let fallback = self.fallbacks.get(id).map(|app| Fallback { app: app.clone() });
                encode(&AppRecord {
                    app,
                    is_halted,
                    fallback,
                })
            }),
            Key::Group(id) => self.groups.get(id).map(|group| {
                let (id, group) = (id.clone(), group.clone());
                let versions = self.history.versions(&id).to_vec();
                encode(&GroupRecord { id, group, versions })
            }),
            Key::Tasks(id) => {
                let (tasks, failure) = (self.tasks_of(id), self.failures.get(id).cloned());
                let app = id.clone();
                let reservations: Vec<Reservation> = self.reservations.of(id).cloned().collect();
                let kills = self.kills.get(id).cloned();
                let is_empty =
                    tasks.is_empty() && reservations.is_empty() && failure.is_none() && kills.is_none();
                let checks = tasks.iter().filter(|task| !task.checks.is_empty());
                let checks = checks
                    .map(|task| (task.version.clone(), task.checks.clone()))
                    .collect();
                (!is_empty).then(|| {
                    encode(&TasksRecord {
                        app,
                        checks,
                        tasks,
                        reservations,
                        failure,
                        kills,
                    })
                })
            }
            Key::Deployment(version) => self.deployments.get(version).map(encode),
            Key::Step(version) => self.deployments.get(version).map(|it| encode(&it.current)),
            Key::History(version) => self.history.change(version).map(encode),
        }
    }

    /// Restores a part of the state from its record. After an error, the state is as before.
    pub fn restore(&mut self, name: &str, record: &[u8]) -> Result<(), String> {
        let key = Key::from_name(name).ok_or("its name is not that of any known kind of record")?;
        let belongs_to = |found: Key| {
            (found == key)
                .then_some(())
                .ok_or("its content does not match its name")
        };
        match key {
            Key::Framework => self.framework = Some(decode(record)?),
            Key::App(_) => {
                let AppRecord {
                    app,
                    is_halted,
                    fallback,
                } = decode(record)?;
                belongs_to(Key::App(app.id.clone()))?;
                if is_halted {
                    self.halted.insert(app.id.clone());
                }
                self.fallbacks.extend(fallback.map(|it| (app.id.clone(), it.app)));
                self.service_ports.add(&app);
                self.apps.insert(app.id.clone(), app);
            }
            Key::Group(_) => {
                let GroupRecord { id, group, versions } = decode(record)?;
                belongs_to(Key::Group(id.clone()))?;
                self.groups.insert(id.clone(), group);
                self.history.restore_versions(id, versions);
            }
            Key::Tasks(_) => {
                let record: TasksRecord<Task> = decode(record)?;
                belongs_to(Key::Tasks(record.app.clone()))?;
                for mut task in record.tasks {
                    task.app.clone_from(&record.app);
                    if let Some(checks) = record.checks.get(&task.version) {
                        task.checks = checks.clone();
                    }
                    self.tasks.insert(task);
                }
                for reservation in record.reservations {
                    self.reservations.insert(reservation);
                }
                self.kills.extend(record.kills.map(|it| (record.app.clone(), it)));
                if let Some(failure) = record.failure {
                    self.failures.insert(record.app, failure);
                }
            }
            Key::Deployment(_) if name == GUARD => {}
            Key::Deployment(_) => {
                let mut deployment: Deployment = decode(record)?;
                belongs_to(Key::Deployment(deployment.version.clone()))?;
                deployment.begin();
                self.deployments.insert(deployment);
            }
            // Marathon can do without these two, so one that is unreadable or left over is removed.
            Key::Step(ref version) => {
                if !decode(record).is_ok_and(|step| self.deployments.resume(version, step)) {
                    self.effects.changed.insert(key);
                }
            }
            Key::History(_) => {
                if decode(record).map(|undo| self.history.insert(undo)).is_err() {
                    self.effects.changed.insert(key);
                }
            }
        }
        Ok(())
    }
}
