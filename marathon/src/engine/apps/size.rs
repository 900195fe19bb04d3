//! The size of values, by which limits are stated.

use std::io::{self, Write};

use serde::Serialize;

/// How many bytes a value has as JSON. No text is built, and counting stops soon after `limit`.
pub fn json_size(value: &impl Serialize, limit: usize) -> usize {
    let mut counter = Counter { bytes: 0, limit };
    // It only fails beyond the limit.
    let _ = serde_json::to_writer(&mut counter, value);
    counter.bytes
}

struct Counter {
    bytes: usize,
    limit: usize,
}

impl Write for Counter {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.bytes += text.len();
        if self.bytes > self.limit {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
