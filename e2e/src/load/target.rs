//! The proxies that a load can test, and the sources of their answers.

use mesoscloud_support::http::{Reply, User};

use crate::{MARATHON, MESOS};

/// A proxy, and the requests to it.
#[derive(Clone)]
pub struct Target {
    /// Where the proxy listens.
    pub address: &'static str,
    /// The path that is requested.
    pub path: &'static str,
    /// Determines who answered. The second argument is the name of the cloud.
    pub classify: fn(&Reply, &str) -> Outcome,
    /// Whether a request whose connection breaks is sent once more, as clients may do with one that changes nothing
    /// (RFC 9110, 9.2.2).
    pub resends: bool,
    /// The user, if the proxy requires a password.
    pub user: Option<User>,
}

/// The proxy of Mesos. The state that it answers tells which master it came from.
pub const MESOS_PROXY: Target = Target {
    address: MESOS,
    path: "/state",
    classify: classify_mesos,
    resends: false,
    user: None,
};

/// The proxy of Marathon, asked who leads.
pub const MARATHON_PROXY: Target = Target {
    address: MARATHON,
    path: "/v2/leader",
    classify: classify_marathon,
    resends: false,
    user: None,
};

/// A leading master or Marathon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    /// Name of its pod.
    pub name: String,
    /// Its own id. A master's id contains the address of its pod, so it changes with the pod.
    pub pid: String,
}

/// Who answered one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// This leader.
    Leader(Leader),
    /// Nobody, and the proxy said so: 503.
    Unavailable,
    /// Nobody: the connection was refused or broke.
    Broken(String),
    /// Somebody who does not lead, or the leader with an error.
    Wrong(String),
}

/// Finds out which master answered. A master tells its own pid and hostname, and the pid of the master that it takes
/// for the leader; the proxy tells which server it asked. Only if all of that fits one master, the leader answered.
pub fn classify_mesos(answer: &Reply, cloud: &str) -> Outcome {
    let server = answer.server().unwrap_or_default();
    if answer.status == 503 {
        return Outcome::Unavailable;
    }
    if server.is_empty() {
        return not_from_the_proxy(answer);
    }
    let state = answer.json_or_null();
    let text = |key: &str| state[key].as_str().unwrap_or_default().to_owned();
    let (pid, leader, hostname) = (text("pid"), text("leader"), text("hostname"));
    let member = hostname.split('.').next().unwrap_or_default();
    let is_asked_server = member == format!("{cloud}-{server}");
    if answer.status == 200 && is_asked_server && !pid.is_empty() && pid == leader {
        let name = member.to_owned();
        return Outcome::Leader(Leader { name, pid });
    }
    Outcome::Wrong(format!(
        "status {} from server {server:?}: pid {pid:?}, leader {leader:?}, hostname {hostname:?}",
        answer.status
    ))
}

/// Finds out which Marathon leads. A Marathon that does not lead relays the leader's answer, which is right too.
fn classify_marathon(answer: &Reply, cloud: &str) -> Outcome {
    let leader = answer.json_or_null()["leader"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    match answer.status {
        // There is no leader at the moment.
        404 | 502 | 503 => Outcome::Unavailable,
        _ if answer.server().unwrap_or_default().is_empty() => not_from_the_proxy(answer),
        200 if leader.starts_with(&format!("{cloud}-marathon-")) => {
            let name = leader.split('.').next().unwrap_or_default().to_owned();
            Outcome::Leader(Leader { name, pid: leader })
        }
        status => Outcome::Wrong(format!("status {status}, leader {leader:?}")),
    }
}

/// The proxy adds a header with the server's name to every answer that it passes on. An answer without it came from
/// somebody else: while the proxy's pod is being replaced, packets to its old address leave the machine, and a
/// stranger may answer them.
fn not_from_the_proxy(answer: &Reply) -> Outcome {
    Outcome::Broken(format!("status {}, and not from the proxy", answer.status))
}
