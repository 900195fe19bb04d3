//! What a check has found.

use std::fmt::{self, Display, Formatter};

use crate::output::text::escaped;

/// A sentence, and for everything that is not as it should be, another one that explains it or says what to do.
#[derive(Debug, PartialEq)]
pub enum Finding {
    /// As it should be.
    Good(String),
    /// A cloud works nevertheless, or may.
    Doubt(String, String),
    /// It keeps a cloud from working.
    Bad(String, String),
}

impl Finding {
    /// Nobody can say, for this reason.
    pub fn unknown(what: &str, why: &str) -> Self {
        Self::Doubt(format!("not known: {what}"), why.to_owned())
    }
}

impl Display for Finding {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let (mark, what, more) = match self {
            Self::Good(what) => return write!(formatter, "✓ {}", escaped(what)),
            Self::Doubt(what, more) => ('!', what, more),
            Self::Bad(what, more) => ('✗', what, more),
        };
        write!(formatter, "{mark} {}\n  {}", escaped(what), escaped(more))
    }
}
