//! The WebSockets of the API server: forwarded ports, and commands in containers.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use axum::http::{HeaderValue, header};
use axum::serve::Listener;
use futures::{SinkExt as _, StreamExt as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::accept_hdr_async;
use tokio_tungstenite::tungstenite::handshake::server;
use tokio_tungstenite::tungstenite::{Message, Result};

use super::writes::Writes;

/// Protocol of a forwarded port: the first byte of a message is its channel.
const PROTOCOL: HeaderValue = HeaderValue::from_static("v4.channel.k8s.io");

/// Serves the WebSockets itself, and leaves all other connections to the router.
pub struct Streams {
    pub listener: TcpListener,
    /// The local ports to which those of every pod lead.
    pub zookeeper: u16,
    pub marathon: u16,
    pub writes: Arc<Writes>,
}

impl Listener for Streams {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            let (stream, address) = self.listener.accept().await.unwrap();
            stream.set_nodelay(true).unwrap();
            let mut start = [0; 2000];
            let length = stream.peek(&mut start).await.unwrap_or_default();
            let start = String::from_utf8_lossy(&start[..length]);
            let target = start.split(' ').nth(1).unwrap_or_default();
            match target.split_once("/portforward?") {
                Some((_, query)) => {
                    let port = query.rsplit('=').next().unwrap().parse().unwrap();
                    let to = if port == 2181 {
                        self.zookeeper
                    } else {
                        self.marathon
                    };
                    tokio::spawn(forward(stream, port, to))
                }
                None if target.contains("/exec?") => {
                    tokio::spawn(execute(stream, target.to_owned(), self.writes.clone()))
                }
                None => return (stream, address),
            };
        }
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

/// Plays the command in this URL. Channel 1 is for its output, and 3 for its status.
async fn execute(client: TcpStream, url: String, writes: Arc<Writes>) -> Result<()> {
    let mut client = accept_hdr_async(client, choose_protocol).await?;
    let output = if url.contains("command=volume&command=list") {
        r#"[["20260101-030000-1f0c9a2e-3b7d41.tar.gz", 1]]"#
    } else if url.contains("teardown") {
        let last = url.rsplit("command=").next().unwrap();
        tear_down(last.split('&').next().unwrap().to_owned(), &writes).await
    } else if url.contains("tail") {
        // The connection is lost while it prints a task's output.
        return client.send(Message::binary("\x01the first line\n")).await;
    } else {
        "/sandbox/stdout\n"
    };
    for message in [&format!("\x01{output}"), "\x03{\"status\": \"Success\"}"] {
        client.send(Message::binary(message.to_owned())).await?;
    }
    client.close(None).await
}

/// Ends a framework, and returns the master's response.
async fn tear_down(framework: String, writes: &Writes) -> &'static str {
    let is_known = {
        let mut torn_down = writes.torn_down.lock().unwrap();
        let is_known = !torn_down.contains(&framework);
        torn_down.extend(is_known.then_some(framework));
        is_known
    };
    writes.count().await;
    if is_known {
        "HTTP/1.1 200 OK\r\n"
    } else {
        "HTTP/1.1 400 Bad Request\r\n\r\nNo framework found"
    }
}

#[expect(
    clippy::result_large_err,
    clippy::unnecessary_wraps,
    reason = "the library's signature"
)]
fn choose_protocol(
    _: &server::Request,
    mut response: server::Response,
) -> Result<server::Response, server::ErrorResponse> {
    let headers = response.headers_mut();
    headers.insert(header::SEC_WEBSOCKET_PROTOCOL, PROTOCOL);
    Ok(response)
}

/// Forwards a port to a program, as an API server does for a pod.
async fn forward(client: TcpStream, port: u16, to: u16) -> Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await?;
    server.set_nodelay(true)?;
    let mut client = accept_hdr_async(client, choose_protocol).await?;
    // Channel 0 is for data, 1 for errors. Each begins with the number of the port.
    let port = port.to_le_bytes();
    for channel in [0, 1] {
        client
            .send(Message::binary(vec![channel, port[0], port[1]]))
            .await?;
    }
    let mut answer = vec![0; 1 << 16];
    loop {
        tokio::select! {
            asked = client.next() => match asked.transpose()? {
                Some(Message::Binary(asked)) => server.write_all(&asked[1..]).await?,
                _ => return Ok(()),
            },
            length = server.read(&mut answer) => match length? {
                0 => return client.close(None).await,
                length => client.send(Message::binary([&[0], &answer[..length]].concat())).await?,
            },
        }
    }
}
