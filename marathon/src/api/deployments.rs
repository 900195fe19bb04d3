//! `/v2/deployments` (`DeploymentsResource.scala`).

use axum::http::StatusCode;
use axum::response::IntoResponse as _;
use serde::Serialize;

use super::request::{ApiRequest, ApiResult, deployed, ok, wrong_method};
use crate::engine::State;
use crate::engine::apps::deployment::{Action, Deployment, Step};
use crate::engine::handlers::operations::unknown_deployment;
use crate::engine::tasks::readiness::ReadinessResult;

impl ApiRequest {
    /// Handles `/v2/deployments` and `/v2/deployments/ID`.
    pub async fn answer_deployments(&self, path: &[&str]) -> ApiResult {
        let mut state = self.leader.state.lock().await;
        match (self.method(), path) {
            ("GET", []) => {
                let deployments = state
                    .deployments
                    .iter()
                    .map(|deployment| view(&state, deployment));
                Ok(ok(&deployments.collect::<Vec<_>>()))
            }
            ("DELETE", [id]) if self.parameters.is_set("force") => {
                if !state.give_up(id) {
                    return Err(unknown_deployment(id));
                }
                Ok(StatusCode::ACCEPTED.into_response())
            }
            ("DELETE", [id]) => Ok(deployed(&state.roll_back(id)?)),
            _ => Err(wrong_method()),
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DeploymentView<'a> {
    id: &'a str,
    version: &'a str,
    affected_apps: Vec<&'a String>,
    affected_pods: [(); 0],
    steps: &'a [Step],
    current_actions: Vec<ActionView<'a>>,
    current_step: usize,
    total_steps: usize,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ActionView<'a> {
    #[serde(flatten)]
    action: &'a Action,
    readiness_check_results: Vec<ReadinessResult<'a>>,
}

fn view<'a>(state: &'a State, deployment: &'a Deployment) -> DeploymentView<'a> {
    let actions = deployment.current_actions().iter().map(|action| ActionView {
        action,
        readiness_check_results: state.readiness_results(&action.app),
    });
    DeploymentView {
        id: &deployment.id,
        version: &deployment.version,
        affected_apps: deployment.apps().collect(),
        affected_pods: [],
        steps: &deployment.steps,
        current_actions: actions.collect(),
        current_step: deployment.current + 1,
        total_steps: deployment.steps.len(),
    }
}
