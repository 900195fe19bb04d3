//! A request to the API, and the common forms of responses.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Bytes;
use axum::http::request::Parts;
use axum::http::{HeaderName, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use serde::{Serialize, Serializer as _};
use serde_json::{Value, json};

use super::media_type::{self, JSON};
use super::parameters::Parameters;
use crate::engine::State;
use crate::engine::apps::deployment::Deployment;
use crate::engine::apps::draft::Draft;
use crate::error::ApiError;
use crate::leader::leadership::Leader;

const DEPLOYMENT_ID: HeaderName = HeaderName::from_static("marathon-deployment-id");

/// The response to a request, or why it is rejected.
pub type ApiResult = Result<Response, ApiError>;

pub struct ApiRequest {
    pub leader: Arc<Leader>,
    pub parts: Parts,
    pub parameters: Parameters,
    pub peer: SocketAddr,
    pub body: Bytes,
}

impl ApiRequest {
    pub fn new(leader: Arc<Leader>, peer: SocketAddr, parts: Parts, body: Bytes) -> Self {
        Self {
            leader,
            parameters: Parameters::of(&parts.uri),
            parts,
            peer,
            body,
        }
    }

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

    pub fn accepts(&self, kind: &str) -> bool {
        media_type::accepts(&self.parts.headers, kind)
    }

    /// The body, which must be JSON.
    pub fn json(&self) -> Result<Value, ApiError> {
        let kind = self.parts.headers.get(header::CONTENT_TYPE);
        if kind.is_some_and(|kind| !kind.as_bytes().to_ascii_lowercase().starts_with(JSON.as_bytes())) {
            let message = "Unsupported Media Type";
            return Err(ApiError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
        }
        super::json::parse(&self.body)
    }

    /// Changes groups and apps as `Leader::change` does.
    pub fn change(
        &self,
        state: &mut State,
        group: &str,
        change: impl FnOnce(&mut Draft<'_>) -> Result<(), ApiError>,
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

pub fn ok(body: &impl Serialize) -> Response {
    json_response(serde_json::to_vec(body))
}

/// Responds with an object that has only a list. Each item becomes text before the next one is built.
pub fn listed(name: &str, items: impl Iterator<Item = impl Serialize>) -> Response {
    let mut text = format!("{{{}:", json!(name)).into_bytes();
    let written = serde_json::Serializer::new(&mut text).collect_seq(items);
    text.push(b'}');
    json_response(written.map(|()| text))
}

fn json_response(text: serde_json::Result<Vec<u8>>) -> Response {
    match text {
        Ok(text) => ([(header::CONTENT_TYPE, JSON)], text).into_response(),
        Err(error) => ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}

/// What a change answers.
pub fn deployed(deployment: &Deployment) -> Response {
    let body = json!({"version": deployment.version, "deploymentId": deployment.id});
    ([(DEPLOYMENT_ID, deployment.id.clone())], ok(&body)).into_response()
}

pub fn wrong_method() -> ApiError {
    ApiError::new(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed")
}
