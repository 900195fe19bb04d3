//! The part of the apps proxy's configuration that the operator writes.

use std::time::Duration;

use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::cloud::names::APPS_HTTP_PORT;

use super::routing::HOSTS_MAP;
use crate::haproxy::ProxyConfig;
use crate::haproxy::limits::{MOST_CLIENTS, MOST_CONNECTIONS, connect_timeout};
use crate::haproxy::parts::HARMLESS;
use crate::haproxy::state::{ADMIN_PORT, AppsSettings, ProxyState, RUN_DIR};

/// The age in seconds from which a client's HTTP connection is closed after its next response.
const OLDEST_CONNECTION: u64 = 3;
/// The seconds for which it may be idle.
const KEEP_ALIVE: u64 = 5;
/// How long after a Service has stopped leading to a proxy its HTTP clients have left that proxy. A connection stays with the pod that
/// it first reached, so the proxy limits its age; kube-proxy gets the rest of this time.
pub const DRAIN: Duration = Duration::from_secs(OLDEST_CONNECTION + KEEP_ALIVE + 2);
/// How long HAProxy waits before it repeats a refused connection to a backend's only server, unless `timeout connect` is shorter.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The configuration of the apps proxy, whose agent follows the Marathons of this state.
///
/// - Every list of tasks is late, so a refused connection is retried at another task. So is a request that changes nothing, if its task
///   closes the connection without a response. HAProxy does not repeat one that it fails to write to a reused connection, so none is reused.
/// - While an app has no task, its connections go to a server that refuses them, and are retried every second: that is how they wait.
///   HAProxy does not pause while a backend has several servers that are up, so each is marked down when it refuses a connection.
/// - A worker that a reload has replaced cannot be told of new tasks. It passes the last request of each of its clients on to its
///   successor, at the same port; closing their idle connections instead would fail the requests that are just being sent.
/// - HAProxy reserves a file descriptor for each server's check, although few run at once. It has to start even if it cannot get so many.
/// - Metrics leave out the servers, of which there can be ten thousand with sixty series each.
pub fn config(state: ProxyState, apps: AppsSettings) -> ProxyConfig {
    let connect_timeout = connect_timeout(state.foreign.is_some())
        .max(RETRY_PAUSE)
        .as_millis();
    let hold = Duration::from_millis(state.following.hold_timeout_ms.into());
    let retries = 3 + hold.as_millis().div_ceil(RETRY_PAUSE.as_millis());
    let cfg = format!(
        r#"# Written by mesoscloud-operator. The proxy agent appends the apps.
global
    log stdout format raw local0 info
    stats socket {RUN_DIR}/admin.sock mode 600 level admin expose-fd listeners
    hard-stop-after 24h
    max-spread-checks 100s
    no strict-limits
    maxconn {MOST_CONNECTIONS}

defaults clients
    log global
    maxconn {MOST_CLIENTS}
    option dontlognull
    option dontlog-normal
    option clitcpka
    clitcpka-idle 30s
    clitcpka-intvl 10s
    clitcpka-cnt 3
    timeout client 24h

defaults tcp-clients from clients
    mode tcp
    option tcplog

defaults http-clients from clients
    mode http
    option httplog
    option http-ignore-probes
    option idle-close-on-response
    option forwardfor except 127.0.0.1
    timeout client 1h
    timeout http-request 10s
    timeout http-keep-alive {KEEP_ALIVE}s
    http-request set-var(sess.opened,ifnotexists) date(0,ms)
    http-request set-header X-Forwarded-Proto http if !{{ req.hdr(X-Forwarded-Proto) -m found }}
    http-request disable-l7-retry if !{{ {HARMLESS} }}
    http-after-response set-header Connection close if {{ date(0,ms),sub(sess.opened) ge {OLDEST_CONNECTION}000 }} !{{ status 101 }}

defaults tasks
    balance roundrobin
    option redispatch 1
    retries {retries}
    option srvtcpka
    srvtcpka-idle 5s
    srvtcpka-intvl 2s
    srvtcpka-cnt 3
    timeout connect {connect_timeout}ms
    timeout server 24h
    timeout tunnel 24h

defaults tcp-tasks from tasks
    mode tcp

defaults http-tasks from tasks
    mode http
    retry-on conn-failure empty-response
    option http-server-close
    timeout server 1h
    http-error status 503 content-type text/plain string "No task of this app responds at the moment.\n" hdr Retry-After 1

frontend stats from clients
    mode http
    bind :{ADMIN_PORT}
    no log
    timeout client 10s
    http-request set-query scope=global&scope=frontend&scope=backend if {{ path /metrics }}
    http-request use-service prometheus-exporter if {{ path /metrics }}
    monitor-uri /
    stats enable
    stats uri /stats

frontend hosts from http-clients
    bind :{APPS_HTTP_PORT}
    http-request set-var(txn.path) path
    http-request set-var(txn.app) req.hdr(Host),field(1,:/),lower,rtrim(.),concat(,txn.path),map_beg({RUN_DIR}/{HOSTS_MAP})
    http-request set-var(txn.app) str(*),concat(,txn.path),map_beg({RUN_DIR}/{HOSTS_MAP}) if !{{ var(txn.app) -m found }}
    http-request return status 404 content-type text/plain string "No app has this host and path.\n" if !{{ var(txn.app) -m found }} !{{ stopping }}
    use_backend successor if {{ stopping }}
    use_backend %[var(txn.app)]

backend successor from http-tasks
    retry-on conn-failure
    server worker 127.0.0.1
"#
    );
    let state = ProxyState {
        settings: content_hash(&cfg),
        apps: Some(apps),
        ..state
    };
    ProxyConfig { cfg, state }
}
