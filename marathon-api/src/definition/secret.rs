//! Secrets. A definition only names them; their values are files that Marathon reads when it launches a task.

use serde::{Deserialize, Serialize};

use crate::limits::MAX_SECRET_SOURCE_BYTES;

/// The beginning of the Docker labels with the absolute paths of a task's secret files. The task's shell writes these files, so a cloud's
/// slave creates them for a container whose user could not.
pub const SECRET_FILE_LABEL: &str = "io.mesoscloud.secret-file.";

/// A secret that an app declares.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Secret {
    /// The path of its file in the secrets directory.
    pub source: String,
}

impl Secret {
    /// The source as a relative path, unless it could lead out of the secrets directory. Names that begin with two dots also include
    /// those that Kubernetes keeps for itself in a mounted Secret.
    pub fn path(&self) -> Option<&str> {
        let path = self.source.strip_prefix('/').unwrap_or(&self.source);
        let is_name = |name: &str| !matches!(name, "" | ".") && !name.starts_with("..");
        let is_valid = path.len() <= MAX_SECRET_SOURCE_BYTES
            && !path.contains(char::is_control)
            && path.split('/').all(is_name);
        is_valid.then_some(path)
    }
}

/// The use of one of the app's secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretRef {
    /// Its name in `secrets`.
    pub secret: String,
}

/// The value of an environment variable.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum EnvValue {
    /// This text.
    Text(String),
    /// The value of a secret.
    Secret {
        /// Its name in `secrets`.
        secret: String,
    },
}
