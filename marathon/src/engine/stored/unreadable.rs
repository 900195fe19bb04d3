//! Records that cannot be read. They stay as they are, and nothing is killed because of what they may contain.
//!
//! | record | what follows | until |
//! |---|---|---|
//! | an app, or its tasks | the app is set aside: it is no part of the state, and its tasks run on | it is replaced or deleted |
//! | a deployment | its apps keep their tasks | each of them is changed |
//! | a group | it has no dependencies | it gets some, or is deleted |
//! | the framework's id | this Marathon has none | it registers |

use mesoscloud_marathon_api::id::app_of;

use crate::engine::apps::tree::ROOT;
use crate::engine::effects::Key;
use crate::engine::state::State;

impl State {
    /// Notes that a record cannot be read, and why. Returns what follows, for the log.
    pub fn mark_unreadable(&mut self, name: &str, error: String) -> String {
        let Some(key) = Key::from_name(name) else {
            return "it is ignored".to_owned();
        };
        let consequence = match &key {
            Key::App(id) | Key::Tasks(id) => {
                format!(
                    "the app {id} is set aside, and its tasks keep running until it is replaced or deleted"
                )
            }
            Key::Group(id) => format!("the group {id} has no dependencies until they are set again"),
            Key::Deployment(version) => {
                format!("the apps with the version {version} keep their tasks until they are changed")
            }
            Key::Step(_) | Key::History(_) => {
                self.effects.changed.insert(key);
                return "it is removed".to_owned();
            }
            Key::Framework => "Marathon does not know its framework id".to_owned(),
        };
        self.unreadable.insert(key, error);
        consequence
    }

    /// Makes the state consistent when all records have been restored or marked.
    pub fn complete_restore(&mut self) {
        let keys: Vec<Key> = self.unreadable.keys().cloned().collect();
        for key in keys {
            match key {
                Key::App(id) | Key::Tasks(id) => {
                    self.apps.remove(&id);
                    self.failures.remove(&id);
                    self.kills.remove(&id);
                    self.fallbacks.remove(&id);
                    self.reservations.remove_app(&id);
                    let tasks: Vec<String> = self.tasks.of(&id).map(|task| task.id.clone()).collect();
                    for task in tasks {
                        self.tasks.remove(&task);
                    }
                }
                Key::Group(id) if id.starts_with('/') => {
                    let version = self.version().to_owned();
                    self.groups.entry(id).or_default().version = version;
                }
                _ => {}
            }
        }
        self.infer_fallbacks();
    }

    /// The ids of all apps, including those that are set aside.
    pub fn stored_apps(&self) -> impl Iterator<Item = &String> {
        let set_aside = self.unreadable.keys().filter_map(|key| match key {
            Key::App(id) | Key::Tasks(id) => Some(id),
            _ => None,
        });
        self.apps.keys().chain(set_aside)
    }

    /// How many records cannot be read.
    pub fn unreadable_records(&self) -> usize {
        self.unreadable.len()
    }

    /// Why an app is set aside, if it is.
    pub fn set_aside_because(&self, app: &str) -> Option<&str> {
        if self.unreadable.is_empty() {
            return None;
        }
        let keys = [Key::App(app.to_owned()), Key::Tasks(app.to_owned())];
        keys.iter()
            .find_map(|key| self.unreadable.get(key))
            .map(String::as_str)
    }

    /// Whether a task that is not known belongs to an app that is set aside.
    pub(in crate::engine) fn is_task_set_aside(&self, task: &str) -> bool {
        app_of(task).is_some_and(|app| self.set_aside_because(&app).is_some())
    }

    /// Whether an app is part of a deployment that cannot be read, so that nobody knows when its turn comes.
    pub(in crate::engine) fn is_paused(&self, app: &str) -> bool {
        let deployment = || Some(Key::Deployment(self.apps.get(app)?.version.clone()));
        !self.unreadable.is_empty() && deployment().is_some_and(|key| self.unreadable.contains_key(&key))
    }

    /// Whether a record must not be written, because that would destroy something that is not known.
    pub(in crate::engine) fn is_protected(&self, key: &Key) -> bool {
        match key {
            Key::App(id) | Key::Tasks(id) => self.set_aside_because(id).is_some(),
            Key::Step(version) => self.unreadable.contains_key(&Key::Deployment(version.clone())),
            key => self.unreadable.contains_key(key),
        }
    }

    /// Forgets what was stored of an app that is set aside. Its tasks are killed when Mesos reports them.
    pub fn discard_set_aside(&mut self, app: &str) {
        if self.set_aside_because(app).is_none() {
            return;
        }
        for key in [Key::App(app.to_owned()), Key::Tasks(app.to_owned())] {
            self.unreadable.remove(&key);
            self.effects.changed.insert(key);
        }
        self.halted.remove(app);
        self.touched.insert(app.to_owned());
        self.forget_history();
        self.reconcile();
    }

    /// The earlier versions of groups cannot be restored once an unknown part of them has been replaced.
    fn forget_history(&mut self) {
        let forgotten = self.history.forget_changes();
        self.effects
            .changed
            .extend(forgotten.into_iter().map(Key::History));
    }

