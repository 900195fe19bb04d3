//! The agent's health endpoints and metrics.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use mesoscloud_common::app::routes::{AppRoutes, ROUTES_PATH, Routes};
use mesoscloud_common::cloud::message;
use mesoscloud_common::exposition::{self, register, register_seconds, status};
use mesoscloud_common::lock;
use prometheus_client::encoding::EncodeLabelValue;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;

use super::socket::States;
use crate::haproxy::ProxyState;

/// The name and value of a metric's label.
type Label<T> = [(&'static str, T); 1];

/// The state of the agent and its HAProxy.
pub struct Status {
    registry: Registry,
    reloads: Family<Label<&'static str>, Counter>,
    last_reload: Gauge,
    refused: Gauge,
    certificate_end: Gauge,
    settings: Family<Label<String>, Gauge>,
    up: Family<Label<String>, Gauge>,
    switches: Counter,
    applied: Family<Label<Cause>, Histogram, fn() -> Histogram>,
    elected: Gauge,
    held: Gauge,
    holds: Family<Label<Outcome>, Counter>,
    app_tasks: Family<Label<String>, Gauge>,
    follows_marathon: Gauge,
    haproxy: Mutex<Haproxy>,
    /// `None` until HAProxy serves the apps.
    routes: Mutex<Option<Routes>>,
}

/// The last known state of HAProxy.
#[derive(Default)]
struct Haproxy {
    /// Whether its files have been written, so that it can start.
    started: bool,
    answers: bool,
    /// Whether it has checked all of its servers.
    checked: bool,
    settings: String,
    /// The last server that led.
    leader: Option<String>,
    /// Why it refuses the desired settings.
    refused: Option<String>,
}

/// Why the agent has changed something in HAProxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, EncodeLabelValue)]
pub enum Cause {
    /// Another server leads, and is ready.
    Leader,
    /// A server's process ended.
    Death,
    /// ZooKeeper reports another leader, or none.
    Election,
    /// The members or their addresses changed.
    Settings,
}

/// The outcome of a request for which there was no leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, EncodeLabelValue)]
pub enum Outcome {
    /// There is a leader now, and HAProxy sends the request there.
    Released,
    /// There was no leader in time.
    TimedOut,
    /// It must not be sent twice, or too many requests wait already.
    Refused,
}

/// A request that waits, for as long as this exists.
pub struct Waiting(Gauge);

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.dec();
    }
}

impl Default for Status {
    fn default() -> Self {
        let mut registry = Registry::with_prefix("mesoscloud_proxy");
        let all = &mut registry;
        Self {
            reloads: register(all, "reloads", "Reloads of HAProxy, by outcome"),
            last_reload: register_seconds(
                all,
                "last_successful_reload_timestamp",
                "When HAProxy last loaded new settings, in seconds since 1970",
                Gauge::default(),
            ),
            refused: register(
                all,
                "settings_refused",
                "1 while HAProxy rejects its new configuration and still runs with the previous one",
            ),
            certificate_end: register_seconds(
                all,
                "certificate_expiration_timestamp",
                "When HAProxy's certificate expires, in seconds since 1970; 0 if it has none",
                Gauge::default(),
            ),
            settings: register(
                all,
                "settings_info",
                "Hash of the settings that HAProxy runs with",
            ),
            up: register(
                all,
                "server_up",
                "Servers that receive requests: the leader, if there is an election",
            ),
            switches: register(
                all,
                "leader_switches",
                "Changes of the leader that receives requests",
            ),
            applied: register_seconds(
                all,
                "applied",
                "Time until a change took effect in HAProxy, by cause: until a new leader was ready and up (Leader), \
                 until the previous one was down (Election), after a server's connection closed (Death), or until new \
                 settings were served (Settings)",
                Family::new_with_constructor(|| Histogram::new(exponential_buckets(0.001, 2.0, 14))),
            ),
            elected: register(
                all,
                "election_known",
                "1 while the proxy learns the leader from ZooKeeper, 0 while it learns it only from the operator",
            ),
            held: register(all, "held", "Requests that are currently waiting for a leader"),
            holds: register(
                all,
                "holds",
                "Requests that arrived while there was no leader, by outcome",
            ),
            app_tasks: register(
                all,
                "app_tasks",
                "Tasks of an app that get requests from the apps proxy",
            ),
            follows_marathon: register(
                all,
                "follows_marathon",
                "1 while the apps proxy receives Marathon's events; 0 while it keeps its servers, and in other proxies",
            ),
            registry,
            routes: Mutex::default(),
            haproxy: Mutex::default(),
        }
    }
}

