//! Proves on three nodes that a cloud and its apps outlive nodes that are drained, die, or are lost for ever, and that the remedies in
//! its conditions work as they are printed.

use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::Node;
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use mesoscloud_e2e::cloud::{
    MARATHON_NODE_PORT, MESOS_NODE_PORT, READY_TIMEOUT, fixed_node_ports, small_spec,
};
use mesoscloud_e2e::load::{Load, MESOS_PROXY, Report, Target};
use mesoscloud_e2e::marathon::Marathon;
use mesoscloud_e2e::pod::pod_address;
use mesoscloud_e2e::wait::eventually;
use mesoscloud_e2e::{
    Cloud, Cluster, Context as _, Result, SAMPLE_NAME, SAMPLE_NAMESPACE, command, operator, test,
};
use mesoscloud_support::http::get;
use serde_json::json;

use crate::install::target;

/// An app with two tasks.
const APP: &str = "/clock";
/// The node with the API server, which stays.
const CONTROL_PLANE: &str = "mesoscloud-nodes-control-plane";
/// Time between two requests. Each opens a new connection.
const INTERVAL: Duration = Duration::from_millis(100);
/// Time until somebody answers after a node has died with the leader. Kubernetes takes 40 s to notice the death, and until then half of
/// the connections go to that node.
const DEAD_NODE_TIMEOUT: Duration = Duration::from_secs(90);

#[test]
fn a_cloud_outlives_its_nodes() -> Result {
    test("nodes", async |fixture| {
        // Both clouds would be too much for the machine. Tests that need the sample create it again.
        Cloud::new(&fixture.cluster, SAMPLE_NAMESPACE, SAMPLE_NAME)
            .delete()
            .await?;
        fixture.defer(async { command::testbed("nodes", &["down"]).await.map(drop) });
        let estate = Estate::start().await?;
        estate.drain_a_slaves_node().await?;
        estate.drain_the_leaders_node().await?;
        estate.kill_the_leaders_node().await?;
        estate.lose_a_node().await
    })
}

/// A cloud on a cluster of its own.
struct Estate {
    kubeconfig: String,
    cloud: Cloud,
    /// Address of the node that stays.
    address: String,
}

impl Estate {
    /// Creates the cluster, the cloud and the app.
    async fn start() -> Result<Self> {
        let kubeconfig = command::testbed("nodes", &["up"]).await?;
        let cluster = Cluster::connect_to(&kubeconfig).await?;
        cluster.create_namespace("estate", "privileged").await?;
        let cloud = Cloud::new(&cluster, "estate", "blue");
        let spec = json!({
            "zookeeper": {"replicas": 3}, "masters": {"replicas": 3}, "marathon": {"replicas": 2},
            "proxies": {"replicas": 2, "service": fixed_node_ports()}, "slaves": {"engine": "Pod"}
        });
        cloud.create(&small_spec(spec)).await?;
        cloud.wait_until_settled().await?;
        let estate = Self {
            kubeconfig,
            cloud,
            address: cluster.address_of_node(CONTROL_PLANE).await?,
        };
        let app = json!({"id": APP, "cmd": "sleep 1000000", "instances": 2, "cpus": 0.1, "mem": 32});
        estate.marathon().post(&app).await?;
        estate.wait_for_app_outside("").await?;
        Ok(estate)
    }

    fn marathon(&self) -> Marathon {
        Marathon::at(format!("{}:{MARATHON_NODE_PORT}", self.address))
    }

    /// Runs a command line as a user types it.
    async fn run(&self, line: &str) -> Result<String> {
        println!("$ {line}");
        let environment = [
            format!("KUBECONFIG={}", self.kubeconfig),
            format!("PATH={}/debug:{}", target()?.display(), std::env::var("PATH")?),
        ];
        command::shell(&environment, line).await
    }

    /// Requests the state of Mesos all the time.
    async fn load(&self) -> Result<Load> {
        let target = Target {
            address: format!("{}:{MESOS_NODE_PORT}", self.address).leak(),
            ..MESOS_PROXY
        };
        let load = Load::start_on(target, INTERVAL, &self.cloud.name);
        load.warm_up().await?;
        Ok(load)
    }

    /// The node that runs the leading master.
    async fn leaders_node(&self) -> Result<String> {
        eventually("the leading master runs", async || {
            let leader = self.cloud.mesos_leader().await?.name;
            let pod = self.cloud.pod_api().get(&leader).await?;
            // One that was evicted may still be in the status, while its successor has no node.
            let node = pod.spec.and_then(|spec| spec.node_name);
            Ok(node.ok_or(leader))
        })
        .await
    }

    /// Has the operator work on this node, with its standby on another one.
    async fn move_operator_to(&self, node: &str) -> Result {
        let rollout = format!(
            "kubectl rollout status -n {} deployment/{}",
            operator::NAMESPACE,
            operator::NAME
        );
        self.run(&format!(
            "kubectl cordon -l kubernetes.io/hostname!={node}
            kubectl delete pod -n {} --all
            {rollout}
            kubectl uncordon -l kubernetes.io/hostname!={node}",
            operator::NAMESPACE
        ))
        .await?;
        let works = operator::leader_pod(&self.cloud.cluster).await?.name_any();
        self.run(&format!(
            "kubectl delete pod -n {} --field-selector metadata.name!={works}
            {rollout}",
            operator::NAMESPACE
        ))
        .await?;
        let works = operator::leader_pod(&self.cloud.cluster).await?;
        assert_eq!(works.spec.and_then(|spec| spec.node_name).as_deref(), Some(node));
        Ok(())
    }

