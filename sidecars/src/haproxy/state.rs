//! What HAProxy, its agent and the operator agree on.

use std::collections::BTreeMap;

use mesoscloud_common::cloud::message::Message;
pub use mesoscloud_common::cloud::names::HAPROXY_ADMIN_PORT as ADMIN_PORT;
use mesoscloud_common::cloud::names::{APPS_HTTP_PORT, MARATHON_PORT, MASTER_PORT, ZOOKEEPER_PORT};
use mesoscloud_common::election::candidate::Candidate;
use mesoscloud_common::election::folders::Election;
use mesoscloud_common::reach::{Cluster, Networks};
use mesoscloud_crds::spec::Scheme;
use serde::{Deserialize, Serialize};

/// Folder that HAProxy and its agent share.
pub const RUN_DIR: &str = "/run/haproxy";
/// File name of the socket at which a HAProxy that starts asks the agent for the listening sockets of the one before it.
pub const LISTENERS_SOCKET: &str = "listeners.sock";
/// Port on loopback where the agent holds requests that find no leader.
pub const HOLD_PORT: u16 = 9103;
/// Maximum number of requests that the agent holds.
pub const HOLD_LIMIT: usize = 1000;
/// Status by which the agent makes HAProxy try a held request again. No master and no Marathon uses it.
pub const HOLD_RETRY_STATUS: u16 = 425;
/// Key of the ConfigMap with HAProxy's configuration.
pub const CFG_KEY: &str = "haproxy.cfg";
/// Key of the ConfigMap with [`ProxyState`] as JSON.
pub const STATE_KEY: &str = "proxy.json";

/// The same for requests that must not be sent twice.
pub const MESOS_CHANGES_BACKEND: &str = "mesos-changes";
/// The masters. At most one of them is up.
pub const MESOS_BACKEND: &str = "mesos";
/// The leading Marathon. At most one server is up, besides the agent.
pub const MARATHON_LEADER_BACKEND: &str = "marathon-leader";
/// The same for event streams.
pub const MARATHON_EVENTS_BACKEND: &str = "marathon-events";
/// Variable that an agent sets in HAProxy's configuration if it closes the event streams of former leaders itself.
pub const STREAMS_VARIABLE: &str = "MESOSCLOUD_AGENT_CLOSES_STREAMS";
/// Every Marathon that accepts connections.
pub const MARATHON_MEMBER_BACKEND: &str = "marathon-members";
/// The members.
pub const ZOOKEEPER_BACKEND: &str = "zookeeper";

/// One of the proxies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// In front of the masters: always the leader.
    Mesos,
    /// In front of the Marathons: the leader first.
    Marathon,
    /// In front of ZooKeeper: any member that serves.
    ZooKeeper,
    /// In front of the apps. Its members are the Marathons, from which the agent learns the apps; HAProxy never connects to them.
    Apps,
}

impl Kind {
    /// Port it listens on.
    pub fn port(self) -> i32 {
        match self {
            Self::Mesos => MASTER_PORT,
            Self::Marathon => MARATHON_PORT,
            Self::ZooKeeper => ZOOKEEPER_PORT,
            Self::Apps => APPS_HTTP_PORT,
        }
    }

    /// Backend whose servers are up only while they lead; `None` where it does not matter who leads.
    pub fn leader_backend(self) -> Option<&'static str> {
        match self {
            Self::Mesos => Some(MESOS_BACKEND),
            Self::Marathon => Some(MARATHON_LEADER_BACKEND),
            Self::ZooKeeper | Self::Apps => None,
        }
    }

    /// Every backend whose requests the leader has to answer, except for event streams.
    pub fn backends_of_leader(self) -> &'static [&'static str] {
        match self {
            Self::Mesos => &[MESOS_BACKEND, MESOS_CHANGES_BACKEND],
            Self::Marathon => &[MARATHON_LEADER_BACKEND],
            Self::ZooKeeper | Self::Apps => &[],
        }
    }

    /// The backend with the leader's event streams.
    pub fn events_backend(self) -> Option<&'static str> {
        (self == Self::Marathon).then_some(MARATHON_EVENTS_BACKEND)
    }

    /// Every backend whose servers are the members.
    pub fn backends(self) -> &'static [&'static str] {
        match self {
            Self::Mesos => &[MESOS_BACKEND],
            Self::Marathon => &[MARATHON_LEADER_BACKEND, MARATHON_MEMBER_BACKEND],
            Self::ZooKeeper => &[ZOOKEEPER_BACKEND],
            Self::Apps => &[],
        }
    }
}

/// One member behind a proxy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Server {
    /// Name, such as `master-1`.
    pub name: String,
    /// `ip:port` of its Service.
    pub address: String,
}

