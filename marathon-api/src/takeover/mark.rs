//! The node in ZooKeeper that says whose data counts.

use serde::{Deserialize, Serialize};

/// The name of the node, below Marathon's path. It contains a [`Mark`] as a [record](crate::stored::record). An empty node means the same as none.
pub const MARK_NODE: &str = "takeover";

/// How far a takeover has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The original's data counts, and there is no import that could be committed. Records below `mesoscloud` mean nothing.
    Void,
    /// The original's data counts, and an import is stored. Records below `mesoscloud` mean nothing.
    Prepared,
    /// The original is fenced, and the records below `mesoscloud` count. Those below `state` are kept for the way back.
    Committed,
}

/// The content of [`MARK_NODE`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// How far the takeover has come.
    pub phase: Phase,
    /// What the fence has replaced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub storage_version: Vec<u8>,
}

impl From<Phase> for Mark {
    fn from(phase: Phase) -> Self {
        Self {
            phase,
            storage_version: Vec::new(),
        }
    }
}
