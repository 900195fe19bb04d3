//! Which function handles a request.

use std::borrow::Cow;
use std::convert::Infallible;

use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use percent_encoding::percent_decode_str;
use serde_json::json;

use super::info::info_json;
use super::media_type::{JSON, wants_json_metrics};
use super::request::{ApiRequest, ApiResult, ok, wrong_method};
use super::ui;
use crate::error::ApiError;

const CACHE_CONTROL: HeaderValue = HeaderValue::from_static("no-cache, no-store, must-revalidate");

/// The kinds of requests that the server treats differently.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Endpoint {
    Ping,
    Prometheus,
    JsonMetrics,
    Events,
    /// Apps, groups, tasks, deployments and the queue.
    State,
    Other,
}

impl Endpoint {
    pub fn of(request: &Parts) -> Self {
        let segments = segments(request.uri.path());
        let segments: Vec<&str> = segments.iter().map(AsRef::as_ref).collect();
        match segments.as_slice() {
            ["ping"] => Self::Ping,
            ["metrics"] if wants_json_metrics(&request.headers) => Self::JsonMetrics,
            ["metrics"] | ["metrics", "prometheus"] => Self::Prometheus,
            ["v2", "events"] => Self::Events,
            ["v2", "apps" | "groups" | "tasks" | "deployments" | "queue", ..] => Self::State,
            _ => Self::Other,
        }
    }

    /// Whether it needs no password. Such a request has no use for a body.
    pub fn is_public(self) -> bool {
        matches!(self, Self::Ping | Self::Prometheus | Self::JsonMetrics)
    }

    /// Whether it changes the state, or its work grows with the state.
    pub fn uses_state(self) -> bool {
        matches!(self, Self::State | Self::JsonMetrics)
    }
}

/// The segments of a path that are not empty. They are decoded after splitting, so an encoded slash stays inside its segment.
fn segments(path: &str) -> Vec<Cow<'_, str>> {
    let segments = path.split('/').filter(|segment| !segment.is_empty());
    segments
        .map(|segment| percent_decode_str(segment).decode_utf8_lossy())
        .collect()
}

/// The leader's response to one request.
pub async fn respond(endpoint: Endpoint, request: &ApiRequest) -> Response {
    let mut response = request.route(endpoint).await.into_response();
    response
        .headers_mut()
        .insert(header::CACHE_CONTROL, CACHE_CONTROL);
    response
}

impl ApiRequest {
    async fn route(&self, endpoint: Endpoint) -> ApiResult {
        let segments = segments(self.path());
        let segments: Vec<&str> = segments.iter().map(AsRef::as_ref).collect();
        Ok(match (self.method(), segments.as_slice()) {
            ("GET", ["ping"]) if self.accepts("text/plain") => {
                ([(header::CONTENT_TYPE, "text/plain")], "pong").into_response()
            }
            ("GET", ["ping"]) => ok(&"pong"),
            ("GET", _) if endpoint == Endpoint::JsonMetrics => ok(&self.leader.metrics().await.to_json()),
            (_, ["ping" | "metrics"]) => return Err(wrong_method()),
            // The location is relative, so that it also works behind proxies with TLS.
            (_, []) => (StatusCode::FOUND, [(header::LOCATION, "ui/")]).into_response(),
            (_, ["ui", rest @ ..]) => ui::respond(self, rest).await?,
            ("GET", ["v2", "events"]) => self.stream_events(),
            (_, ["v2", _, ..]) if !self.accepts(JSON) => {
                return Err(ApiError::new(StatusCode::NOT_ACCEPTABLE, "Not Acceptable"));
            }
            (_, ["v2", rest @ ..]) => self.route_v2(rest).await?,
            _ => return Err(unknown_path()),
        })
    }

    async fn route_v2(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            (_, ["apps", id @ ..]) => self.answer_apps(id).await,
            (_, ["groups", id @ ..]) => self.answer_groups(id).await,
            (_, ["pods", id @ ..]) => self.answer_pods(id),
            (_, ["tasks", rest @ ..]) => self.answer_tasks(rest).await,
            (_, ["deployments", id @ ..]) => self.answer_deployments(id).await,
            (_, ["queue", rest @ ..]) => self.answer_queue(rest).await,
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
            (_, ["info" | "leader" | "plugins" | "events", ..]) => Err(wrong_method()),
            _ => Err(unknown_path()),
        }
    }

    /// Responds with the stream of events, which a client must ask for by its media type.
    fn stream_events(&self) -> Response {
        if !self.parts.headers.contains_key(header::ACCEPT) || !self.accepts("text/event-stream") {
            return StatusCode::METHOD_NOT_ALLOWED.into_response();
        }
        let types = self.parameters.all("event_type").map(str::to_owned).collect();
        let events = self
            .leader
            .events
            .stream_to(self.peer.ip(), types, self.leader.stopped());
        let kind = [(header::CONTENT_TYPE, "text/event-stream;charset=utf-8")];
        (kind, Body::from_stream(events.map(Ok::<_, Infallible>))).into_response()
    }
}

/// The original does not respond with 404 either.
fn unknown_path() -> ApiError {
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "URI not found")
}

#[cfg(test)]
mod tests {
    use axum::http::Request;

    use super::*;

    #[test]
    fn paths_are_decoded_after_splitting() {
        for (path, expected) in [
            ("/v2/apps//a/", "v2 apps a"),
            ("/v2/apps/%2Fa%2fb/tasks", "v2 apps /a/b tasks"),
            ("/versions/18%3A15%3A28+01", "versions 18:15:28+01"),
            ("/a%252F/%/%ff", "a%2F % \u{fffd}"),
        ] {
            assert_eq!(segments(path).join(" "), expected);
        }
    }

    #[test]
    fn no_spelling_of_a_path_escapes_the_rules_for_its_endpoint() {
        for (path, expected) in [
            ("/ping?a=b", Endpoint::Ping),
            ("/ping/../v2/apps", Endpoint::Other),
            ("/metrics/prometheus", Endpoint::Prometheus),
            ("/metrics/other", Endpoint::Other),
            ("/v2/%65vents/", Endpoint::Events),
            ("/v2//%61pps/ping", Endpoint::State),
            ("/v2/leader/", Endpoint::Other),
        ] {
            let (parts, ()) = Request::get(path).body(()).unwrap().into_parts();
            assert_eq!(Endpoint::of(&parts), expected, "{path}");
        }
    }
}
