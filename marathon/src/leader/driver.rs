//! The connection of a leading Marathon to the leading Mesos master, by the scheduler API v1: `POST /api/v1/scheduler` with JSON.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue, LOCATION};
use hyper::{Response, StatusCode};
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, interval_at, sleep, timeout, timeout_at};

use super::http::{HttpClient, http_client};
use super::leadership::Leader;
use super::masters::{Master, Masters};
use super::roles::Roles;
use crate::engine::State;
use crate::mesos::{Agents, Call, Decoder, Event, FrameworkInfo, FrameworkScope, Frameworks, Id, Request};
use crate::settings::Settings;

/// After a failure, Marathon waits for a random part of this before it subscribes again. The time doubles with each attempt, up to the
/// longest.
const BACKOFF: Duration = Duration::from_millis(500);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// The time until a response begins.
const TIMEOUT: Duration = Duration::from_secs(10);
/// A master that is silent for five heartbeats is lost.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(75);
/// When the master is asked for the state of all tasks. A new one may not know all agents yet.
const RECONCILE_DELAY: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);
/// Events are handled in batches if that takes longer than the shortest time. A batch ends after the longest one, or at this size.
const MIN_BATCH_TIME: Duration = Duration::from_millis(1);
const MAX_BATCH_TIME: Duration = Duration::from_millis(100);
const MAX_BATCH_BYTES: usize = 1 << 20;
/// By this header, calls name the subscription to which they belong.
pub const STREAM_ID: &str = "mesos-stream-id";
/// How long a first registration waits for the agents of a new master, and how often it looks.
const AGENTS_TIMEOUT: Duration = Duration::from_secs(60);
const AGENTS_INTERVAL: Duration = Duration::from_millis(500);
/// The largest list of agents or frameworks, and the largest error message.
const MAX_LIST_BYTES: usize = 32 << 20;
const MAX_ERROR_BYTES: usize = 16 << 10;

/// Keeps the framework subscribed to the leading master.
pub async fn run(leader: Arc<Leader>, masters: Masters, calls: mpsc::Receiver<Call>) {
    let (sender, mut detected) = watch::channel(None);
    leader.spawn_while_leading(masters.watch(leader.settings.zk_session_timeout, sender));
    let http = http_client(TIMEOUT, 1);
    let mut driver = Driver {
        leader,
        calls,
        http,
        roles: Roles::default(),
        has_regions: false,
        previous: None,
    };
    let mut changed = detected.changed().await;
    while changed.is_ok() {
        let master = detected.borrow_and_update().clone();
        changed = tokio::select! {
            changed = detected.changed() => changed,
            never = driver.follow(master.as_ref()) => match never {},
        };
    }
}

/// Why there is no subscription, or no longer.
enum Failure {
    /// The master does not lead, and names the one that does.
    Redirect(String),
    /// The framework needs other roles or capabilities.
    Scope,
    Other(String),
}

impl<T: Into<String>> From<T> for Failure {
    fn from(reason: T) -> Self {
        Self::Other(reason.into())
    }
}

struct Driver {
    leader: Arc<Leader>,
    calls: mpsc::Receiver<Call>,
    http: HttpClient,
    roles: Roles,
    /// Whether the master has named its region. Older ones do not know the capability for regions, and would reject the subscription.
    has_regions: bool,
    /// The events of a subscription that is being replaced. Until then it stays open, so that the failover timeout does not begin.
    previous: Option<Incoming>,
}

