//! Changes of groups and apps, from the request to the records and events. There is no master here, so tasks are placed by hand.

mod deployments;
mod groups;
mod history;
mod residents;
mod service_ports;
mod volumes;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::draft::Draft;
use crate::engine::{Effects, State};
use crate::error::ApiError;

/// A leader and what it has stored.
struct Marathon {
    state: State,
    records: BTreeMap<String, Vec<u8>>,
}

impl Marathon {
    /// One whose root has been given this update.
    fn with(root: &Value) -> Self {
        let mut marathon = Self {
            state: State::for_test(),
            records: BTreeMap::new(),
        };
        marathon.put("/", root).unwrap();
        marathon.store();
        marathon
    }

    /// Makes a change with `force`.
    fn change(&mut self, change: impl FnOnce(&mut Draft<'_>)) -> Result<Deployment, ApiError> {
        self.state.change("/", true, |draft| {
            change(draft);
            Ok(())
        })
    }

    /// `PUT /v2/groups/GROUP?force=true`.
    fn put(&mut self, group: &str, update: &Value) -> Result<Deployment, ApiError> {
        self.state.force_put(group, update)
    }

    /// Decides what follows from the changes so far, and stores it.
    fn store(&mut self) -> Effects {
        self.state.settle();
        let effects = self.state.take_effects();
        self.state.store_in(&mut self.records, &effects);
        effects
    }

    /// Another leader continues with the records.
    fn elect(&mut self) {
        self.state = State::for_test();
        for (name, record) in &self.records {
            self.state.restore(name, record).unwrap();
        }
        self.state.tick();
    }
}

/// An app without instances, whose deployments end at once.
fn app(id: &str) -> Value {
    json!({"id": id, "cmd": "x", "instances": 0})
}

fn app_with(id: &str, fields: Value) -> Value {
    let mut app = app(id);
    json_patch::merge(&mut app, &fields);
    app
}

/// The path and the text of the first violation.
fn violation(result: Result<Deployment, ApiError>) -> String {
    let error = result.expect_err("the change is accepted");
    let first = &error.body["details"][0];
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    format!("{}: {}", text(&first["path"]), text(&first["errors"][0]))
}

/// The steps of a deployment, such as `Start /a | Scale /a, Restart /b`.
fn steps(deployment: &Deployment) -> String {
    let steps = deployment.steps.iter().map(|step| {
        let actions = step.actions.iter();
        let actions = actions.map(|action| format!("{:?} {}", action.kind, action.app));
        actions.collect::<Vec<_>>().join(", ")
    });
    steps.collect::<Vec<_>>().join(" | ")
}
