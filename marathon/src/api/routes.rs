//! Which function handles a request.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::Query;
use axum::http::{HeaderValue, Request, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use serde_json::json;

use super::parameters::Parameters;
use super::request::{ApiRequest, ApiResult, JSON, ok, wrong_method};
use super::ui;
use super::views::{info_json, queue_json};
use crate::error::ApiError;
use crate::leader::leadership::Leader;

const CACHE_CONTROL: HeaderValue = HeaderValue::from_static("no-cache, no-store, must-revalidate");

/// Answers one request.
pub async fn answer(leader: Arc<Leader>, peer: SocketAddr, request: Request<Bytes>) -> Response {
    let (parts, body) = request.into_parts();
    let query = Query::try_from_uri(&parts.uri).map(|Query(pairs)| pairs);
    let request = ApiRequest {
        leader,
        parameters: Parameters(query.unwrap_or_default()),
        parts,
        peer,
        body,
    };
    let mut response = request.answer().await.into_response();
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, CACHE_CONTROL);
    response
}

impl ApiRequest {
    async fn answer(&self) -> ApiResult {
        let text =
            |kind: &'static str, text: &'static str| ([(header::CONTENT_TYPE, kind)], text).into_response();
        Ok(match (self.method(), self.path()) {
            ("GET", "/ping") if self.accepts("text/plain") => text("text/plain", "pong"),
            ("GET", "/ping") => text(JSON, "\"pong\""),
            (_, "/ping") => return Err(wrong_method()),
            // The location is relative, so that it also works behind proxies with TLS.
            (_, "/") => (StatusCode::FOUND, [(header::LOCATION, "ui/")]).into_response(),
            (_, path) if path == "/ui" || path.starts_with("/ui/") => ui::answer(self).await?,
            ("GET", "/v2/events") => self.stream_events(),
            (_, path) => match path.strip_prefix("/v2/") {
                Some(_) if !self.accepts(JSON) => {
                    return Err(ApiError::new(StatusCode::NOT_ACCEPTABLE, "Not Acceptable"));
                }
                Some(rest) => {
                    let parts: Vec<&str> = rest.trim_end_matches('/').split('/').collect();
                    self.answer_v2(&parts).await?
                }
                None => return Err(unknown_path()),
            },
        })
    }

    async fn answer_v2(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            (_, ["apps", id @ ..]) => self.answer_apps(id).await,
            (_, ["groups", id @ ..]) => self.answer_groups(id).await,
            (_, ["pods", id @ ..]) => self.answer_pods(id),
            (_, ["tasks", rest @ ..]) => self.answer_tasks(rest).await,
            (_, ["deployments", id @ ..]) => self.answer_deployments(id).await,
            ("DELETE", ["queue", app @ .., "delay"]) => self.delete_delay(app).await,
            ("GET", ["queue"]) => {
                let has_offers = self.parameters.embedded().any(|name| name == "lastUnusedOffers");
                Ok(ok(&queue_json(&self.leader, has_offers).await))
            }
            ("GET", ["info"]) => Ok(ok(&info_json(&self.leader).await)),
            ("GET", ["leader"]) => Ok(ok(&json!({"leader": self.leader.settings.host_port()}))),
            ("DELETE", ["leader"]) => {
                // Where the original would write its state before, or read it afterwards.
                let place = self.parameters.text("backup");
                if let Some(place) = place.or(self.parameters.text("restore")) {
                    let error = format!("Invalid URI or unsupported scheme: {place}");
                    return Err(ApiError::invalid("/", &error));
                }
                self.leader.abdicated.notify_one();
                Ok(ok(&json!({"message": "Leadership abdicated", "details": []})))
            }
            ("GET", ["plugins"]) => Ok(ok(&json!({"plugins": []}))),
            (_, ["queue" | "info" | "leader" | "plugins" | "events", ..]) => Err(wrong_method()),
            _ => Err(unknown_path()),
        }
    }

    /// Answers with the stream of events, which a client must ask for by its type.
    fn stream_events(&self) -> Response {
        let kind = "text/event-stream";
        if !self.parts.headers.contains_key(header::ACCEPT) || !self.accepts(kind) {
            return StatusCode::METHOD_NOT_ALLOWED.into_response();
        }
        let types = self.parameters.0.iter().filter(|(name, _)| name == "event_type");
        let types = types.map(|(_, kind)| kind.clone()).collect();
        let seen = self
            .leader
            .events
            .stream_to(self.peer.ip(), types, self.leader.stopped());
        let chunks = Body::from_stream(seen.map(Ok::<_, std::convert::Infallible>));
        let kind = [(header::CONTENT_TYPE, "text/event-stream;charset=utf-8")];
        (kind, chunks).into_response()
    }
}

/// The original does not answer 404 either.
fn unknown_path() -> ApiError {
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "URI not found")
}
