//! Accepts every unambiguous notation of a value: numbers in quotes, strings without them, and words in any letter case.

use mesoscloud_marathon_api::schema::Kind;
use serde_json::{Number, Value, json};

/// Rewrites the value at this path in Marathon's notation. Unknown fields stay as they are. Lower bounds, patterns and required fields
/// are left to the Marathon that runs the app, because they differ between versions.
pub fn read(path: &str, kind: &Kind, value: &mut Value) -> Result<(), String> {
    let below = |name: &str| {
        if path.is_empty() {
            name.to_owned()
        } else {
            format!("{path}.{name}")
        }
    };
    match (kind, &mut *value) {
        (_, Value::Null) => Ok(()),
        (Kind::List(kind), Value::Array(items)) => {
            items.iter_mut().enumerate().try_for_each(|(index, item)| {
                if item.is_null() {
                    return Err(format!("{path}[{index}] is null: remove it"));
                }
                read(&format!("{path}[{index}]"), kind, item)
            })
        }
        (Kind::Map(kind), Value::Object(fields)) => fields
            .iter_mut()
            .try_for_each(|(name, value)| read(&below(name), kind, value)),
        (Kind::Object(_, known), Value::Object(fields)) => known.iter().try_for_each(|(name, kind)| {
            let value = fields.get_mut(*name);
            value.map_or(Ok(()), |value| read(&below(name), kind, value))
        }),
        (Kind::List(_), _) => Err(format!("{path} must be a list")),
        (Kind::Map(_) | Kind::Object(..), _) => Err(format!("{path} must be an object")),
        (Kind::StringOr(string, other), _) => {
            let is_other = match other {
                Kind::Object(required, _) => {
                    value.is_object() && required.iter().all(|name| value[name].is_string())
                }
                _ => number(value).is_some(),
            };
            read(path, if is_other { other } else { string }, value)
        }
        _ => scalar(path, kind, value).map(|read| *value = read),
    }
}

fn scalar(path: &str, kind: &Kind, value: &Value) -> Result<Value, String> {
    let advise = |advice: &str| format!("{path} is {value}: write {advice}");
    match kind {
        Kind::Bool => flag(value).ok_or_else(|| advise("true or false")),
        Kind::Enum(words) => {
            let text = value.as_str().unwrap_or_default().replace(' ', "");
            let word = words.iter().find(|word| word.eq_ignore_ascii_case(&text));
            word.map(|word| json!(word))
                .ok_or_else(|| advise(&words.join(" or ")))
        }
        Kind::Integer(max) => match number(value).and_then(|number| number.as_u64()) {
            None => Err(advise("a whole number")),
            Some(number) if number > *max => Err(advise(&format!("at most {max}"))),
            Some(number) => Ok(number.into()),
        },
        Kind::Number(_, max) => match number(value) {
            None => Err(advise("a number such as 0.5")),
            Some(number) if number.as_f64() > Some(*max) => Err(advise(&format!("at most {max}"))),
            Some(number) => Ok(number.into()),
        },
        // It may be a password, so it is not quoted.
        _ => text(value).ok_or_else(|| format!("{path} must be a string")),
    }
}

/// Reads a number in any notation, such as 3, 3.0, "3", 3e0 or 1_024. With a leading zero it may be octal, so that is refused.
fn number(value: &Value) -> Option<Number> {
    let text = match value {
        Value::Number(number) => number.to_string(),
        Value::String(text) => text.trim().replace('_', ""),
        _ => return None,
    };
    let is_octal = |rest: &str| rest.starts_with(|first: char| first.is_ascii_digit());
    if text.strip_prefix('0').is_some_and(is_octal) {
        return None;
    }
    let number: f64 = text.parse().ok()?;
    if !number.is_finite() || number.is_sign_negative() {
        None
    } else if number.fract() == 0.0 {
        format!("{number:.0}").parse::<u64>().ok().map(Number::from)
    } else {
        Number::from_f64(number)
    }
}

fn flag(value: &Value) -> Option<Value> {
    let text = value.as_bool().map(|flag| flag.to_string());
    let text = text.or_else(|| value.as_str().map(|text| text.trim().to_lowercase()));
    match text?.as_str() {
        // The last two are what YAML 1.1 allows.
        "true" | "yes" | "on" => Some(json!(true)),
        "false" | "no" | "off" => Some(json!(false)),
        _ => None,
    }
}

fn text(value: &Value) -> Option<Value> {
    match value {
        Value::String(_) => Some(value.clone()),
        Value::Number(_) | Value::Bool(_) => Some(json!(value.to_string())),
        _ => None,
    }
}
