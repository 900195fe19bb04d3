//! In front of ZooKeeper: any member that is part of a quorum.

use mesoscloud_common::cloud::names::ZOOKEEPER_PORT;

use super::limits::{MOST_CLIENTS, connect_timeout};
use super::parts::server_lines;
use super::state::{Server, ZOOKEEPER_BACKEND};

/// How long a worker that a reload has replaced may keep its connections. A client has a single connection for as
/// long as it lives, which a reload must not close.
pub const HARD_STOP: &str = "24h";

/// Options of a member that one failed connection takes down, without a check: any other member serves as well.
const DOWN_AT_ONCE: &str = " observe layer4 error-limit 1 on-error mark-down";

/// Frontend and backend.
///
/// - Only a member that reports a Mode serves; one without a quorum accepts connections as well.
/// - A client sends a ping every third of its session timeout, so a connection without traffic for a minute is dead.
/// - A member that leaves the quorum closes its connections, and those of a dead one are closed, too. A failed check, perhaps
///   because of a slow disk, only keeps new clients away and closes no connection.
/// - The answer is one text of several lines, in which `^` only matches its very beginning.
/// - While there is no quorum, a new client waits for five seconds: it is sent to a server that refuses all connections, and tried
///   again elsewhere every `timeout connect`. Clients that are refused return later and later: once it took
///   3.5 s until the next write, of which ZooKeeper took 1.6.
pub fn sections(servers: &[Server], is_foreign: bool) -> String {
    let (connect_timeout, retries) = if is_foreign {
        // The pause after a refused connection is never longer than a second.
        (connect_timeout(true).as_millis(), 5)
    } else {
        (100, 50)
    };
    let servers = server_lines(servers, None, |_| DOWN_AT_ONCE.to_owned());
    format!(
        "listen {ZOOKEEPER_BACKEND}
    mode tcp
    bind :{ZOOKEEPER_PORT}
    maxconn {MOST_CLIENTS}
    option tcplog
    timeout client 2m
    balance leastconn
    timeout connect {connect_timeout}ms
    timeout server 2m
    retries {retries}
    option tcp-check
    tcp-check connect
    tcp-check send srvr
    tcp-check expect string Mode:
    default-server downinter 100ms
{servers}    server nobody 127.0.0.1:1 no-check backup
"
    )
}
