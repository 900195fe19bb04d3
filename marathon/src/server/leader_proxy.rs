//! Decides who answers a request, for every path. The leader answers itself. A standby passes the request on to the leader. While none
//! leads, the request waits.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{
    HeaderMap, HeaderName, HeaderValue, Method, Request, Response, StatusCode, Version, header,
};
use axum::response::IntoResponse as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http_body_util::BodyDataStream;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_stream::StreamExt as _;

use crate::api::{request, routes};
use crate::leader::election::Leadership;
use crate::leader::http::{HttpClient, http_client};
use crate::leader::metrics::Metrics;
use crate::settings::Settings;

/// How long a request waits for a leader: longer than ZooKeeper needs to notice that one has died.
const PATIENCE: Duration = Duration::from_secs(12);
/// A leader that accepts no connection is tried again after this, if no other one is elected before.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// A stream of events contains something at least every ten seconds. One that is silent for longer than this has lost its leader.
const MAX_SILENCE: Duration = Duration::from_secs(30);

const VIA: HeaderName = HeaderName::from_static("x-marathon-via");
const LEADER: HeaderName = HeaderName::from_static("x-marathon-leader");

/// Answers or passes on the requests to this Marathon.
#[derive(Debug, Clone)]
pub struct LeaderProxy {
    settings: Arc<Settings>,
    leadership: watch::Receiver<Leadership>,
    metrics: Arc<Metrics>,
    http: HttpClient,
}

/// Why a request could not be passed on.
enum Failure {
    /// The leader does not know of it, so it can be sent again.
    NotSent(String),
    /// The leader may have begun with it. A request that changes something is refused with this status.
    NotAnswered(StatusCode, String),
}

impl LeaderProxy {
    pub fn new(
        settings: Arc<Settings>,
        leadership: watch::Receiver<Leadership>,
        metrics: Arc<Metrics>,
    ) -> Self {
        let http = http_client(settings.proxy_connect_timeout, 0);
        Self {
            settings,
            leadership,
            metrics,
            http,
        }
    }

    /// Answers one request.
    pub async fn answer(self, peer: SocketAddr, request: Request<Body>) -> Response<Body> {
        let metrics = Arc::clone(&self.metrics);
        let response = match request.uri().path() {
            "/metrics" | "/metrics/prometheus" => self.show_metrics().await,
            path if path != "/ping" && !self.is_allowed(request.headers()) => {
                let mut response = refuse(
                    StatusCode::UNAUTHORIZED,
                    "this Marathon wants a user and a password",
                );
                let scheme = "Basic realm=\"Marathon\", charset=\"UTF-8\"";
                set_header(response.headers_mut(), header::WWW_AUTHENTICATE, scheme);
                response
            }
            _ => self.find_answer(peer, request).await,
        };
        metrics.count_answer(response.status());
        response
    }

    /// Whether a request has the user and the password, if there is one.
    fn is_allowed(&self, headers: &HeaderMap) -> bool {
        let Some(login) = &self.settings.http_credentials else {
            return true;
        };
        let given = headers.get(header::AUTHORIZATION).map(HeaderValue::as_bytes);
        let given = given.unwrap_or_default();
        let wanted = format!("Basic {}", STANDARD.encode(login));
        // The time that this takes does not tell how much of it is right.
        let pairs = given.iter().zip(wanted.as_bytes());
        let difference = pairs.fold(0, |difference, (one, other)| difference | (one ^ other));
        given.len() == wanted.len() && difference == 0
    }

    async fn show_metrics(&self) -> Response<Body> {
        let leadership = self.leadership.borrow().clone();
        let Leadership::Leading(leader) = leadership else {
            return self.metrics.answer(None);
        };
        let state = leader.state.lock().await;
        self.metrics.answer(Some(&state)).into_response()
    }

