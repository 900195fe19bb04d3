//! RecordIO, the framing of a master's stream: each event follows a line with its length in bytes.

use super::event::Event;

/// The largest event. One has the offers of all agents.
const MAX_RECORD_BYTES: usize = 128 << 20;
/// More digits than any allowed length has.
const MAX_HEADER_BYTES: usize = 20;

/// Collects the bytes of a stream, and finds the events in them.
#[derive(Debug, Default)]
pub struct Decoder(Vec<u8>);

impl Decoder {
    /// The events that these bytes complete. One that cannot be read is logged and skipped, because the master would send it again to
    /// a new subscription. Fails if the stream is no RecordIO.
    pub fn decode(&mut self, bytes: &[u8]) -> Result<Vec<Event>, String> {
        self.0.extend_from_slice(bytes);
        let (mut events, mut rest) = (Vec::new(), self.0.as_slice());
        while let Some(record) = next_record(&mut rest)? {
            // Mesos passes on the bytes of attributes and messages as they are.
            match serde_json::from_str(&String::from_utf8_lossy(record)) {
                Ok(event) => events.push(event),
                Err(error) => tracing::error!("cannot read an event from the Mesos master: {error}"),
            }
        }
        let used = self.0.len() - rest.len();
        if used > 0 {
            self.0 = self.0.split_off(used);
        }
        Ok(events)
    }
}

/// Takes the first record from the bytes, if it is complete.
fn next_record<'a>(bytes: &mut &'a [u8]) -> Result<Option<&'a [u8]>, String> {
    let digits = bytes
        .iter()
        .take(MAX_HEADER_BYTES)
        .take_while(|byte| byte.is_ascii_digit());
    let (header, rest) = bytes.split_at(digits.count());
    let rest = match rest {
        [] => return Ok(None),
        [b'\n', rest @ ..] => Some(rest),
        _ => None,
    };
    let length = str::from_utf8(header).ok().and_then(|header| header.parse().ok());
    let (length, rest): (usize, _) = length.zip(rest).ok_or("its response is not a stream of events")?;
    if length > MAX_RECORD_BYTES {
        return Err(format!(
            "an event has {length} bytes, but at most {MAX_RECORD_BYTES} are allowed"
        ));
    }
    Ok(rest.split_at_checked(length).map(|(record, rest)| {
        *bytes = rest;
        record
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_found_however_the_stream_is_cut_and_whatever_bytes_they_have() {
        let records: [&[u8]; 4] = [
            br#"{"type":"HEARTBEAT"}"#,
            b"{\"type\":\"ERROR\",\"error\":{\"message\":\"b\xfcro 12\\n}{\"}}",
            br#"{"type":"UPDATE","update":{}}"#,
            br#"{"type":"ERROR","error":{"message":"last"}}"#,
        ];
        let framed = records.map(|record| [format!("{}\n", record.len()).as_bytes(), record].concat());
        let stream = framed.concat();
        for size in 1..=stream.len() {
            let mut decoder = Decoder::default();
            let events = stream
                .chunks(size)
                .flat_map(|chunk| decoder.decode(chunk).unwrap());
            let messages = events.map(|event| match event {
                Event::Error { error } => error.message,
                _ => String::new(),
            });
            assert_eq!(
                messages.collect::<Vec<_>>(),
                ["", "b\u{fffd}ro 12\n}{", "last"],
                "{size}"
            );
        }
    }

    #[test]
    fn other_streams_are_rejected_at_once() {
        for stream in ["<html>", "\n", "-1\n", "999999999999\n", &"1".repeat(30)] {
            assert!(Decoder::default().decode(stream.as_bytes()).is_err(), "{stream}");
        }
    }
}
