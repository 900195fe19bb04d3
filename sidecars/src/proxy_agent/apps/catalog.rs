//! What is known of Marathon's apps. Reading one app costs the same however many others there are, unless its claims have changed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

use mesoscloud_common::cloud::hash::content_hash;
use mesoscloud_common::http::Error;
use mesoscloud_common::marathon::Marathon;
use mesoscloud_common::reach::admit;
use mesoscloud_marathon_api::id::is_app_id;
use mesoscloud_marathon_api::ports::{Declared, PortFields};
use mesoscloud_marathon_api::responses::envelopes::{Identified, MAX_APPS};
use mesoscloud_marathon_api::responses::serving::Verdict;
use serde::Deserialize as _;
use serde_json::value::RawValue;
use tokio::net::TcpSocket;

use super::claims::{Claims, MOST_PORTS, quoted};
use super::layout::{Claimant, Layout};
use super::ports::ids;
use super::resolver::Resolver;
use super::servers::Task;
use super::shown::{FormerPorts, ShownApp};
use crate::haproxy::AppsSettings;

/// Most earlier definitions of an app whose ports are read. Tasks of still older ones are taken to have the present ports.
const MOST_FORMER_VERSIONS: usize = 8;

/// What has been read from Marathon.
#[derive(Debug)]
pub struct Update {
    /// The new layout, unless it is certainly unchanged. An app that it lacks has no tasks.
    pub layout: Option<Layout>,
    /// The tasks of the apps that were read, by id.
    pub tasks: BTreeMap<String, Tasks>,
}

/// The tasks of an app that run.
#[derive(Debug, Default)]
pub struct Tasks {
    pub all: Vec<Task>,
    /// Why one of them cannot be reached.
    pub refusal: Option<String>,
}

/// The apps. It outlives the connections to Marathon.
#[derive(Default)]
pub struct Catalog {
    apps: BTreeMap<String, Claimant>,
    /// The apps whose first version was requested, and their version at that time.
    dated: BTreeMap<String, String>,
    /// By app.
    former_ports: BTreeMap<String, FormerPorts>,
    /// The apps that have to be polled, because a readiness check is under way.
    pub unready: BTreeSet<String>,
    resolver: Resolver,
}

impl Catalog {
    /// Reads all apps.
    pub async fn read_all(&mut self, marathon: &Marathon, settings: &AppsSettings) -> Result<Update, Error> {
        let (mut apps, mut ids) = (Vec::new(), BTreeSet::new());
        let read = |app: &RawValue| {
            match ShownApp::parse(app) {
                Ok(app) => {
                    ids.insert(app.id.clone());
                    apps.extend(is_app_id(&app.id).then_some(app));
                }
                Err(error) => {
                    let id = Identified::deserialize(app).ok().map(|app| app.id);
                    tracing::warn!(app = id, %error, "failed to read an app, so it keeps its servers");
                    ids.extend(id);
                }
            }
            Ok(())
        };
        marathon.apps("", MAX_APPS, read).await?;
        self.apps.retain(|id, _| ids.contains(id));
        self.dated.retain(|id, _| ids.contains(id));
        self.former_ports.retain(|id, _| ids.contains(id));
        self.add_former_ports(&mut apps, marathon).await;
        self.unready.clear();
        let hosts = hosts(&apps);
        self.resolver.retain(&hosts);
        self.resolver.resolve(&hosts).await;
        let (_, tasks) = self.note(&apps, settings);
        let layout = Some(self.layout(marathon).await?);
        Ok(Update { layout, tasks })
    }

    /// Reads these apps.
    pub async fn read(
        &mut self,
        ids: &BTreeSet<String>,
        marathon: &Marathon,
        settings: &AppsSettings,
    ) -> Result<Update, Error> {
        let mut apps = Vec::new();
        for id in ids.iter().filter(|id| is_app_id(id)) {
            let app = marathon.app(id).await?.and_then(|app| ShownApp::parse(&app).ok());
            match app.filter(|app| app.id == *id) {
                Some(app) => apps.push(app),
                // Only the list of all apps proves that one is gone.
                None if self.apps.contains_key(id) => return self.read_all(marathon, settings).await,
                None => {}
            }
        }
        self.add_former_ports(&mut apps, marathon).await;
        self.resolver.resolve(&hosts(&apps)).await;
        let (have_claims_changed, tasks) = self.note(&apps, settings);
        let mut layout = None;
        if have_claims_changed {
            layout = Some(self.layout(marathon).await?);
        }
        Ok(Update { layout, tasks })
    }

    /// Gives these apps the ports of their tasks' earlier definitions, each of which is requested once.
    async fn add_former_ports(&mut self, apps: &mut [ShownApp], marathon: &Marathon) {
        for app in apps {
            let mut known = self.former_ports.remove(&app.id).unwrap_or_default();
            for version in app.former_versions().into_iter().rev().take(MOST_FORMER_VERSIONS) {
                let ports = match known.remove(&version) {
                    Some(ports) => ports,
                    None => match marathon.ports_of(&app.id, &version).await {
                        Ok(fields) => ports(fields.as_ref().unwrap_or(&app.fields)),
                        Err(error) => {
                            tracing::warn!(app = app.id, version, %error, "failed to read an earlier version of an app");
                            continue;
                        }
                    },
                };
                app.former_ports.insert(version, ports);
            }
            if !app.former_ports.is_empty() {
                self.former_ports.insert(app.id.clone(), app.former_ports.clone());
            }
        }
    }

