//! Constraints, which say on which agents an app's tasks can run.

use serde::{Deserialize, Serialize};

use crate::pattern;

/// What a constraint demands of its field.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Operator {
    /// No two tasks have the same value.
    Unique,
    /// All tasks have the same value, or the given one.
    Cluster,
    /// The tasks are spread evenly over the values.
    GroupBy,
    /// The value matches a regular expression.
    Like,
    /// The value does not match a regular expression.
    Unlike,
    /// At most so many tasks have the same value.
    MaxPer,
    /// The value is the given one.
    Is,
}

impl Operator {
    const ALL: [Self; 7] = [
        Self::Unique,
        Self::Cluster,
        Self::GroupBy,
        Self::Like,
        Self::Unlike,
        Self::MaxPer,
        Self::Is,
    ];

    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unique => "UNIQUE",
            Self::Cluster => "CLUSTER",
            Self::GroupBy => "GROUP_BY",
            Self::Like => "LIKE",
            Self::Unlike => "UNLIKE",
            Self::MaxPer => "MAX_PER",
            Self::Is => "IS",
        }
    }

    /// The operator with this name, in any letter case.
    pub fn from_name(name: &str) -> Option<Self> {
        let mut operators = Self::ALL.into_iter();
        operators.find(|operator| operator.name().eq_ignore_ascii_case(name))
    }
}

/// `[field, operator]` or `[field, operator, value]`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct Constraint {
    /// The name of an agent's attribute, or one such as `hostname`.
    pub field: String,
    /// What is demanded of it.
    pub operator: Operator,
    value: Option<String>,
}

impl Constraint {
    /// The value, unless it is missing or empty.
    pub fn value(&self) -> Option<&str> {
        self.value.as_deref().filter(|value| !value.is_empty())
    }

    /// The value of `MAX_PER` or `GROUP_BY`.
    pub fn number(&self) -> Option<usize> {
        self.value()?.parse().ok()
    }

    /// Whether the value, as a regular expression, matches the whole text. If that takes too long to decide, the result is the one that
    /// rules the agent out.
    pub fn matches(&self, text: &str) -> bool {
        self.value()
            .is_some_and(|source| pattern::matches(source, text).unwrap_or(self.operator == Operator::Unlike))
    }

    /// Removes an empty value that the operator does not accept. Early versions allow it, and it means nothing.
    pub(crate) fn drop_empty_value(&mut self) {
        if matches!(self.operator, Operator::Unique | Operator::GroupBy) {
            self.value.take_if(|value| value.is_empty());
        }
    }

    /// Why a new constraint cannot be like this (`SchedulingValidation.scala`).
    pub(crate) fn problem(&self) -> Option<String> {
        let has_number = self.number().is_some_and(|number| i32::try_from(number).is_ok());
        let is_text = |byte: u8| byte.is_ascii_alphanumeric() || b"_/.-".contains(&byte);
        let error = match (self.operator, self.value.as_deref()) {
            _ if self.field.is_empty() => "missing field for constraint declaration",
            (Operator::Unique, Some(_)) => "UNIQUE does not accept a value",
            (Operator::Like | Operator::Unlike, None | Some("")) => {
                "LIKE and UNLIKE require a non-empty, regular expression value"
            }
            (Operator::Like | Operator::Unlike, Some(source)) => return pattern::problem(source),
            (Operator::MaxPer, _) if !has_number => "MAX_PER requires an integer value",
            (Operator::GroupBy, Some(_)) if !has_number => {
                "GROUP BY must define an integer value or else no value at all"
            }
            (Operator::Is, None) => "IS requires a value",
            (Operator::Is, Some(value)) if !value.bytes().all(is_text) => {
                "IS only supports Mesos text and float values (see http://mesos.apache.org/documentation/latest/attributes-resources/)"
            }
            _ => return None,
        };
        Some(error.to_owned())
    }
}

impl TryFrom<Vec<String>> for Constraint {
    type Error = &'static str;

    fn try_from(words: Vec<String>) -> Result<Self, Self::Error> {
        let mut words = words.into_iter();
        let (Some(field), Some(name), value, None) = (words.next(), words.next(), words.next(), words.next())
        else {
            return Err("Each constraint must have either 2 or 3 fields");
        };
        let operator = Operator::from_name(&name).ok_or(
            "operator must be one of the following UNIQUE, CLUSTER, GROUP_BY, LIKE, MAX_PER, UNLIKE or IS",
        )?;
        Ok(Self {
            field,
            operator,
            value,
        })
    }
}

impl From<Constraint> for Vec<String> {
    fn from(constraint: Constraint) -> Self {
        let mut words = vec![constraint.field, constraint.operator.name().to_owned()];
        words.extend(constraint.value);
        words
    }
}
