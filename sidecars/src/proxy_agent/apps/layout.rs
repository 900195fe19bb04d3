//! Decides which app gets which service port and which host. Of several apps that claim the same, the oldest gets it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use mesoscloud_common::app::routes::{AppRoutes, Routes};

use super::claims::Claims;
use crate::haproxy::apps::{Backend, Mode, OWN_PORTS, Routing};

/// Most apps that are served.
const MOST_APPS: usize = 2000;
/// Most ports that they may have together.
const MOST_PORTS: usize = 4000;
/// Most hosts, and most refusals, that are reported for an app.
const MOST_REPORTED: usize = 5;

/// An app that asks for something.
#[derive(Clone, Debug)]
pub struct Claimant {
    /// The oldest known version of the app. Marathon does not record when an app was created.
    pub since: String,
    /// Its present version.
    pub version: String,
    pub claims: Claims,
}

/// What each app gets.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Layout {
    pub routing: Routing,
    /// The same for the operator, but without the tasks.
    pub routes: Routes,
    /// The apps that claim the same as another.
    pub rivals: BTreeSet<String>,
}

impl Layout {
    /// The layout for these apps, by their ids. `is_free` says whether HAProxy can listen on a port.
    pub fn of(apps: &BTreeMap<String, Claimant>, is_free: impl Fn(u16) -> bool) -> Self {
        let mut oldest_first: Vec<_> = apps
            .iter()
            .filter(|(_, app)| !app.claims.ports.is_empty() || app.claims.has_disabled_port)
            .collect();
        oldest_first.sort_by_key(|(id, app)| (&app.since, *id));
        let (mut layout, mut served, mut ports) = (Self::default(), 0, 0);
        for (id, Claimant { claims, .. }) in oldest_first {
            let mut routes = AppRoutes::default();
            if claims.ports.is_empty() {
                // It is listed, so that the operator does not wait for it.
                routes
                    .refusals
                    .extend(claims.refusals.iter().take(MOST_REPORTED).cloned());
            } else if served < MOST_APPS && ports + claims.ports.len() <= MOST_PORTS {
                (served, ports) = (served + 1, ports + claims.ports.len());
                routes = layout.add(id, claims, &is_free);
            } else {
                routes.refusals.push(format!(
                    "the apps proxy serves at most {MOST_APPS} apps with {MOST_PORTS} ports, and older apps have taken them"
                ));
            }
            layout.routes.apps.insert(id.clone(), routes);
        }
        layout
    }

    fn add(&mut self, id: &str, claims: &Claims, is_free: impl Fn(u16) -> bool) -> AppRoutes {
        let mut routes = AppRoutes {
            refusals: claims.refusals.clone(),
            ignored_labels: claims.ignored_labels.clone(),
            ..AppRoutes::default()
        };
        let mut owner_is = |owner: Backend, what: String, routes: &mut AppRoutes| {
            routes.refusals.push(if owner.app == id {
                format!("{what} already leads to the app's port {}", owner.port)
            } else {
                self.rivals.extend([id.to_owned(), owner.app.clone()]);
                format!("{what} belongs to the app {}, which is older", owner.app)
            });
        };
        for port in &claims.ports {
            let backend = |mode| Backend {
                app: id.to_owned(),
                port: port.id.clone(),
                mode,
            };
            match port.service_port {
                None => {}
                Some(number) if OWN_PORTS.contains(&number) || !is_free(number) => {
                    let message =
                        format!("the proxy's own pod uses the service port {number}: choose another");
                    routes.refusals.push(message);
                }
                Some(number) => match claim(&mut self.routing.ports, number, backend(port.mode)) {
                    Ok(_) => drop(routes.ports.insert(port.index, number)),
                    Err(owner) => owner_is(owner, format!("the service port {number}"), &mut routes),
                },
            }
            for host in &port.hosts {
                let shown = host.strip_suffix('/').filter(|rest| !rest.contains('/'));
                let shown = shown.unwrap_or(host).to_owned();
                match claim(&mut self.routing.hosts, host.clone(), backend(Mode::Http)) {
                    Ok(is_new) => routes.hosts.extend(is_new.then_some(shown)),
                    Err(owner) => owner_is(owner, format!("the host {shown}"), &mut routes),
                }
            }
        }
        routes.hosts.truncate(MOST_REPORTED);
        routes.refusals.dedup();
        routes.refusals.truncate(MOST_REPORTED);
        routes
    }
}

