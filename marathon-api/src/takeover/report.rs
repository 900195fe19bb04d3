//! The result of a command of the takeover.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::obstacle::Obstacle;

/// The size of a container's termination message in Kubernetes.
pub const MAX_REPORT_BYTES: usize = 4096;
/// The longest message, id or reason in a shortened report. With it, the message and one obstacle always fit.
const MAX_TEXT_BYTES: usize = 600;

/// How a command has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// Nothing stands in the way, and nothing was written.
    Ready,
    /// The import is stored, and has no effect yet. The originals can be stopped.
    Prepared,
    /// The original is fenced, and MesosCloud's Marathon can start. That may have been so before.
    TakenOver,
    /// The original's data counts, and the original can start. That may have been so before.
    Reverted,
    /// There are obstacles. Whichever Marathon could run before can still run.
    Blocked,
    /// There is no import of the original's present state. Nothing is fenced: start the original, and prepare again.
    Changed,
    /// The way back would undo changes, which needs `--discard_changes`. Nothing was written.
    Unconfirmed,
    /// An error has ended the command, and it is not known how far it came. Run it again.
    Failed,
}

impl Outcome {
    /// Whether the command has done what it is for.
    pub fn is_success(self) -> bool {
        matches!(
            self,
            Self::Ready | Self::Prepared | Self::TakenOver | Self::Reverted
        )
    }
}

/// What has happened to an app or a group since the takeover.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeKind {
    /// It has a persistent volume that the original does not know, and would destroy.
    NewVolume,
    /// A persistent volume that the original knows has been destroyed.
    DestroyedVolume,
    /// The original does not know it.
    Created,
    /// The original would run it again.
    Deleted,
    /// The original has an earlier definition.
    Changed,
    /// The original has another number of instances.
    Scaled,
}

/// A change that the way back undoes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The id of the app or the group.
    pub id: String,
    /// What has happened to it.
    pub kind: ChangeKind,
}

impl fmt::Display for Change {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self.kind {
            ChangeKind::NewVolume => "has a new persistent volume, which the original will destroy",
            ChangeKind::DestroyedVolume => {
                "has lost a persistent volume, for which the original will wait until its task is wiped"
            }
            ChangeKind::Created => "was created, and will be removed",
            ChangeKind::Deleted => "was deleted, and will be restored",
            ChangeKind::Changed => "was changed, and will return to its earlier definition",
            ChangeKind::Scaled => "was scaled, and will return to its earlier number of instances",
        };
        write!(formatter, "{} {text}", self.id)
    }
}

/// How many entries of each list a shortened report leaves out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Omitted {
    /// Of [`Report::obstacles`].
    pub obstacles: usize,
    /// Of [`Report::changes`].
    pub changes: usize,
    /// Of [`Report::restarts`].
    pub restarts: usize,
}

/// What a command says in the end. It is displayed as lines for people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// How the command has ended.
    pub outcome: Outcome,
    /// The same for people. It begins in lower case.
    pub message: String,
    /// What stands in the way. Obstacles that need the user come first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub obstacles: Vec<Obstacle>,
    /// The changes that the way back undoes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Change>,
    /// The ids of the tasks that the original does not know. It kills them, and starts as many as its definitions ask for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarts: Vec<String>,
    /// What did not fit.
    #[serde(default)]
    pub omitted: Omitted,
}

impl Report {
    /// A report without lists.
    pub fn new(outcome: Outcome, message: impl Into<String>) -> Self {
        Self {
            outcome,
            message: message.into(),
            obstacles: Vec::new(),
            changes: Vec::new(),
            restarts: Vec::new(),
            omitted: Omitted::default(),
        }
    }

    /// The report of a command that these obstacles have stopped.
    pub fn blocked(mut obstacles: Vec<Obstacle>) -> Self {
        obstacles.sort_by_key(|obstacle| obstacle.is_transient);
        let message = match obstacles.len() {
            1 => "nothing was changed, because of 1 obstacle".to_owned(),
            count => format!("nothing was changed, because of {count} obstacles"),
        };
        Self {
            obstacles,
            ..Self::new(Outcome::Blocked, message)
        }
    }

