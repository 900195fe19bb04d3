//! The HTTP client of `object_store`: the one that the rest of this program uses.

use std::time::Duration;

use async_trait::async_trait;
use axum::http;
use http_body_util::BodyExt as _;
use object_store::client::{
    ClientOptions, HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService,
};
use reqwest::redirect::Policy;
use reqwest::{Body, Client, Request};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a store may be silent, which includes the upload of one part.
const READ_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone, Debug)]
pub struct Connector(Client);

impl Connector {
    /// Without TLS, the machine needs no CA certificates.
    pub fn new(uses_tls: bool) -> reqwest::Result<Self> {
        let builder = Client::builder()
            .redirect(Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(READ_TIMEOUT);
        let builder = if uses_tls {
            builder
        } else {
            builder.tls_certs_only([])
        };
        builder.build().map(Self)
    }
}

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Connector {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let request = Request::try_from(request.map(Body::wrap)).map_err(classified)?;
        let response = http::Response::from(self.0.execute(request).await.map_err(classified)?);
        Ok(response.map(|body| HttpResponseBody::new(body.map_err(classified))))
    }
}

/// By its kind, the library decides whether a request can be repeated.
fn classified(error: reqwest::Error) -> HttpError {
    let kind = if error.is_connect() {
        HttpErrorKind::Connect
    } else if error.is_timeout() {
        HttpErrorKind::Timeout
    } else {
        HttpErrorKind::Interrupted
    };
    HttpError::new(kind, error.without_url())
}
