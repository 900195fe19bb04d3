//! An offer of an agent's free resources.

use mesoscloud_marathon_api::app::ANY_ROLE;
use serde::Deserialize;

use super::resource::Resource;
use super::values::{Id, Nanoseconds, Ranges, Scalar, Set};

#[derive(Debug, Clone, Deserialize)]
pub struct Offer {
    pub id: Id,
    pub agent_id: Id,
    pub hostname: String,
    #[serde(default)]
    pub resources: Vec<Resource>,
    #[serde(default)]
    pub attributes: Vec<Attribute>,
    allocation_info: Option<AllocationInfo>,
    domain: Option<Domain>,
    unavailability: Option<Unavailability>,
}

/// An attribute of an agent. It has one of the values.
#[derive(Debug, Clone, Deserialize)]
pub struct Attribute {
    pub name: String,
    pub text: Option<Text>,
    pub scalar: Option<Scalar>,
    pub ranges: Option<Ranges>,
    pub set: Option<Set>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Text {
    pub value: String,
}

#[derive(Debug, Clone, Deserialize)]
struct AllocationInfo {
    role: String,
}

#[derive(Debug, Clone, Deserialize)]
struct Domain {
    fault_domain: Option<FaultDomain>,
}

#[derive(Debug, Clone, Deserialize)]
struct FaultDomain {
    region: Named,
    zone: Named,
}

#[derive(Debug, Clone, Deserialize)]
struct Named {
    name: String,
}

/// A maintenance window. Without a duration, it does not end.
#[derive(Debug, Clone, Deserialize)]
struct Unavailability {
    start: Nanoseconds,
    duration: Option<Nanoseconds>,
}

impl Offer {
    /// The role to which it is made. Masters that do not know frameworks with several roles name none.
    pub fn role(&self) -> &str {
        self.allocation_info.as_ref().map_or(ANY_ROLE, |info| &info.role)
    }

    /// The names of the agent's region and zone.
    pub fn fault_domain(&self) -> Option<(&str, &str)> {
        let domain = self.domain.as_ref()?.fault_domain.as_ref()?;
        Some((&domain.region.name, &domain.zone.name))
    }

    /// Whether the agent is in a maintenance window at this time, in nanoseconds since the epoch.
    pub fn is_in_maintenance(&self, now: i128) -> bool {
        self.unavailability.as_ref().is_some_and(|window| {
            let elapsed = now - i128::from(window.start.nanoseconds);
            let is_over = |duration: Nanoseconds| elapsed > duration.nanoseconds.into();
            elapsed >= 0 && !window.duration.is_some_and(is_over)
        })
    }
}
