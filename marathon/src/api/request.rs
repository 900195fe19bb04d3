//! A request to the API, and the common forms of responses.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use http_body_util::BodyExt as _;
use serde_json::{Value, json};

use super::parameters::Parameters;
use crate::engine::State;
use crate::engine::deployment::Deployment;
use crate::engine::tree::RootGroup;
use crate::error::ApiError;
use crate::leader::leadership::Leader;

pub const JSON: &str = "application/json";
const DEPLOYMENT_ID: HeaderName = HeaderName::from_static("marathon-deployment-id");
/// How large a request can be. A group with thousands of apps fits into it.
const MAX_BODY_SIZE: usize = 4 << 20;

/// The answer to a request, or why it is refused.
pub type ApiResult = Result<Response, ApiError>;

/// The whole body of a request, unless it is too large.
pub async fn read_body(mut body: Body) -> Result<Vec<u8>, ApiError> {
    let (mut read, mut size) = (Vec::new(), 0);
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, error.to_string()))?;
        let data = frame.into_data().unwrap_or_default();
        size += data.len();
        // The rest is read, but not kept: a client does not see the answer while it still sends.
        if size <= MAX_BODY_SIZE {
            read.extend_from_slice(&data);
        }
    }
    if size > MAX_BODY_SIZE {
        let message = format!("the request has {size} bytes, but can have at most {MAX_BODY_SIZE}");
        return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
    }
    Ok(read)
}

pub struct ApiRequest {
    pub leader: Arc<Leader>,
    pub parts: Parts,
    pub parameters: Parameters,
    pub peer: SocketAddr,
    pub body: Bytes,
}

impl ApiRequest {
    /// The method. HEAD is answered as GET, without the body.
    pub fn method(&self) -> &str {
        match self.parts.method.as_str() {
            "HEAD" => "GET",
            method => method,
        }
    }

    pub fn path(&self) -> &str {
        self.parts.uri.path()
    }

    /// Whether the client accepts this type of content. Without the header it accepts everything.
    pub fn accepts(&self, kind: &str) -> bool {
        let headers = self.parts.headers.get_all(header::ACCEPT).iter();
        let mut accepted = headers.filter_map(|value| value.to_str().ok()).peekable();
        let main = kind.split('/').next().unwrap_or_default();
        accepted.peek().is_none()
            || accepted.flat_map(|value| value.split(',')).any(|value| {
                let value = value.split(';').next().unwrap_or_default().trim();
                value == kind || value == "*/*" || value.strip_suffix("/*") == Some(main)
            })
    }

    /// The body, which must be JSON.
    pub fn json(&self) -> Result<Value, ApiError> {
        let kind = self.parts.headers.get(header::CONTENT_TYPE);
        if kind.is_some_and(|kind| !kind.as_bytes().starts_with(b"application/json")) {
            let message = "Unsupported Media Type";
            return Err(ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
        }
        serde_json::from_slice(&self.body).map_err(|error| {
            let message = if self.body.is_empty() {
                "Please specify data in JSON format"
            } else {
                "Invalid JSON"
            };
            let body = json!({"message": message, "details": error.to_string()});
            ApiError::with_body(StatusCode::BAD_REQUEST, body)
        })
    }

    /// Changes groups and apps as `Leader::change` does.
    pub fn change(
        &self,
        state: &mut State,
        group: &str,
        change: impl FnOnce(&mut RootGroup) -> Result<(), ApiError>,
    ) -> Result<Deployment, ApiError> {
        state.change(group, self.parameters.is_set("force"), change)
    }

    /// The answer to a request that has created the app or the group with this id.
    pub fn created(&self, id: &str, deployment: &Deployment, shown: Response) -> Response {
        let host = self.parts.headers.get(header::HOST);
        let host = host.and_then(|host| host.to_str().ok()).unwrap_or_default();
        let location = format!("http://{host}{id}");
        let headers = [
            (header::LOCATION, location),
            (DEPLOYMENT_ID, deployment.id.clone()),
        ];
        (StatusCode::CREATED, headers, shown).into_response()
    }
}

pub fn ok(body: &Value) -> Response {
    ([(header::CONTENT_TYPE, JSON)], body.to_string()).into_response()
}

/// Answers with an object that has only a list. Each of its values becomes text at once, because thousands of them would take ten
/// times as much memory.
pub fn listed(name: &str, values: impl Iterator<Item = Value>) -> Response {
    let mut text = format!("{{{}:[", json!(name));
    for (index, value) in values.enumerate() {
        if index > 0 {
            text.push(',');
        }
        text.push_str(&value.to_string());
    }
    text.push_str("]}");
    ([(header::CONTENT_TYPE, JSON)], text).into_response()
}

/// What a change answers.
pub fn deployed(deployment: &Deployment) -> Response {
    let body = json!({"version": deployment.version, "deploymentId": deployment.id});
    ([(DEPLOYMENT_ID, deployment.id.clone())], ok(&body)).into_response()
}

pub fn wrong_method() -> ApiError {
    ApiError::new(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed")
}