    async fn find_answer(mut self, peer: SocketAddr, request: Request<Body>) -> Response<Body> {
        let (parts, body) = request.into_parts();
        let body = match request::read_body(body).await {
            Ok(body) => Bytes::from(body),
            Err(refusal) => return refusal.into_response(),
        };
        let own_address = self.settings.host_port();
        let deadline = Instant::now() + PATIENCE;
        let mut problem = "no Marathon leads at the moment".to_owned();
        while Instant::now() < deadline {
            let leadership = self.leadership.borrow_and_update().clone();
            let next_look = match leadership {
                Leadership::Leading(leader) => {
                    // One that steps down has nothing to store.
                    let changes = !parts.method.is_safe() && parts.uri.path() != "/v2/leader";
                    let request = Request::from_parts(parts, body);
                    let mut response = routes::answer(Arc::clone(&leader), peer, request).await;
                    if changes && !leader.stored().await {
                        let message =
                            "this Marathon no longer leads, and does not know whether the change was stored";
                        return refuse(StatusCode::SERVICE_UNAVAILABLE, message);
                    }
                    set_header(response.headers_mut(), LEADER, &format!("http://{own_address}"));
                    return response;
                }
                Leadership::Following(Some(leader)) if leader != own_address => {
                    match self.forward(&leader, &parts, body.clone()).await {
                        Ok(response) => return response,
                        Err(Failure::NotAnswered(status, error)) if !parts.method.is_safe() => {
                            return refuse(status, &error);
                        }
                        Err(Failure::NotSent(error) | Failure::NotAnswered(_, error)) => problem = error,
                    }
                    deadline.min(Instant::now() + RETRY_INTERVAL)
                }
                Leadership::Following(_) => deadline,
            };
            let _ = timeout_at(next_look, self.leadership.changed()).await;
        }
        refuse(StatusCode::SERVICE_UNAVAILABLE, &problem)
    }

    async fn forward(&self, leader: &str, parts: &Parts, body: Bytes) -> Result<Response<Body>, Failure> {
        let own_address = self.settings.host_port();
        let via = format!("1.1 {own_address}");
        let not_sent = |error: &dyn std::fmt::Display| Failure::NotSent(error.to_string());
        if parts.headers.get_all(VIA).iter().any(|seen| *seen == via) {
            // The other one believes that this one leads. One of them will soon know better.
            let error = format!("{own_address} and {leader} each take the other for the leader");
            return Ok(refuse(StatusCode::BAD_GATEWAY, &error));
        }
        let target = parts.uri.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::builder()
            .method(parts.method.clone())
            .uri(format!("http://{leader}{target}"))
            .version(Version::HTTP_11)
            .body(Body::from(body))
            .map_err(|error| not_sent(&error))?;
        request.headers_mut().clone_from(&parts.headers);
        for name in [header::HOST, header::TRANSFER_ENCODING, header::EXPECT] {
            request.headers_mut().remove(name);
        }
        let via = HeaderValue::from_str(&via).map_err(|error| not_sent(&error))?;
        request.headers_mut().append(VIA, via.clone());
        if matches!(*request.method(), Method::GET | Method::HEAD) {
            request.headers_mut().remove(header::CONTENT_LENGTH);
        }

        let patience = self.settings.proxy_read_timeout;
        let response = match timeout(patience, self.http.request(request)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) if error.is_connect() => {
                return Err(Failure::NotSent(format!(
                    "cannot connect to the leader, {leader}"
                )));
            }
            Ok(Err(error)) => {
                let error = format!("the leader, {leader}, has not answered: {error}");
                return Err(Failure::NotAnswered(StatusCode::BAD_GATEWAY, error));
            }
            Err(_) => {
                let error = format!("the leader, {leader}, has not answered for {patience:?}");
                return Err(Failure::NotAnswered(StatusCode::GATEWAY_TIMEOUT, error));
            }
        };
        let (mut parts, body) = response.into_parts();
        parts.headers.insert(VIA, via);
        let data = BodyDataStream::new(body).timeout(MAX_SILENCE);
        let data = data.map(|data| data.map_err(io::Error::other)?.map_err(io::Error::other));
        Ok(Response::from_parts(parts, Body::from_stream(data)))
    }
}

fn set_header(headers: &mut HeaderMap, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_str(value) {
        headers.insert(name, value);
    }
}

/// An answer that is only a message.
fn refuse(status: StatusCode, message: &str) -> Response<Body> {
    let mut response = Response::new(Body::from(json!({"message": message}).to_string()));
    *response.status_mut() = status;
    set_header(response.headers_mut(), header::CONTENT_TYPE, "application/json");
    response
}
