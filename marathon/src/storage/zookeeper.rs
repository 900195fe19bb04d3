//! Sessions with ZooKeeper.

use std::time::Duration;

use mesoscloud_marathon_api::stored::own::OWN_DIRECTORY;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use zookeeper_client as zk;

use super::error::{StorageError, is_connection_loss};

/// The pause between two attempts to connect.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Servers grant no shorter sessions anyway, and the client gives up connecting after this time.
const MIN_SESSION_TIMEOUT: Duration = Duration::from_secs(1);
/// How often a request is sent before the broken connections count as its own fault. ZooKeeper closes one if a request is too large.
const MAX_ATTEMPTS: usize = 5;

/// The servers, and a directory in them.
#[derive(Clone)]
pub struct Ensemble {
    /// `host:port` of each server. The names are resolved again for each connection.
    hosts: String,
    /// `user:password`.
    login: Option<String>,
    pub path: String,
}

impl Ensemble {
    /// Reads `zk://user:password@host:port,…/path`. The error does not quote it, because of the password.
    pub fn parse(url: &str) -> Result<Self, String> {
        let rest = url.strip_prefix("zk://").unwrap_or_default();
        // A password and a path can both contain `@` and `/`, so the login ends where a list of servers follows.
        let logins = rest.rmatch_indices('@');
        let logins = logins.map(|(index, _)| (Some(&rest[..index]), &rest[index + 1..]));
        let readings = logins.chain([(None, rest)]).filter_map(|(login, rest)| {
            let (hosts, path) = rest.split_once('/')?;
            let path = path.trim_end_matches('/');
            (!path.is_empty() && hosts.split(',').all(is_server)).then_some((login, hosts, path))
        });
        match readings.min_by_key(|(_, hosts, _)| !hosts.contains(':')) {
            None => Err("it must have the form zk://host:port,…/path".to_owned()),
            Some((Some(login), ..)) if !login.contains(':') => {
                Err("before the @, it must have the form user:password".to_owned())
            }
            Some((login, hosts, path)) => Ok(Self {
                hosts: hosts.to_owned(),
                login: login.map(str::to_owned),
                path: format!("/{path}"),
            }),
        }
    }

    /// Below it is all that Marathon stores. `<path>/state` belongs to the original.
    pub fn state_path(&self) -> String {
        format!("{}/{OWN_DIRECTORY}", self.path)
    }

    /// What is created belongs to the user, if there is one. Otherwise everybody may change it.
    pub fn acl(&self) -> zk::Acls<'static> {
        if self.login.is_some() {
            zk::Acls::creator_all()
        } else {
            zk::Acls::anyone_all()
        }
    }

    /// Opens a session. Tries again until a server responds.
    pub async fn connect(&self, session_timeout: Duration) -> zk::Client {
        loop {
            let mut connector = zk::Client::connector()
                .with_session_timeout(session_timeout.max(MIN_SESSION_TIMEOUT))
                // The oldest supported protocol: a server of version 3.4 drops connections that ask for a newer one.
                .with_server_version(3, 4, 8);
            if let Some(login) = &self.login {
                connector = connector.with_auth("digest", login.as_bytes());
            }
            match connector.connect(&self.hosts).await {
                Ok(client) => return client,
                Err(error) => tracing::warn!("cannot connect to ZooKeeper at {}: {error}", self.hosts),
            }
            sleep(RETRY_INTERVAL).await;
        }
    }
}

/// Whether this is `host` or `host:port`.
fn is_server(server: &str) -> bool {
    let (host, port) = match server.rsplit_once(':') {
        Some((host, port)) if !server.ends_with(']') => (host, Some(port)),
        _ => (server, None),
    };
    !host.is_empty()
        && !host.contains('@')
        && port.is_none_or(|port| port.is_empty() || port.trim().parse::<u16>().is_ok())
}

