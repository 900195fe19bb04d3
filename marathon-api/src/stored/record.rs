//! The bytes of a record that MesosCloud's Marathon stores in ZooKeeper, and that a restore reads. It begins with the number of its
//! format. Format 1 is JSON, compressed with LZ4.

use serde::Serialize;
use serde::de::DeserializeOwned;

const FORMAT: u8 = 1;
/// The most JSON that a record can contain, in bytes.
const MAX_SIZE: usize = 256 << 20;
/// LZ4 cannot compress anything by a larger factor.
const MAX_RATIO: usize = 255;

/// Writes a record.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    // Everything that is stored can be written as JSON.
    let json = serde_json::to_vec(value).unwrap_or_default();
    let mut record = vec![FORMAT];
    record.extend(lz4_flex::compress_prepend_size(&json));
    record
}

/// Reads a record. The error never quotes the record, which may contain passwords.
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
    serde_json::from_slice(&json)
        .map_err(|error| format!("its JSON has unexpected content at column {}", error.column()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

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
            (&valid, "unexpected content at column"),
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
}
