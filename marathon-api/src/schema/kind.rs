//! A description of JSON values, whose errors have the original's words.

use std::fmt::{Arguments, Write as _};

use serde_json::{Number, Value};

use crate::error::{Violation, excerpt};
use crate::id;
use crate::limits::{MAX_LIST_ENTRIES, MAX_VIOLATIONS};

/// The shape that a value must have. A field that is null counts as left out.
#[derive(Debug)]
pub enum Kind {
    /// Any string.
    String,
    /// A string with at least one character.
    NonEmpty,
    /// One of these strings, in any letter case.
    Enum(&'static [&'static str]),
    /// The id of an app or a group.
    Id,
    /// `true` or `false`.
    Bool,
    /// A number with a minimum and a maximum.
    Number(f64, f64),
    /// An integer from 0 to this maximum. It can be written as `1.0`.
    Integer(u64),
    /// A list whose entries have this kind.
    List(&'static Kind),
    /// An object with any names.
    Map(&'static Kind),
    /// An object with the names of its required fields, and all of its fields. Others are ignored.
    Object(&'static [&'static str], &'static [(&'static str, Kind)]),
    /// The first kind for a string, and the second for anything else.
    StringOr(&'static Kind, &'static Kind),
}

impl Kind {
    /// The violations of a value, up to the limit.
    pub(super) fn violations(&self, value: &Value) -> Vec<Violation> {
        let mut walk = Walk::default();
        walk.check(self, value);
        walk.found
    }

    /// A copy of a valid value that serde can read: without nulls and unknown fields, and with one spelling of enums and integers.
    pub(crate) fn canonical(&self, value: &Value) -> Value {
        match (self, value) {
            (Self::Enum(words), Value::String(text)) => find_word(words, text).into(),
            (Self::Integer(_), Value::Number(number)) => integer(number).ok().into(),
            (Self::List(kind), Value::Array(values)) => {
                values.iter().map(|value| kind.canonical(value)).collect()
            }
            (Self::Map(kind), Value::Object(fields)) => {
                let given = fields.iter().filter(|(_, value)| !value.is_null());
                given.map(|(name, value)| (name, kind.canonical(value))).collect()
            }
            (Self::Object(_, known), _) => {
                let given = known.iter().filter(|(name, _)| !value[name].is_null());
                given
                    .map(|(name, kind)| (*name, kind.canonical(&value[name])))
                    .collect()
            }
            (Self::StringOr(kind, _), Value::String(_)) | (Self::StringOr(_, kind), _) => {
                kind.canonical(value)
            }
            _ => value.clone(),
        }
    }

    /// The error of a value itself, without regard to the values in it.
    fn error(&self, value: &Value) -> Option<&'static str> {
        match (self, value) {
            (Self::NonEmpty | Self::Id, Value::String(text)) if text.is_empty() => Some("error.minLength"),
            (Self::Id, Value::String(text)) if !id::is_well_formed(text) => Some("error.pattern"),
            (Self::Enum(words), Value::String(text)) if find_word(words, text).is_some() => None,
            (Self::Number(min, max), Value::Number(number)) => match number.as_f64() {
                Some(number) if number < *min => Some("error.min"),
                Some(number) if number > *max => Some("error.max"),
                _ => None,
            },
            (Self::Integer(max), Value::Number(number)) => match integer(number) {
                Ok(number) => (number > *max).then_some("error.max"),
                Err(error) => Some(error),
            },
            (Self::String | Self::NonEmpty | Self::Id, Value::String(_))
            | (Self::Bool, Value::Bool(_))
            | (Self::List(_), Value::Array(_))
            | (Self::Map(_) | Self::Object(..), Value::Object(_))
            | (Self::StringOr(..), _) => None,
            (Self::String | Self::NonEmpty | Self::Id, _) => Some("error.expected.jsstring"),
            (Self::Enum(_), _) => Some("error.unknown.enum.literal"),
            (Self::Bool, _) => Some("error.expected.jsboolean"),
            (Self::Number(..) | Self::Integer(_), _) => Some("error.expected.jsnumber"),
            (Self::List(_), _) => Some("error.expected.jsarray"),
            (Self::Map(_) | Self::Object(..), _) => Some("error.expected.jsobject"),
        }
    }
}

fn find_word(words: &[&'static str], text: &str) -> Option<&'static str> {
    words.iter().copied().find(|word| word.eq_ignore_ascii_case(text))
}

fn integer(number: &Number) -> Result<u64, &'static str> {
    match (number.as_u64(), number.as_f64()) {
        (Some(integer), _) => Ok(integer),
        (_, Some(float)) if float.fract() == 0.0 && float < 0.0 => Err("error.min"),
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
        // It saturates above every maximum.
        (_, Some(float)) if float.fract() == 0.0 => Ok(float as u64),
        _ => Err("error.expected.int"),
    }
}

/// A walk through a value, with the path of its present position.
#[derive(Default)]
struct Walk {
    path: String,
    found: Vec<Violation>,
}

impl Walk {
    fn check(&mut self, kind: &Kind, value: &Value) {
        if let Some(error) = kind.error(value) {
            return self.found.push(Violation::new(&self.path, error));
        }
        match (kind, value) {
            (Kind::List(_), Value::Array(values)) if values.len() > MAX_LIST_ENTRIES => {
                let error = format!(
                    "has {} entries, but at most {MAX_LIST_ENTRIES} are allowed",
                    values.len()
                );
                self.found.push(Violation::new(&self.path, error));
            }
            (Kind::List(kind), Value::Array(values)) => {
                for (index, value) in values.iter().enumerate() {
                    self.descend(format_args!("({index})"), kind, value);
                }
            }
            (Kind::Map(kind), Value::Object(fields)) => {
                for (name, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
                    self.descend(format_args!("/{}", excerpt(name)), kind, value);
                }
            }
            (Kind::Object(required, known), Value::Object(fields)) => {
                for name in required.iter().filter(|name| value[name].is_null()) {
                    self.found.push(Violation::missing(&self.path, name, value));
                }
                for (name, kind) in *known {
                    if let Some(value) = fields.get(*name).filter(|value| !value.is_null()) {
                        self.descend(format_args!("/{name}"), kind, value);
                    }
                }
            }
            (Kind::StringOr(kind, _), Value::String(_)) | (Kind::StringOr(_, kind), _) => {
                self.check(kind, value);
            }
            _ => {}
        }
    }

    fn descend(&mut self, step: Arguments<'_>, kind: &Kind, value: &Value) {
        if self.found.len() < MAX_VIOLATIONS {
            let length = self.path.len();
            // Writing to a string cannot fail.
            let _ = self.path.write_fmt(step);
            self.check(kind, value);
            self.path.truncate(length);
        }
    }
}
