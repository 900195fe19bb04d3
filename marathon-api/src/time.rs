//! Timestamps in Marathon's format: `2016-04-01T12:00:00.000Z`.

use std::ops::Add;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A point in time, which is written with a precision of milliseconds.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(jiff::Timestamp);

impl Timestamp {
    /// The beginning of 1970.
    pub const EPOCH: Self = Self(jiff::Timestamp::UNIX_EPOCH);

    /// The time of the system's clock.
    pub fn now() -> Self {
        Self(jiff::Timestamp::now())
    }

    /// How long ago this was; zero when it is in the future.
    pub fn elapsed(self) -> Duration {
        Self::now().since(self)
    }

    /// The time from an earlier one to this; zero when the other one is later.
    pub fn since(self, earlier: Self) -> Duration {
        let elapsed = self.0.duration_since(earlier.0);
        elapsed.try_into().unwrap_or_default()
    }
}

impl FromStr for Timestamp {
    type Err = jiff::Error;
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

impl Add<Duration> for Timestamp {
    type Output = Self;
    fn add(self, other: Duration) -> Self {
        Self(self.0.checked_add(other).unwrap_or(jiff::Timestamp::MAX))
    }
}

impl std::fmt::Display for Timestamp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:.3}", self.0)
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Timestamp {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map(Self).map_err(serde::de::Error::custom)
    }
}
