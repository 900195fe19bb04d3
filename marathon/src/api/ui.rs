//! `/ui/`, the web page, and the output of tasks for it.

use axum::http::{StatusCode, header};
use axum::response::IntoResponse as _;

use super::output;
use super::request::{ApiRequest, ApiResult, wrong_method};
use crate::error::ApiError;
use crate::ui::page;

/// Handles a request below `/ui`.
pub async fn respond(request: &ApiRequest, path: &[&str]) -> ApiResult {
    if request.method() != "GET" {
        return Err(wrong_method());
    }
    match path {
        [] if request.path().ends_with('/') => Ok(page()),
        // The location is relative, so that it also works behind proxies.
        [] => Ok((StatusCode::FOUND, [(header::LOCATION, "ui/")]).into_response()),
        ["output", task, file @ ("stdout" | "stderr")] => {
            let number = |name| request.parameters.text(name).and_then(|value| value.parse().ok());
            output::read(&request.leader, task, file, number("offset"), number("length")).await
        }
        _ => Err(ApiError::new(
            StatusCode::NOT_FOUND,
            format!("URI not found: {}", request.path()),
        )),
    }
}
