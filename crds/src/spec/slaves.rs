//! `spec.slaves`.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::common::{PodSettings, checked_quantities, resources, without_default};

/// The Mesos slaves, which newer versions call agents.
///
/// A slave is identified by its hostname, port, resources and attributes. If one of them changes, Mesos 0.28.1 treats it as a new
/// slave, and the tasks of the old one are terminated.
#[derive(KubeSchema, Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    cel,
    validation = Rule::new(
        "!has(self.taskPorts) || self.taskPorts.end - self.taskPorts.begin + 1 >= self.perNode"
    ).message(
        "slaves.taskPorts must have at least one port for each slave on a node (perNode)"
    ),
    validation = Rule::new("!has(self.basePort) || self.basePort + self.perNode - 1 <= 65535").message(
        "slaves.basePort + perNode - 1 must not exceed 65535: each slave on a node has its own port"
    ),
    validation = Rule::new(
        "!has(self.basePort) || !has(self.taskPorts) || self.basePort > self.taskPorts.end || \
         self.basePort + self.perNode - 1 < self.taskPorts.begin"
    ).message("the slaves' own ports (basePort and following) must be outside taskPorts")
)]
pub struct Slaves {
    /// Which Docker engine runs the tasks.
    ///
    /// - `Node`: the node's own, which clusters such as EKS, GKE and AKS do not have.
    /// - `Pod`: one in each slave's pod, which needs nothing on the nodes. The tasks' persistent volumes are lost with the pod.
    ///
    /// Either way, the namespace must allow privileged pods.
    #[serde(default)]
    pub engine: Engine,
    /// Docker in the slaves' pods, with `engine: Pod`. It pulls the images of the tasks with the credentials in `imagePullSecrets`.
    /// The images are lost when the pod is deleted.
    #[serde(default)]
    pub pod_engine: PodEngine,
    /// Number of slaves on each selected node. With `engine: Node` they share its Docker and its `taskPorts`, so a change replaces
    /// all slaves.
    #[serde(default = "per_node")]
    #[schemars(range(max = 16))]
    #[x_kube(validation = Rule::new("self >= 1").message("slaves.perNode must be at least 1"))]
    pub per_node: i32,
    /// Image with `mesos-slave` or `mesos-agent`, configured by `MESOS_*` variables. If it has an `/entrypoint.sh`, that script
    /// starts the slave.
    #[serde(default = "image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// Docker client to use if the slaves' image has no client that their Docker engine accepts.
    #[serde(default)]
    pub docker_client: DockerClient,
    /// Whether the containers of tasks resolve names as a pod in the cloud's namespace does, so that they find Services.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cluster_dns: bool,
    /// CPU and memory of each slave's pod. With `engine: Pod`, Docker and all tasks share them.
    #[serde(default = "default_resources")]
    #[schemars(transform = checked_quantities)]
    pub resources: ResourceRequirements,
    /// Address at which Docker publishes the tasks' ports, detected on each node by default. Set it only for slaves on a single
    /// node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub hostname: Option<String>,
    /// Port of the first slave on each node; the others use the following ones. If left out, the operator chooses ports that no
    /// other cloud uses, from 5051 on, and does not change them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024, max = 65535))]
    pub base_port: Option<i32>,
    /// CPUs that each slave offers to tasks: 1, or with `engine: Pod` the CPU limit in `resources`, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.01, max = 4096.0))]
    pub cpus: Option<f64>,
    /// Memory in MB that each slave offers to tasks: 1024, or with `engine: Pod` the limit in `resources` minus 128.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 32, max = 16_777_216))]
    pub mem: Option<i64>,
    /// Disk space in MB that each slave offers to tasks, 4096 by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1_073_741_824))]
    pub disk: Option<i64>,
    /// Ports of each node for tasks, chosen by the operator if left out. The slaves of a node divide them. The operator chooses
    /// 1,000 ports that no other cloud uses, 29000 to 29999 for the first cloud, and does not change them. If you set this, set
    /// both ends: their defaults, 31000 and 32000, are among the ports that Kubernetes uses for Services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task_ports: Option<PortRange>,
    /// How Mesos runs tasks, in order of preference.
    ///
    /// - `docker`: in Docker.
    /// - `mesos`: in Mesos' own containers.
    #[serde(default = "containerizers")]
    #[schemars(length(min = 1, max = 2))]
    pub containerizers: Vec<Containerizer>,
    /// Attributes by which frameworks select slaves. They can contain letters, digits and `. _ -`, values also `/`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "attributes")]
    pub attributes: BTreeMap<String, String>,
    /// Directory for the slaves' state and their tasks' sandboxes (immutable). With `engine: Node`, it is on the node, and
    /// has the same path in the slaves' pods, because the node's Docker uses paths in it.
    #[serde(default = "work_dir")]
    #[schemars(length(min = 2, max = 256))]
    #[x_kube(
        validation = Rule::new("self.matches('^(/[A-Za-z0-9._-]+)+$') && !self.contains('..')")
            .message("slaves.workDir must be an absolute path without a trailing slash"),
        validation = Rule::new("self == oldSelf")
            .message("slaves.workDir cannot change: the slaves would forget the tasks they run")
    )]
    pub work_dir: String,
    /// Additional files or directories of the node to mount in the slaves, such as a library that the image lacks. With
    /// `engine: Pod`, Docker gets them too, so that an app can name a `mountPath` as the `hostPath` of a volume.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub extra_mounts: Vec<HostMount>,
    /// How the pods are run.
    #[serde(flatten)]
    pub pod: PodSettings,
}

