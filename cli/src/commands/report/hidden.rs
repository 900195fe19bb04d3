//! Removes secrets from a report: the values of variables, and passwords in URLs.

use std::collections::BTreeSet;
use std::ops::Range;

use aho_corasick::{AhoCorasick, Input, MatchKind};
use anyhow::Result;
use serde_json::Value;

use crate::marathon::secrets::is_secret;

/// Replaces a value.
const MARK: &str = "(left out)";
/// Shorter values, such as `on` and `80`, are not secrets, and occur everywhere.
const SHORTEST: usize = 4;
/// Longest number that is rather a port than a secret.
const LONGEST_PORT: usize = 5;
/// Neither are these secrets.
const COMMON: [&str; 14] = [
    "true",
    "false",
    "none",
    "null",
    "auto",
    "default",
    "trace",
    "debug",
    "info",
    "warn",
    "warning",
    "error",
    "production",
    "test",
];
/// Annotation with a copy of the whole object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The variables of a cloud.
pub struct Hidden {
    values: AhoCorasick,
    /// Whether each value is a password, which is hidden also as a part of a word.
    are_passwords: Vec<bool>,
    names: BTreeSet<String>,
}

impl Hidden {
    /// Finds the variables in specs and apps.
    pub fn new(objects: impl Iterator<Item = Value>) -> Result<Self> {
        let (mut values, mut names) = (Vec::new(), BTreeSet::new());
        for mut object in objects {
            each_variable(&mut object, &mut |name: &str, value: &mut Value| {
                // Both as plain text and as JSON; also each line, because logs have a timestamp before it.
                let (text, json) = (value.as_str().unwrap_or_default(), value.to_string());
                let is_password = is_secret(name, text);
                let all = text.lines().chain([text, json.trim_matches('"')]);
                let all = all.filter(|value| is_worth_hiding(value, is_password));
                values.extend(all.map(|value| (value.to_owned(), is_password)));
                names.insert(name.to_owned());
            });
        }
        let (values, are_passwords): (Vec<_>, _) = values.into_iter().unzip();
        let values = AhoCorasick::builder()
            .match_kind(MatchKind::LeftmostLongest)
            .build(values)?;
        Ok(Self {
            values,
            are_passwords,
            names,
        })
    }

    /// A text without these values, and without whatever follows the name of a variable: it may be an earlier value, or one of a deleted app.
    pub fn in_text(&self, text: &str) -> String {
        without_passwords(&self.without_assigned(&self.without_values(text)))
    }

    fn without_values(&self, text: &str) -> String {
        let (mut clean, mut written, mut next) = (String::new(), 0, 0);
        while let Some(found) = self.values.find(Input::new(text).range(next..)) {
            let (before, value) = (&text[..found.start()], &text[found.range()]);
            let is_part = |outside: Option<char>, inside: Option<char>| {
                let is_in_word = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
                is_in_word(outside) && is_in_word(inside)
            };
            let is_word = !is_part(before.chars().next_back(), value.chars().next())
                && !is_part(text[found.end()..].chars().next(), value.chars().next_back());
            if is_word || self.are_passwords[found.pattern().as_usize()] {
                clean += &text[written..found.start()];
                clean += MARK;
                written = found.end();
                next = written;
            } else {
                // Another value may begin inside of this one.
                next = found.start() + value.chars().next().map_or(1, char::len_utf8);
            }
        }
        clean + &text[written..]
    }

    fn without_assigned(&self, text: &str) -> String {
        let is_in_name = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        let (mut clean, mut rest) = (String::with_capacity(text.len()), text);
        while let Some(start) = rest.find(is_in_name) {
            let end = rest[start..].find(|c| !is_in_name(c));
            let (before, after) = rest.split_at(end.map_or(rest.len(), |end| start + end));
            clean += before;
            rest = after;
            let name = &before[start..];
            if let Some(value) = assigned(after.split('\n').next().unwrap_or_default())
                && (self.names.contains(name) || is_secret(name, &after[value.clone()]))
            {
                clean += &after[..value.start];
                clean += MARK;
                rest = &after[value.end..];
            }
        }
        clean + rest
    }

