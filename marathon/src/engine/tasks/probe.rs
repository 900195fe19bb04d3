//! What the engine wants to know of a task's port, for a health check or a readiness check. [`crate::leader`] finds it out.

use std::time::Duration;

/// One attempt to reach a task.
#[derive(Debug, Clone)]
pub struct Probe {
    /// The id of the task.
    pub task: String,
    pub purpose: Purpose,
    /// A name or an IP address.
    pub host: String,
    pub port: u16,
    pub kind: ProbeKind,
    pub timeout: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The health check with this index.
    Health(usize),
    Readiness,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProbeKind {
    Tcp,
    Http {
        is_tls: bool,
        path: String,
        keeps_body: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The port has accepted a TCP connection.
    Connected,
    Response {
        status: u16,
        content_type: String,
        body: String,
    },
    /// The task was not reached, for this reason.
    Failed(String),
    /// Marathon could not make the attempt, which says nothing about the task.
    Inconclusive,
}
