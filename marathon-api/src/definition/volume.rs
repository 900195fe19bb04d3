//! The volumes of a container.

use serde::{Deserialize, Serialize};

use crate::constraint::{Constraint, Operator};

/// A path of the agent, a persistent volume or a secret, which a task finds at `container_path`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Volume {
    /// The mount point.
    pub container_path: String,
    /// The path on the agent. Apps that were stored by an earlier release can have volumes without any source.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_path: Option<String>,
    /// The disk space that each instance keeps on its agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent: Option<PersistentVolume>,
    /// The name of one of the app's secrets, which becomes a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// Whether the task can write to it. A secret has no mode.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<VolumeMode>,
}

/// Whether a task can write to a volume.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum VolumeMode {
    /// Read and write.
    #[default]
    Rw,
    /// Read only.
    Ro,
}

/// A directory on an agent that outlives the tasks which use it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PersistentVolume {
    /// The kind of disk that it is on.
    #[serde(rename = "type")]
    pub kind: DiskKind,
    /// Its size in MiB. On a mount disk, this is the minimum.
    pub size: u32,
    /// The size of the largest mount disk that it may take.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_size: Option<u32>,
    /// Rules for the disk's `path` on the agent.
    pub constraints: Vec<Constraint>,
}

impl PersistentVolume {
    /// Whether the constraints allow a disk with this path.
    pub fn allows(&self, path: &str) -> bool {
        let mut constraints = self.constraints.iter();
        constraints.all(|constraint| constraint.matches(path) == (constraint.operator == Operator::Like))
    }
}

/// The kinds of an agent's disks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DiskKind {
    /// The one with the agent's work directory.
    #[default]
    Root,
    /// A further one that volumes share.
    Path,
    /// A further one that a single volume takes as a whole.
    Mount,
}

/// What the API shows for every app with persistent volumes. No version of Marathon has done anything but wait for their agents.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Residency {
    relaunch_escalation_timeout_seconds: u64,
    task_lost_behavior: String,
}

impl Default for Residency {
    fn default() -> Self {
        Self {
            relaunch_escalation_timeout_seconds: 3600,
            task_lost_behavior: "WAIT_FOREVER".to_owned(),
        }
    }
}
