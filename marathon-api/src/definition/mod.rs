//! The parts of an app's definition. The API shows them in their serde form, which leaves out most fields that have their default.

mod checks;
mod container;
mod network;
mod resources;
mod strategy;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::checks::{CheckProtocol, CommandValue, HealthCheck, IpProtocol, ReadinessCheck, Scheme};
pub use self::container::{Container, ContainerKind, Docker, Fetch, Parameter, Volume, VolumeMode};
pub use self::network::{Labels, Network, NetworkMode, PortDefinition, PortMapping, PortProtocol};
pub use self::resources::{Limit, ResourceLimits};
pub use self::strategy::{Absence, KillSelection, UnreachableStrategy, UpgradeStrategy};
use crate::error::{ValidationError, excerpt};

/// When an app was last changed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct VersionInfo {
    /// The last change of any kind.
    pub last_scaling_at: String,
    /// The last change that replaces the tasks.
    pub last_config_change_at: String,
}

/// Whether a field can be left out.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Deserializes an object of the API that has passed its schema.
pub fn read<T: DeserializeOwned>(object: Value) -> Result<T, ValidationError> {
    serde_json::from_value(object).map_err(|error| ValidationError::invalid_json("/", &excerpt(error)))
}

/// Removes the fields that are null, everywhere. They mean the same as fields that are left out.
pub fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let given = fields.into_iter().filter(|(_, value)| !value.is_null());
            given.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        Value::Array(values) => values.into_iter().map(without_nulls).collect(),
        value => value,
    }
}
