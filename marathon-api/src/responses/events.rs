//! Finds the apps that Marathon's events are about. Events only say which app to read again, so their order does not matter.

use serde::Deserialize;

use super::envelopes::Identified;

/// What an event is about.
#[derive(Debug, PartialEq, Eq)]
pub enum Subject {
    App(String),
    /// The event cannot be read.
    Unknown,
}

/// Reads server-sent events that arrive in pieces.
#[derive(Debug)]
pub struct EventStream {
    types: &'static [&'static str],
    max_line_bytes: usize,
    /// The beginning of the unfinished line.
    line: Vec<u8>,
    /// Whether the present event has one of the types. Marathon 1.1 sends all events, whatever it is asked for.
    is_wanted: bool,
}

impl EventStream {
    /// Reads the events of these types. If the data of an event is longer than the limit, its subject is unknown.
    pub fn new(types: &'static [&'static str], max_line_bytes: usize) -> Self {
        Self {
            types,
            max_line_bytes,
            line: Vec::new(),
            is_wanted: false,
        }
    }

    /// Reads the next piece, and returns the subjects of the events that it completes.
    pub fn read(&mut self, piece: &[u8]) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            let room = self.max_line_bytes - self.line.len();
            self.line.extend_from_slice(&part[..part.len().min(room)]);
            if !part.ends_with(b"\n") {
                break;
            }
            let line = std::mem::take(&mut self.line);
            if let Some(name) = line.strip_prefix(b"event:") {
                self.is_wanted = self
                    .types
                    .iter()
                    .any(|wanted| wanted.as_bytes() == name.trim_ascii());
            } else if let Some(data) = line.strip_prefix(b"data:").filter(|_| self.is_wanted) {
                subjects.push(subject(data).map_or(Subject::Unknown, Subject::App));
            }
        }
        subjects
    }
}

fn subject(data: &[u8]) -> Option<String> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Event {
        app_id: Option<String>,
        run_spec_id: Option<String>,
        app_definition: Option<Identified>,
    }
    let event: Event = serde_json::from_slice(data).ok()?;
    let posted = event.app_definition.map(|app| app.id);
    event.app_id.or(event.run_spec_id).or(posted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_name_their_apps_however_the_stream_is_cut() {
        let long = format!(r#"{{"message":"{}","appId":"/long"}}"#, "x".repeat(100));
        let events = [
            ("status_update_event", r#"{"appId":"/a"}"#),
            ("deployment_info", r#"{"appId":"/unwanted"}"#),
            ("instance_changed_event", r#"{"runSpecId":"/b"}"#),
            ("status_update_event", &long),
            ("api_post_event", r#"{"appDefinition":{"id":"/c"}}"#),
        ];
        let text = events
            .map(|(name, data)| format!("\r\nevent: {name}\r\ndata: {data}\r\n\r\n"))
            .concat();
        let app = |id: &str| Subject::App(id.to_owned());
        for size in [7, 1000, text.len()] {
            let mut stream = EventStream::new(
                &["status_update_event", "instance_changed_event", "api_post_event"],
                100,
            );
            let pieces = text.as_bytes().chunks(size);
            let subjects: Vec<_> = pieces.flat_map(|piece| stream.read(piece)).collect();
            assert_eq!(
                subjects,
                [app("/a"), app("/b"), Subject::Unknown, app("/c")],
                "{size}"
            );
        }
    }
}
