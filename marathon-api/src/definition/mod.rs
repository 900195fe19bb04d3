//! The parts of an app's definition. The API shows them in their serde form, which leaves out most fields that have their default.

mod checks;
mod container;
mod network;
mod resources;
mod secret;
mod strategy;
mod volume;

use serde::{Deserialize, Serialize};

pub use self::checks::{CheckProtocol, CommandValue, HealthCheck, IpProtocol, ReadinessCheck, Scheme};
pub use self::container::{Container, ContainerKind, Docker, Fetch, Parameter};
pub use self::network::{Labels, Network, NetworkMode, PortDefinition, PortMapping, PortProtocol};
pub use self::resources::{Limit, ResourceLimits};
pub use self::secret::{EnvValue, SECRET_FILE_LABEL, Secret, SecretRef};
pub use self::strategy::{Absence, KillSelection, UnreachableStrategy, UpgradeStrategy};
pub use self::volume::{DiskKind, PersistentVolume, Residency, Volume, VolumeMode};

/// When an app was last changed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct VersionInfo {
    /// The last change of any kind.
    pub last_scaling_at: String,
    /// The last change that replaces the tasks.
    pub last_config_change_at: String,
}
