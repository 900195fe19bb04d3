//! In front of the Marathons: the leader. While there is none, the agent holds requests that may be sent twice, and a
//! Marathon holds the others.

use mesoscloud_common::cloud::names::MARATHON_PORT;

use super::access::Access;
use super::limits::patient_check;
use super::parts::{
    DOWN_AFTER_ERRORS, FORWARDED, HARMLESS, RETRIES, hold_line, no_leader_response, server_lines,
};
use super::state::{
    Foreign, HOLD_RETRY_STATUS, MARATHON_EVENTS_BACKEND, MARATHON_LEADER_BACKEND, MARATHON_MEMBER_BACKEND,
    STREAMS_VARIABLE, Server,
};
use super::upstream;

/// How long a worker that a reload has replaced may keep its connections. It no longer sees changes of the leader, and a
/// former leader stays alive: an event stream must not depend on one for long.
pub const HARD_STOP: &str = "30s";

/// A new app's address has the host that the client asked, but the scheme of this proxy's own request.
const CLIENTS_SCHEME: &str = r"http-response replace-header Location ^https?:(.*)$ %[var(txn.scheme)]:\1";

/// Refuses the changes that any web page can make a browser send, with the password that the browser has stored: a POST to another origin
/// that is not JSON. For all others the browser first asks Marathon, which only agrees for the origins in `access_control_allow_origin`.
///
/// Browsers send `Sec-Fetch-Site` only over HTTPS and to their own machine. Other clients send neither it nor `Origin`.
const SAME_ORIGIN_ONLY: &str = r#"acl json req.fhdr(Content-Type) -m reg -i '^application/json *(;|$)'
    acl browser req.fhdr(Origin) -m found
    acl browser req.fhdr(Sec-Fetch-Site) -m found
    acl same_origin req.fhdr(Sec-Fetch-Site) -m str same-origin none
    http-request set-var(txn.origin) req.fhdr(Origin),field(3,/) if !{ req.fhdr(Sec-Fetch-Site) -m found }
    acl same_origin req.hdr(Host),strcmp(txn.origin) -m int eq 0
    acl same_origin var(txn.host),strcmp(txn.origin) -m int eq 0
    http-request deny content-type text/plain string "Requests from the pages of other sites are refused.\n" if METH_POST !json browser !same_origin"#;

/// Frontend and backends.
///
/// - The leader answers `GET /v2/leader` itself; an answer that a standby relayed has the header `X-Marathon-Via`
///   (Marathon 1.1.1, LeaderProxyFilter.scala:168).
/// - Connections that fail take the server down, and each is used for one request, as in front of the masters.
/// - Event streams must not pass through a standby, which closes them after 10 s of silence, and a former leader
///   stays alive: the agent closes its streams, so that their clients connect to the next one. They have a backend of their
///   own, so that other requests continue.
/// - The agent of an earlier release closes no streams. Beside it, HAProxy closes them whenever their server goes down, even if
///   that is only slow.
/// - While there is no leader, the agent holds a request that changes nothing. Any other goes to any Marathon,
///   which holds it for up to 2.75 s and forwards it, once, when there is a leader.
/// - A Marathon answers 502 or 503 if it no longer leads and cannot reach or find the leader.
pub fn sections(
    servers: &[Server],
    leader: Option<&str>,
    access: Access,
    foreign: Option<&Foreign>,
) -> String {
    let (bind, check) = (access.bind(MARATHON_PORT), upstream::check(foreign));
    let rules = access.rules() + &upstream::rules(foreign, access);
    let tls = |server: &str| upstream::options(foreign, server);
    let leading = server_lines(servers, leader, |server| {
        format!("{DOWN_AFTER_ERRORS}{}", tls(server))
    });
    let streaming = server_lines(servers, leader, |server| {
        let tls = tls(server);
        format!(" no-check track {MARATHON_LEADER_BACKEND}/{server}{tls}")
    });
    let members = server_lines(servers, None, tls);
    let hold = hold_line(" backup");
    let no_leader = no_leader_response("No Marathon answers at the moment.");
    let patient_check = patient_check();
    // Not `nbsrv`, which would count the agent.
    let rule = |server: &Server| {
        format!(
            "    acl led srv_is_up({MARATHON_LEADER_BACKEND}/{})\n",
            server.name
        )
    };
    let mut led: String = servers.iter().map(rule).collect();
    if servers.is_empty() {
        led.push_str("    acl led always_false\n");
    }
    format!(
        "frontend marathon
    mode http
{bind}    option httplog
    timeout client 2h
    timeout http-request 10s
    timeout http-keep-alive 60s
{rules}    {FORWARDED}
    {SAME_ORIGIN_ONLY}
    {CLIENTS_SCHEME}
    http-request disable-l7-retry if !{{ {HARMLESS} }}
{led}    use_backend {MARATHON_MEMBER_BACKEND} if !led !{{ {HARMLESS} }}
    use_backend {MARATHON_EVENTS_BACKEND} if {{ path /v2/events }}
    default_backend {MARATHON_LEADER_BACKEND}

backend {MARATHON_LEADER_BACKEND}
    mode http
    timeout server 2h
    {patient_check}
    option httpchk
{check}    http-check expect status 200
    http-check expect ! hdr name X-Marathon-Via
    retries {RETRIES}
    retry-on conn-failure empty-response 502 503 {HOLD_RETRY_STATUS}
    option http-server-close
    http-response return {no_leader} if {{ srv_name hold }}
    http-response set-header X-Mesoscloud-Server %s
    http-error {no_leader}
{leading}{hold}
backend {MARATHON_EVENTS_BACKEND}
    mode http
    timeout server 2h
    retries {RETRIES}
    retry-on conn-failure empty-response {HOLD_RETRY_STATUS}
    http-response return {no_leader} if {{ srv_name hold }}
    http-response set-header X-Mesoscloud-Server %s
    http-error {no_leader}
.if !defined({STREAMS_VARIABLE})
    default-server on-marked-down shutdown-sessions
.endif
{streaming}{hold}
backend {MARATHON_MEMBER_BACKEND}
    mode http
    timeout server 60s
    retry-on conn-failure empty-response
    http-response set-header X-Mesoscloud-Server %s
    http-error {no_leader}
{members}"
    )
}
