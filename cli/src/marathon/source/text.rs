//! Parses files in any common format: JSON, also with comments, tabs and trailing commas, or YAML; in UTF-8 or UTF-16; with any line ends.
//! Numbers that are written in an unusual way, such as 1.10, stay text, because a variable or label has to keep its last zero.

use std::fmt::Display;

use anyhow::{Result, anyhow};
use jsonc_parser::errors::ParseErrorKind;
use jsonc_parser::{JsonValue, ParseOptions, parse_to_value};
use mesoscloud_common::yaml::documents_as_written;
use serde_json::{Number, Value};

/// Parses a file, which may contain several values. The message of an error begins with `name`, and contains the line.
pub fn values(name: &impl Display, text: &str) -> Result<Vec<Value>> {
    // This does not affect escape sequences in strings.
    let text = text.replace("\r\n", "\n");
    // YAML does not allow JSON's tabs and comments, and the JSON parser has better messages for mistakes in JSON.
    let is_json = text.trim_start().starts_with(['{', '[', '/']);
    match is_json.then(|| json(&text)) {
        Some(Ok(values)) => Ok(values),
        None => documents_as_written(&text)
            .map_err(|error| anyhow!("{name}, line {}: invalid YAML: {}", error.line, error.cause)),
        Some(Err((line, cause))) => {
            documents_as_written(&text).map_err(|_| anyhow!("{name}, line {line}: invalid JSON: {cause}"))
        }
    }
}

/// All values of a text, which may follow each other as in JSON Lines; or the line and the cause of the first mistake.
fn json(text: &str) -> Result<Vec<Value>, (usize, String)> {
    let (mut values, mut start) = (Vec::new(), 0);
    loop {
        let mut end = text.len();
        let mut parsed = parse_to_value(&text[start..], &options());
        if let Err(error) = &parsed
            && matches!(error.kind(), ParseErrorKind::MultipleRootJsonValues)
        {
            end = start + error.range().start;
            parsed = parse_to_value(&text[start..end], &options());
        }
        let value = parsed.map_err(|error| {
            let before = text[..start].matches('\n').count();
            (
                before + error.line_display(),
                error.kind().to_string().to_lowercase(),
            )
        })?;
        values.extend(value.map(from_json));
        if end == text.len() {
            return Ok(values);
        }
        start = end;
    }
}

fn from_json(value: JsonValue<'_>) -> Value {
    match value {
        JsonValue::Null => Value::Null,
        JsonValue::Boolean(flag) => flag.into(),
        JsonValue::String(text) => text.into(),
        JsonValue::Number(text) => {
            let number = text.parse::<Number>().ok();
            let number = number.filter(|number| number.to_string() == text);
            number.map_or_else(|| text.into(), Value::Number)
        }
        JsonValue::Array(items) => items.into_iter().map(from_json).collect(),
        JsonValue::Object(fields) => {
            let fields = fields.into_iter();
            fields
                .map(|(name, value)| (name.into_owned(), from_json(value)))
                .collect()
        }
    }
}

/// Allows comments and trailing commas, which editors write; anything else is a mistake.
fn options() -> ParseOptions {
    ParseOptions {
        allow_comments: true,
        allow_trailing_commas: true,
        allow_loose_object_property_names: false,
        allow_missing_commas: false,
        allow_single_quoted_strings: false,
        allow_hexadecimal_numbers: false,
        allow_unary_plus_numbers: false,
        allow_bare_decimal_point_numbers: false,
        allow_non_finite_numbers: false,
        allow_extended_string_escapes: false,
    }
}

