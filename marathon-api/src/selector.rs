//! Selects apps by their labels: `tier==web,!old,side in (a, b)`.

use std::sync::LazyLock;

use regex::Regex;

use super::definition::Labels;

static CONDITION: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^\s*(?:(!?)\s*([^\s=!,()]+)|([^\s=!,()]+)\s*(==|!=)\s*([^\s=!,()]+)|([^\s=!,()]+)\s+(in|notin)\s*\(([^()]*)\))\s*(?:,|$)";
    Regex::new(pattern).expect("a pattern")
});

/// Conditions that all have to be true.
#[derive(Debug)]
pub struct Selector<'a>(Vec<Condition<'a>>);

#[derive(Debug)]
struct Condition<'a> {
    label: &'a str,
    /// One of these, or any if there are none.
    values: Vec<&'a str>,
    is_negated: bool,
}

impl<'a> Selector<'a> {
    pub fn read(text: &'a str) -> Result<Self, String> {
        let (mut conditions, mut rest) = (Vec::new(), text);
        while !rest.trim().is_empty() {
            let Some(found) = CONDITION.captures(rest) else {
                let message = format!("Can not parse label selector {text}. Reason: end of input expected");
                return Err(message);
            };
            let part = |index| found.get(index).map(|part: regex::Match<'a>| part.as_str());
            let label = part(2).or(part(3)).or(part(6)).unwrap_or_default();
            let values = part(5).or(part(8)).into_iter();
            conditions.push(Condition {
                label,
                values: values
                    .flat_map(|values| values.split(',').map(str::trim))
                    .collect(),
                is_negated: part(1) == Some("!") || part(4) == Some("!=") || part(7) == Some("notin"),
            });
            rest = &rest[found.get(0).map_or(rest.len(), |whole| whole.end())..];
        }
        Ok(Self(conditions))
    }

    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|condition| {
            let value = labels.get(condition.label);
            let is_found = value.is_some_and(|value| {
                condition.values.is_empty() || condition.values.contains(&value.as_str())
            });
            is_found != condition.is_negated
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selectors_compare_labels() {
        let labels = [("tier", "web"), ("side", "a")];
        let labels: Labels = labels
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into();
        for (selector, expected) in [
            ("tier==web", Some(true)),
            ("tier == web, side==b", Some(false)),
            ("tier", Some(true)),
            ("!tier", Some(false)),
            ("!other,tier!=db", Some(true)),
            ("side in (a, b)", Some(true)),
            ("side notin (a, b)", Some(false)),
            ("tier=web", None),
            ("side in a", None),
        ] {
            let found = Selector::read(selector).ok();
            assert_eq!(found.map(|found| found.matches(&labels)), expected, "{selector}");
        }
    }
}
