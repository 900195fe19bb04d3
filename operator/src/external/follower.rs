//! Follows one estate: finds its members, checks them, and reports what has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use k8s_openapi::api::core::v1::Secret;
use kube::api::ListParams;
use kube::{Api, Client};
use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::candidate::Candidate;
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::login::{Access, Login};
use mesoscloud_crds::spec::{External, Scheme};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};
use zookeeper_client::Error as ZooKeeperError;

use super::check::{self, Answer};
use super::estate::{Estate, Group, Member, candidates, login_required, without_candidates};
use super::places::Places;
use super::sessions::{Reported, Sessions};
use super::surroundings::Surroundings;
use crate::runtime::written::CloudRef;
use mesoscloud_common::reach::{Cluster, Destination};

/// How often names are resolved, and members are checked. Elections are followed without delay.
const REFRESH: Duration = Duration::from_secs(20);

/// Where a follower reports what it finds.
pub struct Report {
    pub estate: watch::Sender<Estate>,
    /// The leading Marathon.
    pub marathon: watch::Sender<Option<Access>>,
    /// Receives the cloud whenever the state of its estate changes.
    pub changed: mpsc::UnboundedSender<CloudRef>,
}

/// Follows one estate.
pub struct Follower {
    client: Client,
    surroundings: Arc<Surroundings>,
    cloud: CloudRef,
    external: External,
    report: Report,
    /// `None` while it is unknown. Then the operator connects to nothing.
    cluster: Option<Cluster>,
    login: Result<Login, Finding>,
    sessions: Sessions,
    /// The addresses of names, since the last refresh and the one before.
    places: [BTreeMap<String, Found>; 2],
    /// The addresses of ZooKeeper's names, also former ones.
    ensemble: BTreeMap<String, Places>,
    /// The last result of each member's check.
    answers: BTreeMap<SocketAddr, Answer>,
    /// The checks that are under way.
    checks: JoinSet<(SocketAddr, Answer)>,
}

/// The addresses of a name.
type Found = Result<Vec<Destination>, Finding>;

impl Follower {
    pub fn new(
        client: Client,
        surroundings: Arc<Surroundings>,
        cloud: CloudRef,
        external: External,
        report: Report,
    ) -> Self {
        let sessions = Sessions::open(&external, Vec::new(), None);
        Self {
            client,
            surroundings,
            cloud,
            external,
            report,
            cluster: None,
            login: Ok(Login::default()),
            sessions,
            places: [BTreeMap::new(), BTreeMap::new()],
            ensemble: BTreeMap::new(),
            answers: BTreeMap::new(),
            checks: JoinSet::new(),
        }
    }

