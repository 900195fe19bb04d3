//! What the operator reports.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The state of a cloud as the operator last saw it.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MesosCloudStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions of the cloud (`Ready`, `Reconciling`, `Stalled`, `UpdateAvailable`) and of its components. Each problem has a
    /// reason, and its message says what to do: <https://github.com/mesoscloud/operator/blob/HEAD/docs/conditions.md>
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// Image of the operator that created the cloud's pods. While the condition `UpdateAvailable` is true, some pods may be from
    /// another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Leaders of Mesos, Marathon and ZooKeeper, and when they became leaders.
    #[serde(default)]
    pub leaders: Leaders,
    /// Number of ZooKeeper servers.
    #[serde(default)]
    pub zookeeper: Members,
    /// Number of masters.
    #[serde(default)]
    pub masters: Members,
    /// Number of Marathons.
    #[serde(default)]
    pub marathon: Members,
    /// Number of slaves.
    #[serde(default)]
    pub slaves: Members,
    /// Number of proxy pods.
    #[serde(default)]
    pub proxies: Members,
    /// Addresses of members, proxies and the first hundred slaves. This command lists all slaves:
    /// `kubectl get pods -o wide -l app.kubernetes.io/component=slave`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endpoints: Vec<Endpoint>,
    /// The id of Marathon's framework in Mesos. If Marathon has a different id while this framework still has tasks, Marathon has
    /// lost its state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub framework_id: Option<String>,
    /// The results of the backups of `spec.backup`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Backups>,
    /// Progress of a change of `spec.marathon.implementation`. It stays `Completed` after a takeover, which allows changing back to
    /// the original.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub takeover: Option<TakeoverPhase>,
}

/// How far a takeover of the original Marathon has come.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TakeoverPhase {
    /// The original's apps are being checked or taken over.
    TakingOver,
    /// MesosCloud's own Marathon has taken over the apps.
    Completed,
    /// The change back to the original is being checked or carried out.
    Reverting,
}

impl MesosCloudStatus {
    /// Whether the whole cloud is ready, according to this status.
    pub fn is_ready(&self) -> bool {
        is_ready(&self.conditions)
    }
}

/// Whether the condition `Ready` is true.
pub(crate) fn is_ready(conditions: &[Condition]) -> bool {
    let mut conditions = conditions.iter();
    conditions.any(|c| c.type_ == "Ready" && c.status == "True")
}

/// The results of scheduled backups.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Backups {
    /// The last backup that succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_success: Option<BackupResult>,
    /// The last backup that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<BackupResult>,
}

impl Backups {
    /// The last failure, unless a backup has succeeded since.
    pub fn current_failure(&self) -> Option<&BackupResult> {
        let succeeded = self.last_success.as_ref().map(|success| &success.time);
        let failure = self.last_failure.as_ref();
        failure.filter(|failure| Some(&failure.time) > succeeded)
    }
}

/// The result of one backup.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupResult {
    /// When the backup finished.
    pub time: Time,
    /// The archive and what it contains, or the error and its remedy.
    pub message: String,
}

/// The leaders; each is absent while nobody leads.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Leaders {
    /// The leading Mesos master.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mesos: Option<Leader>,
    /// The leading Marathon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub marathon: Option<Leader>,
    /// The leading ZooKeeper member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zookeeper: Option<Leader>,
}

/// One leader.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Leader {
    /// Name of its pod.
    pub name: String,
    /// Its address, as `host:port`.
    pub address: String,
    /// When the operator first saw it lead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Time>,
}

/// How many members a component has, and how many it should have.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Members {
    /// Members that should run.
    pub desired: i32,
    /// Members that are ready.
    pub ready: i32,
    /// Members that run the current spec.
    pub updated: i32,
    /// Members that still run an older spec.
    #[serde(default)]
    pub outdated: i32,
    /// Ready and desired members, such as `2/3`.
    pub summary: String,
}

/// An address of the cloud.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Endpoint {
    /// Name of the member, which is also the name of its Service or pod.
    pub name: String,
    /// Component: `zookeeper`, `master`, `marathon`, `slave`, `mesos-proxy`, `marathon-proxy`, `zk-proxy` or `apps-proxy`.
    pub component: String,
    /// IP address.
    pub address: String,
    /// TCP port.
    pub port: i32,
    /// Its port on every node, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_port: Option<i32>,
}
