//! An estate outside the cluster. A cloud in front of it has only proxies.

use mesoscloud_common::cloud::component::Component;
use mesoscloud_common::cloud::finding::Finding;
use mesoscloud_common::cloud::reason;
use mesoscloud_common::election::elected::Known;
use mesoscloud_common::reach::{Cluster, Networks, admit};
use mesoscloud_operator::external::estate::{self, Group, Member};
use mesoscloud_operator::state::action::Action;
use serde_json::json;

use crate::operator::Simulation;

/// What the operator may know of the estate, which has three members of each kind.
#[derive(Clone, Debug)]
pub struct Estate {
    /// Whether the operator may connect to it. That setting can be forgotten when the operator is installed again.
    pub is_allowed: bool,
    /// Whether the operator has asked it since its start.
    pub is_known: bool,
    /// Whether the names of its members can be resolved.
    pub has_addresses: bool,
    /// The master and the Marathon with this number lead, or are candidates no more.
    pub leader: usize,
    pub absent: Option<usize>,
}

impl Estate {
    /// One without faults.
    pub const SOUND: Self = Self {
        is_allowed: true,
        is_known: true,
        has_addresses: true,
        leader: 0,
        absent: None,
    };

    fn networks() -> Networks {
        "10.1.0.0/16".parse().unwrap()
    }

    /// The addresses of those that are present, behind this proxy.
    fn addresses(&self, proxy: Component) -> impl Iterator<Item = (usize, String)> {
        let (port, absent) = match proxy {
            Component::ZkProxy => (2181, None),
            Component::MesosProxy => (5050, self.absent),
            _ => (8080, self.absent),
        };
        let present = (0..3).filter(move |n| Some(*n) != absent);
        present.map(move |n| (n, format!("10.1.0.{}:{port}", n + 1)))
    }

    fn group(&self, proxy: Component) -> Known<Group> {
        let member = |(n, address): (usize, String)| {
            let place = admit(address.parse().unwrap(), &Self::networks(), &Cluster::default());
            Member {
                name: format!("{}-{n}.example.com:1", proxy.label()),
                place: place.ok().filter(|_| self.has_addresses),
                leads: n == self.leader,
                obstacle: (!self.has_addresses).then(|| Finding::new(reason::UNREACHABLE, String::new())),
            }
        };
        Known::Known(Group {
            members: self.addresses(proxy).map(member).collect(),
            obstacle: None,
        })
    }

    /// The estate as the operator knows it.
    pub fn seen(&self) -> Option<estate::Estate> {
        if !self.is_known {
            return self.is_allowed.then(estate::Estate::default);
        }
        self.is_allowed.then(|| estate::Estate {
            networks: Self::networks(),
            cluster: Cluster::default(),
            zookeeper: self.group(Component::ZkProxy),
            masters: self.group(Component::MesosProxy),
            marathons: self.group(Component::MarathonProxy),
        })
    }
}

impl Simulation {
    /// A cloud in front of an estate.
    pub fn in_front_of_estate() -> Self {
        let mut simulation = Self::new();
        let external = json!({"zookeeper": ["zk-0.example.com:2181"]});
        simulation.cloud.spec.external = Some(serde_json::from_value(external).unwrap());
        simulation
    }

    /// Whether every proxy leads to all members of the estate.
    pub fn leads_to_estate(&self) -> bool {
        [
            Component::ZkProxy,
            Component::MesosProxy,
            Component::MarathonProxy,
        ]
        .into_iter()
        .all(|proxy| {
            let map = self.cluster.stored("ConfigMap", &self.id.object(proxy));
            let config = map.map(ToString::to_string).unwrap_or_default();
            self.estate
                .addresses(proxy)
                .all(|(_, address)| config.contains(&address))
        })
    }

    /// What an estate's clients use stays, and leads to every member to which it has led.
    pub fn assert_estate_is_reached(&self, action: &Action) {
        if self.cloud.spec.external.is_none() {
            return;
        }
        match action {
            Action::Delete(object) => assert_eq!(object.resource.kind, "PodDisruptionBudget", "{self:#?}"),
            Action::Apply(desired) if desired.resource.kind == "ConfigMap" => {
                let live = self.cluster.stored("ConfigMap", &desired.name);
                let (live, new) = (live.map(ToString::to_string), desired.content.to_string());
                let addresses = self.estate.addresses(desired.component.unwrap());
                let mut lost = addresses.filter(|(_, address)| {
                    live.as_ref().is_some_and(|live| live.contains(address)) && !new.contains(address)
                });
                assert_eq!(lost.next(), None, "{action}: {self:#?}");
            }
            _ => {}
        }
    }
}
