//! Sessions with ZooKeeper.

use std::time::Duration;

use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use zookeeper_client as zk;

/// The pause between two attempts to connect.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// The servers, and a folder in them.
#[derive(Clone)]
pub struct Ensemble {
    /// `host:port` of each server. The names are resolved again for each connection.
    hosts: String,
    /// `user:password`.
    login: Option<String>,
    pub path: String,
}

impl Ensemble {
    /// Reads `zk://user:password@host:port,…/path`.
    pub fn parse(url: &str) -> Result<Self, String> {
        let parts = url.strip_prefix("zk://").and_then(|rest| rest.split_once('/'));
        let parts = parts.map(|(hosts, path)| (hosts, path.trim_end_matches('/')));
        let Some((servers, path)) = parts.filter(|(servers, path)| !servers.is_empty() && !path.is_empty())
        else {
            // The address itself may contain a password.
            return Err("it must have the form zk://host:port,…/path".to_owned());
        };
        let (login, hosts) = match servers.rsplit_once('@') {
            Some((login, _)) if !login.contains(':') => {
                return Err("before the @, it must have the form user:password".to_owned());
            }
            Some((login, hosts)) => (Some(login.to_owned()), hosts),
            None => (None, servers),
        };
        Ok(Self {
            hosts: hosts.to_owned(),
            login,
            path: format!("/{path}"),
        })
    }

    /// Below it is all that Marathon stores. `<path>/state` belongs to the original.
    pub fn state_path(&self) -> String {
        format!("{}/mesoscloud", self.path)
    }

    /// What is created belongs to the user, if there is one. Otherwise everybody may change it.
    pub fn acl(&self) -> zk::Acls<'static> {
        if self.login.is_some() {
            zk::Acls::creator_all()
        } else {
            zk::Acls::anyone_all()
        }
    }

    /// Opens a session. Tries again until a server answers.
    pub async fn connect(&self, session_timeout: Duration) -> zk::Client {
        loop {
            let mut connector = zk::Client::connector()
                .with_session_timeout(session_timeout)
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
}
