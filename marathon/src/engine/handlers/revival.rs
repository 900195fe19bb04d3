//! For which roles Marathon asks the master for offers.
//!
//! Mesos offers an agent to one role after the other, a second apart, beginning with the smallest. So only the roles that need something
//! are revived, and the others are suppressed. One role always gets offers, because they show that an agent has come back.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::engine::scheduling::roles::RoleOffers;
use crate::engine::state::State;
use crate::engine::tasks::reservation::{Reservation, Stage};
use crate::mesos::Call;

/// How long a role gets offers if Marathon only wants to see what they contain.
const LOOK_TIME: Duration = Duration::from_secs(5);

impl State {
    /// The roles for which the framework subscribes, the default first.
    pub fn roles(&self) -> Vec<String> {
        let apps = self
            .apps
            .keys()
            .filter_map(|id| self.present(id))
            .chain(self.apps.values());
        let of_apps = apps.filter(|app| app.instances > 0).map(|app| &app.role);
        let mut others: BTreeSet<&String> = of_apps.collect();
        others.extend(self.reservations.values().map(|it| &it.role));
        let default = &self.policy().default_role;
        others.remove(default);
        [default].into_iter().chain(others).cloned().collect()
    }

    /// Whether the master has accepted a role. There is no subscription without the default role.
    pub(super) fn has_role(&self, role: &str) -> bool {
        role == self.policy().default_role || self.accepted_roles.contains(role)
    }

    /// Has the master offer all agents to a role again, if the role needs anything.
    pub(super) fn revive(&mut self, role: &str) -> &mut RoleOffers {
        let offers = self.role_offers.entry(role.to_owned()).or_default();
        offers.is_due = true;
        offers
    }

    /// Has the master offer all agents to a role again, even if the role needs nothing.
    pub(super) fn look_at_offers(&mut self, role: &str) {
        let until = self.now + LOOK_TIME;
        self.revive(role).looks_until = until;
    }

    /// A new subscription can have the filters of the one before.
    pub(super) fn renew_offers(&mut self) {
        self.role_offers.clear();
        let roles = self.roles();
        for role in &roles {
            self.revive(role);
        }
        if roles.len() > 1 || self.reservations.values().next().is_some() {
            self.look_at_offers(&roles[0]);
        }
        self.wants_offers.extend(self.short.keys().cloned());
    }

    /// Asks for offers of all agents, including those that were declined, for the roles in which an app may fit them now.
    pub(super) fn ask_for_offers(&mut self) {
        if !self.is_subscribed() {
            return;
        }
        let now = self.now;
        let apps: Vec<String> = self
            .wants_offers
            .extract_if(.., |app| !self.backoff.delays(app, now))
            .collect();
        let own = apps.iter().filter_map(|id| self.present(id)).map(|app| &app.role);
        let reserved = apps
            .iter()
            .flat_map(|id| self.reservations.of(id))
            .map(|it| &it.role);
        for role in own.chain(reserved).cloned().collect::<BTreeSet<_>>() {
            self.revive(&role);
        }
        let interval = self.rules.revive_interval;
        if !self.role_offers.values().any(|it| it.can_revive(now, interval)) {
            return;
        }
        let needed = self.needed_roles();
        let mut revived = Vec::new();
        for (role, offers) in &mut self.role_offers {
            if offers.can_revive(now, interval) {
                offers.is_due = false;
                if needed.contains(role) {
                    (offers.revived_at, offers.is_suppressed) = (Some(now), false);
                    revived.push(role.clone());
                }
            }
        }
        if revived.is_empty() {
            return;
        }
        // First, because a revival makes the master allocate at once.
        self.suppress_all_but(&needed);
        let (accepted, new): (Vec<String>, Vec<String>) =
            revived.into_iter().partition(|role| self.has_role(role));
        if !accepted.is_empty() {
            // Masters that only know frameworks with one role do not know the list either.
            let roles = (self.accepted_roles.len() > 1).then_some(accepted);
            self.effects.calls.push(Call::revive(roles));
        }
        // The driver subscribes again for these. The master would drop a call that names one.
        if !new.is_empty() {
            self.effects.calls.push(Call::revive(Some(new)));
        }
    }

    /// Suppresses the roles that need nothing, and has those revived that need something again.
    pub(super) fn review_roles(&mut self) {
        if self.accepted_roles.len() > 1 {
            let needed = self.needed_roles();
            self.suppress_all_but(&needed);
        }
    }

    fn suppress_all_but(&mut self, needed: &BTreeSet<String>) {
        let is_suppressed = |role: &&String| self.role_offers.get(*role).is_some_and(|it| it.is_suppressed);
        let (suppressed, open): (Vec<&String>, Vec<&String>) =
            self.accepted_roles.iter().partition(is_suppressed);
        let missed: Vec<String> = suppressed
            .iter()
            .copied()
            .filter(|it| needed.contains(*it))
            .cloned()
            .collect();
        let mut idle: Vec<String> = open
            .into_iter()
            .filter(|it| !needed.contains(*it))
            .cloned()
            .collect();
        if self.accepted_roles.is_disjoint(needed) {
            let default = self.policy().default_role.clone();
            idle.sort_by_key(|role| *role == default);
            if idle.pop().is_none() && !suppressed.is_empty() {
                self.look_at_offers(&default);
            }
        }
        for role in missed {
            self.revive(&role);
        }
        for role in &idle {
            self.role_offers.entry(role.clone()).or_default().is_suppressed = true;
        }
        if !idle.is_empty() {
            self.effects.calls.push(Call::suppress(idle));
        }
    }

    /// The roles in which a task can be launched, or a reservation is expected to appear.
    fn needed_roles(&self) -> BTreeSet<String> {
        let apps = self.short.keys().filter(|id| !self.backoff.delays(id, self.now));
        let of_apps = apps.filter_map(|id| self.present(id)).map(|app| &app.role);
        // If its agent comes back with a new id, only an offer of its volumes shows that the task has ended.
        let is_down = |it: &Reservation| {
            self.tasks
                .get(&it.task)
                .is_none_or(|task| task.unreachable_since.is_some())
        };
        let awaited = self
            .reservations
            .values()
            .filter(|it| it.stage != Stage::Held || it.is_active() && is_down(it));
        let looking = self
            .role_offers
            .iter()
            .filter(|(_, it)| it.looks_until > self.now);
        let roles = of_apps
            .chain(awaited.map(|it| &it.role))
            .chain(looking.map(|(role, _)| role));
        let roles: BTreeSet<&String> = roles.collect();
        roles
            .into_iter()
            .filter(|role| !self.refused_roles.contains_key(*role))
            .cloned()
            .collect()
    }
}
