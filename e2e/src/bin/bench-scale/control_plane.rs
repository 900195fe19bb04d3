//! Kubernetes without nodes: the real API server, etcd and the controllers that create pods, and a ZooKeeper for all clouds.

use std::fs::File;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use k8s_openapi::api::core::v1::Node;
use kube::{Api, Client};
use mesoscloud_e2e::{Cluster, Context as _, Result};
use mesoscloud_support::api_server::ApiServer;
use mesoscloud_support::objects::{create_object, patch_object};
use mesoscloud_support::zookeeper::{Settings, ZooKeeper};
use serde_json::json;
use tokio::process::{Child, Command};

use crate::operator::Operator;

/// The running programs. They end when this is dropped.
pub struct ControlPlane {
    /// A client with the rights of an administrator.
    pub cluster: Cluster,
    folder: PathBuf,
    _controllers: Child,
    _zookeeper: ZooKeeper,
    api_server: ApiServer,
}

/// How many requests the operator has sent.
pub struct Requests {
    pub all: usize,
    pub writes: usize,
    pub lists: usize,
}

impl ControlPlane {
    /// Starts an empty control plane, with its files in a folder of this name below `target/bench-scale`.
    pub async fn start(name: &str) -> Result<Self> {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../target/bench-scale")
            .join(name);
        std::fs::create_dir_all(&folder)?;
        let api_server = ApiServer::start().await;
        for file in ["kubeconfig", "operator.kubeconfig"] {
            std::fs::copy(api_server.file(file), folder.join(file))?;
        }
        let client = api_server.client().await;
        create_node(&client).await?;
        let controllers = [
            "--kubeconfig=kubeconfig",
            "--controllers=statefulset-controller,deployment-controller,replicaset-controller,daemonset-controller",
            "--leader-elect=false",
            "--kube-api-qps=2000",
            "--kube-api-burst=2000",
            "--concurrent-statefulset-syncs=20",
        ];
        // Every Service of every cloud leads here.
        let zookeeper = ZooKeeper::start_with(Settings {
            version: "3.9.3",
            address: (Ipv4Addr::UNSPECIFIED, 2181).into(),
            max_session_timeout_ms: 10_000,
            heap_mib: 2048,
        });
        Ok(Self {
            cluster: Cluster { client },
            _controllers: start_program("kube-controller-manager", &controllers, &folder)?,
            _zookeeper: zookeeper.await,
            api_server,
            folder,
        })
    }

    /// Starts the operator that is measured.
    pub fn start_operator(&self) -> Result<Operator> {
        let arguments = ["run", "--operator-image=operator"];
        start_program("mesoscloud-operator", &arguments, &self.folder).map(Operator)
    }

    /// The requests that the operator has sent until now, by the audit log of the API server.
    pub fn requests(&self) -> Result<Requests> {
        let log = std::fs::read_to_string(self.api_server.file("audit.log"))?;
        let count = |verb: &str| log.matches(&format!(r#""verb":"{verb}""#)).count();
        let (all, lists) = (log.lines().count(), count("list"));
        let writes = all - lists - count("get") - count("watch");
        Ok(Requests { all, writes, lists })
    }
}

/// Starts a program in this folder, where its log goes too.
fn start_program(program: &str, arguments: &[&str], folder: &Path) -> Result<Child> {
    let log = File::options()
        .create(true)
        .append(true)
        .open(folder.join(program).with_extension("log"))?;
    let mut command = Command::new(program);
    command
        .args(arguments)
        .current_dir(folder)
        .env("KUBECONFIG", "operator.kubeconfig");
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    command.kill_on_drop(true).spawn().context(program)
}

/// Creates the node that the slaves run on.
async fn create_node(client: &Client) -> Result {
    let nodes = Api::<Node>::all(client.clone());
    let node = json!({
        "metadata": {"name": "node", "labels": {"kubernetes.io/os": "linux", "kubernetes.io/hostname": "node"}},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    });
    create_object(&nodes, node).await?;
    // The API server gives each new node a taint, which only the node controller would remove when the node is ready.
    patch_object(&nodes, "node", json!({"spec": {"taints": null}})).await?;
    Ok(())
}
