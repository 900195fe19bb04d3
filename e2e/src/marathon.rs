//! Marathon's REST API.

use mesoscloud_support::http::{get, request};
use serde_json::{Value, json};

use crate::cloud::MARATHON_NODE_PORT;
use crate::wait::eventually;
use crate::{Cluster, Context as _, Fixture, MARATHON, Result};

/// The Marathon of the sample cloud.
pub const SAMPLE_MARATHON: Marathon = Marathon(MARATHON);

/// A Marathon, reached at this address.
#[derive(Clone, Copy)]
pub struct Marathon(&'static str);

/// One task of an app.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    /// Its id.
    pub id: String,
    /// The host where Marathon says that it can be reached.
    pub host: String,
    /// The port of that host.
    pub port: u64,
    /// Id of the slave that runs it.
    pub slave: String,
    /// Whether it is healthy.
    pub healthy: bool,
}

impl Marathon {
    /// The one of a small cloud with [`fixed_node_ports`](crate::cloud::fixed_node_ports). kube-proxy opens that port a moment
    /// after the cloud's proxies are ready, so this waits for it.
    pub async fn at_node_port(cluster: &Cluster) -> Result<Self> {
        let address = format!("{}:{MARATHON_NODE_PORT}", cluster.node_address().await?);
        eventually("the node port of Marathon is open", async || {
            let answer = get(&address, "/ping").await;
            Ok(answer.map(drop).map_err(|error| format!("{error:?}")))
        })
        .await?;
        Ok(Self::at(address))
    }

    /// The one at this address.
    pub fn at(address: String) -> Self {
        Self(address.leak())
    }

    /// Creates an app as [`Marathon::create_app`] does, and waits until it is healthy.
    pub async fn start_app(self, fixture: &Fixture, id: &'static str) -> Result<Task> {
        self.create_app(fixture, id).await?;
        self.wait_for_healthy_task(id, None).await
    }

    /// Starts a small [`web_app`] whose health Mesos checks with this protocol, waits until it is healthy, and deletes it.
    pub async fn pass_check_of_mesos(self, fixture: &Fixture, id: &'static str, protocol: &str) -> Result {
        let mut app = web_app(id);
        app["cpus"] = json!(0.1);
        app["healthChecks"] = json!([{"protocol": protocol, "portIndex": 0, "delaySeconds": 1, "intervalSeconds": 3, "timeoutSeconds": 2}]);
        fixture.defer(async move { self.delete_app(id).await });
        self.post(&app).await?;
        self.wait_for_healthy_task(id, None).await?;
        self.delete_app(id).await
    }

    /// Creates a [`web_app`]. It is deleted after the test.
    pub async fn create_app(self, fixture: &Fixture, id: &'static str) -> Result {
        fixture.defer(async move { self.delete_app(id).await });
        self.post(&web_app(id)).await
    }

    /// Creates an app.
    pub async fn post(&self, app: &Value) -> Result {
        let answer = request("POST", self.0, "/v2/apps", Some(app)).await?;
        Ok(answer.expect(&[201]).map(drop)?)
    }

    /// Deletes an app, unless it is gone already.
    pub async fn delete_app(&self, id: &str) -> Result {
        let answer = request("DELETE", self.0, &format!("/v2/apps{id}"), None).await?;
        Ok(answer.expect(&[200, 404]).map(drop)?)
    }

    /// Kills the tasks of an app, which Marathon replaces.
    pub async fn kill_tasks(&self, id: &str) -> Result {
        let response = request("DELETE", self.0, &format!("/v2/apps{id}/tasks"), None).await?;
        Ok(response.expect(&[200]).map(drop)?)
    }

    /// The tasks of an app.
    pub async fn tasks(&self, id: &str) -> Result<Vec<Task>> {
        let answer = get(self.0, &format!("/v2/apps{id}/tasks")).await?;
        let body = answer.expect(&[200])?.json_or_null();
        let tasks = body["tasks"].as_array().context("no tasks")?;
        Ok(tasks.iter().map(Task::read).collect())
    }

    /// Waits until the app has one task, which is healthy and has another id than `replaced`; returns it.
    pub async fn wait_for_healthy_task(&self, id: &str, replaced: Option<&str>) -> Result<Task> {
        let what = format!("{id} gets healthy");
        eventually(&what, async || {
            let tasks = self.tasks(id).await?;
            match tasks.as_slice() {
                [task] if task.healthy && Some(task.id.as_str()) != replaced => Ok(Ok(task.clone())),
                _ => Ok(Err(format!("{tasks:?}"))),
            }
        })
        .await
    }
}

/// An app of one instance that answers HTTP, with a health check.
///
/// It needs more than half of a slave's CPU, so two of its tasks never share a slave.
pub fn web_app(id: &str) -> Value {
    json!({
        "id": id, "instances": 1, "cpus": 0.6, "mem": 64,
        "container": {"type": "DOCKER", "docker": {
            "image": "mesoscloud/testapp:1", "network": "BRIDGE",
            "portMappings": [{"containerPort": 8080, "hostPort": 0, "protocol": "tcp"}]
        }},
        "healthChecks": [{
            "protocol": "HTTP", "path": "/health", "portIndex": 0, "gracePeriodSeconds": 60,
            "intervalSeconds": 2, "timeoutSeconds": 2, "maxConsecutiveFailures": 3
        }]
    })
}

impl Task {
    fn read(task: &Value) -> Self {
        let text = |key: &str| task[key].as_str().unwrap_or_default().to_owned();
        let results = task["healthCheckResults"].as_array();
        Self {
            id: text("id"),
            host: text("host"),
            port: task["ports"][0].as_u64().unwrap_or_default(),
            slave: text("slaveId"),
            healthy: results.is_some_and(|r| !r.is_empty() && r.iter().all(|r| r["alive"] == true)),
        }
    }

    /// `host:port`, where the app can be reached.
    pub fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }
}
