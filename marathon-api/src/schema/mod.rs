//! The JSON that the API can read. A schema knows nothing of stored apps, so it only rejects what none of them can have.

mod kind;
mod types;

use std::collections::HashSet;

use serde_json::Value;

pub use self::kind::Kind;
use crate::constraint::Operator;
use crate::error::{ValidationError, excerpt};
use crate::limits::{MAX_PATTERN_SIZE, MAX_REQUEST_PATTERN_SIZE};
use crate::pattern;
use crate::support::check_support;

/// An app, or an update of one.
pub const APP: Schema = Schema(Body::App);
/// A list of apps or updates.
pub const APPS: Schema = Schema(Body::Apps);
/// An update of a group, with the apps and groups in it.
pub const GROUP: Schema = Schema(Body::Group);

/// The schema of a request's body.
#[derive(Debug, Clone, Copy)]
pub struct Schema(Body);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Body {
    App,
    Apps,
    Group,
}

impl Schema {
    /// Rejects unsupported features, then JSON of the wrong shape, and then a body whose regular expressions would take too long to
    /// compile. Fields that are null count as left out, and unknown ones are ignored.
    pub fn check(self, body: &Value) -> Result<(), ValidationError> {
        if self.0 == Body::Apps && !body.is_array() {
            return Err(ValidationError::invalid_json("/", "error.expected.jsarray"));
        }
        if self.0 != Body::Apps && !body.is_object() {
            let error = format!("{} is not an object", excerpt(body));
            return Err(ValidationError::invalid_json("/id", &error));
        }
        self.each_definition(body, &mut check_support)?;
        ValidationError::unless_readable(&self.kind().violations(body))?;
        let mut budget = PatternBudget::default();
        self.each_definition(body, &mut |definition| budget.charge(definition))
    }

    /// Checks a body, and copies its known fields in the spelling that serde expects.
    pub(crate) fn read(self, body: &Value) -> Result<Value, ValidationError> {
        self.check(body)?;
        Ok(self.kind().canonical(body))
    }

    /// The fields of such a body, and what they contain.
    pub fn kind(self) -> &'static Kind {
        match self.0 {
            Body::App => &types::APP,
            Body::Apps => &types::APPS,
            Body::Group => &types::GROUP,
        }
    }

    /// Calls `check` for each app and group in a body, up to the first error.
    fn each_definition<'a>(
        self,
        body: &'a Value,
        check: &mut impl FnMut(&'a Value) -> Result<(), ValidationError>,
    ) -> Result<(), ValidationError> {
        let lists: &[(&str, &Value, Self)] = match self.0 {
            Body::App => &[],
            Body::Apps => &[("", body, APP)],
            Body::Group => &[("/apps", &body["apps"], APP), ("/groups", &body["groups"], GROUP)],
        };
        if body.is_object() {
            check(body)?;
        }
        for (path, list, schema) in lists {
            for (index, inner) in list.as_array().into_iter().flatten().enumerate() {
                let checked = schema.each_definition(inner, check);
                checked.map_err(|error| error.within(&format!("{path}({index})")))?;
            }
        }
        Ok(())
    }
}

/// The distinct regular expressions of a request, each of which is compiled once.
#[derive(Default)]
struct PatternBudget<'a> {
    seen: HashSet<&'a str>,
    size: usize,
}

impl<'a> PatternBudget<'a> {
    fn charge(&mut self, app: &'a Value) -> Result<(), ValidationError> {
        let volumes = app["container"]["volumes"].as_array().into_iter().flatten();
        let constrained = volumes.map(|volume| &volume["persistent"]).chain([app]);
        for words in constrained
            .filter_map(|it| it["constraints"].as_array())
            .flatten()
        {
            let operator = words[1].as_str().and_then(Operator::from_name);
            if let (Some(Operator::Like | Operator::Unlike), Some(source)) = (operator, words[2].as_str())
                && self.seen.insert(source)
            {
                // A larger one is rejected without being compiled.
                self.size += pattern::size(source).min(MAX_PATTERN_SIZE);
            }
            if self.size > MAX_REQUEST_PATTERN_SIZE {
                let error = format!(
                    "the regular expressions of one request can have a total size of at most {MAX_REQUEST_PATTERN_SIZE}; send fewer of \
                     them at a time"
                );
                return Err(ValidationError::invalid("/constraints", &error));
            }
        }
        Ok(())
    }
}
