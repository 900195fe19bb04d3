//! Tells forwarded ports and commands in containers from other requests to the API server, and can end a command after any write.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use axum::serve::Listener;
use futures::SinkExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, accept_hdr_async};

use crate::cluster::{choose_protocol, forward};

/// ZooKeeper's codes of create, delete, setData, setACL, multi and create2.
const ZOOKEEPER_WRITES: [i32; 6] = [1, 2, 5, 7, 14, 15];

/// The changes that a command makes in Kubernetes, ZooKeeper and Mesos.
#[derive(Default)]
pub struct Writes {
    /// How many more are made; 0 for any number.
    pub left: AtomicUsize,
    /// Tells that the last one has been made.
    pub are_over: Notify,
    pub torn_down: Mutex<Vec<String>>,
}

impl Writes {
    /// Counts one that has been made. After the last one, the command hears nothing any more.
    pub async fn count(&self) {
        let before = self
            .left
            .fetch_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1));
        if before == Ok(1) {
            self.are_over.notify_one();
            std::future::pending::<()>().await;
        }
    }
}

/// Forwards the ports of ZooKeeper and of Marathon itself, and leaves all else to the router.
pub struct ApiServer {
    pub listener: TcpListener,
    pub ports: [u16; 2],
    pub writes: Arc<Writes>,
}

impl Listener for ApiServer {
    type Io = TcpStream;
    type Addr = std::net::SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            let (stream, address) = self.listener.accept().await.unwrap();
            stream.set_nodelay(true).unwrap();
            let mut start = [0; 2000];
            let length = stream.peek(&mut start).await.unwrap_or_default();
            let start = String::from_utf8_lossy(&start[..length]);
            let target = start.split(' ').nth(1).unwrap_or_default();
            if target.contains("command=volume&command=list") {
                tokio::spawn(list_claim(stream));
                continue;
            }
            if target.contains("/exec?") {
                let framework = target
                    .rsplit("command=")
                    .next()
                    .unwrap()
                    .split('&')
                    .next()
                    .unwrap();
                tokio::spawn(tear_down(stream, framework.to_owned(), self.writes.clone()));
                continue;
            }
            let Some((_, ports)) = target.split_once("/portforward?") else {
                return (stream, address);
            };
            let (port, to) = if ports.contains("2181") {
                (2181, self.ports[0])
            } else {
                (8080, self.ports[1])
            };
            let server = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await.unwrap();
            server.set_nodelay(true).unwrap();
            tokio::spawn(async move { forward(stream, server, port).await.map_err(drop) });
        }
    }

    fn local_addr(&self) -> io::Result<Self::Addr> {
        self.listener.local_addr()
    }
}

/// Lists the one archive that every claim has.
async fn list_claim(client: TcpStream) {
    let client = accept_hdr_async(client, choose_protocol).await.unwrap();
    respond(client, r#"[["20260101-030000-1f0c9a2e-3b7d41.tar.gz", 1]]"#).await;
}

/// Ends a framework, as the command in a master's container does.
async fn tear_down(client: TcpStream, framework: String, writes: Arc<Writes>) {
    let client = accept_hdr_async(client, choose_protocol).await.unwrap();
    let is_known = {
        let mut torn_down = writes.torn_down.lock().unwrap();
        let is_known = !torn_down.contains(&framework);
        torn_down.extend(is_known.then_some(framework));
        is_known
    };
    writes.count().await;
    let response = if is_known {
        "HTTP/1.1 200 OK\r\n"
    } else {
        "HTTP/1.1 400 Bad Request\r\n\r\nNo framework found"
    };
    respond(client, response).await;
}

/// Sends the output of a command that succeeds.
async fn respond(mut client: WebSocketStream<TcpStream>, output: &str) {
    // Channel 1 is for the output, 3 for the status.
    for message in [&format!("\x01{output}"), "\x03{\"status\": \"Success\"}"] {
        client.send(Message::binary(message.to_owned())).await.unwrap();
    }
    let _ = client.close(None).await;
}

/// Starts a relay to ZooKeeper that counts the writes, and returns its port.
pub async fn count_zookeeper_writes(port: u16, writes: Arc<Writes>) -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let own = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(relay(client, port, writes.clone()));
        }
    });
    own
}

async fn relay(mut client: TcpStream, port: u16, writes: Arc<Writes>) -> io::Result<()> {
    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let ((mut requests, mut to_client), (mut responses, mut to_server)) = (client.split(), server.split());
    let sending = async {
        let mut is_connected = false;
        loop {
            let length = requests.read_u32().await?;
            let mut request = vec![0; length as usize];
            requests.read_exact(&mut request).await?;
            to_server
                .write_all(&[&length.to_be_bytes(), &request[..]].concat())
                .await?;
            // After the first one, a request begins with its number and its code.
            if is_connected
                && ZOOKEEPER_WRITES
                    .iter()
                    .any(|code| request[4..8] == code.to_be_bytes())
            {
                writes.count().await;
            }
            is_connected = true;
        }
    };
    tokio::select! {
        sent = sending => sent,
        copied = copy(&mut responses, &mut to_client) => copied.map(drop),
    }
}