    /// Follows it until the task is aborted.
    pub async fn run(mut self) {
        let mut refresh = interval(REFRESH);
        refresh.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_refresh = tokio::select! {
                _ = refresh.tick() => true,
                Some(Ok((place, answer))) = self.checks.join_next() => {
                    self.answers.insert(place, answer);
                    false
                }
                Ok(()) = self.sessions.masters.changed() => false,
                Ok(()) = self.sessions.marathons.changed() => false,
            };
            if is_refresh {
                self.refresh().await;
            }
            let reported = self.sessions.masters.borrow_and_update().clone();
            let masters = self.group(Component::Master, reported, is_refresh).await;
            let reported = self.sessions.marathons.borrow_and_update().clone();
            let marathons = self.group(Component::Marathon, reported, is_refresh).await;
            self.publish(Estate {
                networks: self.surroundings.networks.clone(),
                cluster: self.cluster.clone().unwrap_or_default(),
                zookeeper: self.zookeeper(),
                masters,
                marathons,
            });
        }
    }

    fn namespace(&self) -> &str {
        self.cloud.namespace.as_deref().unwrap_or_default()
    }

    /// Publishes the state. What is unknown now keeps its last known state.
    fn publish(&self, new: Estate) {
        let is_new = self.report.estate.send_if_modified(|estate| {
            let before = std::mem::replace(estate, new);
            for (group, before) in [
                (&mut estate.zookeeper, &before.zookeeper),
                (&mut estate.masters, &before.masters),
                (&mut estate.marathons, &before.marathons),
            ] {
                if *group == Known::Unknown {
                    group.clone_from(before);
                }
            }
            *estate != before
        });
        if is_new {
            // This only fails when the operator is shutting down.
            let _ = self.report.changed.send(self.cloud.clone());
        }
    }

    /// Reads the Secret, resolves the names in the spec, and checks ZooKeeper's members.
    async fn refresh(&mut self) {
        self.places.swap(0, 1);
        self.places[0].clear();
        let known = self.places[1].values().flatten().flatten();
        let known: BTreeSet<_> = known.map(|place| SocketAddr::from(*place)).collect();
        self.answers.retain(|address, _| known.contains(address));
        self.login = self.read_login().await;
        match self.surroundings.cluster(self.namespace()).await {
            Ok(cluster) => self.cluster = Some(cluster),
            Err(obstacle) if self.cluster.is_none() => {
                let members = self.external.zookeeper.iter();
                let unknown = members.map(|name| (name.clone(), Err(obstacle.clone())));
                self.places[0] = unknown.collect();
                return;
            }
            // The last known one is still used.
            Err(_) => {}
        }
        self.find(self.names()).await;
        let cluster = &self.cluster.clone().unwrap_or_default();
        let mut ensemble = Vec::new();
        for name in &self.external.zookeeper {
            let Some(Ok(places)) = self.places[0].get_mut(name) else {
                continue;
            };
            let all = self.ensemble.entry(name.clone()).or_default();
            let mut serving = BTreeSet::new();
            for place in all.known() {
                let answer = self.answers.get(&place.into());
                let serves = answer.is_some_and(|answer| answer.obstacle.is_none());
                // By now, it may belong to a pod.
                if serves && self.surroundings.admit(name, place.into(), cluster).await.is_ok() {
                    serving.insert(place);
                }
            }
            *places = all.update(places, Instant::now(), &serving);
            for place in places {
                self.checks.spawn(check::zookeeper(name.clone(), (*place).into()));
                ensemble.push(*place);
            }
        }
        ensemble.sort();
        ensemble.dedup();
        let digest = self.login.as_ref().ok().and_then(|login| login.zookeeper.clone());
        if (&self.sessions.ensemble, &self.sessions.login) != (&ensemble, &digest) {
            self.sessions = Sessions::open(&self.external, ensemble, digest);
        }
    }

    /// Reads the Secret, if the spec names one.
    async fn read_login(&self) -> Result<Login, Finding> {
        let Some(name) = &self.external.credentials_secret else {
            return Ok(Login::default());
        };
        let secrets = Api::<Secret>::namespaced(self.client.clone(), self.namespace());
        // A Role for a single Secret only allows this.
        let only = ListParams::default().fields(&format!("metadata.name={name}"));
        let refused = |why: String| {
            let message = format!("the Secret {name} of external.credentialsSecret {why}");
            Err(Finding::new(reason::UNREACHABLE, message))
        };
        match secrets.list(&only).await {
            Ok(found) => match found.items.first().map(Login::of) {
                Some(Ok(login)) => Ok(login),
                Some(Err(why)) => refused(format!("cannot be used: {why}")),
                None => refused("does not exist in this namespace".to_owned()),
            },
            Err(kube::Error::Api(status)) if status.code == 403 => refused(format!(
                "cannot be read by the operator: give its ServiceAccount a Role with the verb list for this Secret ({})",
                status.message
            )),
            // The last known one is still used.
            Err(_) if self.login.as_ref().is_ok_and(|login| *login != Login::default()) => self.login.clone(),
            Err(error) => refused(format!("cannot be read: {error}")),
        }
    }

    /// The names in the spec, and those of the last known masters and Marathons.
    fn names(&self) -> BTreeSet<String> {
        let estate = self.report.estate.borrow();
        let groups = [&estate.masters, &estate.marathons].into_iter();
        let groups = groups.filter_map(|group| group.as_ref().known());
        let members = groups.flat_map(|group| &group.members);
        let members = members.map(|member| &member.name);
        members.chain(&self.external.zookeeper).cloned().collect()
    }

    /// Resolves the names that were not resolved since the last refresh, all at once, because a name server may be silent. A name that cannot
    /// be resolved keeps its last known addresses.
    async fn find(&mut self, mut names: BTreeSet<String>) {
        names.retain(|name| !self.places[0].contains_key(name));
        let cluster = &self.cluster.clone().unwrap_or_default();
        let finding = names.iter().map(|name| self.surroundings.find(name, cluster));
        let found = join_all(finding).await;
        for (name, mut found) in names.into_iter().zip(found) {
            if let (Err(obstacle), Some(Ok(before))) = (&found, self.places[1].get(&name))
                && obstacle.reason != reason::ADDRESS_REFUSED
            {
                found = Ok(before.clone());
            }
            self.places[0].insert(name, found);
        }
    }

    /// The members of ZooKeeper in the spec, once all of them have been checked.
    fn zookeeper(&self) -> Known<Group> {
        let mut members = Vec::<Member>::new();
        for name in &self.external.zookeeper {
            let member = |place, answer: Answer| Member {
                name: name.clone(),
                place,
                leads: answer.leads,
                obstacle: answer.obstacle,
            };
            match self.places[0].get(name) {
                None => return Known::Unknown,
                Some(Err(obstacle)) => members.push(member(None, Answer::failed(obstacle.clone()))),
                Some(Ok(places)) => {
                    for place in places {
                        let Some(answer) = self.answers.get(&(*place).into()) else {
                            return Known::Unknown;
                        };
                        // Two names may belong to the same member.
                        if members.iter().all(|member| member.place != Some(*place)) {
                            members.push(member(Some(*place), answer.clone()));
                        }
                    }
                }
            }
        }
        Known::Known(Group {
            members,
            obstacle: None,
        })
    }

    /// The masters or Marathons that ZooKeeper lists. With `checks_leader`, the leader is checked again.
    async fn group(&mut self, component: Component, reported: Reported, checks_leader: bool) -> Known<Group> {
        let (who, field, path) = match component {
            Component::Marathon => ("Marathons", "marathonPath", self.external.marathon_path.clone()),
            _ => ("masters", "mesosPath", self.external.mesos_path.clone()),
        };
        let mut obstacle = self.login.as_ref().err().cloned();
        if let Some(ZooKeeperError::NoAuth | ZooKeeperError::AuthFailed) = reported.lost {
            obstacle.get_or_insert_with(|| login_required(&format!("ZooKeeper's node {path}"), "zookeeper"));
        }
        let Some(outcome) = reported.outcome else {
            return if obstacle.is_some() {
                let members = Vec::new();
                Known::Known(Group { members, obstacle })
            } else {
                Known::Unknown
            };
        };
        obstacle = obstacle.or_else(|| without_candidates(who, field, &path, &outcome.folders));
        let mut members = Vec::new();
        let mut leading = None;
        let candidates = candidates(outcome.folders);
        let names = candidates.iter().map(|candidate| candidate.address.clone());
        self.find(names.collect()).await;
        for candidate in candidates {
            let found = self.places[0].get(&candidate.address);
            // Of several addresses, the first is used.
            let place = found.and_then(|found| found.as_ref().ok()?.first().copied());
            let leader = outcome.leader.as_ref();
            let leads = leader.is_some_and(|leader| leader.address == candidate.address);
            let mut obstacle = found.and_then(|found| found.as_ref().err().cloned());
            if leads && let Some(place) = place {
                match self.access(component, &candidate, place) {
                    Ok(access) => {
                        let answer = self.answers.get(&access.address);
                        obstacle = answer.and_then(|answer| answer.obstacle.clone());
                        if checks_leader || answer.is_none() {
                            // Until the first check has finished, no problem is known.
                            self.answers.entry(access.address).or_default();
                            let name = candidate.address.clone();
                            self.checks.spawn(check::leader(component, name, access.clone()));
                        }
                        leading = Some(access);
                    }
                    Err(why) => obstacle = Some(Finding::new(reason::UNREACHABLE, why)),
                }
            }
            members.push(Member {
                name: candidate.address,
                place,
                leads,
                obstacle,
            });
        }
        if component == Component::Marathon {
            self.report.marathon.send_replace(leading);
        }
        Known::Known(Group { members, obstacle })
    }

    fn access(
        &self,
        component: Component,
        candidate: &Candidate,
        place: Destination,
    ) -> Result<Access, String> {
        match (component, &self.login) {
            (Component::Marathon, Ok(login)) => {
                login.access(self.external.marathon_scheme, &candidate.host, place.into())
            }
            (Component::Marathon, Err(obstacle)) => Err(obstacle.message.clone()),
            // Masters do not get Marathon's password.
            _ => Login::default().access(Scheme::HTTP, &candidate.host, place.into()),
        }
    }
}
