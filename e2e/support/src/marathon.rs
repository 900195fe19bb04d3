//! MesosCloud's own Marathon, as a running program.

use std::sync::atomic::{AtomicU16, Ordering};

use serde_json::{Value, json};
use zookeeper_client as zk;

use crate::zookeeper::ZooKeeper;
use crate::{Program, eventually, free_port, http, seconds, testbed};

/// The Marathons of one test, which elect their leader.
pub struct Site {
    zk: String,
    masters: String,
    path: String,
    /// A session with their ZooKeeper.
    pub client: zk::Client,
}

impl Site {
    /// `masters` is the path of their Mesos masters.
    pub async fn new(zookeeper: &ZooKeeper, masters: &str) -> Self {
        static NEXT: AtomicU16 = AtomicU16::new(0);
        let path = format!("/marathon/{}", NEXT.fetch_add(1, Ordering::Relaxed));
        Self {
            zk: zookeeper.url(&path),
            masters: zookeeper.url(masters),
            path,
            client: zookeeper.client().await,
        }
    }

    /// A path in ZooKeeper, below that of these Marathons.
    pub fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.path)
    }

    /// Starts a Marathon on a free port.
    pub fn start(&self) -> Marathon {
        self.start_at(free_port(), &[])
    }

    /// Starts a Marathon at this port. `more` are further settings.
    pub fn start_at(&self, port: u16, more: &[(&str, &str)]) -> Marathon {
        let program = self.run("mesoscloud-marathon", &[], port, more);
        Marathon { port, program }
    }

    /// Starts the stand-in for the original (`e2e/original`) in one of its versions. `Mesos::shared` builds it.
    pub fn start_original(&self, version: &str, more: &[(&str, &str)]) -> Marathon {
        let (port, more) = (free_port(), [&[("ORIGINAL_VERSION", version)], more].concat());
        let program = self.run("original-marathon", &[], port, &more);
        Marathon { port, program }
    }

    /// Starts `mesoscloud-marathon takeover` with these arguments.
    pub fn start_takeover(&self, arguments: &[&str], more: &[(&str, &str)]) -> Program {
        let arguments = [&["takeover"], arguments].concat();
        self.run("mesoscloud-marathon", &arguments, free_port(), more)
    }

    fn run(&self, program: &str, arguments: &[&str], port: u16, more: &[(&str, &str)]) -> Program {
        let port_text = port.to_string();
        let settings: [(&str, &str); 6] = [
            ("MARATHON_MASTER", &self.masters),
            ("MARATHON_ZK", &self.zk),
            // Tests leave tasks behind, and no new Marathon registers beside those of its own name.
            ("MARATHON_FRAMEWORK_NAME", &self.path),
            ("MARATHON_HOSTNAME", "127.0.0.1"),
            ("MARATHON_HTTP_PORT", &port_text),
            // Otherwise tasks wait for offers.
            ("MARATHON_MIN_REVIVE_OFFERS_INTERVAL", "100"),
        ];
        let settings = [settings.as_slice(), more].concat();
        Program::start_with(testbed::built(program), arguments, &settings)
    }

    /// Starts two Marathons. Returns the one that leads first.
    pub async fn start_pair(&self) -> (Marathon, Marathon) {
        let (one, other) = (self.start(), self.start());
        other.wait_until_ready().await;
        one.wait_until_ready().await;
        let leader = http::get(one.port, "/v2/leader").await.unwrap().json();
        if leader["leader"] == one.address() {
            (one, other)
        } else {
            (other, one)
        }
    }

    /// The election nodes of the Marathon at this port.
    pub async fn nodes_of(&self, port: u16) -> Vec<String> {
        let mut nodes = Vec::new();
        let parent = format!("{}/leader-curator", self.path);
        for name in self.client.list_children(&parent).await.unwrap_or_default() {
            let node = format!("{parent}/{name}");
            let data = self.client.get_data(&node).await;
            if data.is_ok_and(|(data, _)| data == format!("127.0.0.1:{port}").as_bytes()) {
                nodes.push(node);
            }
        }
        nodes
    }

    /// Creates an election node as the Marathon at this port would.
    pub async fn create_candidate(&self, port: u16) -> String {
        let (parent, acl) = (format!("{}/leader-curator", self.path), zk::Acls::anyone_all());
        let folder = zk::CreateMode::Persistent.with_acls(acl);
        self.client.mkdir(&parent, &folder).await.unwrap();
        let prefix = format!("{parent}/_c_0c46ba08-d5b0-4c28-8a1e-0a6bd3d1b6c8-latch-");
        let address = format!("127.0.0.1:{port}");
        let mode = zk::CreateMode::EphemeralSequential.with_acls(acl);
        let created = self.client.create(&prefix, address.as_bytes(), &mode).await;
        format!("{prefix}{}", created.unwrap().1)
    }

    /// Deletes what Marathon has stored.
    pub async fn forget(&self, name: &str) {
        let node = self.path(&format!("mesoscloud/{name}"));
        self.client.delete(&node, None).await.unwrap();
    }
}

/// A running Marathon.
pub struct Marathon {
    /// Its HTTP port.
    pub port: u16,
    /// Its process.
    pub program: Program,
}

impl Marathon {
    /// Its address, as `/v2/leader` reports it.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Waits until it answers with 200.
    pub async fn wait_until_ready(&self) {
        let answer = async || http::get(self.port, "/ping").await.ok();
        eventually("Marathon answers", seconds(30), async || {
            answer().await.filter(|reply| reply.status == 200)
        })
        .await;
    }

    /// Waits until a master has registered it, and returns its framework's id.
    pub async fn framework_id(&self) -> String {
        eventually("a master registers Marathon", seconds(60), async || {
            let info = http::get(self.port, "/v2/info").await.ok()?;
            info.json_or_null()["frameworkId"].as_str().map(str::to_owned)
        })
        .await
    }

    /// Starts an app, and returns the ids of its tasks when all are ready.
    pub async fn start_app(&self, app: &Value) -> Vec<String> {
        let created = http::request("POST", self.port, "/v2/apps", Some(app)).await;
        assert_eq!(created.unwrap().status, 201);
        self.wait_for_tasks(app["id"].as_str().unwrap()).await
    }

    /// Waits until nothing is left to do for an app, and returns the ids of its tasks.
    pub async fn wait_for_tasks(&self, app: &str) -> Vec<String> {
        let what = format!("{app} has its tasks");
        eventually(&what, seconds(60), async || {
            let reply = http::get(self.port, &format!("/v2/apps{app}")).await.ok()?;
            let app = reply.json_or_null()["app"].take();
            let tasks = app["tasks"].as_array()?;
            let is_settled = app["deployments"] == json!([]) && app["tasksRunning"] == app["instances"];
            let ids = tasks.iter().filter_map(|task| task["id"].as_str());
            (is_settled && app["instances"] == tasks.len()).then(|| ids.map(str::to_owned).collect())
        })
        .await
    }
}
