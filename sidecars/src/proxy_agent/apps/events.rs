//! Finds the apps that Marathon's events are about. Events only say which app to read again, so their order does not matter.

use serde::Deserialize;

/// The events that follow a change of an app or of its tasks. Those of deployments are left out, because each can have all apps.
pub const TYPES: [&str; 6] = [
    "api_post_event",
    "app_terminated_event",
    "health_status_changed_event",
    "instance_changed_event",
    "instance_health_changed_event",
    "status_update_event",
];
/// Longest line that is read. Marathon cannot store a larger app.
const LONGEST_LINE: usize = 2 << 20;

/// What an event is about.
#[derive(Debug, PartialEq, Eq)]
pub enum Subject {
    App(String),
    /// The event cannot be read.
    Unknown,
}

/// Reads server-sent events that arrive in pieces.
#[derive(Debug, Default)]
pub struct EventStream {
    /// The beginning of the unfinished line.
    line: Vec<u8>,
    /// Whether the present event has one of the [`TYPES`]. Marathon 1.1 sends all events, whatever it is asked for.
    is_wanted: bool,
}

impl EventStream {
    /// Reads the next piece, and returns the subjects of the events that it completes.
    pub fn read(&mut self, piece: &[u8]) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            let room = LONGEST_LINE - self.line.len();
            self.line.extend_from_slice(&part[..part.len().min(room)]);
            if !part.ends_with(b"\n") {
                break;
            }
            let line = std::mem::take(&mut self.line);
            if let Some(name) = line.strip_prefix(b"event:") {
                self.is_wanted = TYPES.iter().any(|wanted| wanted.as_bytes() == name.trim_ascii());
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
        app_definition: Option<Definition>,
    }
    #[derive(Deserialize)]
    struct Definition {
        id: String,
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
        let long = format!(r#"{{"message":"{}","appId":"/long"}}"#, "x".repeat(LONGEST_LINE));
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
            let mut stream = EventStream::default();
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
