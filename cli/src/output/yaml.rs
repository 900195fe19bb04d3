//! Writes YAML for kubectl, which uses YAML 1.1. There `on` and `y` are booleans and `1_000` is a number, so every string except a plain word
//! is quoted.

use std::collections::BTreeMap;

use serde_json::Value;

use super::json::is_empty;
use super::text::escaped;

/// A comment on a single line, whatever the text contains.
pub fn comment(text: &str) -> String {
    format!("# {}\n", escaped(text))
}

/// Comments beside the fields of a document, by their paths, such as `/spec/zookeeper/replicas`.
pub type Comments = BTreeMap<&'static str, String>;

/// A document.
pub fn document(object: &Value) -> String {
    commented(object, &Comments::new())
}

/// A document with comments.
pub fn commented(object: &Value, comments: &Comments) -> String {
    format!("---\n{}", block(object, 0, "", comments))
}

/// The list or map at this path in block style, indented by this many spaces.
fn block(value: &Value, indent: usize, path: &str, comments: &Comments) -> String {
    let margin = " ".repeat(indent);
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            let lines = fields.iter().map(|(name, value)| {
                let path = format!("{path}/{name}");
                let comment = comments
                    .get(path.as_str())
                    .map(|text| format!(" # {}", escaped(text)));
                let comment = comment.unwrap_or_default();
                let name = scalar(&Value::from(name.as_str()));
                // The dashes of a list already set it apart.
                let deeper = if value.is_array() { indent } else { indent + 2 };
                if !is_empty(value) && (value.is_array() || value.is_object()) {
                    format!(
                        "{margin}{name}:{comment}\n{}",
                        block(value, deeper, &path, comments)
                    )
                } else {
                    format!("{margin}{name}: {}{comment}\n", scalar(value))
                }
            });
            lines.collect()
        }
        Value::Array(items) if !items.is_empty() => {
            let lines = items.iter().map(|item| {
                let item = block(item, indent + 2, path, comments);
                format!("{margin}- {}", item.trim_start_matches(' '))
            });
            lines.collect()
        }
        _ => format!("{margin}{}\n", scalar(value)),
    }
}

/// A value on one line: a plain word, or JSON. JSON allows characters that YAML refuses or treats as the end of a line, so these are escaped.
fn scalar(value: &Value) -> String {
    const NOT_STRINGS: [&str; 10] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null", "nan"];
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c);
    let is_plain = |text: &&str| {
        text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
            && text.chars().all(is_allowed)
            && !NOT_STRINGS.contains(&text.to_lowercase().as_str())
    };
    let plain = value.as_str().filter(is_plain);
    plain.map_or_else(|| escaped(&value.to_string()), str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_comment_ends_with_its_line() {
        let object = json!({"spec": {"image": "web:1", "list": [1]}});
        let comments = Comments::from([
            ("/spec/image", "a\nb: c".to_owned()),
            ("/spec/list", "#".to_owned()),
        ]);
        let expected = "---\nspec:\n  image: \"web:1\" # a\\u000ab: c\n  list: # #\n  - 1\n";
        assert_eq!(commented(&object, &comments), expected);
    }

    #[test]
    fn strings_stay_strings() {
        let object = json!({
            "env": {"SSL": "on", "Y": "1_000", "TEXT": "two\nlines: \"#\"", "PATH": "/bin", "X": "\u{80}\u{202e}"},
            "list": [{"a": 1, "b": [[], {}]}, "x:1", null],
        });
        let expected = "\
---
env:
  PATH: /bin
  SSL: \"on\"
  TEXT: \"two\\nlines: \\\"#\\\"\"
  X: \"\\u0080\\u202e\"
  \"Y\": \"1_000\"
list:
- a: 1
  b:
  - []
  - {}
- \"x:1\"
- null
";
        assert_eq!(document(&object), expected);
        assert_eq!(serde_yaml_ng::from_str::<Value>(expected).unwrap(), object);
    }
}
