//! Why a definition is rejected, in the original's words.

use serde::Serialize;

/// A definition that cannot be read, or that breaks a rule. It serializes as the body of the API's response.
#[derive(Debug, Serialize, thiserror::Error)]
#[error("{message}")]
pub struct ValidationError {
    pub message: &'static str,
    #[serde(rename = "details")]
    pub violations: Vec<Violation>,
}

/// What is wrong with one field.
#[derive(Debug, Clone, Serialize)]
pub struct Violation {
    pub path: String,
    pub errors: Vec<String>,
}

impl Violation {
    pub fn new(path: impl Into<String>, error: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            errors: vec![error.into()],
        }
    }
}

const UNREADABLE: &str = "Invalid JSON";
const INVALID: &str = "Object is not valid";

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

    fn unless_empty(message: &'static str, violations: &[Violation]) -> Result<(), Self> {
        match violations {
            [] => Ok(()),
            violations => Err(Self {
                message,
                violations: violations.to_vec(),
            }),
        }
    }

    /// The same error for a definition that is at this place of a larger one.
    #[must_use]
    pub fn within(mut self, place: &str) -> Self {
        for violation in &mut self.violations {
            violation.path = format!("{place}{}", violation.path.trim_end_matches('/'));
        }
        self
    }
}
