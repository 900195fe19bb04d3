//! To which role the simulated master offers what. Like Mesos' allocator, it serves the role with the smallest share first, and a role only
//! gets what the smaller ones have declined.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;
use serde_json::Value;

/// A part of an agent's free resources, for one role.
#[derive(Clone)]
pub(super) struct Allocation {
    pub agent: usize,
    pub role: String,
    /// The CPUs that are not reserved, if it has the agent's unreserved resources.
    pub cpus: Option<f64>,
    pub reserved: Vec<Value>,
}

impl Allocation {
    fn contains(&self, other: &Self) -> bool {
        (self.agent, &self.role) == (other.agent, &other.role)
            && other.cpus <= self.cpus
            && other.reserved.iter().all(|it| self.reserved.contains(it))
    }
}

#[derive(Default)]
pub(super) struct Allocator {
    pub roles: Vec<String>,
    suppressed: BTreeSet<String>,
    /// What has been declined, and until when.
    filters: Vec<(Allocation, Timestamp)>,
    /// The offers that are valid, by their ids.
    pub offers: BTreeMap<String, Allocation>,
}

impl Allocator {
    pub fn new(roles: Vec<String>) -> Self {
        Self {
            roles,
            ..Self::default()
        }
    }

    /// The roles that a `REVIVE` or a `SUPPRESS` is about. The master drops a call with a role that the framework does not have.
    fn named(&self, fields: &Value) -> Vec<String> {
        let named: Vec<String> = serde_json::from_value(fields["roles"].clone()).unwrap_or_default();
        if named.is_empty() {
            self.roles.clone()
        } else if named.iter().all(|role| self.roles.contains(role)) {
            named
        } else {
            Vec::new()
        }
    }

    pub fn revive(&mut self, fields: &Value) {
        let roles = self.named(fields);
        self.suppressed.retain(|role| !roles.contains(role));
        self.filters
            .retain(|(declined, _)| !roles.contains(&declined.role));
    }

    pub fn suppress(&mut self, fields: &Value) {
        self.suppressed.extend(self.named(fields));
    }

    pub fn decline(&mut self, offer: &str, filters: &Value, now: Timestamp) {
        let until = now + Duration::from_secs(filters["refuse_seconds"].as_u64().unwrap());
        self.filters
            .extend(self.offers.remove(offer).map(|it| (it, until)));
    }

    pub fn remove_agent(&mut self, agent: usize) {
        self.offers.retain(|_, offer| offer.agent != agent);
        self.filters.retain(|(declined, _)| declined.agent != agent);
    }

    /// Divides what is free on an agent, and not offered already. `shares` has the CPUs that each role uses.
    pub fn allocate(
        &mut self,
        agent: usize,
        (cpus, reserved): (f64, &[Value]),
        shares: &BTreeMap<String, f64>,
        now: Timestamp,
    ) -> Vec<Allocation> {
        self.filters.retain(|(_, until)| *until > now);
        let offered: Vec<&Allocation> = self.offers.values().filter(|it| it.agent == agent).collect();
        let mut cpus = offered.iter().all(|it| it.cpus.is_none()).then_some(cpus);
        let share = |role: &String| shares.get(role).copied().unwrap_or_default();
        let mut roles: Vec<&String> = self
            .roles
            .iter()
            .filter(|it| !self.suppressed.contains(*it))
            .collect();
        roles.sort_by(|one, other| share(one).total_cmp(&share(other)));
        let mut allocations = Vec::new();
        for role in roles {
            let is_free = |resource: &&Value| {
                resource["role"] == **role && offered.iter().all(|it| !it.reserved.contains(resource))
            };
            let allocation = Allocation {
                agent,
                role: role.clone(),
                cpus,
                reserved: reserved.iter().filter(is_free).cloned().collect(),
            };
            let is_declined = self.filters.iter().any(|(it, _)| it.contains(&allocation));
            if !is_declined && (cpus.is_some() || !allocation.reserved.is_empty()) {
                cpus = None;
                allocations.push(allocation);
            }
        }
        allocations
    }
}
