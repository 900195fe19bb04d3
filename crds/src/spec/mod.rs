//! The spec of a MesosCloud: one block per component.

mod apps_proxy;
mod backup;
mod common;
mod external;
mod marathon;
mod masters;
mod proxies;
mod slaves;
mod updates;
mod zookeeper;

pub use apps_proxy::{AppsProxy, AppsService};
pub use backup::{Backup, S3};
pub use common::{DERIVED_VARIABLES, ImagePullPolicy, PodSettings, Reclaim, ServiceType, Storage};
pub use external::{External, Scheme};
pub use marathon::{Implementation, Marathon};
pub use masters::Masters;
pub use proxies::{Proxies, ProxyNodePorts, ProxyPorts, ProxyService};
pub use slaves::{
    Containerizer, DockerClient, Engine, HostMount, MAX_TASK_PORTS, PodEngine, PortRange, Slaves,
};
pub use updates::{Day, UpdatePolicy, UpdateWindow, Updates};
pub use zookeeper::ZooKeeper;

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::status::MesosCloudStatus;

/// Longest allowed cloud name, in characters. The longest derived name is the StatefulSet `<name>-marathon`,
/// whose revision label `<name>-marathon-<10 characters of hash>` must fit a label's 63.
pub const MAX_NAME_LENGTH: usize = 40;

/// What the cloud consists of. Every field has a default: 3 ZooKeeper servers, 3 masters, 2 Marathons, and 2 slaves on each node.
///
/// However, the default images are from 2016 and current container runtimes may reject them, and the default slaves need Docker on each
/// node. So set all images, and `slaves.engine`.
#[derive(CustomResource, KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[kube(
    group = "mesoscloud.io",
    version = "v1alpha1",
    kind = "MesosCloud",
    doc = "A whole Mesos cloud: ZooKeeper, Mesos masters, Marathon, slaves (Mesos agents), and HAProxy in front of each service. The operator \
           creates all of it, and keeps it running. The conditions in its status explain every problem.",
    plural = "mesosclouds",
    shortname = "mc",
    category = "mesos",
    namespaced,
    status = "MesosCloudStatus",
    derive = "Default",
    derive = "PartialEq",
    cel,
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].reason"),
    printcolumn(name = "Leader", type_ = "string", json_path = ".status.leaders.mesos.name"),
    printcolumn(name = "ZooKeeper", type_ = "string", json_path = ".status.zookeeper.summary"),
    printcolumn(name = "Masters", type_ = "string", json_path = ".status.masters.summary"),
    printcolumn(name = "Marathon", type_ = "string", json_path = ".status.marathon.summary"),
    printcolumn(name = "Slaves", type_ = "string", json_path = ".status.slaves.summary"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    validation = Rule::new("self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')").message(
        "metadata.name must start with a letter, contain only a-z, 0-9 and '-', and have at most 40 characters, \
         because Services and pods are named after it"
    ),
    validation = Rule::new(format!(
        "{} || !({}) || has(oldSelf.status) && has(oldSelf.status.takeover)",
        marathon::is_own("self"),
        marathon::is_own("oldSelf")
    )).message(
        "marathon.implementation cannot change to the original, which has never had this cloud's apps: create a second \
         cloud with the original, and move the apps there with `kubectl mesos export`"
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new(
        "!(self.masters.zkPath + '/').startsWith(self.marathon.zkPath + '/') && \
         !(self.marathon.zkPath + '/').startsWith(self.masters.zkPath + '/')"
    ).message(
        "masters.zkPath and marathon.zkPath must differ, and neither may be inside the other: \
         Mesos treats every numbered node below its path as a candidate"
    ),
    validation = Rule::new(
        "!has(self.slaves.taskPorts) || \
         (!has(self.proxies.service.nodePorts.mesos) || \
          self.proxies.service.nodePorts.mesos < self.slaves.taskPorts.begin || \
          self.proxies.service.nodePorts.mesos > self.slaves.taskPorts.end) && \
         (!has(self.proxies.service.nodePorts.marathon) || \
          self.proxies.service.nodePorts.marathon < self.slaves.taskPorts.begin || \
          self.proxies.service.nodePorts.marathon > self.slaves.taskPorts.end) && \
         (!has(self.proxies.service.nodePorts.zookeeper) || \
          self.proxies.service.nodePorts.zookeeper < self.slaves.taskPorts.begin || \
          self.proxies.service.nodePorts.zookeeper > self.slaves.taskPorts.end)"
    ).message(
        "proxies.service.nodePorts must be outside slaves.taskPorts: \
         a task could get the same port of the node"
    ),
    validation = Rule::new(format!("!has(self.external) || {}", external::has_no_members_of_its_own())).message(
        "a cloud with spec.external has no members of its own: remove zookeeper, masters, marathon and slaves"
    ),
    validation = Rule::new("has(self.external) == has(oldSelf.external)").message(
        "spec.external can be neither added to a cloud nor removed from it: create another MesosCloud"
    )
)]
pub struct MesosCloudSpec {
    /// An external cluster: an existing Mesos cluster outside this Kubernetes cluster. The MesosCloud then consists only of proxies
    /// in front of it, and its MarathonApps run there. This field cannot be added to or removed from an existing cloud. An
    /// administrator must first allow connections to the external cluster's network:
    /// <https://github.com/mesoscloud/operator/blob/HEAD/docs/security.md>
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external: Option<External>,
    /// ZooKeeper, where Mesos and Marathon elect their leaders and Marathon stores its apps.
    #[serde(default)]
    pub zookeeper: ZooKeeper,
    /// The Mesos masters.
    #[serde(default)]
    pub masters: Masters,
    /// Marathon, the scheduler that keeps apps running.
    #[serde(default)]
    pub marathon: Marathon,
    /// The Mesos slaves (agents), which run the tasks.
    #[serde(default)]
    pub slaves: Slaves,
    /// HAProxy in front of Mesos, Marathon, ZooKeeper and the apps.
    #[serde(default)]
    pub proxies: Proxies,
    /// When the pods of a running cloud are recreated after an upgrade of the operator. Slaves are never recreated automatically,
    /// because that stops their tasks.
    #[serde(default)]
    pub updates: Updates,
    /// Backups on a schedule, in a bucket or on a volume: <https://github.com/mesoscloud/operator/blob/HEAD/docs/backup.md>
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Box<Backup>>,
}
