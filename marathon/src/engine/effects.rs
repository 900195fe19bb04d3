//! What follows from a change of the [`super::State`].

use std::collections::BTreeSet;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::shared::Shared;
pub use mesoscloud_marathon_api::stored::own::Key;
use serde::Serialize;
use serde_json::Value;

use super::apps::deployment::DeploymentEvent;
use super::tasks::kill::KillReason;
use crate::mesos::Call;

/// What an event says, besides its kind and its time.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub enum Fields {
    Json(Value),
    Deployment(Box<DeploymentEvent>),
}

impl From<Value> for Fields {
    fn from(fields: Value) -> Self {
        Self::Json(fields)
    }
}

impl From<DeploymentEvent> for Fields {
    fn from(event: DeploymentEvent) -> Self {
        Self::Deployment(Box::new(event))
    }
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
    /// The reason of each task that has been killed, for the metrics.
    pub kills: Vec<KillReason>,
    /// Events for clients of the API, by their kinds.
    pub events: Vec<(&'static str, Fields)>,
}

impl Effects {
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty() && self.versions.is_empty() && self.calls.is_empty() && self.events.is_empty()
    }

    pub fn publish(&mut self, kind: &'static str, fields: impl Into<Fields>) {
        self.events.push((kind, fields.into()));
    }
}
