//! What follows from a change of the [`super::State`].

use std::collections::BTreeSet;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
use serde_json::Value;

use crate::mesos::Call;

/// What is stored under one name, and written anew as a whole.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    /// The framework's id.
    Framework,
    /// The definition of an app.
    App(String),
    Group(String),
    /// The tasks of an app, and its last failure.
    Tasks(String),
    /// The deployment that leads to this version.
    Deployment(String),
}

/// Side effects that the [`crate::leader`] carries out: it stores the state, then calls Mesos, then publishes events. In this order, the
/// next leader knows of every call.
#[derive(Debug, Default)]
pub struct Effects {
    /// What has changed. Whatever the state no longer has is removed.
    pub changed: BTreeSet<Key>,
    /// New versions of apps, which are kept besides.
    pub versions: Vec<Shared<App>>,
    /// Calls of Mesos' scheduler API, in order.
    pub calls: Vec<Call>,
    /// The size of the tasks that they launch.
    pub launch_bytes: usize,
    /// How many offers these calls accept and decline.
    pub accepted_offers: usize,
    pub declined_offers: usize,
    /// Events for clients of the API, by their kinds.
    pub events: Vec<(&'static str, Value)>,
}

impl Effects {
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty() && self.versions.is_empty() && self.calls.is_empty() && self.events.is_empty()
    }

    pub fn publish(&mut self, kind: &'static str, fields: Value) {
        self.events.push((kind, fields));
    }
}
