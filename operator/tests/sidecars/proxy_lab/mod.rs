//! A real HAProxy and its agent in front of fake members, on loopback. The test plays the operator.

pub mod client;
pub mod fakes;
mod http;
pub mod program;

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use mesoscloud_common::login::Login;
use mesoscloud_sidecars::haproxy::{
    ADMIN_PORT, Access, Following, Foreign, HOLD_PORT, Kind, LISTENERS_SOCKET, RUN_DIR, Server, config,
};
use mesoscloud_sidecars::proxy_agent::{Agent, Desired, Hold, Secrets, Status, keep_listeners};
use mesoscloud_support::wait::poll;

use crate::{PATIENCE, free_port};
use fakes::{Fake, Role};
pub use http::{Answer, request, request_with};
use rustix::net::listen;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, UnixStream};
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// Metric that counts how often the agent has set a new leader up in HAProxy.
pub const LEADER_UP_COMMANDS: &str = "mesoscloud_proxy_applied_seconds_count{cause=\"Leader\"} ";

pub struct Lab {
    pub kind: Kind,
    pub fakes: Vec<Fake>,
    /// Port at which the proxy listens for clients.
    pub port: u16,
    pub status: Arc<Status>,
    following: Following,
    /// What is different in front of an external estate.
    pub foreign: Option<Foreign>,
    secrets: Secrets,
    pub admin_port: u16,
    pub hold_port: u16,
    dir: TempDir,
    desired: watch::Sender<Option<Desired>>,
    agent: Option<JoinHandle<()>>,
    haproxy: Option<Child>,
}

impl Lab {
    /// Starts a proxy in front of `count` fakes, and waits until it serves. The first fake leads; of ZooKeeper all serve.
    pub async fn start(kind: Kind, count: usize) -> Self {
        let following = Following {
            place: None,
            hold_timeout_ms: 5000,
        };
        Self::start_with(kind, count, following).await
    }

    /// The same, with settings of how the proxy follows the leader.
    pub async fn start_with(kind: Kind, count: usize, following: Following) -> Self {
        let lab = Self::start_with_secrets(kind, count, following, Secrets::default()).await;
        if kind != Kind::ZooKeeper {
            let leader = lab.fakes[0].server.name.clone();
            lab.wait_until_served_by(&leader).await;
        }
        lab
    }

    /// The same, with Secrets for passwords and TLS. It does not wait for an answer of the leader.
    pub async fn start_with_secrets(
        kind: Kind,
        count: usize,
        following: Following,
        secrets: Secrets,
    ) -> Self {
        let mut fakes = Vec::new();
        for n in 0..count {
            let leads = n == 0 || kind == Kind::ZooKeeper;
            let role = if leads { Role::Leader } else { Role::Standby };
            fakes.push(Fake::start(kind, n, role).await);
        }
        let mut lab = Self {
            kind,
            fakes,
            port: free_port(),
            following,
            foreign: None,
            secrets,
            admin_port: free_port(),
            hold_port: free_port(),
            status: Arc::default(),
            dir: tempfile::tempdir().unwrap(),
            desired: watch::Sender::new(None),
            agent: None,
            haproxy: None,
        };
        lab.report_leader(Some(0));
        lab.start_agent();
        lab.start_haproxy().await;
        lab.wait_until("the proxy is ready", async |lab| lab.status.ready().0)
            .await;
        lab.wait_until("the metrics list the servers", async |lab| {
            lab.status.metrics().contains("server_up{server=\"")
        })
        .await;
        lab
    }

    fn access(&self) -> Access {
        Access {
            password: self.secrets.users.is_some(),
            tls: self.secrets.certificate.is_some(),
        }
    }

