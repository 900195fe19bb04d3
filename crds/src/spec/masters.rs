//! `spec.masters`.

use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::common::{PodSettings, Storage, checked_quantities, resources};

/// The Mesos masters.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Masters {
    /// Number of masters, which must be odd and cannot change from 1 to more or back. One of them leads. Their quorum is derived
    /// from this number. With an even number, Mesos' replicated log would never be initialised.
    #[serde(default = "replicas")]
    #[schemars(range(max = 9))]
    #[x_kube(
        validation = Rule::new("self >= 1").message("masters.replicas must be at least 1"),
        validation = Rule::new("self % 2 == 1").message(
            "masters.replicas must be odd (1, 3, 5 ...): \
             the masters' replicated log never initialises with an even number"
        ),
        validation = Rule::new("(self == 1) == (oldSelf == 1)").message(
            "masters.replicas cannot change between 1 and more: the replicated log would have to be wiped"
        )
    )]
    pub replicas: i32,
    /// Image with `mesos-master`, configured by `MESOS_*` variables.
    #[serde(default = "image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// CPU and memory of each master.
    #[serde(default = "default_resources")]
    #[schemars(transform = checked_quantities)]
    pub resources: ResourceRequirements,
    /// Volume of each master, for its copy of Mesos' replicated log.
    #[serde(default)]
    pub storage: Storage,
    /// ZooKeeper path of the masters (immutable). Slaves and frameworks find the leading master there.
    #[serde(default = "zk_path")]
    #[schemars(length(min = 2, max = 128))]
    #[x_kube(
        validation = Rule::new("self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')").message(
            "masters.zkPath must be an absolute ZooKeeper path such as /mesos/my_mesos: \
             it starts with '/', is not '/' itself and does not end in '/'"
        ),
        validation = Rule::new("self != '/zookeeper' && !self.startsWith('/zookeeper/')")
            .message("masters.zkPath must be outside /zookeeper, which ZooKeeper uses itself"),
        validation = Rule::new("self == oldSelf")
            .message("masters.zkPath cannot change: slaves and frameworks would lose their master")
    )]
    pub zk_path: String,
    /// Whether a sidecar detects at once that a master has failed. Then the next leader is elected within milliseconds. With
    /// `false`, the election waits until the failed master's ZooKeeper session expires, and nothing reports that too few copies of
    /// Mesos' replicated log are left.
    #[serde(default = "guard")]
    pub guard: bool,
    /// How the pods are run.
    #[serde(flatten)]
    pub pod: PodSettings,
}

impl Default for Masters {
    fn default() -> Self {
        Self {
            replicas: replicas(),
            image: image(),
            resources: default_resources(),
            storage: Storage::default(),
            zk_path: zk_path(),
            guard: guard(),
            pod: PodSettings::default(),
        }
    }
}

fn replicas() -> i32 {
    3
}

fn image() -> String {
    "mesoscloud/mesos-master:0.28.1-centos-7".to_owned()
}

fn default_resources() -> ResourceRequirements {
    resources("100m", "64Mi", "1Gi")
}

fn zk_path() -> String {
    "/mesos/my_mesos".to_owned()
}

fn guard() -> bool {
    true
}
