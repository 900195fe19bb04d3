//! The components of a cloud.

use std::fmt;

use mesoscloud_crds::spec::Proxies;

/// A component of a cloud. All its pods run the same program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Component {
    /// The ZooKeeper ensemble.
    ZooKeeper,
    /// The Mesos masters.
    Master,
    /// The Marathons.
    Marathon,
    /// The Mesos slaves.
    Slave,
    /// HAProxy in front of the masters.
    MesosProxy,
    /// HAProxy in front of the Marathons.
    MarathonProxy,
    /// HAProxy in front of ZooKeeper.
    ZkProxy,
    /// HAProxy in front of the apps, if the spec has `proxies.apps`.
    AppsProxy,
}

impl Component {
    /// All components, in the order in which changes are rolled out.
    pub const ALL: [Self; 8] = [
        Self::ZooKeeper,
        Self::Master,
        Self::Marathon,
        Self::MesosProxy,
        Self::MarathonProxy,
        Self::ZkProxy,
        Self::AppsProxy,
        Self::Slave,
    ];

    /// The proxies, which are all that a cloud has in front of an external estate.
    pub const PROXIES: [Self; 4] = [
        Self::MesosProxy,
        Self::MarathonProxy,
        Self::ZkProxy,
        Self::AppsProxy,
    ];

    /// Whether a cloud with these proxies has this component.
    pub fn is_enabled(self, proxies: &Proxies) -> bool {
        self != Self::AppsProxy || proxies.apps.is_some()
    }

    /// Whether its pods belong to a StatefulSet, and so have stable names.
    pub fn has_members(self) -> bool {
        matches!(self, Self::ZooKeeper | Self::Master | Self::Marathon)
    }

    /// Value of the label `app.kubernetes.io/component`.
    pub fn label(self) -> &'static str {
        match self {
            Self::ZooKeeper => "zookeeper",
            Self::Master => "master",
            Self::Marathon => "marathon",
            Self::Slave => "slave",
            Self::MesosProxy => "mesos-proxy",
            Self::MarathonProxy => "marathon-proxy",
            Self::ZkProxy => "zk-proxy",
            Self::AppsProxy => "apps-proxy",
        }
    }

    /// The component with this label, if there is one.
    pub fn from_label(label: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|c| c.label() == label)
    }

    /// End of its objects' names.
    pub fn suffix(self) -> &'static str {
        match self {
            Self::ZooKeeper => "zk",
            other => other.label(),
        }
    }

    /// Name of the container that runs the program.
    pub fn container(self) -> &'static str {
        match self {
            Self::MesosProxy | Self::MarathonProxy | Self::ZkProxy | Self::AppsProxy => "haproxy",
            other => other.label(),
        }
    }

    /// Type of its condition. The proxies share one.
    pub fn condition(self) -> &'static str {
        match self {
            Self::ZooKeeper => "ZooKeeperReady",
            Self::Master => "MastersReady",
            Self::Marathon => "MarathonReady",
            Self::Slave => "SlavesReady",
            Self::MesosProxy | Self::MarathonProxy | Self::ZkProxy | Self::AppsProxy => "ProxiesReady",
        }
    }
}

impl fmt::Display for Component {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.label())
    }
}
