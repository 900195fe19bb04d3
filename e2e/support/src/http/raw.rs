//! A client for the tests of proxies. It writes each request exactly once and as it is given, and does not check first whether its
//! connection is still open, so it notices every request that a proxy loses.

use std::io::{Error, Result};

use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

use super::reply::Reply;

/// A client that keeps its connection for as long as the server lets it.
pub struct Client {
    port: u16,
    connection: Option<BufReader<TcpStream>>,
}

impl Client {
    /// A client of this port of 127.0.0.1.
    pub fn new(port: u16) -> Self {
        Self {
            port,
            connection: None,
        }
    }

    /// The body of the response if its status is 200; otherwise what went wrong.
    pub async fn get(&mut self, host: &str, path: &str) -> std::result::Result<String, String> {
        let reply = self.send("GET", path, &format!("Host: {host}\r\n")).await;
        let reply = reply.and_then(|reply| reply.expect(&[200]));
        reply.map(|reply| reply.body).map_err(|error| error.to_string())
    }

    async fn send(&mut self, method: &str, path: &str, headers: &str) -> Result<Reply> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => BufReader::new(TcpStream::connect(("127.0.0.1", self.port)).await?),
        };
        let request = format!("{method} {path} HTTP/1.1\r\n{headers}\r\n");
        connection.write_all(request.as_bytes()).await?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") && connection.read_line(&mut head).await? > 0 {}
        let mut reply = parse(&head).ok_or_else(|| Error::other(format!("no response: {head:?}")))?;
        let length: Option<u64> = reply.header("content-length").map(|text| text.parse().unwrap());
        let length = if method == "HEAD" { Some(0) } else { length };
        let is_last = headers.contains("Connection: close") || reply.header("connection") == Some("close");
        let mut body = connection.take(length.filter(|_| !is_last).unwrap_or(u64::MAX));
        let received = body.read_to_string(&mut reply.body).await? as u64;
        if length.is_some_and(|length| length != received) {
            return Err(Error::other(format!("a body of {received} bytes after {head:?}")));
        }
        self.connection = (!is_last).then(|| body.into_inner());
        Ok(reply)
    }
}

fn parse(head: &str) -> Option<Reply> {
    let mut lines = head.strip_suffix("\r\n\r\n")?.lines();
    let header = |line: &str| {
        let (name, value) = line.split_once(':')?;
        Some((name.parse().ok()?, value.trim().parse().ok()?))
    };
    Some(Reply {
        status: lines.next()?.strip_prefix("HTTP/1.1 ")?.get(..3)?.parse().ok()?,
        headers: lines.map(header).collect::<Option<_>>()?,
        body: String::new(),
    })
}

/// Sends one request for the host `cloud.example` on a new connection. Returns `None` unless a complete response arrives.
pub async fn request(port: u16, method: &str, path: &str) -> Option<Reply> {
    request_with(port, method, path, "").await
}

/// Like [`request`], with additional headers, each with its line break.
pub async fn request_with(port: u16, method: &str, path: &str, headers: &str) -> Option<Reply> {
    let headers = format!("Host: cloud.example\r\nConnection: close\r\n{headers}");
    Client::new(port).send(method, path, &headers).await.ok()
}
