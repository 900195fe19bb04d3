//! Marathon's `/v2/info`.

use serde::Deserialize;

/// The longest id of a framework. Mesos' own have 41 characters.
const MAX_ID_BYTES: usize = 128;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Info {
    #[serde(default)]
    pub version: String,
    framework_id: Option<String>,
}

impl Info {
    pub const PATH: &str = "/v2/info";

    /// The id with which Marathon has registered. It becomes a part of the status and of a command in a message.
    pub fn framework(self) -> Option<String> {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        let id = self.framework_id;
        id.filter(|id| (1..=MAX_ID_BYTES).contains(&id.len()) && id.chars().all(is_allowed))
    }
}