    /// Waits until so many nodes have a slave, and everything serves.
    async fn wait_until_settled(&self, nodes: i32) -> Result {
        let has_slaves = self
            .cloud
            .wait_for_status("has all slaves", READY_TIMEOUT, |status| {
                (status.is_ready() && status.slaves.ready == nodes).then_some(())
            });
        has_slaves.await?;
        self.cloud.wait_until_settled().await.map(drop)
    }

    /// Waits until both tasks of the app run, and none of them on this node.
    async fn wait_for_app_outside(&self, node: &str) -> Result {
        eventually("the app runs", async || {
            let slaves = self.cloud.pods(Some("slave")).await?;
            let on_node = slaves
                .iter()
                .filter(|slave| slave.spec.as_ref().and_then(|spec| spec.node_name.as_deref()) == Some(node));
            let addresses = on_node.map(pod_address).collect::<Result<Vec<_>>>()?;
            let address = format!("{}:{MARATHON_NODE_PORT}", self.address);
            let app = get(&address, &format!("/v2/apps{APP}"))
                .await?
                .expect(&[200])?
                .json_or_null();
            let tasks = self.marathon().tasks(APP).await?;
            let runs =
                app["app"]["tasksRunning"] == 2 && tasks.iter().all(|task| !addresses.contains(&task.host));
            Ok(runs.then_some(()).ok_or(format!("{tasks:?}")))
        })
        .await
    }

    async fn drain_a_slaves_node(&self) -> Result {
        let tasks = self.marathon().tasks(APP).await?;
        let slaves = self.cloud.pods(Some("slave")).await?;
        let slave = slaves
            .iter()
            .find(|slave| pod_address(slave).is_ok_and(|address| address == tasks[0].host));
        let node = slave.and_then(|slave| slave.spec.as_ref()?.node_name.clone());
        let node = node.context("no slave runs the task")?;
        self.run(&format!("kubectl mesos drain {node}")).await?;
        self.wait_for_app_outside(&node).await?;
        self.run(&format!("kubectl mesos drain {node} --undo")).await?;
        self.wait_until_settled(3).await
    }

    async fn drain_the_leaders_node(&self) -> Result {
        let load = self.load().await?;
        let node = self.leaders_node().await?;
        self.run(&format!(
            "kubectl drain {node} --ignore-daemonsets --delete-emptydir-data --timeout=5m"
        ))
        .await?;
        assert_ne!(self.leaders_node().await?, node);
        self.run(&format!("kubectl uncordon {node}")).await?;
        self.cloud.wait_until_settled().await?;
        print_and_check("drained", &load.stop().await?);
        Ok(())
    }

    /// The operator that works is on that node, too.
    async fn kill_the_leaders_node(&self) -> Result {
        while self.leaders_node().await? == CONTROL_PLANE {
            let leader = self.cloud.mesos_leader().await?.name;
            self.cloud.delete_pod(&leader, false).await?;
            self.cloud.wait_until_settled().await?;
        }
        let node = self.leaders_node().await?;
        self.move_operator_to(&node).await?;
        let load = self.load().await?;
        self.run(&format!("docker kill {node}")).await?;
        let killed = Instant::now();
        let answered = load.wait_for_answer_after(killed, DEAD_NODE_TIMEOUT).await?;
        println!(
            "the next leader answered {:?} after the node's death",
            answered - killed
        );
        let reported = self
            .cloud
            .wait_for_condition("ZooKeeperReady", "False", "NodeNotReady")
            .await?;
        assert!(reported.message.contains(&node), "{}", reported.message);
        self.run(&format!("docker start {node}")).await?;
        command::testbed("nodes", &["connect"]).await?;
        self.wait_until_settled(3).await?;
        print_and_check("killed", &load.stop().await?);
        Ok(())
    }

    /// A node that does not lead never comes back. The commands in the conditions restore the cloud on the others.
    async fn lose_a_node(&self) -> Result {
        let leaders_node = self.leaders_node().await?;
        let nodes = Api::<Node>::all(self.cloud.cluster.client.clone());
        let nodes = nodes.list(&ListParams::default()).await?;
        let lost = nodes
            .iter()
            .map(ResourceExt::name_any)
            .find(|node| node != CONTROL_PLANE && *node != leaders_node)
            .context("no node is left")?;
        self.run(&format!("docker rm -f {lost}")).await?;
        self.wait_for_app_outside(&lost).await?;
        let reported = self
            .cloud
            .wait_for_condition("ZooKeeperReady", "False", "NodeNotReady")
            .await?;
        self.type_remedy(&reported.message).await?;
        for component in ["ZooKeeperReady", "MastersReady"] {
            let reported = self
                .cloud
                .wait_for_condition(component, "False", "Unschedulable")
                .await?;
            self.type_remedy(&reported.message).await?;
        }
        self.wait_until_settled(2).await
    }

    /// Types the last command in a message.
    async fn type_remedy(&self, message: &str) -> Result {
        println!("{message}");
        let command = message
            .rsplit_once("(kubectl ")
            .and_then(|(_, rest)| rest.split_once(')'));
        let (command, _) = command.context("no command")?;
        self.run(&format!("kubectl {command}")).await.map(drop)
    }
}

fn print_and_check(what: &str, report: &Report) {
    println!(
        "{what}: {report}; {} not answered; longest pause {:?}",
        report.unanswered(),
        report.longest_pause()
    );
    report.assert_no_wrong_answers();
}
