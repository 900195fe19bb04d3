//! What Marathon has asked of the master for one role.

use std::time::Duration;

use mesoscloud_marathon_api::time::Timestamp;

#[derive(Debug, Default)]
pub struct RoleOffers {
    pub is_suppressed: bool,
    /// Whether offers that it has declined may be of use now.
    pub is_due: bool,
    pub revived_at: Option<Timestamp>,
    /// Until when it gets offers even if it needs none.
    pub looks_until: Timestamp,
}

impl RoleOffers {
    /// A role is revived at most once in the `interval`.
    pub fn can_revive(&self, now: Timestamp, interval: Duration) -> bool {
        self.is_due && self.revived_at.is_none_or(|at| now.since(at) >= interval)
    }
}
