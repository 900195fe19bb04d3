//! Metrics for Prometheus. Each Marathon counts what it does itself; apps and tasks are known to the leader.

use std::collections::BTreeMap;

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use crate::engine::State;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Answer {
    code: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Offer {
    answer: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Condition {
    state: &'static str,
}

/// What is counted as long as the process lives.
#[derive(Debug, Default)]
pub struct Metrics {
    requests: Family<Answer, Counter>,
    offers: Family<Offer, Counter>,
}

impl Metrics {
    /// Counts an answer to a client.
    pub fn count_answer(&self, status: StatusCode) {
        let code = status.as_u16();
        self.requests.get_or_create(&Answer { code }).inc();
    }

    /// Counts offers that were answered.
    pub fn count_offers(&self, accepted: usize, declined: usize) {
        for (answer, count) in [("accepted", accepted), ("declined", declined)] {
            if count > 0 {
                self.offers.get_or_create(&Offer { answer }).inc_by(count as u64);
            }
        }
    }

    /// The answer to `GET /metrics`. `state` is that of a leader.
    pub fn answer(&self, state: Option<&State>) -> Response {
        let mut registry = Registry::with_prefix("marathon");
        let gauge = |registry: &mut Registry, name: &str, help: &str, value: usize| {
            let gauge = Gauge::<i64>::default();
            gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
            registry.register(name, help, gauge);
        };
        let leads = usize::from(state.is_some());
        gauge(&mut registry, "leading", "Whether this Marathon leads", leads);
        if let Some(state) = state {
            gauge(&mut registry, "apps", "Apps", state.apps.len());
            let deployments = state.deployments.iter().count();
            gauge(
                &mut registry,
                "deployments",
                "Deployments that are not complete",
                deployments,
            );
            let missing = state.apps.keys().map(|app| state.missing_tasks(app)).sum();
            gauge(
                &mut registry,
                "missing_tasks",
                "Tasks that wait for an offer or for the end of a delay",
                missing,
            );
            let mut counts = BTreeMap::from(
                ["staging", "running", "unhealthy", "unreachable", "killed"].map(|it| (it, 0)),
            );
            for task in state.tasks.values() {
                let state = match task.healthy() {
                    _ if task.killed_at.is_some() => "killed",
                    _ if task.unreachable_since.is_some() => "unreachable",
                    _ if task.is_staging() => "staging",
                    Some(false) => "unhealthy",
                    _ => "running",
                };
                *counts.entry(state).or_default() += 1;
            }
            let tasks = Family::<Condition, Gauge>::default();
            for (state, count) in counts {
                tasks.get_or_create(&Condition { state }).set(count);
            }
            registry.register("tasks", "Tasks, by their state", tasks);
        }
        registry.register(
            "offers",
            "Offers from Mesos, by what became of them",
            self.offers.clone(),
        );
        registry.register(
            "http_requests",
            "Requests that were answered, by the status code",
            self.requests.clone(),
        );
        let mut text = String::new();
        // Writing to a String cannot fail.
        let _ = encode(&mut text, &registry);
        let format = "application/openmetrics-text; version=1.0.0; charset=utf-8";
        ([(header::CONTENT_TYPE, format)], text).into_response()
    }
}