/// Repeats requests whose connection breaks. They wait in the client until it has connected again, or its session has ended. `requests`
/// is told whether it is a repetition, in which case they may have been carried out already.
pub async fn retry<T, F: Future<Output = Result<T, zk::Error>>>(
    requests: impl Fn(bool) -> F,
) -> Result<T, StorageError> {
    let mut attempt = 1;
    loop {
        match requests(attempt > 1).await {
            Err(error) if !is_connection_loss(&error) => return Err(error.into()),
            Err(error) if attempt == MAX_ATTEMPTS => return Err(StorageError::Lasting(error)),
            Err(_) => attempt += 1,
            Ok(result) => return Ok(result),
        }
    }
}

/// Waits for the creation of a node, which may exist already.
pub async fn created<T>(request: impl Future<Output = Result<T, zk::Error>>) -> Result<(), zk::Error> {
    match request.await {
        Ok(_) | Err(zk::Error::NodeExists) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Deletes a node. It may be gone already.
pub async fn delete(client: &zk::Client, node: &str) -> Result<(), zk::Error> {
    match client.delete(node, None).await {
        Err(zk::Error::NoNode) => Ok(()),
        deleted => deleted,
    }
}

/// Completes at the change that is watched, or when the session has ended. Version 3.4 closes the connection if a watch is removed
/// before that, so it stays when nobody waits for it any more.
pub fn watch(watcher: zk::OneshotWatcher) -> JoinHandle<zk::WatchedEvent> {
    tokio::spawn(watcher.changed())
}

/// Completes when the session has ended, or may have: from then on, another Marathon may lead.
pub async fn session_end(client: &zk::Client) {
    let mut states = client.state_watcher();
    let mut state = client.state();
    while !state.is_terminated() {
        // A connection counts as lost when the server was silent for two fifths of the session.
        let rest = client.session_timeout() * 3 / 5;
        state = if state == zk::SessionState::Disconnected {
            match timeout(rest, states.changed()).await {
                Ok(state) => state,
                Err(_) => return,
            }
        } else {
            states.changed().await
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_hosts_a_path_and_maybe_a_login() {
        for (url, expected) in [
            ("zk://a:1,b:2/m/n/", Some((None, "a:1,b:2", "/m/n"))),
            ("zk://u:p@ss@a:1/m", Some((Some("u:p@ss"), "a:1", "/m"))),
            ("zk://u:p/q@a:1/m", Some((Some("u:p/q"), "a:1", "/m"))),
            ("zk://u:12/3@a:1/m", Some((Some("u:12/3"), "a:1", "/m"))),
            ("zk://u:p@x/y@a/m", Some((Some("u:p@x/y"), "a", "/m"))),
            ("zk://u:p@a:1/m@n/o", Some((Some("u:p"), "a:1", "/m@n/o"))),
            ("zk://a:1/m@n", Some((None, "a:1", "/m@n"))),
            ("zk://[::1]:1,b/m", Some((None, "[::1]:1,b", "/m"))),
            ("zk://u:p/q@a:1", None),
            ("zk://a:65536/m", None),
            ("zk://u@a:1/m", None),
            ("zk://a:1", None),
            ("zk:///m", None),
            ("a:1/m", None),
        ] {
            let found = Ensemble::parse(url).ok();
            let found = found
                .as_ref()
                .map(|found| (found.login.as_deref(), found.hosts.as_str(), found.path.as_str()));
            assert_eq!(found, expected, "{url}");
        }
    }

    #[tokio::test]
    async fn only_requests_whose_connection_breaks_are_repeated_and_not_for_ever() {
        for (error, failures, attempts, expected) in [
            (zk::Error::ConnectionLoss, 4, 5, "Ok(true)"),
            (zk::Error::ConnectionLoss, 5, 5, "Err(Lasting(ConnectionLoss))"),
            (
                zk::Error::SessionExpired,
                1,
                1,
                "Err(Interrupted(SessionExpired))",
            ),
            (zk::Error::NoAuth, 1, 1, "Err(Lasting(NoAuth))"),
        ] {
            let count = std::cell::Cell::new(0);
            let result = retry(|is_repeated| {
                let fails = count.replace(count.get() + 1) < failures;
                std::future::ready(if fails {
                    Err(error.clone())
                } else {
                    Ok(is_repeated)
                })
            });
            assert_eq!(format!("{:?}", result.await), expected);
            assert_eq!(count.get(), attempts);
        }
    }
}