    /// An object without the values of any variables.
    pub fn in_object(mut object: Value) -> Value {
        if let Some(metadata) = object["metadata"].as_object_mut() {
            metadata.remove("managedFields");
            if let Some(annotations) = metadata.get_mut("annotations").and_then(Value::as_object_mut) {
                annotations.remove(LAST_APPLIED);
            }
        }
        each_variable(&mut object, &mut |_: &str, value: &mut Value| {
            *value = MARK.into();
        });
        object
    }
}

/// Whether a value would be recognised as one in a log, and not occur there for other reasons.
fn is_worth_hiding(value: &str, is_password: bool) -> bool {
    let is_port = value.len() <= LONGEST_PORT && value.chars().all(|c| c.is_ascii_digit());
    let is_common = COMMON.iter().any(|common| value.eq_ignore_ascii_case(common));
    value.len() >= SHORTEST && !is_common && (is_password || !is_port)
}

/// Where the value is that is assigned to the name before the rest of this line: in `NAME=value`, `NAME -> value` and `"NAME": "value"`.
fn assigned(line: &str) -> Option<Range<usize>> {
    let is_quote = |c: char| c == '"' || c == '\'';
    let unescaped = line.trim_start_matches('\\');
    let (text, has_quote) = match unescaped.strip_prefix(is_quote) {
        Some(text) => (text, true),
        None => (line, false),
    };
    let text = text.trim_start_matches(' ');
    let (text, ends): (_, &[_]) = if let Some(text) = text.strip_prefix('=') {
        (text, &[" ", "\"", "'"])
    } else if let Some(text) = text.strip_prefix("->") {
        (text, &[")"])
    } else {
        (text.strip_prefix(':').filter(|_| has_quote)?, &[",", "}"])
    };
    let text = text.trim_start_matches(' ');
    let unescaped = text.trim_start_matches('\\');
    let (text, ends) = match unescaped.strip_prefix(is_quote) {
        // The quotation mark at the end is escaped in the same way, and those inside once more.
        Some(value) => {
            let end = &text[..text.len() - value.len()];
            let is_end = |(at, _): &(usize, &str)| !value[..*at].ends_with('\\');
            let at = value.match_indices(end).find(is_end).map(|(at, _)| at);
            (value, at)
        }
        None => (text, ends.iter().filter_map(|end| text.find(end)).min()),
    };
    let end = ends.unwrap_or(text.len());
    // A value may contain a comma, so the next name shows where it ends.
    let next = text[..end].find(" -> ").and_then(|next| text[..next].rfind(", "));
    let (start, length) = (line.len() - text.len(), next.unwrap_or(end));
    (length > 0 && !text.starts_with(MARK)).then_some(start..start + length)
}

