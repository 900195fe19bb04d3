//! What several messages consist of.

use serde::{Deserialize, Serialize};

/// The id of a framework, an agent, an offer or a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Id {
    pub value: String,
}

impl From<&String> for Id {
    fn from(value: &String) -> Self {
        Self { value: value.clone() }
    }
}

/// A duration, or a time since the epoch.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Nanoseconds {
    pub nanoseconds: i64,
}

/// Both ends are included.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Range {
    pub begin: u64,
    pub end: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Ranges {
    #[serde(default)]
    pub range: Vec<Range>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Scalar {
    pub value: f64,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Set {
    #[serde(default)]
    pub item: Vec<String>,
}

/// An amount of CPUs, memory or disk as Mesos counts it: in thousandths.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount(pub u64);

impl From<f64> for Amount {
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // The cast saturates.
    fn from(value: f64) -> Self {
        Self((value * 1000.0).round() as u64)
    }
}

impl From<Amount> for f64 {
    #[allow(clippy::cast_precision_loss)] // No agent has 2^52 thousandths of anything.
    fn from(amount: Amount) -> Self {
        amount.0 as Self / 1000.0
    }
}
