//! A real HAProxy, whose agent runs in this process.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::Arc;

use mesoscloud_common::app::routes::AppRoutes;
use mesoscloud_common::login::Login;
use mesoscloud_sidecars::haproxy::{
    self, ADMIN_PORT, Access, AppsSettings, Following, Kind, RUN_DIR, Server,
};
use mesoscloud_sidecars::proxy_agent::{Agent, Desired, Hold, Status, keep_listeners};
use mesoscloud_support::haproxy::HAPROXY;
use mesoscloud_support::wait::{LOCAL_INTERVAL, poll};
use mesoscloud_support::{free_port, seconds};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::client::Client;

/// It serves until it is dropped.
pub struct Proxy {
    /// The port that routes by host.
    pub http_port: u16,
    /// The port of HAProxy's statistics and metrics.
    pub admin_port: u16,
    /// What the agent reports.
    pub status: Arc<Status>,
    desired: watch::Sender<Option<Desired>>,
    agent: JoinSet<()>,
    haproxy: Option<Child>,
    dir: TempDir,
}

impl Proxy {
    /// Starts a proxy in front of the Marathon at this address, and waits until it serves the apps.
    pub async fn start(settings: AppsSettings, address: &str) -> Self {
        let (name, address) = ("marathon-0".to_owned(), address.to_owned());
        let following = Following {
            place: None,
            hold_timeout_ms: 5000,
        };
        let config = haproxy::config(
            Kind::Apps,
            &[Server { name, address }],
            None,
            following,
            Access::default(),
            None,
        );
        let config = haproxy::apps::config(config.state, settings);
        let (dir, http_port, admin_port) = (tempfile::tempdir().unwrap(), free_port(), free_port());
        let cfg = config.cfg.replace(RUN_DIR, dir.path().to_str().unwrap());
        let cfg = cfg.replace(
            &format!("bind :{ADMIN_PORT}"),
            &format!("bind 127.0.0.1:{admin_port}"),
        );
        let desired = Desired {
            cfg: cfg.replace(
                &format!("bind :{}", Kind::Apps.port()),
                &format!("bind 127.0.0.1:{http_port}"),
            ),
            state: config.state,
            certificate: None,
            login: Login::default(),
            files: BTreeMap::new(),
        };
        let mut proxy = Self {
            http_port,
            admin_port,
            status: Arc::default(),
            desired: watch::Sender::new(Some(desired)),
            agent: JoinSet::new(),
            haproxy: None,
            dir,
        };
        proxy.restart_agent().await;
        let cfg = proxy.dir.path().join("haproxy.cfg");
        proxy
            .wait_until("there is a configuration", async || cfg.exists())
            .await;
        proxy.restart_haproxy().await;
        proxy
            .wait_until("the apps are served", async || proxy.status.routes().is_some())
            .await;
        proxy
    }

    /// Replaces the agent by one that knows nothing.
    pub async fn restart_agent(&mut self) {
        self.agent.shutdown().await;
        self.status = Arc::default();
        let (dir, status) = (self.dir.path().to_owned(), self.status.clone());
        let agent = Agent::new(&dir, status.clone(), Arc::new(Hold::new(status)));
        self.agent.spawn(agent.run(self.desired.subscribe()));
        self.agent.spawn(async move { keep_listeners(&dir).await });
    }

    /// Kills HAProxy if it runs, and starts it.
    pub async fn restart_haproxy(&mut self) {
        if let Some(mut haproxy) = self.haproxy.take() {
            haproxy.kill().await.unwrap();
            self.wait_until("the worker is gone", async || {
                self.command("show info").await.is_none()
            })
            .await;
        }
        let path = |name: &str| self.dir.path().join(name).display().to_string();
        let log = std::fs::File::create(path("haproxy.log")).unwrap();
        let mut haproxy = Command::new(&*HAPROXY);
        haproxy.args([
            "-W",
            "-db",
            "-S",
            &path("master.sock"),
            "-x",
            &path("listeners.sock"),
            "-f",
            &path("haproxy.cfg"),
        ]);
        haproxy
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        self.haproxy = Some(haproxy.kill_on_drop(true).spawn().unwrap());
    }

    /// What HAProxy prints for a command, if it responds.
    pub async fn command(&self, command: &str) -> Option<String> {
        let mut socket = UnixStream::connect(self.dir.path().join("admin.sock"))
            .await
            .ok()?;
        socket.write_all(format!("{command}\n").as_bytes()).await.ok()?;
        let mut printed = String::new();
        socket.read_to_string(&mut printed).await.ok()?;
        Some(printed)
    }

    /// The line with the id of the process that serves.
    pub async fn worker(&self) -> String {
        let info = self.command("show info").await.unwrap();
        info.lines()
            .find(|line| line.starts_with("Pid: "))
            .unwrap()
            .to_owned()
    }

    /// Waits until the agent reports routes of this app that are as `expected`, and returns them.
    pub async fn routes(&self, id: &str, expected: impl Fn(&AppRoutes) -> bool) -> AppRoutes {
        let routes = || self.status.routes()?.apps.remove(id).filter(&expected);
        self.wait_until(&format!("{id} has its routes"), async || routes().is_some())
            .await;
        routes().unwrap()
    }

    /// Waits until these tasks, and no others, respond at a service port.
    pub async fn wait_until_served_by(&self, port: u16, expected: &str) {
        self.wait_until(&format!("{expected} responds"), async || {
            self.responders(port).await == expected
        })
        .await;
    }

    /// The names of the tasks that respond to some connections.
    pub async fn responders(&self, port: u16) -> String {
        let mut names = std::collections::BTreeSet::new();
        for _ in 0..6 {
            names.insert(
                Client::new(port)
                    .get("any", "/")
                    .await
                    .unwrap_or_else(|error| error),
            );
        }
        Vec::from_iter(names).join(" ")
    }

    /// Waits for a condition, and panics with the log of HAProxy if it does not come true.
    pub async fn wait_until(&self, what: &str, condition: impl AsyncFn() -> bool) {
        let look = async || condition().await.then_some(()).ok_or_else(String::new);
        if let Err(error) = poll(what, seconds(20), LOCAL_INTERVAL, look).await {
            let log = std::fs::read_to_string(self.dir.path().join("haproxy.log")).unwrap_or_default();
            panic!("{error}\n{:?}\n{log:.3000}", self.status.ready());
        }
    }
}
