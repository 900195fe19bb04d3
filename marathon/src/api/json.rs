//! Parses the body of a request. A parsed value takes up to a hundred times the memory of its text, so the values are counted first.

use std::borrow::Cow;

use axum::http::StatusCode;
use serde_json::{Value, json};

use crate::error::ApiError;

/// The most values in a body. Each takes up to 150 bytes. An app as `GET /v2/apps` shows it has about 40.
const MAX_VALUES: usize = 400_000;
/// The most objects with fields in a body. Each takes at least 640 bytes. An app has about 5.
const MAX_OBJECTS: usize = 75_000;

/// The JSON in a body.
pub fn parse(body: &[u8]) -> Result<Value, ApiError> {
    let text = to_utf8(body);
    let Size { values, objects } = Size::of(&text);
    for (count, limit, what) in [(values, MAX_VALUES, "values"), (objects, MAX_OBJECTS, "objects")] {
        if count > limit {
            let message = format!("the request has {count} JSON {what}, but can have at most {limit}");
            return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
        }
    }
    serde_json::from_slice(&text).map_err(|error| {
        let message = if text.is_empty() {
            "Please specify data in JSON format"
        } else {
            "Invalid JSON"
        };
        let body = json!({"message": message, "details": error.to_string()});
        ApiError::with_body(StatusCode::BAD_REQUEST, body)
    })
}

/// Follows a byte order mark, which editors and shells on Windows write. Text that is not in its encoding is left to the parser to reject.
fn to_utf8(body: &[u8]) -> Cow<'_, [u8]> {
    let utf16 = |text: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, []) = text.as_chunks() else {
            return None;
        };
        let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
        text.ok().map(|text| Cow::Owned(text.into_bytes()))
    };
    let text = match body {
        [0xEF, 0xBB, 0xBF, text @ ..] => Some(text.into()),
        [0xFF, 0xFE, text @ ..] => utf16(text, u16::from_le_bytes),
        [0xFE, 0xFF, text @ ..] => utf16(text, u16::from_be_bytes),
        _ => None,
    };
    text.unwrap_or(body.into())
}

#[derive(Debug, PartialEq)]
struct Size {
    values: usize,
    /// Those with fields.
    objects: usize,
}

impl Size {
    /// Counts without allocating. For invalid JSON, the result includes all that a parser builds before it fails.
    fn of(text: &[u8]) -> Self {
        let (mut values, mut objects, mut previous) = (1, 0, b' ');
        let mut bytes = text.iter().copied();
        while let Some(byte) = bytes.find(|byte| !byte.is_ascii_whitespace()) {
            let is_first = matches!(previous, b'[' | b'{') && !matches!(byte, b']' | b'}');
            values += usize::from(is_first || byte == b',');
            objects += usize::from(is_first && previous == b'{');
            previous = byte;
            if byte == b'"' {
                while bytes.find(|byte| matches!(byte, b'"' | b'\\')) == Some(b'\\') {
                    bytes.next();
                }
            }
        }
        Self { values, objects }
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::seq::IndexedRandom as _;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    /// A random value, which is added to `size`. Its strings consist of what could mislead the count.
    fn random_value(random: &mut StdRng, depth: usize, size: &mut Size) -> Value {
        let text = |random: &mut StdRng| -> String {
            let characters = ['"', '\\', ',', '[', '{', '}', ' ', 'ü'];
            (0..4).map(|_| characters.choose(random).unwrap()).collect()
        };
        size.values += 1;
        let length = random.random_range(0..4);
        match random.random_range(0..if depth == 0 { 3 } else { 7 }) {
            0 => Value::Null,
            1 => json!(random.random::<f32>()),
            2 => json!(text(random)),
            3 | 4 => (0..length)
                .map(|_| random_value(random, depth - 1, size))
                .collect(),
            _ => {
                size.objects += usize::from(length > 0);
                let field = |index| {
                    (
                        format!("{}{index}", text(random)),
                        random_value(random, depth - 1, size),
                    )
                };
                (0..length).map(field).collect()
            }
        }
    }

    #[test]
    fn values_are_counted_exactly() {
        let mut random = StdRng::seed_from_u64(1);
        for _ in 0..500 {
            let mut size = Size {
                values: 0,
                objects: 0,
            };
            let value = random_value(&mut random, 5, &mut size);
            for text in [format!("{value}"), format!("{value:#}")] {
                assert_eq!(Size::of(text.as_bytes()), size, "{text}");
            }
        }
    }

    #[test]
    fn too_many_values_are_rejected_with_the_limit() {
        for (item, limit) in [("0,", MAX_VALUES), ("{\"\":0},", MAX_OBJECTS)] {
            // It is not even complete.
            let error = parse(format!("[{}", item.repeat(limit + 1)).as_bytes()).unwrap_err();
            assert_eq!(error.status, StatusCode::PAYLOAD_TOO_LARGE);
            assert!(error.body.to_string().contains(&format!("at most {limit}")));
        }
    }

    #[test]
    fn thousands_of_real_apps_are_within_the_limits() {
        let app = json!({
            "id": "/shop/web", "cpus": 0.1, "mem": 32, "instances": 2, "constraints": [["hostname", "UNIQUE"]],
            "container": {"docker": {"image": "nginx"}, "portMappings": [{"containerPort": 80, "labels": {"VIP_0": "web:80"}}]},
            "networks": [{"mode": "container/bridge"}], "healthChecks": [{"protocol": "HTTP", "path": "/ping"}],
            "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.2},
            "env": {"DATABASE": "db.example.com"}, "labels": {"HAPROXY_GROUP": "external"},
        })
        .to_string();
        let (size, apps) = (Size::of(app.as_bytes()), 7000);
        assert!(
            size.values * apps < MAX_VALUES && size.objects * apps < MAX_OBJECTS,
            "{size:?}"
        );
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let text = "\u{feff}[\"ü\"]";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for body in [text.into(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
            assert_eq!(parse(&body).unwrap(), json!(["ü"]));
            assert_eq!(
                parse(&body[..body.len() - 1]).unwrap_err().status,
                StatusCode::BAD_REQUEST
            );
        }
    }
}
