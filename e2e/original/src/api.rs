//! The routes that the operator, its sidecars and a takeover use.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::{StreamExt as _, stream};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::leader::Leader;
use crate::settings::{Settings, http, variable};
use crate::state::{State, text};
use crate::views::Views;

const MAX_BODY_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub enum Role {
    Unknown,
    /// With the leader's address.
    Standby(String),
    Leading(Arc<Leader>),
}

pub fn router(role: watch::Receiver<Role>) -> Router {
    Router::new().fallback(async move |request: Request| {
        let role = role.borrow().clone();
        match role {
            Role::Unknown => StatusCode::SERVICE_UNAVAILABLE.into_response(),
            Role::Standby(leader) => forward(&leader, request)
                .await
                .unwrap_or(StatusCode::BAD_GATEWAY.into_response()),
            // In a task of its own, so that a client that leaves does not interrupt the storing.
            Role::Leading(leader) => tokio::spawn(respond(leader, request))
                .await
                .ok()
                .unwrap_or_default(),
        }
    })
}

async fn forward(leader: &str, mut request: Request) -> Option<Response> {
    *request.uri_mut() = format!("http://{leader}{}", request.uri().path_and_query()?)
        .parse()
        .ok()?;
    Some(http().request(request).await.ok()?.map(Body::new))
}

async fn respond(leader: Arc<Leader>, request: Request) -> Response {
    let (request, body) = request.into_parts();
    let login = variable("HTTP_CREDENTIALS").map(|login| format!("Basic {}", STANDARD.encode(login)));
    let given = request
        .headers
        .get("authorization")
        .and_then(|value| value.to_str().ok());
    let settings = &leader.settings;
    let mut response = match (request.method.as_str(), request.uri.path().trim_end_matches('/')) {
        ("GET", "/ping") => if settings.is_old { "pong\n" } else { "pong" }.into_response(),
        _ if login.is_some_and(|login| given != Some(&login)) => StatusCode::UNAUTHORIZED.into_response(),
        ("GET", "/v2/events") => events(&leader),
        ("GET", path) => {
            let state = &*leader.state().await;
            read(&Views { state, settings }, path).map_or_else(not_found, |body| Json(body).into_response())
        }
        (method, path) => {
            let body = to_bytes(body, MAX_BODY_BYTES).await.unwrap_or_default();
            let body = serde_json::from_slice(&body).unwrap_or_default();
            let is_forced = request
                .uri
                .query()
                .is_some_and(|query| query.contains("force=true"));
            let changed = leader.change(|state| write(state, settings, (method, path), is_forced, &body));
            changed.await.unwrap_or_else(not_found)
        }
    };
    if let Ok(address) = format!("http://{}", settings.address()).parse() {
        response.headers_mut().insert("x-marathon-leader", address);
    }
    response
}

fn not_found() -> Response {
    (StatusCode::NOT_FOUND, Json(json!({"message": "not found"}))).into_response()
}

fn read(views: &Views<'_>, path: &str) -> Option<Value> {
    Some(match path {
        "/v2/leader" => json!({"leader": views.settings.address()}),
        "/v2/info" => views.info(),
        "/v2/apps" => json!({"apps": views.apps().collect::<Vec<_>>()}),
        "/v2/tasks" => json!({"tasks": views.tasks(None)}),
        "/v2/groups" => views.group("/"),
        "/v2/deployments" => views.deployments(),
        "/v2/queue" => json!({"queue": []}),
        "/v2/pods" if !views.settings.is_old => json!([]),
        _ => {
            let id = path.strip_prefix("/v2/apps")?;
            if let Some(id) = id.strip_suffix("/tasks") {
                return Some(json!({"tasks": views.app(id)?["tasks"]}));
            }
            let Some((id, version)) = id.split_once("/versions") else {
                return Some(json!({"app": views.app(id)?}));
            };
            let mut versions = views.state.apps.get(id)?.iter();
            match version.strip_prefix('/') {
                Some(version) => versions.find(|app| app["version"] == version)?.clone(),
                None => json!({"versions": versions.map(|app| &app["version"]).collect::<Vec<_>>()}),
            }
        }
    })
}

fn write(
    state: &mut State,
    settings: &Settings,
    (method, path): (&str, &str),
    is_forced: bool,
    body: &Value,
) -> Option<Response> {
    if let Some(id) = path
        .strip_prefix("/v2/deployments/")
        .filter(|_| method == "DELETE" && is_forced)
    {
        state.cancel(settings, id);
        return Some(StatusCode::ACCEPTED.into_response());
    }
    let id = match path.strip_prefix("/v2/apps")? {
        "" => format!("/{}", text(&body["id"]).trim_start_matches('/')),
        id => id.to_owned(),
    };
    let exists = state.apps.contains_key(&id);
    if exists && method == "POST" || state.deployments.contains_key(&id) && !is_forced {
        let message = json!({"message": "App is locked by one or more deployments."});
        return Some((StatusCode::CONFLICT, Json(message)).into_response());
    }
    let (version, deployment) = match method {
        "POST" | "PUT" => state.put(settings, &id, body),
        "DELETE" => state.apps.remove(&id).map(|_| state.deploy(&id))?,
        _ => return None,
    };
    let body = match method {
        "POST" => Views { state, settings }.app(&id)?,
        _ => json!({"version": version, "deploymentId": deployment}),
    };
    Some(
        (
            if exists {
                StatusCode::OK
            } else {
                StatusCode::CREATED
            },
            Json(body),
        )
            .into_response(),
    )
}

fn events(leader: &Leader) -> Response {
    let events = stream::unfold(leader.events.subscribe(), async |mut events| {
        Some((events.recv().await.ok()?, events))
    });
    leader.publish("event_stream_attached", &json!({"remoteAddress": "127.0.0.1"}));
    let lines = events.map(|event| {
        Ok::<_, Infallible>(format!(
            "event: {}\r\ndata: {event}\r\n\r\n",
            text(&event["eventType"])
        ))
    });
    ([("content-type", "text/event-stream")], Body::from_stream(lines)).into_response()
}
