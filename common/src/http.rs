//! An HTTP client for the programs of a cloud.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Deref;
use std::sync::LazyLock;
use std::time::Duration;

use http_body_util::{BodyExt as _, Empty};
use hyper::body::{Body, Bytes};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::HOST;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder};
use tokio::net::TcpStream;
use tokio::sync::SemaphorePermit;
use tokio::time::timeout;

use super::turns::Turns;

/// Longest wait for a connection. The kernel accepts connections, so this does not depend on how busy the program is.
const REACH: Duration = Duration::from_millis(150);
/// Longest answer in bytes that may be read at any time. After a restart of the operator, the Marathons of all clouds answer at once.
const SHORT: usize = 64 * 1024;
/// Longest answer in bytes. A master needs a few thousand for each task, and Marathon for each app.
const LONGEST: usize = 32 * 1024 * 1024;
/// Longest wait for the rest of an answer after the first [`SHORT`] bytes.
pub(crate) const LONG_TIME: Duration = Duration::from_secs(5);
/// Turns to read answers longer than [`SHORT`] bytes.
static TURNS: LazyLock<Turns> = LazyLock::new(Turns::default);

/// Why there is no answer.
pub type Error = Box<dyn std::error::Error + Send + Sync>;

/// The body of an answer. While a long one exists, no other long one can be read, so callers parse and drop it at once.
#[derive(Debug)]
pub struct Text {
    bytes: Vec<u8>,
    _turn: Option<SemaphorePermit<'static>>,
}

impl Deref for Text {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads an answer of the program at this address. Fails if it is incomplete or too long. Only one answer longer than [`SHORT`] bytes is read
/// at a time: tenants choose the programs that answer, and endless answers must not fill the memory of the operator, which all clouds share.
pub async fn read(
    body: impl Body<Data = Bytes, Error: Into<Error>> + Unpin,
    from: Option<IpAddr>,
) -> Result<Text, Error> {
    read_within(body, from, LONG_TIME).await
}

/// Like [`read`], with another timeout for a long response.
pub(crate) async fn read_within<B>(mut body: B, from: Option<IpAddr>, limit: Duration) -> Result<Text, Error>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Error>,
{
    let (mut bytes, mut turn) = (Vec::new(), None);
    if !read_until(&mut body, &mut bytes, SHORT).await? {
        let taken = TURNS.take(from).await;
        let rest = read_until(&mut body, &mut bytes, LONGEST);
        let is_complete = timeout(limit, rest).await;
        TURNS.note(from, !matches!(is_complete, Ok(Ok(true))));
        if !is_complete?? {
            return Err(format!("the response is larger than {} MiB", LONGEST >> 20).into());
        }
        turn = Some(taken);
    }
    Ok(Text { bytes, _turn: turn })
}

/// Reads until there are more than `most` bytes. Returns whether the body is complete.
async fn read_until<B>(body: &mut B, bytes: &mut Vec<u8>, most: usize) -> Result<bool, Error>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Into<Error>,
{
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame.map_err(Into::into)?.into_data() {
            bytes.extend_from_slice(&data);
        }
        if bytes.len() > most {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Longest wait for the next part of an answer. Marathon's event stream has a heartbeat every 10 s.
const LONGEST_SILENCE: Duration = Duration::from_secs(25);

/// For clients with credentials, of programs that may redirect to another address: they never follow. No
/// certificate is trusted unless it is added.
pub fn client_builder() -> ClientBuilder {
    // The process may already have a default provider.
    let _ = rustls::crypto::ring::default_provider().install_default();
    Client::builder()
        .no_proxy()
        .redirect(Policy::none())
        .connect_timeout(LONGEST_SILENCE)
        .read_timeout(LONGEST_SILENCE)
        .tls_certs_only([])
}

/// The innermost error, which has the cause, such as "Connection refused".
pub fn cause(error: &reqwest::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}

/// Connects to a program of a cloud. The short timeout detects addresses that no longer exist.
pub async fn connect(to: SocketAddr) -> io::Result<TcpStream> {
    timeout(REACH, TcpStream::connect(to)).await?
}

/// An HTTP connection for consecutive requests.
pub struct Connection {
    to: SocketAddr,
    sender: SendRequest<Empty<Bytes>>,
}

impl Connection {
    /// Connects to a program of a cloud.
    pub async fn open(to: SocketAddr) -> Result<Self, Error> {
        let (sender, connection) = handshake(TokioIo::new(connect(to).await?)).await?;
        // Ends when `sender` is dropped or the other side closes the connection.
        tokio::spawn(connection);
        Ok(Self { to, sender })
    }

    /// Whether the other side has closed the connection.
    pub fn is_closed(&self) -> bool {
        self.sender.is_closed()
    }

    /// The answer to a GET, with any status.
    pub async fn request(&mut self, path: &str) -> Result<Response<Text>, Error> {
        self.sender.ready().await?;
        let request = Request::get(path)
            .header(HOST, self.to.to_string())
            .body(Empty::<Bytes>::new())?;
        let (head, body) = self.sender.send_request(request).await?.into_parts();
        Ok(Response::from_parts(head, read(body, Some(self.to.ip())).await?))
    }

    /// The body of the answer to a GET. Fails if its status is not 200.
    pub async fn get(&mut self, path: &str) -> Result<Text, Error> {
        let answer = self.request(path).await?;
        if answer.status() != StatusCode::OK {
            return Err(format!("{path} returned {}", answer.status()).into());
        }
        Ok(answer.into_body())
    }
}

/// The body of the answer to a GET on a new connection. Fails if its status is not 200.
pub async fn get(from: SocketAddr, path: &str) -> Result<Text, Error> {
    Connection::open(from).await?.get(path).await
}
