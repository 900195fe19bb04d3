//! A fake Marathon, with the routes that the agent uses.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use axum::body::Body;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use futures::stream;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// An app with a health check of this protocol.
pub fn app(id: &str, port: u16, protocol: &str, tasks: &[Value]) -> Value {
    json!({"id": id, "version": "1", "portDefinitions": [{"port": port}], "healthChecks": [{"protocol": protocol}], "tasks": tasks})
}

/// It serves until it is dropped.
pub struct Marathon {
    /// Where it listens.
    pub address: String,
    state: Arc<Mutex<Apps>>,
    _server: JoinSet<()>,
}

#[derive(Default)]
struct Apps {
    /// The versions of each app. The last one has the present tasks.
    apps: BTreeMap<String, Vec<Value>>,
    streams: Vec<mpsc::UnboundedSender<String>>,
    is_away: bool,
    listings: usize,
}

impl Marathon {
    /// Starts one that has these apps.
    pub async fn start(apps: &[Value]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (state, mut server) = (Arc::<Mutex<Apps>>::default(), JoinSet::new());
        let router = Router::new().fallback(respond).with_state(state.clone());
        server.spawn(async move { axum::serve(listener, router).await.unwrap() });
        let marathon = Self {
            address,
            state,
            _server: server,
        };
        for app in apps {
            marathon.put(app.clone());
        }
        marathon
    }

    /// How often all apps were read.
    pub fn listings(&self) -> usize {
        self.state.lock().unwrap().listings
    }

    /// Creates or changes an app, with an event.
    pub fn put(&self, app: Value) {
        let id = app["id"].as_str().unwrap().to_owned();
        let mut marathon = self.state.lock().unwrap();
        let versions = marathon.apps.entry(id.clone()).or_default();
        versions.retain(|known| known["version"] != app["version"]);
        versions.push(app);
        drop(marathon);
        self.announce(&id);
    }

    /// Deletes an app and creates it again, before anybody has read it.
    pub fn recreate(&self, app: Value) {
        let id = app["id"].as_str().unwrap().to_owned();
        self.state.lock().unwrap().apps.insert(id.clone(), vec![app]);
        self.announce(&id);
    }

    /// Deletes an app, with an event.
    pub fn delete(&self, id: &str) {
        self.state.lock().unwrap().apps.remove(id);
        self.announce(id);
    }

    fn announce(&self, id: &str) {
        let event = format!(
            "event: status_update_event\r\ndata: {}\r\n\r\n",
            json!({"appId": id})
        );
        let mut marathon = self.state.lock().unwrap();
        marathon
            .streams
            .retain(|stream| stream.send(event.clone()).is_ok());
    }

    /// Ends the event streams, and responds with 503 while it is away.
    pub fn set_away(&self, is_away: bool) {
        let mut marathon = self.state.lock().unwrap();
        marathon.is_away = is_away;
        marathon.streams.clear();
    }
}

async fn respond(State(marathon): State<Arc<Mutex<Apps>>>, uri: Uri) -> Response {
    let mut marathon = marathon.lock().unwrap();
    let found = match uri.path() {
        _ if marathon.is_away => return StatusCode::SERVICE_UNAVAILABLE.into_response(),
        "/v2/leader" => Some(json!({})),
        "/v2/events" => {
            let (sender, mut events) = mpsc::unbounded_channel();
            marathon.streams.push(sender);
            let next = move |context: &mut std::task::Context<'_>| {
                events
                    .poll_recv(context)
                    .map(|event| event.map(Ok::<_, Infallible>))
            };
            return Body::from_stream(stream::poll_fn(next)).into_response();
        }
        "/v2/apps" => {
            marathon.listings += 1;
            Some(json!({"apps": marathon.apps.values().map(|versions| versions.last()).collect::<Vec<_>>()}))
        }
        path => {
            let id = path.trim_start_matches("/v2/apps");
            let (id, version) = id
                .split_once("/versions")
                .map_or((id, None), |(id, rest)| (id, Some(rest)));
            marathon.apps.get(id).and_then(|versions| match version {
                None => Some(json!({"app": versions.last()})),
                Some("") => {
                    Some(json!({"versions": versions.iter().map(|app| &app["version"]).collect::<Vec<_>>()}))
                }
                Some(version) => versions
                    .iter()
                    .find(|app| app["version"] == version[1..])
                    .cloned(),
            })
        }
    };
    found.map(Json).ok_or(StatusCode::NOT_FOUND).into_response()
}
