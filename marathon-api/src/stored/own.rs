//! The names of the nodes in which MesosCloud's Marathon stores its records, and what other programs read from these records.

use serde::Deserialize;
use serde_json::{Map, Value};

use super::record::decode;
use crate::responses::envelopes::{Identified, One};

/// The directory with all that it stores. The other names here are relative to it.
pub const OWN_DIRECTORY: &str = "mesoscloud";
/// The directory with the earlier versions of apps.
pub const VERSIONS: &str = "versions";
/// Contains the oldest revision that a program must understand in order to write, as a decimal number. Without it, that is 1.
pub const OLDEST_WRITER: &str = "oldest-writer";
/// The directories in which records are.
pub const DIRECTORIES: [&str; 6] = ["apps", "groups", "tasks", "deployments", "steps", "history"];

/// What is stored under one name, and written anew as a whole.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    /// The framework's id.
    Framework,
    /// The definition of an app.
    App(String),
    /// A group, without its apps.
    Group(String),
    /// The tasks of an app, its reservations, and its last failure.
    Tasks(String),
    /// The deployment that leads to this version.
    Deployment(String),
    /// The step that this deployment has reached.
    Step(String),
    /// What the change that led to this version has replaced.
    History(String),
}

impl Key {
    /// The record's name. Ids contain no `_`.
    pub fn name(&self) -> String {
        let name = |directory: &str, id: &str| format!("{directory}/{}", id.replace('/', "_"));
        match self {
            Self::Framework => "framework".to_owned(),
            Self::App(id) => name("apps", id),
            Self::Group(id) => name("groups", id),
            Self::Tasks(id) => name("tasks", id),
            Self::Deployment(version) => name("deployments", version),
            Self::Step(version) => name("steps", version),
            Self::History(version) => name("history", version),
        }
    }

    /// The key of the record with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        let (directory, id) = name.split_once('/').unwrap_or((name, ""));
        let id = id.replace('_', "/");
        match directory {
            "framework" => Some(Self::Framework),
            "apps" => Some(Self::App(id)),
            "groups" => Some(Self::Group(id)),
            "tasks" => Some(Self::Tasks(id)),
            "deployments" => Some(Self::Deployment(id)),
            "steps" => Some(Self::Step(id)),
            "history" => Some(Self::History(id)),
            _ => None,
        }
    }
}

/// The name of the node with one part of a record.
pub fn node_of_part(record: &str, part: usize) -> String {
    match part {
        0 => record.to_owned(),
        part => format!("{record}~{part}"),
    }
}

/// The record and the part that [`node_of_part`] has named.
pub fn part_of_node(node: &str) -> (&str, usize) {
    let (record, part) = node.split_once('~').unwrap_or((node, "0"));
    (record, part.parse().unwrap_or_default())
}

/// The definition in the record of an app, as a request has it. The fields of a later release are kept.
pub fn definition(record: &[u8]) -> Result<Map<String, Value>, String> {
    let One::<Map<_, _>> { mut app } = decode(record)?;
    // With a version, a request would mean a rollback.
    app.retain(|field, _| !["version", "versionInfo"].contains(&field.as_str()));
    Ok(app)
}

/// The ids in the record of an app's tasks.
pub(super) fn task_ids(record: &[u8]) -> Result<Vec<String>, String> {
    #[derive(Deserialize)]
    struct Tasks {
        tasks: Vec<Identified>,
    }
    decode(record).map(|Tasks { tasks }| tasks.into_iter().map(|task| task.id).collect())
}
