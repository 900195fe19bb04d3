//! HAProxy's configuration for each proxy.
//!
//! Servers are the members' Services: pods come and go, and the file stays the same. The admin socket is a file in the
//! pod, and no port allows changes. The rest follows from how HAProxy 3.0.11 behaves:
//! - A server without a line in the state file counts as up until its first check, and first checks are spread
//!   over the interval: a standby was served for up to 0.7 s after a start. So every server always has a line
//!   ([`server_states`]), and a new process treats all servers as down.
//! - A line of the state file overrides the configuration: the port that a server had before a reload stays, and
//!   so does "up" when its address has changed. So the states that the last worker reports are never reused unchanged.
//! - `set server … health` holds until the server's next check, which keeps its own schedule: a leader that
//!   is set to down is up again within 0.5 s, a standby that is set to up is down again within 1 s.
//! - With `fall 1 rise 1`, `fastinter` only applies until the first check. A server that is up is checked every
//!   `inter`, one that is down every `downinter`.
//! - During a check its result reads "unknown", its status does not (`show servers state`).
//! - A worker that a reload has replaced continues with its connections, but makes no checks and accepts no commands
//!   ("Proxy is disabled"): only `hard-stop-after` limits it. It holds no idle connections.
//! - If the node of a server is lost, `srvtcpka` ends a connection that waits for its answer within eleven seconds, and the request is tried
//!   again where `retry-on` allows it. A program that hangs keeps the connection.
//! - The master's answer to `reload` waits until the new worker serves (0.1 to 0.5 s); a refused configuration
//!   leaves the old worker as it was.
//! - A leader that is killed and returns as a standby before its next check, without a request in between, is
//!   served for up to a second. The agent's idle connection shows it within milliseconds, so this only happens
//!   while the agent is dead. A single request in between takes the server down, because each of its tries is a
//!   failed connection (`on-error mark-down`).
//!
//! From 3.3 on, two sections must not have the same name. The names are labels of released metrics, so a frontend and a backend that share
//! one are a single `listen` section.

mod access;
pub mod apps;
mod command;
mod limits;
mod marathon;
mod mesos;
mod parts;
mod state;
mod state_file;
mod upstream;
mod zookeeper;

use mesoscloud_common::cloud::hash::content_hash;

pub use self::access::{Access, CERTIFICATE_FILE, CERTIFICATE_VARIABLE, USERLIST, USERS_VARIABLE};
pub use self::command::command;
pub use self::limits::{CHECK_TIMEOUT, connect_timeout};
use self::limits::{MOST_CONNECTIONS, MOST_OLD_WORKERS};
pub use self::state::{
    ADMIN_PORT, AppsSettings, CFG_KEY, Following, Foreign, HOLD_LIMIT, HOLD_PORT, HOLD_RETRY_STATUS, Kind,
    LISTENERS_SOCKET, Place, ProxyState, RUN_DIR, STATE_KEY, STREAMS_VARIABLE, Server,
};
pub use self::state_file::server_states;
pub use self::upstream::{CA_FILE, LOGIN_VARIABLE};

/// The configuration of a proxy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProxyConfig {
    /// HAProxy's configuration file.
    pub cfg: String,
    /// The same for the agent.
    pub state: ProxyState,
}

/// The configuration of one proxy in front of `servers`, of which `leader` leads. With something `foreign` they are those of an external
/// estate.
pub fn config(
    kind: Kind,
    servers: &[Server],
    leader: Option<&str>,
    following: Following,
    access: Access,
    foreign: Option<Foreign>,
) -> ProxyConfig {
    let leader = leader.filter(|name| servers.iter().any(|s| s.name == *name));
    // The leader only decides the order and `backup`, which are no settings.
    let settings = content_hash(&text(kind, servers, None, "", access, foreign.as_ref()));
    ProxyConfig {
        cfg: text(kind, servers, leader, &settings, access, foreign.as_ref()),
        state: ProxyState {
            kind,
            settings,
            leader: leader.map(str::to_owned),
            servers: servers.to_vec(),
            following,
            foreign,
            apps: None,
        },
    }
}

