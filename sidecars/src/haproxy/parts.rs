//! What the sections of the proxies have in common.

use super::state::{HOLD_LIMIT, HOLD_PORT, Server};

/// The headers by which an HTTP frontend describes the client to the servers, unless a TLS proxy in front of it already has. The variables
/// are for addresses in answers, which the client must be able to use.
pub const FORWARDED: &str = "option forwardfor
    http-request set-header X-Forwarded-Proto http if !{ req.hdr(X-Forwarded-Proto) -m found }
    http-request set-header X-Forwarded-Host %[req.hdr(Host)] if !{ req.hdr(X-Forwarded-Host) -m found }
    http-request set-var(txn.scheme) req.hdr(X-Forwarded-Proto,1)
    http-request set-var(txn.host) req.hdr(X-Forwarded-Host,1)";

/// Methods of the requests that are tried again, and held: they change nothing.
pub const HARMLESS: &str = "method GET HEAD OPTIONS";

/// How often a request is tried again in a backend with a leader. One change of leader takes three tries: its connection
/// is reset, the next one refused, then it is held. This is enough for three changes, and, while the agent is dead
/// and refuses too, for the second that HAProxy's own checks take to find the next leader.
pub const RETRIES: u32 = 10;

/// The last server of a backend with a leader: the agent, which holds requests until there is one. Where HAProxy does not take the first
/// server that is up, `backup` makes it the last choice.
///
/// It is not checked, so it is always available. While the agent is dead its port refuses, like any other server that is
/// down. Beyond [`HOLD_LIMIT`] it accepts some more requests to refuse them.
pub fn hold_line(backup: &str) -> String {
    let maxconn = HOLD_LIMIT + 100;
    format!("    server hold 127.0.0.1:{HOLD_PORT} no-check maxconn {maxconn}{backup}\n")
}

/// The answer to a client while there is no leader: if HAProxy has no server, and after the agent has held the
/// request for the maximum time. The client never sees the agent's own answer.
pub fn no_leader_response(text: &str) -> String {
    format!("status 503 content-type text/plain string \"{text}\\n\" hdr Retry-After 1")
}

/// Options of a leading server: it goes down after as many failed connections as one request makes, and a check that fails is repeated.
/// The agent is faster and more reliable. A single connection can fail although the leader lives: if NetworkPolicies are enforced
/// by a program with little CPU, or if a port is reused for which the Service still forwards to the server's previous pod.
pub const DOWN_AFTER_ERRORS: &str = " observe layer4 error-limit 10 on-error mark-down fall 2";

/// The lines of a backend's servers, with the `options` for each name: the leader first, the others as its backup.
pub fn server_lines(servers: &[Server], leader: Option<&str>, options: impl Fn(&str) -> String) -> String {
    let leads = |server: &&Server| Some(server.name.as_str()) == leader;
    let (first, others): (Vec<_>, Vec<_>) = servers.iter().partition(leads);
    let backup = if first.is_empty() { "" } else { " backup" };
    let first = first.into_iter().map(|server| (server, ""));
    let others = others.into_iter().map(|server| (server, backup));
    let line = |(Server { name, address }, backup): (&Server, &str)| {
        format!("    server {name} {address}{}{backup}\n", options(name))
    };
    first.chain(others).map(line).collect()
}
