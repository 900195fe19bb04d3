//! Constraints, which say on which agents an app's tasks can run.

use std::sync::OnceLock;

use regex::Regex;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::error::ValidationError;

/// What a constraint demands of its field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operator {
    Unique,
    Cluster,
    GroupBy,
    Like,
    Unlike,
    MaxPer,
    Is,
}

const OPERATORS: [(&str, Operator); 7] = [
    ("UNIQUE", Operator::Unique),
    ("CLUSTER", Operator::Cluster),
    ("GROUP_BY", Operator::GroupBy),
    ("LIKE", Operator::Like),
    ("UNLIKE", Operator::Unlike),
    ("MAX_PER", Operator::MaxPer),
    ("IS", Operator::Is),
];

/// `[field, operator]` or `[field, operator, value]`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct Constraint {
    pub field: String,
    pub operator: Operator,
    value: Option<String>,
    /// The value as a regular expression. It is compiled at its first use.
    pattern: OnceLock<Option<Regex>>,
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

    /// Whether the value, as a regular expression, matches the whole text.
    pub fn matches(&self, text: &str) -> bool {
        let compile = || Regex::new(&format!("^(?:{})$", self.value()?)).ok();
        let pattern = self.pattern.get_or_init(compile).as_ref();
        pattern.is_some_and(|pattern| pattern.is_match(text))
    }

    fn check(&self) -> Result<(), &'static str> {
        match (self.operator, self.value.as_deref()) {
            (Operator::Unique, Some(_)) => Err("UNIQUE does not accept a value"),
            (Operator::Like | Operator::Unlike, None | Some("")) => {
                Err("LIKE and UNLIKE require a non-empty, regular expression value")
            }
            (Operator::Like | Operator::Unlike, Some(value)) if Regex::new(value).is_err() => {
                Err("is not a valid regular expression")
            }
            (Operator::MaxPer, _) if self.number().is_none() => Err("MAX_PER requires a number as its value"),
            (Operator::GroupBy, _) if self.value().is_some() && self.number().is_none() => {
                Err("GROUP_BY accepts only a number as its value")
            }
            (Operator::Is, None) => Err("IS requires a value"),
            _ => Ok(()),
        }
    }
}

impl PartialEq for Constraint {
    fn eq(&self, other: &Self) -> bool {
        (&self.field, self.operator, &self.value) == (&other.field, other.operator, &other.value)
    }
}

impl TryFrom<Vec<String>> for Constraint {
    type Error = &'static str;

    fn try_from(words: Vec<String>) -> Result<Self, Self::Error> {
        let mut words = words.into_iter();
        let (Some(field), Some(name), value, None) = (words.next(), words.next(), words.next(), words.next())
        else {
            return Err("a constraint is [field, operator] or [field, operator, value]");
        };
        let (_, operator) = OPERATORS.into_iter().find(|(known, _)| *known == name).ok_or(
            "operator must be one of the following UNIQUE, CLUSTER, GROUP_BY, LIKE, MAX_PER, UNLIKE or IS",
        )?;
        Ok(Self {
            field,
            operator,
            value,
            pattern: OnceLock::new(),
        })
    }
}

impl From<Constraint> for Vec<String> {
    fn from(constraint: Constraint) -> Self {
        let names = OPERATORS
            .into_iter()
            .filter(|(_, operator)| *operator == constraint.operator);
        let name = names.map(|(name, _)| name.to_owned());
        [constraint.field]
            .into_iter()
            .chain(name)
            .chain(constraint.value)
            .collect()
    }
}

/// Checks the constraints in a request.
pub(crate) fn check_all(app: &Value) -> Result<(), ValidationError> {
    for words in app["constraints"].as_array().into_iter().flatten() {
        let words = Vec::<String>::deserialize(words).unwrap_or_default();
        let checked = Constraint::try_from(words).and_then(|constraint| constraint.check());
        checked.map_err(|error| ValidationError::invalid("/constraints", error))?;
    }
    Ok(())
}
