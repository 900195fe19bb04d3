//! An offer of an agent's free resources.

use std::time::Duration;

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
pub(super) struct Domain {
    fault_domain: Option<FaultDomain>,
}

impl Domain {
    /// The names of the region and the zone.
    pub fn names(&self) -> Option<(&str, &str)> {
        let domain = self.fault_domain.as_ref()?;
        Some((&domain.region.name, &domain.zone.name))
    }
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
        self.domain.as_ref()?.names()
    }

    /// Whether the agent is in a maintenance window at this time since the epoch, or will be within the `draining_time`.
    pub fn is_in_maintenance(&self, now: Duration, draining_time: Duration) -> bool {
        self.unavailability.as_ref().is_some_and(|window| {
            let elapsed = now.as_nanos().cast_signed() - i128::from(window.start.nanoseconds);
            let is_over = |duration: Nanoseconds| elapsed > duration.nanoseconds.into();
            elapsed >= -draining_time.as_nanos().cast_signed() && !window.duration.is_some_and(is_over)
        })
    }
}
