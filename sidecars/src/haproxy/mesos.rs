//! In front of the masters: the leader answers every request.

use mesoscloud_common::cloud::names::MASTER_PORT;

use super::access::Access;
use super::limits::patient_check;
use super::parts::{
    DOWN_AFTER_ERRORS, FORWARDED, HARMLESS, RETRIES, hold_line, no_leader_response, server_lines,
};
use super::state::{HOLD_RETRY_STATUS, MESOS_BACKEND, MESOS_CHANGES_BACKEND, Server};

/// How often a request that may be sent twice is tried again. While the agent is dead, a request to a dead master is refused by
/// both in turn, without a pause, until ten failures have taken the master down ([`DOWN_AFTER_ERRORS`]). That takes twenty tries;
/// the others last for the time that HAProxy's own checks need to find the next leader ([`RETRIES`]).
const HARMLESS_RETRIES: u32 = 20 + RETRIES;
/// How long a worker that a reload has replaced may keep its connections. A master that loses its leadership exits, so none
/// of them leads to a standby.
pub const HARD_STOP: &str = "1h";

/// From 1.1 on Mesos' page sends its requests to the name in the first answer, which no browser outside the cluster can resolve. Mesos
/// wraps that answer into a call of the function that the page names in `jsonp`: this one first puts the proxy's address into it.
const PAGE_STAYS: &str = "http-request set-query jsonp=(function(s)%%7Breturn(Object.assign(Object(s.leader_info),\
    %%7Bhostname:location.hostname,port:location.port%%7D),%[url_param(jsonp)](s))%%7D) \
    if { path /state /master/state } { url_param(jsonp) -m reg ^[A-Za-z0-9_.]+$ }";

/// `/redirect` leads to the leader's own name, which only the cluster can resolve. The leader answers here too.
const REDIRECT_STAYS: &str = r"http-response replace-header Location ^//[^/]+(.*)$ //%[var(txn.host)]\1";

/// Frontend and backends. The response rules of the first section apply to both backends.
///
/// - Only a leader that has recovered its registry answers the check with 405 (403 when frameworks must
///   authenticate); a standby says 307, a recovering leader 503 (Mesos 0.28.1, http.cpp:341–355).
/// - Connections that fail take the server down without a check. A master that was killed may be back as a standby
///   before the next check, and must not get requests. While the agent lives, it takes the server down at once.
/// - After a refused connection HAProxy pauses for `timeout connect`, unless at least two servers are up that are not `backup`. So the
///   agent is not a `backup`. While a master is up, `balance first` gives the agent only requests that this master has just refused, so
///   that it holds those to a dead leader at once.
/// - A request that finds no leader goes to the agent, which answers that it should be retried as soon as there is one. `option
///   redispatch 1` then sends it to the leader. A request that a master has answered is never tried again.
/// - The agent cannot return requests that must not be sent twice. They have a backend of their own, where a refused connection is tried
///   again after the pause.
/// - Connections are not reused: if one is reset because its master has just died, the request is not tried again, and HAProxy
///   closes the client's connection without an answer (seen once in 20 deaths with 3.0.11). A new connection within the cluster costs a
///   tenth of a millisecond.
/// - Connections to a dead master end on their own. Closing them (`on-marked-down shutdown-sessions`) lost requests that would have
///   been tried again (docs/developers/originals.md).
pub fn sections(servers: &[Server], leader: Option<&str>, access: Access) -> String {
    let (bind, rules) = (access.bind(MASTER_PORT), access.rules());
    let mut leader_first = servers.to_vec();
    leader_first.sort_by_key(|server| Some(server.name.as_str()) != leader);
    let leading = server_lines(&leader_first, None, |_| DOWN_AFTER_ERRORS.to_owned());
    let changed = server_lines(servers, leader, |server| {
        format!(" no-check track {MESOS_BACKEND}/{server}")
    });
    let (hold, hold_backup) = (hold_line(""), hold_line(" backup"));
    let no_leader = no_leader_response("No Mesos master leads at the moment.");
    let patient_check = patient_check();
    format!(
        "listen {MESOS_BACKEND}
    mode http
{bind}    option httplog
    timeout client 1h
    timeout http-request 10s
    timeout http-keep-alive 60s
{rules}    {FORWARDED}
    {PAGE_STAYS}
    {REDIRECT_STAYS}
    use_backend {MESOS_CHANGES_BACKEND} if !{{ {HARMLESS} }}
    balance first
    timeout server 1h
    {patient_check}
    option httpchk
    http-check send meth GET uri /master/api/v1/scheduler ver HTTP/1.1 hdr Host mesos
    http-check expect rstatus ^40[35]$
    retries {HARMLESS_RETRIES}
    retry-on conn-failure empty-response {HOLD_RETRY_STATUS}
    option http-server-close
    http-response return {no_leader} if {{ srv_name hold }}
    http-response set-header X-Mesoscloud-Server %s
    http-error {no_leader}
{leading}{hold}
backend {MESOS_CHANGES_BACKEND}
    mode http
    timeout server 1h
    retries {RETRIES}
    option http-server-close
    http-error {no_leader}
{changed}{hold_backup}"
    )
}
