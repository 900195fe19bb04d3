//! What tasks print. Browsers cannot reach the agents, so Marathon reads it from the task's agent.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode, header};
use axum::response::IntoResponse as _;
use http_body_util::{BodyExt as _, Limited};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_bytes::ByteBuf;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::timeout;

use super::request::ApiResult;
use crate::error::ApiError;
use crate::leader::leadership::Leader;

/// A standby gives the leader ten seconds for an answer.
const TIMEOUT: Duration = Duration::from_secs(8);
/// The longest part of a file in one answer, in bytes. The page knows it, too.
const MAX_LENGTH: u64 = 50_000;
/// The longest answer that is read from a master or an agent. Their states grow with the number of agents and tasks.
const MAX_ANSWER: usize = 64 << 20;
/// How many sandboxes are remembered.
const MAX_KNOWN: usize = 1000;

/// Where the files of a task are.
#[derive(Debug, Clone)]
struct Sandbox {
    /// The agent's `ip:port`.
    agent: String,
    directory: String,
}

/// The sandboxes of tasks whose output was read. A page that follows one reads every second.
static KNOWN: Mutex<BTreeMap<String, Sandbox>> = Mutex::const_new(BTreeMap::new());

/// Responses can be large, so only a few are read at a time.
static READERS: Semaphore = Semaphore::const_new(2);

/// A master's `/slaves`.
#[derive(Deserialize)]
struct Agents {
    slaves: Vec<Agent>,
}

#[derive(Deserialize)]
struct Agent {
    id: String,
    /// `slave(1)@ip:port`.
    pid: String,
}

/// An agent's `/state`.
#[derive(Deserialize)]
struct AgentState {
    #[serde(default)]
    frameworks: Vec<Framework>,
    #[serde(default)]
    completed_frameworks: Vec<Framework>,
}

#[derive(Deserialize)]
struct Framework {
    id: String,
    #[serde(default)]
    executors: Vec<Executor>,
    #[serde(default)]
    completed_executors: Vec<Executor>,
}

#[derive(Deserialize)]
struct Executor {
    id: String,
    directory: String,
}

/// A part of a file. It may begin and end within a character.
#[derive(Deserialize)]
struct Part {
    data: ByteBuf,
    offset: u64,
}

/// Answers with a part of a task's output as text, and with the position where it begins as `X-Offset`. Without an offset it is the
/// end of the output.
pub async fn read(
    leader: &Leader,
    task: &str,
    file: &str,
    offset: Option<u64>,
    length: Option<u64>,
) -> ApiResult {
    let length = length.map_or(MAX_LENGTH, |length| length.min(MAX_LENGTH));
    let reading = async {
        let sandbox = find(leader, task).await?;
        let path = format!("{}/{file}", sandbox.directory);
        let path = utf8_percent_encode(&path, NON_ALPHANUMERIC);
        let part = async |offset: i128| {
            let url = format!(
                "http://{}/files/read?path={path}&offset={offset}&length={length}",
                sandbox.agent
            );
            get::<Part>(leader, &url).await
        };
        match offset {
            Some(offset) => part(offset.into()).await,
            None => match part(-1).await {
                // The answer to -1 is only the file's size.
                Ok(Part { offset, .. }) => part(offset.saturating_sub(length).into()).await,
                error => error,
            },
        }
    };
    let part = timeout(TIMEOUT, reading).await;
    let part = part.unwrap_or_else(|_| Err(unreachable("the agent took too long to respond")));
    if part.is_err() {
        // The agent may have another address now.
        KNOWN.lock().await.remove(task);
    }
    let Part { data, offset } = part?;
    let start = offset.to_string();
    let headers = [
        (header::CONTENT_TYPE.as_str(), "text/plain; charset=utf-8"),
        (header::X_CONTENT_TYPE_OPTIONS.as_str(), "nosniff"),
        (header::CACHE_CONTROL.as_str(), "no-store"),
        ("x-offset", start.as_str()),
    ];
    Ok((headers, data.into_vec()).into_response())
}

/// Finds the sandbox of a task that this Marathon runs, or of an app's last failure.
async fn find(leader: &Leader, task: &str) -> Result<Sandbox, ApiError> {
    // One that failed stays readable after the app has failed again.
    if let Some(known) = KNOWN.lock().await.get(task) {
        return Ok(known.clone());
    }
    let state = leader.state.lock().await;
    let running = state.tasks.get(task).map(|task| task.slave.clone());
    let mut failures = state.failures.values();
    let failed = || Some(failures.find(|failure| failure.task_id == task)?.slave_id.clone());
    let gone = |what: &str| ApiError::new(StatusCode::NOT_FOUND, format!("{what} task '{task}'"));
    let slave = running
        .or_else(failed)
        .ok_or_else(|| gone("Marathon no longer knows"))?;
    let framework = state.framework.clone();
    drop(state);
    let master = leader.master.borrow().clone();
    let master = master.ok_or_else(|| unreachable("no Mesos master is known at the moment"))?;
    let agents: Agents = get(leader, &format!("http://{master}/master/slaves?slave_id={slave}")).await?;
    let agent = agents.slaves.into_iter().find(|agent| agent.id == slave);
    let agent = agent.as_ref().and_then(|agent| agent.pid.split_once('@'));
    let (_, agent) = agent.ok_or_else(|| gone("Mesos no longer knows the agent that has the files of"))?;
    let state: AgentState = get(leader, &format!("http://{agent}/state")).await?;
    let frameworks = state.frameworks.into_iter().chain(state.completed_frameworks);
    let own = frameworks.filter(|other| Some(&other.id) == framework.as_ref());
    // A task without an executor of its own gets one with the same id.
    let mut executors = own.flat_map(|own| own.executors.into_iter().chain(own.completed_executors));
    let executor = executors.find(|executor| executor.id == task);
    let sandbox = Sandbox {
        agent: agent.to_owned(),
        directory: executor
            .ok_or_else(|| gone("the agent no longer has the files of"))?
            .directory,
    };
    let mut known = KNOWN.lock().await;
    if known.len() >= MAX_KNOWN {
        known.clear();
    }
    known.insert(task.to_owned(), sandbox.clone());
    Ok(sandbox)
}

async fn get<T: for<'a> Deserialize<'a>>(leader: &Leader, url: &str) -> Result<T, ApiError> {
    let request = Request::get(url).body(Body::empty());
    let request = request.map_err(|error| unreachable(&error.to_string()))?;
    let answer = leader.http.request(request).await;
    let answer = answer.map_err(|error| unreachable(&format!("cannot connect to the agent: {error}")))?;
    match answer.status() {
        StatusCode::OK => {}
        StatusCode::NOT_FOUND => {
            return Err(ApiError::new(
                StatusCode::NOT_FOUND,
                "the agent has no such file, or has removed it",
            ));
        }
        status => return Err(unreachable(&format!("Mesos responded with {status}"))),
    }
    let _reader = READERS.acquire().await;
    let body = Limited::new(answer.into_body(), MAX_ANSWER).collect().await;
    let body = body.map_err(|error| unreachable(&error.to_string()))?.to_bytes();
    serde_json::from_slice(&body).map_err(|error| unreachable(&error.to_string()))
}

/// Not 502 or 503, by which a standby says that no Marathon leads: proxies would ask again and again.
fn unreachable(reason: &str) -> ApiError {
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, reason)
}
