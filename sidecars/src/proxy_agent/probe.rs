//! Asks a member whether it leads, with the same request as HAProxy's check.

use std::time::{Duration, Instant};

use hyper::{Response, StatusCode};
use mesoscloud_common::http::{Error, client_builder, read};
use mesoscloud_common::login::Access;
use tokio::time::sleep;

use super::config_map::Desired;
use crate::haproxy::{CHECK_TIMEOUT, Kind, connect_timeout};

/// Pause before a member that is not ready yet is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(5);
/// How long a member that is not ready yet is asked on the same connection.
const GLANCE: Duration = Duration::from_millis(250);

/// Access to a server. Its address is the one that HAProxy has, which may have rejected the settings with a new one.
pub fn access(desired: &Desired, server: &str, address: &str) -> Result<Access, Error> {
    let place = address.parse()?;
    match &desired.state.foreign {
        Some(foreign) if desired.state.kind != Kind::Mesos => {
            let host = foreign.hosts.get(server).map_or(address, String::as_str);
            Ok(desired.login.access(foreign.scheme, host, place)?)
        }
        // The kernel accepts the connection, so this does not depend on how busy the member is.
        foreign => {
            let client = client_builder()
                .connect_timeout(connect_timeout(foreign.is_some()))
                .read_timeout(CHECK_TIMEOUT);
            Ok(Access::new(place, client.build()?))
        }
    }
}

/// Whether the member leads, and is ready; `None` if it does not answer, which says nothing: it may be busy.
///
/// It is asked once, and may take as long as for HAProxy's own check: each further question would only add to those that it has not
/// answered yet. One that `is_elected` is asked again while it answers that it is not ready yet. That needs only one connection: if
/// NetworkPolicies are enforced by a program with little CPU, each new one is slow.
pub async fn leads(kind: Kind, member: &Access, is_elected: bool) -> Option<bool> {
    let begun = Instant::now();
    let url = format!("{}{}", member.url, path(kind));
    loop {
        let answer = match member.client.get(&url).timeout(CHECK_TIMEOUT).send().await {
            Ok(answer) => Response::from(answer),
            Err(error) => return (!error.is_timeout()).then_some(false),
        };
        let is_ready = answer.status() != StatusCode::SERVICE_UNAVAILABLE;
        if !is_elected || is_ready || begun.elapsed() > GLANCE {
            return Some(is_leaders(kind, &answer));
        }
        // The connection can be used again only then.
        read(answer.into_body(), None).await.ok()?;
        sleep(RETRY_PAUSE).await;
    }
}

fn path(kind: Kind) -> &'static str {
    match kind {
        Kind::Mesos => "/master/api/v1/scheduler",
        Kind::Marathon | Kind::Apps => "/v2/leader",
        // Its members are never asked.
        Kind::ZooKeeper => "/",
    }
}

fn is_leaders<T>(kind: Kind, answer: &Response<T>) -> bool {
    match kind {
        Kind::Mesos => matches!(answer.status().as_u16(), 403 | 405),
        Kind::Marathon | Kind::Apps => {
            answer.status() == StatusCode::OK && !answer.headers().contains_key("x-marathon-via")
        }
        Kind::ZooKeeper => false,
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    fn only_a_ready_leader_is_recognised() {
        let table = [
            (Kind::Mesos, 405, "Date", true),
            (Kind::Mesos, 403, "Date", true),
            (Kind::Mesos, 307, "Location", false),
            (Kind::Mesos, 503, "Date", false),
            (Kind::Marathon, 200, "X-Marathon-Leader", true),
            (Kind::Marathon, 200, "X-Marathon-Via", false),
            (Kind::Marathon, 404, "Date", false),
        ];
        for (kind, status, header, expected) in table {
            let answer = Response::builder().status(status).header(header, "x");
            let answer = answer.body(()).unwrap();
            assert_eq!(is_leaders(kind, &answer), expected, "{kind:?} {status} {header}");
        }
    }

    /// It accepts only one connection, and takes longer for an answer than for all that a quick one needs.
    #[tokio::test]
    async fn a_leader_that_recovers_and_is_busy_is_asked_on_one_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let member = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            for (status, time) in [
                ("503 Service Unavailable", Duration::ZERO),
                ("503 Service Unavailable", Duration::ZERO),
                ("405 Method Not Allowed", 2 * GLANCE),
            ] {
                assert_ne!(stream.read(&mut [0; 1024]).await.unwrap(), 0);
                sleep(time).await;
                let answer = format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n");
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
        };
        let leader = Access::new(address, client_builder().build().unwrap());
        let (leads, ()) = tokio::join!(leads(Kind::Mesos, &leader, true), member);
        assert_eq!(leads, Some(true));
    }
}
