//! What backups need of the fake cluster: a real ZooKeeper, an operator, and commands that can be interrupted.

use std::path::Path;
use std::process::{Output, Stdio};
use std::sync::atomic::Ordering;

use mesoscloud_support::zookeeper::ZooKeeper;
use serde_json::{Value, json};

use crate::cluster::api::Objects;
use crate::cluster::objects::{APPS, CLOUDS, PODS, SETS, app_object, at, condition, mesos_cloud, pod};
use crate::cluster::{Cluster, Marathon};

impl Cluster {
    pub async fn with_zookeeper(zookeeper: &ZooKeeper, objects: Vec<(String, Value)>) -> Self {
        let marathon = Marathon::start(json!([])).await;
        Self::new(objects, marathon, Some(zookeeper.port), operate).await
    }

    /// Kills a command after so many writes, and returns what it has printed; nothing if it succeeds with fewer.
    pub async fn kill_after(&self, writes: usize, arguments: &[&str], file: &Path) -> Option<Output> {
        self.writes.left.store(writes, Ordering::SeqCst);
        let mut program = self
            .command(arguments)
            .arg(file)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let is_killed = tokio::select! {
            () = self.writes.are_over.notified() => true,
            _ = program.wait() => false,
        };
        self.writes.left.store(0, Ordering::SeqCst);
        let _ = program.start_kill();
        let output = program.wait_with_output().await.unwrap();
        assert!(is_killed || output.status.success(), "{output:?}");
        is_killed.then_some(output)
    }

    /// The changes that Marathon was sent since the last call.
    pub fn sent_to_marathon(&self) -> Vec<String> {
        let requests = self.marathon.asked().into_iter();
        let changes = requests.filter(|[method, ..]| method != "GET");
        changes
            .map(|[method, uri, .., body]| format!("{method} {uri} {body}"))
            .collect()
    }

    pub async fn run(&self, arguments: &[&str], file: &Path) -> Output {
        self.command(arguments).arg(file).output().await.unwrap()
    }
}

/// A cloud of this name, and the pod of its proxy.
pub fn cloud(name: &str, spec: Value) -> Vec<(String, Value)> {
    vec![
        at(CLOUDS, mesos_cloud(name, spec, json!({}))),
        at(PODS, pod("proxy", "zk-proxy", "node")),
    ]
}

pub fn marathon_app(name: &str) -> (String, Value) {
    let mut app = app_object(name, json!({"id": format!("/{name}")}));
    app["metadata"]["uid"] = json!("1");
    at(APPS, app)
}

/// Does what operator and kubelet would: a cloud is ready unless it is paused, and has a Marathon if its StatefulSet says so. Tests add
/// fields: a StatefulSet's pod can be `broken` or one that `lingers`, and what is `reported` of a cloud enters its status.
fn operate(objects: &mut Objects) {
    let clouds = objects.range(format!("{CLOUDS}/")..);
    let clouds = clouds.take_while(|(path, _)| path.starts_with(CLOUDS));
    for name in clouds
        .map(|(_, cloud)| cloud["metadata"]["name"].as_str().unwrap().to_owned())
        .collect::<Vec<_>>()
    {
        let cloud = &objects[&format!("{CLOUDS}/{name}")];
        let is_paused = cloud["metadata"]["annotations"]["mesoscloud.io/paused"] == "true";
        let set = objects.entry(format!("{SETS}/{name}-marathon"));
        let set = set.or_insert_with(
            || json!({"metadata": {"name": "set"}, "spec": {"replicas": 2, "selector": {}, "template": {}}}),
        );
        if !is_paused {
            set["spec"]["replicas"] = json!(2);
        }
        let runs = set["spec"]["replicas"] != 0 && set["broken"].is_null() || set["lingers"] == true;
        let (path, pod) = at(PODS, pod(&format!("{name}-marathon"), "marathon", "node"));
        if runs {
            objects.insert(path, pod);
        } else {
            objects.remove(&path);
        }
        let cloud = objects.get_mut(&format!("{CLOUDS}/{name}")).unwrap();
        let reason = if is_paused { "Paused" } else { "Done" };
        let leader = json!({"name": "cloud-marathon-0", "address": "10.0.0.1:8080"});
        cloud["status"] = json!({
            "conditions": [condition("Ready", "True", "Ready", ""), condition("Reconciling", "False", reason, "")],
            "leaders": {"mesos": {"name": "cloud-master-0", "address": "10.0.0.2:5050"}, "marathon": runs.then_some(leader)},
        });
        if let Some(reported) = cloud.get("reported").cloned() {
            json_patch::merge(&mut cloud["status"], &reported);
        }
    }
}
