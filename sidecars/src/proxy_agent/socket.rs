//! HAProxy's two command sockets: the worker's, and the master's.

use std::collections::HashMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use k8s_openapi::jiff::civil::DateTime;
use k8s_openapi::jiff::tz::TimeZone;
use thiserror::Error;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::time::timeout;

use crate::haproxy::Server;

/// File name of the socket at which the worker accepts commands.
pub const WORKER_SOCKET: &str = "admin.sock";
/// Longest wait for a worker's answer, which normally takes a millisecond.
const WORKER_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for a reload. A few lines take 0.1 to 0.5 s, an address in use 5 s.
const MASTER_TIMEOUT: Duration = Duration::from_secs(15);

/// Statuses of a check that show that a server does not lead: its port refuses (L4CON), or its response has another content (L7RSP) or
/// status (L7STS). A timeout shows nothing.
const REJECTED_CHECKS: [u32; 3] = [8, 13, 17];

/// Why a command failed.
#[derive(Debug, Error)]
pub enum Error {
    #[error("HAProxy's {socket} does not respond: {source}")]
    Unreachable { socket: &'static str, source: io::Error },
    #[error("HAProxy responded to {command:?} with {answer:?}")]
    Answer { command: String, answer: String },
}

/// The worker that serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Worker {
    pub pid: u32,
    /// Hash of its settings; empty if they are not the operator's.
    pub settings: String,
}

/// The state of a server, as the worker reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerState {
    /// Whether it gets requests.
    pub up: bool,
    /// Whether no command has disabled it.
    pub enabled: bool,
    /// Whether it has been checked since the process started.
    pub checked: bool,
    /// Whether its last check was refused, or got a response that was not a leader's.
    pub rejected: bool,
    pub address: String,
}

/// The states of the servers, by backend and name.
#[derive(Clone, Debug, Default)]
pub struct States(HashMap<(String, String), ServerState>);

impl States {
    pub fn of(&self, backend: &str, server: &str) -> Option<&ServerState> {
        self.0.get(&(backend.to_owned(), server.to_owned()))
    }

    pub fn is_up(&self, backend: &str, server: &str) -> bool {
        self.of(backend, server).is_some_and(|state| state.up)
    }

    /// Every server as its backend and its name, with its state.
    pub fn into_servers(self) -> impl Iterator<Item = ((String, String), ServerState)> {
        self.0.into_iter()
    }

    /// The servers of a backend that certainly do not lead. One that is down because it was slow may still lead, unless another one does.
    pub fn not_leading(&self, backend: &str, servers: &[Server]) -> Vec<String> {
        let has_leader = servers.iter().any(|server| self.is_up(backend, &server.name));
        let is_certain = |state: &ServerState| !state.up && (has_leader || state.rejected);
        let names = servers.iter().map(|server| server.name.clone());
        names
            .filter(|name| self.of(backend, name).is_some_and(is_certain))
            .collect()
    }

    /// Parses the answer to `show servers state` (version 1, HAProxy management guide 9.3). Columns from 0: 1
    /// backend, 3 server, 4 address, 5 operational state (2 is running), 6 administrative state (0 is enabled),
    /// 10 check status (0 and 1 are none yet), 18 port.
    fn parse(answer: &str) -> Self {
        let rows = answer.lines().filter(|line| !line.starts_with('#'));
        let states = rows.filter_map(|row| {
            let columns: Vec<_> = row.split(' ').collect();
            let check: u32 = columns.get(10)?.parse().ok()?;
            let state = ServerState {
                up: *columns.get(5)? == "2",
                enabled: *columns.get(6)? == "0",
                checked: check > 1,
                rejected: REJECTED_CHECKS.contains(&check),
                address: format!("{}:{}", columns[4], columns.get(18)?),
            };
            Some(((columns[1].to_owned(), columns[3].to_owned()), state))
        });
        Self(states.collect())
    }
}

/// The command sockets in HAProxy's folder.
#[derive(Clone, Debug)]
pub struct Sockets {
    dir: PathBuf,
}

