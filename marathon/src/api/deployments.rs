//! `/v2/deployments`.

use axum::http::StatusCode;
use axum::response::IntoResponse as _;

use super::request::{ApiRequest, ApiResult, deployed, ok, wrong_method};
use crate::engine::deployment::Deployment;
use crate::engine::operations::unknown_deployment;

impl ApiRequest {
    /// Answers `/v2/deployments` and `/v2/deployments/ID`.
    pub async fn answer_deployments(&self, path: &[&str]) -> ApiResult {
        match (self.method(), path) {
            ("GET", []) => {
                let state = self.leader.state.lock().await;
                Ok(ok(&state
                    .deployments
                    .iter()
                    .map(Deployment::to_json)
                    .collect::<Vec<_>>()))
            }
            ("DELETE", [id]) if self.parameters.is_set("force") => {
                let mut state = self.leader.state.lock().await;
                if !state.give_up(id) {
                    return Err(unknown_deployment(id));
                }
                Ok(StatusCode::ACCEPTED.into_response())
            }
            ("DELETE", [id]) => {
                let mut state = self.leader.state.lock().await;
                Ok(deployed(&state.roll_back(id)?))
            }
            _ => Err(wrong_method()),
        }
    }
}