/// What the agent beside HAProxy has to know, besides the configuration itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProxyState {
    /// Which proxy it is.
    pub kind: Kind,
    /// Hash of everything in the configuration but the leader: HAProxy is reloaded when this changes. A worker
    /// has it as its description, which shows what really runs.
    pub settings: String,
    /// Name of the server that leads.
    pub leader: Option<String>,
    /// The members.
    pub servers: Vec<Server>,
    /// How the agent follows the leader on its own.
    pub following: Following,
    /// What is different in front of an external estate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub foreign: Option<Foreign>,
    /// The settings of the apps proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apps: Option<AppsSettings>,
}

/// How the agent of the apps proxy turns apps into routes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppsSettings {
    /// Domain of the apps' default host names.
    pub domain: String,
    /// For an external cluster: the networks in which its tasks may be, and those of this cluster, in which they may not.
    pub reach: Option<(Networks, Cluster)>,
}

impl Message for ProxyState {
    const VERSION: u32 = 1;
}

/// How the agent follows the leader on its own. This is not part of HAProxy's settings, so a change causes no reload.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Following {
    /// Where the members elect their leader; `None` if the leader does not matter.
    pub place: Option<Place>,
    /// How long a request that finds no leader is held, in milliseconds.
    pub hold_timeout_ms: u32,
}

/// Where an election takes place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    /// `ip:port` of each ZooKeeper member's Service.
    pub ensemble: Vec<String>,
    /// The members' path in ZooKeeper (`zkPath`).
    pub path: String,
    /// Name of the cloud: a candidate's host begins with it.
    pub cloud: String,
}

/// The members of an external estate, whose names the operator does not choose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Foreign {
    /// The server of each candidate, by the candidate's address in ZooKeeper.
    pub candidates: BTreeMap<String, String>,
    /// The protocol of their API.
    pub scheme: Scheme,
    /// The host name of each server, for which its certificate is valid.
    pub hosts: BTreeMap<String, String>,
}

impl ProxyState {
    /// The election that decides who leads.
    pub fn election(&self) -> Option<Election> {
        let place = self.following.place.as_ref()?;
        match self.kind {
            Kind::Mesos => Some(Election::of_masters(&place.path)),
            Kind::Marathon | Kind::Apps => Some(Election::of_marathons(&place.path)),
            Kind::ZooKeeper => None,
        }
    }

    /// Name of a candidate's server. Candidates announce their Service's DNS name, whose first label is the name of the
    /// pod: `cloud-master-1.estate.svc.cluster.local` is `master-1` of the cloud `cloud`. Any other candidate in the same
    /// path has no server. Candidates of an external estate are identified by their addresses.
    pub fn server_of(&self, candidate: &Candidate) -> Option<&str> {
        if let Some(foreign) = &self.foreign {
            return foreign.candidates.get(&candidate.address).map(String::as_str);
        }
        let pod = candidate.host.split('.').next()?;
        let place = self.following.place.as_ref()?;
        let name = pod.strip_prefix(&place.cloud)?.strip_prefix('-')?;
        let server = self.servers.iter().find(|server| server.name == name)?;
        Some(&server.name)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Access, config};
    use super::*;

    /// The state of a proxy in front of two servers, whose members elect in `/x/y`.
    fn state(kind: Kind) -> ProxyState {
        let servers = [1, 11].map(|n| Server {
            name: format!("master-{n}"),
            address: format!("10.96.0.{n}:5050"),
        });
        let place = Place {
            ensemble: Vec::new(),
            path: "/x/y".to_owned(),
            cloud: "my-blue".to_owned(),
        };
        let following = Following {
            place: Some(place),
            hold_timeout_ms: 0,
        };
        config(kind, &servers, None, following, Access::default(), None).state
    }

    #[test]
    fn a_candidate_belongs_to_the_server_with_its_pods_name() {
        let state = state(Kind::Mesos);
        for (host, expected) in [
            ("my-blue-master-1.estate.svc.cluster.local", Some("master-1")),
            ("my-blue-master-11.estate.svc.cluster.local", Some("master-11")),
            ("my-blue-master-11", Some("master-11")),
            ("my-blue-master-2.estate.svc.cluster.local", None),
            ("blue-master-1.estate.svc.cluster.local", None),
            ("my-bluemaster-1", None),
            ("10.0.0.7", None),
            ("", None),
        ] {
            let candidate = Candidate {
                node: "json.info_0000000001".to_owned(),
                host: host.to_owned(),
                address: "10.0.0.7:5050".to_owned(),
                ..Candidate::default()
            };
            assert_eq!(state.server_of(&candidate), expected, "{host}");
        }
    }

    #[test]
    fn each_kind_has_its_own_election() {
        let paths = |kind| {
            let election = state(kind).election()?;
            let folders = election.folders.iter().map(|folder| election.path_of(folder));
            Some(folders.collect::<Vec<_>>().join(" "))
        };
        assert_eq!(paths(Kind::Mesos).as_deref(), Some("/x/y"));
        let marathon = paths(Kind::Marathon);
        assert_eq!(marathon.as_deref(), Some("/x/y/leader /x/y/leader-curator"));
        assert_eq!(paths(Kind::ZooKeeper), None);
    }
}