    /// Records the claims of these apps. Returns whether any have changed, and the tasks.
    fn note(&mut self, apps: &[ShownApp], settings: &AppsSettings) -> (bool, BTreeMap<String, Tasks>) {
        let (mut have_changed, mut tasks) = (false, BTreeMap::new());
        for app in apps {
            let claims = Claims::of(app, &settings.domain);
            let known = self.apps.entry(app.id.clone()).or_insert_with(|| Claimant {
                since: app.version.clone(),
                version: String::new(),
                claims: Claims::default(),
            });
            have_changed |= known.claims != claims;
            (known.claims, known.version) = (claims, app.version.clone());
            // It may have been deleted and created again since the last read.
            if self
                .dated
                .get(&app.id)
                .is_some_and(|version| *version != app.version)
            {
                self.dated.remove(&app.id);
                have_changed = true;
            }
            if app.awaits_readiness() {
                self.unready.insert(app.id.clone());
            } else {
                self.unready.remove(&app.id);
            }
            tasks.insert(app.id.clone(), self.tasks(app, settings));
        }
        (have_changed, tasks)
    }

    /// An app's version changes with each update, so the history of rivals is requested: a proxy that starts has to decide as the others.
    async fn layout(&mut self, marathon: &Marathon) -> Result<Layout, Error> {
        loop {
            let layout = Layout::of(&self.apps, can_listen);
            let undated: Vec<_> = layout
                .rivals
                .iter()
                .filter(|id| !self.dated.contains_key(*id))
                .cloned()
                .collect();
            if undated.is_empty() {
                return Ok(layout);
            }
            for id in undated {
                let first = marathon.first_version(&id).await?;
                let Some(app) = self.apps.get_mut(&id) else {
                    continue;
                };
                match first {
                    Some(first) if first == app.version => app.since = first,
                    // Marathon forgets old versions, which makes no app younger.
                    Some(first) => app.since = first.min(app.since.clone()),
                    None => {}
                }
                self.dated.insert(id, app.version.clone());
            }
        }
    }

    fn tasks(&self, app: &ShownApp, settings: &AppsSettings) -> Tasks {
        let (ports, mut tasks) = (ports(&app.fields), Tasks::default());
        let ids = ids(&ports);
        for task in app.tasks.iter() {
            let verdict = app.verdict(task);
            if verdict == Verdict::Unfit {
                continue;
            }
            let address = |endpoint: Option<(&str, u16)>| {
                let (host, port) = endpoint?;
                let address = reachable(self.resolver.address(host), port, settings);
                let refusal =
                    |why| tasks.refusal = Some(format!("the host {} of a task {why}", quoted(host)));
                address.map_err(refusal).ok()
            };
            let addresses = app.endpoints(task, &ports).into_iter().map(address);
            let addresses: BTreeMap<_, _> = ids.iter().cloned().zip(addresses).collect();
            if addresses.values().any(Option::is_some) {
                let key = content_hash(&task.id);
                tasks.all.push(Task {
                    key,
                    verdict,
                    addresses,
                });
            }
        }
        tasks
    }
}

fn ports(fields: &PortFields) -> Vec<Declared> {
    fields.declared().take(MOST_PORTS).collect()
}

/// The hosts of all tasks of these apps.
fn hosts(apps: &[ShownApp]) -> BTreeSet<&str> {
    let mut hosts = BTreeSet::new();
    for app in apps {
        let ports = ports(&app.fields);
        let endpoints = app.tasks.iter().flat_map(|task| app.endpoints(task, &ports));
        hosts.extend(endpoints.flatten().map(|(host, _)| host));
    }
    hosts
}

/// The address of a task, if the proxy may connect to it; otherwise why not.
fn reachable(
    host: Option<Ipv4Addr>,
    port: u16,
    settings: &AppsSettings,
) -> Result<SocketAddrV4, &'static str> {
    let address = SocketAddrV4::new(host.ok_or("cannot be resolved to an IPv4 address")?, port);
    if let Some((networks, cluster)) = &settings.reach {
        admit(address.into(), networks, cluster)?;
    }
    Ok(address)
}

/// Whether HAProxy can listen on a port; otherwise it would reject the configuration of all apps. With its own options, a port that HAProxy
/// already has counts as free.
fn can_listen(port: u16) -> bool {
    let Ok(socket) = TcpSocket::new_v4() else {
        // The agent has too many open files, which says nothing about the port.
        return true;
    };
    let shared = socket.set_reuseaddr(true).and(socket.set_reuseport(true));
    shared
        .and_then(|()| socket.bind((Ipv4Addr::UNSPECIFIED, port).into()))
        .is_ok()
}

#[cfg(test)]
mod tests {
    use mesoscloud_support::serving::histories;

    use super::super::servers::serving;
    use super::super::shown::tests::shown;
    use super::*;

    #[test]
    fn the_proxy_agrees_on_which_tasks_serve() {
        for history in histories() {
            let mut tasks = Vec::<Task>::new();
            for app in &history.responses {
                let all = Catalog::default()
                    .tasks(&shown(app), &AppsSettings::default())
                    .all;
                tasks = serving(all, |key| tasks.iter().any(|task| task.key == key));
            }
            let addresses = tasks.iter().flat_map(|task| task.addresses.values().flatten());
            assert_eq!(
                addresses.map(ToString::to_string).collect::<Vec<_>>(),
                history.serving,
                "{history:?}"
            );
        }
    }
}