/// Gives a port or a host to a backend. Returns whether it did not have it yet, or the other backend that has it.
fn claim<K: Ord>(owners: &mut BTreeMap<K, Backend>, key: K, backend: Backend) -> Result<bool, Backend> {
    match owners.entry(key) {
        Entry::Vacant(free) => {
            free.insert(backend);
            Ok(true)
        }
        Entry::Occupied(owner) if *owner.get() == backend => Ok(false),
        Entry::Occupied(owner) => Err(owner.get().clone()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::super::claims::PortClaim;
    use super::*;

    /// Apps in the order of their age, whose ids sort the other way. Each port has a service port and a host.
    fn apps(all: &[Vec<(u16, String)>]) -> BTreeMap<String, Claimant> {
        let app = |(age, ports): (usize, &Vec<(u16, String)>)| {
            let ports = ports.iter().enumerate().map(|(index, (port, host))| PortClaim {
                index,
                id: index.to_string(),
                service_port: Some(*port),
                mode: Mode::Tcp,
                hosts: vec![host.clone()],
            });
            let claims = Claims {
                ports: ports.collect(),
                ..Claims::default()
            };
            let since = format!("{age:05}");
            let version = since.clone();
            (
                id(age),
                Claimant {
                    since,
                    version,
                    claims,
                },
            )
        };
        all.iter().enumerate().map(app).collect()
    }

    fn id(age: usize) -> String {
        format!("/app{}", 9999 - age)
    }

    #[test]
    fn an_app_is_told_what_it_does_not_get() {
        let port = |number, host: &str| vec![(number, host.to_owned())];
        let all = [
            port(80, "a/"),
            port(80, "a/x"),
            port(81, "a/"),
            port(9101, "b/"),
            port(82, "c/"),
        ];
        let layout = Layout::of(&apps(&all), |port| port != 82);
        let refusals = |age| layout.routes.apps[&id(age)].refusals.join("; ");
        assert_eq!(refusals(0), "");
        assert_eq!(
            refusals(1),
            "the service port 80 belongs to the app /app9999, which is older"
        );
        assert_eq!(
            refusals(2),
            "the host a belongs to the app /app9999, which is older"
        );
        assert_eq!(
            refusals(3),
            "the proxy's own pod uses the service port 9101: choose another"
        );
        assert_eq!(
            refusals(4),
            "the proxy's own pod uses the service port 82: choose another"
        );
        assert_eq!(layout.routes.apps[&id(1)].hosts, ["a/x"]);
        assert_eq!(layout.rivals, [id(0), id(1), id(2)].into());
    }

    #[test]
    fn an_app_is_listed_if_it_has_ports_even_if_all_are_disabled() {
        let mut all = apps(&[vec![], vec![]]);
        all.get_mut(&id(1)).unwrap().claims.has_disabled_port = true;
        let listed = Layout::of(&all, |_| true).routes.apps;
        assert_eq!(listed, [(id(1), AppRoutes::default())].into());
    }

    #[test]
    fn beyond_the_limits_the_youngest_apps_are_left_out() {
        for (each, served) in [(1, MOST_APPS), (4, MOST_PORTS / 4)] {
            let mut numbers = 10_000..;
            let mut ports = || {
                numbers
                    .by_ref()
                    .take(each)
                    .map(|n| (n, format!("h{n}/")))
                    .collect()
            };
            let all: Vec<_> = (0..=served).map(|_| ports()).collect();
            let layout = Layout::of(&apps(&all), |_| true);
            assert_eq!(layout.routing.ports.len(), served * each);
            assert!(layout.routes.apps[&id(served - 1)].refusals.is_empty());
            assert!(layout.routes.apps[&id(served)].refusals[0].contains("at most 2000 apps"));
        }
    }

    proptest! {
        #[test]
        fn a_new_app_takes_nothing_from_the_others(all in vec(vec((9099..9106_u16, "[ab]/[xy]?"), 1..4), 2..6)) {
            let before = Layout::of(&apps(&all[..all.len() - 1]), |_| true);
            let mut after = Layout::of(&apps(&all), |_| true);
            let new = id(all.len() - 1);
            let routes = after.routes.apps.remove(&new).unwrap();
            prop_assert!(routes.ports.len() == all[all.len() - 1].len() || !routes.refusals.is_empty());
            for (index, port) in routes.ports {
                let backend = after.routing.ports.remove(&port).unwrap();
                prop_assert_eq!((&backend.app, backend.port), (&new, index.to_string()));
            }
            after.routing.hosts.retain(|_, backend| backend.app != new);
            prop_assert_eq!((after.routing, after.routes), (before.routing, before.routes));
        }
    }
}