/// Decodes a file, or returns the first line that is not text. Windows calls UTF-16 "Unicode"; some programs save it without a byte order mark.
pub fn decode(bytes: &[u8]) -> Result<String, usize> {
    let utf_16 = |bytes: &[u8], read: fn([u8; 2]) -> u16| {
        let units = bytes.chunks(2);
        let units = units.map(|unit| read([unit[0], *unit.get(1).unwrap_or(&0)]));
        let text: Result<String, _> = char::decode_utf16(units).collect();
        text.map_err(|_| 1)
    };
    match bytes {
        [0xff, 0xfe, text @ ..] => utf_16(text, u16::from_le_bytes),
        [0xfe, 0xff, text @ ..] => utf_16(text, u16::from_be_bytes),
        [1..=255, 0, ..] => utf_16(bytes, u16::from_le_bytes),
        [0, 1..=255, ..] => utf_16(bytes, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, text @ ..] | text => {
            let text = str::from_utf8(text).map_err(|error| {
                let before = &text[..error.valid_up_to()];
                before.split(|byte| *byte == b'\n').count()
            });
            text.map(str::to_owned)
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// One app as an editor leaves it, with everything that strict parsers refuse.
    const APP: &str = "// kept by hand\n{\n\t\"id\": \"/tea\", /* green */\n\t\"env\": {\"URL\": \"http://a//b\", \"NAME\": \"Thé\"},\n}\n";

    fn utf_16(text: &str, write: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(write).collect()
    }

    #[test]
    fn a_file_has_the_same_values_however_it_was_saved() {
        let yaml = "id: /tea\nenv:\n  URL: http://a//b\n  NAME: Thé\n";
        let marked = format!("\u{feff}{APP}");
        let windows = APP.replace('\n', "\r\n");
        let table = [
            APP.into(),
            marked.clone().into(),
            windows.clone().into(),
            APP.replace('\n', "\r").into(),
            utf_16(&marked, u16::to_le_bytes),
            utf_16(&marked, u16::to_be_bytes),
            utf_16(&windows, u16::to_le_bytes),
            utf_16(APP, u16::to_be_bytes),
            yaml.into(),
            format!("\u{feff}---\r\n{}", yaml.replace('\n', "\r\n")).into(),
            "{id: /tea, env: {URL: 'http://a//b', NAME: Thé}}".into(),
        ];
        let expected = [json!({"id": "/tea", "env": {"URL": "http://a//b", "NAME": "Thé"}})];
        for bytes in table {
            let bytes: Vec<u8> = bytes;
            let read = values(&"tea", &decode(&bytes).unwrap()).unwrap();
            assert_eq!(read, expected, "{:?}", String::from_utf8_lossy(&bytes));
        }
    }

    #[test]
    fn a_file_may_contain_several_values() {
        let (one, two) = (json!({"id": "a"}), json!({"id": "b"}));
        let both = [one.clone(), two.clone()];
        for text in [
            format!("{one}\n{two}\n"),
            format!("{one:#}{two:#} // the last one"),
            "---\n---\nid: a\n---\nid: b\n".to_owned(),
        ] {
            assert_eq!(values(&"x", &text).unwrap(), both, "{text}");
        }
        let merged = "x: &small {cpus: 0.1}\nenv: {<<: &e {A: b}, 1: c}\n";
        let expected = [json!({"x": {"cpus": 0.1}, "env": {"A": "b", "1": "c"}})];
        assert_eq!(values(&"x", merged).unwrap(), expected);
    }

    #[test]
    fn numbers_keep_their_last_zero() {
        let expected = [json!({"a": ["1.10", 1.5, {"b": "1e3"}], "c": 2, "d": "1.0"})];
        for text in [
            "{\"a\": [1.10, 1.5, {\"b\": 1e3}], \"c\": 2, \"d\": \"1.0\"}",
            "a:\n- 1.10\n- 1.5\n- {b: 1e3}\nc: 2\nd: '1.0'",
        ] {
            assert_eq!(values(&"x", text).unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn an_error_names_the_file_and_the_line() {
        let table = [
            ("{\n  \"id\": \"a\"\n  \"cmd\": \"x\"\n}", "tea.json, line 2: "),
            ("[\n{\"id\": \"a\"},\n{\"id\": ]", "tea.json, line 3: "),
            ("{}\n{}\n{\n\"id\": ]", "tea.json, line 4: "),
            ("id: a\ncmd: b: c\n", "tea.json, line 2: invalid YAML: "),
            ("id: a\n\tcmd: b\n", "tea.json, line 2: invalid YAML: "),
        ];
        for (text, expected) in table {
            let error = values(&"tea.json", text).unwrap_err().to_string();
            assert!(error.starts_with(expected) && !error.contains('\n'), "{error}");
        }
        assert_eq!(decode(b"{\n\"id\": \"th\xe9\"}"), Err(2));
    }
}
