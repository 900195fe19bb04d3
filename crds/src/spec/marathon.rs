//! `spec.marathon`.

use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::{PodSettings, checked_quantities, resources};

/// The image that a Marathon has if its spec names none.
const DEFAULT_IMAGE: &str = "mesoscloud/marathon:1.1.1-centos-7";

/// The rule that a MesosCloud has MesosCloud's own Marathon. Nothing adds a default to clouds that lack the field.
pub(super) fn is_own(cloud: &str) -> String {
    let field = format!("{cloud}.spec.marathon.implementation");
    format!("has({cloud}.spec) && has({cloud}.spec.marathon) && has({field}) && {field} == 'MesosCloud'")
}

/// Marathon, the scheduler that keeps apps running.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(cel)]
pub struct Marathon {
    /// Which Marathon runs: by default the original, `Mesosphere`.
    ///
    /// - `Mesosphere`: the original, from `image`.
    /// - `MesosCloud`: its successor with the same API, from the operator's image.
    ///
    /// A change to `MesosCloud` takes over the original's apps without restarting a task. A cloud can change back only after a
    /// takeover: <https://github.com/mesoscloud/operator/blob/HEAD/docs/takeover.md>
    #[serde(default, skip_serializing_if = "Implementation::is_default")]
    pub implementation: Implementation,
    /// Number of Marathons, one of which leads.
    #[serde(default = "replicas")]
    #[schemars(range(max = 9))]
    #[x_kube(validation = Rule::new("self >= 1").message("marathon.replicas must be at least 1"))]
    pub replicas: i32,
    /// Image with the original Marathon, configured by `MARATHON_*` variables. With `implementation: MesosCloud`, it is used only
    /// for changing back to the original.
    #[serde(default = "image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// CPU and memory of each Marathon. Half of the memory limit becomes the original's Java heap. If left out, MesosCloud's own
    /// Marathon requests only 64Mi of memory.
    #[serde(default = "default_resources")]
    #[schemars(transform = checked_quantities)]
    pub resources: ResourceRequirements,
    /// ZooKeeper path under which Marathon stores its apps (immutable).
    #[serde(default = "zk_path")]
    #[schemars(length(min = 2, max = 128))]
    #[x_kube(
        validation = Rule::new("self.matches('^(/[A-Za-z0-9_][A-Za-z0-9._-]*)+$')").message(
            "marathon.zkPath must be an absolute ZooKeeper path such as /marathon/my_marathon: \
             it starts with '/', is not '/' itself and does not end in '/'"
        ),
        validation = Rule::new("self != '/zookeeper' && !self.startsWith('/zookeeper/')")
            .message("marathon.zkPath must be outside /zookeeper, which ZooKeeper uses itself"),
        validation = Rule::new("self == oldSelf")
            .message("marathon.zkPath cannot change: Marathon would forget its apps")
    )]
    pub zk_path: String,
    /// User that tasks run as, unless their app names another. It must exist in the slaves' image. Changing it causes one failover
    /// of the leading master. Slaves with running tasks keep the previous user until these tasks have terminated.
    #[serde(default = "task_user")]
    #[schemars(length(min = 1, max = 32))]
    #[x_kube(validation = Rule::new("self.matches('^[a-z_][a-z0-9_-]*$')").message(
        "marathon.taskUser must be the name of a user, such as root: Mesos looks it up by name"
    ))]
    pub task_user: String,
    /// A Secret in this namespace whose keys the apps can name in their `secrets`, with `implementation: MesosCloud`. Anyone who
    /// can create an app can read the whole Secret. While the Secret or a key is missing, only the apps that need it wait.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub app_secrets: Option<String>,
    /// How the pods are run.
    #[serde(flatten)]
    pub pod: PodSettings,
}

impl Default for Marathon {
    fn default() -> Self {
        Self {
            implementation: Implementation::default(),
            replicas: replicas(),
            image: image(),
            resources: default_resources(),
            zk_path: zk_path(),
            task_user: task_user(),
            app_secrets: None,
            pod: PodSettings::default(),
        }
    }
}

/// Who has written a Marathon.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Implementation {
    /// The original.
    #[default]
    Mesosphere,
    /// MesosCloud's own.
    MesosCloud,
}

impl Implementation {
    /// Clouds of earlier releases do not have the field, and their pods go by a hash of the spec.
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Marathon {
    /// Whether it is MesosCloud's own.
    pub fn is_own(&self) -> bool {
        self.implementation == Implementation::MesosCloud
    }

    /// CPU and memory of each.
    pub fn needed_resources(&self) -> ResourceRequirements {
        if self.is_own() && self.resources == default_resources() {
            return resources("50m", "64Mi", "1Gi");
        }
        self.resources.clone()
    }
}

fn replicas() -> i32 {
    2
}

fn image() -> String {
    DEFAULT_IMAGE.to_owned()
}

fn default_resources() -> ResourceRequirements {
    resources("50m", "384Mi", "1Gi")
}

fn zk_path() -> String {
    "/marathon/my_marathon".to_owned()
}

fn task_user() -> String {
    "root".to_owned()
}
