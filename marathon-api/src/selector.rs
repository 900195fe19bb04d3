//! Selects apps by their labels: `tier==web, owner, side notin (a, b)` (`LabelSelectorParsers.scala`).
//!
//! Names and values consist of ASCII letters, digits and `-_.`. Any other character needs a backslash before it.

use crate::definition::Labels;
use crate::error::excerpt;
use crate::limits::MAX_SELECTOR_BYTES;

/// Conditions that must all be true.
#[derive(Debug)]
pub struct Selector(Vec<Condition>);

/// A condition for a label. It is never true for an app that lacks the label.
#[derive(Debug)]
struct Condition {
    label: String,
    values: Vec<String>,
    /// Whether the label must have one of the values, or none of them.
    is_member: bool,
}

impl Selector {
    /// Parses a selector. The error is the message for the client.
    pub fn read(text: &str) -> Result<Self, String> {
        let error =
            |reason: &str| format!("Can not parse label selector {}. Reason: {reason}", excerpt(text));
        if text.len() > MAX_SELECTOR_BYTES {
            return Err(error(&format!("it can have at most {MAX_SELECTOR_BYTES} bytes")));
        }
        let mut parser = Parser(text);
        let conditions = parser.list(Parser::condition);
        if parser.0.trim_ascii().is_empty() {
            Ok(Self(conditions))
        } else {
            Err(error("end of input expected"))
        }
    }

    /// Whether an app with these labels is selected.
    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|condition| {
            let value = labels.get(&condition.label);
            value.is_some_and(|value| condition.values.contains(value) == condition.is_member)
        })
    }
}

/// The text that is not parsed yet. Whitespace is allowed before each token.
struct Parser<'a>(&'a str);

impl Parser<'_> {
    fn condition(&mut self) -> Option<Condition> {
        let label = self.term()?;
        let mut operators = ["==", "!=", "in", "notin"].into_iter();
        let operator = operators.find(|operator| self.token(operator).is_some());
        let values = match operator {
            None => Vec::new(),
            Some("==" | "!=") => vec![self.term()?],
            Some(_) => {
                self.token("(")?;
                let values = self.list(Self::term);
                self.token(")")?;
                values
            }
        };
        let is_member = matches!(operator, Some("==" | "in"));
        Some(Condition {
            label,
            values,
            is_member,
        })
    }

    /// Parses as many items as possible, with commas between them.
    fn list<T>(&mut self, item: fn(&mut Self) -> Option<T>) -> Vec<T> {
        let mut items = Vec::new();
        loop {
            let start = self.0;
            let is_separated = items.is_empty() || self.token(",").is_some();
            let Some(next) = is_separated.then(|| item(self)).flatten() else {
                self.0 = start;
                return items;
            };
            items.push(next);
        }
    }

    fn token(&mut self, token: &str) -> Option<()> {
        self.0 = self.0.trim_ascii_start().strip_prefix(token)?;
        Some(())
    }

    fn term(&mut self) -> Option<String> {
        let (mut term, mut characters) = (String::new(), self.0.trim_ascii_start().chars());
        loop {
            match characters.next() {
                Some('\\') => term.push(characters.next()?),
                Some(next) if next.is_ascii_alphanumeric() || "-_.".contains(next) => term.push(next),
                _ => return (!term.is_empty()).then_some(term),
            }
            self.0 = characters.as_str();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selectors_compare_the_labels_that_an_app_has() {
        let labels = [("tier", "web"), ("side", "a"), ("a b", "c,d")];
        let labels: Labels = labels
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        let long = "a".repeat(MAX_SELECTOR_BYTES + 1);
        for (selector, expected) in [
            ("", Some(true)),
            ("tier", Some(true)),
            ("other", Some(false)),
            ("tier==web", Some(true)),
            (" tier == web , side==b ", Some(false)),
            ("tier!=db,side", Some(true)),
            ("tier!=web", Some(false)),
            ("other!=web", Some(false)),
            ("side in (a, b)", Some(true)),
            ("side in()", Some(false)),
            ("side notin (a, b)", Some(false)),
            ("side notin (b)", Some(true)),
            ("other notin (b)", Some(false)),
            (r"a\ b==c\,d", Some(true)),
            ("!tier", None),
            ("x.y/z==1", None),
            ("tier=web", None),
            ("tier==", None),
            ("tier,", None),
            ("tier side", None),
            ("tier\\", None),
            ("side in a", None),
            ("side in (a,)", None),
            (&long, None),
        ] {
            let found = Selector::read(selector).ok();
            assert_eq!(found.map(|found| found.matches(&labels)), expected, "{selector}");
        }
    }
}