impl Default for Slaves {
    fn default() -> Self {
        Self {
            engine: Engine::default(),
            pod_engine: PodEngine::default(),
            per_node: per_node(),
            image: image(),
            docker_client: DockerClient::default(),
            cluster_dns: false,
            resources: default_resources(),
            hostname: None,
            base_port: None,
            cpus: None,
            mem: None,
            disk: None,
            task_ports: None,
            containerizers: containerizers(),
            attributes: BTreeMap::new(),
            work_dir: work_dir(),
            extra_mounts: Vec::new(),
            pod: PodSettings::default(),
        }
    }
}

/// Whose Docker engine runs the tasks.
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Engine {
    /// The node's own.
    #[default]
    Node,
    /// One in the slave's pod.
    Pod,
}

/// Docker in the slaves' pods.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PodEngine {
    /// Image with `dockerd` and a statically linked `docker`, such as the official one.
    #[serde(default = "pod_engine_image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
    /// URLs of Docker Hub mirrors, tried in this order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub registry_mirrors: Vec<String>,
}

impl Default for PodEngine {
    fn default() -> Self {
        Self {
            image: pod_engine_image(),
            registry_mirrors: Vec::new(),
        }
    }
}

/// A Docker client that replaces the one in the slaves' image: current Docker engines reject the client from 2016 in the default image.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DockerClient {
    /// Image with a statically linked `docker`, such as the official one. It is pulled only if it is needed.
    #[serde(default = "docker_client_image")]
    #[schemars(length(min = 1, max = 1024))]
    pub image: String,
}

impl Default for DockerClient {
    fn default() -> Self {
        Self {
            image: docker_client_image(),
        }
    }
}

/// Most ports of a node that a cloud may reserve for tasks: other clouds need some too.
pub const MAX_TASK_PORTS: i32 = 5000;

/// A closed range of ports.
#[derive(KubeSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[x_kube(
    cel,
    validation = Rule::new("self.begin <= self.end").message("a port range must not end before it begins"),
    validation = Rule::new(format!("self.end - self.begin < {MAX_TASK_PORTS}")).message(
        format!("a port range must have at most {MAX_TASK_PORTS} ports: other clouds need some too").as_str()
    )
)]
pub struct PortRange {
    /// The first port.
    #[serde(default = "task_ports_begin")]
    #[schemars(range(min = 1024, max = 65535))]
    pub begin: i32,
    /// The last port.
    #[serde(default = "task_ports_end")]
    #[schemars(range(min = 1024, max = 65535))]
    pub end: i32,
}

impl Default for PortRange {
    fn default() -> Self {
        Self {
            begin: task_ports_begin(),
            end: task_ports_end(),
        }
    }
}

/// How Mesos runs a task.
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Containerizer {
    /// Docker. Needs its socket and, for Mesos 0.28.1, a cgroup v1 `cpu` hierarchy.
    Docker,
    /// Mesos' own containers.
    Mesos,
}

impl Containerizer {
    /// The value as Mesos spells it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Docker => "docker",
            Self::Mesos => "mesos",
        }
    }
}

/// A file or directory of the node that is mounted in the slave.
#[derive(KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HostMount {
    /// Path on the node.
    #[schemars(length(min = 1, max = 1024))]
    pub host_path: String,
    /// Path in the slave.
    #[schemars(length(min = 1, max = 1024))]
    pub mount_path: String,
    /// Whether the slave can only read it. If left out, the slave can also write.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub read_only: bool,
}

/// The operator checks the names: a rule over a map's keys exceeds the API server's cost limit.
fn attributes(_: &mut SchemaGenerator) -> Schema {
    json_schema!({
        "type": "object",
        "maxProperties": 64,
        "additionalProperties": {"type": "string", "maxLength": 256, "pattern": "^[A-Za-z0-9_./-]+$"}
    })
}

fn per_node() -> i32 {
    2
}

fn image() -> String {
    "mesoscloud/mesos-slave:0.28.1-centos-7".to_owned()
}

fn pod_engine_image() -> String {
    "docker:28.5.2-dind".to_owned()
}

fn docker_client_image() -> String {
    "docker:28.5.2-cli".to_owned()
}

fn default_resources() -> ResourceRequirements {
    resources("20m", "64Mi", "1Gi")
}

fn containerizers() -> Vec<Containerizer> {
    vec![Containerizer::Docker, Containerizer::Mesos]
}

fn work_dir() -> String {
    "/var/lib/mesoscloud".to_owned()
}

fn task_ports_begin() -> i32 {
    31000
}

fn task_ports_end() -> i32 {
    32000
}
