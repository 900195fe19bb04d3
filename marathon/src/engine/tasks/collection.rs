//! The collection of all tasks.

use std::collections::BTreeMap;

use mesoscloud_marathon_api::id::app_of;
use mesoscloud_marathon_api::shared::Shared;

use super::place::Place;
use super::task::Task;

/// All tasks, by their apps and ids.
#[derive(Debug, Default)]
pub struct Tasks {
    by_app: BTreeMap<String, BTreeMap<String, Task>>,
    /// The agents by their ids: how many tasks each has, and its attributes, which all these tasks share.
    agents: BTreeMap<String, (usize, Shared<Place>)>,
}

impl Tasks {
    /// The tasks of one app.
    pub fn of<'a>(&'a self, app: &str) -> impl Iterator<Item = &'a Task> + use<'a> {
        self.by_app.get(app).into_iter().flat_map(BTreeMap::values)
    }

    pub fn of_mut<'a>(&'a mut self, app: &str) -> impl Iterator<Item = &'a mut Task> + use<'a> {
        self.by_app
            .get_mut(app)
            .into_iter()
            .flat_map(BTreeMap::values_mut)
    }

    /// How many tasks an app has.
    pub fn count(&self, app: &str) -> usize {
        self.by_app.get(app).map_or(0, BTreeMap::len)
    }

    /// Whether an agent has tasks.
    pub fn has_agent(&self, agent: &str) -> bool {
        self.agents.contains_key(agent)
    }

    /// The ids of the apps that have tasks.
    pub fn apps(&self) -> impl Iterator<Item = &String> {
        self.by_app.keys()
    }

    pub fn values(&self) -> impl Iterator<Item = &Task> {
        self.by_app.values().flat_map(BTreeMap::values)
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut Task> {
        self.by_app.values_mut().flat_map(BTreeMap::values_mut)
    }

    pub fn get(&self, id: &str) -> Option<&Task> {
        self.by_app.get(&app_of(id)?)?.get(id)
    }

    pub fn get_mut(&mut self, id: &str) -> Option<&mut Task> {
        self.by_app.get_mut(&app_of(id)?)?.get_mut(id)
    }

    /// Adds a task, or replaces the one with its id.
    pub fn insert(&mut self, mut task: Task) {
        self.remove(&task.id);
        let attributes = || (0, task.attributes.clone());
        let (count, shared) = self.agents.entry(task.slave.clone()).or_insert_with(attributes);
        *count += 1;
        if *shared == task.attributes {
            task.attributes = shared.clone();
        } else {
            // They have changed.
            *shared = task.attributes.clone();
        }
        let tasks = self.by_app.entry(task.app.clone()).or_default();
        tasks.insert(task.id.clone(), task);
    }

    pub fn remove(&mut self, id: &str) -> Option<Task> {
        let app = app_of(id)?;
        let tasks = self.by_app.get_mut(&app)?;
        let removed = tasks.remove(id)?;
        if tasks.is_empty() {
            self.by_app.remove(&app);
        }
        if let Some((count, _)) = self.agents.get_mut(&removed.slave) {
            *count -= 1;
            if *count == 0 {
                self.agents.remove(&removed.slave);
            }
        }
        Some(removed)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_tasks_of_an_agent_share_its_attributes() {
        let task = |number: u32, rack: &str| -> Task {
            serde_json::from_value(json!({
                "id": format!("a.instance-{number}._app.1"), "app": "/a", "version": "", "slave": "S0", "host": "h",
                "attributes": {"rack": rack}, "ports": [], "staged_at": "2016-04-01T12:00:00.000Z", "started_at": null,
            }))
            .unwrap()
        };
        let mut tasks = Tasks::default();
        for (number, rack) in [(1, "r1"), (2, "r1"), (2, "r1"), (3, "r2")] {
            tasks.insert(task(number, rack));
        }
        let places: Vec<&Shared<Place>> = tasks.of("/a").map(|task| &task.attributes).collect();
        assert!(places[0].is(places[1]));
        assert_eq!([&places[1]["rack"], &places[2]["rack"]], ["r1", "r2"]);
        for number in 1..=3 {
            tasks.remove(&task(number, "r1").id).unwrap();
        }
        assert!(tasks.agents.is_empty());
    }
}
