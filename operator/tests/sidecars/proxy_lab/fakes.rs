//! Fake masters, Marathons and ZooKeeper members. They answer as the real ones do, as far as a proxy can notice. When one is
//! killed, its port and all of its connections close at once, as those of a real process do.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use mesoscloud_sidecars::haproxy::{Kind, Server};
use rustix::net::{Shutdown, listen, shutdown};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex as Turns, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::timeout;

/// The role of a fake at the moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A master or Marathon that leads; a ZooKeeper member that serves.
    Leader,
    /// One that stands by; a ZooKeeper member without a quorum.
    Standby,
    /// A master or Marathon that has been elected and is not ready.
    Recovering,
    /// A Marathon that stands by, but cannot reach the leader.
    Orphaned,
    /// A process that is stopped: the kernel accepts its connections, and nobody answers.
    Frozen,
}

/// How long the answer to `/slow` takes.
const SLOW_ANSWER: Duration = Duration::from_millis(1500);

/// How long a member is busy with the answer to `/state`. Everything else has to wait.
const STATE_TIME: Duration = Duration::from_millis(700);

/// The same for `/master/state` of an estate with 20,000 tasks, and the size of the answer in bytes.
const LARGE_STATE: (Duration, usize) = (Duration::from_secs(1), 40_000_000);

/// How long Marathon 1.1.1 lets a request wait while it has been elected but is not ready.
const RECOVERY_PATIENCE: Duration = Duration::from_millis(2750);

/// A fake member. It keeps its address when it is killed and restarted.
pub struct Fake {
    /// Its name and address in HAProxy's configuration.
    pub server: Server,
    kind: Kind,
    role: Arc<watch::Sender<Role>>,
    listener: Option<Arc<TcpListener>>,
    /// A master does one thing at a time.
    turns: Arc<Turns<()>>,
    process: Option<JoinHandle<()>>,
    /// Paths of the POST requests that it got, in their order.
    posts: Arc<Mutex<Vec<String>>>,
}

impl Fake {
    /// Starts a fake at a free port of 127.0.0.1.
    pub async fn start(kind: Kind, ordinal: usize, role: Role) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let prefix = match kind {
            Kind::Mesos => "master",
            Kind::Marathon | Kind::Apps => "marathon",
            Kind::ZooKeeper => "zk",
        };
        let mut fake = Self {
            server: Server {
                name: format!("{prefix}-{ordinal}"),
                address: listener.local_addr().unwrap().to_string(),
            },
            kind,
            role: Arc::new(watch::Sender::new(role)),
            listener: None,
            turns: Arc::default(),
            process: None,
            posts: Arc::default(),
        };
        fake.serve(listener);
        fake
    }

    pub fn set_role(&self, role: Role) {
        self.role.send_replace(role);
    }

    /// Loses its node: open connections stay silent, and new ones are not accepted. Returns what keeps it like that.
    pub async fn lose(&self) -> Vec<TcpStream> {
        self.set_role(Role::Frozen);
        // A queue for one connection. When it is full, the kernel ignores every other attempt.
        listen(self.listener.as_ref().unwrap(), 0).unwrap();
        let mut queue = Vec::new();
        let connect = || TcpStream::connect(&self.server.address);
        // The fake may still accept one, which leaves a place after the first pass.
        for _ in 0..2 {
            while let Ok(connected) = timeout(Duration::from_millis(200), connect()).await {
                queue.push(connected.unwrap());
            }
        }
        queue
    }

    /// Refuses new connections, and keeps the open ones.
    pub fn close_port(&self) {
        shutdown(self.listener.as_ref().unwrap(), Shutdown::Read).unwrap();
    }

    /// Kills it at a moment when it sends no answer.
    pub async fn kill_between_answers(&mut self) {
        let turns = self.turns.clone();
        let _turn = turns.lock().await;
        self.kill().await;
    }

    /// Kills it, which closes its port and all connections.
    pub async fn kill(&mut self) {
        self.listener = None;
        if let Some(process) = self.process.take() {
            process.abort();
            let _ = process.await;
        }
    }

    /// Starts it again at the same address.
    pub async fn restart(&mut self, role: Role) {
        self.set_role(role);
        let listener = TcpListener::bind(&self.server.address).await.unwrap();
        self.serve(listener);
    }

    /// Paths of the POST requests that it got, in their order.
    pub fn posts(&self) -> Vec<String> {
        self.posts.lock().unwrap().clone()
    }

    fn serve(&mut self, listener: TcpListener) {
        let (kind, name, role, posts) = (
            self.kind,
            self.server.name.clone(),
            self.role.clone(),
            self.posts.clone(),
        );
        self.turns = Arc::default();
        let (listener, turns) = (Arc::new(listener), self.turns.clone());
        self.listener = Some(listener.clone());
        self.process = Some(tokio::spawn(async move {
            // When this task is aborted, the set is dropped, and that closes every connection.
            let mut connections = JoinSet::new();
            let mut runs = role.subscribe();
            loop {
                let _ = runs.wait_for(|role| *role != Role::Frozen).await;
                let Ok((stream, _)) = listener.accept().await else {
                    // Its port was closed, and its connections stay.
                    return std::future::pending().await;
                };
                let connection = Connection {
                    stream,
                    kind,
                    name: name.clone(),
                    role: role.subscribe(),
                    turns: turns.clone(),
                    posts: posts.clone(),
                };
                connections.spawn(connection.serve());
            }
        }));
    }
}