impl Status {
    /// HAProxy can start, because its files have been written.
    pub(super) fn started(&self) {
        lock(&self.haproxy).started = true;
    }

    /// HAProxy does not answer. When it starts, it has to check its servers again.
    pub(super) fn unreachable(&self) {
        let mut haproxy = lock(&self.haproxy);
        (haproxy.answers, haproxy.checked) = (false, false);
    }

    /// A reload ended; the error is why HAProxy refuses the settings.
    pub(super) fn reloaded(&self, result: Result<(), String>) {
        let outcome = if result.is_ok() { "success" } else { "failure" };
        self.reloads.get_or_create(&[("outcome", outcome)]).inc();
        if result.is_ok() {
            let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
            self.last_reload
                .set(now.map_or(0, |now| now.as_secs().try_into().unwrap_or(i64::MAX)));
        } else {
            self.refused.set(1);
        }
        lock(&self.haproxy).refused = result.err();
    }

    /// HAProxy runs with the desired settings.
    pub(super) fn accepted(&self) {
        self.refused.set(0);
        lock(&self.haproxy).refused = None;
    }

    /// HAProxy serves with a certificate that ends then, in seconds since 1970.
    pub(super) fn certificate_ends(&self, at: i64) {
        self.certificate_end.set(at);
    }

    /// A change was applied in HAProxy, this long after its cause.
    pub(super) fn applied(&self, cause: Cause, after: Duration) {
        self.applied
            .get_or_create(&[("cause", cause)])
            .observe(after.as_secs_f64());
    }

    /// Whether ZooKeeper reports who leads.
    pub(super) fn election_known(&self, known: bool) {
        self.elected.set(known.into());
    }

    pub(super) fn held(&self) -> Waiting {
        self.held.inc();
        Waiting(self.held.clone())
    }

    /// A request for which there was no leader was answered.
    pub(super) fn was_held(&self, outcome: Outcome) {
        self.holds.get_or_create(&[("outcome", outcome)]).inc();
    }

    /// HAProxy runs with these settings, and its servers have these states.
    pub(super) fn serves(&self, state: &ProxyState, states: &States) {
        let backends = state.kind.backends();
        let is_up = |name: &str| {
            backends
                .first()
                .is_some_and(|backend| states.is_up(backend, name))
        };
        self.settings.clear();
        let settings = [("settings", state.settings.clone())];
        self.settings.get_or_create(&settings).set(1);
        self.up.clear();
        for server in state.servers.iter().filter(|_| !backends.is_empty()) {
            let label = [("server", server.name.clone())];
            self.up.get_or_create(&label).set(is_up(&server.name).into());
        }
        let mut haproxy = lock(&self.haproxy);
        haproxy.answers = true;
        haproxy.settings.clone_from(&state.settings);
        // Once is enough: without masters, the proxy itself answers with a 503, and new members are down
        // until they have been checked. A member that hangs is not waited for if another one serves.
        let serves = state.servers.iter().any(|server| is_up(&server.name));
        haproxy.checked |= serves
            || backends.iter().all(|backend| {
                let mut states = state
                    .servers
                    .iter()
                    .map(|server| states.of(backend, &server.name));
                states.all(|state| state.is_some_and(|state| state.checked))
            });
        let leader = state.servers.iter().find(|server| is_up(&server.name));
        if let Some(leader) = leader.filter(|_| state.kind.leader_backend().is_some())
            && haproxy.leader.as_ref() != Some(&leader.name)
            && haproxy.leader.replace(leader.name.clone()).is_some()
        {
            self.switches.inc();
        }
    }

