//! Reads YAML 1.2, in which `on` and `yes` are strings.

use std::fmt::{self, Formatter};

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};
use serde_saphyr::{Budget, NonFiniteFloatPolicy, Options, Spanned, UserMessageFormatter};

/// The largest number of values, and of documents, in a stream. The parser's default is too small for thousands of MarathonApps.
const MAX_NODES: usize = 20_000_000;

/// Why a text is not YAML.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {cause}")]
pub struct Error {
    /// The line of the mistake, counted from 1.
    pub line: u64,
    /// A message that does not quote the lines around it, which can contain passwords.
    pub cause: String,
}

/// The documents of a stream, without the empty ones.
pub fn documents(text: &str) -> Result<Vec<Value>, Error> {
    parse(text)
}

/// Like [`documents`], but a value that JSON would write differently, such as `1.10` or `True`, is returned as a string.
pub fn documents_as_written(text: &str) -> Result<Vec<Value>, Error> {
    // The parser counts bytes after the byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    let documents = parse::<Spanned<Node>>(text)?.into_iter();
    Ok(documents.map(|document| as_written(document, text)).collect())
}

fn parse<'a, T: Deserialize<'a>>(text: &'a str) -> Result<Vec<T>, Error> {
    let mut budget = Budget::default();
    (budget.max_documents, budget.max_nodes, budget.max_events) = (MAX_NODES, MAX_NODES, 2 * MAX_NODES);
    budget.max_total_scalar_bytes += text.len();
    // One anchor with defaults can serve hundreds of apps. What aliases expand to is limited separately.
    budget.enforce_alias_anchor_ratio = false;
    let mut options = Options::default();
    options.budget = Some(budget);
    options.strict_booleans = true;
    options.leading_zero_numbers_as_strings = true;
    options.underscored_numbers_as_strings = true;
    options.non_finite_float_policy = NonFiniteFloatPolicy::AsString;
    // A tag such as `!vault` is meant for another program, without which the value is a different one.
    options.reject_unsupported_tags = true;
    options.with_snippet = false;
    serde_saphyr::from_multiple_with_options(text, options).map_err(|error| {
        let message = error.render_with_formatter(&UserMessageFormatter);
        let (cause, _) = message.rsplit_once(" at line ").unwrap_or((&message, ""));
        let line = error.location().map_or(1, |location| location.line());
        // The parser blames the value before a line that is indented with a tab.
        let has_tab =
            |(number, text): &(u64, &str)| *number >= line && text.trim_start_matches(' ').starts_with('\t');
        let indented = (1..)
            .zip(text.lines())
            .find(has_tab)
            .filter(|_| cause.ends_with("found a tab"));
        Error {
            line: indented.map_or(line, |(number, _)| number),
            cause: cause.to_owned(),
        }
    })
}

/// A value whose parts know their places in the text.
enum Node {
    Scalar(Value),
    List(Vec<Spanned<Node>>),
    Map(Vec<(String, Spanned<Node>)>),
}

fn as_written(node: Spanned<Node>, text: &str) -> Value {
    let span = node.defined.span();
    let written = span
        .byte_offset()
        .zip(span.byte_len())
        .and_then(|(start, length)| {
            text.get(usize::try_from(start).ok()?..usize::try_from(start + length).ok()?)
        });
    match node.value {
        Node::Scalar(value @ (Value::Number(_) | Value::Bool(_))) => {
            let usual = value.to_string();
            written
                .filter(|written| *written != usual)
                .map_or(value, Value::from)
        }
        // The parser's names for numbers that are not finite, such as the short hash 12345e999.
        Node::Scalar(Value::String(name)) if [".inf", "-.inf", ".nan"].contains(&name.as_str()) => {
            let is_plain = |written: &&str| !written.contains(['\'', '"', '\n']);
            written.filter(is_plain).unwrap_or(&name).into()
        }
        Node::Scalar(value) => value,
        Node::List(items) => items.into_iter().map(|item| as_written(item, text)).collect(),
        Node::Map(fields) => {
            let fields = fields
                .into_iter()
                .map(|(name, value)| (name, as_written(value, text)));
            fields.collect::<Map<_, _>>().into()
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NodeVisitor)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str("a value that JSON can represent")
    }

    fn visit_unit<E: de::Error>(self) -> Result<Node, E> {
        Ok(Node::Scalar(Value::Null))
    }

    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_str<E: de::Error>(self, value: &str) -> Result<Node, E> {
        Ok(Node::Scalar(value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut source: A) -> Result<Node, A::Error> {
        let items = std::iter::from_fn(|| source.next_element().transpose());
        items.collect::<Result<_, _>>().map(Node::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<Node, A::Error> {
        let fields = std::iter::from_fn(|| source.next_entry().transpose());
        fields.collect::<Result<_, _>>().map(Node::Map)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_scalar_keeps_its_meaning_wherever_it_is() {
        for (written, usual, exact) in [
            ("1.10", json!(1.1), json!("1.10")),
            ("1.5", json!(1.5), json!(1.5)),
            ("-3", json!(-3), json!(-3)),
            ("1e3", json!(1000.0), json!("1e3")),
            ("0x1F", json!(31), json!("0x1F")),
            ("0755", json!("0755"), json!("0755")),
            ("1_000", json!("1_000"), json!("1_000")),
            ("12345e999", json!(".inf"), json!("12345e999")),
            ("on", json!("on"), json!("on")),
            ("true", json!(true), json!(true)),
            ("True", json!(true), json!("True")),
            ("'1.10'", json!("1.10"), json!("1.10")),
            ("!!str 7", json!("7"), json!("7")),
            ("~", json!(null), json!(null)),
        ] {
            let text = format!(
                "\u{feff}thé: ☕\r\n---\r\na: &a {written} # é\r\nb: [*a]\r\nc: &c {{d: {written}}}\r\ne: {{<<: *c, 1.10: *a}}"
            );
            let all = |value: Value| {
                let second =
                    json!({"a": value, "b": [value], "c": {"d": value}, "e": {"d": value, "1.10": value}});
                [json!({"thé": "☕"}), second]
            };
            assert_eq!(documents(&text).unwrap(), all(usual));
            assert_eq!(documents_as_written(&text).unwrap(), all(exact));
        }
    }

    #[test]
    fn a_stream_can_have_thousands_of_documents() {
        assert_eq!(documents(&"---\n---\na: 1\n".repeat(2000)).unwrap().len(), 2000);
    }

    #[test]
    fn an_error_has_its_line_and_quotes_no_other() {
        for mistake in [
            "b: c: d",
            "\tb: c",
            "a: again",
            "b: !vault c",
            "b: *missing",
            "b: {{c}}",
        ] {
            let error = documents_as_written(&format!("a: sesame\n{mistake}\n")).unwrap_err();
            assert_eq!(error.line, 2, "{error}");
            assert!(
                !error.cause.contains("sesame") && !error.cause.contains('\n'),
                "{error}"
            );
        }
    }
}
