//! The API's error responses, in the original's words.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use mesoscloud_marathon_api::error::ValidationError;
use serde_json::{Value, json};

/// The response to a request that is rejected.
#[derive(Debug)]
pub struct ApiError {
    pub status: StatusCode,
    pub body: Value,
}

impl ApiError {
    pub fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self::with_body(status, json!({"message": message.into()}))
    }

    pub fn with_body(status: StatusCode, body: Value) -> Self {
        Self { status, body }
    }

    /// Some of the original's responses have details, which are empty.
    #[must_use]
    pub fn with_details(mut self) -> Self {
        self.body["details"] = json!([]);
        self
    }

    /// 422, because the request breaks a rule.
    pub fn invalid(path: &str, error: &str) -> Self {
        ValidationError::invalid(path, error).into()
    }

    pub fn unknown_app(id: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, format!("App '{id}' does not exist"))
    }

    pub fn unknown_group(id: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, format!("Group '{id}' does not exist"))
    }
}

impl From<ValidationError> for ApiError {
    fn from(error: ValidationError) -> Self {
        Self::with_body(StatusCode::UNPROCESSABLE_ENTITY, json!(error))
    }
}

impl From<zookeeper_client::Error> for ApiError {
    fn from(error: zookeeper_client::Error) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let kind = [(header::CONTENT_TYPE, "application/json")];
        (self.status, kind, self.body.to_string()).into_response()
    }
}
