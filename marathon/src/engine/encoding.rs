//! The bytes of a record. It begins with the number of its format. Format 1 is JSON, compressed with LZ4.

use serde::Serialize;
use serde::de::DeserializeOwned;

const FORMAT: u8 = 1;
/// The most JSON that a record can contain, in bytes.
const MAX_SIZE: usize = 256 << 20;
/// LZ4 cannot compress anything by a larger factor.
const MAX_RATIO: usize = 255;
/// Values that are nested more deeply are lost when a record has more levels than the parser reads.
const MAX_DEPTH: usize = 100;

pub fn encode(value: &impl Serialize) -> Vec<u8> {
    // Everything that is stored can be written as JSON.
    let json = serde_json::to_vec(value).unwrap_or_default();
    let mut record = vec![FORMAT];
    record.extend(lz4_flex::compress_prepend_size(&json));
    record
}

/// The error never quotes the record, which may contain passwords.
pub fn decode<T: DeserializeOwned>(record: &[u8]) -> Result<T, String> {
    let content = match record.split_first() {
        Some((&FORMAT, content)) => content,
        Some((format, _)) => {
            return Err(format!(
                "it has format {format}, which this release does not know"
            ));
        }
        None => return Err("it is empty".to_owned()),
    };
    let damaged = |error| format!("it is damaged: {error}");
    let (size, compressed) = lz4_flex::block::uncompressed_size(content).map_err(damaged)?;
    let limit = MAX_SIZE.min(compressed.len().saturating_mul(MAX_RATIO));
    if size > limit {
        return Err(format!(
            "it claims to contain {size} bytes, and the limit is {limit}"
        ));
    }
    let json = lz4_flex::decompress(compressed, size).map_err(damaged)?;
    // Release 1ae1563 stored any JSON in `resourceLimits`, to a depth that it could not read back.
    serde_json::from_slice(&json)
        .or_else(|_| serde_json::from_slice(&without_deep_values(&json)))
        .map_err(|error| format!("its JSON is not as expected at column {}", error.column()))
}

/// Replaces the lists and objects below [`MAX_DEPTH`] with null.
fn without_deep_values(json: &[u8]) -> Vec<u8> {
    let mut kept = Vec::with_capacity(json.len());
    let (mut depth, mut is_in_string, mut is_escaped) = (0_usize, false, false);
    for &byte in json {
        let depth_before = depth;
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            b'[' | b'{' if !is_in_string => depth += 1,
            b']' | b'}' if !is_in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth.max(depth_before) <= MAX_DEPTH {
            kept.push(byte);
        } else if depth_before == MAX_DEPTH {
            kept.extend(b"null");
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn what_is_wrong_with_a_record_is_named_without_quoting_it() {
        let valid = encode(&json!(["secret"]));
        for (record, expected) in [
            (&[][..], "it is empty"),
            (&[2, 0, 0, 0, 0], "it has format 2"),
            (&[1, 0], "it is damaged"),
            (&valid[..valid.len() - 1], "it is damaged"),
            (
                &[1, 255, 255, 255, 255, 0],
                "4294967295 bytes, and the limit is 255",
            ),
            (&valid, "not as expected at column"),
        ] {
            let error = decode::<Vec<u32>>(record).unwrap_err();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn the_best_compression_is_within_the_limit() {
        let text = "a".repeat(1 << 20);
        assert_eq!(decode(&encode(&text)), Ok(text));
    }

    #[test]
    fn only_what_is_nested_too_deeply_is_lost() {
        let nested = |depth: usize, value: Value| (0..depth).fold(value, |inner, _| json!([inner]));
        let brackets = format!("\\\"{}\\", "[".repeat(200));
        let stored = json!([brackets, nested(200, json!({"]": brackets})), 1]);
        let expected = json!([brackets, nested(MAX_DEPTH - 1, Value::Null), 1]);
        assert_eq!(decode(&encode(&stored)), Ok(expected));
        let readable = nested(MAX_DEPTH + 10, json!(1));
        assert_eq!(decode(&encode(&readable)), Ok(readable));
    }
}
