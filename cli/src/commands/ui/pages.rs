//! Forwards the pages of Mesos and Marathon. Each gets its own port, because the pages expect to be at the root of a server.

use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::Result;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse as _, Response};
use axum::{Router, serve};
use reqwest::Client;
use reqwest::redirect::Policy;
use tokio::net::TcpListener;

use super::access::{Token, admit};
use crate::cluster::forward::Forward;

/// The server behind a port.
struct Server {
    client: Client,
    scheme: &'static str,
}

/// Serves the pages until this program ends, to requests with the token. Returns the port.
pub async fn serve_pages(forward: Forward, scheme: &'static str, token: Token) -> Result<u16> {
    // The certificate is for the name under which users know the proxy.
    let client = forward.client().danger_accept_invalid_certs(true);
    let server = Server {
        client: client.redirect(Policy::none()).build()?,
        scheme,
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let port = listener.local_addr()?.port();
    let router = Router::new()
        .fallback(forward_request)
        .layer(from_fn_with_state(token, admit))
        .with_state(Arc::new(server));
    tokio::spawn(async move {
        let _forward = forward;
        serve(listener, router).await
    });
    Ok(port)
}

async fn forward_request(State(server): State<Arc<Server>>, request: Request) -> Response {
    let answer = server.send(request).await;
    answer.unwrap_or_else(|error| (StatusCode::BAD_GATEWAY, format!("{error:#}\n")).into_response())
}

impl Server {
    async fn send(&self, request: Request) -> Result<Response> {
        let (mut head, body) = request.into_parts();
        let body = to_bytes(body, usize::MAX).await?;
        // These headers only apply to a single connection.
        for header in [header::CONNECTION, header::TRANSFER_ENCODING] {
            head.headers.remove(header);
        }
        let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
        let url = format!("{}://proxy{path}", self.scheme);
        let request = self.client.request(head.method, url);
        let answer = request.headers(head.headers).body(body).send().await?;
        let mut answer = axum::http::Response::from(answer).map(Body::new);
        for header in [header::CONNECTION, header::TRANSFER_ENCODING] {
            answer.headers_mut().remove(header);
        }
        Ok(answer)
    }
}
