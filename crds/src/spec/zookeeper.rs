//! `spec.zookeeper`.

use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::common::{PodSettings, Storage, checked_quantities, resources};

/// The ZooKeeper ensemble.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new("self.maxSessionTimeout >= 2 * self.tickTime").message(
        "zookeeper.maxSessionTimeout must be at least twice tickTime, the shortest session ZooKeeper grants"
    )
)]
pub struct ZooKeeper {
    /// Number of servers, which must be odd and cannot change from 1 to more or back. An even number tolerates no more failures
    /// than the odd number below it.
    #[serde(default = "replicas")]
    #[schemars(range(max = 9))]
    #[x_kube(
        validation = Rule::new("self >= 1").message("zookeeper.replicas must be at least 1"),
        validation = Rule::new("self % 2 == 1").message(
            "zookeeper.replicas must be odd (1, 3, 5 ...): one more member makes the quorum larger, not safer"
        ),
        validation = Rule::new("(self == 1) == (oldSelf == 1)").message(
            "zookeeper.replicas cannot change between 1 and more: a single server has no quorum, \
             and the new members could elect a leader that lacks its data"
        )
    )]
    pub replicas: i32,
    /// Image with `zkServer.sh` on its PATH, such as the official one.
    #[serde(default = "image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// CPU and memory of each server. Half of the memory limit becomes the Java heap.
    #[serde(default = "default_resources")]
    #[schemars(transform = checked_quantities)]
    pub resources: ResourceRequirements,
    /// Volume of each server.
    #[serde(default)]
    pub storage: Storage,
    /// ZooKeeper's heartbeat in milliseconds. It also limits how precisely expired sessions are detected.
    #[serde(default = "tick_time")]
    #[schemars(range(min = 200, max = 10000))]
    pub tick_time: i32,
    /// Maximum session timeout in milliseconds: when a node is lost, its leader is replaced after this time. Mesos 0.28.1 always
    /// requests 10 s, so this setting shortens its sessions. Marathon 1.6 and newer, as the tag of its image shows, gets at least
    /// 10 s, because it exits when ZooKeeper does not respond for two thirds of its session.
    #[serde(default = "max_session_timeout")]
    #[schemars(range(min = 1000, max = 60000))]
    pub max_session_timeout: i32,
    /// How the pods are run.
    #[serde(flatten)]
    pub pod: PodSettings,
}

impl Default for ZooKeeper {
    fn default() -> Self {
        Self {
            replicas: replicas(),
            image: image(),
            resources: default_resources(),
            storage: Storage::default(),
            tick_time: tick_time(),
            max_session_timeout: max_session_timeout(),
            pod: PodSettings::default(),
        }
    }
}

fn replicas() -> i32 {
    3
}

fn image() -> String {
    "mesoscloud/zookeeper:3.4.8-centos-7".to_owned()
}

fn default_resources() -> ResourceRequirements {
    resources("75m", "192Mi", "512Mi")
}

fn tick_time() -> i32 {
    500
}

fn max_session_timeout() -> i32 {
    4000
}