    /// Gives up the unreadable records that a change has replaced.
    pub(in crate::engine) fn discard_replaced_records(&mut self) {
        let has_changed = |key: &Key| self.effects.changed.contains(key);
        // Every change is one of the root group.
        let is_after_change = !self.unreadable.is_empty() && has_changed(&Key::Group(ROOT.to_owned()));
        let is_replaced = |key: &&Key| match key {
            Key::Framework => has_changed(key),
            _ if !is_after_change => false,
            Key::App(id) | Key::Tasks(id) => self.apps.contains_key(id),
            Key::Group(id) => {
                let group = self.groups.get(id);
                has_changed(key) && (id == ROOT || group.is_none_or(|group| !group.dependencies.is_empty()))
            }
            Key::Deployment(version) => self.apps.values().all(|app| app.version != *version),
            Key::Step(_) | Key::History(_) => true,
        };
        let replaced: Vec<Key> = self.unreadable.keys().filter(is_replaced).cloned().collect();
        for key in replaced {
            if let Key::App(id) | Key::Tasks(id) = &key {
                self.discard_set_aside(id);
            } else {
                if let Key::Deployment(version) = &key {
                    self.effects.changed.insert(Key::Step(version.clone()));
                } else if matches!(key, Key::Group(_)) {
                    self.forget_history();
                }
                self.unreadable.remove(&key);
                self.effects.changed.insert(key);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use crate::engine::tests::stored_release::{Records, killed_before, lead, open, stored_records};

    fn damaged(name: &str) -> Records {
        let mut records = stored_records();
        records.get_mut(name).unwrap().truncate(20);
        records
    }

    fn tasks_of(app: &str) -> BTreeSet<String> {
        let state = open(&stored_records());
        state.tasks.of(app).map(|task| task.id.clone()).collect()
    }

    #[test]
    fn nothing_is_killed_launched_or_overwritten_because_a_record_is_unreadable() {
        let mut names: Vec<String> = stored_records().into_keys().collect();
        let examples = [
            "_",
            "_full",
            "_site_db_main",
            "_site_web_front",
            "_site_web",
            "_deleted",
        ];
        names.retain(|name| match name.split_once('/') {
            Some((directory, id)) => directory == "deployments" || examples.contains(&id),
            None => false,
        });
        assert_eq!(names.len(), 15, "{names:?}");
        let killed_before = killed_before();
        for name in names {
            let mut state = open(&damaged(&name));
            let activity = lead(&mut state);
            assert!(activity.killed.is_subset(&killed_before), "{name}: {activity:?}");
            assert_eq!(activity.launches, 0, "{name}");
            assert!(!activity.written.contains(&name), "{name}");
            assert_eq!(state.unreadable_records(), 1, "{name}");
        }
    }

    #[test]
    fn cancelling_a_deployment_leaves_the_records_of_an_app_that_is_set_aside() {
        for name in ["apps/_site_db_main", "tasks/_site_db_main"] {
            let mut state = open(&damaged(name));
            let deployment = state.deployments.of("/site/db/main").unwrap().id.clone();
            state.give_up(&deployment);
            let written = lead(&mut state).written;
            assert!(written.iter().any(|name| name.starts_with("deployments/")));
            assert!(
                !written.iter().any(|name| name.ends_with("_site_db_main")),
                "{written:?}"
            );
        }
    }

    #[test]
    fn the_tasks_of_an_app_that_is_set_aside_end_when_it_is_replaced_or_deleted() {
        for name in ["apps/_outside_app", "tasks/_outside_app"] {
            for is_replaced in [false, true] {
                let mut state = open(&damaged(name));
                assert!(state.set_aside_because("/outside/app").is_some());
                if is_replaced {
                    let update = json!({"apps": [{"id": "app", "cmd": "x"}]});
                    state.force_put("/outside", &update).unwrap();
                } else {
                    state.discard_set_aside("/outside/app");
                }
                let activity = lead(&mut state);
                assert_eq!(activity.killed, &killed_before() | &tasks_of("/outside/app"));
                assert_eq!(activity.launches, usize::from(is_replaced));
                assert!(activity.written.contains(name));
                assert_eq!(state.unreadable_records(), 0);
            }
        }
    }

    #[test]
    fn other_unreadable_records_stay_until_they_are_replaced() {
        let version = open(&stored_records()).apps["/staging"].version.clone();
        let deployment = format!("deployments/{version}");
        for (name, group, update, is_replaced) in [
            (
                "groups/_empty",
                "/empty",
                json!({"apps": [{"id": "a", "cmd": "x"}]}),
                false,
            ),
            (
                "groups/_empty",
                "/empty",
                json!({"dependencies": ["/full"]}),
                true,
            ),
            ("groups/_empty_inner", "/empty", json!({"groups": []}), true),
            ("groups/_", "/new", json!({}), true),
            (&deployment, "/new", json!({}), false),
            (&deployment, "/", json!({"apps": []}), true),
        ] {
            let mut state = open(&damaged(name));
            state.force_put(group, &update).unwrap();
            assert_eq!(lead(&mut state).written.contains(name), is_replaced, "{name}");
            assert_eq!(state.unreadable_records(), usize::from(!is_replaced), "{name}");
        }
    }
}
