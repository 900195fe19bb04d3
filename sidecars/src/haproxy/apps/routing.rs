//! The part of the apps proxy's configuration that depends on the apps. Only numbers, addresses and app ids that have been checked become
//! configuration; hosts and paths are data in a map.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter, Write as _};
use std::net::SocketAddrV4;
use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;

use mesoscloud_marathon_api::id::{flatten, unflatten};
use serde::Serialize;

use crate::haproxy::limits::MOST_CLIENTS;

/// The file that maps a host and the beginning of a path to a backend. The host `*` stands for all others.
pub(super) const HOSTS_MAP: &str = "hosts.map";
/// The file that maps a service port to a backend.
const PORTS_MAP: &str = "ports.map";
/// The lines before and after the operator's part.
const MARKS: (&str, &str) = ("# The operator's part begins.\n", "# The operator's part ends.\n");
/// The backup server of each backend, which refuses all connections.
pub const NOBODY: &str = "nobody";
/// The options of each task's server. A task that refuses a connection is left out until it accepts one again, so clients do not use up their
/// retries on tasks whose end Marathon has yet to report. That needs a check, which otherwise is as rare as possible.
pub const SERVER_OPTIONS: &str = "check inter 24h fastinter 500ms downinter 500ms rise 1 fall 1 observe layer4 error-limit 1 on-error mark-down";
/// The ports that no app can have: that of [`NOBODY`], of HAProxy's statistics, of the agent, and the HTTP port.
pub const OWN_PORTS: [u16; 5] = [1, 9101, 9102, 9103, 9104];
/// Each thread needs memory for each server.
const MOST_THREADS: usize = 4;

/// How HAProxy treats the connections to a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum Mode {
    /// It passes bytes on.
    Tcp,
    /// It passes requests on, and can repeat them.
    Http,
}

impl Display for Mode {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tcp => "tcp",
            Self::Http => "http",
        })
    }
}

/// One port of an app, in one mode. Its name is like `shop_web:10000:http`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Backend {
    /// The app's id, which contains no `_` or `:`.
    pub app: String,
    /// What the port is called, in letters and digits: usually its service port.
    pub port: String,
    /// The mode.
    pub mode: Mode,
}

impl Backend {
    /// The backend with this name, if it is that of an app.
    pub fn parse(name: &str) -> Option<Self> {
        let (app, rest) = name.split_once(':')?;
        let (port, mode) = rest.split_once(':')?;
        Some(Self {
            app: unflatten(app),
            port: port.to_owned(),
            mode: if mode == "http" { Mode::Http } else { Mode::Tcp },
        })
    }
}

impl Display for Backend {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let app = flatten(&self.app);
        write!(f, "{app}:{}:{}", self.port, self.mode)
    }
}

/// The servers of a backend, by name.
pub type Servers = BTreeMap<String, SocketAddrV4>;

/// Which backend gets which clients. HAProxy has to reload when this changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Routing {
    /// By service port.
    pub ports: BTreeMap<u16, Backend>,
    /// By host and the beginning of the path, such as `shop.example.com/api`.
    pub hosts: BTreeMap<String, Backend>,
}

impl Routing {
    /// The maps that the configuration reads, by their file names.
    pub fn files(&self) -> BTreeMap<String, String> {
        fn map(entries: &BTreeMap<impl Display, Backend>) -> String {
            entries.iter().fold(String::new(), |mut text, (key, backend)| {
                // Writing to a String cannot fail.
                let _ = writeln!(text, "{key} {backend}");
                text
            })
        }
        [(HOSTS_MAP, map(&self.hosts)), (PORTS_MAP, map(&self.ports))]
            .map(|(name, text)| (name.to_owned(), text))
            .into()
    }

    /// The whole configuration with the operator's `base`, for a HAProxy whose files are in `dir`. `settings` becomes its description. Unless it
    /// `holds` connections, those to an app without tasks fail at once.
    pub fn config(
        &self,
        base: &str,
        dir: &Path,
        settings: &str,
        holds: bool,
        servers: impl Fn(&Backend) -> Servers,
    ) -> String {
        let backends: BTreeSet<_> = self.ports.values().chain(self.hosts.values()).collect();
        let (mut text, mut count) = (String::new(), backends.len());
        for mode in [Mode::Tcp, Mode::Http] {
            text += &self.frontend(dir, mode);
        }
        // Clients that wait for one app must leave room for those of the others.
        let most = MOST_CLIENTS / 2;
        let disabled = if holds { "" } else { " disabled" };
        // Writing to a String cannot fail.
        for backend in backends {
            let _ = writeln!(
                text,
                "\nbackend {backend} from {}-tasks
    tcp-request content reject if {{ be_conn gt {most} }}
    server {NOBODY} 127.0.0.1:1 backup{disabled}",
                backend.mode
            );
            for (name, address) in servers(backend) {
                let _ = writeln!(text, "    server {name} {address} {SERVER_OPTIONS}");
                count += 1;
            }
        }
        let threads = available_parallelism().map_or(1, NonZero::get).min(MOST_THREADS);
        let reloads = most_old_workers(count);
        let (begin, end) = MARKS;
        // Only the first section can set the threads, and the last description counts.
        format!(
            "global\n    nbthread {threads}\n    mworker-max-reloads {reloads}\n\n{begin}{base}{end}\nglobal\n    description {settings}\n{text}"
        )
    }

    /// The frontend with the service ports of this mode, if there are any.
    fn frontend(&self, dir: &Path, mode: Mode) -> String {
        let ports = self.ports.iter().filter(|(_, backend)| backend.mode == mode);
        let mut lines: Vec<_> = ports.map(|(port, _)| format!("bind :{port}")).collect();
        if lines.is_empty() {
            return String::new();
        }
        if mode == Mode::Http {
            lines.push("use_backend successor if { stopping }".to_owned());
        }
        let map = dir.join(PORTS_MAP);
        lines.push(format!("use_backend %[dst_port,map_int({})]", map.display()));
        format!(
            "\nfrontend {mode}-ports from {mode}-clients\n    {}\n",
            lines.join("\n    ")
        )
    }
}

/// The operator's part of a configuration.
pub fn base_of(cfg: &str) -> &str {
    let (_, rest) = cfg.split_once(MARKS.0).unwrap_or(("", cfg));
    rest.split_once(MARKS.1).map_or(rest, |(base, _)| base)
}

/// How many reloads a worker with this many servers may outlive, for the sake of its connections. Together the workers have to fit into the
/// default memory limit: each takes 8 MB, and 5.5 KB for each server (3.0.11).
fn most_old_workers(servers: usize) -> usize {
    const ROOM_KB: usize = 160_000;
    (ROOM_KB / (8000 + servers * 11 / 2)).max(2) - 1
}
