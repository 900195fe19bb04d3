//! `/v2/pods`. There are no pods here, so that clients that list everything go on working.

use axum::http::StatusCode;
use serde_json::json;

use super::request::{ApiRequest, ApiResult, ok, wrong_method};
use crate::error::ApiError;

impl ApiRequest {
    /// Answers a request below `/v2/pods`.
    pub fn answer_pods(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            ("GET", [] | ["::status"]) => Ok(ok(&json!([]))),
            ("POST" | "PUT", _) => {
                let error =
                    "MesosCloud's Marathon does not support pods; turn each container into a separate app";
                Err(ApiError::invalid("/", error))
            }
            ("GET" | "DELETE", path) => {
                let id = path.join("/");
                let id = id.split("::").next().unwrap_or_default();
                let message = format!("Pod '/{id}' does not exist");
                Err(ApiError::new(StatusCode::NOT_FOUND, message))
            }
            _ => Err(wrong_method()),
        }
    }
}
