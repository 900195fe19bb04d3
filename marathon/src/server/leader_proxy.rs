//! Decides who responds to a request. The leader responds itself, and a standby forwards the request to the leader. While none leads,
//! the request waits.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, Request, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use http_body_util::BodyExt as _;
use tokio::sync::{Mutex, MutexGuard, watch};
use tokio::task::yield_now;
use tokio::time::{Instant, timeout, timeout_at};

use super::access::Access;
use super::budget::{RequestBudget, ResponseBudget};
use super::connections::Connection;
use super::forward::{Failure, Forwarder};
use crate::api::request::ApiRequest;
use crate::api::routes::{self, Endpoint};
use crate::error::ApiError;
use crate::leader::election::Leadership;
use crate::leader::leadership::Leader;
use crate::leader::metrics::Metrics;
use crate::settings::Settings;

/// How long a request waits for a leader: longer than ZooKeeper needs to notice that one has died.
const LEADER_TIMEOUT: Duration = Duration::from_secs(12);
/// A leader that accepts no connection is tried again after this, if no other one is elected before.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// How long a request waits for those before it.
const TURN_TIMEOUT: Duration = Duration::from_secs(30);

const LEADER: HeaderName = HeaderName::from_static("x-marathon-leader");
const CHALLENGE: HeaderValue = HeaderValue::from_static("Basic realm=\"Marathon\", charset=\"UTF-8\"");

/// Handles or forwards the requests to this Marathon.
#[derive(Debug)]
pub struct LeaderProxy {
    own_address: String,
    leadership: watch::Receiver<Leadership>,
    metrics: Arc<Metrics>,
    access: Access,
    forwarder: Forwarder,
    requests: RequestBudget,
    responses: ResponseBudget,
    /// Requests that may be expensive take turns. So only one parsed body and one uncounted response exist at a time, and the
    /// scheduler waits for the state behind one request at most.
    turn: Mutex<()>,
}

/// A request whose body has arrived.
struct Received<'a> {
    endpoint: Endpoint,
    parts: Parts,
    body: Bytes,
    peer: SocketAddr,
    connection: &'a Connection,
}

impl LeaderProxy {
    pub fn new(settings: &Settings, leadership: watch::Receiver<Leadership>, metrics: Arc<Metrics>) -> Self {
        Self {
            own_address: settings.host_port(),
            leadership,
            metrics,
            access: Access::new(settings),
            forwarder: Forwarder::new(settings),
            requests: RequestBudget::default(),
            responses: ResponseBudget::default(),
            turn: Mutex::default(),
        }
    }

