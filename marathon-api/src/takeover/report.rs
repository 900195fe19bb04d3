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
    /// The way back would undo changes or take apps down, which needs `--discard_changes`. Nothing was written.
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

/// An app whose deployment the original has not finished.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContinuedDeployment {
    /// The id of the app.
    pub app: String,
    /// The id of the deployment, which is the same in both Marathons.
    pub id: String,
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
    /// Of [`Report::outages`].
    pub outages: usize,
    /// Of [`Report::deployments`].
    pub deployments: usize,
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
    /// The ids of the tasks that the original does not know. They are killed, and it starts as many as its definitions ask for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub restarts: Vec<String>,
    /// The ids of the apps that keep no task on the way back, and are down until the original has started new ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outages: Vec<String>,
    /// The deployments that MesosCloud's Marathon continues.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deployments: Vec<ContinuedDeployment>,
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
            outages: Vec::new(),
            deployments: Vec::new(),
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
    ///
    /// The restarts only get the room that is left. They change by themselves, and must not change the lists that a user approves.
    pub fn to_short_json(&self) -> String {
        let json =
            |entries, restarts| serde_json::to_string(&self.shortened(entries, restarts)).unwrap_or_default();
        let fits = |entries, restarts| json(entries, restarts).len() <= MAX_REPORT_BYTES;
        let lengths = [
            self.obstacles.len(),
            self.changes.len(),
            self.outages.len(),
            self.deployments.len(),
        ];
        let longest = lengths.into_iter().max().unwrap_or_default();
        let entries = (1..=longest).take_while(|entries| fits(*entries, 0)).count();
        let restarts = (1..=self.restarts.len()).take_while(|restarts| fits(entries, *restarts));
        json(entries, restarts.count())
    }

    /// The report with at most so many restarts, and so many entries in each other list.
    fn shortened(&self, entries: usize, restarts: usize) -> Self {
        let obstacles = self.obstacles.iter().take(entries).map(|obstacle| Obstacle {
            app: obstacle.app.as_deref().map(cut),
            reason: cut(&obstacle.reason),
            is_transient: obstacle.is_transient,
        });
        Self {
            obstacles: obstacles.collect(),
            changes: self.changes.iter().take(entries).cloned().collect(),
            restarts: self.restarts.iter().take(restarts).cloned().collect(),
            outages: self.outages.iter().take(entries).cloned().collect(),
            deployments: self.deployments.iter().take(entries).cloned().collect(),
            omitted: Omitted {
                obstacles: self.omitted.obstacles + self.obstacles.len().saturating_sub(entries),
                changes: self.omitted.changes + self.changes.len().saturating_sub(entries),
                restarts: self.omitted.restarts + self.restarts.len().saturating_sub(restarts),
                outages: self.omitted.outages + self.outages.len().saturating_sub(entries),
                deployments: self.omitted.deployments + self.deployments.len().saturating_sub(entries),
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
        for ContinuedDeployment { app, id } in &self.deployments {
            write!(
                formatter,
                "\n  {app}: MesosCloud's Marathon continues the deployment {id} at the step that it has reached"
            )?;
        }
        for app in &self.outages {
            write!(
                formatter,
                "\n  {app} will be down until the original has started new tasks"
            )?;
        }
        for task in &self.restarts {
            write!(formatter, "\n  the task {task} will be killed")?;
        }
        let omitted = self.omitted;
        match omitted.obstacles + omitted.changes + omitted.restarts + omitted.outages + omitted.deployments {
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
    fn many_restarts_do_not_displace_the_changes_or_the_outages() {
        let change = Change {
            id: "/web".to_owned(),
            kind: ChangeKind::Scaled,
        };
        let report = Report {
            changes: vec![change],
            outages: vec!["/web".to_owned(); 200],
            restarts: vec!["a".repeat(60); 1000],
            ..Report::new(Outcome::Unconfirmed, "")
        };
        let short: Report = serde_json::from_str(&report.to_short_json()).unwrap();
        assert_eq!((short.changes, short.outages), (report.changes, report.outages));
        assert_eq!(short.restarts.len() + short.omitted.restarts, 1000);
    }
}
