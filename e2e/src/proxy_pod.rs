//! What runs in a proxy's pod, on loopback: a real HAProxy, and its agent in this process. The caller plays the operator.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a helper that fails should fail its test"
)]

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use mesoscloud_common::login::Login;
use mesoscloud_sidecars::haproxy::{
    ADMIN_PORT, Access, CERTIFICATE_VARIABLE, HOLD_PORT, Kind, LISTENERS_SOCKET, ProxyConfig, RUN_DIR,
    USERS_VARIABLE,
};
use mesoscloud_sidecars::proxy_agent::{Agent, Desired, Hold, Secrets, Status, keep_listeners};
use mesoscloud_support::haproxy::HAPROXY;
use mesoscloud_support::wait::poll;
use mesoscloud_support::{free_port, seconds};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, UnixStream};
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// HAProxy and its agent. Both are killed when this is dropped.
pub struct ProxyPod {
    /// The port for clients. In the apps proxy, it routes by host.
    pub port: u16,
    /// The port of HAProxy's statistics and metrics.
    pub admin_port: u16,
    /// The port at which the agent holds requests.
    pub hold_port: u16,
    /// What the agent reports.
    pub status: Arc<Status>,
    secrets: Secrets,
    desired: watch::Sender<Option<Desired>>,
    agent: JoinSet<()>,
    haproxy: Option<Child>,
    dir: TempDir,
}

impl ProxyPod {
    /// A pod with these Secrets, in which nothing runs yet.
    pub fn new(secrets: Secrets) -> Self {
        Self {
            port: free_port(),
            admin_port: free_port(),
            hold_port: free_port(),
            status: Arc::default(),
            secrets,
            desired: watch::Sender::new(None),
            agent: JoinSet::new(),
            haproxy: None,
            dir: tempfile::tempdir().unwrap(),
        }
    }

    /// A file in the directory that HAProxy and the agent share.
    pub fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Gives a configuration the paths and ports of this pod.
    pub fn localize(&self, kind: Kind, config: ProxyConfig) -> Desired {
        let mut cfg = config.cfg.replace(RUN_DIR, self.dir.path().to_str().unwrap());
        for (usual, own) in [(ADMIN_PORT, self.admin_port), (kind.port(), self.port)] {
            cfg = cfg.replace(&format!("bind :{usual}"), &format!("bind 127.0.0.1:{own}"));
        }
        let [usual, own] = [HOLD_PORT, self.hold_port].map(|port| format!("127.0.0.1:{port} "));
        Desired {
            cfg: cfg.replace(&usual, &own),
            state: config.state,
            certificate: None,
            login: Login::default(),
            files: BTreeMap::new(),
        }
    }

    /// Which Secrets are mounted.
    pub fn access(&self) -> Access {
        Access {
            password: self.secrets.users.is_some(),
            tls: self.secrets.certificate.is_some(),
        }
    }

    /// Gives the agent new settings, as the operator does through a ConfigMap.
    pub fn write_settings(&self, desired: Desired) {
        self.desired.send_replace(Some(desired));
    }

    /// From now on the agent finds no settings at the API server, as if that were down.
    pub fn forget_settings(&mut self) {
        self.desired = watch::Sender::new(None);
    }

    /// Starts an agent that knows nothing of an earlier one.
    pub fn start_agent(&mut self) {
        self.status = Arc::default();
        let hold = Arc::new(Hold::new(self.status.clone()));
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(([127, 0, 0, 1], self.hold_port).into()).unwrap();
        // As long a queue as the agent's own listener has.
        let listener = socket.listen(1024).unwrap();
        let agent = Agent::new(self.dir.path(), self.status.clone(), hold.clone());
        let (complete, desired) = watch::channel(None);
        let (written, secrets) = (self.desired.subscribe(), self.secrets.clone());
        let dir = self.dir.path().to_owned();
        self.agent.spawn(async move {
            tokio::select! {
                held = hold.serve(listener) => held.unwrap(),
                () = secrets.follow(written, complete) => {}
                () = agent.run(desired) => {}
                () = keep_listeners(&dir) => {}
            }
        });
    }

    /// Kills the agent, which closes its sockets.
    pub async fn kill_agent(&mut self) {
        self.agent.shutdown().await;
    }

    /// Starts HAProxy as its pod does: after the agent has written the configuration.
    pub async fn start_haproxy(&mut self) {
        let cfg = self.file("haproxy.cfg");
        self.wait_until("the agent has written the configuration", async || cfg.exists())
            .await;
        let log = std::fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.file("haproxy.log"))
            .unwrap();
        let child = Command::new(&*HAPROXY)
            .envs(environment(self.access()))
            .args(["-W", "-db", "-S"])
            .arg(format!("{}/master.sock,mode,600", self.dir.path().display()))
            .arg("-x")
            .arg(self.file(LISTENERS_SOCKET))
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

    /// Kills HAProxy, and waits until its worker has exited.
    pub async fn kill_haproxy(&mut self) {
        if let Some(mut haproxy) = self.haproxy.take() {
            haproxy.kill().await.unwrap();
        }
        // The worker ends a moment after HAProxy's master process.
        self.wait_until("the worker is gone", async || {
            self.run_command("show info").await.is_none()
        })
        .await;
    }

    /// Sends a command to HAProxy's runtime socket, and returns the answer.
    pub async fn run_command(&self, command: &str) -> Option<String> {
        let mut stream = UnixStream::connect(self.file("admin.sock")).await.ok()?;
        stream.write_all(format!("{command}\n").as_bytes()).await.ok()?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.ok()?;
        Some(answer)
    }

    /// The id of the process that serves.
    pub async fn worker_pid(&self) -> String {
        let info = self.run_command("show info").await.unwrap();
        info.lines()
            .find_map(|line| line.strip_prefix("Pid: "))
            .unwrap()
            .to_owned()
    }

    /// Waits for a condition, and panics with the agent's status and HAProxy's log if it does not come true.
    pub async fn wait_until(&self, what: &str, condition: impl AsyncFn() -> bool) {
        let look = async || condition().await.then_some(()).ok_or_else(String::new);
        if let Err(error) = poll(what, seconds(20), Duration::from_millis(5), look).await {
            let log = std::fs::read_to_string(self.file("haproxy.log")).unwrap_or_default();
            let (ready, metrics) = (self.status.ready(), self.status.metrics());
            panic!("{error}\n{ready:?}\n{metrics:.20000}\n{log:.20000}");
        }
    }
}

/// The environment variables by which HAProxy's configuration learns which Secrets are mounted.
pub fn environment(access: Access) -> impl Iterator<Item = (&'static str, &'static str)> {
    let variables = [
        (USERS_VARIABLE, access.password),
        (CERTIFICATE_VARIABLE, access.tls),
    ];
    variables
        .into_iter()
        .filter_map(|(name, is_set)| is_set.then_some((name, "1")))
}
