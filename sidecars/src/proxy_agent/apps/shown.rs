//! An app as the proxy sees it: its state, and the ports of its present and earlier definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use mesoscloud_marathon_api::ports::{Declared, PortFields};
use mesoscloud_marathon_api::responses::app::{AppState, Task};
use serde::Deserialize as _;
use serde_json::value::RawValue;

use super::ports::former_indexes;

pub type FormerPorts = BTreeMap<String, Vec<Declared>>;

#[derive(Debug)]
pub struct ShownApp {
    state: AppState,
    pub fields: PortFields,
    /// The ports of its earlier definitions that tasks still have, by version, as far as they are known.
    pub former_ports: FormerPorts,
}

impl Deref for ShownApp {
    type Target = AppState;

    fn deref(&self) -> &AppState {
        &self.state
    }
}

impl ShownApp {
    pub fn parse(app: &RawValue) -> serde_json::Result<Self> {
        Ok(Self {
            state: AppState::deserialize(app)?,
            fields: PortFields::of(app),
            former_ports: FormerPorts::new(),
        })
    }

    /// The versions of the tasks that have an earlier definition.
    pub fn former_versions(&self) -> BTreeSet<String> {
        let former = self.tasks.iter().filter(|task| !self.is_current(task));
        former.map(|task| task.version.clone()).collect()
    }

    /// The host and the port at which a task has each of these ports, which are the app's present ones.
    pub fn endpoints<'a>(&self, task: &'a Task, ports: &[Declared]) -> Vec<Option<(&'a str, u16)>> {
        let Some(former) = self.former_ports.get(&task.version) else {
            return task.endpoints(ports);
        };
        let endpoints = task.endpoints(former);
        let indexes = former_indexes(ports, former).into_iter();
        indexes.map(|index| endpoints[index?]).collect()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::value::to_raw_value;
    use serde_json::{Value, json};

    use super::*;

    pub fn shown(app: &Value) -> ShownApp {
        ShownApp::parse(&to_raw_value(app).unwrap()).unwrap()
    }

    #[test]
    fn a_port_without_one_of_the_node_is_reached_at_the_tasks_own_address() {
        let mappings = json!([{"containerPort": 80}, {"containerPort": 81, "hostPort": 0}, {"containerPort": 82, "hostPort": 0}]);
        let own = json!([{"ipAddress": "fd00::7"}, {"ipAddress": "10.0.0.7"}]);
        let task = json!({"host": "node", "ports": [31000], "ipAddresses": own});
        let app = shown(&json!({"container": {"portMappings": mappings}, "tasks": [task]}));
        let ports: Vec<_> = app.fields.declared().collect();
        let expected = [Some(("10.0.0.7", 80)), Some(("node", 31000)), None];
        assert_eq!(app.tasks[0].endpoints(&ports), expected);
    }
}
