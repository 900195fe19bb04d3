//! A fake Marathon.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::header;
use axum::http::request::Parts;
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// A Marathon that answers most requests with its apps, and remembers what it was asked.
#[derive(Clone)]
pub struct Marathon {
    pub address: SocketAddr,
    apps: Value,
    pods: Value,
    /// Method, path, header `Authorization`, header `Cookie` and body of each request.
    asked: Arc<Mutex<Vec<[String; 5]>>>,
}

impl Marathon {
    /// Starts one with these apps.
    pub async fn start(apps: Value) -> Self {
        Self::start_with_pods(apps, json!([])).await
    }

    /// The same, with pods as Marathon shows their status.
    pub async fn start_with_pods(apps: Value, pods: Value) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let marathon = Self {
            address: listener.local_addr().unwrap(),
            apps,
            pods,
            asked: Arc::default(),
        };
        let router = Router::new().fallback(answer).with_state(marathon.clone());
        tokio::spawn(async move { axum::serve(listener, router).await });
        marathon
    }

    /// What it was asked since the last call.
    pub fn asked(&self) -> Vec<[String; 5]> {
        self.asked.lock().unwrap().drain(..).collect()
    }
}

async fn answer(State(marathon): State<Marathon>, head: Parts, body: String) -> Json<Value> {
    let header = |name| {
        let value = head.headers.get(name).map(|value| value.to_str().unwrap());
        value.unwrap_or_default().to_owned()
    };
    let asked = [
        head.method.to_string(),
        head.uri.to_string(),
        header(header::AUTHORIZATION),
        header(header::COOKIE),
        body,
    ];
    marathon.asked.lock().unwrap().push(asked);
    Json(match head.uri.path() {
        "/origin" => json!([header(header::HOST), header(header::ORIGIN)]),
        "/v2/info" => json!({"frameworkId": "the-only-one"}),
        "/v2/deployments" => json!([]),
        "/v2/pods/::status" => marathon.pods,
        path if path.starts_with("/v2/apps/") => json!({"app": marathon.apps[0]}),
        _ => json!({"apps": marathon.apps}),
    })
}
