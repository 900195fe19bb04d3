//! Checks the members of an estate. They are not ours, so their answers are limited in size and time.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::four_letter::mode;
use mesoscloud_common::http::cause;
use mesoscloud_common::login::Access;
use reqwest::StatusCode;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::estate::login_required;

/// Time for a connection, and for an answer.
const PATIENCE: Duration = Duration::from_secs(3);
/// Most bytes that are read of a ZooKeeper's answer.
const LONGEST_ANSWER: u64 = 4096;

/// The result of a check.
#[derive(Clone, Default)]
pub struct Answer {
    pub leads: bool,
    pub obstacle: Option<Finding>,
}

impl Answer {
    pub fn failed(obstacle: Finding) -> Self {
        Self {
            leads: false,
            obstacle: Some(obstacle),
        }
    }
}

/// Checks a ZooKeeper member. `name` is its name in the spec.
pub async fn zookeeper(name: String, address: SocketAddr) -> (SocketAddr, Answer) {
    let connected = timeout(PATIENCE, TcpStream::connect(address)).await;
    let answer = match connected.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
        Ok(connection) => {
            let answer = timeout(PATIENCE, srvr(connection)).await;
            judge(&name, &answer.ok().and_then(Result::ok).unwrap_or_default())
        }
        Err(error) => Answer::failed(unreachable(&name, address, &error.to_string())),
    };
    (address, answer)
}

async fn srvr(mut connection: TcpStream) -> std::io::Result<String> {
    connection.write_all(b"srvr").await?;
    let mut answer = Vec::new();
    connection.take(LONGEST_ANSWER).read_to_end(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// Interprets a member's answer to `srvr`.
fn judge(name: &str, answer: &str) -> Answer {
    if let Some(mode) = mode(answer) {
        let leads = matches!(mode, "leader" | "standalone");
        let obstacle = None;
        return Answer { leads, obstacle };
    }
    let what = if answer.contains("not currently serving requests") {
        "is not part of a quorum: start the other servers, or remove it from external.zookeeper"
    } else if answer.contains("not in the whitelist") {
        "does not allow the command srvr, which the proxy uses to check that a server is ready: allow it there \
         (4lw.commands.whitelist=srvr)"
    } else if answer.is_empty() {
        "accepts a connection but does not respond: correct its address in external.zookeeper, or raise maxClientCnxns \
         there, which limits the connections from one address"
    } else {
        "does not respond like a ZooKeeper server: correct its address in external.zookeeper"
    };
    Answer::failed(Finding::new(reason::UNREACHABLE, format!("{name} {what}")))
}

/// Checks the leading master or Marathon. `name` is its name in ZooKeeper.
pub async fn leader(component: Component, name: String, access: Access) -> (SocketAddr, Answer) {
    let path = match component {
        Component::Marathon => "/v2/leader",
        _ => "/version",
    };
    let request = access.client.get(format!("{}{path}", access.url));
    let obstacle = match request.timeout(PATIENCE).send().await {
        Ok(answer) if answer.status() == StatusCode::UNAUTHORIZED && component == Component::Marathon => {
            Some(login_required(&format!("the Marathon {name}"), "marathon"))
        }
        Ok(_) => None,
        Err(error) => Some(unreachable(&name, access.address, &cause(&error))),
    };
    let leads = true;
    (access.address, Answer { leads, obstacle })
}

fn unreachable(name: &str, address: SocketAddr, why: &str) -> Finding {
    let message = format!(
        "the operator cannot reach {name} at {address}: {why}. Check firewalls between this Kubernetes cluster and the \
         external cluster."
    );
    Finding::new(reason::UNREACHABLE, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_of_a_zookeeper_is_recognised() {
        let alone = "This ZooKeeper instance is not currently serving requests\n";
        let refused = "srvr is not executed because it is not in the whitelist.\n";
        let other = "does not respond like a ZooKeeper server";
        let table = [
            ("Zookeeper version: 3.4.8\nMode: leader\n", true, None),
            ("Zookeeper version: 3.4.8\nMode: standalone\n", true, None),
            ("Zookeeper version: 3.4.8\nMode: follower\n", false, None),
            (alone, false, Some("is not part of a quorum")),
            (refused, false, Some("4lw.commands.whitelist")),
            ("HTTP/1.1 400 Bad Request\r\n\r\n", false, Some(other)),
            // It closes the connection if there are too many.
            ("", false, Some("maxClientCnxns")),
        ];
        for (answer, leads, expected) in table {
            let judged = judge("zk1:2181", answer);
            assert_eq!(judged.leads, leads, "{answer}");
            let message = judged.obstacle.map(|obstacle| obstacle.message);
            match expected {
                None => assert_eq!(message, None),
                Some(words) => assert!(message.unwrap().contains(words), "{answer}"),
            }
        }
    }
}