    /// The settings that the operator would write, with the paths and ports of this lab.
    pub fn settings(&self, servers: &[Server], leader: Option<usize>) -> Desired {
        let leader = leader.map(|n| self.fakes[n].server.name.as_str());
        let config = config(
            self.kind,
            servers,
            leader,
            self.following.clone(),
            self.access(),
            self.foreign.clone(),
        );
        let cfg = config
            .cfg
            .replace(RUN_DIR, self.dir.path().to_str().unwrap())
            .replace(
                &format!("bind :{ADMIN_PORT}"),
                &format!("bind 127.0.0.1:{}", self.admin_port),
            )
            .replace(
                &format!("bind :{}", self.kind.port()),
                &format!("bind 127.0.0.1:{}", self.port),
            )
            .replace(
                &format!("127.0.0.1:{HOLD_PORT} "),
                &format!("127.0.0.1:{} ", self.hold_port),
            )
            // These timeouts are short, so that tests notice if one of them applies to connections that must outlive it.
            .replace("hard-stop-after 30s", "hard-stop-after 1s")
            .replace("timeout http-request 10s", "timeout http-request 1s")
            .replace("timeout http-keep-alive 60s", "timeout http-keep-alive 1s")
            .replace("timeout server 60s", "timeout server 1s");
        Desired {
            cfg,
            state: config.state,
            certificate: None,
            login: Login::default(),
            files: BTreeMap::new(),
        }
    }

    /// Names of the fakes and their addresses, as the proxy's configuration has them.
    pub fn servers(&self) -> Vec<Server> {
        self.fakes.iter().map(|fake| fake.server.clone()).collect()
    }

    /// Writes the settings that the operator writes when it finds that this fake leads.
    pub fn report_leader(&self, leader: Option<usize>) {
        self.write_settings(self.settings(&self.servers(), leader));
    }

    pub fn write_settings(&self, desired: Desired) {
        self.desired.send_replace(Some(desired));
    }

    pub fn start_agent(&mut self) {
        self.status = Arc::default();
        let hold = Arc::new(Hold::new(self.status.clone()));
        let listener = std::net::TcpListener::bind(("127.0.0.1", self.hold_port)).unwrap();
        listener.set_nonblocking(true).unwrap();
        // As long a queue as the agent's own listener has.
        listen(&listener, 1024).unwrap();
        let agent = Agent::new(self.dir.path(), self.status.clone(), hold.clone());
        let (complete, desired) = watch::channel(None);
        let (written, secrets) = (self.desired.subscribe(), self.secrets.clone());
        let dir = self.dir.path().to_owned();
        self.agent = Some(tokio::spawn(async move {
            let listener = TcpListener::from_std(listener).unwrap();
            tokio::select! {
                held = hold.serve(listener) => held.unwrap(),
                () = secrets.follow(written, complete) => {}
                () = agent.run(desired) => {}
                () = keep_listeners(&dir) => {}
            }
        }));
    }

    pub async fn kill_agent(&mut self) {
        if let Some(agent) = self.agent.take() {
            agent.abort();
            let _ = agent.await;
        }
    }

    /// From now on the agent finds no settings at the API server, as if that were down.
    pub fn forget_settings(&mut self) {
        self.desired = watch::Sender::new(None);
    }

