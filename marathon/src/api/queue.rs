//! `/v2/queue`: the apps for which tasks must be launched, when the next one may be launched, and why offers did not fit.

use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use mesoscloud_marathon_api::app::App;
use mesoscloud_marathon_api::id;
use serde::Serialize;

use super::request::{ApiRequest, ApiResult, listed, wrong_method};
use crate::engine::State;
use crate::error::ApiError;

/// For how many apps a response embeds unused offers. Each app remembers those of up to a hundred agents.
const MAX_APPS_WITH_OFFERS: usize = 500;

#[derive(Serialize)]
struct Entry<'a, Offers> {
    app: &'a App,
    count: usize,
    role: &'a str,
    delay: Delay,
    #[serde(flatten)]
    offers: Offers,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Delay {
    time_left_seconds: u64,
    overdue: bool,
}

impl ApiRequest {
    /// Handles a request below `/v2/queue`.
    pub async fn answer_queue(&self, path: &[&str]) -> ApiResult {
        let mut state = self.leader.state.lock().await;
        match (self.method(), path) {
            ("GET", []) => {
                let has_offers = self.parameters.embedded().any(|name| name == "lastUnusedOffers");
                Ok(list(&state, has_offers))
            }
            ("DELETE", [app @ .., "delay"]) => {
                let id = id::resolve("/", &app.join("/"));
                if state.missing_tasks(&id) == 0 {
                    let message = format!("Application {id} not found in tasks queue.");
                    return Err(ApiError::new(StatusCode::NOT_FOUND, message).with_details());
                }
                state.backoff.reset(&id);
                Ok(StatusCode::NO_CONTENT.into_response())
            }
            _ => Err(wrong_method()),
        }
    }
}

fn list(state: &State, has_offers: bool) -> Response {
    let waiting = state.apps.values().filter(|app| state.missing_tasks(&app.id) > 0);
    let entries = waiting.enumerate().map(|(index, app)| {
        let delay = state.backoff.delay(&app.id, state.now).as_secs();
        let mut offers = state
            .queue
            .to_json(&app.id, has_offers && index < MAX_APPS_WITH_OFFERS);
        if let Some(reason) = state.waiting_reason(&app.id) {
            // Clients that know all fields of an entry, such as PyPI's `marathon`, do not look into the summary.
            offers["processedOffersSummary"]["waitingReason"] = reason.into();
        }
        Entry {
            app,
            count: state.missing_tasks(&app.id),
            role: &app.role,
            delay: Delay {
                time_left_seconds: delay,
                overdue: delay == 0,
            },
            offers,
        }
    });
    listed("queue", entries)
}