/// Visits the name and the value of every variable. Containers have a list of them, Marathon's apps a map, and options of Docker with more of them.
fn each_variable(object: &mut Value, visit: &mut impl FnMut(&str, &mut Value)) {
    match object {
        Value::Object(fields) => {
            for (name, field) in fields {
                match field {
                    Value::Array(variables) if name == "env" => {
                        for variable in variables {
                            let name = variable["name"].as_str().unwrap_or_default().to_owned();
                            variable
                                .get_mut("value")
                                .into_iter()
                                .for_each(|value| visit(&name, value));
                        }
                    }
                    Value::Object(variables) if name == "env" => {
                        variables.iter_mut().for_each(|(name, value)| visit(name, value));
                    }
                    Value::Array(options) if name == "parameters" => {
                        let values = options.iter_mut().filter_map(|option| option.get_mut("value"));
                        values.for_each(|value| visit_named(value, visit));
                    }
                    _ => each_variable(field, visit),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| each_variable(item, visit)),
        _ => {}
    }
}

/// Visits what follows the name in an option of Docker, such as `DB_PASSWORD=x`.
fn visit_named(option: &mut Value, visit: &mut impl FnMut(&str, &mut Value)) {
    if let Some((name, value)) = option.as_str().and_then(|option| option.split_once('=')) {
        let (name, mut value) = (name.to_owned(), Value::from(value));
        visit(&name, &mut value);
        *option = format!("{name}={}", value.as_str().unwrap_or_default()).into();
    }
}

/// A text whose URLs have neither users nor passwords.
fn without_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let mut clean = parts.next().unwrap_or_default().to_owned();
    for rest in parts {
        clean += "://";
        let end = rest.find(|c: char| c.is_whitespace() || "\"'<>`".contains(c));
        // A password may contain characters that are not allowed in a URL.
        match rest[..end.unwrap_or(rest.len())].rfind('@') {
            Some(at) => {
                clean += MARK;
                clean += &rest[at..];
            }
            None => clean += rest,
        }
    }
    clean
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_values_of_variables_are_removed() {
        let options = json!([{"key": "env", "value": "PIN=1234=5"}, {"key": "privileged", "value": "true"}]);
        let app = json!({
            "id": "/web", "env": {"TOKEN": "sesame", "QUOTED": "a\"b\\c", "COLOR": "on", "DEBUG": "true", "LEVEL": "info", "PORT": "8080", "SKY": "blue"},
            "container": {"docker": {"parameters": options}},
        });
        let spec = json!({"masters": {"env": [{"name": "KEY", "value": "sesame street"}, {"name": "X", "valueFrom": {}}]}});
        let hidden = Hidden::new([app, spec].into_iter()).unwrap();
        let harmless = "zk://a:2181,b:2181/mesos, mail ann@example.org";
        for (text, expected) in [
            ("run -e TOKEN=sesame on", "run -e TOKEN=(left out) on"),
            ("KEY -> sesame street,", "KEY -> (left out),"),
            (
                "docker run --env=PIN=1234=5 true",
                "docker run --env=PIN=(left out) true",
            ),
            (
                "ready: true, information of port 8080, in_sesame",
                "ready: true, information of port 8080, in_(left out)",
            ),
            ("a blueish sky, and blue", "a blueish sky, and (left out)"),
            (
                "Map(TOKEN -> older, one, COLOR -> red)",
                "Map(TOKEN -> (left out), COLOR -> (left out))",
            ),
            (
                r#"{"DB_PASSWORD":"of a deleted \"app\"", "x": 1}"#,
                r#"{"DB_PASSWORD":"(left out)", "x": 1}"#,
            ),
            (
                r#""{\"DB_PASSWORD\":\"x y\"}""#,
                r#""{\"DB_PASSWORD\":\"(left out)\"}""#,
            ),
            ("--secret='a b' --x", "--secret='(left out)' --x"),
            (r#"{"QUOTED":"a\"b\\c"}"#, r#"{"QUOTED":"(left out)"}"#),
            (
                "GET http://ann:x/y@z@example.org/a?b",
                "GET http://(left out)@example.org/a?b",
            ),
            (harmless, harmless),
        ] {
            assert_eq!(hidden.in_text(text), expected);
        }
    }

    #[test]
    fn an_object_keeps_only_the_names_of_its_variables() {
        let object = json!({
            "metadata": {"name": "web", "managedFields": [], "annotations": {LAST_APPLIED: "sesame", "note": "x"}},
            "spec": {
                "app": {"env": {"A": "sesame"}, "parameters": [{"key": "env", "value": "D=sesame"}, {"key": "env", "value": "E"}]},
                "containers": [{"env": [{"name": "B", "value": "sesame"}, {"name": "C", "valueFrom": {"fieldRef": {}}}]}],
            },
        });
        let expected = json!({
            "metadata": {"name": "web", "annotations": {"note": "x"}},
            "spec": {
                "app": {"env": {"A": MARK}, "parameters": [{"key": "env", "value": "D=(left out)"}, {"key": "env", "value": "E"}]},
                "containers": [{"env": [{"name": "B", "value": MARK}, {"name": "C", "valueFrom": {"fieldRef": {}}}]}],
            },
        });
        assert_eq!(Hidden::in_object(object), expected);
    }
}
