//! Writes YAML in the style of libyaml. People keep the output of `render` and `crd` in repositories, so it must not change with a library.

use std::fmt::Write as _;

use serde_json::Value;

/// A longer key, or one with a line break, has to be marked with a question mark.
const MAX_SIMPLE_KEY_BYTES: usize = 128;

/// An object as a document, without the line that separates documents.
pub fn document(object: &Value) -> String {
    node(object, 0)
}

/// A value whose first line has been indented already. It ends with a line break.
fn node(value: &Value, indent: usize) -> String {
    let margin = " ".repeat(indent);
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let entries = fields.iter().map(|(key, value)| entry(key, value, indent));
            entries.collect::<Vec<_>>().join(&margin)
        }
        Value::Array(items) if !items.is_empty() => {
            let items = items.iter().map(|item| format!("- {}", node(item, indent + 2)));
            items.collect::<Vec<_>>().join(&margin)
        }
        Value::String(text) if is_literal(text) => literal(text, &margin),
        Value::String(text) => one_line(text) + "\n",
        other => format!("{other}\n"),
    }
}

fn entry(key: &str, value: &Value, indent: usize) -> String {
    let (margin, name) = (" ".repeat(indent), one_line(key));
    match value {
        _ if key.len() > MAX_SIMPLE_KEY_BYTES || key.contains(['\r', '\u{85}']) => {
            format!("? {name}\n{margin}: {}", node(value, indent + 2))
        }
        Value::Object(fields) if !fields.is_empty() => {
            format!("{name}:\n{margin}  {}", node(value, indent + 2))
        }
        Value::Array(items) if !items.is_empty() => format!("{name}:\n{margin}{}", node(value, indent)),
        _ => format!("{name}: {}", node(value, indent + 2)),
    }
}

/// Whether a character can be written without an escape sequence.
fn is_printable(c: char) -> bool {
    !c.is_control() && !matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn is_literal(text: &str) -> bool {
    let is_allowed = |line: &str| !line.ends_with(' ') && line.chars().all(is_printable);
    text.contains('\n') && text.split('\n').all(is_allowed)
}

fn literal(text: &str, margin: &str) -> String {
    let indentation = if text.starts_with([' ', '\n']) { "2" } else { "" };
    let chomping = match text.strip_suffix('\n') {
        None => "-",
        Some(rest) if rest.is_empty() || rest.ends_with('\n') => "+",
        Some(_) => "",
    };
    text.lines()
        .fold(format!("|{indentation}{chomping}\n"), |block, line| {
            block + if line.is_empty() { "" } else { margin } + line + "\n"
        })
}

fn one_line(text: &str) -> String {
    if !text.chars().all(is_printable) {
        double_quoted(text)
    } else if has_indicator(text) || is_other_type(text) {
        format!("'{}'", text.replace('\'', "''"))
    } else {
        text.to_owned()
    }
}

/// Whether a part of the text would be syntax without quotes.
fn has_indicator(text: &str) -> bool {
    let spaced = format!("{text} ");
    text.starts_with(|first| " #,[]{}&*!|>'\"%@`".contains(first))
        || ["---", "...", "- ", "? "]
            .iter()
            .any(|start| spaced.starts_with(start))
        || spaced.contains(": ")
        || text.contains(" #")
        || text.ends_with(' ')
}

/// Whether the text would be null, a boolean or a number without quotes.
fn is_other_type(text: &str) -> bool {
    const WORDS: &str = "~ null Null NULL true True TRUE false False FALSE .nan .NaN .NAN";
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let has_radix = |(prefix, radix)| {
        let digits = unsigned.strip_prefix(prefix).unwrap_or_default();
        !digits.is_empty() && digits.chars().all(|digit| digit.is_digit(radix))
    };
    text.is_empty()
        || WORDS.split(' ').any(|word| word == text)
        || [".inf", ".Inf", ".INF"].contains(&unsigned)
        || text.parse().is_ok_and(f64::is_finite)
        || [("0x", 16), ("0o", 8), ("0b", 2)].into_iter().any(has_radix)
}

fn double_quoted(text: &str) -> String {
    const ESCAPED: &str = "\0\x07\x08\t\n\x0b\x0c\r\x1b\"\\\u{85}\u{2028}\u{2029}";
    const LETTERS: &str = "0abtnvfre\"\\NLP";
    let mut quoted = String::from('"');
    for c in text.chars() {
        let mut escapes = ESCAPED.chars().zip(LETTERS.chars());
        // Writing to a string cannot fail.
        let _ = match (escapes.find(|(escaped, _)| *escaped == c), u32::from(c)) {
            (Some((_, letter)), _) => write!(quoted, "\\{letter}"),
            _ if is_printable(c) => write!(quoted, "{c}"),
            (_, code @ ..=0xff) => write!(quoted, "\\x{code:02X}"),
            (_, code) => write!(quoted, "\\u{code:04X}"),
        };
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    #[test]
    fn the_definition_is_written_as_libyaml_does() {
        let definition = mesoscloud_crds::definition();
        assert_eq!(
            document(&json!(definition)),
            serde_yaml_ng::to_string(&definition).unwrap()
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(500))]

        #[test]
        fn any_text_is_written_as_libyaml_does(
            text in "([-+ \n:#?'\"\\\\.,*01aeé😀\t\r\x01\x7f\u{85}\u{a0}\u{feff}]|0x|0o|0b|null|True|on|\\.inf|\\.nan|---|~){0,5}",
        ) {
            let key = text.replace('\n', "");
            let long = "k".repeat(MAX_SIMPLE_KEY_BYTES - 2) + &key;
            let object = json!({
                "a": text, "b": [text, [text, {}], {&key: text, "z": [1, 0.5, null, []]}], "c": {&long: text},
                "d": {&long: [text, true]}, "e": {&long: {"f": text, "g": {"h": 1}}}, "i": text,
            });
            prop_assert_eq!(document(&object), serde_yaml_ng::to_string(&object).unwrap());
        }
    }
}