impl Sockets {
    pub fn new(dir: &Path) -> Self {
        Self { dir: dir.to_owned() }
    }

    pub async fn worker(&self) -> Result<Worker, Error> {
        let command = "show info";
        let answer = self.ask_worker(command).await?;
        let field = |name| answer.lines().find_map(|line| line.strip_prefix(name));
        let Some(pid) = field("Pid: ").and_then(|pid| pid.trim().parse().ok()) else {
            return Err(Error::Answer {
                command: command.to_owned(),
                answer,
            });
        };
        Ok(Worker {
            pid,
            settings: field("description: ").unwrap_or_default().trim().to_owned(),
        })
    }

    pub async fn servers(&self) -> Result<States, Error> {
        Ok(States::parse(&self.ask_worker("show servers state").await?))
    }

    /// When the certificate in this file ends with which HAProxy serves, in seconds since 1970.
    pub async fn certificate_end(&self, file: &str) -> Result<i64, Error> {
        let command = format!("show ssl cert {}", self.dir.join(file).display());
        let answer = self.ask_worker(&command).await?;
        certificate_end(&answer).ok_or(Error::Answer { command, answer })
    }

    /// Sets a server up or down, until a check finds otherwise.
    pub async fn set_health(&self, backend: &str, server: &str, up: bool) -> Result<(), Error> {
        let health = if up { "up" } else { "down" };
        self.order(format!("set server {backend}/{server} health {health}"))
            .await
    }

    /// Closes the connections of all requests that this server has not answered.
    pub async fn end_requests(&self, backend: &str, server: &str) -> Result<(), Error> {
        self.order(format!("shutdown sessions server {backend}/{server}"))
            .await
    }

    /// Runs several commands, and returns what they print together. A command that fails does not stop the others.
    pub async fn run_all(&self, commands: &[String]) -> Result<String, Error> {
        let mut printed = String::new();
        for line in lines(commands) {
            printed += &self.ask_worker(&line).await?;
        }
        Ok(printed)
    }

    async fn order(&self, command: String) -> Result<(), Error> {
        let answer = self.ask_worker(&command).await?;
        // An empty answer means success.
        if answer.trim().is_empty() {
            Ok(())
        } else {
            Err(Error::Answer { command, answer })
        }
    }

    /// Reloads the configuration. The inner error is HAProxy's refusal. With the outer one, nothing is known.
    pub async fn reload(&self) -> Result<Result<(), String>, Error> {
        let answer = self.send_command("master.sock", "reload", MASTER_TIMEOUT).await?;
        outcome(answer)
    }

    async fn ask_worker(&self, command: &str) -> Result<String, Error> {
        self.send_command(WORKER_SOCKET, command, WORKER_TIMEOUT).await
    }

    async fn send_command(
        &self,
        socket: &'static str,
        command: &str,
        longest: Duration,
    ) -> Result<String, Error> {
        let conversation = async {
            let mut stream = UnixStream::connect(self.dir.join(socket)).await?;
            stream.write_all(format!("{command}\n").as_bytes()).await?;
            let mut answer = String::new();
            stream.read_to_string(&mut answer).await?;
            Ok(answer)
        };
        let answer = timeout(longest, conversation).await;
        answer
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
            .map_err(|source| Error::Unreachable { socket, source })
    }
}

/// Joins commands to lines that fit into HAProxy's buffer of 16 KiB.
fn lines(commands: &[String]) -> Vec<String> {
    const LONGEST_LINE_BYTES: usize = 12_000;
    let mut lines = Vec::<String>::new();
    for command in commands {
        match lines.last_mut() {
            Some(line) if line.len() + command.len() < LONGEST_LINE_BYTES => line.extend([";", command]),
            _ => lines.push(command.clone()),
        }
    }
    lines
}

