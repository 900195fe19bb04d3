//! Why a definition is rejected, in the original's words.

use std::fmt::{self, Display, Write};

use serde::Serialize;
use serde_json::Value;

use crate::limits::{MAX_QUOTED_BYTES, MAX_VIOLATIONS};

const UNREADABLE: &str = "Invalid JSON";
const INVALID: &str = "Object is not valid";

/// A definition that cannot be read, or that breaks a rule. It serializes as the body of the API's response.
#[derive(Debug, Serialize, thiserror::Error)]
#[error("{message}")]
pub struct ValidationError {
    /// Which of the two it is.
    pub message: &'static str,
    /// One entry for each field that is wrong.
    #[serde(rename = "details")]
    pub violations: Vec<Violation>,
}

/// The errors of one field.
#[derive(Debug, Clone, Serialize)]
pub struct Violation {
    /// The field, such as `/container/volumes(0)/mode`.
    pub path: String,
    /// What is wrong with it.
    pub errors: Vec<String>,
}

impl Violation {
    /// A field with one error.
    pub fn new(path: impl Into<String>, error: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            errors: vec![error.into()],
        }
    }

    /// The violation of an object at `path` that lacks a required field.
    pub(crate) fn missing(path: &str, field: &str, object: &Value) -> Self {
        Self::new(format!("{path}/{field}"), undefined(field, object))
    }
}

impl ValidationError {
    /// The error for JSON that is no such definition.
    pub fn invalid_json(path: &str, error: &str) -> Self {
        Self {
            message: UNREADABLE,
            violations: vec![Violation::new(path, error)],
        }
    }

    /// The error for a definition that breaks a rule.
    pub fn invalid(path: &str, error: &str) -> Self {
        Self {
            message: INVALID,
            violations: vec![Violation::new(path, error)],
        }
    }

    /// Fails like [`Self::invalid_json`] if there is a violation.
    pub fn unless_readable(violations: &[Violation]) -> Result<(), Self> {
        Self::unless_empty(UNREADABLE, violations)
    }

    /// Fails like [`Self::invalid`] if there is a violation.
    pub fn unless_valid(violations: &[Violation]) -> Result<(), Self> {
        Self::unless_empty(INVALID, violations)
    }

    fn unless_empty(message: &'static str, found: &[Violation]) -> Result<(), Self> {
        let mut violations: Vec<Violation> = Vec::new();
        for violation in found.iter().take(MAX_VIOLATIONS) {
            match violations.iter_mut().find(|other| other.path == violation.path) {
                Some(other) => other.errors.extend_from_slice(&violation.errors),
                None => violations.push(violation.clone()),
            }
        }
        if violations.is_empty() {
            Ok(())
        } else {
            Err(Self { message, violations })
        }
    }

    /// Prefixes the path of each violation with `place`.
    #[must_use]
    pub fn within(mut self, place: &str) -> Self {
        for violation in &mut self.violations {
            violation.path = format!("{place}{}", violation.path.trim_end_matches('/'));
        }
        self
    }
}

/// The error of an object that lacks a required field.
pub(crate) fn undefined(field: &str, object: &Value) -> String {
    format!("'{field}' is undefined on object: {}", excerpt(object))
}

/// The beginning of a value from a request, for an error message. The rest is not even formatted.
pub fn excerpt(value: impl Display) -> String {
    struct Excerpt(String);

    impl Write for Excerpt {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            let end = text.floor_char_boundary(MAX_QUOTED_BYTES - self.0.len());
            self.0.push_str(&text[..end]);
            if end == text.len() {
                Ok(())
            } else {
                Err(fmt::Error)
            }
        }
    }

    let mut excerpt = Excerpt(String::new());
    if write!(excerpt, "{value}").is_err() {
        excerpt.0.push('…');
    }
    excerpt.0
}
