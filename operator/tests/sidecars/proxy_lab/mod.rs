//! A real HAProxy and its agent in front of fake members, on loopback. The test plays the operator.

pub mod client;
pub mod fakes;

use std::ops::{Deref, DerefMut};
use std::time::Duration;

use mesoscloud_e2e::proxy_pod::ProxyPod;
use mesoscloud_sidecars::haproxy::{Following, Foreign, Kind, LISTENERS_SOCKET, Server, config};
use mesoscloud_sidecars::proxy_agent::{Desired, Secrets};
use mesoscloud_support::http::Reply;
pub use mesoscloud_support::http::raw::{request, request_with};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::time::Instant;

use self::fakes::{Fake, Role};

/// Metric that counts how often the agent has set a new leader up in HAProxy.
pub const LEADER_UP_COMMANDS: &str = "mesoscloud_proxy_applied_seconds_count{cause=\"Leader\"} ";

pub struct Lab {
    pub kind: Kind,
    pub fakes: Vec<Fake>,
    following: Following,
    /// What is different in front of an external estate.
    pub foreign: Option<Foreign>,
    pod: ProxyPod,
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
            following,
            foreign: None,
            pod: ProxyPod::new(secrets),
        };
        lab.report_leader(Some(0));
        lab.start_agent();
        lab.start_haproxy().await;
        lab.wait_until("the proxy is ready", async |lab| lab.status.ready().0)
            .await;
        lab.wait_for_metric("server_up{server=\"").await;
        lab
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
        let mut desired = self.localize(self.kind, config);
        desired.cfg = desired
            .cfg
            // These timeouts are short, so that tests notice if one of them applies to connections that must outlive it.
            .replace("hard-stop-after 30s", "hard-stop-after 1s")
            .replace("timeout http-request 10s", "timeout http-request 1s")
            .replace("timeout http-keep-alive 60s", "timeout http-keep-alive 1s")
            .replace("timeout server 60s", "timeout server 1s");
        desired
    }

    /// Names of the fakes and their addresses, as the proxy's configuration has them.
    pub fn servers(&self) -> Vec<Server> {
        self.fakes.iter().map(|fake| fake.server.clone()).collect()
    }

    /// Writes the settings that the operator writes when it finds that this fake leads.
    pub fn report_leader(&self, leader: Option<usize>) {
        self.write_settings(self.settings(&self.servers(), leader));
    }

    /// Does what HAProxy's container does when it is asked to end.
    pub fn remove_listeners(&self) {
        std::fs::remove_file(self.file(LISTENERS_SOCKET)).unwrap();
    }

    /// How many listening sockets the agent keeps for the next HAProxy that starts.
    pub async fn count_kept_listeners(&self) -> Option<i32> {
        let socket = self.file(LISTENERS_SOCKET);
        let mut stream = UnixStream::connect(socket).await.ok()?;
        stream.write_all(b"_getsocks\n").await.ok()?;
        let count = stream.read_i32_le().await.ok()?;
        // The agent counts the sockets as lost if they are not acknowledged.
        stream.write_i32_le(0).await.ok()?;
        Some(count)
    }

    pub fn read_file(&self, name: &str) -> String {
        std::fs::read_to_string(self.file(name)).unwrap()
    }

    pub fn write_file(&self, name: &str, content: &str) {
        std::fs::write(self.file(name), content).unwrap();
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

    pub async fn get(&self, path: &str) -> Option<Reply> {
        request(self.port, "GET", path).await
    }

    /// Waits until HAProxy no longer takes this server for the leader.
    pub async fn wait_until_down(&self, server: &str) {
        let what = format!("{server} is down");
        self.wait_until(&what, async |lab| !lab.is_up(server).await).await;
    }

    /// Waits until the agent's metrics contain this text.
    pub async fn wait_for_metric(&self, text: &str) {
        let what = format!("the metrics have {text:?}");
        self.wait_until(&what, async |lab| lab.status.metrics().contains(text))
            .await;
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
                .is_some_and(|answer| answer.server() == Some(server))
        })
        .await;
        begun.elapsed()
    }

    pub async fn wait_until(&self, what: &str, condition: impl AsyncFn(&Self) -> bool) {
        self.pod.wait_until(what, async || condition(self).await).await;
    }
}

impl Deref for Lab {
    type Target = ProxyPod;

    fn deref(&self) -> &ProxyPod {
        &self.pod
    }
}

impl DerefMut for Lab {
    fn deref_mut(&mut self) -> &mut ProxyPod {
        &mut self.pod
    }
}
