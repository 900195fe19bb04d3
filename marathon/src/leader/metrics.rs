//! Metrics, for Prometheus and in the original's JSON. Each Marathon counts what it does itself; apps and tasks are known to the leader.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use serde_json::{Value, json};

use crate::engine::State;
use crate::engine::tasks::kill::KillReason;

/// The version of the JSON format, which is that of Dropwizard Metrics.
const JSON_VERSION: &str = "4.0.0";

/// What is counted as long as the process lives.
#[derive(Debug)]
pub struct Metrics {
    started: Instant,
    /// By status code.
    responses: Mutex<BTreeMap<u16, usize>>,
    accepted_offers: AtomicUsize,
    declined_offers: AtomicUsize,
    kills: Mutex<BTreeMap<KillReason, usize>>,
}

impl Default for Metrics {
    fn default() -> Self {
        Self {
            started: Instant::now(),
            responses: Mutex::default(),
            accepted_offers: AtomicUsize::default(),
            declined_offers: AtomicUsize::default(),
            // Prometheus only sees an increase from a value that it has seen.
            kills: Mutex::new(KillReason::ALL.map(|reason| (reason, 0)).into()),
        }
    }
}

impl Metrics {
    /// Counts a response to a client.
    pub fn count_response(&self, status: StatusCode) {
        let mut responses = self.responses.lock().unwrap_or_else(PoisonError::into_inner);
        *responses.entry(status.as_u16()).or_default() += 1;
    }

    /// Counts offers that were accepted or declined.
    pub fn count_offers(&self, accepted: usize, declined: usize) {
        self.accepted_offers.fetch_add(accepted, Ordering::Relaxed);
        self.declined_offers.fetch_add(declined, Ordering::Relaxed);
    }

    pub fn count_kills(&self, reasons: &[KillReason]) {
        let mut kills = self.kills.lock().unwrap_or_else(PoisonError::into_inner);
        for reason in reasons {
            *kills.entry(*reason).or_default() += 1;
        }
    }

    /// The present values. A leader passes its state, and for how long it has led.
    pub fn snapshot(&self, leadership: Option<(&State, Duration)>) -> Snapshot {
        let accepted = self.accepted_offers.load(Ordering::Relaxed);
        let declined = self.declined_offers.load(Ordering::Relaxed);
        let responses = self
            .responses
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let mut snapshot = Snapshot::default();
        snapshot.gauge(
            "leading",
            "Whether this Marathon is the leader",
            leadership.is_some(),
        );
        let uptime = self.started.elapsed().as_secs();
        snapshot.gauge("uptime.gauge.seconds", "Time since this Marathon started", uptime);
        if let Some((state, duration)) = leadership {
            let help = "Time since this Marathon was elected";
            snapshot.gauge("leadership.duration.gauge.seconds", help, duration.as_secs());
            snapshot.add_state(state);
        }
        snapshot.offers = [("accepted", accepted), ("declined", declined)];
        snapshot.responses = responses;
        snapshot
            .kills
            .clone_from(&self.kills.lock().unwrap_or_else(PoisonError::into_inner));
        snapshot
    }
}

