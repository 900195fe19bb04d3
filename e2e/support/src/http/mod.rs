//! The HTTP client of the tests. It neither retries nor follows redirects.

pub mod raw;
mod reply;

use std::io::{Error, Result};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, Response, header};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

pub use self::reply::Reply;

/// The time limit for connecting, and for the response to a JSON request.
const TIMEOUT: Duration = Duration::from_secs(30);

type Headers<'a> = &'a [(&'a str, &'a str)];

/// A user of a proxy that asks for passwords and answers over HTTPS.
#[derive(Clone)]
pub struct User {
    tls: TlsConnector,
    /// Value of the header `Authorization`.
    authorization: String,
}

impl User {
    /// A user who trusts a server with this certificate only.
    pub fn new(name: &str, password: &str, certificate: CertificateDer<'static>) -> Result<Self> {
        let mut trusted = RootCertStore::empty();
        trusted.add(certificate).map_err(Error::other)?;
        let config = ClientConfig::builder()
            .with_root_certificates(trusted)
            .with_no_client_auth();
        Ok(Self {
            tls: Arc::new(config).into(),
            authorization: format!("Basic {}", BASE64_STANDARD.encode(format!("{name}:{password}"))),
        })
    }
}

/// A connection for one request after another.
pub struct Connection {
    address: String,
    authorization: Option<String>,
    sender: SendRequest<String>,
}

impl Connection {
    /// Connects to a server, which is `host:port` or a port of 127.0.0.1. It uses TLS if there is a user.
    pub async fn open(server: impl ToString, user: Option<&User>) -> Result<Self> {
        let server = server.to_string();
        let (host, port) = server.rsplit_once(':').unwrap_or(("127.0.0.1", &server));
        let address = format!("{host}:{port}");
        let connecting = async {
            let stream = TcpStream::connect(&address).await?;
            stream.set_nodelay(true)?;
            let Some(user) = user else {
                return start_http(stream).await;
            };
            let name = ServerName::try_from(host.to_owned()).map_err(Error::other)?;
            start_http(user.tls.connect(name, stream).await?).await
        };
        // A TLS connection is large.
        let sender = in_time(&address, Box::pin(connecting)).await?;
        Ok(Self {
            address,
            authorization: user.map(|user| user.authorization.clone()),
            sender,
        })
    }

    /// Sends a JSON request, and reads the whole response.
    pub async fn request(&mut self, method: &str, path: &str, body: Option<&Value>) -> Result<Reply> {
        let what = format!("{method} http://{}{path}", self.address);
        let header = (method != "GET").then_some(("content-type", "application/json"));
        let body = body.map(Value::to_string).unwrap_or_default();
        let exchange = async { read(self.begin(method, path, header.as_slice(), &body).await?).await };
        in_time(&what, Box::pin(exchange)).await
    }

    async fn begin(
        &mut self,
        method: &str,
        path: &str,
        headers: Headers<'_>,
        body: &str,
    ) -> Result<Response<Incoming>> {
        let mut request = Request::builder().method(method).uri(path);
        if !headers.iter().any(|(name, _)| header::HOST == *name) {
            request = request.header(header::HOST, &self.address);
        }
        if let Some(authorization) = &self.authorization {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(body.to_owned()).unwrap();
        self.sender.ready().await.map_err(Error::other)?;
        self.sender.send_request(request).await.map_err(Error::other)
    }
}

async fn start_http(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> Result<SendRequest<String>> {
    let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(Error::other)?;
    // This task ends when the sender and the last response are dropped. They get its errors too.
    tokio::spawn(connection);
    Ok(sender)
}

async fn read(response: Response<Incoming>) -> Result<Reply> {
    let (head, body) = response.into_parts();
    let body = body.collect().await.map_err(Error::other)?;
    Ok(Reply {
        status: head.status.as_u16(),
        headers: head.headers,
        body: String::from_utf8_lossy(&body.to_bytes()).into_owned(),
    })
}

async fn in_time<T>(what: &str, work: impl Future<Output = Result<T>>) -> Result<T> {
    let result = async { timeout(TIMEOUT, work).await? }.await;
    // Only `Debug` shows the cause of hyper's errors.
    result.map_err(|error| Error::other(format!("{what}: {error:?}")))
}

/// Sends any request to a port of 127.0.0.1, and returns the response before its body has ended.
pub async fn open(
    method: &str,
    port: u16,
    path: &str,
    headers: Headers<'_>,
    body: &str,
) -> Result<Response<Incoming>> {
    let mut connection = Connection::open(port, None).await?;
    connection.begin(method, path, headers, body).await
}

/// Sends any request to a port of 127.0.0.1, and reads the whole response, however long that takes.
pub async fn send(method: &str, port: u16, path: &str, headers: Headers<'_>, body: &str) -> Result<Reply> {
    read(open(method, port, path, headers, body).await?).await
}

/// Sends a JSON request on a new [`Connection`].
pub async fn request(method: &str, server: impl ToString, path: &str, body: Option<&Value>) -> Result<Reply> {
    let mut connection = Connection::open(server, None).await?;
    connection.request(method, path, body).await
}

/// Fetches a path on a new [`Connection`].
pub async fn get(server: impl ToString, path: &str) -> Result<Reply> {
    request("GET", server, path, None).await
}