    /// Responds to one request.
    pub async fn respond(
        &self,
        connection: &Arc<Connection>,
        peer: SocketAddr,
        request: Request<Body>,
    ) -> Response {
        let (parts, body) = request.into_parts();
        let cors = self.access.cors.response_headers(&parts);
        let mut response = self.admit(connection, peer, parts, body).await.into_response();
        response.headers_mut().extend(cors);
        if response.status() == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, CHALLENGE);
        }
        self.metrics.count_response(response.status());
        response
    }

    async fn admit(
        &self,
        connection: &Arc<Connection>,
        peer: SocketAddr,
        parts: Parts,
        body: Body,
    ) -> Result<Response, ApiError> {
        let endpoint = Endpoint::of(&parts);
        if !endpoint.is_public() {
            self.access.check(&parts)?;
        }
        if self.access.cors.is_granted_preflight(&parts) {
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        let body = if endpoint.is_public() || parts.method.is_safe() {
            Bytes::new()
        } else {
            self.requests.read(body).await?
        };
        let mut busy = connection.busy();
        let request = Received {
            endpoint,
            parts,
            body,
            peer,
            connection,
        };
        match endpoint {
            Endpoint::Prometheus => self.prometheus_metrics().await,
            Endpoint::Events => {
                busy.begin_stream()?;
                let response = self.dispatch(request).await?;
                // The stream owns `busy` until it ends.
                let keep_busy = move |frame| {
                    let _ = &busy;
                    frame
                };
                Ok(response.map(|body| Body::new(body.map_frame(keep_busy))))
            }
            _ => self.dispatch(request).await,
        }
    }

    /// Each Marathon has metrics of its own for Prometheus, which scrapes all of them.
    pub async fn prometheus_metrics(&self) -> Result<Response, ApiError> {
        let leadership = self.leadership.borrow().clone();
        let Leadership::Leading(leader) = leadership else {
            return Ok(self.metrics.snapshot(None).to_prometheus());
        };
        let _turn = self.take_turn().await?;
        Ok(leader.metrics().await.to_prometheus())
    }

    async fn dispatch(&self, request: Received<'_>) -> Result<Response, ApiError> {
        let mut leadership = self.leadership.clone();
        let deadline = Instant::now() + LEADER_TIMEOUT;
        let mut problem = "there is no leading Marathon at the moment".to_owned();
        while Instant::now() < deadline {
            let current = leadership.borrow_and_update().clone();
            let next_attempt = match current {
                Leadership::Leading(leader) => return self.lead(&leader, request).await,
                Leadership::Following(Some(leader)) if leader != self.own_address => {
                    let (parts, body) = (&request.parts, request.body.clone());
                    match self.forwarder.send(&leader, parts, body).await {
                        Ok(response) => return Ok(response),
                        Err(Failure::NoResponse(status, error)) if !parts.method.is_safe() => {
                            return Err(ApiError::new(status, error));
                        }
                        Err(Failure::NotSent(error) | Failure::NoResponse(_, error)) => problem = error,
                    }
                    deadline.min(Instant::now() + RETRY_INTERVAL)
                }
                Leadership::Following(_) => deadline,
            };
            let _ = timeout_at(next_attempt, leadership.changed()).await;
        }
        Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, problem))
    }

    /// Responds as the leader. A change is acknowledged only after it is stored.
    async fn lead(&self, leader: &Arc<Leader>, received: Received<'_>) -> Result<Response, ApiError> {
        let (endpoint, is_safe) = (received.endpoint, received.parts.method.is_safe());
        let request = ApiRequest::new(Arc::clone(leader), received.peer, received.parts, received.body);
        let mut response = if endpoint.uses_state() {
            let response = self
                .respond_in_turn(endpoint, &request, received.connection)
                .await?;
            if !is_safe && !leader.stored().await {
                let message =
                    "this Marathon is no longer the leader, and does not know whether the change was stored";
                return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
            }
            response
        } else {
            routes::respond(endpoint, &request).await
        };
        if let Ok(address) = HeaderValue::from_str(&format!("http://{}", self.own_address)) {
            response.headers_mut().insert(LEADER, address);
        }
        Ok(response)
    }

    async fn respond_in_turn(
        &self,
        endpoint: Endpoint,
        request: &ApiRequest,
        connection: &Connection,
    ) -> Result<Response, ApiError> {
        let mut reserved = None;
        loop {
            let turn = self.take_turn().await?;
            let response = routes::respond(endpoint, request).await;
            let close = connection.close_signal();
            let dropped = match self.responses.count(response, reserved, close).await {
                Ok(response) => return Ok(response),
                Err(dropped) => dropped,
            };
            drop(turn);
            if !request.parts.method.is_safe() {
                let status = dropped.status;
                return Ok(dropped.into_error(status).into_response());
            }
            // A read is repeated when there is room for its response.
            reserved = self.responses.reserve(&dropped).await;
            if reserved.is_none() {
                return Err(dropped.into_error(StatusCode::SERVICE_UNAVAILABLE));
            }
        }
    }

    async fn take_turn(&self) -> Result<MutexGuard<'_, ()>, ApiError> {
        let turn = timeout(TURN_TIMEOUT, self.turn.lock()).await.map_err(|_| {
            let message = format!(
                "this request timed out after waiting {TURN_TIMEOUT:?} for other requests; try again"
            );
            ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message)
        })?;
        // A queue of expensive requests could otherwise keep the runtime from polling the connection to ZooKeeper.
        yield_now().await;
        Ok(turn)
    }
}
