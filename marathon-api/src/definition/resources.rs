//! The limits of a task's resources.

use std::fmt;

use serde::de::{self, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

const UNLIMITED: &str = "unlimited";

/// How much a task can use at most. Without a limit, that is what the app requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ResourceLimits {
    /// The limit of CPUs.
    #[serde(deserialize_with = "limit_or_none", skip_serializing_if = "Option::is_none")]
    pub cpus: Option<Limit>,
    /// The limit of memory, in MiB.
    #[serde(deserialize_with = "limit_or_none", skip_serializing_if = "Option::is_none")]
    pub mem: Option<Limit>,
}

/// The limit of one resource.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Limit {
    /// All that the agent has.
    Unlimited,
    /// This amount.
    Amount(f64),
}

impl Serialize for Limit {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Unlimited => serializer.serialize_str(UNLIMITED),
            Self::Amount(amount) => serializer.serialize_f64(*amount),
        }
    }
}

/// An earlier release stored any JSON as a limit. What is no limit is skipped without recursion, because it can be nested more deeply
/// than the parser allows.
fn limit_or_none<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Limit>, D::Error> {
    deserializer.deserialize_any(LimitVisitor)
}

struct LimitVisitor;

#[allow(clippy::cast_precision_loss)] // Amounts are floating-point numbers in Mesos too.
impl<'de> Visitor<'de> for LimitVisitor {
    type Value = Option<Limit>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "a number or {UNLIMITED:?}")
    }

    fn visit_f64<E: de::Error>(self, amount: f64) -> Result<Self::Value, E> {
        Ok(Some(Limit::Amount(amount)))
    }

    fn visit_u64<E: de::Error>(self, amount: u64) -> Result<Self::Value, E> {
        self.visit_f64(amount as f64)
    }

    fn visit_i64<E: de::Error>(self, amount: i64) -> Result<Self::Value, E> {
        self.visit_f64(amount as f64)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        Ok(text.eq_ignore_ascii_case(UNLIMITED).then_some(Limit::Unlimited))
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
        Ok(None)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Self::Value, A::Error> {
        IgnoredAny.visit_seq(list).map(|_| None)
    }

    fn visit_map<A: MapAccess<'de>>(self, object: A) -> Result<Self::Value, A::Error> {
        IgnoredAny.visit_map(object).map(|_| None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn anything_that_was_stored_as_a_limit_can_be_read() {
        let deep = "[".repeat(200) + &"]".repeat(200);
        for (stored, expected) in [
            ("2", Some(Limit::Amount(2.0))),
            ("0.5", Some(Limit::Amount(0.5))),
            (r#""unlimited""#, Some(Limit::Unlimited)),
            (r#""much""#, None),
            ("true", None),
            (r#"{"a": [null]}"#, None),
            (&deep, None),
        ] {
            let text = format!(r#"{{"cpus": {stored}, "mem": 64, "other": {stored}}}"#);
            let limits: ResourceLimits = serde_json::from_str(&text).unwrap();
            assert_eq!(
                (limits.cpus, limits.mem),
                (expected, Some(Limit::Amount(64.0))),
                "{stored}"
            );
        }
    }
}
