//! The offers of one event while the state decides what to do with them.

use std::collections::BTreeMap;
use std::sync::Arc;

use mesoscloud_marathon_api::app::{ANY_ROLE, App};
use mesoscloud_marathon_api::shared::Shared;

use crate::engine::scheduling::ceiling::Ceiling;
use crate::engine::scheduling::matcher::{Demand, Supply};
use crate::engine::scheduling::queue::Reason;
use crate::engine::scheduling::spread::Spread;
use crate::engine::tasks::place::{self, Place};
use crate::engine::tasks::task::Task;
use crate::mesos::{Offer, Operations};

/// An offer with what is done with it.
pub(super) struct Candidate {
    pub offer: Arc<Offer>,
    pub place: Shared<Place>,
    pub supply: Supply,
    pub is_in_maintenance: bool,
    /// Whether its agent is in another region than the masters.
    pub is_remote: bool,
    /// Whether a decision about its agent only waits for time to pass, and then needs a fresh offer.
    pub is_needed_again: bool,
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

    /// Why an app's next task cannot run on this agent, whatever resources it has. Only an app with a constraint on regions or zones uses
    /// another region than that of the masters (`ResourceMatcher.scala`).
    pub fn rejects(&self, app: &App, spread: &Spread<'_>) -> Option<Reason> {
        let mut fields = app.constraints.iter().map(|it| it.field.as_str());
        let is_too_far = self.is_remote && !fields.any(|field| [place::REGION, place::ZONE].contains(&field));
        if is_too_far || !spread.allows(&self.place) {
            return Some(Reason::UnfulfilledConstraint);
        }
        self.is_in_maintenance.then_some(Reason::AgentMaintenance)
    }
}

/// Finds candidates without a look at each. They are named by their indexes.
pub(super) struct Index {
    roles: BTreeMap<String, RoleIndex>,
}

#[derive(Default)]
struct RoleIndex {
    candidates: Vec<usize>,
    by_agent: BTreeMap<String, usize>,
    /// By the kinds of resources that tasks accept. Each is computed when it is first needed.
    ceilings: BTreeMap<(bool, bool), Ceiling>,
    /// Whether resources have been taken since then.
    has_shrunk: bool,
}

impl Index {
    pub fn of(candidates: &[Candidate]) -> Self {
        let mut roles = BTreeMap::<String, RoleIndex>::new();
        for (index, Candidate { offer, .. }) in candidates.iter().enumerate() {
            let role = roles.entry(offer.role().to_owned()).or_default();
            role.candidates.push(index);
            role.by_agent.insert(offer.agent_id.value.clone(), index);
        }
        Self { roles }
    }

    pub fn of_role(&self, role: &str) -> &[usize] {
        self.roles.get(role).map_or(&[], |it| &it.candidates)
    }

    pub fn of_agent(&self, role: &str, agent: &str) -> Option<usize> {
        self.roles.get(role)?.by_agent.get(agent).copied()
    }

    /// Whether an offer to this role may have the resources for a task.
    pub fn may_fit(&mut self, role: &str, demand: &Demand<'_>, candidates: &[Candidate]) -> bool {
        self.roles.get_mut(role).is_some_and(|role| {
            let supplies = role.candidates.iter().map(|index| &candidates[*index].supply);
            let ceiling = role.ceilings.entry(demand.accepted_kinds());
            ceiling
                .or_insert_with(|| Ceiling::of(supplies, demand))
                .allows(demand)
        })
    }

    /// Notes whether an app that [`Self::may_fit`] has found room. If it has not, the ceilings may have become too high.
    pub fn note_result(&mut self, role: &str, has_found_room: bool) {
        if let Some(role) = self.roles.get_mut(role)
            && std::mem::replace(&mut role.has_shrunk, has_found_room)
            && !has_found_room
        {
            role.ceilings.clear();
        }
    }
}