    /// Whether the apps proxy receives Marathon's events.
    pub(super) fn follows_marathon(&self, follows: bool) {
        self.follows_marathon.set(follows.into());
    }

    /// HAProxy serves the apps in this way.
    pub(super) fn routes_are(&self, routes: Routes) {
        self.app_tasks.clear();
        for (app, routes) in &routes.apps {
            self.count_tasks(app, routes.tasks);
        }
        *lock(&self.routes) = Some(routes);
    }

    /// The routes of one app have changed.
    pub(super) fn app_routes_are(&self, app: &str, new: AppRoutes) {
        if let Some(routes) = lock(&self.routes).as_mut() {
            self.count_tasks(app, new.tasks);
            routes.apps.insert(app.to_owned(), new);
        }
    }

    fn count_tasks(&self, app: &str, tasks: usize) {
        let gauge = self.app_tasks.get_or_create(&[("app", app.to_owned())]);
        gauge.set(tasks.try_into().unwrap_or(i64::MAX));
    }

    /// How HAProxy serves the apps, if it does.
    pub fn routes(&self) -> Option<Routes> {
        lock(&self.routes).clone()
    }

    /// Whether this proxy can take requests, with an explanation.
    pub fn ready(&self) -> (bool, String) {
        let haproxy = lock(&self.haproxy);
        let text = match (haproxy.answers, haproxy.checked, &haproxy.refused) {
            (false, ..) => "HAProxy does not respond\n".to_owned(),
            (_, false, _) => "HAProxy has not checked all of its servers yet\n".to_owned(),
            (.., None) => format!("running with configuration {}\n", haproxy.settings),
            // It is still ready: there is no better proxy to ask.
            (.., Some(why)) => format!(
                "running with configuration {}; HAProxy rejected a newer one: {why}\n",
                haproxy.settings
            ),
        };
        (haproxy.answers && haproxy.checked, text)
    }

    /// The metrics, for Prometheus.
    pub fn metrics(&self) -> String {
        exposition::text(&self.registry)
    }
}

/// Serves `/livez`, `/startupz`, `/readyz`, `/routes` and `/metrics` until the process ends.
pub async fn serve(address: SocketAddr, agent: Arc<Status>) -> std::io::Result<()> {
    let (start, ready, apps) = (agent.clone(), agent.clone(), agent.clone());
    let routes = async move || {
        let routes = apps.routes().ok_or(StatusCode::SERVICE_UNAVAILABLE);
        routes.map(|routes| message::write(&routes))
    };
    let is_ready = async move || {
        let (is_ready, text) = ready.ready();
        (status(is_ready), text)
    };
    let router = Router::new()
        .route("/livez", get(async || StatusCode::OK))
        .route(
            "/startupz",
            get(async move || status(lock(&start.haproxy).started)),
        )
        .route("/readyz", get(is_ready))
        .route(ROUTES_PATH, get(routes))
        .route("/metrics", get(async move || exposition::answer(agent.metrics())));
    axum::serve(tokio::net::TcpListener::bind(address).await?, router).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use mesoscloud_support::released::assert_has_monitored;

    #[test]
    fn every_metric_of_the_agent_that_is_monitored_exists() {
        let status = Status::default();
        status.was_held(Outcome::Released);
        status.reloaded(Ok(()));
        status.applied(Cause::Settings, Duration::ZERO);
        status
            .settings
            .get_or_create(&[("settings", String::new())])
            .set(1);
        status.up.get_or_create(&[("server", String::new())]).set(1);
        status.count_tasks("/web", 1);
        assert_has_monitored(&status.metrics(), |name| name.starts_with("mesoscloud_proxy_"));
    }
}
