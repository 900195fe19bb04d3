//! Something that stands in the way of a takeover, or of the way back.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One reason why a command changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Obstacle {
    /// The id of the app, pod or group that it is about. Without one, it is about the whole Marathon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<String>,
    /// Why, and what to do. It begins in lower case, and does not repeat the id.
    pub reason: String,
    /// Whether it usually passes by itself. Otherwise the user has to act.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_transient: bool,
}

impl Obstacle {
    /// An obstacle that stays until the user acts.
    pub fn lasting(reason: impl Into<String>) -> Self {
        Self {
            app: None,
            reason: reason.into(),
            is_transient: false,
        }
    }

    /// An obstacle that usually passes by itself.
    pub fn transient(reason: impl Into<String>) -> Self {
        Self {
            is_transient: true,
            ..Self::lasting(reason)
        }
    }

    /// The same obstacle, as one of an app, a pod or a group.
    #[must_use]
    pub fn of(self, app: &str) -> Self {
        Self {
            app: Some(app.to_owned()),
            ..self
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.app {
            Some(app) => write!(formatter, "{app}: {}", self.reason),
            None => self.reason.fmt(formatter),
        }
    }
}
