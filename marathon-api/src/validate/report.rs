//! Where rules report that they are broken.

use std::fmt::{Debug, Display};

/// A broken rule, regardless of its path: the error, and the values that break it.
pub(super) type Cause = (String, String);

/// Passes each broken rule on, with its path.
pub(super) struct Report<'a>(pub &'a mut dyn FnMut(String, Cause));

impl Report<'_> {
    /// Reports an error unless the rule holds. A stored app can go on breaking the rule for as long as `subject` stays the same.
    pub(super) fn require(
        &mut self,
        holds: bool,
        path: impl Display,
        error: impl Display,
        subject: impl Debug,
    ) {
        if !holds {
            (self.0)(path.to_string(), (error.to_string(), format!("{subject:?}")));
        }
    }

    /// Reports the problem of a value, if it has one.
    pub(super) fn add(&mut self, problem: Option<impl Display>, path: impl Display, subject: impl Debug) {
        if let Some(error) = problem {
            self.require(false, path, error, subject);
        }
    }

    /// Reports a list that is too long, and returns whether it is within the limit.
    pub(super) fn limit(&mut self, path: &str, length: usize, max: usize) -> bool {
        let error = format_args!("has {length} entries, but at most {max} are allowed");
        self.require(length <= max, path, error, path);
        length <= max
    }
}
