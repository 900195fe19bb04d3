//! Messages between the processes of this project. They may belong to different releases, because a newer operator keeps the pods of an
//! older one, with their agents and guards.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A message, written and read as JSON.
pub trait Message: Serialize + DeserializeOwned {
    /// Increased if older readers would misunderstand the message; they then ignore it. They need another message that they understand,
    /// under its own name, for as long as their pods exist. A new field does not need a new version, because readers ignore unknown fields.
    const VERSION: u32;
}

/// Why a message was not understood.
#[derive(Debug, Error)]
pub enum Error {
    /// It is invalid or incomplete.
    #[error("the message does not have the expected format: {0}")]
    Malformed(#[from] serde_json::Error),
    /// It was written for a newer release.
    #[error("it has version {version}, but this release supports only versions up to {newest}")]
    TooNew {
        /// The message's version.
        version: u32,
        /// The newest supported version.
        newest: u32,
    },
}

/// The first release wrote no version.
fn first_version() -> u32 {
    1
}

#[derive(Deserialize)]
struct Version {
    #[serde(default = "first_version")]
    version: u32,
}

/// Reads a message.
pub fn read<M: Message>(json: &[u8]) -> Result<M, Error> {
    let Version { version } = serde_json::from_slice(json)?;
    if version > M::VERSION {
        let newest = M::VERSION;
        return Err(Error::TooNew { version, newest });
    }
    Ok(serde_json::from_slice(json)?)
}

/// Writes a message, with its version.
pub fn write<M: Message>(message: &M) -> String {
    #[derive(Serialize)]
    struct Versioned<'a, M> {
        version: u32,
        #[serde(flatten)]
        message: &'a M,
    }
    let versioned = Versioned {
        version: M::VERSION,
        message,
    };
    // Messages are plain structs, which always are JSON.
    serde_json::to_string_pretty(&versioned).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cloud::votes::Votes;

    #[test]
    fn a_newer_version_is_not_guessed_at() {
        let of_version = |version| json!({"version": version, "voting": 2, "quorum": 2, "since": "today"});
        let read = |version| read::<Votes>(of_version(version).to_string().as_bytes());
        assert!(read(1).is_ok());
        assert_eq!(
            read(2).unwrap_err().to_string(),
            "it has version 2, but this release supports only versions up to 1"
        );
    }
}