impl Driver {
    /// Stays subscribed to one master, or to the one that it redirects to.
    async fn follow(&mut self, master: Option<&Master>) -> Infallible {
        self.leader.handle(State::lose_master).await;
        let Some((_, address)) = master else {
            tracing::warn!("there is no leading Mesos master");
            return std::future::pending().await;
        };
        (self.roles, self.has_regions, self.previous) = (Roles::default(), false, None);
        let (mut backoff, mut redirect) = (BACKOFF, None);
        loop {
            let begun = Instant::now();
            // A new subscription ends that of the next leader.
            if !self.leader.stored().await {
                return std::future::pending().await;
            }
            let (is_redirected, address) = (
                redirect.is_some(),
                redirect.take().unwrap_or_else(|| address.clone()),
            );
            let Err(failure) = self.subscribe(&address).await;
            self.leader.handle(State::lose_master).await;
            let reason = match failure {
                Failure::Scope => {
                    redirect = is_redirected.then_some(address);
                    continue;
                }
                Failure::Redirect(leader) if !is_redirected => {
                    redirect = Some(leader);
                    continue;
                }
                Failure::Redirect(leader) => format!("it redirects to the leader {leader}"),
                Failure::Other(reason) => reason,
            };
            self.previous = None;
            tracing::warn!("not subscribed to the Mesos master {address}: {reason}");
            if begun.elapsed() > MAX_BACKOFF {
                backoff = BACKOFF;
            }
            // A random part, so that not all frameworks come back at the same time.
            sleep(backoff.mul_f64(rand::random())).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
    }

    /// Subscribes, and passes on calls and events until the connection ends. Returns why it did.
    async fn subscribe(&mut self, address: &str) -> Result<Infallible, Failure> {
        let framework = self.framework().await;
        if framework.is_none() {
            self.check_first_registration(address).await?;
        }
        let roles = self.roles.attempt(self.leader.state.lock().await.roles());
        let scope = FrameworkScope::of(roles.clone(), self.has_regions);
        let info = framework_info(&self.leader.settings, framework, scope);
        let response = self.send(address, None, &Call::subscribe(info)).await?;
        if response.status() != StatusCode::OK {
            return Err(describe(response).await.into());
        }
        let stream = response.headers().get(STREAM_ID).cloned();
        let (mut body, mut decoder) = (response.into_body(), Decoder::default());
        let mut deadline = Instant::now() + SILENCE_TIMEOUT;
        let mut reconciliation = interval_at(Instant::now() + RECONCILE_DELAY, RECONCILE_INTERVAL);
        let mut handling_time = Duration::ZERO;
        // These were meant for the subscription before.
        while self.calls.try_recv().is_ok() {}
        loop {
            tokio::select! {
                // Events lead to calls, so no more are read while calls wait.
                biased;
                Some(call) = self.calls.recv() => {
                    // An app that needs a new role also asks for offers.
                    if matches!(call, Call::Revive { .. }) && self.roles.lacks_any(&self.leader.state.lock().await.roles()) {
                        self.previous = Some(body);
                        return Err(Failure::Scope);
                    }
                    self.call(address, stream.as_ref(), &call).await?;
                }
                _ = reconciliation.tick() => self.leader.handle(State::reconcile).await,
                frame = timeout_at(deadline, body.frame()) => {
                    let frame = frame.map_err(|_| "no heartbeat")?.ok_or("the connection was closed")?;
                    let bytes = frame.map_err(|error| error.to_string())?.into_data().unwrap_or_default();
                    let bytes = collect(&mut body, bytes.into(), handling_time).await;
                    let (begun, had_regions) = (Instant::now(), self.has_regions);
                    self.handle(address, &roles, decoder.decode(&bytes)?).await?;
                    if self.has_regions != had_regions {
                        self.previous = Some(body);
                        return Err(Failure::Scope);
                    }
                    handling_time = begun.elapsed();
                    deadline = Instant::now() + SILENCE_TIMEOUT;
                }
            }
        }
    }

    /// Passes events to the state. Fails if the master ends the subscription with one.
    async fn handle(&mut self, address: &str, roles: &[String], events: Vec<Event>) -> Result<(), Failure> {
        let (mut result, mut is_subscribed) = (Ok(()), false);
        for event in &events {
            match event {
                Event::Subscribed { subscribed } => {
                    self.roles.accept(roles.to_vec());
                    self.has_regions |= subscribed.region().is_some();
                    (is_subscribed, self.previous) = (true, None);
                    self.leader.master.send_replace(Some(address.to_owned()));
                    let framework = &subscribed.framework_id.value;
                    tracing::info!("subscribed to the Mesos master {address} as the framework {framework}");
                }
                Event::Error { error } if self.roles.refuse(roles, &error.message) => {
                    tracing::warn!("the Mesos master {address} rejects a role: {}", error.message);
                    result = Err(Failure::Scope);
                }
                Event::Error { error } => {
                    result = Err(format!("it reports the error {:?}", error.message).into());
                }
                _ => {}
            }
        }
        let handle = |state: &mut State| {
            if is_subscribed {
                state.accepted_roles.clone_from(&self.roles.accepted);
                state.refused_roles.clone_from(&self.roles.refused);
            }
            for event in events {
                state.handle_event(event);
            }
            // So that no client sees a task running before its deployment is complete.
            state.settle();
        };
        self.leader.handle(handle).await;
        result
    }

    /// Fails if the master runs tasks of a Marathon whose state is lost. As a new framework, this one would start them a second time.
    async fn check_first_registration(&self, address: &str) -> Result<(), Failure> {
        // A new master only learns of such tasks from their agents.
        let deadline = Instant::now() + AGENTS_TIMEOUT;
        while self
            .query::<Agents>(address, Agents::REQUEST)
            .await?
            .is_some_and(|agents| agents.are_awaited())
            && Instant::now() < deadline
        {
            sleep(AGENTS_INTERVAL).await;
        }
        let Some(frameworks) = self.query::<Frameworks>(address, Frameworks::REQUEST).await? else {
            tracing::warn!(
                "cannot check whether Mesos runs tasks of an earlier Marathon: the master does not list its frameworks"
            );
            return Ok(());
        };
        let name = &self.leader.settings.framework_name;
        match frameworks.abandoned(name) {
            None => Ok(()),
            Some(id) => Err(format!(
                "it runs tasks of the framework {id}, which is also named {name:?}, but ZooKeeper has no state for that framework. No app \
                 is started, because it could run twice. Restore a backup, or stop those tasks (POST /master/teardown with \
                 frameworkId={id}), or choose another --framework_name"
            )
            .into()),
        }
    }

    /// Makes a request of the operator API. A master may not let this principal see the result.
    async fn query<T: DeserializeOwned>(
        &self,
        address: &str,
        request: &'static str,
    ) -> Result<Option<T>, Failure> {
        let response = self.post(address, "/api/v1", None, request.into()).await?;
        if response.status() == StatusCode::SERVICE_UNAVAILABLE {
            return Err(describe(response).await.into());
        }
        let body = read_body(response, MAX_LIST_BYTES).await;
        Ok(serde_json::from_str(&String::from_utf8_lossy(&body)).ok())
    }

    async fn framework(&self) -> Option<Id> {
        self.leader.state.lock().await.framework.as_ref().map(Id::from)
    }

    /// Makes a call. If the master does not take it, Marathon subscribes again, and so finds out what has become of its tasks. That also
    /// prevents a call without a response from arriving later, because the master rejects those of an earlier subscription.
    async fn call(&self, address: &str, stream: Option<&HeaderValue>, call: &Call) -> Result<(), Failure> {
        let response = self.send(address, stream, call).await?;
        match (response.status(), call) {
            (StatusCode::ACCEPTED, _) => Ok(()),
            // These would be repeated after the next subscription, and rejected again.
            (
                StatusCode::BAD_REQUEST,
                Call::Kill { .. } | Call::Acknowledge { .. } | Call::Reconcile { .. },
            ) => {
                tracing::warn!("the Mesos master rejects a call: {}", describe(response).await);
                Ok(())
            }
            _ => Err(format!("it rejects a call: {}", describe(response).await).into()),
        }
    }

    async fn send(
        &self,
        address: &str,
        stream: Option<&HeaderValue>,
        call: &Call,
    ) -> Result<Response<Incoming>, Failure> {
        let framework_id = self.framework().await;
        let body = serde_json::to_vec(&Request { framework_id, call }).map_err(|error| error.to_string())?;
        self.post(address, "/api/v1/scheduler", stream, body.into()).await
    }

    async fn post(
        &self,
        address: &str,
        path: &str,
        stream: Option<&HeaderValue>,
        body: Body,
    ) -> Result<Response<Incoming>, Failure> {
        let settings = &self.leader.settings;
        let mut request =
            hyper::Request::post(format!("http://{address}{path}")).header(CONTENT_TYPE, "application/json");
        if let Some(stream) = stream {
            request = request.header(STREAM_ID, stream);
        }
        if let (Some(principal), Some(secret)) = (&settings.mesos_principal, settings.mesos_secret()?) {
            let credentials = STANDARD.encode(format!("{principal}:{secret}"));
            request = request.header(AUTHORIZATION, format!("Basic {credentials}"));
        }
        let request = request.body(body).map_err(|error| error.to_string())?;
        let response = timeout(TIMEOUT, self.http.request(request)).await;
        let response = response
            .map_err(|_| format!("no response within {TIMEOUT:?}"))?
            .map_err(|error| error.to_string())?;
        let location = response
            .headers()
            .get(LOCATION)
            .filter(|_| response.status() == StatusCode::TEMPORARY_REDIRECT);
        // `//host:port/path`, with or without a scheme.
        match location.and_then(|location| location.to_str().ok()?.split('/').nth(2)) {
            Some(leader) => Err(Failure::Redirect(leader.to_owned())),
            None => Ok(response),
        }
    }
}

/// What the framework subscribes with.
pub fn framework_info(settings: &Settings, id: Option<Id>, scope: FrameworkScope) -> FrameworkInfo {
    FrameworkInfo {
        id,
        name: settings.framework_name.clone(),
        user: settings.mesos_user.clone(),
        hostname: settings.hostname.clone(),
        webui_url: settings.webui_url(),
        failover_timeout: settings.failover_timeout,
        checkpoint: true,
        principal: settings.mesos_principal.clone(),
        scope,
    }
}

/// Adds what arrives within the time that the last events took. Each batch of events costs as much as their apps have tasks, so one for
/// each status would be quadratic. The next read finds out if the stream has ended.
async fn collect(body: &mut Incoming, mut bytes: Vec<u8>, handling_time: Duration) -> Vec<u8> {
    let deadline = Instant::now() + handling_time.min(MAX_BATCH_TIME);
    while handling_time >= MIN_BATCH_TIME
        && bytes.len() < MAX_BATCH_BYTES
        && let Ok(Some(Ok(frame))) = timeout_at(deadline, body.frame()).await
    {
        bytes.extend(frame.into_data().unwrap_or_default());
    }
    bytes
}

/// A response's body. It is empty if it is too large or too slow.
async fn read_body(response: Response<Incoming>, limit: usize) -> Bytes {
    match timeout(TIMEOUT, Limited::new(response.into_body(), limit).collect()).await {
        Ok(Ok(body)) => body.to_bytes(),
        _ => Bytes::new(),
    }
}

async fn describe(response: Response<Incoming>) -> String {
    let status = response.status();
    format!(
        "{status} {}",
        String::from_utf8_lossy(&read_body(response, MAX_ERROR_BYTES).await)
    )
}
