//! Forwards a request from a standby to the leader.

use std::io;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, Request, StatusCode, Version, header};
use axum::response::{IntoResponse as _, Response};
use http_body_util::BodyDataStream;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use tokio::time::timeout;
use tokio_stream::StreamExt as _;

use crate::error::ApiError;
use crate::settings::Settings;

/// An event stream contains something at least every ten seconds. One that is silent for longer than this has lost its leader.
const MAX_SILENCE: Duration = Duration::from_secs(30);
/// How much of the leader's response is read ahead of the client.
const BUFFER_BYTES: usize = 32 << 10;

const VIA: HeaderName = HeaderName::from_static("x-marathon-via");

/// Why a request could not be forwarded.
pub enum Failure {
    /// The leader does not know of it, so it can be sent again.
    NotSent(String),
    /// The leader may have begun with it. A request that changes something fails with this status.
    NoResponse(StatusCode, String),
}

#[derive(Debug)]
pub struct Forwarder {
    client: Client<HttpConnector, Body>,
    own_address: String,
    read_timeout: Duration,
}

impl Forwarder {
    pub fn new(settings: &Settings) -> Self {
        let mut connector = HttpConnector::new();
        connector.set_connect_timeout(Some(settings.proxy_connect_timeout));
        let client = Client::builder(TokioExecutor::new())
            .pool_max_idle_per_host(0)
            .http1_max_buf_size(BUFFER_BYTES)
            .build(connector);
        Self {
            client,
            own_address: settings.host_port(),
            read_timeout: settings.proxy_read_timeout,
        }
    }

    /// The response of the Marathon at the address `leader`, as a stream.
    pub async fn send(&self, leader: &str, parts: &Parts, body: Bytes) -> Result<Response, Failure> {
        let own_address = &self.own_address;
        let via = format!("1.1 {own_address}");
        let not_sent = |error: &dyn std::fmt::Display| Failure::NotSent(error.to_string());
        if parts.headers.get_all(VIA).iter().any(|seen| *seen == via) {
            // The other one believes that this one leads. One of them will soon know better.
            let error = format!("{own_address} and {leader} each believe that the other is the leader");
            return Ok(ApiError::new(StatusCode::BAD_GATEWAY, error).into_response());
        }
        let target = parts.uri.path_and_query().map_or("/", |path| path.as_str());
        let mut request = Request::builder()
            .method(parts.method.clone())
            .uri(format!("http://{leader}{target}"))
            .version(Version::HTTP_11)
            .body(Body::from(body))
            .map_err(|error| not_sent(&error))?;
        // `Host` stays, because the leader compares it with `Origin`, too.
        request.headers_mut().clone_from(&parts.headers);
        for name in [header::CONTENT_LENGTH, header::TRANSFER_ENCODING, header::EXPECT] {
            request.headers_mut().remove(name);
        }
        let via = HeaderValue::from_str(&via).map_err(|error| not_sent(&error))?;
        request.headers_mut().append(VIA, via.clone());

        let response = match timeout(self.read_timeout, self.client.request(request)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) if error.is_connect() => {
                let error = format!("cannot connect to the leader, {leader}");
                return Err(Failure::NotSent(error));
            }
            Ok(Err(error)) => {
                let error = format!("the leader, {leader}, has not responded: {error}");
                return Err(Failure::NoResponse(StatusCode::BAD_GATEWAY, error));
            }
            Err(_) => {
                let error = format!(
                    "the leader, {leader}, has not responded for {:?}",
                    self.read_timeout
                );
                return Err(Failure::NoResponse(StatusCode::GATEWAY_TIMEOUT, error));
            }
        };
        let (mut parts, body) = response.into_parts();
        parts.headers.insert(VIA, via);
        let data = BodyDataStream::new(body).timeout(MAX_SILENCE);
        let data = data.map(|data| data.map_err(io::Error::other)?.map_err(io::Error::other));
        Ok(Response::from_parts(parts, Body::from_stream(data)))
    }
}
