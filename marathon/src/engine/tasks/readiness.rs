//! The readiness check of one task. It is made until it succeeds, and a deployment waits for that (`ReadinessBehavior.scala`).

use std::time::Duration;

use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::definition::ReadinessCheck;
use mesoscloud_marathon_api::time::Timestamp;
use serde::{Deserialize, Serialize};

/// How much is kept of a response's body.
const MAX_BODY_BYTES: usize = 4096;

/// A check that has not succeeded yet. Only that is stored: a new leader begins it again.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Readiness {
    #[serde(skip)]
    began_at: Option<Timestamp>,
    #[serde(skip)]
    is_under_way: bool,
    #[serde(skip)]
    has_result: bool,
    #[serde(skip)]
    last_response: Option<LastResponse>,
}

#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LastResponse {
    pub status: u16,
    pub content_type: String,
    pub body: String,
}

/// The last result of a check as the API shows it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReadinessResult<'a> {
    name: &'a str,
    task_id: &'a str,
    ready: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_response: Option<&'a LastResponse>,
}

impl<'a> ReadinessResult<'a> {
    /// The result of a task that waits in this way, or that is ready. There is none before the first check.
    pub fn new(
        check: &'a ReadinessCheck,
        task_id: &'a str,
        readiness: Option<&'a Readiness>,
    ) -> Option<Self> {
        readiness.is_none_or(|it| it.has_result).then(|| Self {
            name: &check.name,
            task_id,
            ready: readiness.is_none(),
            last_response: readiness.and_then(|it| it.last_response.as_ref()),
        })
    }
}

/// The index of the port that an app's readiness check asks. Earlier releases accepted a check of a port that does not exist; no task
/// waits for such a check.
pub fn checked_port(app: &App) -> Option<usize> {
    let name = app.readiness_checks.first()?.port_name.as_str();
    app.ports().iter().position(|port| port.name == Some(name))
}

impl Readiness {
    /// Whether this leader has found the task unready.
    pub fn has_result(&self) -> bool {
        self.has_result
    }

    /// Begins a check if one is due.
    pub(in crate::engine) fn begin_if_due(&mut self, check: &ReadinessCheck, now: Timestamp) -> bool {
        let interval = Duration::from_secs(check.interval_seconds.max(1));
        let is_due = !self.is_under_way && self.began_at.is_none_or(|at| now >= at + interval);
        if is_due {
            (self.began_at, self.is_under_way) = (Some(now), true);
        }
        is_due
    }

    /// The check that was under way is over, and the task is not ready.
    pub(in crate::engine) fn finish(&mut self, mut response: Option<LastResponse>) {
        if let Some(LastResponse { body, .. }) = &mut response {
            body.truncate(body.floor_char_boundary(MAX_BODY_BYTES));
            body.shrink_to_fit();
        }
        (self.is_under_way, self.has_result, self.last_response) = (false, true, response);
    }
}