impl Drop for Fake {
    fn drop(&mut self) {
        if let Some(process) = &self.process {
            process.abort();
        }
    }
}

async fn write_large_state(stream: &mut TcpStream) -> std::io::Result<()> {
    let (part, size) = ([b' '; 10_000], LARGE_STATE.1);
    let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {size}\r\n\r\n");
    stream.write_all(head.as_bytes()).await?;
    for _ in 0..size / part.len() {
        stream.write_all(&part).await?;
    }
    Ok(())
}

struct Connection {
    stream: TcpStream,
    kind: Kind,
    name: String,
    role: watch::Receiver<Role>,
    turns: Arc<Turns<()>>,
    posts: Arc<Mutex<Vec<String>>>,
}

impl Connection {
    async fn serve(mut self) {
        // An error means that the other side has closed the connection, which is no fault.
        let _ = match self.kind {
            Kind::ZooKeeper => self.zookeeper().await,
            Kind::Mesos | Kind::Marathon | Kind::Apps => self.http().await,
        };
    }

    async fn http(&mut self) -> std::io::Result<()> {
        loop {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(self.stream.read_u8().await?);
            }
            let head = String::from_utf8_lossy(&head).into_owned();
            let path = head.split(' ').nth(1).unwrap_or_default().to_owned();
            if head.starts_with("POST ") {
                self.posts.lock().unwrap().push(path.clone());
            }
            if path == "/slow" {
                tokio::time::sleep(SLOW_ANSWER).await;
            }
            if path == "/v2/events" {
                let head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n";
                self.stream.write_all(head.as_bytes()).await?;
                return std::future::pending().await;
            }
            if self.kind == Kind::Marathon {
                // A Marathon that has been elected lets requests wait until it is ready, but only for a limited time.
                let ready = self.role.wait_for(|role| *role != Role::Recovering);
                let _ = timeout(RECOVERY_PATIENCE, ready).await;
            }
            let _turn = self.turns.lock().await;
            match path.as_str() {
                "/state" => tokio::time::sleep(STATE_TIME).await,
                "/master/state" => {
                    tokio::time::sleep(LARGE_STATE.0).await;
                    return write_large_state(&mut self.stream).await;
                }
                _ => {}
            }
            let runs = self.role.wait_for(|role| *role != Role::Frozen).await;
            let role = runs.map_or(Role::Frozen, |role| *role);
            let (status, headers) = match (self.kind, path.as_str(), role) {
                (Kind::Mesos, "/master/api/v1/scheduler", Role::Leader) => ("405 Method Not Allowed", ""),
                (Kind::Mesos, "/redirect", Role::Leader) => {
                    let location = "Location: //blue-master-0.estate.svc.cluster.local:5050\r\n";
                    ("307 Temporary Redirect", location)
                }
                (Kind::Mesos, "/master/api/v1/scheduler", Role::Standby) => {
                    ("307 Temporary Redirect", "Location: //elsewhere:5050\r\n")
                }
                (Kind::Mesos, "/master/api/v1/scheduler", Role::Recovering)
                | (Kind::Marathon, _, Role::Recovering) => ("503 Service Unavailable", ""),
                (Kind::Marathon, "/created", Role::Leader) => {
                    ("201 Created", "Location: http://cloud.example/v2/apps/hello\r\n")
                }
                (Kind::Marathon, _, Role::Orphaned) => ("502 Bad Gateway", ""),
                (Kind::Marathon, _, Role::Standby) => ("200 OK", "X-Marathon-Via: 1.1 standby\r\n"),
                _ => ("200 OK", ""),
            };
            let is_last = head.to_ascii_lowercase().contains("\r\nconnection: close\r\n");
            let body = if path == "/headers" || path.contains("jsonp=") {
                head
            } else {
                format!("{} {role:?}", self.name)
            };
            let answer = format!(
                "HTTP/1.1 {status}\r\n{headers}Content-Length: {}\r\n\r\n{body}",
                body.len()
            );
            self.stream.write_all(answer.as_bytes()).await?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// Answers the command `srvr` with its mode, and echoes everything else with its name, in place of a session.
    async fn zookeeper(&mut self) -> std::io::Result<()> {
        let mut part = [0; 64];
        loop {
            let n = self.stream.read(&mut part).await?;
            let role = *self.role.borrow();
            let answer = match (&part[..n], role) {
                (b"", _) => return Ok(()),
                (b"srvr", Role::Leader) => {
                    let text = "Zookeeper version: 3.4.8--1, built on 02/06/2016 03:18 GMT\nZxid: 0x81\nMode: follower\n";
                    return self.stream.write_all(text.as_bytes()).await;
                }
                (b"srvr", _) => {
                    let text = "This ZooKeeper instance is not currently serving requests\n";
                    return self.stream.write_all(text.as_bytes()).await;
                }
                (said, _) => format!("{} {}", self.name, String::from_utf8_lossy(said)),
            };
            self.stream.write_all(answer.as_bytes()).await?;
        }
    }
}
