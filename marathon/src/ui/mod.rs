//! `/ui/`, the web page, and the output of tasks for it.

mod output;
mod page;

use axum::http::{StatusCode, header};
use axum::response::IntoResponse as _;

use super::api::{Answer, ApiRequest, wrong_method};
use super::refusal::Refusal;

pub use page::page;

/// Answers a request below `/ui`.
pub async fn answer(request: &ApiRequest) -> Answer {
    if !matches!(request.method(), "GET" | "HEAD") {
        return Err(wrong_method());
    }
    let parts: Vec<&str> = request.path().split('/').skip(2).collect();
    match parts.as_slice() {
        // The location is relative, so that it also works behind proxies.
        [] => Ok((StatusCode::FOUND, [(header::LOCATION, "ui/")]).into_response()),
        [""] => Ok(page()),
        ["output", task, file @ ("stdout" | "stderr")] => {
            let number = |name| request.parameters.text(name).and_then(|value| value.parse().ok());
            output::read(&request.leader, task, file, number("offset"), number("length")).await
        }
        _ => Err(Refusal::new(
            StatusCode::NOT_FOUND,
            format!("URI not found: {}", request.path()),
        )),
    }
}
