//! Decides which tasks get requests, and which commands give HAProxy these servers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddrV4;

use mesoscloud_marathon_api::responses::serving::{self, Verdict};

use crate::haproxy::apps::{Backend, NOBODY, SERVER_OPTIONS, Servers};

/// A task that may get requests.
#[derive(Clone, Debug)]
pub struct Task {
    /// A hash of its id, with which the names of its servers end. Another task can get the same address.
    pub key: String,
    pub verdict: Verdict,
    /// Where each port of its app is reached, by the port's id.
    pub addresses: BTreeMap<String, Option<SocketAddrV4>>,
}

/// The tasks of an app that get requests. `has_served` gets the key of a task.
pub fn serving(tasks: Vec<Task>, has_served: impl Fn(&str) -> bool) -> Vec<Task> {
    serving::serving(tasks, |task| task.verdict, |task| has_served(&task.key))
}

/// The servers of a backend whose app has these tasks that serve.
pub fn servers(backend: &Backend, tasks: &[Task]) -> Servers {
    let server = |task: &Task| {
        let address = (*task.addresses.get(&backend.port)?)?;
        Some((format!("{address}-{}", task.key), address))
    };
    tasks.iter().filter_map(server).collect()
}

/// The servers that one HAProxy process has.
#[derive(Debug, Default)]
pub struct Running {
    /// Those that get requests, by app and backend.
    enabled: BTreeMap<String, BTreeMap<Backend, BTreeSet<String>>>,
    /// Those that only finish their connections, as `backend/server`.
    retired: BTreeSet<String>,
}

impl Running {
    /// From each server's backend and name, and whether it is enabled.
    pub fn new(servers: impl Iterator<Item = (String, String, bool)>) -> Self {
        let mut running = Self::default();
        for (name, server, is_enabled) in servers {
            let Some(backend) = Backend::parse(&name) else {
                continue;
            };
            let of_app = running.enabled.entry(backend.app.clone()).or_default();
            let enabled = of_app.entry(backend).or_default();
            if server == NOBODY {
                continue;
            }
            if is_enabled {
                enabled.insert(server);
            } else {
                running.retired.insert(format!("{name}/{server}"));
            }
        }
        running
    }

    /// The apps that have a backend.
    pub fn apps(&self) -> impl Iterator<Item = &String> {
        self.enabled.keys()
    }

    /// The keys of all tasks that get requests.
    pub fn keys(&self) -> BTreeSet<String> {
        let names = self.enabled.values().flat_map(BTreeMap::values).flatten();
        let keys = names.filter_map(|name| name.rsplit_once('-'));
        keys.map(|(_, key)| key.to_owned()).collect()
    }

    /// The commands after which these tasks, and no others, are the servers of an app. New servers come first, so that there always is one.
    pub fn replace(&mut self, app: &str, tasks: &[Task]) -> Vec<String> {
        let mut commands = Vec::new();
        for (backend, enabled) in self.enabled.get_mut(app).into_iter().flatten() {
            // The port has another id now. Its clients keep these servers until the reload.
            if tasks
                .iter()
                .any(|task| !task.addresses.contains_key(&backend.port))
            {
                continue;
            }
            let wanted = servers(backend, tasks);
            for (name, address) in wanted.iter().filter(|(name, _)| !enabled.contains(*name)) {
                let server = format!("{backend}/{name}");
                if !self.retired.remove(&server) {
                    commands.push(format!("add server {server} {address} {SERVER_OPTIONS}"));
                    commands.push(format!("enable health {server}"));
                }
                commands.push(format!("enable server {server}"));
            }
            for name in enabled.iter().filter(|name| !wanted.contains_key(*name)) {
                let server = format!("{backend}/{name}");
                commands.push(format!("disable server {server}"));
                self.retired.insert(server);
            }
            *enabled = wanted.into_keys().collect();
        }
        commands
    }

    /// The commands that delete the retired servers. HAProxy refuses each while its server has connections.
    pub fn deletions(&self) -> Vec<String> {
        let retired = self.retired.iter();
        retired.map(|server| format!("del server {server}")).collect()
    }

    /// Forgets the servers that are deleted, according to the line that HAProxy prints for each of the [`deletions`](Self::deletions).
    pub fn note_deletions(&mut self, printed: &str) {
        let mut lines = printed.lines().filter(|line| !line.is_empty());
        self.retired.retain(|_| lines.next() != Some("Server deleted."));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(key: &str, verdict: Verdict) -> Task {
        Task {
            key: key.to_owned(),
            verdict,
            addresses: [("0".to_owned(), "10.0.0.7:31000".parse().ok())].into(),
        }
    }

    #[test]
    fn a_server_is_added_before_another_goes_and_can_come_back_until_it_is_deleted() {
        let listed = [
            ("shop_web:0:tcp", NOBODY),
            ("shop_web:0:tcp", "10.0.0.7:31000-a"),
            ("successor", "worker"),
        ];
        let listed = listed.map(|(backend, server)| (backend.to_owned(), server.to_owned(), true));
        let mut running = Running::new(listed.into_iter());
        assert_eq!(running.keys(), ["a".to_owned()].into());
        let replace = |running: &mut Running, key| {
            let commands = running
                .replace("/shop/web", &[task(key, Verdict::Fit)])
                .join("; ");
            let commands = commands.replace(SERVER_OPTIONS, "…").replace("server ", "");
            commands.replace("shop_web:0:tcp/10.0.0.7:31000-", "")
        };
        assert_eq!(replace(&mut running, "a"), "");
        assert_eq!(
            replace(&mut running, "b"),
            "add b 10.0.0.7:31000 …; enable health b; enable b; disable a"
        );
        running.note_deletions("Server still has connections attached to it, cannot remove it.\n\n");
        assert_eq!(replace(&mut running, "a"), "enable a; disable b");
        running.note_deletions("Server deleted.\n\n");
        assert_eq!(running.deletions(), [""; 0]);
        assert_eq!(
            replace(&mut running, "b"),
            "add b 10.0.0.7:31000 …; enable health b; enable b; disable a"
        );
    }
}