    /// Whether an obstacle stays until the user acts. A shortened report says the same as the whole one.
    pub fn needs_user(&self) -> bool {
        self.obstacles.iter().any(|obstacle| !obstacle.is_transient)
    }

    /// The report as JSON of at most [`MAX_REPORT_BYTES`], with the beginning of each list.
    pub fn to_short_json(&self) -> String {
        let json = |entries| serde_json::to_string(&self.shortened(entries)).unwrap_or_default();
        let longest = self
            .obstacles
            .len()
            .max(self.changes.len())
            .max(self.restarts.len());
        let fitting = (0..=longest).map(json);
        let fitting = fitting.take_while(|json| json.len() <= MAX_REPORT_BYTES);
        fitting.last().unwrap_or_default()
    }

    /// The report with at most so many entries in each list.
    fn shortened(&self, entries: usize) -> Self {
        let obstacles = self.obstacles.iter().take(entries).map(|obstacle| Obstacle {
            app: obstacle.app.as_deref().map(cut),
            reason: cut(&obstacle.reason),
            is_transient: obstacle.is_transient,
        });
        Self {
            obstacles: obstacles.collect(),
            changes: self.changes.iter().take(entries).cloned().collect(),
            restarts: self.restarts.iter().take(entries).cloned().collect(),
            omitted: Omitted {
                obstacles: self.omitted.obstacles + self.obstacles.len().saturating_sub(entries),
                changes: self.omitted.changes + self.changes.len().saturating_sub(entries),
                restarts: self.omitted.restarts + self.restarts.len().saturating_sub(entries),
            },
            ..Self::new(self.outcome, cut(&self.message))
        }
    }
}

/// The beginning of a text, without control characters. JSON then takes at most two bytes for one.
fn cut(text: &str) -> String {
    let end = text.floor_char_boundary(MAX_TEXT_BYTES);
    let ellipsis = if end < text.len() { "…" } else { "" };
    text[..end].replace(char::is_control, " ") + ellipsis
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)?;
        for obstacle in &self.obstacles {
            write!(formatter, "\n  {obstacle}")?;
        }
        for change in &self.changes {
            write!(formatter, "\n  {change}")?;
        }
        for task in &self.restarts {
            write!(formatter, "\n  the original will kill the task {task}")?;
        }
        match self.omitted.obstacles + self.omitted.changes + self.omitted.restarts {
            0 => Ok(()),
            count => write!(formatter, "\n  and {count} more"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_report_fits_counts_the_rest_and_keeps_what_needs_the_user() {
        for text in ["a", "\"", "\u{1}", "ü"] {
            for (length, count) in [(1, 1), (1, 5000), (100, 50), (5000, 3)] {
                let long = text.repeat(length);
                let mut obstacles = vec![Obstacle::transient(&long).of(&long); count];
                obstacles.push(Obstacle::lasting(&long).of(&long));
                let report = Report {
                    message: long,
                    ..Report::blocked(obstacles)
                };
                let json = report.to_short_json();
                assert!(json.len() <= MAX_REPORT_BYTES, "{length} × {count}");
                let short: Report = serde_json::from_str(&json).unwrap();
                assert_eq!(short.obstacles.len() + short.omitted.obstacles, count + 1);
                assert!(short.needs_user(), "{length} × {count}");
            }
        }
    }

    #[test]
    fn many_restarts_do_not_displace_the_changes() {
        let change = Change {
            id: "/web".to_owned(),
            kind: ChangeKind::Scaled,
        };
        let report = Report {
            changes: vec![change],
            restarts: vec!["a".repeat(60); 1000],
            ..Report::new(Outcome::Unconfirmed, "")
        };
        let short: Report = serde_json::from_str(&report.to_short_json()).unwrap();
        assert_eq!(short.changes, report.changes);
        assert_eq!(short.restarts.len() + short.omitted.restarts, 1000);
    }
}