    /// Starts HAProxy as its pod does: after the agent has written the configuration.
    pub async fn start_haproxy(&mut self) {
        let cfg = self.dir.path().join("haproxy.cfg");
        self.wait_until("the agent has written the configuration", async |_| cfg.exists())
            .await;
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.dir.path().join("haproxy.log"))
            .unwrap();
        let child = Command::new(&*mesoscloud_support::haproxy::HAPROXY)
            .envs(program::environment(self.access()))
            .args(["-W", "-db", "-S"])
            .arg(format!("{}/master.sock,mode,600", self.dir.path().display()))
            .arg("-x")
            .arg(self.dir.path().join(LISTENERS_SOCKET))
            .arg("-f")
            .arg(&cfg)
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        self.haproxy = Some(child);
    }

    pub async fn kill_haproxy(&mut self) {
        if let Some(mut haproxy) = self.haproxy.take() {
            haproxy.kill().await.unwrap();
        }
        // The worker ends a moment after HAProxy's master process.
        self.wait_until("the worker is gone", async |lab| {
            lab.run_command("show info").await.is_none()
        })
        .await;
    }

    /// Does what HAProxy's container does when it is asked to end.
    pub fn remove_listeners(&self) {
        std::fs::remove_file(self.dir.path().join(LISTENERS_SOCKET)).unwrap();
    }

    /// How many listening sockets the agent keeps for the next HAProxy that starts.
    pub async fn count_kept_listeners(&self) -> Option<i32> {
        let socket = self.dir.path().join(LISTENERS_SOCKET);
        let mut stream = UnixStream::connect(socket).await.ok()?;
        stream.write_all(b"_getsocks\n").await.ok()?;
        let count = stream.read_i32_le().await.ok()?;
        // The agent counts the sockets as lost if they are not acknowledged.
        stream.write_i32_le(0).await.ok()?;
        Some(count)
    }

    /// Sends a command to HAProxy's runtime socket, and returns the answer.
    pub async fn run_command(&self, command: &str) -> Option<String> {
        let mut stream = UnixStream::connect(self.dir.path().join("admin.sock"))
            .await
            .ok()?;
        stream.write_all(format!("{command}\n").as_bytes()).await.ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.ok()?;
        Some(answer)
    }

    pub async fn worker_pid(&self) -> String {
        let info = self.run_command("show info").await.unwrap();
        info.lines()
            .find_map(|line| line.strip_prefix("Pid: "))
            .unwrap()
            .to_owned()
    }

    pub fn read_file(&self, name: &str) -> String {
        std::fs::read_to_string(self.dir.path().join(name)).unwrap()
    }

    pub fn write_file(&self, name: &str, content: &str) {
        std::fs::write(self.dir.path().join(name), content).unwrap();
    }

    /// Value of the metric whose line has this prefix, or 0 if there is none yet.
    pub fn metric(&self, prefix: &str) -> usize {
        let metrics = self.status.metrics();
        let value = metrics.lines().find_map(|line| line.strip_prefix(prefix));
        value.map_or(0, |value| value.trim().parse().unwrap())
    }

    /// HAProxy's table of the servers among which it looks for the leader.
    pub async fn server_states(&self) -> String {
        let command = format!("show servers state {}", self.kind.leader_backend().unwrap());
        self.run_command(&command).await.unwrap()
    }

    /// Whether HAProxy sends requests to this server, because it takes it for the leader.
    pub async fn is_up(&self, server: &str) -> bool {
        let up = format!(" {server} 127.0.0.1 2 ");
        self.server_states().await.lines().any(|line| line.contains(&up))
    }

    /// Switches HAProxy's own checks off until its next reload, so that only the agent can find a leader.
    pub async fn disable_checks(&self) {
        let backend = self.kind.leader_backend().unwrap();
        for server in self.servers() {
            let command = format!("disable health {backend}/{}", server.name);
            assert_eq!(self.run_command(&command).await.unwrap().trim(), "");
        }
        // The result of a check that has begun still counts. Column 14 has its flags: 1 is "in progress".
        let is_checking = |line: &str| {
            let flags = line.split(' ').nth(13).and_then(|flags| flags.parse::<u8>().ok());
            flags.is_some_and(|flags| flags & 1 == 1)
        };
        self.wait_until("the last checks have ended", async |lab| {
            !lab.server_states().await.lines().any(is_checking)
        })
        .await;
    }

    /// The server that the configuration file lists first: the leader that the operator reported last.
    pub fn first_server_in_file(&self) -> String {
        let cfg = self.read_file("haproxy.cfg");
        let first = cfg.lines().find_map(|line| line.strip_prefix("    server "));
        first.unwrap().split(' ').next().unwrap().to_owned()
    }

    pub async fn get(&self, path: &str) -> Option<Answer> {
        request(self.port, "GET", path).await
    }

    /// Waits until HAProxy has reloaded its configuration this many times.
    pub async fn wait_until_reloaded(&self, times: usize) {
        self.wait_until("HAProxy has reloaded", async |lab| {
            lab.metric("mesoscloud_proxy_reloads_total{outcome=\"success\"} ") == times
        })
        .await;
    }

    /// Sends requests until `server` answers one. Returns how long that took.
    pub async fn wait_until_served_by(&self, server: &str) -> Duration {
        let begun = Instant::now();
        self.wait_until(&format!("{server} answers"), async |lab| {
            lab.get("/")
                .await
                .is_some_and(|answer| answer.server.as_deref() == Some(server))
        })
        .await;
        begun.elapsed()
    }

    pub async fn wait_until(&self, what: &str, condition: impl AsyncFn(&Self) -> bool) {
        let look = async || condition(self).await.then_some(()).ok_or_else(String::new);
        if let Err(error) = poll(what, PATIENCE, Duration::from_millis(5), look).await {
            let log = std::fs::read_to_string(self.dir.path().join("haproxy.log")).unwrap_or_default();
            panic!("{error}\n{}\n{log}", self.status.metrics());
        }
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if let Some(agent) = &self.agent {
            agent.abort();
        }
    }
}