fn text(
    kind: Kind,
    servers: &[Server],
    leader: Option<&str>,
    settings: &str,
    access: Access,
    foreign: Option<&Foreign>,
) -> String {
    let (sections, hard_stop) = match kind {
        Kind::Mesos => (mesos::sections(servers, leader, access), mesos::HARD_STOP),
        Kind::Marathon => (
            marathon::sections(servers, leader, access, foreign),
            marathon::HARD_STOP,
        ),
        Kind::ZooKeeper => (
            zookeeper::sections(servers, foreign.is_some()),
            zookeeper::HARD_STOP,
        ),
        // The agent writes the whole configuration, because it depends on the apps.
        Kind::Apps => return String::new(),
    };
    let connect_timeout = format!("{}ms", connect_timeout(foreign.is_some()).as_millis());
    format!(
        "# Written by mesoscloud-operator. Servers are the members' Services; the leader comes first.
global
    description {settings}
    log stdout format raw local0 info
    stats socket {RUN_DIR}/admin.sock mode 600 level admin expose-fd listeners
    server-state-file {RUN_DIR}/servers.state
    hard-stop-after {hard_stop}
    mworker-max-reloads {MOST_OLD_WORKERS}
    maxconn {MOST_CONNECTIONS}

defaults
    log global
    option dontlognull
    option redispatch 1
    retries 3
    timeout connect {connect_timeout}
    timeout check 1s
    option clitcpka
    clitcpka-idle 30s
    clitcpka-intvl 10s
    clitcpka-cnt 3
    option srvtcpka
    srvtcpka-idle 5s
    srvtcpka-intvl 2s
    srvtcpka-cnt 3
    load-server-state-from-file global
    default-server check inter 1s fastinter 100ms downinter 500ms fall 1 rise 1

frontend stats
    mode http
    bind :{ADMIN_PORT}
    no log
    timeout client 10s
    http-request use-service prometheus-exporter if {{ path /metrics }}
    stats enable
    stats uri /
    stats refresh 5s

{sections}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers(name: &str, count: i32, port: i32) -> Vec<Server> {
        (0..count)
            .map(|n| Server {
                name: format!("{name}-{n}"),
                address: format!("10.96.0.{}:{port}", n + 1),
            })
            .collect()
    }

    fn plain(kind: Kind, servers: &[Server], leader: Option<&str>) -> ProxyConfig {
        let (following, access) = (Following::default(), Access::default());
        config(kind, servers, leader, following, access, None)
    }

    #[test]
    fn the_leader_comes_first_and_the_others_are_its_backup() {
        let config = plain(Kind::Marathon, &servers("marathon", 3, 8080), Some("marathon-1"));
        let lines = config.cfg.lines().filter(|l| l.starts_with("    server "));
        let lines: Vec<_> = lines.map(str::trim).collect();
        assert!(lines[0].starts_with("server marathon-1 10.96.0.2:8080") && !lines[0].ends_with("backup"));
        assert!(lines[1].starts_with("server marathon-0 ") && lines[1].ends_with(" backup"));
        assert!(lines[2].starts_with("server marathon-2 ") && lines[2].ends_with(" backup"));
        assert_eq!(config.state.leader.as_deref(), Some("marathon-1"));
    }

    #[test]
    fn only_a_change_of_settings_is_worth_a_reload() {
        let settings = |servers: &[Server], leader| plain(Kind::Mesos, servers, leader).state.settings;
        let three = servers("master", 3, 5050);
        assert_eq!(settings(&three, None), settings(&three, Some("master-2")));
        assert_ne!(settings(&three, None), settings(&three[..1], None));
        // The agent applies these without HAProxy.
        let following = Following {
            place: Some(Place {
                ensemble: vec!["10.96.0.9:2181".to_owned()],
                path: "/mesos".to_owned(),
                cloud: "blue".to_owned(),
            }),
            hold_timeout_ms: 1,
        };
        let followed = config(Kind::Mesos, &three, None, following, Access::default(), None);
        assert_eq!(settings(&three, None), followed.state.settings);
        let description = format!("    description {}\n", followed.state.settings);
        assert!(
            followed.cfg.contains(&description),
            "the process shows its settings"
        );
        // Another candidate leads in this path, which is not a server.
        assert_eq!(plain(Kind::Mesos, &three, Some("stranger")).state.leader, None);
    }

    /// A connection to another continent takes 300 ms, and with TLS three times as long.
    #[test]
    fn the_members_of_an_estate_may_be_far_away() {
        for (foreign, expected) in [(None, false), (Some(Foreign::default()), true)] {
            for kind in [Kind::Mesos, Kind::Marathon, Kind::ZooKeeper] {
                let (following, access) = (Following::default(), Access::default());
                let cfg = config(kind, &[], None, following, access, foreign.clone()).cfg;
                let mut timeouts = cfg.lines().filter(|line| line.contains("timeout connect"));
                assert_eq!(
                    timeouts.all(|line| line.ends_with(" 2000ms")),
                    expected,
                    "{kind:?}"
                );
            }
        }
    }

    /// HAProxy 3.3 and newer do not start otherwise.
    #[test]
    fn every_section_has_a_name_of_its_own() {
        let mut routing = apps::Routing::default();
        for (port, name) in [(80, "hosts:80:http"), (81, "stats:81:tcp")] {
            routing.ports.insert(port, apps::Backend::parse(name).unwrap());
        }
        let base = apps::config(plain(Kind::Apps, &[], None).state, AppsSettings::default()).cfg;
        let of_apps = routing.config(&base, RUN_DIR.as_ref(), "", true, |_| apps::Servers::new());
        let others = [Kind::Mesos, Kind::Marathon, Kind::ZooKeeper].map(|kind| plain(kind, &[], None).cfg);
        for cfg in others.iter().chain([&of_apps]) {
            let mut names = Vec::new();
            for line in cfg.lines() {
                if let ["frontend" | "backend" | "listen" | "defaults", name, ..] =
                    line.split(' ').collect::<Vec<_>>()[..]
                {
                    assert!(!names.contains(&name), "{line}");
                    names.push(name);
                }
            }
            assert!(names.len() > 1, "{cfg}");
        }
    }

    #[test]
    fn the_three_files_are_as_reviewed() {
        for (kind, name, count) in [
            (Kind::Mesos, "master", 3),
            (Kind::Marathon, "marathon", 2),
            (Kind::ZooKeeper, "zk", 3),
        ] {
            let leader = kind.leader_backend().map(|_| format!("{name}-1"));
            insta::assert_snapshot!(
                name,
                plain(kind, &servers(name, count, kind.port()), leader.as_deref()).cfg
            );
        }
    }
}
