//! An offer while the state decides what to do with it.

use std::sync::Arc;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::shared::Shared;

use crate::engine::scheduling::matcher::Supply;
use crate::engine::tasks::place::Place;
use crate::engine::tasks::task::Task;
use crate::mesos::{Offer, Operations};

/// An offer with what is done with it.
pub(super) struct Candidate {
    pub offer: Arc<Offer>,
    pub place: Shared<Place>,
    pub supply: Supply,
    pub is_in_maintenance: bool,
    pub operations: Operations,
}

impl Candidate {
    /// A task of an app on this offer's agent.
    pub fn task(&self, app: &App, id: String) -> Task {
        Task {
            id,
            app: app.id.clone(),
            version: app.version.clone(),
            slave: self.offer.agent_id.value.clone(),
            host: self.offer.hostname.clone(),
            attributes: self.place.clone(),
            role: Some(self.offer.role())
                .filter(|role| *role != ANY_ROLE)
                .map(str::to_owned),
            ..Task::default()
        }
    }
}