/// Reads the answer to `show ssl cert`.
fn certificate_end(answer: &str) -> Option<i64> {
    let end = answer.lines().find_map(|line| line.strip_prefix("notAfter: "))?;
    let end = DateTime::strptime("%b %d %H:%M:%S %Y GMT", end.trim()).ok()?;
    Some(end.to_zoned(TimeZone::UTC).ok()?.timestamp().as_second())
}

/// The outcome of a reload, from the master's answer. While the previous one is running, HAProxy 3.1 and
/// newer start no other, which says nothing about the configuration.
fn outcome(answer: String) -> Result<Result<(), String>, Error> {
    match answer.split_once('\n') {
        Some(("Success=1", _)) => Ok(Ok(())),
        Some(("Success=0", log)) if !log.contains("Another reload is still in progress") => {
            Ok(Err(complaints(log)))
        }
        _ => Err(Error::Answer {
            command: "reload".to_owned(),
            answer,
        }),
    }
}

/// The alerts of a start-up log, without their prefixes; all of it if there are none.
fn complaints(log: &str) -> String {
    let alerts = log.lines().filter(|line| line.starts_with("[ALERT]"));
    let alerts: Vec<_> = alerts
        .map(|line| line.split_once(" : ").map_or(line, |(_, alert)| alert))
        .collect();
    if alerts.is_empty() {
        log.trim().to_owned()
    } else {
        alerts.join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn server_states_are_parsed() {
        let states = States::parse(
            "1\n# be_id be_name srv_id srv_name ...\n\
            4 mesos 1 master-1 10.96.0.2 2 0 1 1 22 15 3 1 6 0 0 0 - 5050 - 0 0 - - 0\n\
            4 mesos 2 master-0 10.96.0.1 0 0 1 1 0 1 0 0 6 0 0 0 - 5050 - 0 0 - - 0\n\
            4 mesos 3 master-2 10.96.0.3 0 0 1 1 0 17 0 0 6 0 0 0 - 5050 - 0 0 - - 0\n\n",
        );
        assert!(states.is_up("mesos", "master-1") && !states.is_up("other", "master-1"));
        assert_eq!(
            states.of("mesos", "master-0"),
            Some(&ServerState {
                enabled: true,
                up: false,
                checked: false,
                rejected: false,
                address: "10.96.0.1:5050".to_owned()
            })
        );
        // In the middle of a check the result is unknown again, but the status of the last one stays.
        assert!(states.of("mesos", "master-2").is_some_and(|state| state.checked));
    }

    #[test]
    fn the_end_of_a_certificate_is_read() {
        let answer = "Filename: /run/haproxy/certificate.pem\nStatus: Used\nSerial: 01\n\
            notBefore: Dec  2 08:00:00 2026 GMT\nnotAfter: Jan  2 08:00:09 2027 GMT\nAlgorithm: EC256\n";
        assert_eq!(certificate_end(answer), Some(1_798_876_809));
        assert_eq!(
            certificate_end("Can't display the certificate: Not found\n"),
            None
        );
    }

    #[test]
    fn only_a_configuration_that_haproxy_has_tried_is_refused() {
        let refused = "Success=0\n--\n[NOTICE]   (3367) : haproxy version is 3.0.11\n\
            [ALERT]    (3367) : config : parsing [haproxy.cfg:39] : unknown keyword 'bogus'\n\
            [ALERT]    (3367) : config : Fatal errors found in configuration.\n[WARNING]  (3367) : Loading failure!\n";
        let alerts = "config : parsing [haproxy.cfg:39] : unknown keyword 'bogus'; config : Fatal errors found in configuration.";
        for (answer, expected) in [
            ("Success=1\n--\n", Some(Ok(()))),
            (refused, Some(Err(alerts))),
            ("Success=0\n--\nout of memory\n", Some(Err("--\nout of memory"))),
            ("", None),
            ("Success=0\n--\nAnother reload is still in progress.\n", None),
        ] {
            let expected = expected.map(|outcome: Result<(), &str>| outcome.map_err(str::to_owned));
            assert_eq!(outcome(answer.to_owned()).ok(), expected, "{answer}");
        }
    }
}
