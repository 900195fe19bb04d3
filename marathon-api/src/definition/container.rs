//! Containers, and the files in them.

use serde::{Deserialize, Serialize};

use super::network::PortMapping;
use super::secret::SecretRef;
use super::volume::Volume;

/// The container of each task.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Container {
    /// The containerizer.
    #[serde(rename = "type")]
    pub kind: ContainerKind,
    /// The image. Only the Mesos containerizer can do without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub docker: Option<Docker>,
    /// Paths of the agent, persistent volumes and secrets.
    pub volumes: Vec<Volume>,
    /// The ports, unless the app is on the host's network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_mappings: Option<Vec<PortMapping>>,
}

/// The containerizer that runs a task.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ContainerKind {
    /// The Docker daemon.
    #[default]
    Docker,
    /// Mesos itself.
    Mesos,
}

/// A Docker image with its options.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Docker {
    /// The name of the image.
    pub image: String,
    /// Whether the container is privileged. Only the Docker containerizer supports it.
    pub privileged: bool,
    /// Further options of `docker run`.
    pub parameters: Vec<Parameter>,
    /// Whether the image is pulled even if the agent has it.
    pub force_pull_image: bool,
    /// The secret with the `config.json` for the image's registry. Only the Mesos containerizer supports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_config: Option<SecretRef>,
}

/// An option of `docker run`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Parameter {
    /// The option without its dashes.
    pub key: String,
    /// Its argument.
    pub value: String,
}

/// A file that Mesos puts into the sandbox before a task starts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Fetch {
    /// The source.
    pub uri: String,
    /// Whether an archive is unpacked.
    pub extract: bool,
    /// Whether the file is made executable.
    pub executable: bool,
    /// Whether the agent keeps it for other tasks.
    pub cache: bool,
    /// Its path in the sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dest_path: Option<String>,
}

impl Default for Fetch {
    fn default() -> Self {
        Self {
            uri: String::new(),
            extract: true,
            executable: false,
            cache: false,
            dest_path: None,
        }
    }
}
