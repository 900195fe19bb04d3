//! What tests do to a state in place of the API, Mesos and ZooKeeper.

use std::collections::BTreeMap;
use std::time::Duration;

use mesoscloud_support::objects::typed;
use serde_json::{Value, json};

use crate::engine::apps::deployment::Deployment;
use crate::engine::{Effects, Rules, State};
use crate::error::ApiError;

impl State {
    /// One without apps or a master.
    pub(crate) fn for_test() -> Self {
        Self::new(Rules {
            launch_timeout: Duration::from_secs(300),
            revive_interval: Duration::from_secs(1),
            ..Rules::default()
        })
    }

    /// `PUT /v2/groups/GROUP?force=true`.
    pub(crate) fn force_put(&mut self, group: &str, update: &Value) -> Result<Deployment, ApiError> {
        self.change(group, true, |draft| Ok(draft.update_group(group, update)?))
    }

    pub(super) fn hear_subscribed(&mut self) {
        let roles = self.roles().into_iter();
        self.accepted_roles = roles
            .filter(|role| !self.refused_roles.contains_key(role))
            .collect();
        let id = json!({"framework_id": {"value": "F"}});
        self.handle_event(typed(json!({"type": "SUBSCRIBED", "subscribed": id})));
    }

    pub(super) fn hear_offers(&mut self, offers: &[Value]) {
        self.handle_event(typed(json!({"type": "OFFERS", "offers": {"offers": offers}})));
    }

    pub(super) fn hear_status(&mut self, status: &Value) {
        self.handle_event(typed(json!({"type": "UPDATE", "update": {"status": status}})));
    }

    /// Writes and removes the records that have changed.
    pub(super) fn store_in(&self, records: &mut BTreeMap<String, Vec<u8>>, effects: &Effects) {
        for (name, record) in self.records(&effects.changed) {
            match record {
                Some(record) => records.insert(name, record),
                None => records.remove(&name),
            };
        }
    }
}