/// The values of all metrics at one moment.
#[derive(Debug, Default)]
pub struct Snapshot {
    /// Name, description and value. The names with `.gauge` are the original's. For Prometheus, dots and hyphens become underscores.
    gauges: Vec<(&'static str, &'static str, i64)>,
    /// By state. Empty on a standby.
    tasks: BTreeMap<&'static str, i64>,
    offers: [(&'static str, usize); 2],
    responses: BTreeMap<u16, usize>,
    kills: BTreeMap<KillReason, usize>,
}

impl Snapshot {
    fn gauge(&mut self, name: &'static str, help: &'static str, value: impl TryInto<i64>) {
        self.gauges
            .push((name, help, value.try_into().unwrap_or(i64::MAX)));
    }

    fn add_state(&mut self, state: &State) {
        self.gauge(
            "subscribed",
            "Whether the leader is subscribed to a Mesos master",
            state.is_subscribed(),
        );
        for name in ["apps", "apps.active.gauge"] {
            self.gauge(name, "Apps", state.apps.len());
        }
        let deployments = state.deployments.iter().count();
        for name in ["deployments", "deployments.active.gauge"] {
            self.gauge(name, "Deployments in progress", deployments);
        }
        let groups = state.groups.len().saturating_sub(1);
        self.gauge("groups.active.gauge", "Groups, excluding the root group", groups);
        self.gauge(
            "pods.active.gauge",
            "Pods, which this Marathon does not support",
            0,
        );
        let missing: usize = state.apps.keys().map(|app| state.missing_tasks(app)).sum();
        let help =
            "Tasks that are waiting for an offer, for a launch delay to expire, or for an unreachable agent";
        self.gauge("missing_tasks", help, missing);
        let help = "Records in ZooKeeper that cannot be read; the log names them";
        self.gauge("unreadable_records", help, state.unreadable_records());

        let (mut running, mut staged) = (0, 0);
        self.tasks = ["staging", "running", "unhealthy", "unreachable", "killed"]
            .map(|name| (name, 0))
            .into();
        for task in state.tasks.values() {
            running += i64::from(task.is_running());
            staged += i64::from(task.is_staging());
            let name = match task.healthy() {
                _ if task.killed_at.is_some() => "killed",
                _ if task.unreachable_since.is_some() => "unreachable",
                _ if task.is_staging() => "staging",
                Some(false) => "unhealthy",
                _ => "running",
            };
            *self.tasks.entry(name).or_default() += 1;
        }
        self.gauge(
            "instances.running.gauge",
            "Running tasks, healthy or not",
            running,
        );
        self.gauge(
            "instances.staged.gauge",
            "Tasks that were launched, but are not running yet",
            staged,
        );
        let killed = self.tasks["killed"];
        self.gauge(
            "instances.inflight-kills.gauge",
            "Tasks that are being killed, but have not terminated yet",
            killed,
        );
    }

    /// The response for Prometheus.
    pub fn to_prometheus(&self) -> Response {
        let format = "application/openmetrics-text; version=1.0.0; charset=utf-8";
        ([(header::CONTENT_TYPE, format)], self.to_text()).into_response()
    }

    fn to_text(&self) -> String {
        let mut registry = Registry::with_prefix("marathon");
        for (name, help, value) in &self.gauges {
            let gauge = Gauge::<i64>::default();
            gauge.set(*value);
            registry.register(name.replace(['.', '-'], "_"), *help, gauge);
        }
        let tasks = Family::<_, Gauge>::default();
        for (state, count) in &self.tasks {
            tasks.get_or_create(&[("state", *state)]).set(*count);
        }
        if !self.tasks.is_empty() {
            registry.register("tasks", "Tasks, by state", tasks);
        }
        let offers = Family::<_, Counter>::default();
        for (result, count) in self.offers {
            offers.get_or_create(&[("answer", result)]).inc_by(count as u64);
        }
        registry.register("offers", "Offers from Mesos, by how Marathon responded", offers);
        let requests = Family::<_, Counter>::default();
        for (code, count) in &self.responses {
            requests.get_or_create(&[("code", *code)]).inc_by(*count as u64);
        }
        registry.register(
            "http_requests",
            "HTTP requests, by response status code",
            requests,
        );
        let kills = Family::<_, Counter>::default();
        for (reason, count) in &self.kills {
            kills
                .get_or_create(&[("reason", format!("{reason:?}"))])
                .inc_by(*count as u64);
        }
        registry.register(
            "task_kills",
            "Tasks that Marathon or Mesos has killed, by reason",
            kills,
        );
        let mut text = String::new();
        // Writing to a String cannot fail.
        let _ = encode(&mut text, &registry);
        text
    }

    /// The original's format. It has no labels, so their values become a part of the names.
    pub fn to_json(&self) -> Value {
        let gauges = self
            .gauges
            .iter()
            .map(|(name, _, value)| ((*name).to_owned(), value));
        let tasks = self
            .tasks
            .iter()
            .map(|(state, count)| (format!("tasks.{state}"), count));
        let gauges = gauges.chain(tasks);
        let gauges = gauges.map(|(name, value)| (format!("marathon.{name}"), json!({"value": value})));
        let [(_, used), (_, declined)] = self.offers;
        let offers = [
            ("incoming", used + declined),
            ("used", used),
            ("declined", declined),
        ];
        let offers = offers.map(|(name, count)| (format!("mesos.offers.{name}.counter"), count));
        let responses = self.responses.iter();
        let counters = responses
            .map(|(code, count)| (format!("http_requests.{code}"), *count))
            .chain(offers)
            .chain(
                self.kills
                    .iter()
                    .map(|(reason, count)| (format!("task_kills.{reason:?}"), *count)),
            );
        let counters = counters.map(|(name, count)| (format!("marathon.{name}"), json!({"count": count})));
        json!({
            "version": JSON_VERSION,
            "gauges": gauges.collect::<Value>(),
            "counters": counters.collect::<Value>(),
            "histograms": {},
            "meters": {},
            "timers": {},
        })
    }
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::released::{assert_kept, sample_names};

    use super::*;
    use crate::engine::Rules;

    #[test]
    fn every_released_metric_exists() {
        let (metrics, state) = (Metrics::default(), State::new(Rules::default()));
        metrics.count_response(StatusCode::OK);
        let text = metrics.snapshot(Some((&state, Duration::ZERO))).to_text();
        let names = sample_names(&text);
        assert_kept("metric marathon_", |line| {
            names.contains(line.trim_start_matches("metric "))
        });
    }
}
