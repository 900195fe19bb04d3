//! The strategies for replacing and killing tasks.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Which tasks are killed first, if nothing else distinguishes them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum KillSelection {
    /// Those that were started last.
    #[default]
    YoungestFirst,
    /// Those that were started first.
    OldestFirst,
}

/// The bounds of an upgrade, as fractions of the number of instances.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UpgradeStrategy {
    /// How many additional tasks can run.
    pub maximum_over_capacity: f64,
    /// How many tasks must stay healthy.
    pub minimum_health_capacity: f64,
}

impl Default for UpgradeStrategy {
    fn default() -> Self {
        Self {
            maximum_over_capacity: 1.0,
            minimum_health_capacity: 1.0,
        }
    }
}

/// When the tasks of an unreachable agent are replaced, and when they are forgotten.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum UnreachableStrategy {
    /// After these times.
    #[serde(rename_all = "camelCase")]
    After {
        /// The time until a task is replaced.
        #[serde(default)]
        inactive_after_seconds: u64,
        /// The time until a task is forgotten.
        #[serde(default)]
        expunge_after_seconds: u64,
    },
    /// `disabled`: never.
    Never(String),
}

impl Default for UnreachableStrategy {
    fn default() -> Self {
        Self::After {
            inactive_after_seconds: 0,
            expunge_after_seconds: 0,
        }
    }
}

/// What becomes of a task whose agent is unreachable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    /// It is waited for.
    Awaited,
    /// Another one takes its place, but it can still come back.
    Replaced,
    /// It is forgotten. If it comes back, it is killed.
    Expunged,
}

impl UnreachableStrategy {
    /// What becomes of a task whose agent has been unreachable for this time.
    pub fn decide(&self, time: Duration) -> Absence {
        match self {
            Self::After {
                inactive_after_seconds,
                expunge_after_seconds,
            } if time.as_secs() >= *inactive_after_seconds => {
                if time.as_secs() >= *expunge_after_seconds {
                    Absence::Expunged
                } else {
                    Absence::Replaced
                }
            }
            _ => Absence::Awaited,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_task_is_replaced_and_then_forgotten_while_its_agent_is_unreachable() {
        let after = |inactive: u64, expunge: u64| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
        for (strategy, seconds, expected) in [
            // The default.
            (json!({}), 0, Absence::Expunged),
            (after(0, 60), 0, Absence::Replaced),
            (after(0, 60), 60, Absence::Expunged),
            (after(10, 60), 9, Absence::Awaited),
            (after(10, 60), 10, Absence::Replaced),
            (after(10, 60), 60, Absence::Expunged),
            (after(60, 60), 59, Absence::Awaited),
            (after(60, 60), 60, Absence::Expunged),
            (json!("disabled"), 1_000_000, Absence::Awaited),
        ] {
            let read: UnreachableStrategy = serde_json::from_value(strategy.clone()).unwrap();
            let decided = read.decide(Duration::from_secs(seconds));
            assert_eq!(decided, expected, "{strategy} after {seconds} s");
        }
    }
}
